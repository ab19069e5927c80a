//! Tests of when the away command runs. The state's answers are written by hand.

use chat::{Fact, Message, Name, ReadMark, Text};

use super::*;
use crate::replica::notifications::scheduler::{self, Notification, Scheduler};

const ANN: AccountId = AccountId(1);
const BOB: AccountId = AccountId(2);
const OPS: AccountId = AccountId(3);
const MINUTE: Duration = Duration::from_secs(60);
/// The time of the wall clock at each answer.
const WALL: Millis = Millis(1_800_000_000_000);

fn message(id: u64) -> Message {
    let [from, to] = ["ann", "bob"].map(Name::from_stored);
    Message { id: MessageId(id), from, to, time: Millis(0), text: Text::from_stored("hi") }
}

fn sent(id: u64, from: AccountId, to: AccountId) -> Effect {
    Effect::Push { to, from, message: message(id), facts: Vec::new() }
}

fn read(account: AccountId) -> Effect {
    let mark = ReadMark { account, chat: ANN, up_to: MessageId(1) };
    let at = MessageId(1);
    let chat = Name::from_stored("ann");
    let time = Millis(0);
    let what = chat::EventKind::Read;
    let by = Name::from_stored("bob");
    let value = String::new();
    Effect::Read { mark, event: chat::ConversationEvent { at, chat, time, what, by, value } }
}

fn recorded(activity_kind: ActivityKind) -> Effect {
    Effect::AccountActivity { at: MessageId(7), activity_kind, accounts: vec![BOB] }
}

fn to_all(id: u64) -> Effect {
    Effect::MessagePosted { room: OPS, from: ANN, message: message(id), facts: vec![Fact::Mentioned(OPS)] }
}

fn ago(age: Duration) -> Millis {
    Millis(WALL.0 - age.as_millis() as u64)
}

fn recent(age: Duration, id: u64, from: AccountId, to: &[AccountId]) -> RecentMessage {
    RecentMessage { id: MessageId(id), from, to: to.to_vec(), time: ago(age) }
}

fn unread_summary(account: AccountId, age: Duration) -> UnreadSummary {
    let name = Name::from_stored("bob");
    UnreadSummary {
        account,
        name,
        messages: 1,
        from: Vec::new(),
        since: ago(age),
        newest: MessageId(5),
        pause: chat::Pause::default(),
    }
}

/// A leader's scheduler, whose command runs after ten minutes. Its state has applied 1,000 entries.
struct Leader(Scheduler);

impl Leader {
    fn just_started(now: Instant) -> Self {
        let mut scheduler = Scheduler::new(Some(10 * MINUTE), None, now);
        scheduler.enable(true, false, now);
        Self(scheduler)
    }

    /// Returns a leader that has finished its startup scan, and found nothing but these notified accounts.
    fn with_notified(accounts: &[AccountId], now: Instant) -> Self {
        let mut leader = Self::just_started(now);
        assert_eq!(leader.next(now), Some(Check::NotifiedAccounts));
        assert_eq!(leader.next(now), None, "one check at a time");
        leader.answer(Check::NotifiedAccounts, Answer::ListAccountsWith(accounts.to_vec()), now);
        while let Some(check) = leader.next(now) {
            leader.answer(check, Answer::FindRecent(Vec::new()), now);
        }
        leader
    }

    fn new(now: Instant) -> Self {
        Self::with_notified(&[], now)
    }

    fn next(&mut self, now: Instant) -> Option<Check> {
        self.0.next_check(now, |index| MessageId(index.0)).map(|(check, _)| check)
    }

    fn answer(&mut self, check: Check, answer: Answer, now: Instant) -> Option<Notification> {
        self.0.on_answer(check, answer, AnsweredAt { applied: Index(1_000), newest: MessageId(1_000), now, wall: WALL })
    }

    /// Returns the account that is checked next, and answers that it has nothing unread.
    fn next_account(&mut self, now: Instant) -> Option<AccountId> {
        let check = self.next(now)?;
        let Check::Unread(account) = check else { panic!("{check:?}") };
        self.answer(check, Answer::SummarizeUnread(None), now);
        Some(account)
    }

    /// Answers that the account has had unread messages, up to message 5, for so long. Returns whether the command runs.
    fn answer_unread(&mut self, account: AccountId, age: Duration, now: Instant) -> bool {
        let unread = unread_summary(account, age);
        self.answer(Check::Unread(account), Answer::SummarizeUnread(Some(unread)), now).is_some()
    }

    fn end_command(&mut self, result: AwayCommandResult, now: Instant) -> Option<String> {
        self.0.on_command_ended(BOB, result, now).map(|entry| entry.to_string())
    }

    fn entries(&mut self, now: Instant) -> Vec<String> {
        self.0.take_entries(now).iter().map(ToString::to_string).collect()
    }
}

#[test]
fn an_account_is_due_when_a_message_has_waited_and_nothing_was_read_or_written() {
    let start = Instant::now();
    let mut leader = Leader::new(start);
    leader.0.on_applied(&sent(5, ANN, BOB), start);
    leader.0.on_applied(&sent(6, ANN, BOB), start + 9 * MINUTE);
    assert_eq!(leader.next_account(start + 9 * MINUTE), None);
    leader.0.on_applied(&read(BOB), start + 9 * MINUTE);
    assert_eq!(leader.next_account(start + 18 * MINUTE), None, "it was active 9 minutes ago");
    assert_eq!(leader.next_account(start + 19 * MINUTE), Some(BOB));
    assert_eq!(leader.next_account(start + 60 * MINUTE), None, "until there is another message");
}

/// The first message was read, and the second is a minute old.
#[test]
fn the_command_waits_until_the_oldest_unread_message_is_old_enough() {
    let start = Instant::now();
    let mut leader = Leader::new(start);
    leader.0.on_applied(&sent(5, ANN, BOB), start);
    let now = start + 10 * MINUTE;
    assert_eq!(leader.next(now), Some(Check::Unread(BOB)));
    assert!(!leader.answer_unread(BOB, MINUTE, now));
    assert_eq!(leader.next(now + 8 * MINUTE), None);
    assert_eq!(leader.next(now + 9 * MINUTE), Some(Check::Unread(BOB)));
    assert!(leader.answer_unread(BOB, 10 * MINUTE, now + 9 * MINUTE));
}

#[test]
fn the_command_waits_for_the_end_of_a_pause() {
    let start = Instant::now();
    let mut leader = Leader::new(start);
    leader.0.on_applied(&sent(5, ANN, BOB), start);
    let now = start + 10 * MINUTE;
    assert_eq!(leader.next(now), Some(Check::Unread(BOB)));
    let pause = chat::Pause { until: Some(Millis(WALL.0 + 5 * 60_000)), quiet_hours: None };
    let unread = UnreadSummary { pause, ..unread_summary(BOB, 10 * MINUTE) };
    assert!(leader.answer(Check::Unread(BOB), Answer::SummarizeUnread(Some(unread)), now).is_none());
    assert_eq!(leader.next(now + 4 * MINUTE), None);
    assert_eq!(leader.next(now + 5 * MINUTE), Some(Check::Unread(BOB)));
    assert!(leader.answer_unread(BOB, 15 * MINUTE, now + 5 * MINUTE));
}

#[test]
fn a_mention_of_a_whole_room_alerts_its_members() {
    let start = Instant::now();
    let mut leader = Leader::new(start);
    let check = Check::Mentioned(MessageId(5));
    leader.0.on_applied(&to_all(5), start);
    assert_eq!(leader.next(start), Some(check));
    leader.0.on_refused(check, start);
    let now = start + scheduler::RETRY_PAUSE;
    assert_eq!(leader.next(now), Some(check), "it is asked again");
    leader.answer(check, Answer::FindRecent(vec![recent(now - start, 5, ANN, &[ANN, BOB])]), now);
    assert_eq!(leader.next_account(start + 10 * MINUTE), Some(BOB));
    assert_eq!(leader.next_account(start + 60 * MINUTE), None, "its sender is not alerted");
}

#[test]
fn a_leader_that_has_just_started_finds_the_unread_messages_of_the_last_minutes() {
    let start = Instant::now() + 60 * MINUTE;
    let mut leader = Leader::just_started(start);
    assert_eq!(leader.next(start), Some(Check::NotifiedAccounts));
    leader.answer(Check::NotifiedAccounts, Answer::ListAccountsWith(Vec::new()), start);
    let mut scanned = Vec::new();
    while let Some(check @ Check::PastMessages { before: Index(before), .. }) = leader.next(start) {
        scanned.push(before);
        let messages = match before {
            1_001 => vec![recent(MINUTE, 900, BOB, &[OPS]), recent(2 * MINUTE, 899, ANN, &[BOB])],
            745 => vec![recent(9 * MINUTE, 700, ANN, &[OPS])],
            _ => vec![recent(30 * MINUTE, 400, OPS, &[ANN])],
        };
        leader.answer(check, Answer::FindRecent(messages), start);
    }
    assert_eq!(scanned, [1_001, 745, 489], "an earlier leader has handled older messages");
    assert_eq!(leader.next_account(start + MINUTE), Some(OPS));
    assert_eq!(leader.next_account(start + 8 * MINUTE), None, "bob wrote a minute after his message");
    assert_eq!(leader.next_account(start + 9 * MINUTE), Some(BOB));
}

#[test]
fn no_account_is_checked_before_the_startup_scan_is_complete() {
    let start = Instant::now();
    let mut leader = Leader::just_started(start);
    leader.0.on_applied(&sent(5, ANN, BOB), start);
    let now = start + 10 * MINUTE;
    assert_eq!(leader.next(now), Some(Check::NotifiedAccounts));
    leader.0.on_refused(Check::NotifiedAccounts, now);
    assert_eq!(leader.next(now), None);
    assert_eq!(leader.next(now + scheduler::RETRY_PAUSE), Some(Check::NotifiedAccounts));
}

#[test]
fn a_query_answered_after_losing_leadership_is_repeated_on_regaining_it() {
    let start = Instant::now();
    let mut leader = Leader::new(start);
    leader.0.enable(false, false, start);
    assert!(!leader.answer_unread(BOB, 10 * MINUTE, start));
    assert_eq!(leader.next(start), None);
    leader.0.enable(true, false, start);
    assert_eq!(leader.next(start), Some(Check::Unread(BOB)));
}

#[test]
fn further_accounts_wait_while_four_commands_run() {
    let start = Instant::now();
    let mut leader = Leader::new(start);
    for account in 2..=6 {
        leader.0.on_applied(&sent(account, ANN, AccountId(account)), start);
    }
    let now = start + 10 * MINUTE;
    for account in (2..=5).map(AccountId) {
        assert_eq!(leader.next(now), Some(Check::Unread(account)));
        assert!(leader.answer_unread(account, 10 * MINUTE, now));
    }
    assert_eq!(leader.next(now), None);
    leader.end_command(AwayCommandResult::Done, now);
    assert_eq!(leader.next(now), Some(Check::Unread(AccountId(6))));
}

#[test]
fn a_notified_account_is_back_after_it_has_read_or_written_something() {
    let start = Instant::now();
    let mut leader = Leader::with_notified(&[ANN], start);
    assert!(leader.answer_unread(BOB, 10 * MINUTE, start));
    leader.0.on_applied(&read(BOB), start);
    assert!(leader.entries(start).is_empty(), "the log does not say yet that it was notified");
    assert_eq!(leader.end_command(AwayCommandResult::Done, start).as_deref(), Some("|called|2:5"));
    leader.0.on_applied(&recorded(ActivityKind::Called), start);
    assert_eq!(leader.entries(start), ["|back|2:0"], "it acted while the command ran");
    assert!(leader.entries(start).is_empty(), "the entry is proposed");
    assert_eq!(leader.entries(start + REPROPOSE_AFTER), ["|back|2:0"], "the entry was lost");
    leader.0.on_applied(&sent(8, OPS, BOB), start);
    leader.0.on_applied(&sent(9, OPS, ANN), start);
    leader.0.on_applied(&recorded(ActivityKind::Back), start + MINUTE);
    assert!(leader.entries(start + MINUTE).is_empty());
    assert_eq!(leader.next_account(start + 10 * MINUTE), Some(BOB), "for the message that came meanwhile");
    assert_eq!(leader.next_account(start + 60 * MINUTE), None, "ann is still away");
}

#[test]
fn an_account_that_has_just_returned_is_not_checked_while_its_back_entry_is_under_way() {
    let start = Instant::now();
    let mut leader = Leader::with_notified(&[BOB], start);
    leader.0.on_applied(&sent(5, ANN, BOB), start);
    let now = start + 10 * MINUTE;
    leader.0.on_applied(&read(BOB), now);
    assert_eq!(leader.next_account(now), None);
    leader.0.on_applied(&recorded(ActivityKind::Back), now);
    assert_eq!(leader.next_account(now + 9 * MINUTE), None, "it was active 9 minutes ago");
    assert_eq!(leader.next_account(now + 10 * MINUTE), Some(BOB));
}

#[test]
fn a_command_that_fails_is_run_three_times_and_one_that_is_missing_until_it_exists() {
    use AwayCommandResult::{Failed, NotStarted};
    let mut now = Instant::now();
    let mut leader = Leader::new(now);
    for result in [NotStarted, Failed, NotStarted, NotStarted, Failed] {
        assert!(leader.answer_unread(BOB, 10 * MINUTE, now));
        assert_eq!(leader.end_command(result, now), None, "{result:?}");
        assert_eq!(leader.next(now + RETRY_PAUSE / 2), None);
        now += RETRY_PAUSE;
        assert_eq!(leader.next(now), Some(Check::Unread(BOB)));
    }
    assert!(leader.answer_unread(BOB, 10 * MINUTE, now));
    assert_eq!(leader.end_command(Failed, now).as_deref(), Some("|called|2:5"), "it is given up");
}

#[test]
fn a_follower_keeps_only_the_messages_of_the_last_minutes() {
    let start = Instant::now();
    let Leader(mut follower) = Leader::new(start);
    follower.on_applied(&sent(5, ANN, BOB), start);
    follower.on_applied(&to_all(6), start);
    let mut are_empty_after = |time| {
        follower.trim(false, start + time);
        [Lane::AwayCommands, Lane::AwayLookups].map(|lane| follower.schedule.lane(lane).is_empty())
    };
    assert_eq!(are_empty_after(19 * MINUTE), [false, false]);
    assert_eq!(are_empty_after(21 * MINUTE), [true, true]);
}

#[test]
fn many_messages_in_a_group_chat_cause_one_check_of_its_members() {
    let start = Instant::now();
    let mut leader = Leader::new(start);
    for id in 5..9 {
        let message = chat::Message { to: Name::from_stored("#ann-bob-cy"), ..message(id) };
        leader.0.on_applied(&Effect::MessagePosted { room: OPS, from: ANN, message, facts: Vec::new() }, start);
    }
    assert_eq!(leader.next(start + 9 * MINUTE), None);
    let now = start + 10 * MINUTE;
    assert_eq!(leader.next(now), Some(Check::Group(OPS)));
    leader.answer(Check::Group(OPS), Answer::ListGroupMembers(vec![BOB]), now);
    assert_eq!(leader.next_account(now), Some(BOB));
    assert_eq!(leader.next(now + 60 * MINUTE), None);
}

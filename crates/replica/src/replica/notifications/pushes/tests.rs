//! Tests of Web Push against a real state, with a clock that goes in steps of 100 ms.

use chat::limits::SHOWN_PUSHES_MAX;
use chat::prelude::*;
use chat::{Command, Millis, Outcome, Quota, Subscribed, reads};
use plainsong_consensus::Index;
use plainsong_testkit::MapStorage;

use super::slots::{ACCOUNT_ATTEMPTS_MAX, HOST_ATTEMPTS_MAX};
use super::*;
use crate::machine::Formats;
use crate::replica::events::Action;
use crate::replica::notifications::scheduler::{Notification, RETRY_PAUSE, Scheduler};
use crate::replica::notifications::{Notifier, Tag};
use crate::replica::{Now, testkit};

const AFTER: Duration = Duration::from_secs(30);
const STEP: Duration = Duration::from_millis(100);

struct Leader {
    state: MapStorage,
    index: u64,
    scheduler: Scheduler,
    start: Instant,
    now: Instant,
    /// What the push service answers. `None`: it hangs. Hosts whose names begin with `hangs` always do.
    end: Option<PushEnd>,
    /// The number of progress entries.
    entries: usize,
}

impl Leader {
    /// Ann, Bob and Cyd are in `#ops`. Bob has subscribed with ticket 1, by entry 11.
    fn new() -> Self {
        let start = Instant::now();
        let mut state = MapStorage::new();
        state.set_format(chat::NEWEST_FORMAT);
        let scheduler = Scheduler::new(None, Some(AFTER), start);
        let mut leader = Self { state, index: 1, scheduler, start, now: start, end: Some(PushEnd::Done), entries: 0 };
        leader.scheduler.enable(false, true, start);
        for line in ["|1|ann", "|1|bob", "|1|cyd", "ann#2|14|#ops", "bob#3|14|#ops", "cyd#4|14|#ops"] {
            leader.apply(line);
        }
        leader.apply(&format!("ann#2|31|key|{}|private", "K".repeat(87)));
        leader.apply("|1|dan");
        leader.subscribe("bob#3", 1, "a");
        leader.run(60);
        leader
    }

    fn wall(&self) -> Millis {
        Millis(1_000_000 + (self.now - self.start).as_millis() as u64)
    }

    fn apply(&mut self, line: &str) -> u64 {
        let command = Command::parse(line).expect(line);
        assert_eq!(command.to_string(), line);
        let mut effects = Vec::new();
        let wall = self.wall();
        self.index += 1;
        let Ok(outcome) =
            chat::apply(&mut self.state, self.index, wall, false, &Quota::default(), &command, &mut effects);
        assert!(!matches!(outcome, Outcome::Refused(_)), "{line}: {outcome}");
        for effect in &effects {
            self.scheduler.on_applied(effect, self.now);
        }
        self.index
    }

    fn subscribe(&mut self, principal: &str, ticket: u32, path: &str) {
        self.subscribe_at(principal, ticket, &format!("push.example/{path}"));
    }

    fn subscribe_at(&mut self, principal: &str, ticket: u32, place: &str) {
        if !self.subscriptions().iter().any(|one| one.ticket.to_string() == format!("{ticket:064}")) {
            self.apply(&format!("{principal}|22|{ticket:064}"));
        }
        self.apply(&format!("{principal}|31|{ticket:064}|{}|{}|https://{place}", "B".repeat(87), "A".repeat(22)));
    }

    fn subscriptions(&self) -> Vec<chat::Subscription> {
        let Ok(all) = self.state.subscriptions(Subscribed::After(SubscriptionId(0), usize::MAX));
        all
    }

    /// Lets another replica lead, which knows only the log.
    fn replace(&mut self) {
        let activity = std::mem::replace(&mut self.scheduler, Scheduler::new(None, Some(AFTER), self.now)).activity;
        self.scheduler.activity = activity;
        self.scheduler.enable(false, true, self.now);
    }

    /// The pushes of so many seconds: the second, the chat, the text, and the count.
    fn run(&mut self, seconds: u64) -> Vec<String> {
        let begun = self.now;
        let mut sent = Vec::new();
        while self.now < begun + Duration::from_secs(seconds) {
            self.now += STEP;
            while let Some(OutgoingPush { subscription, chat, content, .. }) = self.ask() {
                let (text, count) = match content {
                    PushContent::Message(message, unread) => (message.text.to_string(), unread.count),
                    PushContent::TakenBack { id, unread, .. } => (format!("-{id}"), unread.count),
                    PushContent::Test { .. } => panic!("the scheduler sends no test notification"),
                };
                sent.push(format!("{} {chat} {text} {count}", (self.now - begun).as_secs()));
                if let Some(end) = self.end.filter(|_| !subscription.device.endpoint().host.starts_with("hangs")) {
                    self.scheduler.on_push_ended((subscription.account, subscription.id), end, self.now);
                }
            }
            for entry in self.scheduler.take_entries(self.now) {
                self.entries += usize::from(matches!(entry, Command::Pushed(_)));
                self.apply(&entry.to_string());
            }
        }
        sent
    }

    fn ask(&mut self) -> Option<OutgoingPush> {
        loop {
            let (check, query) = self.next_check()?;
            if let Some(push) = self.answer(check, &query).filter(|push| self.log(push)) {
                return Some(push);
            }
        }
    }

    /// Logs a push if it needs that, and returns whether to send it.
    fn log(&mut self, push: &OutgoingPush) -> bool {
        push.entry().is_none_or(|entry| {
            self.apply(&entry.to_string());
            self.scheduler.on_push_logged(push, true, self.now)
        })
    }

    /// Returns the first push that is due, before its entry is logged.
    fn prepare(&mut self) -> OutgoingPush {
        self.now += READ_WITHIN;
        std::iter::from_fn(|| self.next_check().map(|(check, query)| self.answer(check, &query)))
            .flatten()
            .next()
            .expect("one is due")
    }

    fn answer(&mut self, check: Check, query: &Query) -> Option<OutgoingPush> {
        let Ok(answer) = chat::answer(&self.state, query);
        let at =
            AnsweredAt { applied: Index(self.index), newest: MessageId(self.index), now: self.now, wall: self.wall() };
        match self.scheduler.on_answer(check, answer, at)? {
            Notification::Push(push) => Some(*push),
            Notification::AwayCommand(_) => panic!("no away command is configured"),
        }
    }

    fn next_check(&mut self) -> Option<(Check, Query)> {
        self.scheduler.next_check(self.now, |index| MessageId(index.0))
    }

    fn output(&self) -> &PushOutput {
        self.scheduler.push.as_ref().expect("Web Push is configured")
    }
}

const NONE: [&str; 0] = [];

#[test]
fn a_burst_causes_one_push_and_the_next_push_for_its_chat_waits() {
    let mut leader = Leader::new();
    for n in 1..=100 {
        _ = leader.apply(&format!("ann#2|5|bob|m{n}"));
    }
    assert_eq!(leader.run(10), ["2 ann m100 100"]);
    leader.apply("ann#2|5|bob|more");
    leader.apply("cyd#4|5|bob|other");
    assert_eq!(leader.run(100), ["2 cyd other 1", "22 ann more 101"]);
    assert_eq!(leader.entries, 2, "the log knows the first push, and then the last two");
}

#[test]
fn a_message_read_in_time_is_not_pushed_and_later_activity_postpones_nothing() {
    let mut leader = Leader::new();
    let id = leader.apply("ann#2|5|bob|seen");
    assert_eq!(leader.run(1), NONE);
    leader.apply(&format!("|mark||3:2:{id}"));
    assert_eq!(leader.run(5), NONE);
    leader.apply("ann#2|5|bob|missed");
    assert_eq!(leader.run(20), NONE);
    leader.apply("bob#3|5|cyd|busy");
    assert_eq!(leader.run(100), ["5 ann missed 1"]);
}

#[test]
fn a_message_is_pushed_when_the_pause_ends() {
    let mut leader = Leader::new();
    leader.apply("bob#3|43|pause|5m");
    leader.apply("ann#2|5|bob|held");
    assert_eq!(leader.run(299), NONE);
    assert_eq!(leader.run(10), ["1 ann held 1"]);
}

#[test]
fn a_message_is_pushed_soon_after_quiet_hours_are_removed() {
    let mut leader = Leader::new();
    leader.apply("bob#3|43|quiet|22:00-07:00[UTC]");
    leader.apply("ann#2|5|bob|held");
    assert_eq!(leader.run(100), NONE);
    leader.apply("bob#3|43|quiet|");
    assert_eq!(leader.run(60).len(), 1);
}

#[test]
fn the_notification_level_of_a_room_decides_which_messages_are_pushed() {
    let plain = "ann#2|5|#ops|plain";
    let named = "ann#2|&bob|5|#ops|named";
    let all = "ann#2|&all|5|#ops|all";
    for (choice, line, expected) in [
        ("bob#3|28|#ops|default", plain, None),
        ("bob#3|28|#ops|default", named, Some("2 #ops named 1")),
        ("bob#3|28|#ops|default", all, Some("2 #ops all 1")),
        ("bob#3|28|#ops|all", plain, Some("2 #ops plain 1")),
        ("bob#3|28|#ops|all", "bob#3|5|#ops|own", None),
        ("ann#2|20|#ops|notify|all", plain, Some("2 #ops plain 1")),
        ("bob#3|28|#ops|nothing", named, None),
        ("bob#3|28|ann|nothing", "ann#2|5|bob|muted", None),
        ("bob#3|28|ann|mentioned", "ann#2|5|bob|plain", None),
        ("bob#3|28|ann|mentioned", "ann#2|&bob|5|bob|named", Some("2 ann named 1")),
    ] {
        let mut leader = Leader::new();
        leader.apply(choice);
        leader.apply(line);
        assert_eq!(leader.run(60), Vec::from_iter(expected), "{choice}, {line}");
    }
}

#[test]
fn a_flood_neither_hides_another_sender_nor_postpones_its_own_push() {
    let mut leader = Leader::new();
    leader.apply("cyd#4|5|bob|help");
    let mut sent = Vec::new();
    for _ in 0..40 {
        for _ in 0..1_100 {
            _ = leader.apply("ann#2|5|bob|noise");
        }
        sent.extend(leader.run(1));
    }
    assert_eq!(sent, ["1 cyd help 1", "1 ann noise 1000", "1 ann noise 1000"]);
}

#[test]
fn a_flood_of_mentions_or_followed_replies_hides_none_in_another_room() {
    for is_thread in [false, true] {
        let mut leader = Leader::new();
        for member in ["ann#2", "bob#3", "cyd#4"] {
            leader.apply(&format!("{member}|14|#quiet"));
        }
        // The flooded room is the older one, and so is looked at first.
        let [help, noise] = ["#quiet", "#ops"].map(|room| {
            let root = leader.apply(&format!("ann#2|5|{room}|root"));
            leader.apply(&format!("bob#3|26|{room}|{root}|me too"));
            if is_thread { format!("26|{room}|{root}") } else { format!("&bob|5|{room}") }
        });
        leader.run(60);
        leader.apply(&format!("cyd#4|{help}|help"));
        for _ in 0..20 {
            _ = leader.apply("cyd#4|5|#quiet|other talk");
        }
        for _ in 0..1_100 {
            _ = leader.apply(&format!("ann#2|{noise}|noise"));
        }
        assert_eq!(leader.run(5), ["2 #ops noise 1000", "2 #quiet help 1"], "{is_thread}");
    }
}

#[test]
fn failures_are_repeated_with_the_newest_message_and_refusals_are_not() {
    let mut leader = Leader::new();
    leader.end = Some(PushEnd::Failed(None));
    leader.apply("ann#2|5|bob|one");
    let seconds = |sent: Vec<String>| {
        sent.iter().map(|push| push.split(' ').next().unwrap_or_default().to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(seconds(leader.run(3_100)), ["2", "7", "17", "37", "77", "157", "317", "637", "1277", "2177", "3077"]);
    leader.end = Some(PushEnd::Failed(Some(Duration::MAX)));
    leader.apply("ann#2|5|bob|two");
    assert_eq!(leader.run(900), ["877 ann two 2"]);
    leader.end = Some(PushEnd::Refused);
    assert_eq!(leader.run(9_000), ["3577 ann two 2"]);
    leader.end = Some(PushEnd::Gone);
    leader.apply("ann#2|5|bob|three");
    assert_eq!(leader.run(9_000), ["2 ann three 3"]);
    assert!(leader.subscriptions().is_empty() && leader.output().browsers.is_empty());
}

#[test]
fn a_new_leader_repeats_only_pushes_that_are_not_in_the_log() {
    let mut leader = Leader::new();
    leader.apply("ann#2|5|bob|noted");
    assert_eq!(leader.run(5).len(), 1);
    leader.end = None;
    leader.apply("cyd#4|5|bob|on its way");
    assert_eq!(leader.run(5), ["2 cyd on its way 1"]);
    leader.replace();
    assert_eq!(leader.run(60), ["0 cyd on its way 1"]);
    leader.now += AGE_MAX;
    leader.replace();
    assert_eq!(leader.run(60), NONE, "it is too old");
}

#[test]
fn a_replica_that_no_longer_leads_sends_nothing_and_a_refused_read_is_repeated() {
    let mut leader = Leader::new();
    leader.apply("ann#2|5|bob|hi");
    leader.now += READ_WITHIN;
    let (check, _) = leader.next_check().expect("it is due");
    leader.scheduler.on_refused(check, leader.now);
    leader.now += RETRY_PAUSE;
    let (check, query) = leader.next_check().expect("it is due again");
    leader.scheduler.enable(false, false, leader.now);
    assert_eq!(leader.answer(check, &query), None);
    assert_eq!(leader.run(60), NONE);
}

#[test]
fn a_service_that_hangs_holds_two_attempts_of_an_account_and_sixteen_in_all() {
    let mut leader = Leader::new();
    leader.end = None;
    for ticket in 2..=5 {
        leader.subscribe("bob#3", ticket, &ticket.to_string());
    }
    leader.apply("ann#2|5|bob|hi");
    assert_eq!(leader.run(60).len(), ACCOUNT_ATTEMPTS_MAX);
    alert_new_accounts(&mut leader, 20, |_| "push.example".to_owned());
    assert_eq!(leader.run(60).len(), HOST_ATTEMPTS_MAX - ACCOUNT_ATTEMPTS_MAX);
}

/// Creates accounts with a subscription at the host that `host` names, and sends each a message. Returns the subscriptions.
fn alert_new_accounts(leader: &mut Leader, count: u32, host: impl Fn(u32) -> String) -> Vec<Subscriber> {
    let subscribe = |n| {
        let id = leader.apply(&format!("|1|u{n}"));
        leader.subscribe_at(&format!("u{n}#{id}"), n, &format!("{}/u{n}", host(n)));
        let subscriber = (AccountId(id), SubscriptionId(leader.index));
        leader.apply(&format!("ann#2|5|u{n}|hi"));
        subscriber
    };
    (100..100 + count).map(subscribe).collect()
}

#[test]
fn hosts_that_hang_delay_no_push_to_another_host() {
    for hosts in [1, 4, 20] {
        let mut leader = Leader::new();
        alert_new_accounts(&mut leader, 200, |n| format!("hangs{}.example", n % hosts));
        assert!(leader.run(5).len() < ATTEMPTS_MAX);
        leader.apply("cyd#4|5|bob|help");
        assert_eq!(leader.run(5), ["2 cyd help 1"], "{hosts} hosts hang");
    }
}

#[test]
fn each_push_that_waits_for_a_host_gets_its_turn() {
    let mut leader = Leader::new();
    let all = alert_new_accounts(&mut leader, 100, |_| "hangs.example".to_owned());
    let mut pushes = 0;
    for _ in 0..all.len().div_ceil(HOST_ATTEMPTS_MAX) {
        pushes += leader.run(3).len();
        let open: Vec<_> = all.iter().filter(|one| leader.output().slots.contains(**one)).collect();
        for one in open {
            leader.scheduler.on_push_ended(*one, PushEnd::Done, leader.now);
        }
    }
    assert_eq!((pushes, leader.run(60).len(), leader.output().queued.len()), (all.len(), 0, 0));
}

#[test]
fn the_devices_of_an_account_at_a_host_that_hangs_do_not_delay_its_other_device() {
    let mut leader = Leader::new();
    for ticket in 2..=4 {
        leader.subscribe_at("cyd#4", ticket, &format!("hangs.example/{ticket}"));
    }
    leader.subscribe("cyd#4", 5, "works");
    leader.apply("ann#2|5|cyd|one");
    assert_eq!(leader.run(40), ["2 ann one 1", "2 ann one 1"]);
    leader.apply("ann#2|5|cyd|two");
    assert_eq!(leader.run(40), ["2 ann two 2"]);
}

/// Sends a line every ten seconds for so long. Returns the seconds between the pushes.
fn gaps_in_a_stream(leader: &mut Leader, line: &str, seconds: u64) -> Vec<u64> {
    let mut times = Vec::new();
    for second in 0..seconds {
        if second % 10 == 0 {
            leader.apply(line);
        }
        times.extend(leader.run(1).iter().map(|_| second));
    }
    times.windows(2).map(|pair| pair[1] - pair[0]).collect()
}

#[test]
fn after_five_pushes_the_wait_doubles_until_the_chat_is_read() {
    let mut leader = Leader::new();
    leader.apply("bob#3|28|#ops|all");
    let gaps = gaps_in_a_stream(&mut leader, "ann#2|5|#ops|routine", 3_000);
    assert_eq!(gaps, [30, 30, 30, 30, 60, 120, 240, 480, 900, 900]);
    let id = leader.apply("ann#2|&bob|5|#ops|named");
    assert!(leader.run(3).concat().contains("named"), "a mention does not wait");
    leader.apply(&format!("|mark||3:5:{id}"));
    assert_eq!(gaps_in_a_stream(&mut leader, "ann#2|5|#ops|routine", 240), [30, 30, 30, 30, 60]);
}

#[test]
fn the_wait_does_not_double_for_mentions_and_direct_messages() {
    for line in ["ann#2|5|bob|direct", "ann#2|&bob|5|#ops|named", "ann#2|&all|5|#ops|all"] {
        assert_eq!(gaps_in_a_stream(&mut Leader::new(), line, 250), [30; 8], "{line}");
    }
}

#[test]
fn the_newest_mention_that_was_not_pushed_wins_over_later_messages() {
    for (chat, shown) in [("#ops", "#ops"), ("bob", "ann")] {
        let mut leader = Leader::new();
        leader.apply("bob#3|28|#ops|all");
        for (mention, text) in [("&bob|", "slow"), ("&bob|", "down"), ("", "routine")] {
            leader.apply(&format!("ann#2|{mention}5|{chat}|{text}"));
        }
        assert_eq!(leader.run(100), [format!("2 {shown} down 3")]);
        leader.apply(&format!("ann#2|5|{chat}|later"));
        assert_eq!(leader.run(100), [format!("2 {shown} later 4")]);
    }
}

#[test]
fn a_blocked_account_is_in_no_push_count_or_away_command() {
    let mut leader = Leader::new();
    leader.apply("bob#3|28|#ops|all");
    for line in ["ann#2|5|bob|before", "bob#3|29|ann", "ann#2|&bob|5|#ops|a", "ann#2|&all|5|#ops|b", "ann#2|5|#ops|c"] {
        leader.apply(line);
    }
    assert_eq!(leader.run(60), NONE);
    assert_eq!(leader.state.read(reads::SummarizeUnread { account: AccountId(3) }), Ok(None));
    leader.apply("cyd#4|&bob|5|#ops|help");
    leader.apply("ann#2|&bob|5|#ops|d");
    leader.now += READ_WITHIN;
    let Some(PushContent::Message(message, unread)) = leader.ask().map(|push| push.content) else { panic!("no push") };
    assert_eq!((message.text.as_str(), unread.count, unread.badge, unread.chats.len()), ("help", 1, 1, 1));
    let Ok(Some(waiting)) = leader.state.read(reads::SummarizeUnread { account: AccountId(3) }) else {
        panic!("nothing waits")
    };
    assert_eq!((waiting.messages, waiting.from), (1, vec![message.from]));
    let bob = chat::Principal { name: waiting.name, id: waiting.account };
    assert!(format!("{:?}", leader.state.read(reads::ListLevels { principal: bob })).contains("mentions: 1,"));
}

#[test]
fn the_push_of_a_removed_message_is_replaced_at_once_even_by_a_new_leader() {
    for (line, chat) in [("ann#2|5|bob|oops", "ann"), ("ann#2|&bob|5|#ops|oops", "#ops")] {
        for changes_leader in [false, true] {
            let mut leader = Leader::new();
            let older = leader.apply(line);
            leader.run(40);
            let id = leader.apply(line);
            assert_eq!(leader.run(5).len(), 1);
            if changes_leader {
                leader.replace();
                assert_eq!(leader.run(1), NONE);
            }
            leader.apply(&format!("ann#2|32|{id}"));
            assert_eq!(leader.run(60), [format!("0 {chat} -{id} 1")]);
            leader.apply(&format!("ann#2|32|{older}"));
            assert_eq!(leader.run(60), NONE, "the last push did not show this one");
        }
    }
}

#[test]
fn a_message_that_was_read_or_not_pushed_is_not_replaced() {
    let mut leader = Leader::new();
    let id = leader.apply("ann#2|5|bob|not pushed");
    leader.apply(&format!("ann#2|32|{id}"));
    assert_eq!(leader.run(60), NONE);
    let id = leader.apply("ann#2|5|bob|read");
    assert_eq!(leader.run(5).len(), 1);
    leader.apply(&format!("|mark||3:2:{id}"));
    leader.apply(&format!("ann#2|32|{id}"));
    assert_eq!(leader.run(60), NONE);
}

#[test]
fn a_message_removed_during_its_push_is_replaced_afterwards_with_retries() {
    let mut leader = Leader::new();
    leader.end = None;
    let id = leader.apply("ann#2|5|bob|oops");
    assert_eq!(leader.run(3).len(), 1);
    leader.apply(&format!("ann#2|32|{id}"));
    assert_eq!(leader.run(3), NONE);
    leader.scheduler.on_push_ended((AccountId(3), leader.subscriptions()[0].id), PushEnd::Done, leader.now);
    leader.end = Some(PushEnd::Failed(None));
    assert_eq!(leader.run(10), [0, 5].map(|second| format!("{second} ann -{id} 0")));
    leader.end = Some(PushEnd::Done);
    assert_eq!(leader.run(100), [format!("5 ann -{id} 0")]);
}

#[test]
fn a_subscription_belongs_to_one_login_and_ends_with_its_ticket() {
    let accounts = |leader: &Leader| leader.subscriptions().iter().map(|one| one.account.0).collect::<Vec<_>>();
    let mut leader = Leader::new();
    leader.apply("ann#2|5|bob|waits");
    leader.subscribe("bob#3", 1, "a");
    assert_eq!(leader.run(5).len(), 1, "a repeat drops nothing");
    leader.apply("ann#2|5|cyd|older");
    leader.subscribe("cyd#4", 2, "a");
    leader.replace();
    assert_eq!((accounts(&leader), leader.run(5).len()), (vec![4], 0));
    let tickets = (2..=21).map(|ticket| format!("bob#3|22|{ticket:064}")).collect::<Vec<_>>().join(" ");
    for lines in
        [&format!("bob#3|31|{:064}|end", 1), &format!("bob#3|22|end|{:064}", 1), "bob#3|13|$new", "bob#3|4", &tickets]
    {
        let mut leader = Leader::new();
        // Later formats evict a ticket without a subscription first.
        leader.state.set_format(chat::Feature::WebPush.format());
        for line in lines.split(' ') {
            _ = leader.apply(line);
        }
        assert_eq!(accounts(&leader), [0; 0], "{lines}");
    }
}

#[test]
fn one_erase_of_several_messages_replaces_the_push_of_the_last_one_too() {
    let mut leader = Leader::new();
    let first = leader.apply("ann#2|5|#ops|plain");
    let second = leader.apply("ann#2|&bob|5|#ops|oops");
    assert_eq!(leader.run(5), ["2 #ops oops 1"]);
    leader.apply(&format!("ann#2|8|{first},{second}"));
    assert_eq!(leader.run(60), [format!("0 #ops -{second} 0")]);
}

#[test]
#[ignore = "slow"]
fn a_new_leader_pushes_to_more_subscriptions_than_fit_in_one_batch() {
    let mut leader = Leader::new();
    let count = BATCH + 5;
    for n in 100..100 + count {
        let principal = format!("u{n}#{}", leader.apply(&format!("|1|u{n}")));
        leader.apply(&format!("{principal}|22|{n:064}"));
        leader.apply(&format!("{principal}|31|{n:064}|{}|{}|https://push.example/{n}", "B".repeat(87), "A".repeat(22)));
        leader.apply(&format!("ann#2|5|u{n}|hi"));
    }
    leader.replace();
    leader.now += READ_WITHIN;
    assert_eq!(leader.run(3).len(), count);
    assert_eq!(leader.entries, 2, "the progress does not fit in one entry");
    leader.replace();
    assert_eq!(leader.run(3), NONE, "the progress of all subscriptions is in the log");
}

#[test]
fn a_message_after_a_read_one_gets_its_own_time_to_be_read() {
    let mut leader = Leader::new();
    leader.apply("bob#3|5|cyd|I am here");
    let first = leader.apply("ann#2|5|bob|read in time");
    assert_eq!(leader.run(29), NONE);
    leader.apply(&format!("|mark||3:2:{first}"));
    leader.apply("ann#2|5|bob|missed");
    assert_eq!(leader.run(60), ["30 ann missed 1"]);
}

#[test]
fn a_message_that_is_removed_as_the_leader_changes_is_replaced_once() {
    for (line, chat) in [("ann#2|5|bob|oops", "ann"), ("ann#2|&bob|5|#ops|oops", "#ops")] {
        // The first leader hears of the push, or dies while it is on its way, or takes it for failed.
        for end in [Some(PushEnd::Done), None, Some(PushEnd::Failed(None))] {
            let mut leader = Leader::new();
            leader.end = end;
            let id = leader.apply(line);
            assert_eq!(leader.run(5).len(), 1);
            leader.apply(&format!("ann#2|32|{id}"));
            leader.replace();
            leader.end = Some(PushEnd::Done);
            assert_eq!(leader.run(60), [format!("0 {chat} -{id} 0")], "{end:?}");
            leader.replace();
            assert_eq!((leader.run(60).len(), leader.state.count_rows("shown_pushes")), (0, 0));
        }
    }
}

#[test]
fn a_push_that_has_failed_may_have_arrived_but_one_that_was_refused_has_not() {
    for (end, replacements) in [(PushEnd::Failed(None), 1), (PushEnd::Refused, 0)] {
        let mut leader = Leader::new();
        leader.end = Some(end);
        let id = leader.apply("ann#2|5|bob|oops");
        assert_eq!(leader.run(3).len(), 1);
        leader.end = Some(PushEnd::Done);
        leader.apply(&format!("ann#2|32|{id}"));
        assert_eq!(leader.run(60).len(), replacements);
    }
}

#[test]
fn a_new_leader_does_not_replace_a_notification_that_a_later_one_has_replaced() {
    let mut leader = Leader::new();
    let older = leader.apply("ann#2|5|bob|older");
    leader.run(40);
    leader.apply("ann#2|5|bob|newer");
    leader.run(5);
    leader.apply(&format!("ann#2|32|{older}"));
    leader.replace();
    assert_eq!(leader.run(60), NONE);
}

#[test]
fn no_text_is_pushed_that_the_next_leader_could_not_take_back() {
    let changes: [fn(&mut Leader, u64); 3] = [
        |leader, id| _ = leader.apply(&format!("ann#2|32|{id}")),
        |leader, id| {
            leader.apply(&format!("ann#2|32|{id}"));
            assert!(leader.next_check().is_none());
        },
        |leader, _| leader.scheduler.enable(false, false, leader.now),
    ];
    for change in changes {
        let mut leader = Leader::new();
        let id = leader.apply("ann#2|5|bob|oops");
        let push = leader.prepare();
        change(&mut leader, id);
        assert!(!leader.log(&push));
    }
    let mut leader = Leader::new();
    leader.apply("ann#2|5|bob|hi");
    let push = leader.prepare();
    assert!(!leader.scheduler.on_push_logged(&push, false, leader.now));
    assert_eq!(leader.run(10), ["1 ann hi 1"], "it is tried again");
}

#[test]
fn the_record_of_what_a_device_shows_is_bounded_and_ends_with_its_subscription() {
    let mut leader = Leader::new();
    let subscription = leader.subscriptions()[0].id;
    let ids = [(); SHOWN_PUSHES_MAX + 1].map(|()| leader.apply("ann#2|5|bob|x"));
    for id in ids.iter().chain(&ids[1..3]) {
        leader.apply(&format!("|shown|{}:{id}", subscription.0));
    }
    let sent = chat::PushProgress { wants_earlier: true, ..Default::default() };
    let Ok(Some(found)) = leader.state.read(reads::FindUnpushed { id: subscription, sent }) else {
        panic!("it exists")
    };
    assert_eq!(Vec::from_iter(found.earlier.iter().map(|push| push.id.0)), ids[1..]);
    leader.subscribe("bob#3", 1, "another");
    leader.apply(&format!("|shown|{}:{}", subscription.0, ids[0]));
    assert_eq!(leader.state.count_rows("shown_pushes"), 0);
}

#[test]
fn a_text_waits_for_its_entry() {
    let mut leader = Leader::new();
    leader.apply("ann#2|5|bob|hi");
    leader.now += READ_WITHIN;
    let (check, query) = leader.next_check().expect("it is due");
    let Ok(answer) = chat::answer(&leader.state, &query);
    let (mut replica, _) = testkit::leader(Formats::RELEASED);
    replica.cx.now = Now { at: leader.now, wall: leader.wall().0 };
    let mut notifier = Notifier(leader.scheduler);
    let requests = replica.requests_of(|cx| notifier.on_answer(cx, check, answer, Index(leader.index)));
    assert!(matches!(requests[..], [Tag::Push(_)]));
    assert!(!replica.cx.actions.iter().any(|action| matches!(action, Action::Push(_))));
}

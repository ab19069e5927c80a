//! The output that runs the *away command*, the operator's program that notifies an inactive account of unread messages. Pure: the time is
//! an argument.
//!
//! ```text
//!  bob reads and writes nothing for `away.after_minutes`    the leader runs the command, and appends `called|7:812`
//!  bob reads or writes                                      the leader appends `back|7:0`; the command can run again
//! ```
//!
//! Each replica sees all messages, and what accounts read. So a new leader knows nearly all that the last one knew. After a start, it
//! reads the messages of the last minutes from the state, and the accounts for which the command has already run.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::{
    AccountId, ActivityKind, ActivityRecord, Answer, Command, Effect, MessageId, Millis, Query, RecentMessage,
    UnreadSummary, reads,
};
use plainsong_consensus::Index;

use super::activity::{Activity, actor};
use super::schedule::{AnsweredAt, Check, Lane, Schedule};

/// The number of log entries that one step of the startup scan covers.
const SCAN_STEP: u64 = 256;
/// The maximum number of steps in the startup scan.
const SCAN_STEPS_MAX: u32 = 400;
/// Messages older than `after` plus this time are ignored: an earlier leader has handled them.
const OUTAGE_MAX: Duration = Duration::from_secs(600);
/// A `called` or `back` entry that is not applied within this time is proposed again.
const REPROPOSE_AFTER: Duration = Duration::from_secs(5);
/// The time within which a `back` entry is usually applied.
const BACK_WITHIN: Duration = Duration::from_millis(500);
/// The maximum number of away commands that run at once.
pub const RUNNING_COMMANDS_MAX: usize = 4;
/// The pause before an away command that failed is run again.
const RETRY_PAUSE: Duration = Duration::from_secs(60);
/// The maximum number of times that a failing away command is run. One that cannot be started is retried without limit.
const TRIES_MAX: u32 = 3;

/// How often outdated checks are removed from the schedule.
const TRIM_INTERVAL: Duration = Duration::from_secs(60);

/// Decides when the away command runs. It runs once for an account, until that account is active again.
#[derive(Debug)]
pub(super) struct AwayOutput {
    /// Whether this replica leads, and may run the program that notifies absent users of unread messages.
    pub is_enabled: bool,
    /// How long a message stays unread before the command runs.
    after: Duration,
    /// The accounts for which the command has run or is running.
    notified: BTreeMap<AccountId, NotifiedAccount>,
    /// The running commands, by account, each with the newest message that it covers.
    running: BTreeMap<AccountId, MessageId>,
    /// How often the command has failed for each account.
    failures: BTreeMap<AccountId, u32>,
    trimmed_at: Option<Instant>,
}

/// The record of an account for which the away command was run.
#[derive(Clone, Copy, Debug, Default)]
struct NotifiedAccount {
    /// Whether the account has read or written something since.
    has_acted: bool,
    /// Whether the account's `called` entry has been applied.
    is_logged: bool,
    /// The newest message that the command covered. It is set when the command ends.
    newest: MessageId,
    /// When the account's `called` or `back` entry was proposed, or `None` if no such entry is pending.
    proposed_at: Option<Instant>,
}

/// How one execution of the away command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AwayCommandResult {
    /// The command succeeded.
    Done,
    /// The command failed, or took too long.
    Failed,
    /// The command could not be started, for example because the program does not exist.
    NotStarted,
}

impl AwayOutput {
    /// Creates the output that runs the command when a message has been unread for `after`. Schedules the startup scan, which reads the
    /// accounts that were already notified, and then recent messages.
    pub fn new(after: Duration, schedule: &mut Schedule, now: Instant) -> Self {
        schedule.add(Check::NotifiedAccounts, now);
        Self {
            is_enabled: false,
            after,
            notified: BTreeMap::new(),
            running: BTreeMap::new(),
            failures: BTreeMap::new(),
            trimmed_at: None,
        }
    }

    /// Schedules a query for the unread messages of `account`, because a message that it should be notified of arrived at the time `at`.
    pub fn alert_account(&self, schedule: &mut Schedule, account: AccountId, at: Instant) {
        schedule.add(Check::Unread(account), at + self.after);
    }

    /// Like [`Self::alert_account`], for the members of a room that may be a group chat. A busy room costs one query in each `after`.
    pub fn alert_group(&self, schedule: &mut Schedule, room: AccountId, at: Instant) {
        schedule.add(Check::Group(room), at + self.after);
    }

    /// Records which accounts an applied entry shows to be active, to have been notified, or to have returned after a notification.
    pub fn on_applied(&mut self, schedule: &mut Schedule, effect: &Effect, now: Instant) {
        if let Some(record) = actor(effect).and_then(|account| self.notified.get_mut(&account)) {
            record.has_acted = true;
        }
        match effect {
            Effect::AccountActivity { activity_kind: ActivityKind::Called, accounts, .. } => {
                for account in accounts {
                    let record = self.notified.entry(*account).or_default();
                    record.is_logged = true;
                    record.proposed_at = None;
                    schedule.remove(Check::Unread(*account));
                }
            }
            Effect::AccountActivity { activity_kind: ActivityKind::Back, accounts, .. } => {
                for account in accounts {
                    self.notified.remove(account);
                    // Messages may have arrived meanwhile.
                    self.alert_account(schedule, *account, now);
                }
            }
            _ => {}
        }
    }

    /// Drops the checks for messages so old that an earlier leader has handled them. A leader keeps all checks of single accounts.
    pub fn trim(&mut self, schedule: &mut Schedule, is_leader: bool, now: Instant) {
        if self.trimmed_at.is_some_and(|at| now.duration_since(at) < TRIM_INTERVAL) {
            return;
        }
        self.trimmed_at = Some(now);
        if let Some(horizon) = now.checked_sub(self.after + OUTAGE_MAX) {
            while schedule.lane(Lane::AwayLookups).take(horizon, |check| matches!(check, Check::Mentioned(_))).is_some()
            {
            }
        }
        if !is_leader && let Some(horizon) = now.checked_sub(OUTAGE_MAX) {
            while schedule.lane(Lane::AwayCommands).take(horizon, |_| true).is_some() {}
        }
    }

    /// Takes the next due check. Only one is open at a time, and the command does not run before the startup scan is complete.
    pub fn next_check(
        &self,
        schedule: &mut Schedule,
        activity: &Activity,
        now: Instant,
        id_at: impl Fn(Index) -> MessageId,
    ) -> Option<(Check, Query)> {
        if !self.is_enabled
            || schedule.open(Lane::AwayLookups).chain(schedule.open(Lane::AwayCommands)).next().is_some()
        {
            return None;
        }
        if schedule.lane(Lane::AwayLookups).is_empty() {
            return self.next_due(schedule, activity, now);
        }
        let check = schedule.lane(Lane::AwayLookups).take(now, |_| true)?;
        let query = match check {
            Check::NotifiedAccounts => reads::ListAccountsWith { record: ActivityRecord::Away }.into(),
            Check::PastMessages { before: Index(before), .. } => reads::FindRecent {
                ids: (before.saturating_sub(SCAN_STEP)..before).rev().map(Index).map(id_at).collect(),
            }
            .into(),
            Check::Mentioned(message) => reads::FindRecent { ids: vec![message] }.into(),
            _ => unreachable!("{check:?} belongs to another lane"),
        };
        Some((check, query))
    }

    /// Takes the next due check of a group or an inactive account, if another command may run. On the way, it postpones active accounts.
    fn next_due(&self, schedule: &mut Schedule, activity: &Activity, now: Instant) -> Option<(Check, Query)> {
        if self.running.len() >= RUNNING_COMMANDS_MAX {
            return None;
        }
        while let Some(check) = schedule.lane(Lane::AwayCommands).take(now, |_| true) {
            let account = match check {
                Check::Group(room) => return Some((check, reads::ListGroupMembers { room }.into())),
                Check::Unread(account) => account,
                _ => unreachable!("{check:?} belongs to another lane"),
            };
            let retry_at = match self.notified.get(&account) {
                // Its `back` entry will be applied soon. Until then, the state counts it as away.
                Some(NotifiedAccount { has_acted: true, .. }) => Some(now + BACK_WITHIN),
                // It is checked again when it is back, or when the command has failed.
                Some(_) => continue,
                None => activity.last(account).map(|at| at + self.after),
            };
            match retry_at.filter(|until| *until > now) {
                None => return Some((check, reads::SummarizeUnread { account }.into())),
                Some(later) => schedule.add(Check::Unread(account), later),
            }
        }
        None
    }

    /// Handles the answer to a check. Returns the unread messages for which to run the command now, if any.
    pub fn on_answer(
        &mut self,
        schedule: &mut Schedule,
        activity: &mut Activity,
        check: Check,
        answer: Answer,
        at: AnsweredAt,
    ) -> Option<UnreadSummary> {
        match (check, answer) {
            // Another replica leads now, but this one may lead again.
            _ if !self.is_enabled => schedule.add(check, at.now),
            (Check::NotifiedAccounts, Answer::ListAccountsWith(accounts)) => {
                for account in accounts {
                    let has_acted = activity.last(account).is_some();
                    let record = NotifiedAccount { has_acted, is_logged: true, ..NotifiedAccount::default() };
                    self.notified.entry(account).or_insert(record);
                }
                schedule.add(Check::PastMessages { before: Index(at.applied.0 + 1), step: 0 }, at.now);
            }
            (Check::PastMessages { before: Index(before), step }, Answer::FindRecent(messages)) => {
                let is_far_enough = messages.last().is_some_and(|oldest| self.is_outdated(age(oldest.time, at)));
                self.alert_recipients(schedule, activity, messages, at);
                if before > SCAN_STEP && step < SCAN_STEPS_MAX && !is_far_enough {
                    schedule.add(Check::PastMessages { before: Index(before - SCAN_STEP), step: step + 1 }, at.now);
                }
            }
            (Check::Mentioned(_), Answer::FindRecent(messages)) => {
                self.alert_recipients(schedule, activity, messages, at)
            }
            (Check::Group(_), Answer::ListGroupMembers(members)) => {
                for member in members {
                    schedule.add(Check::Unread(member), at.now);
                }
            }
            (Check::Unread(_), Answer::SummarizeUnread(unread)) => return self.begin_command(schedule, unread?, at),
            (check, _) => unreachable!("the answer to {check:?} has another type"),
        }
        None
    }

    fn is_outdated(&self, age: Duration) -> bool {
        age > self.after + OUTAGE_MAX
    }

    /// Schedules checks for the recipients of messages that the state has returned, and records their senders as active.
    fn alert_recipients(
        &self,
        schedule: &mut Schedule,
        activity: &mut Activity,
        messages: Vec<RecentMessage>,
        at: AnsweredAt,
    ) {
        for RecentMessage { id, from, to, time } in messages {
            let age = age(time, at);
            let Some(sent_at) = at.now.checked_sub(age) else { continue };
            activity.add(from, id, sent_at);
            if !self.is_outdated(age) {
                for account in to.into_iter().filter(|account| *account != from) {
                    self.alert_account(schedule, account, sent_at);
                }
            }
        }
    }

    /// Records the command as running if the oldest unread message is old enough, and otherwise schedules another check.
    fn begin_command(
        &mut self,
        schedule: &mut Schedule,
        unread: UnreadSummary,
        at: AnsweredAt,
    ) -> Option<UnreadSummary> {
        let age = age(unread.since, at);
        if age < self.after {
            // The older messages were read meanwhile.
            schedule.add(Check::Unread(unread.account), at.now + (self.after - age));
            return None;
        }
        if let Some(due) = at.next_check_if_paused(&unread.pause) {
            schedule.add(Check::Unread(unread.account), due);
            return None;
        }
        self.running.insert(unread.account, unread.newest);
        self.notified.entry(unread.account).or_default();
        Some(unread)
    }

    /// Records that the command for `account` has ended. Returns the `called` entry to propose, unless the command will be run again.
    pub fn on_command_ended(
        &mut self,
        schedule: &mut Schedule,
        account: AccountId,
        result: AwayCommandResult,
        now: Instant,
    ) -> Option<Command> {
        let newest = self.running.remove(&account)?;
        let failures = self.failures.entry(account).or_default();
        *failures += u32::from(result == AwayCommandResult::Failed);
        if result == AwayCommandResult::Done || *failures >= TRIES_MAX {
            self.failures.remove(&account);
            // The record is missing if another leader has notified the account too, and it has come back since.
            let record = self.notified.get_mut(&account)?;
            record.newest = newest;
            record.proposed_at = Some(now);
            return entry(ActivityKind::Called, vec![(account, newest.0)]);
        }
        self.notified.remove(&account);
        schedule.add(Check::Unread(account), now + RETRY_PAUSE);
        None
    }

    /// Returns the entries to propose now: `called` for the accounts whose entry was lost, and `back` for those that are active again.
    pub fn take_entries(&mut self, now: Instant) -> Vec<Command> {
        if !self.is_enabled {
            return Vec::new();
        }
        let mut called = Vec::new();
        let mut back = Vec::new();
        for (account, record) in &mut self.notified {
            if record.proposed_at.is_some_and(|at| now.duration_since(at) < REPROPOSE_AFTER) {
                continue;
            }
            if !record.is_logged && record.proposed_at.is_some() {
                record.proposed_at = Some(now);
                called.push((*account, record.newest.0));
            } else if record.is_logged && record.has_acted {
                record.proposed_at = Some(now);
                back.push((*account, 0));
            }
        }
        [entry(ActivityKind::Called, called), entry(ActivityKind::Back, back)].into_iter().flatten().collect()
    }
}

fn age(time: Millis, at: AnsweredAt) -> Duration {
    Duration::from_millis(at.wall.0.saturating_sub(time.0))
}

fn entry(activity_kind: ActivityKind, accounts: Vec<(AccountId, u64)>) -> Option<Command> {
    (!accounts.is_empty()).then_some(Command::ActivityRecord { activity_kind, accounts })
}

//! The output that sends Web Push: which subscriptions get a notification, when, and what is retried. Pure: the time is an argument.
//!
//! ```text
//!  a message may alert bob       his subscriptions are due in two seconds
//!  a subscription is due         ask the state what is unread and not pushed, by a read that a majority confirms
//!  a chat's time has come        log that its newest mention or message is shown, and push it; then the subscription is due again
//!  a message is taken back       the subscriptions that may show it are due, for a push without its text
//!  once a second                 append up to which message each subscription needs no push, and what it no longer shows
//! ```
//!
//! Only the state decides what is pushed. This output only says when to ask, so a new leader begins with all subscriptions due. A
//! notification that was sent but not yet recorded in the log is then sent again.

mod browser;
mod outgoing;
mod slots;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::{
    AccountId, Answer, Command, Effect, EventKind, MessageId, Pushed, Query, ShownPushes, SubscriptionId, Unpushed,
    reads,
};

use super::activity::Activity;
use super::due_queue::DueQueue;
use super::schedule::{AnsweredAt, Check, Lane, Schedule};
pub use browser::AGE_MAX;
use browser::{Browser, READ_WITHIN};
use outgoing::of_account;
pub use outgoing::{OutgoingPush, PushContent, PushEnd, Subscriber, UnreadCounts};
pub use slots::ATTEMPTS_MAX;
use slots::{AttemptSlots, PushHost};

/// The maximum number of unanswered checks.
const OPEN_CHECKS_MAX: usize = 16;
/// The maximum number of unanswered checks for one account.
const ACCOUNT_OPEN_CHECKS_MAX: usize = 2;
/// The pause between two progress entries, and between two searches for messages that were taken back.
const INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of subscriptions in one progress entry, and in one answer of the state.
const BATCH: usize = 1_000;

/// Decides which subscriptions get a push, and when.
#[derive(Debug, Default)]
pub(super) struct PushOutput {
    /// The configured delay for notifications (`push.after_seconds`).
    after: Duration,
    /// Whether this replica leads. Only a leader has `browsers` and scheduled checks.
    is_enabled: bool,
    browsers: BTreeMap<Subscriber, Browser>,
    /// Subscriptions that are due, and wait for a slot at their host. They are kept apart, so that the schedule stays quick to search.
    queued: BTreeMap<PushHost, DueQueue<Subscriber>>,
    /// The attempts in progress. They are kept when leadership is lost, because their connections stay open.
    slots: AttemptSlots,
    /// The messages that were taken back since `browsers` was last searched for them.
    taken_back: BTreeSet<MessageId>,
    searched_at: Option<Instant>,
    /// For the next progress entry, the message up to which each subscription needs no push.
    progress: BTreeMap<SubscriptionId, MessageId>,
    /// For the same time, the messages that subscriptions no longer show.
    cleared: BTreeSet<(SubscriptionId, MessageId)>,
    progress_taken_at: Option<Instant>,
}

impl PushOutput {
    /// Creates an idle sender of Web Push notifications. It starts when this replica becomes the leader.
    pub fn new(after: Duration) -> Self {
        Self { after, ..Self::default() }
    }

    /// Turns the sending of Web Push notifications on or off. After a change, it starts again from the list of all subscriptions.
    pub fn enable(&mut self, schedule: &mut Schedule, is_enabled: bool, now: Instant) {
        if self.is_enabled == is_enabled {
            return;
        }
        self.is_enabled = is_enabled;
        self.browsers.clear();
        self.queued.clear();
        self.taken_back.clear();
        self.cleared.clear();
        *schedule.lane(Lane::Pushes) = DueQueue::default();
        schedule.add(Check::Subscriptions(SubscriptionId(0)), now);
    }

    /// Records the subscriptions that an applied entry has changed, or the messages that it has deleted, which may be on a lock screen.
    pub fn on_applied(&mut self, effect: &Effect) {
        match effect {
            Effect::Subscribed { account, all, .. } if self.is_enabled => {
                self.browsers.extract_if(of_account(*account), |(_, id), _| !all.contains(id)).for_each(drop);
                for id in all {
                    self.browsers.entry((*account, *id)).or_default();
                }
            }
            _ if self.browsers.is_empty() => {}
            Effect::Event(event) | Effect::NotifyAccount { event, .. } if event.what == EventKind::Erased => {
                self.taken_back.extend(event.value.split(',').filter_map(|id| id.parse().ok()).map(MessageId));
            }
            _ => {}
        }
    }

    /// Schedules a query for each Web Push subscription of `account`, because it should be notified of a new message in `chat`.
    pub fn alert_account(&self, schedule: &mut Schedule, account: AccountId, chat: AccountId, now: Instant) {
        if !self.browsers.is_empty() {
            self.schedule_browsers(schedule, account, chat, now + READ_WITHIN);
        }
    }

    /// Schedules a query for the members that should be notified of a new message in `room`.
    pub fn alert_room(&self, schedule: &mut Schedule, room: AccountId, mentions_all: bool, now: Instant) {
        if !self.browsers.is_empty() {
            schedule.add(Check::Listeners(room, mentions_all), now + READ_WITHIN);
        }
    }

    fn schedule_browsers(&self, schedule: &mut Schedule, account: AccountId, chat: AccountId, due: Instant) {
        for (subscriber, browser) in self.browsers.range(of_account(account)) {
            schedule.add(Check::Unpushed(*subscriber), browser.earliest(chat, due, self.after));
        }
    }

    /// Schedules the subscriptions that may show a message which was taken back. This visits all of them, so it is done in batches.
    fn find_taken_back(&mut self, schedule: &mut Schedule, now: Instant) {
        if self.taken_back.is_empty() || self.searched_at.is_some_and(|at| now < at + INTERVAL) {
            return;
        }
        self.searched_at = Some(now);
        let ids = std::mem::take(&mut self.taken_back);
        for (subscriber, browser) in &mut self.browsers {
            if browser.on_taken_back(&ids) {
                schedule.add(Check::Unpushed(*subscriber), browser.after_pause(now));
            }
        }
    }

    /// Takes the next due query from the schedule, and reserves one of the limited concurrent attempts for the notification that may
    /// follow.
    pub fn next_check(&mut self, schedule: &mut Schedule, now: Instant) -> Option<(Check, Query)> {
        self.find_taken_back(schedule, now);
        if !self.is_enabled || schedule.open(Lane::Pushes).count() >= OPEN_CHECKS_MAX || self.slots.is_full() {
            return None;
        }
        let check = self.take_queued(schedule, now).or_else(|| self.take_due(schedule, now))?;
        let query = match check {
            Check::Subscriptions(after) => reads::ListSubscriptions { after, limit: BATCH }.into(),
            Check::Listeners(room, to_all) => reads::ListListeners { room, to_all }.into(),
            Check::Unpushed(subscriber) => {
                if let Some(host) = self.host_of(subscriber).cloned() {
                    self.slots.insert(subscriber, host);
                }
                reads::FindUnpushed {
                    id: subscriber.1,
                    sent: self.browsers.get(&subscriber).map(Browser::sent).unwrap_or_default(),
                }
                .into()
            }
            _ => unreachable!("{check:?} belongs to another lane"),
        };
        Some((check, query))
    }

    fn host_of(&self, subscriber: Subscriber) -> Option<&PushHost> {
        self.browsers.get(&subscriber)?.host.as_ref()
    }

    /// Takes the subscription that has waited longest for a host which has room again.
    fn take_queued(&mut self, schedule: &Schedule, now: Instant) -> Option<Check> {
        let mut with_room = self.queued.iter().filter(|(host, _)| self.slots.has_room_for_host(host));
        let may_begin = |subscriber| self.may_begin(schedule, Check::Unpushed(subscriber));
        let (host, subscriber) =
            with_room.find_map(|(host, queue)| Some((host.clone(), queue.find(now, may_begin)?)))?;
        let queue = self.queued.get_mut(&host)?;
        queue.remove(subscriber);
        if queue.is_empty() {
            self.queued.remove(&host);
        }
        Some(Check::Unpushed(subscriber))
    }

    /// Takes the first check that is due. On the way, it queues the subscriptions whose hosts have no free slot.
    fn take_due(&mut self, schedule: &mut Schedule, now: Instant) -> Option<Check> {
        loop {
            let busy_host = |check: Check| {
                let subscriber = check.subscriber()?;
                let host = self.host_of(subscriber).filter(|host| !self.slots.has_room_for_host(host))?;
                Some((host.clone(), subscriber))
            };
            let check = schedule
                .find(Lane::Pushes, now, |check| busy_host(check).is_some() || self.may_begin(schedule, check))?;
            schedule.remove(check);
            let Some((host, subscriber)) = busy_host(check) else { return Some(check) };
            self.queued.entry(host).or_default().add(subscriber, now);
        }
    }

    /// Returns whether the check may be sent: it is not open already, and its account is below its limits.
    fn may_begin(&self, schedule: &Schedule, check: Check) -> bool {
        let account_of = |check: Check| check.subscriber().map(|(account, _)| account);
        let alike = || schedule.open(Lane::Pushes).filter(|other| account_of(*other) == account_of(check));
        let has_room = |subscriber| {
            !self.slots.contains(subscriber)
                && self.host_of(subscriber).is_none_or(|host| self.account_has_room(subscriber.0, host))
        };
        check.subscriber().is_none_or(has_room)
            && alike().all(|other| other != check)
            && alike().count() < ACCOUNT_OPEN_CHECKS_MAX
    }

    fn account_has_room(&self, account: AccountId, host: &PushHost) -> bool {
        let mut browsers = self.browsers.range(of_account(account));
        self.slots.has_room_for_account(account, host, || browsers.any(|(_, other)| other.host.as_ref() != Some(host)))
    }

    /// Frees the place among the concurrent Web Push attempts that was reserved for this subscription.
    pub fn release_slot(&mut self, subscriber: Subscriber) {
        self.slots.remove(subscriber);
    }

    /// Handles the answer to a scheduled query about unread messages. Returns the Web Push notification to send now, if any.
    pub fn on_answer(
        &mut self,
        schedule: &mut Schedule,
        activity: &Activity,
        check: Check,
        answer: Answer,
        at: AnsweredAt,
    ) -> Option<Box<OutgoingPush>> {
        match (check, answer) {
            _ if !self.is_enabled => {}
            (Check::Subscriptions(_), Answer::ListSubscriptions(found)) => {
                if let Some((_, last)) = found.get(BATCH - 1) {
                    schedule.add(Check::Subscriptions(*last), at.now);
                }
                for subscriber in found {
                    self.browsers.entry(subscriber).or_default();
                    schedule.add(Check::Unpushed(subscriber), at.now);
                }
            }
            (Check::Listeners(room, _), Answer::ListListeners(accounts)) => {
                for account in accounts {
                    self.schedule_browsers(schedule, account, room, at.now);
                }
            }
            (Check::Unpushed(subscriber), Answer::FindUnpushed(None)) => {
                self.browsers.remove(&subscriber);
            }
            (Check::Unpushed(subscriber), Answer::FindUnpushed(Some(found))) => {
                return self.begin_push(schedule, activity, subscriber, *found, at).map(Box::new);
            }
            (check, _) => unreachable!("the answer to {check:?} has another type"),
        }
        None
    }

    /// Begins the subscription's next push if it is due and has a slot, or else schedules it.
    fn begin_push(
        &mut self,
        schedule: &mut Schedule,
        activity: &Activity,
        subscriber @ (account, id): Subscriber,
        mut found: Unpushed,
        at @ AnsweredAt { newest, now, wall, .. }: AnsweredAt,
    ) -> Option<OutgoingPush> {
        let browser = self.browsers.get_mut(&subscriber)?;
        if let Some(pushed) = browser.advance(&mut found, newest, wall) {
            self.progress.insert(id, pushed);
        }
        self.cleared.extend(browser.cleared.drain(..).map(|message| (id, message)));
        if !found.fresh.is_empty()
            && let Some(due) = at.next_check_if_paused(&found.pause)
        {
            // Only new messages wait. A silent push that removes the text of a message that was taken back is still sent.
            found.fresh.clear();
            schedule.add(Check::Unpushed(subscriber), due);
        }
        let rested = |message| activity.last_before(account, message).map(|at| at + self.after);
        let (due, next) = browser.choose(&mut found, rested, self.after, (now, wall))?;
        let host = browser.host.clone()?;
        // The first check of a subscription has no slot, because its host is not known before the answer.
        if due > now || !self.slots.has_room_for_host(&host) || !self.account_has_room(account, &host) {
            schedule.add(Check::Unpushed(subscriber), due);
            return None;
        }
        let push = self.browsers.get_mut(&subscriber)?.begin(next, found);
        self.slots.insert(subscriber, host);
        Some(push)
    }

    /// Records how a request to a Web Push service has ended.
    pub fn on_ended(&mut self, schedule: &mut Schedule, subscriber: Subscriber, end: PushEnd, now: Instant) {
        self.slots.remove(subscriber);
        if end == PushEnd::Gone {
            self.progress.insert(subscriber.1, Pushed::GONE);
        }
        if let Some(browser) = self.browsers.get_mut(&subscriber) {
            let check = Check::Unpushed(subscriber);
            schedule.remove(check);
            schedule.add(check, browser.on_ended(end, now));
        }
    }

    /// Returns whether a push is still wanted, now that the log has recorded it. Its message may have been removed before that entry.
    pub fn is_wanted(&self, subscriber: Subscriber, id: MessageId) -> bool {
        !self.taken_back.contains(&id) && self.browsers.get(&subscriber).is_some_and(|one| one.is_about_to_show(id))
    }

    /// Returns the entries that are due, with which the next leader repeats no push.
    pub fn take_entries(&mut self, now: Instant) -> Vec<Command> {
        let mut entries = Vec::new();
        if self.progress_taken_at.is_some_and(|at| now < at + INTERVAL) {
            return entries;
        }
        if !self.progress.is_empty() {
            entries
                .push(Command::Pushed(Pushed(std::iter::from_fn(|| self.progress.pop_first()).take(BATCH).collect())));
        }
        if !self.cleared.is_empty() {
            let pushes = std::iter::from_fn(|| self.cleared.pop_first()).take(BATCH).collect();
            entries.push(Command::ShownPushes(ShownPushes { is_shown: false, pushes }));
        }
        self.progress_taken_at = (!entries.is_empty()).then_some(now);
        entries
    }
}

#[cfg(test)]
mod tests;

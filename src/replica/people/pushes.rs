//! Which subscriptions the leader pushes to, when, and what it repeats. Pure: the time is an argument.
//!
//! ```text
//!  a message may alert bob       his subscriptions are due in two seconds
//!  a subscription is due         ask the state what is unread and not pushed, by a read that a majority confirms
//!  a chat's time has come        push its newest message; when the push service has answered, the subscription is due again
//!  once a second                 append up to which message each subscription needs no push
//! ```
//!
//! Only the state decides what is pushed. This table only says when to ask, so a new leader begins with all subscriptions due.
//! What was pushed and not appended comes twice.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

use chat::{
    AccountId, Answer, Effect, Fact, FreshChat, MessageId, Millis, Pushed, Query, Sent, SubscriptionId, Unpushed,
};

use super::activity::Activity;
use super::agenda::Agenda;

/// A page that shows a message says `read` within a second.
const READ_WITHIN: Duration = Duration::from_secs(2);
/// Older messages are not pushed, and a push service keeps a push so long.
pub const AGE_MAX: Duration = Duration::from_secs(24 * 3600);
/// Attempts at a time,
pub const ATTEMPTS_MAX: usize = 16;
/// and of one account.
pub const ACCOUNT_ATTEMPTS_MAX: usize = 2;
/// The pause after a failure. It doubles with each further one,
const PAUSE_FIRST: Duration = Duration::from_secs(5);
/// up to this.
const PAUSE_MAX: Duration = Duration::from_secs(15 * 60);
/// The longest pause that a push service can ask for.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);
/// Between two entries; also the shortest pause after a refused read, or that a push service can ask for.
const INTERVAL: Duration = Duration::from_secs(1);
/// Subscriptions in one entry, and in one answer of the state.
const BATCH: usize = 1_000;

/// See the module's header.
#[derive(Debug, Default)]
pub struct Pushes {
    /// `push.after_seconds`.
    after: Duration,
    /// Only a leader has `browsers`, and questions that are `due`.
    leads: bool,
    browsers: BTreeMap<Subscriber, Browser>,
    due: Agenda<PushQuestion>,
    /// Open questions, and the chat and message of the pushes that followed. They outlast the leadership, as their connections do.
    attempts: BTreeMap<PushQuestion, Option<(AccountId, MessageId)>>,
    /// What the next entry says, and the time of the last one.
    progress: BTreeMap<SubscriptionId, MessageId>,
    appended: Option<Instant>,
}

/// A subscription, and its account.
pub type Subscriber = (AccountId, SubscriptionId);

/// What the leader knows of a subscription.
#[derive(Debug, Default)]
struct Browser {
    sent: Sent,
    /// When each chat was last pushed.
    pushed_at: BTreeMap<AccountId, Instant>,
    /// The oldest message that waits in each chat, and until when. In a flood, the state soon shows only newer ones.
    waits: BTreeMap<AccountId, (MessageId, Instant)>,
    /// Failures in a row, and the end of the pause after the last.
    failures: Option<(u32, Instant)>,
}

/// A question to the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PushQuestion {
    /// The subscriptions behind this one.
    List(SubscriptionId),
    /// The members that a message in this room alerts, if it mentions the room or not.
    Listeners(AccountId, bool),
    /// What to push to this subscription.
    Unpushed(Subscriber),
}

/// How a push ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushEnd {
    /// The push service has it.
    Done,
    /// It has ended the subscription.
    Gone,
    /// It will never take this push.
    Refused,
    /// It may take it later: after this time, if it names one.
    Failed(Option<Duration>),
}

fn of_account(account: AccountId) -> RangeInclusive<Subscriber> {
    (account, SubscriptionId(0))..=(account, SubscriptionId(u64::MAX))
}

impl Pushes {
    /// Of a replica that does not lead.
    pub fn new(after: Duration) -> Self {
        Self { after, ..Self::default() }
    }

    /// Whether this replica leads.
    pub fn lead(&mut self, leads: bool, now: Instant) {
        if std::mem::replace(&mut self.leads, leads) != leads {
            (self.browsers, self.due) = Default::default();
            self.due.add(PushQuestion::List(SubscriptionId(0)), now);
        }
    }

    /// An entry was applied.
    pub fn see(&mut self, effect: &Effect, now: Instant) {
        match effect {
            Effect::Subscribed { account, all, .. } if self.leads => {
                self.browsers.extract_if(of_account(*account), |(_, id), _| !all.contains(id)).for_each(drop);
                all.iter().for_each(|id| _ = self.browsers.entry((*account, *id)).or_default());
            }
            _ if self.browsers.is_empty() => {}
            Effect::Push { to, from, .. } => self.alert(*to, *from, now + READ_WITHIN),
            Effect::Said { room, facts, .. } => {
                let to_all = facts.contains(&Fact::Mentioned(*room));
                self.due.add(PushQuestion::Listeners(*room, to_all), now + READ_WITHIN);
                let named =
                    facts.iter().filter_map(|fact| if let Fact::Mentioned(id) = fact { Some(*id) } else { None });
                named.for_each(|account| self.alert(account, *room, now + READ_WITHIN));
            }
            _ => {}
        }
    }

    /// A message in this chat may alert the account at that time.
    fn alert(&mut self, account: AccountId, chat: AccountId, due: Instant) {
        for (subscriber, Browser { pushed_at, failures, .. }) in self.browsers.range(of_account(account)) {
            let pauses = [pushed_at.get(&chat).map(|at| *at + self.after), failures.map(|(_, until)| until)];
            self.due.add(PushQuestion::Unpushed(*subscriber), pauses.into_iter().flatten().fold(due, Instant::max));
        }
    }

    /// What to ask the state now. Call it until there is nothing.
    pub fn next(&mut self, now: Instant) -> Option<(PushQuestion, Query)> {
        let account = |question| if let PushQuestion::Unpushed((account, _)) = question { Some(account) } else { None };
        let is_free = |question| {
            let alike = self.attempts.keys().filter(|other| account(**other) == account(question));
            !self.attempts.contains_key(&question) && alike.count() < ACCOUNT_ATTEMPTS_MAX
        };
        let may_ask = self.leads && self.attempts.len() < ATTEMPTS_MAX;
        let question = may_ask.then(|| self.due.take(now, is_free))??;
        self.attempts.insert(question, None);
        let sent = |subscriber| self.browsers.get(&subscriber).map(|browser| browser.sent.clone()).unwrap_or_default();
        let query = match question {
            PushQuestion::List(after) => Query::Subscriptions { after, limit: BATCH },
            PushQuestion::Listeners(room, to_all) => Query::Listeners { room, to_all },
            PushQuestion::Unpushed(subscriber) => Query::Unpushed(subscriber.1, sent(subscriber)),
        };
        Some((question, query))
    }

    /// The question was not answered, and must be asked again.
    pub fn is_refused(&mut self, question: PushQuestion, now: Instant) {
        self.attempts.remove(&question);
        self.due.add(question, now + INTERVAL);
    }

    /// The state has answered, when its newest id was `newest`. `times`: now, by the monotonic clock and by the clock that stamps
    /// messages. Returns the push to send now, with exactly one fresh chat.
    pub fn answered(
        &mut self,
        (question, answer, newest): (PushQuestion, Answer, MessageId),
        activity: &Activity,
        times @ (now, _): (Instant, Millis),
    ) -> Option<Box<Unpushed>> {
        self.attempts.remove(&question);
        match (question, answer) {
            _ if !self.leads => {}
            (PushQuestion::List(_), Answer::Subscriptions(found)) => {
                found.get(BATCH - 1).inspect(|(_, last)| self.due.add(PushQuestion::List(*last), now));
                for subscriber in found {
                    self.browsers.entry(subscriber).or_default();
                    self.due.add(PushQuestion::Unpushed(subscriber), now);
                }
            }
            (PushQuestion::Listeners(room, _), Answer::Listeners(all)) => {
                all.into_iter().for_each(|account| self.alert(account, room, now));
            }
            (PushQuestion::Unpushed(subscriber), Answer::Unpushed(None)) => _ = self.browsers.remove(&subscriber),
            (PushQuestion::Unpushed(subscriber @ (account, id)), Answer::Unpushed(Some(mut found))) => {
                let browser = self.browsers.get_mut(&subscriber)?;
                let pushed = browser.advance(&mut found, newest, times.1);
                self.progress.extend(pushed.map(|pushed| (id, pushed)));
                let rested = |message| activity.last_before(account, message).map(|at| at + self.after);
                let (due, chat) = browser.first(std::mem::take(&mut found.fresh), rested, self.after, times)?;
                if due <= now {
                    self.attempts.insert(question, Some((chat.chat, chat.newest.id)));
                    found.fresh.push(chat);
                    return Some(found);
                }
                self.due.add(question, due);
            }
            (question, answer) => unreachable!("{answer:?} is no answer to {question:?}"),
        }
        None
    }

    /// A push has ended.
    pub fn ended(&mut self, subscriber: Subscriber, end: PushEnd, now: Instant) {
        let question = PushQuestion::Unpushed(subscriber);
        self.progress.extend((end == PushEnd::Gone).then_some((subscriber.1, Pushed::GONE)));
        let Some(Some((chat, message))) = self.attempts.remove(&question) else { return };
        let Some(browser) = self.browsers.get_mut(&subscriber) else { return };
        let failures = browser.failures.take().map_or(0, |(failures, _)| failures);
        let pause = match end {
            PushEnd::Done | PushEnd::Refused => {
                browser.sent.chats.insert(chat, message);
                browser.pushed_at.insert(chat, now);
                browser.waits.remove(&chat);
                return self.due.add(question, now);
            }
            PushEnd::Failed(Some(asked)) => asked.clamp(INTERVAL, RETRY_AFTER_MAX),
            PushEnd::Failed(None) => PAUSE_FIRST.saturating_mul(2_u32.saturating_pow(failures)).min(PAUSE_MAX),
            // Then the state shows whether the entry that ends it was lost.
            PushEnd::Gone => PAUSE_MAX,
        };
        browser.failures = Some((failures.saturating_add(1), now + pause));
        self.due.remove(question);
        self.due.add(question, now + pause);
    }

    /// What to append now.
    pub fn progress(&mut self, now: Instant) -> Option<Pushed> {
        let is_due = !self.progress.is_empty() && self.appended.is_none_or(|at| at + INTERVAL <= now);
        self.appended = is_due.then_some(now).or(self.appended);
        is_due.then(|| Pushed(std::iter::from_fn(|| self.progress.pop_first()).take(BATCH).collect()))
    }
}

impl Browser {
    /// Drops chats that are too old, and finds the id up to which no message needs a push. Returns that id if the log needs it:
    /// without it, a new leader would repeat a push.
    fn advance(&mut self, found: &mut Unpushed, newest: MessageId, wall: Millis) -> Option<MessageId> {
        found.fresh.retain(|chat| Duration::from_millis(wall.0.saturating_sub(chat.newest.time.0)) < AGE_MAX);
        let all = found.fresh.iter().map(|chat| MessageId(chat.oldest.0.0 - 1)).fold(newest, MessageId::min);
        self.sent.all = all;
        self.sent.chats.retain(|_, pushed| *pushed > found.subscription.pushed);
        self.failures = self.failures.filter(|_| !found.fresh.is_empty());
        self.sent.chats.values().any(|pushed| *pushed <= all).then_some(all)
    }

    /// The chat that is due first, and when. `rested`: when the pause ends that follows the account's last activity before a message.
    fn first(
        &mut self,
        fresh: Vec<FreshChat>,
        rested: impl Fn(MessageId) -> Option<Instant>,
        after: Duration,
        (now, wall): (Instant, Millis),
    ) -> Option<(Instant, FreshChat)> {
        self.pushed_at.retain(|_, at| now < *at + after);
        let mut waited = std::mem::take(&mut self.waits);
        let due = |chat: FreshChat| {
            let (oldest, time) = chat.oldest;
            // After a clock was set back, a message can be from the future for long.
            let shown = now + READ_WITHIN.saturating_sub(Duration::from_millis(wall.0.abs_diff(time.0)));
            let known = waited.remove(&chat.chat).filter(|(first, _)| chat.read < *first && *first <= oldest);
            let (first, until) = known.unwrap_or((oldest, rested(oldest).map_or(shown, |at| shown.max(at))));
            self.waits.insert(chat.chat, (first, until));
            (self.pushed_at.get(&chat.chat).map_or(until, |at| until.max(*at + after)), chat)
        };
        fresh.into_iter().map(due).min_by_key(|(due, chat)| (*due.max(&now), !chat.is_urgent))
    }
}

#[cfg(test)]
mod tests;

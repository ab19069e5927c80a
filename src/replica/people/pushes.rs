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
use std::time::{Duration, Instant};

use chat::{
    AccountId, Device, Effect, FreshChat, MessageId, Millis, Name, Note, PushKey, Pushed, Query, Sent, SubscriptionId,
    Unpushed,
};
use foldhash::HashMap;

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
#[derive(Debug)]
pub struct Pushes {
    /// `push.after_seconds`.
    after: Duration,
    /// `None` unless this replica leads.
    table: Option<Table>,
    /// They outlast the leadership, because their connections do.
    attempts: BTreeMap<SubscriptionId, Attempt>,
    /// A question for subscriptions or for listeners is open.
    is_listing: bool,
    /// What the next entry says,
    progress: BTreeMap<SubscriptionId, Option<MessageId>>,
    /// and the time of the last one.
    appended: Option<Instant>,
}

#[derive(Debug, Default)]
struct Table {
    /// Subscriptions behind this one are not known yet.
    unlisted: Option<SubscriptionId>,
    of_account: HashMap<AccountId, Vec<SubscriptionId>>,
    browsers: HashMap<SubscriptionId, Browser>,
    due: Agenda<SubscriptionId>,
    /// Rooms with new messages, and whether one mentions the whole room.
    rooms: Agenda<(AccountId, bool)>,
}

/// What the leader knows of a subscription.
#[derive(Debug, Default)]
struct Browser {
    account: AccountId,
    sent: Sent,
    /// When each chat was last pushed.
    pushed_at: BTreeMap<AccountId, Instant>,
    /// The oldest message that waits in each chat, and until when. In a flood, the state soon shows only newer ones.
    waits: BTreeMap<AccountId, (MessageId, Instant)>,
    /// Failures in a row, and the end of the pause after the last.
    failures: Option<(u32, Instant)>,
}

#[derive(Debug)]
struct Attempt {
    account: AccountId,
    /// The chat and the message. `None`: the state is being asked.
    sends: Option<(AccountId, MessageId)>,
}

/// A question to the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushQuestion {
    /// The subscriptions behind this one.
    List(SubscriptionId),
    /// The members that a message in this room may alert, if it mentions the room or not.
    Listeners(AccountId, bool),
    /// What to push to this subscription.
    Unpushed(SubscriptionId),
}

/// One push, before it is encrypted.
#[expect(missing_docs, reason = "the fields are those of `Unpushed`")]
#[derive(Clone, Debug)]
pub struct Push {
    pub subscription: SubscriptionId,
    pub device: Device,
    pub key: PushKey,
    pub about: FreshChat,
    pub chats: Vec<Name>,
    pub badge: u64,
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

impl Table {
    /// A message in this chat may alert the account at that time.
    fn alert(&mut self, account: AccountId, chat: AccountId, due: Instant, after: Duration) {
        for id in self.of_account.get(&account).into_iter().flatten() {
            let browser = &self.browsers[id];
            let pauses = [browser.pushed_at.get(&chat).map(|at| *at + after), browser.failures.map(|(_, until)| until)];
            self.due.add(*id, pauses.into_iter().flatten().fold(due, Instant::max));
        }
    }

    fn add(&mut self, account: AccountId, id: SubscriptionId) {
        self.browsers.entry(id).or_insert_with(|| {
            self.of_account.entry(account).or_default().push(id);
            Browser { account, ..Browser::default() }
        });
    }

    fn remove(&mut self, id: SubscriptionId) {
        let Some(Browser { account, .. }) = self.browsers.remove(&id) else { return };
        self.due.remove(id);
        let mut others = self.of_account.remove(&account).unwrap_or_default();
        others.retain(|other| *other != id);
        self.of_account.extend((!others.is_empty()).then_some((account, others)));
    }
}

impl Pushes {
    /// Of a replica that does not lead.
    pub fn new(after: Duration) -> Self {
        let (attempts, progress) = Default::default();
        Self { after, table: None, attempts, is_listing: false, progress, appended: None }
    }

    /// Whether this replica leads.
    pub fn lead(&mut self, leads: bool) {
        let new = || Table { unlisted: Some(SubscriptionId(0)), ..Table::default() };
        self.table = leads.then(|| self.table.take().unwrap_or_else(new));
    }

    /// An entry was applied.
    pub fn see(&mut self, effect: &Effect, now: Instant) {
        let Some(table) = &mut self.table else { return };
        match effect {
            Effect::Subscribed { account, all, .. } => {
                let known = table.of_account.get(account).cloned().unwrap_or_default();
                known.into_iter().filter(|id| !all.contains(id)).for_each(|id| table.remove(id));
                all.iter().for_each(|id| table.add(*account, *id));
            }
            _ if table.browsers.is_empty() => {}
            Effect::Push { to, from, .. } => table.alert(*to, *from, now + READ_WITHIN, self.after),
            Effect::Said { room, notes, .. } => {
                table.rooms.add((*room, notes.contains(&Note::Mentioned(*room))), now + READ_WITHIN);
                for note in notes {
                    if let Note::Mentioned(account) = note {
                        table.alert(*account, *room, now + READ_WITHIN, self.after);
                    }
                }
            }
            _ => {}
        }
    }

    /// What to ask the state now. Call it until there is nothing.
    pub fn next(&mut self, now: Instant) -> Option<(PushQuestion, Query)> {
        let table = self.table.as_mut()?;
        if !self.is_listing {
            let list =
                table.unlisted.map(|after| (PushQuestion::List(after), Query::Subscriptions { after, limit: BATCH }));
            let asked = list.or_else(|| {
                let (room, to_all) = table.rooms.take(now, |_| true)?;
                Some((PushQuestion::Listeners(room, to_all), Query::Listeners { room, to_all }))
            });
            if asked.is_some() {
                self.is_listing = true;
                return asked;
            }
        }
        if self.attempts.len() >= ATTEMPTS_MAX {
            return None;
        }
        let is_free = |id| {
            let of_account = self.attempts.values().filter(|attempt| attempt.account == table.browsers[&id].account);
            !self.attempts.contains_key(&id) && of_account.count() < ACCOUNT_ATTEMPTS_MAX
        };
        let id = table.due.take(now, is_free)?;
        let Browser { account, sent, .. } = &table.browsers[&id];
        self.attempts.insert(id, Attempt { account: *account, sends: None });
        Some((PushQuestion::Unpushed(id), Query::Unpushed(id, sent.clone())))
    }

    /// The question was not answered, and must be asked again.
    pub fn is_refused(&mut self, question: PushQuestion, now: Instant) {
        match question {
            PushQuestion::List(_) => self.is_listing = false,
            PushQuestion::Listeners(room, to_all) => {
                self.is_listing = false;
                self.table.iter_mut().for_each(|table| table.rooms.add((room, to_all), now + INTERVAL));
            }
            PushQuestion::Unpushed(id) => {
                self.attempts.remove(&id);
                let knows = self.table.iter_mut().filter(|table| table.browsers.contains_key(&id));
                knows.for_each(|table| table.due.add(id, now + INTERVAL));
            }
        }
    }

    /// The answer to [`PushQuestion::List`].
    pub fn listed(&mut self, after: SubscriptionId, found: &[(SubscriptionId, AccountId)], now: Instant) {
        self.is_listing = false;
        let Some(table) = self.table.as_mut().filter(|table| table.unlisted == Some(after)) else { return };
        table.unlisted = found.get(BATCH - 1).map(|(id, _)| *id);
        for (id, account) in found {
            table.add(*account, *id);
            table.due.add(*id, now);
        }
    }

    /// The answer to [`PushQuestion::Listeners`].
    pub fn listeners(&mut self, room: AccountId, accounts: &[AccountId], now: Instant) {
        self.is_listing = false;
        let Some(table) = &mut self.table else { return };
        accounts.iter().for_each(|account| table.alert(*account, room, now, self.after));
    }

    /// The answer to [`PushQuestion::Unpushed`], from a state whose newest id was `newest`. `wall` is the time as messages are stamped.
    pub fn unpushed(
        &mut self,
        id: SubscriptionId,
        (found, newest): (Option<Unpushed>, MessageId),
        activity: &Activity,
        (now, wall): (Instant, Millis),
    ) -> Option<Push> {
        self.attempts.remove(&id);
        let table = self.table.as_mut()?;
        let Some(Unpushed { subscription, key, chats, badge, mut fresh }) = found else {
            table.remove(id);
            return None;
        };
        let (browser, after) = (table.browsers.get_mut(&id)?, self.after);
        fresh.retain(|chat| Duration::from_millis(wall.0.saturating_sub(chat.newest.time.0)) < AGE_MAX);
        if let Some(pushed) = browser.advance(&fresh, newest, subscription.pushed) {
            self.progress.entry(id).or_insert(Some(pushed)).iter_mut().for_each(|known| *known = pushed);
        }
        browser.pushed_at.retain(|_, at| now < *at + after);
        let waited = std::mem::take(&mut browser.waits);
        let due = |chat: FreshChat| {
            let (oldest, time) = chat.oldest;
            // After a clock was set back, a message can be from the future for long.
            let left =
                Duration::from_millis(time.0.saturating_add(READ_WITHIN.as_millis() as u64).saturating_sub(wall.0));
            let shown = if left > 2 * READ_WITHIN { now } else { now + left };
            let rested = activity.last_before(browser.account, oldest).map_or(now, |at| at + after);
            let known =
                waited.get(&chat.chat).copied().filter(|(first, _)| (chat.read.0 + 1..=oldest.0).contains(&first.0));
            let (first, until) = known.unwrap_or((oldest, shown.max(rested)));
            browser.waits.insert(chat.chat, (first, until));
            (browser.pushed_at.get(&chat.chat).map_or(until, |at| until.max(*at + after)), chat)
        };
        let Some((due, about)) = fresh.into_iter().map(due).min_by_key(|(due, chat)| (*due.max(&now), !chat.is_urgent))
        else {
            browser.failures = None;
            return None;
        };
        if due > now {
            table.due.add(id, due);
            return None;
        }
        self.attempts.insert(id, Attempt { account: browser.account, sends: Some((about.chat, about.newest.id)) });
        Some(Push { subscription: id, device: subscription.device, key, about, chats, badge })
    }

    /// A push has ended.
    pub fn ended(&mut self, id: SubscriptionId, end: PushEnd, now: Instant) {
        let Some(Attempt { sends: Some((chat, message)), .. }) = self.attempts.remove(&id) else { return };
        if end == PushEnd::Gone {
            self.progress.insert(id, None);
        }
        let Some(Table { browsers, due, .. }) = &mut self.table else { return };
        let Some(browser) = browsers.get_mut(&id) else { return };
        let failures = browser.failures.take().map_or(0, |(failures, _)| failures);
        let pause = match end {
            PushEnd::Done | PushEnd::Refused => {
                browser.sent.chats.insert(chat, message);
                browser.pushed_at.insert(chat, now);
                browser.waits.remove(&chat);
                return due.add(id, now);
            }
            PushEnd::Failed(Some(asked)) => asked.clamp(INTERVAL, RETRY_AFTER_MAX),
            PushEnd::Failed(None) => PAUSE_FIRST.saturating_mul(2_u32.saturating_pow(failures)).min(PAUSE_MAX),
            // Then the state shows whether the entry that ends it was lost.
            PushEnd::Gone => PAUSE_MAX,
        };
        browser.failures = Some((failures.saturating_add(1), now + pause));
        due.remove(id);
        due.add(id, now + pause);
    }

    /// What to append now.
    pub fn progress(&mut self, now: Instant) -> Option<Pushed> {
        if self.progress.is_empty() || self.appended.is_some_and(|at| now < at + INTERVAL) {
            return None;
        }
        self.appended = Some(now);
        Some(Pushed(std::iter::from_fn(|| self.progress.pop_first()).take(BATCH).collect()))
    }
}

impl Browser {
    /// No message before the `fresh` ones needs a push. Returns that id, if a new leader would otherwise repeat a push.
    fn advance(&mut self, fresh: &[FreshChat], newest: MessageId, stored: MessageId) -> Option<MessageId> {
        let all = fresh.iter().map(|chat| MessageId(chat.oldest.0.0 - 1)).fold(newest, MessageId::min);
        self.sent.all = all;
        self.sent.chats.retain(|_, pushed| *pushed > stored);
        self.sent.chats.values().any(|pushed| *pushed <= all).then_some(all)
    }
}

#[cfg(test)]
mod tests;

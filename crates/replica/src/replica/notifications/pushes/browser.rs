//! What the leader knows about one subscription, and which push it is due next. Pure: the time is an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::{AccountId, MessageId, Millis, Name, PushProgress, Unpushed, UnpushedChat};

use super::outgoing::{OutgoingPush, PushContent, PushEnd, UnreadCounts};
use super::slots::PushHost;

/// The time that a web client gets to mark a message as read before it is pushed. One that shows the message does so within a second.
pub(super) const READ_WITHIN: Duration = Duration::from_secs(2);
/// Messages older than this are not pushed. It is also how long a push service keeps a notification.
pub const AGE_MAX: Duration = Duration::from_secs(24 * 3600);
/// After this many pushes about a chat that stays unread, the wait between them doubles with each further one.
const PUSHES_AT_FULL_RATE: u32 = 5;
/// The longest wait between two pushes about a chat that stays unread.
const CHAT_WAIT_MAX: Duration = Duration::from_secs(15 * 60);
/// The pause after a failure. It doubles with each further one, up to [`PAUSE_MAX`].
const PAUSE_FIRST: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(15 * 60);
/// The shortest pause that a push service can ask for with `Retry-After`. The next constant is the longest.
const RETRY_AFTER_MIN: Duration = Duration::from_secs(1);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);

/// The leader's record of a subscription.
#[derive(Debug, Default)]
pub(super) struct Browser {
    /// The host of this browser's Web Push service. It is known once the first query about the subscription is answered.
    pub host: Option<PushHost>,
    /// No message up to this one needs a push.
    settled: MessageId,
    /// The newest message of each chat that a push has covered, until the log has recorded it.
    settled_chats: BTreeMap<AccountId, MessageId>,
    last_pushes: BTreeMap<AccountId, LastPush>,
    /// The messages whose text the browser may be showing: that of the last push about each chat, and those that were attempted since.
    shown: BTreeMap<MessageId, ShownMessage>,
    /// The messages that have left `shown`, until they are taken for a log entry.
    pub cleared: Vec<MessageId>,
    /// The oldest message that waits in each chat, and until when. In a flood, the state soon shows only newer ones.
    waits: BTreeMap<AccountId, (MessageId, Instant)>,
    /// The number of consecutive failures, and the end of the pause after the last one.
    failures: Option<(u32, Instant)>,
    open: Option<OpenPush>,
}

/// The last push about a chat.
#[derive(Debug)]
struct LastPush {
    at: Instant,
    /// The newest message that the push covered.
    newest: MessageId,
    /// The number of pushes since the chat was last read.
    streak: u32,
}

#[derive(Debug)]
struct ShownMessage {
    chat: AccountId,
    chat_name: Name,
    from: Name,
    time: Millis,
    is_taken_back: bool,
}

/// A push that the push service has not answered yet.
#[derive(Debug)]
enum OpenPush {
    Message { chat: AccountId, shown: MessageId, newest: MessageId },
    TakenBack(MessageId),
}

/// The push that a subscription gets next.
#[derive(Debug)]
pub(super) enum NextPush {
    Message(Box<UnpushedChat>),
    /// The message that was taken back, and the number of unread ones that are left in its chat.
    TakenBack(MessageId, u64),
}

fn is_recent(time: Millis, wall: Millis) -> bool {
    Duration::from_millis(wall.0.saturating_sub(time.0)) < AGE_MAX
}

impl Browser {
    /// Returns what has been pushed so far, which the state needs in order to find the next push.
    pub(super) fn sent(&self) -> PushProgress {
        let taken_back = self.shown.iter().filter(|(_, shown)| shown.is_taken_back);
        PushProgress {
            all: self.settled,
            chats: self.settled_chats.clone(),
            taken_back: taken_back.map(|(id, shown)| (*id, shown.chat)).collect(),
            wants_earlier: self.host.is_none(),
        }
    }

    /// Returns the earliest time at which this browser may be notified of a message in `chat`: not before `due`, at
    /// least `after` since the last notification about that chat, and not during the pause after a failure.
    pub(super) fn earliest(&self, chat: AccountId, due: Instant, after: Duration) -> Instant {
        self.after_pause(self.last_pushes.get(&chat).map_or(due, |last| due.max(last.at + after)))
    }

    /// Postpones a time to the end of the pause after a failure.
    pub(super) fn after_pause(&self, due: Instant) -> Instant {
        self.failures.map_or(due, |(_, until)| due.max(until))
    }

    /// Notes that these messages were taken back. Returns whether the browser may be showing one of them.
    pub(super) fn on_taken_back(&mut self, ids: &BTreeSet<MessageId>) -> bool {
        let mut is_affected = false;
        for (_, shown) in self.shown.iter_mut().filter(|(id, _)| ids.contains(id)) {
            shown.is_taken_back = true;
            is_affected = true;
        }
        is_affected
    }

    /// Returns whether the open push is about the message `id`, and that is not known to be taken back.
    pub(super) fn is_about_to_show(&self, id: MessageId) -> bool {
        self.open.is_some() && self.shown.get(&id).is_some_and(|shown| !shown.is_taken_back)
    }

    fn clear(&mut self, is_cleared: impl Fn(MessageId, &ShownMessage) -> bool) {
        self.cleared.extend(self.shown.extract_if(.., |id, shown| is_cleared(*id, shown)).map(|(id, _)| id));
    }

    /// Handles an answer of the state, whose newest id was `newest`, and drops what is too old. Returns the id up to which no message needs
    /// a push, if the log needs that id: without it, a new leader would repeat a push.
    pub(super) fn advance(&mut self, found: &mut Unpushed, newest: MessageId, wall: Millis) -> Option<MessageId> {
        self.host.get_or_insert_with(|| found.subscription.device.endpoint().authority().into());
        for earlier in std::mem::take(&mut found.earlier) {
            let chat = earlier.chat;
            let chat_name = earlier.chat_name;
            let from = earlier.from;
            let time = earlier.time;
            let is_taken_back = found.taken_back.contains_key(&earlier.id);
            self.shown.insert(earlier.id, ShownMessage { chat, chat_name, from, time, is_taken_back });
        }
        let was_read = |id: &MessageId| found.taken_back.get(id).is_some_and(Option::is_none);
        self.clear(|id, shown| !is_recent(shown.time, wall) || was_read(&id));
        found.taken_back.retain(|id, _| self.shown.contains_key(id));

        found.fresh.retain(|chat| is_recent(chat.newest.time, wall));
        for chat in &mut found.fresh {
            chat.mention.take_if(|mention| !is_recent(mention.time, wall));
        }
        if found.fresh.is_empty() && found.taken_back.is_empty() {
            self.failures = None;
        }
        let all = found.fresh.iter().map(|chat| MessageId(chat.oldest.0.0 - 1)).fold(newest, MessageId::min);
        self.settled = all;
        self.settled_chats.retain(|_, pushed| *pushed > found.subscription.pushed);
        self.settled_chats.values().any(|pushed| *pushed <= all).then_some(all)
    }

    /// Chooses the next push, and says when it is due. `rested` returns the end of the pause that follows the account's last activity
    /// before a message.
    pub(super) fn choose(
        &mut self,
        found: &mut Unpushed,
        rested: impl Fn(MessageId) -> Option<Instant>,
        after: Duration,
        (now, wall): (Instant, Millis),
    ) -> Option<(Instant, NextPush)> {
        self.last_pushes.retain(|_, last| now < last.at + AGE_MAX);
        let mut waited = std::mem::take(&mut self.waits);
        let due = |chat: UnpushedChat| {
            let (oldest, time) = chat.oldest;
            // After a clock was set back, a message can be from the future for long.
            let seen = now + READ_WITHIN.saturating_sub(Duration::from_millis(wall.0.abs_diff(time.0)));
            let known = waited.remove(&chat.chat).filter(|(first, _)| chat.read < *first && *first <= oldest);
            let (first, until) = known.unwrap_or((oldest, rested(oldest).map_or(seen, |at| seen.max(at))));
            self.waits.insert(chat.chat, (first, until));
            let Some(last) = self.last_pushes.get_mut(&chat.chat) else { return (until, chat) };
            if chat.read >= last.newest {
                last.streak = 0;
            }
            let wait = if chat.is_urgent { after } else { chat_wait(after, last.streak) };
            (until.max(last.at + wait), chat)
        };
        let chats = std::mem::take(&mut found.fresh).into_iter().map(due);
        let message = chats.min_by_key(|(due, chat)| (*due.max(&now), !chat.is_urgent));
        let taken_back = found.taken_back.iter().find_map(|(id, left)| Some(NextPush::TakenBack(*id, (*left)?)));
        let (due, next) = match (message, taken_back) {
            (Some((due, _)), Some(taken_back)) if due > now => (now, taken_back),
            (Some((due, chat)), _) => (due, NextPush::Message(Box::new(chat))),
            (None, taken_back) => (now, taken_back?),
        };
        Some((self.after_pause(due), next))
    }

    /// Records that a push begins, and returns it.
    pub(super) fn begin(&mut self, next: NextPush, found: Unpushed) -> OutgoingPush {
        let Unpushed { subscription, key, chats, badge, .. } = found;
        let (chat, content) = match next {
            NextPush::Message(fresh) => {
                let UnpushedChat { chat, name, count, newest, mention, .. } = *fresh;
                let newest_id = newest.id;
                let message = mention.unwrap_or(newest);
                let chat_name = name.clone();
                let from = message.from.clone();
                let time = message.time;
                self.shown.insert(message.id, ShownMessage { chat, chat_name, from, time, is_taken_back: false });
                self.open = Some(OpenPush::Message { chat, shown: message.id, newest: newest_id });
                (name, PushContent::Message(message, UnreadCounts { count, badge, chats }))
            }
            NextPush::TakenBack(id, count) => {
                self.open = Some(OpenPush::TakenBack(id));
                let ShownMessage { chat_name, from, .. } = &self.shown[&id];
                let unread = UnreadCounts { count, badge, chats };
                (chat_name.clone(), PushContent::TakenBack { id, from: from.clone(), unread })
            }
        };
        OutgoingPush { subscription, key, chat, content }
    }

    /// Records the end of the open push. Returns when to ask the state again.
    pub(super) fn on_ended(&mut self, end: PushEnd, now: Instant) -> Instant {
        let failures = self.failures.take().map_or(0, |(failures, _)| failures);
        let is_final = matches!(end, PushEnd::Done | PushEnd::Refused);
        match self.open.take() {
            Some(OpenPush::Message { chat, shown, newest }) => {
                match end {
                    PushEnd::Done => self.clear(|id, other| other.chat == chat && id != shown),
                    PushEnd::Refused => self.clear(|id, _| id == shown),
                    // It may have arrived although its answer has not.
                    PushEnd::Failed(_) | PushEnd::Gone => {}
                }
                if is_final {
                    let streak = self.last_pushes.get(&chat).map_or(0, |last| last.streak).saturating_add(1);
                    self.last_pushes.insert(chat, LastPush { at: now, newest, streak });
                    self.settled_chats.insert(chat, newest);
                    self.waits.remove(&chat);
                }
            }
            Some(OpenPush::TakenBack(id)) if is_final => self.clear(|shown, _| shown == id),
            // Without an open push, the attempt is from an earlier leadership of this replica.
            Some(OpenPush::TakenBack(_)) | None => {}
        }
        let pause = match end {
            PushEnd::Done | PushEnd::Refused => return now,
            PushEnd::Failed(Some(asked)) => asked.clamp(RETRY_AFTER_MIN, RETRY_AFTER_MAX),
            PushEnd::Failed(None) => PAUSE_FIRST.saturating_mul(2_u32.saturating_pow(failures)).min(PAUSE_MAX),
            // Then the state shows whether the entry that ends the subscription was lost.
            PushEnd::Gone => PAUSE_MAX,
        };
        self.failures = Some((failures.saturating_add(1), now + pause));
        now + pause
    }
}

/// Returns the wait after the last of `streak` pushes about a chat that has stayed unread.
fn chat_wait(after: Duration, streak: u32) -> Duration {
    let doublings = streak.saturating_sub(PUSHES_AT_FULL_RATE - 1);
    after.saturating_mul(2_u32.saturating_pow(doublings)).min(CHAT_WAIT_MAX).max(after)
}

//! The leader's queries for Web Push: which members of a room a message may alert, and which messages a subscription has not been sent.

use std::collections::{BTreeMap, BTreeSet};

use super::alerts::{Alerts, alerts, name_of_active};
use crate::grammar::Millis;
use crate::requests::choices::level_in;
use crate::requests::tickets::shown_pushes;
use crate::requests::tickets::shown_pushes::ShownPush;
use crate::storage::{Storage, Subscribed};
use crate::types::{AccountId, Level, Message, MessageId, Name, Pause, PushKey, Subscription, SubscriptionId};

/// The Web Push notifications that the leader has sent to one subscription, but has not yet recorded in the replicated state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PushProgress {
    /// No message up to this id needs a Web Push notification.
    pub all: MessageId,
    /// For each chat, the id of the last message for which a Web Push notification was sent.
    pub chats: BTreeMap<AccountId, MessageId>,
    /// Messages that were removed after a Web Push notification had shown them, each with its chat.
    pub taken_back: BTreeMap<MessageId, AccountId>,
    /// Whether to fill in [`Unpushed::earlier`], which a leader needs when it first handles this subscription.
    pub wants_earlier: bool,
}

/// The stored data from which the leader builds the next Web Push notifications for one subscription.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unpushed {
    /// The subscription that was asked about.
    pub subscription: Subscription,
    /// The cluster's Web Push key.
    pub key: PushKey,
    /// The chats with unread messages that alert the account, according to its notification levels.
    pub chats: Vec<Name>,
    /// The number of unread messages, in all chats, that alert the account according to its notification levels.
    pub badge: u64,
    /// The chats with messages for which a Web Push notification is still to be sent.
    pub fresh: Vec<UnpushedChat>,
    /// For each removed message in [`PushProgress::taken_back`], the number of unread messages left in its chat that
    /// alert the account. `None` if the account has read the message, or has left its room.
    pub taken_back: BTreeMap<MessageId, Option<u64>>,
    /// The messages that the device may show, as earlier leaders have recorded. Those that are gone are also in `taken_back`.
    pub earlier: Vec<EarlierPush>,
    /// When the account wants no notifications.
    pub pause: Pause,
}

/// A chat with unread messages for which no Web Push notification has been sent yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnpushedChat {
    /// The chat's id: that of the room, or for a direct chat that of the first account that ever had the other person's name.
    pub chat: AccountId,
    /// The name of the chat.
    pub name: Name,
    /// The id up to which the account has read the chat.
    pub read: MessageId,
    /// The number of the chat's unread messages that alert the account, whether or not a notification was already sent
    /// for them.
    pub count: u64,
    /// The id and time of the oldest message for which no notification has been sent.
    pub oldest: (MessageId, Millis),
    /// The newest message for which no notification has been sent.
    pub newest: Message,
    /// The newest mention for which no notification has been sent.
    pub mention: Option<Message>,
    /// Whether one of the messages for which no notification has been sent is a direct message or a mention.
    pub is_urgent: bool,
}

/// A message that an earlier leader has pushed, or was about to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EarlierPush {
    /// The chat's id: that of the room, or for a direct chat that of the first account that ever had the other person's name.
    pub chat: AccountId,
    /// The name of the chat.
    pub chat_name: Name,
    /// The id of the message.
    pub id: MessageId,
    /// The sender of the message.
    pub from: Name,
    /// When the message was sent.
    pub time: Millis,
}

/// Finds the unread messages that the subscription `id` still needs, beyond those that `sent` covers. Returns `None` if the subscription
/// does not exist, or the cluster has no push key.
pub(crate) fn unpushed<S: Storage>(
    storage: &S,
    id: SubscriptionId,
    sent: &PushProgress,
) -> Result<Option<Unpushed>, S::Error> {
    let Some(subscription) = storage.subscriptions(Subscribed::Id(id))?.pop() else { return Ok(None) };
    let Some(key) = storage.push_key()? else { return Ok(None) };
    let account = subscription.account;
    let all = subscription.pushed.max(sent.all);
    let mut found = Unpushed {
        subscription,
        key,
        chats: Vec::new(),
        badge: 0,
        fresh: Vec::new(),
        taken_back: BTreeMap::new(),
        earlier: Vec::new(),
        pause: storage.profile(account)?.pause,
    };
    let Some(name) = name_of_active(storage, account)? else { return Ok(Some(found)) };
    let alerts = alerts(storage, (account, &name), MessageId(id.0), all)?;
    let mut taken_back = sent.taken_back.clone();
    if sent.wants_earlier {
        for ShownPush { id, chat, from, time } in shown_pushes::read(storage, &found.subscription)? {
            let Some((chat_name, from)) = storage.name_of(chat)?.zip(storage.name_of(from)?) else { continue };
            let mailbox = if chat_name.is_room() { chat } else { account };
            if storage.message_in_mailbox(mailbox, id)?.is_none() {
                taken_back.insert(id, chat);
            }
            found.earlier.push(EarlierPush { chat, chat_name, id, from, time });
        }
    }
    for (message, chat) in &taken_back {
        let left = alerts.iter().find(|alerts| alerts.chat == *chat).map_or(0, |alerts| alerts.ids.len() as u64);
        found.taken_back.insert(*message, is_unread(storage, account, *chat, *message)?.then_some(left));
    }
    for Alerts { chat, name, mailbox, read, ids, personal, mentions } in alerts {
        let count = ids.len() as u64;
        let pushed = sent.chats.get(&chat).map_or(all, |pushed| all.max(*pushed));
        found.chats.push(name.clone());
        found.badge += count;
        let fresh = &ids[ids.partition_point(|id| *id <= pushed)..];
        let fresh_mentions = &mentions[mentions.partition_point(|id| *id <= pushed)..];
        let message = |id: Option<&MessageId>| id.map_or(Ok(None), |id| storage.message_in_mailbox(mailbox, *id));
        let Some(newest) = message(fresh.last())? else { continue };
        // The oldest message and the newest mention are often the newest message.
        let other =
            |id: Option<&MessageId>| if id == Some(&newest.id) { Ok(Some(newest.clone())) } else { message(id) };
        if let Some(oldest) = other(fresh.first())? {
            let oldest = (oldest.id, oldest.time);
            let is_urgent = personal.last().is_some_and(|id| *id > pushed);
            let mention = other(fresh_mentions.last())?;
            found.fresh.push(UnpushedChat { chat, name, read, count, oldest, newest, mention, is_urgent });
        }
    }
    Ok(Some(found))
}

/// Whether the account may not have seen this message, which may be gone.
fn is_unread<S: Storage>(storage: &S, account: AccountId, chat: AccountId, id: MessageId) -> Result<bool, S::Error> {
    if storage.item_record(account, id)?.is_some_and(|record| record.is_seen) {
        return Ok(false);
    }
    if storage.name_of(chat)?.is_some_and(|name| name.is_room()) {
        let seen = storage.seen_mark(chat, account)?;
        return Ok(storage.member(chat, account)?.is_some_and(|member| seen.unwrap_or(member.read) < id));
    }
    Ok(storage.read_up_to(account, chat)? < id)
}

/// Returns the members that a message in `room` alerts even if it does not name them. `to_all` says that it mentions the whole room.
pub(crate) fn listeners<S: Storage>(storage: &S, room: AccountId, to_all: bool) -> Result<Vec<AccountId>, S::Error> {
    let Some(name) = storage.name_of(room)? else { return Ok(Vec::new()) };
    let is_enough = |level| level == Level::All || to_all && level != Level::Nothing;
    let listens = |account| level_in(storage, account, &name, room).map(is_enough);
    let mut found = BTreeSet::new();
    // A room's default level is stored as a choice of the room itself, which is not a member.
    if to_all || listens(room)? {
        found.extend(storage.members(room, None, usize::MAX)?.iter().map(|member| member.account));
    }
    for account in storage.accounts_with_level(room)? {
        if listens(account)? {
            found.insert(account)
        } else {
            found.remove(&account)
        };
    }
    found.remove(&room);
    Ok(found.into_iter().collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::apply;
    use crate::{Command, MapStorage, Quota};

    #[test]
    fn the_message_at_the_read_mark_of_a_room_is_read() {
        let mut state = MapStorage::new();
        let lines =
            ["|1|ann", "|1|bob", "ann#1|14|#ops", "bob#2|14|#ops", "ann#1|5|#ops|x", "ann#1|5|#ops|y", "|mark||2:3:5"];
        for (index, line) in (1..).zip(lines) {
            let command = Command::parse(line).expect("a command");
            let Ok(_) = apply(&mut state, index, Millis(index), true, &Quota::NONE, &command, &mut Vec::new());
        }
        let unread = [5, 6].map(|id| is_unread(&state, AccountId(2), AccountId(3), MessageId(id)));
        assert_eq!(unread, [Ok(false), Ok(true)]);
    }
}

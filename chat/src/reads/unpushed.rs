//! What the leader asks before it pushes: which members of a room a message may alert, and what a subscription has not been told.

use std::collections::{BTreeMap, BTreeSet};

use super::alerts::{Alerts, alerts, name_of_active};
use crate::requests::choices::level_in;
use crate::{
    AccountId, Level, Message, MessageId, Millis, Name, PushKey, Storage, Subscribed, Subscription, SubscriptionId,
};

/// What the leader has pushed to a subscription, beyond what the state knows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sent {
    /// No message up to this one needs a push,
    pub all: MessageId,
    /// nor in these chats up to these.
    pub chats: BTreeMap<AccountId, MessageId>,
}

/// All that a push needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unpushed {
    /// The subscription.
    pub subscription: Subscription,
    /// The cluster's key.
    pub key: PushKey,
    /// The chats with unread messages that alert,
    pub chats: Vec<Name>,
    /// and the number of those messages.
    pub badge: u64,
    /// Those of the chats that need a push.
    pub fresh: Vec<FreshChat>,
}

/// A chat with messages that were not pushed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FreshChat {
    /// A room, or the first account of a name.
    pub chat: AccountId,
    /// Its name.
    pub name: Name,
    /// Its read mark.
    pub read: MessageId,
    /// Its unread messages that alert, whether they were pushed or not.
    pub count: u64,
    /// The oldest that was not pushed,
    pub oldest: (MessageId, Millis),
    /// and the newest.
    pub newest: Message,
    /// One of those is a direct message or a mention.
    pub is_urgent: bool,
}

/// `None`: the subscription has ended.
pub(super) fn unpushed<S: Storage>(storage: &S, id: SubscriptionId, sent: &Sent) -> Result<Option<Unpushed>, S::Error> {
    let Some(subscription) = storage.subscriptions(Subscribed::Id(id))?.pop() else { return Ok(None) };
    let Some(key) = storage.push_key()? else { return Ok(None) };
    let (account, all) = (subscription.account, subscription.pushed.max(sent.all));
    let mut found = Unpushed { subscription, key, chats: Vec::new(), badge: 0, fresh: Vec::new() };
    let Some(name) = name_of_active(storage, account)? else { return Ok(Some(found)) };
    let alerts = alerts(storage, (account, &name), MessageId(id.0), all)?;
    for Alerts { chat, name, mailbox, read, ids, personal } in alerts {
        let (count, pushed) = (ids.len() as u64, sent.chats.get(&chat).map_or(all, |pushed| all.max(*pushed)));
        found.chats.push(name.clone());
        found.badge += count;
        let fresh = &ids[ids.partition_point(|id| *id <= pushed)..];
        let message = |id: Option<&MessageId>| id.map_or(Ok(None), |id| storage.in_view(mailbox, *id));
        if let (Some(oldest), Some(newest)) = (message(fresh.first())?, message(fresh.last())?) {
            let (oldest, is_urgent) = ((oldest.id, oldest.time), personal.last().is_some_and(|id| *id > pushed));
            found.fresh.push(FreshChat { chat, name, read, count, oldest, newest, is_urgent });
        }
    }
    Ok(Some(found))
}

/// The members that a message alerts without their names. `to_all`: it mentions the room.
pub(super) fn listeners<S: Storage>(storage: &S, room: AccountId, to_all: bool) -> Result<Vec<AccountId>, S::Error> {
    let Some(name) = storage.name_of(room)? else { return Ok(Vec::new()) };
    let is_enough = |level| level == Level::All || to_all && level != Level::Nothing;
    let listens = |account| level_in(storage, account, &name, room).map(is_enough);
    let mut found = BTreeSet::new();
    // The default of a room is its own choice.
    if to_all || listens(room)? {
        found.extend(storage.members(room, None, usize::MAX)?.iter().map(|member| member.account));
    }
    for account in storage.choosers(room)? {
        if listens(account)? {
            found.insert(account)
        } else {
            found.remove(&account)
        };
    }
    found.remove(&room);
    Ok(found.into_iter().collect())
}

//! What waits for an account that is away: unread direct messages, and mentions in rooms.
//!
//! A message counts once: not again after a program was run for it. Some people only read what `nc` shows them, and never send `read`. So
//! an answer in the same chat also counts as reading.

use std::collections::{BTreeMap, BTreeSet};

use crate::limits::UNREAD_MAX;
use crate::requests::choices::{MENTIONS_OF_ROOMS_MAX, level_in, mentioned_in, own_mentions};
use crate::{AccountId, Entry, Level, Message, MessageId, Millis, Name, Note, Notice, Storage};

/// What waits for an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Waiting {
    /// The account.
    pub account: AccountId,
    /// Its name.
    pub name: Name,
    /// Unread direct messages, and mentions.
    pub messages: u64,
    /// Who sent them, by name.
    pub from: Vec<Name>,
    /// When the oldest was sent.
    pub since: Millis,
    /// The newest.
    pub newest: MessageId,
}

/// A message, and the accounts for which it may wait.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recent {
    /// The message.
    pub id: MessageId,
    /// Its sender.
    pub from: AccountId,
    /// The recipient, or who is mentioned in a room.
    pub to: Vec<AccountId>,
    /// When it was sent.
    pub time: Millis,
}

/// `None`: nothing does, or a program was run already and the account has done nothing since.
pub(super) fn waiting<S: Storage>(storage: &S, account: AccountId) -> Result<Option<Waiting>, S::Error> {
    let Some(name) = storage.name_of(account)? else { return Ok(None) };
    if storage.account_id(&name)? != Some(account)
        || storage.is_suspended(account)?
        || storage.notice(account, Notice::Away)?.is_some()
    {
        return Ok(None);
    }
    let called = MessageId(storage.notice(account, Notice::Called)?.unwrap_or_default());
    let mine = storage.first_of_name(&name)?;
    let (mut found, mut senders) = (BTreeSet::new(), BTreeSet::new());
    for (other, ids) in unread(storage, account, called)? {
        let Some(sender) = storage.name_of(other)?.filter(|_| Some(other) != mine) else { continue };
        let wanted = match level_in(storage, account, &sender, other)? {
            Level::All => ids,
            Level::Nothing => Vec::new(),
            Level::Mentioned => mentioning(storage, account, ids)?,
        };
        if !wanted.is_empty() {
            found.extend(wanted.into_iter().map(|id| (id, account)));
            senders.insert(sender);
        }
    }
    let (own, mut left) = (own_mentions(storage, account, called)?, MENTIONS_OF_ROOMS_MAX);
    for (room, member) in storage.rooms_of(account, usize::MAX)? {
        let Some(name) = storage.name_of(room)? else { continue };
        if level_in(storage, account, &name, room)? == Level::Nothing {
            continue;
        }
        let ids = mentioned_in(storage, account, &own, room, &member, called, &mut left)?;
        let Some(first) = ids.first() else { continue };
        let said = last_said(storage, room, mine, *first)?;
        for id in ids.into_iter().filter(|id| *id > said) {
            found.insert((id, room));
            if let Some((from, _)) = storage.ends_of(id)? {
                senders.extend(storage.name_of(from)?);
            }
        }
    }
    let (Some((oldest, mailbox)), Some((newest, _))) = (found.first(), found.last()) else { return Ok(None) };
    let since = storage.in_view(*mailbox, *oldest)?.map(|message| message.time).unwrap_or_default();
    let (messages, from) = (found.len() as u64, senders.into_iter().collect());
    Ok(Some(Waiting { account, name, messages, from, since, newest: *newest }))
}

/// Unread direct messages after an entry, by the other account.
fn unread<S: Storage>(
    storage: &S,
    account: AccountId,
    after: MessageId,
) -> Result<BTreeMap<AccountId, Vec<MessageId>>, S::Error> {
    let (mut unread, mut answered, mut left) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new(), UNREAD_MAX);
    storage.entries(account, None, &mut |Entry { id, received, other }| {
        if !received {
            answered.insert(other);
        } else if id > after && !answered.contains(&other) {
            unread.entry(other).or_default().push(id);
        }
        left -= 1;
        id > after && left > 0
    })?;
    for (other, ids) in &mut unread {
        let read = storage.read_up_to(account, *other)?;
        ids.retain(|id| *id > read);
    }
    Ok(unread)
}

fn mentioning<S: Storage>(storage: &S, account: AccountId, ids: Vec<MessageId>) -> Result<Vec<MessageId>, S::Error> {
    let mut found = Vec::new();
    for id in ids {
        found.extend(storage.notes(id)?.facts().contains(&Note::Mentioned(account)).then_some(id));
    }
    Ok(found)
}

/// The newest message of the account in a room, if there is one after this message.
fn last_said<S: Storage>(
    storage: &S,
    room: AccountId,
    mine: Option<AccountId>,
    after: MessageId,
) -> Result<MessageId, S::Error> {
    let (mut said, mut left) = (MessageId(0), UNREAD_MAX);
    storage.entries(room, None, &mut |entry| {
        if Some(entry.other) == mine {
            said = entry.id;
        }
        left -= 1;
        entry.id > after && said == MessageId(0) && left > 0
    })?;
    Ok(said)
}

/// The messages among these ids, in their order.
pub(super) fn recent<S: Storage>(storage: &S, ids: &[MessageId]) -> Result<Vec<Recent>, S::Error> {
    let (mut found, mut members) = (Vec::new(), BTreeMap::<_, Vec<AccountId>>::new());
    for id in ids.iter().copied() {
        let Some((from, to)) = storage.ends_of(id)? else { continue };
        let is_room = storage.name_of(to)?.is_some_and(|name| name.is_room());
        let mut meant = Vec::new();
        if !is_room {
            meant.push(to);
        } else {
            for note in storage.notes(id)?.facts() {
                match *note {
                    Note::Mentioned(all) if all == to => {
                        if let std::collections::btree_map::Entry::Vacant(place) = members.entry(to) {
                            let all = storage.members(to, None, usize::MAX)?;
                            place.insert(all.iter().map(|member| member.account).collect());
                        }
                        meant.extend(&members[&to]);
                    }
                    Note::Mentioned(one) => meant.push(one),
                    _ => {}
                }
            }
        }
        let message = match storage.in_view(to, id)? {
            None => storage.in_view(from, id)?,
            message => message,
        };
        found.extend(message.map(|Message { time, .. }| Recent { id, from, to: meant, time }));
    }
    Ok(found)
}

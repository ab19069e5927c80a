//! Answers the forms of `notify` and `block` that change nothing, and finds an account's unread mentions.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::core::context::OrRefused;
use crate::core::rights::{Deed, has_blocked, room_for};
use crate::requests::choices::{LevelSummary, default_of, level_in};
use crate::storage::{MessageRecord, Storage};
use crate::types::{AccountId, Choice, IdRange, Level, MessageId, Name, Principal, RoomMember};

/// The maximum number of mentions that are counted for an account, and for each of its rooms.
pub(super) const MENTIONS_COUNTED_MAX: usize = 1_000;

/// The budget of mentions of whole rooms that are counted across all of an account's rooms. Once it is spent, only a few are counted for
/// each further room.
pub(super) const MENTIONS_OF_ROOMS_MAX: usize = 2_000;

const MENTIONS_COUNTED_MIN: usize = 2;

/// Returns the account's chats that have unread mentions or a level other than the usual default, sorted by name.
pub(crate) fn levels<S: Storage>(storage: &S, me: &Principal) -> Result<Vec<LevelSummary>, S::Error> {
    let mut shown = Vec::new();
    let mut own = own_mentions(storage, me.id)?;
    let mut count = |name: Name, id: AccountId, ids: Vec<MessageId>| -> Result<(), S::Error> {
        let level = level_in(storage, me.id, &name, id)?;
        let usual = if name.is_room() { Level::Mentioned } else { Level::All };
        if !ids.is_empty() || level != usual {
            let newest = ids.iter().max().copied().unwrap_or_default();
            shown.push(LevelSummary { chat: name, level, mentions: ids.len() as u64, newest });
        }
        Ok(())
    };
    let mut left = MENTIONS_OF_ROOMS_MAX;
    for (id, member) in storage.rooms_of(me.id, usize::MAX)? {
        let Some(room) = storage.room(id)? else { continue };
        let mut mentions = Vec::new();
        if room.newest > member.read {
            mentions = mentioned_in(storage, me.id, &own, id, &member, MessageId(0), &mut left)?;
        }
        count(room.name, id, mentions)?;
    }
    let mut people: Vec<(AccountId, Vec<MessageId>)> = Vec::new();
    for (about, choice) in storage.choices(me.id)? {
        if matches!(choice, Choice::Level(_)) && storage.name_of(about)?.is_some_and(|name| !name.is_room()) {
            people.push((about, Vec::new()));
        }
    }
    let mut read_marks = BTreeMap::new();
    storage.visit_records(&own.remove(&me.id).unwrap_or_default(), &mut |id, record| {
        let Some(record) = record.filter(|record| record.is_in(me.id)) else { return Ok(true) };
        let Some(other) = storage.first_account_named(&record.message.from)? else { return Ok(true) };
        let read = match read_marks.entry(other) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(unknown) => *unknown.insert(storage.read_up_to(me.id, other)?),
        };
        if id > read {
            match people.iter_mut().find(|(known, _)| *known == other) {
                Some((_, ids)) => ids.push(id),
                None => people.push((other, vec![id])),
            }
        }
        Ok(true)
    })?;
    for (other, ids) in people {
        if let Some(name) = storage.name_of(other)? {
            count(name, other, ids)?;
        }
    }
    shown.sort_by(|one, next| one.chat.cmp(&next.chat));
    Ok(shown)
}

/// Returns the notification level of a member of a room, and the room's default. Refuses an account that is not a member.
pub(crate) fn room_levels<S: Storage>(storage: &S, account: AccountId, name: &Name) -> OrRefused<(Level, Level), S> {
    let id = room_for(storage, account, Deed::Read, name)?.id;
    Ok((level_in(storage, account, name, id)?, default_of(storage, name, id)?))
}

/// Returns the messages that mention the account by name. They are keyed by their room, or by the account itself for direct messages.
fn own_mentions<S: Storage>(storage: &S, me: AccountId) -> Result<BTreeMap<AccountId, Vec<MessageId>>, S::Error> {
    let mut own = BTreeMap::<_, Vec<_>>::new();
    for (id, to) in storage.mention_recipients(me, IdRange::after(MessageId(0)), MENTIONS_COUNTED_MAX)? {
        own.entry(to).or_default().push(id);
    }
    Ok(own)
}

/// Returns the unread messages of a room after `after` that mention the account, except those from accounts that it has blocked. `own` has
/// those that name it, by room, and `left` is what remains of [`MENTIONS_OF_ROOMS_MAX`].
pub(super) fn mentioned_in<S: Storage>(
    storage: &S,
    me: AccountId,
    own: &BTreeMap<AccountId, Vec<MessageId>>,
    room: AccountId,
    member: &RoomMember,
    after: MessageId,
    left: &mut usize,
) -> Result<Vec<MessageId>, S::Error> {
    let read = member.read.max(after);
    let limit = (*left).clamp(MENTIONS_COUNTED_MIN, MENTIONS_COUNTED_MAX);
    let mut ids = storage.mentions(room, IdRange::after(read.max(MessageId(member.joined))), limit)?;
    *left = left.saturating_sub(ids.len());
    ids.extend(own.get(&room).into_iter().flatten().filter(|message| **message > read));
    ids.sort_unstable();
    ids.dedup();
    let mut mentions = Vec::with_capacity(ids.len());
    storage.visit_records(&ids, &mut |id, record| {
        if let Some(MessageRecord { from, to, .. }) = record
            && to == room
            && from != me
            && !has_blocked(storage, me, from)?
        {
            mentions.push(id);
        }
        Ok(true)
    })?;
    Ok(mentions)
}

/// Returns the sorted names of the existing accounts that `account` has blocked.
pub(crate) fn blocked<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<Name>, S::Error> {
    let mut names = Vec::new();
    for (about, choice) in storage.choices(account)? {
        if choice == Choice::Blocked
            && let Some(name) = storage.name_of(about)?
            && storage.account_id(&name)? == Some(about)
        {
            names.push(name);
        }
    }
    names.sort_unstable();
    Ok(names)
}

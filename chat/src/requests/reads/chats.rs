//! Answers `chats` and `read`, which report and move an account's read marks.
//!
//! `chats` is bounded: by the requested rows, by [`CHATS_MESSAGES_MAX`] entries of the account's own mailbox, by
//! [`CHATS_PEOPLE_MAX`] people of its older ones, and by [`UNREAD_MAX`] entries of each chat.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use foldhash::fast::FixedState;

use super::by_time::Timeline;
use super::imports::QuietMessages;
use crate::core::context::{OrRefused, Refused};
use crate::core::membership::room_and_membership;
use crate::grammar::ErrCode;
use crate::limits::{CHATS_MESSAGES_MAX, CHATS_PEOPLE_MAX, UNREAD_MAX};
use crate::requests::chats::ChatSummary;
use crate::storage::{HistoryPosition, MailboxItem, Storage, UnreadKind, UnreadTally};
use crate::types::{AccountId, MessageId, Name, Principal, ReadMark, Room};

/// Lists an account's chats, the most recently active first: its rooms, and the partners of its newest or unread direct messages. With
/// `after`, the list begins after that chat, or at the start if there is no such chat.
pub(crate) fn chats<S: Storage>(
    storage: &S,
    me: &Principal,
    after: Option<&Name>,
    limit: usize,
) -> Result<Vec<ChatSummary>, S::Error> {
    let mut chats: Vec<(MessageId, ListedChat)> = Vec::new();
    for (id, member) in storage.rooms_of(me.id, usize::MAX)? {
        if let Some(room) = storage.room(id)? {
            chats.push((room.newest, ListedChat::Room(room, member.read)));
        }
    }
    let mine = storage.first_account_named(&me.name)?;
    let people = people(storage, me.id, mine)?;
    chats.extend(people.into_iter().map(|(other, tally)| (tally.newest, ListedChat::Person(other, tally))));
    // Rooms without messages are sorted by name.
    chats.sort_by(|(one, one_chat), (other, other_chat)| {
        other.cmp(one).then_with(|| one_chat.room_name().cmp(&other_chat.room_name()))
    });
    if let Some(after) = after {
        let partner = storage.first_account_named(after)?;
        let is_it = |chat: &ListedChat| match chat {
            ListedChat::Room(room, _) => room.name == *after,
            ListedChat::Person(other, _) => partner == Some(*other),
        };
        let at = chats.iter().position(|(_, chat)| is_it(chat)).map_or(0, |at| at + 1);
        chats.drain(..at);
    }
    chats.truncate(limit);
    let mut times = Vec::with_capacity(chats.len());
    storage.visit_records(&Vec::from_iter(chats.iter().map(|(newest, _)| *newest)), &mut |_, record| {
        times.push(record.map(|record| record.message.time));
        Ok(true)
    })?;
    let mut shown = Vec::with_capacity(chats.len());
    for ((newest, chat), time) in chats.into_iter().zip(times) {
        let (name, read, unread, topic) = match chat {
            ListedChat::Room(room, read) => {
                let unread = if room.newest > read { unread(storage, &room, me.id, mine, read)? } else { 0 };
                (Some(room.name), read, unread, room.topic)
            }
            ListedChat::Person(other, DirectChatTally { read, unread, .. }) => {
                (storage.name_of(other)?, read, unread, None)
            }
        };
        let newest = time.map(|time| (newest, time));
        shown.extend(name.map(|name| ChatSummary { name, newest, read, unread, topic }));
    }
    Ok(shown)
}

enum ListedChat {
    Room(Room, MessageId),
    Person(AccountId, DirectChatTally),
}

impl ListedChat {
    fn room_name(&self) -> Option<&Name> {
        match self {
            ListedChat::Room(room, _) => Some(&room.name),
            ListedChat::Person(..) => None,
        }
    }
}

/// A tally of the direct messages that an account has exchanged with one name.
struct DirectChatTally {
    newest: MessageId,
    read: MessageId,
    seen: u64,
    unread: u64,
}

/// Tallies an account's direct chats, keyed by the first account that had each partner's name. `mine` is that key for the account itself,
/// whose messages to itself are not unread. The tallies are in no particular order.
fn people<S: Storage>(
    storage: &S,
    account: AccountId,
    mine: Option<AccountId>,
) -> Result<Vec<(AccountId, DirectChatTally)>, S::Error> {
    // Each tally comes with the imported messages of its chat. A tree would take most of the time of the scan.
    let mut people = HashMap::with_hasher(FixedState::default());
    let quiet = QuietMessages::of(storage, account)?;
    let mut left = CHATS_MESSAGES_MAX;
    let mut oldest = MessageId::MAX;
    let mut failed = None;
    storage.entries(account, None, &mut |MailboxItem { id, received, other }| {
        let (tally, imported) = match people.entry(other) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(unknown) => match storage.read_up_to(account, other) {
                Ok(read) => {
                    unknown.insert((DirectChatTally { newest: id, read, seen: 0, unread: 0 }, quiet.ranges_from(other)))
                }
                Err(error) => {
                    failed = Some(error);
                    return false;
                }
            },
        };
        if !imported.iter().any(|range| range.contains(id)) {
            tally.seen += 1;
            let is_others = received & (Some(other) != mine);
            tally.unread += u64::from(is_others & (id > tally.read) & (tally.seen <= UNREAD_MAX));
        }
        oldest = id;
        left -= 1;
        left > 0
    })?;
    if let Some(error) = failed {
        return Err(error);
    }
    if left == 0 {
        for other in storage.partners(account, CHATS_PEOPLE_MAX)? {
            // An import may have filled the newest entries.
            let may_have_more =
                |(tally, imported): &(DirectChatTally, Vec<_>)| !imported.is_empty() && tally.read < oldest;
            if Some(other) != mine && people.get(&other).is_none_or(may_have_more) {
                people.extend(unread_of(storage, account, other, &quiet)?.map(|tally| (other, (tally, Vec::new()))));
            }
        }
    }
    Ok(people.into_iter().map(|(other, (tally, _))| (other, tally)).collect())
}

/// Tallies the messages exchanged with one name. Returns `None` if none of them is unread.
fn unread_of<S: Storage>(
    storage: &S,
    account: AccountId,
    other: AccountId,
    quiet: &QuietMessages,
) -> Result<Option<DirectChatTally>, S::Error> {
    let read = storage.read_up_to(account, other)?;
    let mut tally = DirectChatTally { newest: read, read, seen: 0, unread: 0 };
    quiet.visit_others(storage, (account, Some(other)), &mut |entry| {
        let is_newer = entry.id > read;
        tally.seen += 1;
        tally.unread += u64::from(is_newer && entry.received);
        is_newer && tally.seen < UNREAD_MAX
    })?;
    if tally.unread == 0 {
        return Ok(None);
    }
    storage.entries(account, Some(other), &mut |newest| {
        tally.newest = newest.id;
        false
    })?;
    Ok(Some(tally))
}

/// Counts the messages from others after the read mark `read`, among the newest `UNREAD_MAX` of a room that were not imported.
fn unread<S: Storage>(
    storage: &S,
    room: &Room,
    account: AccountId,
    mine: Option<AccountId>,
    read: MessageId,
) -> Result<u64, S::Error> {
    let Room { id: room, newest: up_to, .. } = *room;
    if let Some(tally) = storage.cached_tally(room, account, UnreadKind::Newest)
        && (tally.read, tally.up_to) == (read, up_to)
    {
        return Ok(tally.count);
    }
    let mut seen = 0;
    let mut unread = 0;
    QuietMessages::of(storage, room)?.visit_others(storage, (room, None), &mut |entry| {
        let is_newer = entry.id > read;
        seen += 1;
        unread += u64::from(is_newer && Some(entry.other) != mine);
        is_newer && seen < UNREAD_MAX
    })?;
    storage.cache_tally(room, account, UnreadKind::Newest, UnreadTally { read, up_to, count: unread });
    Ok(unread)
}

/// What a `read` request would change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadPosition {
    /// How far the account has read the chat.
    pub current_mark: ReadMark,
    /// The greater of that id and the requested one, which can be beyond the newest log entry. Only the caller can check that.
    pub up_to: MessageId,
    /// The requested id, if that would move only the seen mark.
    pub sees_up_to: Option<MessageId>,
}

pub(crate) fn read<S: Storage>(
    storage: &S,
    account: AccountId,
    chat: &Name,
    up_to: HistoryPosition,
) -> OrRefused<ReadPosition, S> {
    let (mailbox, with, chat, current_mark) = if chat.is_room() {
        let (room, me) = room_and_membership(storage, account, chat)?;
        (room.id, None, room.id, me.read)
    } else {
        let Some(first) = storage.first_account_named(chat)? else {
            // `@pager` gets its id with its first message. Until then, there is nothing to mark.
            let current_mark = ReadMark { account, chat: AccountId::default(), up_to: MessageId(0) };
            let unmoved = ReadPosition { current_mark, up_to: MessageId(0), sees_up_to: None };
            return if chat.is_pager() { Ok(unmoved) } else { Err(Refused(ErrCode::NoSuchUser)) };
        };
        (account, Some(chat), first, storage.read_up_to(account, first)?)
    };
    let up_to = match up_to {
        HistoryPosition::Id(id) => id,
        HistoryPosition::Time(time) => Timeline { storage, mailbox, with }.last_until(time)?,
    };
    let sees_up_to =
        storage.seen_mark(chat, account)?.filter(|seen| *seen < up_to && up_to <= current_mark).and(Some(up_to));
    Ok(ReadPosition {
        current_mark: ReadMark { account, chat, up_to: current_mark },
        up_to: up_to.max(current_mark),
        sees_up_to,
    })
}

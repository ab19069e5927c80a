//! Rooms and their members, as rows. The mailbox of a room is like that of an account.

use chat::{AccountId, MemberRecord, MessageId, Millis, Name, Room, RoomMember, Text};
use rusqlite::{Connection, Params, params};

use super::catalog::{MEMBER_RECORDS, MEMBERS, ROOMS};
use crate::db;
use crate::error::StorageError;
use crate::number::{Bits, Num, numbers};

/// The factor of the creator's id in `rooms.open`. The column's lowest bit is 1 for an open room; from format 1 on, the other bits hold the
/// account that created the room.
const CREATOR_FACTOR: u64 = 2;
/// Selects the rooms without members that one account has created. The conditions match those of the index.
pub(crate) const EMPTY_ROOMS: &str = "SELECT id FROM rooms WHERE members = 0 AND open IN (?1, ?2) ORDER BY id LIMIT ?3";

/// Encodes the value of the column `rooms.open`.
fn access(open: bool, creator: AccountId) -> u64 {
    u64::from(open) + CREATOR_FACTOR * creator.0
}

/// Returns up to `limit` ids of the rooms that `creator` has created and that have no members.
pub(crate) fn empty_rooms_of(
    conn: &Connection,
    creator: AccountId,
    limit: usize,
) -> Result<Vec<AccountId>, StorageError> {
    let [closed, open] = [false, true].map(|open| Bits(access(open, creator)));
    let ids = numbers(conn, EMPTY_ROOMS, params![closed, open, Num::bound(limit as u64)])?;
    Ok(ids.into_iter().map(|[id]| AccountId(id)).collect())
}

/// Decodes a row of [`ROOMS`]. The room's name comes from its row in `accounts`.
pub(crate) fn room(name: Name, [id, open, owner, members, newest, oldest]: [u64; 6], topic: &str) -> Room {
    Room {
        id: AccountId(id),
        name,
        topic: (!topic.is_empty()).then(|| Text::from_stored(topic)),
        open: open % CREATOR_FACTOR == 1,
        owner: (owner != 0).then_some(AccountId(owner)),
        creator: (open >= CREATOR_FACTOR).then_some(AccountId(open / CREATOR_FACTOR)),
        members,
        newest: MessageId(newest),
        oldest: MessageId(oldest),
    }
}

/// Inserts or replaces the row of a room.
pub(crate) fn put_room(conn: &Connection, room: &Room) -> Result<(), StorageError> {
    let Room { id, name: _, topic, open, owner, creator, members, newest, oldest } = room;
    let owner = owner.unwrap_or_default();
    let creator = creator.unwrap_or_default();
    let numbers = [id.0, access(*open, creator), owner.0, *members, newest.0, oldest.0];
    ROOMS.put(conn, numbers, [topic.as_ref().map_or("", Text::as_str)])
}

/// Returns the members that the SQL clause `which` selects, each with the id of its room.
pub(crate) fn members(
    conn: &Connection,
    which: &str,
    params: impl Params,
) -> Result<Vec<(AccountId, RoomMember)>, StorageError> {
    MEMBERS.all(conn, which, params, |[account, room, joined, added_by, read], [name]| {
        let account = AccountId(account);
        let name = Name::from_stored(name);
        let read = MessageId(read);
        let added_by = (added_by != 0).then_some(AccountId(added_by));
        (AccountId(room), RoomMember { account, name, joined, added_by, read })
    })
}

/// Inserts or replaces the row of a room's member.
pub(crate) fn put_member(conn: &Connection, room: AccountId, member: &RoomMember) -> Result<(), StorageError> {
    let RoomMember { account, name, joined, added_by, read } = member;
    let added_by = added_by.unwrap_or_default();
    MEMBERS.put(conn, [account.0, room.0, *joined, added_by.0, read.0], [name.as_str()])
}

/// Reads what a room records about a present or former member besides the membership itself. Returns the default record
/// if there is no row.
pub(crate) fn member_record(
    conn: &Connection,
    room: AccountId,
    account: AccountId,
) -> Result<MemberRecord, StorageError> {
    let key = [Num::bound(room.0), Num::bound(account.0)];
    let mut found =
        MEMBER_RECORDS.all(conn, "WHERE room = ?1 AND account = ?2", key, |[.., declines, readded], []| {
            MemberRecord { declines: declines == 1, readded: readded.checked_sub(1).map(Millis) }
        })?;
    Ok(found.pop().unwrap_or_default())
}

/// Writes what a room records about a present or former member besides the membership itself. The default record has no
/// row. The column `readded` is 0 for never, and otherwise the time plus one.
pub(crate) fn put_member_record(
    conn: &Connection,
    room: AccountId,
    account: AccountId,
    record: &MemberRecord,
) -> Result<(), StorageError> {
    if *record == MemberRecord::default() {
        return db::execute(
            conn,
            "DELETE FROM member_records WHERE room = ?1 AND account = ?2",
            [Num(room.0), Num(account.0)],
        );
    }
    let readded = record.readded.map_or(0, |time| time.0 + 1);
    MEMBER_RECORDS.put(conn, [room.0, account.0, u64::from(record.declines), readded], [])
}

//! Stores in SQLite the present and former members of rooms.

use chat::{AccountId, Departure, MemberRecord, MemberStorage, Name, RoomMember, UnreadKind, UnreadTally};
use rusqlite::{Params, params};

use crate::db;
use crate::error::StorageError;
use crate::number::{Num, number};
use crate::state::StateStore;
use crate::state::tables::catalog::DEPARTURES;
use crate::state::tables::rooms;

fn departure_key(departure: &Departure) -> [Num; 3] {
    [departure.room, departure.account, departure.added_by.unwrap_or_default()].map(|id| Num(id.0))
}

impl MemberStorage for StateStore {
    fn cached_tally(&self, room: AccountId, account: AccountId, kind: UnreadKind) -> Option<UnreadTally> {
        self.room_cache.borrow().get(room)?.tallies.get(&(account, kind)).copied()
    }

    fn cache_tally(&self, room: AccountId, account: AccountId, kind: UnreadKind, tally: UnreadTally) {
        self.room_cache.borrow_mut().reserve(room).tallies.insert((account, kind), tally);
    }

    fn member(&self, room: AccountId, account: AccountId) -> Result<Option<RoomMember>, StorageError> {
        if let Some(rooms) = self.memberships.borrow().get(account) {
            return Ok(rooms.binary_search_by_key(&room, |(id, _)| *id).ok().map(|at| rooms[at].1.clone()));
        }
        let within = params![Num::bound(room.0), Num::bound(account.0)];
        Ok(self.members_of(room, "WHERE room = ?1 AND account = ?2", within)?.pop())
    }

    fn members(&self, room: AccountId, after: Option<&Name>, limit: usize) -> Result<Vec<RoomMember>, StorageError> {
        let within = params![Num::bound(room.0), after.map_or("", Name::as_str), Num::bound(limit as u64)];
        self.members_of(room, "WHERE room = ?1 AND name > ?2 ORDER BY name LIMIT ?3", within)
    }

    fn first_member(&self, room: AccountId) -> Result<Option<RoomMember>, StorageError> {
        let within = params![Num::bound(room.0)];
        Ok(self.members_of(room, "WHERE room = ?1 ORDER BY joined LIMIT 1", within)?.pop())
    }

    fn first_heir(&self, room: AccountId) -> Result<Option<RoomMember>, StorageError> {
        let which =
            "WHERE room = ?1 AND account NOT IN (SELECT account FROM member_records WHERE room = ?1 AND declines = 1)
                     ORDER BY joined LIMIT 1";
        Ok(self.members_of(room, which, params![Num::bound(room.0)])?.pop())
    }

    fn member_record(&self, room: AccountId, account: AccountId) -> Result<MemberRecord, StorageError> {
        // The rows of a deleted room are removed later.
        if !self.account_exists(room)? {
            return Ok(MemberRecord::default());
        }
        rooms::member_record(&self.conn, room, account)
    }

    fn set_member_record(
        &mut self,
        room: AccountId,
        account: AccountId,
        record: &MemberRecord,
    ) -> Result<(), StorageError> {
        rooms::put_member_record(self.writer(), room, account, record)
    }

    fn rooms_of(&self, account: AccountId, limit: usize) -> Result<Vec<(AccountId, RoomMember)>, StorageError> {
        let mut cache = self.memberships.borrow_mut();
        if let Some(rooms) = cache.get(account) {
            return Ok(rooms[..limit.min(rooms.len())].to_vec());
        }
        // Rows for the members of deleted rooms may not be purged yet.
        let which = "WHERE account = ?1 AND EXISTS (SELECT 1 FROM rooms WHERE id = members.room)
                     ORDER BY room LIMIT ?2";
        let rooms = rooms::members(&self.conn, which, [Num::bound(account.0), Num::bound(limit as u64)])?;
        if rooms.len() < limit {
            cache.offer(account, &rooms);
        }
        Ok(rooms)
    }

    fn rooms_bound(&self, account: AccountId) -> Result<u64, StorageError> {
        if let Some(rooms) = self.memberships.borrow().get(account) {
            return Ok(rooms.len() as u64);
        }
        Ok(number(&self.conn, "SELECT count(*) FROM members WHERE account = ?1", [Num::bound(account.0)])?.unwrap_or(0))
    }

    fn set_member(&mut self, room: AccountId, member: &RoomMember) -> Result<(), StorageError> {
        self.memberships.get_mut().set(room, member);
        rooms::put_member(self.writer(), room, member)
    }

    fn remove_member(&mut self, room: AccountId, member: &RoomMember) -> Result<(), StorageError> {
        self.memberships.get_mut().remove(room, member.account);
        let sql = "DELETE FROM members WHERE account = ?1 AND room = ?2";
        db::execute(self.writer(), sql, [Num(member.account.0), Num(room.0)])
    }

    fn has_departure(&self, departure: &Departure) -> Result<bool, StorageError> {
        let which = "WHERE room = ?1 AND account = ?2 AND brought = ?3";
        let found = DEPARTURES.all(&self.conn, which, departure_key(departure), |_, []| ())?;
        // Those of a deleted room are still there for a while.
        Ok(!found.is_empty() && self.account_exists(departure.room)?)
    }

    fn set_departure(&mut self, departure: &Departure, exists: bool) -> Result<(), StorageError> {
        let key = departure_key(departure);
        if exists {
            return DEPARTURES.put(self.writer(), key.map(|number| number.0), []);
        }
        db::execute(self.writer(), "DELETE FROM departures WHERE room = ?1 AND account = ?2 AND brought = ?3", key)
    }
}

impl StateStore {
    /// Returns the members of a room that the SQL clause `which` selects. A deleted room has none, nor has an account.
    fn members_of(&self, room: AccountId, which: &str, params: impl Params) -> Result<Vec<RoomMember>, StorageError> {
        if !self.accounts.borrow_mut().by_id(&self.conn, room)?.is_some_and(|room| room.row.account.name.is_room()) {
            return Ok(Vec::new());
        }
        Ok(rooms::members(&self.conn, which, params)?.into_iter().map(|(_, member)| member).collect())
    }
}

//! A cache of accounts and rooms.
//!
//! Every `send` needs two accounts. So they are cached, and changed counters are written once, at the commit. The cache
//! is derived from the file and the running transaction: dropping it after a rollback loses nothing.

use chat::{Account, AccountId, Name, Room};
use foldhash::HashMap;
use rusqlite::{Connection, params};

use crate::error::StorageError;
use crate::number::Num;
use crate::state::tables::catalog::{ACCOUNTS, ROOMS};
use crate::state::tables::rooms;
use crate::state::tables::rows::{self, ACCOUNT, AccountRow, NameId, ROOM, damaged};

/// The maximum number of accounts cached between transactions, about 300 bytes each. A transaction may add the accounts that it touches.
const ACCOUNTS_CACHED: usize = 1 << 16;
/// The maximum total bytes of cached room topics. Nothing else in the cache can be long.
const TOPIC_BYTES_MAX: usize = 8 << 20;

/// The cached row of an existing account or room, with its counts of undelivered messages and idempotency keys.
#[derive(Clone, Debug)]
pub(crate) struct CachedAccount {
    pub row: AccountRow,
    dirty: bool,
    /// The first few accounts and rooms about which this account has, or had, a setting; `None` until they are read. Each `send` checks
    /// this.
    pub chosen_about: Option<Box<[AccountId]>>,
    /// Whether this room has the name of a group chat; `None` until that is asked.
    pub is_named_after_people: Option<bool>,
}

/// A cache of existing accounts and rooms, by id and by name.
#[derive(Debug, Default)]
pub(crate) struct AccountCache {
    by_id: HashMap<AccountId, CachedAccount>,
    by_name: HashMap<Name, AccountId>,
    /// The cached rooms, each with whether it has changes that are not written yet.
    rooms: HashMap<AccountId, (Room, bool)>,
}

impl AccountCache {
    /// Returns the existing account or room with this name.
    pub fn by_name(&mut self, conn: &Connection, name: &Name) -> Result<Option<&CachedAccount>, StorageError> {
        if let Some(id) = self.by_name.get(name) {
            return Ok(self.by_id.get(id));
        }
        // The number is spelled out, or the index would not be used.
        let which = format!("WHERE name = ?1 AND living = {}", if name.is_room() { ROOM } else { ACCOUNT });
        let found = ACCOUNTS.all(conn, &which, [name.as_str()], AccountRow::new)?.pop();
        let Some(row) = found else { return Ok(None) };
        if !row.living || row.account.name != *name {
            return Err(damaged(format!("account {} is found under another name", row.account.id)));
        }
        Ok(Some(self.keep(row)))
    }

    /// Returns the id of the existing account or room with this name, without touching its cached row.
    pub fn id_of(&mut self, conn: &Connection, name: &Name) -> Result<Option<AccountId>, StorageError> {
        if let Some(id) = self.by_name.get(name) {
            return Ok(Some(*id));
        }
        Ok(self.by_name(conn, name)?.map(|living| living.row.account.id))
    }

    /// Returns the existing account or room with this id, mutably so that its counters can be changed.
    pub fn by_id(&mut self, conn: &Connection, id: AccountId) -> Result<Option<&mut CachedAccount>, StorageError> {
        if self.by_id.contains_key(&id) {
            return Ok(self.by_id.get_mut(&id));
        }
        let found = rows::account_by_id(conn, id)?.filter(|row| row.living);
        Ok(found.map(|row| self.keep(row)))
    }

    /// Applies `look` to the row of an account, whether it exists or was deleted.
    fn with_any_row<T>(
        &self,
        conn: &Connection,
        id: AccountId,
        look: impl Fn(&AccountRow) -> T,
    ) -> Result<T, StorageError> {
        if let Some(living) = self.by_id.get(&id) {
            return Ok(look(&living.row));
        }
        Ok(look(&rows::known_account(conn, id)?))
    }

    /// Returns the name of an account, whether it exists or was deleted.
    pub fn name(&self, conn: &Connection, id: AccountId) -> Result<Name, StorageError> {
        self.with_any_row(conn, id, |row| row.account.name.clone())
    }

    /// Returns the name of an account or a room, and whether it exists. If it does, it is cached.
    pub fn name_and_existence(&mut self, conn: &Connection, id: AccountId) -> Result<(Name, bool), StorageError> {
        if let Some(living) = self.by_id.get(&id) {
            return Ok((living.row.account.name.clone(), true));
        }
        let row = rows::known_account(conn, id)?;
        let found = (row.account.name.clone(), row.living);
        if row.living {
            self.keep(row);
        }
        Ok(found)
    }

    /// Returns the id that stands for an account's name, whether the account exists or was deleted.
    pub fn name_id(&self, conn: &Connection, id: AccountId) -> Result<NameId, StorageError> {
        self.with_any_row(conn, id, |row| row.name_id)
    }

    /// Returns the id that stands for the name of a message's sender, and whether that has a mailbox. `@pager` has none.
    pub fn sender(&self, conn: &Connection, id: AccountId) -> Result<(NameId, bool), StorageError> {
        self.with_any_row(conn, id, |row| (row.name_id, row.living))
    }

    /// Returns the id that stands for the name of a message's recipient, or `None` if the recipient is a room.
    pub fn recipient(&self, conn: &Connection, id: AccountId) -> Result<Option<NameId>, StorageError> {
        self.with_any_row(conn, id, |row| (!row.account.name.is_room()).then_some(row.name_id))
    }

    /// Returns the existing room with this id.
    pub fn room(&mut self, conn: &Connection, id: AccountId) -> Result<Option<Room>, StorageError> {
        if let Some((room, _)) = self.rooms.get(&id) {
            return Ok(Some(room.clone()));
        }
        let Some(living) = self.by_id(conn, id)?.filter(|living| living.row.account.name.is_room()) else {
            return Ok(None);
        };
        let name = &living.row.account.name;
        let read = |numbers, [topic]: [&str; 1]| rooms::room(name.clone(), numbers, topic);
        let room = ROOMS.all(conn, "WHERE id = ?1", [Num(id.0)], read)?.pop();
        let room = room.ok_or_else(|| damaged(format!("room {id} is missing")))?;
        self.rooms.insert(id, (room.clone(), false));
        Ok(Some(room))
    }

    /// Updates a room in the cache. A room changes with each message, so it is written only at the commit.
    pub fn set_room(&mut self, room: &Room) {
        self.rooms.insert(room.id, (room.clone(), true));
    }

    /// Caches the row of an existing account or room. The row must equal the one in the file.
    pub fn keep(&mut self, row: AccountRow) -> &mut CachedAccount {
        let id = row.account.id;
        self.by_name.insert(row.account.name.clone(), id);
        self.by_id
            .entry(id)
            .insert_entry(CachedAccount { row, dirty: false, chosen_about: None, is_named_after_people: None })
            .into_mut()
    }

    /// Removes a deleted account or room from the cache.
    pub fn mark_deleted(&mut self, account: &Account) {
        self.by_name.remove(&account.name);
        self.by_id.remove(&account.id);
        self.rooms.remove(&account.id);
    }

    /// Writes the cached rooms that have changed to the database.
    pub fn write_rooms(&mut self, conn: &Connection) -> Result<(), StorageError> {
        for (room, dirty) in self.rooms.values_mut().filter(|(_, dirty)| *dirty) {
            rooms::put_room(conn, room)?;
            *dirty = false;
        }
        Ok(())
    }

    fn topic_bytes(&self) -> usize {
        self.rooms.values().filter_map(|(room, _)| room.topic.as_ref()).map(|topic| topic.as_str().len()).sum()
    }

    /// Writes all changed counters and rooms. Afterwards the cache equals the file, and is cleared if it exceeds its limits.
    pub fn write(&mut self, conn: &Connection) -> Result<(), StorageError> {
        // The counters alone: they are in no index.
        let sql = "UPDATE accounts SET undelivered = ?2, undelivered_bytes = ?3, keys = ?4, crc = ?5 WHERE id = ?1";
        let mut statement = conn.prepare_cached(sql)?;
        for living in self.by_id.values_mut().filter(|living| living.dirty) {
            let row = &living.row;
            let undelivered = Num(row.undelivered);
            let bytes = Num(row.undelivered_bytes);
            statement.execute(params![Num(row.account.id.0), undelivered, bytes, Num(row.keys), row.crc()])?;
            living.dirty = false;
        }
        self.write_rooms(conn)?;
        if self.by_id.len() > ACCOUNTS_CACHED || self.topic_bytes() > TOPIC_BYTES_MAX {
            *self = Self::default();
        }
        Ok(())
    }
}

impl CachedAccount {
    /// Lets `change` update the counters, and marks the row to be written at the next commit.
    pub fn count(&mut self, change: impl FnOnce(&mut AccountRow)) {
        change(&mut self.row);
        self.dirty = true;
    }

    /// Subtracts messages that have left `inbox`, and the bytes of their texts, from the account's undelivered counters.
    pub fn take(&mut self, messages: u64, bytes: u64) -> Result<(), StorageError> {
        let row = &self.row;
        let left = (row.undelivered.checked_sub(messages), row.undelivered_bytes.checked_sub(bytes));
        let (Some(undelivered), Some(undelivered_bytes)) = left else {
            let what = format!("account {} has more undelivered messages than its counter says", row.account.id);
            return Err(damaged(what));
        };
        self.count(|row| {
            row.undelivered = undelivered;
            row.undelivered_bytes = undelivered_bytes;
        });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use chat::{MessageId, Text};

    use super::*;
    use crate::state::tables::schema;
    use plainsong_consensus::{Incarnation, Member, ReplicaId};

    #[test]
    fn cached_rooms_with_long_topics_stay_within_the_byte_limit() {
        let mut conn = Connection::open_in_memory().expect("it opens");
        let me = Member { id: ReplicaId(1), incarnation: Incarnation(1) };
        schema::prepare(&mut conn, me, "plainsong").expect("it has tables");
        conn.execute_batch("BEGIN").expect("it begins");
        let rooms = TOPIC_BYTES_MAX as u64 / 512 + 1;
        for (topic_bytes, kept) in [(50, rooms), (512, 0)] {
            let mut cache = AccountCache::default();
            for id in 1..=rooms {
                cache.set_room(&Room {
                    id: AccountId(id),
                    name: Name::from_stored("#ops"),
                    topic: Some(Text::from_stored(&"x".repeat(topic_bytes))),
                    open: true,
                    owner: None,
                    creator: None,
                    members: 0,
                    newest: MessageId(0),
                    oldest: MessageId(0),
                });
            }
            cache.write(&conn).expect("they are written");
            assert_eq!(cache.rooms.len() as u64, kept, "topics of {topic_bytes} bytes");
        }
    }
}

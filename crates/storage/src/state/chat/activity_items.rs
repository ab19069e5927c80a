//! Stores in SQLite which replies concern an account, and what it has seen.

use chat::{AccountId, ActivityItemStorage, Feature, IdRange, ItemCause, ItemRecord, MessageId, StorageBase as _};

use crate::db;
use crate::error::StorageError;
use crate::number::{Num, numbers};
use crate::state::StateStore;
use crate::state::tables::catalog::{ACTIVITY_ITEMS, SEEN_MARKS};
use crate::state::tables::rows::damaged;

/// The column `cause` is a position in this list.
const CAUSES: [ItemCause; 3] = [ItemCause::Mention, ItemCause::Followed, ItemCause::Unfollowed];

fn record([_, id, to, cause, seen]: [u64; 5], []: [&str; 0]) -> Option<ItemRecord> {
    let cause = *CAUSES.get(usize::try_from(cause).ok()?)?;
    Some(ItemRecord { id: MessageId(id), to: AccountId(to), cause, is_seen: seen == 1 })
}

impl ActivityItemStorage for StateStore {
    fn item_records(&self, account: AccountId, range: IdRange, limit: usize) -> Result<Vec<ItemRecord>, StorageError> {
        if !self.has_feature(Feature::Followers) {
            return Ok(Vec::new());
        }
        let which = "WHERE account = ?1 AND message BETWEEN ?2 AND ?3 ORDER BY message DESC LIMIT ?4";
        let within = [account.0, range.from.0, range.to.0, limit as u64].map(Num::bound);
        let records: Option<Vec<_>> = ACTIVITY_ITEMS.all(&self.conn, which, within, record)?.into_iter().collect();
        records.ok_or_else(|| damaged(format!("account {account} has an unknown kind of activity")))
    }

    fn item_recipients(
        &self,
        account: AccountId,
        range: IdRange,
        limit: usize,
    ) -> Result<Vec<(MessageId, AccountId)>, StorageError> {
        if !self.has_feature(Feature::Followers) {
            return Ok(Vec::new());
        }
        // The caller verifies the rows that it uses, by reading them.
        let sql = "SELECT message, recipient FROM activity_items WHERE account = ?1 AND message BETWEEN ?2 AND ?3
                   ORDER BY message DESC LIMIT ?4";
        let rows = numbers(&self.conn, sql, [account.0, range.from.0, range.to.0, limit as u64].map(Num::bound))?;
        Ok(rows.into_iter().map(|[id, to]| (MessageId(id), AccountId(to))).collect())
    }

    fn set_item_record(&mut self, account: AccountId, record: &ItemRecord) -> Result<(), StorageError> {
        let ItemRecord { id, to, cause, is_seen } = *record;
        ACTIVITY_ITEMS.put(self.writer(), [account.0, id.0, to.0, cause as u64, is_seen.into()], [])
    }

    fn trim_item_records(&mut self, account: AccountId, kept: usize, limit: usize) -> Result<(), StorageError> {
        let sql = "DELETE FROM activity_items WHERE account = ?1 AND message IN
                   (SELECT message FROM activity_items WHERE account = ?1 ORDER BY message DESC LIMIT ?2 OFFSET ?3)";
        db::execute(self.writer(), sql, [account.0, limit as u64, kept as u64].map(Num))
    }

    fn seen_mark(&self, room: AccountId, account: AccountId) -> Result<Option<MessageId>, StorageError> {
        if !self.has_feature(Feature::Followers) {
            return Ok(None);
        }
        let of = [room.0, account.0].map(Num::bound);
        Ok(SEEN_MARKS.all(&self.conn, "WHERE room = ?1 AND account = ?2", of, |[.., mark], []| MessageId(mark))?.pop())
    }

    fn seen_marks(&self, rooms: &[AccountId], account: AccountId) -> Result<Vec<Option<MessageId>>, StorageError> {
        if !self.has_feature(Feature::Followers) {
            return Ok(vec![None; rooms.len()]);
        }
        let rooms = ("room", rooms.iter().map(|room| room.0));
        let marks = SEEN_MARKS.last_numbers(&self.conn, rooms, ("account", account.0))?;
        Ok(marks.into_iter().map(|mark| mark.map(MessageId)).collect())
    }

    fn set_seen_mark(
        &mut self,
        room: AccountId,
        account: AccountId,
        mark: Option<MessageId>,
    ) -> Result<(), StorageError> {
        match mark {
            Some(mark) => SEEN_MARKS.put(self.writer(), [room.0, account.0, mark.0], []),
            None => db::execute(
                self.writer(),
                "DELETE FROM seen_marks WHERE room = ?1 AND account = ?2",
                [room.0, account.0].map(Num),
            ),
        }
    }
}

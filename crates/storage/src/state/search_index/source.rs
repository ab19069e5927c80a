//! Reads from the state what the search index needs: the messages, and which of them were edited or erased.

use std::path::Path;

use chat::{AccountId, File, MessageId};
use foldhash::HashMap;
use rusqlite::Connection;

use super::feed::{IndexableMessage, SharedQueue};
use crate::db;
use crate::error::StorageError;
use crate::number::{Num, number, numbers};
use crate::state::tables::catalog::NOTES;
use crate::state::tables::rows::{self, MESSAGE};
use crate::state::tables::schema;

/// How many edits and erasures the state remembers. An index that lags further behind is rebuilt.
const CHANGES_KEPT: u64 = 1 << 16;
/// How many bytes of messages one step of indexing handles. That takes a millisecond, or 10 ms with the worst texts.
pub(super) const STEP_BYTES: u64 = 128 << 10;
/// The maximum number of accounts whose name ids are cached.
const NAMES_MAX: usize = 10_000;
/// SQLite's page cache for this connection. It is small, because each page is read only once.
const CACHE_KIB: u32 = 256;

#[derive(Debug)]
pub(super) struct IndexSource {
    conn: Connection,
    /// For each cached account, the first account that had its name, and whether it is a room.
    names: HashMap<AccountId, (u64, bool)>,
    pub feed: SharedQueue,
    /// Whether the state has the tables of format 2, which record changes and files.
    has_changes: bool,
}

impl IndexSource {
    pub fn open(state: &Path, feed: SharedQueue) -> Result<Self, StorageError> {
        let conn = db::open_reader(state)?;
        conn.execute_batch(&format!("PRAGMA cache_size = -{CACHE_KIB}"))?;
        Ok(Self { conn, names: HashMap::default(), feed, has_changes: false })
    }

    /// Runs `read` on the state as it is at one moment.
    pub fn in_read_transaction<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        db::execute(&self.conn, "BEGIN", [])?;
        let sql = "SELECT 1 FROM sqlite_schema WHERE name = 'changes'";
        self.has_changes = self.has_changes || self.conn.prepare_cached(sql)?.exists([])?;
        let done = read(self);
        db::execute(&self.conn, "COMMIT", [])?;
        done
    }

    /// Returns the index of the last entry that the state's file has applied.
    pub fn applied(&self) -> Result<u64, StorageError> {
        Ok(schema::position(&self.conn, None)?.0.0)
    }

    pub fn last_change(&self) -> Result<u64, StorageError> {
        if self.has_changes { last_change(&self.conn) } else { Ok(0) }
    }

    pub fn changes(&self, after: u64, limit: usize) -> Result<Vec<[u64; 2]>, StorageError> {
        if self.has_changes { changes(&self.conn, after, limit) } else { Ok(Vec::new()) }
    }

    /// Returns the next messages after the id `after`, and whether there may be more. They come from the in-memory queue of new messages if
    /// it has them, and otherwise from the state's file.
    pub fn newest(&mut self, after: u64) -> Result<(Vec<IndexableMessage>, bool), StorageError> {
        let Some(fed) = self.feed.lock().take(after, STEP_BYTES) else {
            // The feed may go on where the file ends.
            let stored = self.stored(after, u64::MAX)?;
            let more = !stored.is_empty();
            return Ok((stored, more));
        };
        let more = fed.iter().map(IndexableMessage::bytes).sum::<u64>() >= STEP_BYTES;
        Ok((fed, more))
    }

    /// Reads one bounded batch of messages from the state's file, after the id `after` and up to `upto`.
    pub fn stored(&mut self, after: u64, upto: u64) -> Result<Vec<IndexableMessage>, StorageError> {
        let mut messages = Vec::new();
        let mut bytes = 0;
        {
            let sql = format!("SELECT {MESSAGE} FROM messages WHERE id > ?1 AND id <= ?2 ORDER BY id");
            let mut statement = self.conn.prepare_cached(&sql)?;
            let mut found = statement.query([Num(after), Num::bound(upto)])?;
            while bytes < STEP_BYTES
                && let Some(row) = found.next()?
            {
                let message = rows::message(row)?;
                bytes += size_of::<IndexableMessage>() as u64 + message.text_bytes();
                messages.push(message);
            }
        }
        self.complete(messages)
    }

    /// Reads one message from the state's file, or returns `None` if it is not there.
    pub fn one(&mut self, id: MessageId) -> Result<Option<IndexableMessage>, StorageError> {
        let message = rows::message_by_id(&self.conn, id)?;
        Ok(self.complete(message.into_iter().collect())?.pop())
    }

    /// Returns whether the state's file has all existing messages up to `id`. This relies on a message's id never being
    /// smaller than the index of its log entry.
    pub fn reaches(&self, id: u64) -> Result<bool, StorageError> {
        Ok(self.applied()? >= id
            || self.conn.prepare_cached("SELECT 1 FROM messages WHERE id >= ?1")?.exists([Num(id)])?)
    }

    /// Adds name ids and file names to message rows, which must be sorted by id.
    fn complete(&mut self, messages: Vec<rows::MessageRow>) -> Result<Vec<IndexableMessage>, StorageError> {
        let (Some(first), Some(last)) = (messages.first(), messages.last()) else { return Ok(Vec::new()) };
        let mut files = self.files(first.id, last.id)?;
        let to_indexable = |rows::MessageRow { id, from, to, time, text, .. }| {
            let (sender, _) = self.name(from)?;
            let (recipient, is_room) = self.name(to)?;
            let file = files.remove(&id.0).map(|file| file.name);
            let to = (to, (!is_room).then_some(recipient));
            Ok(IndexableMessage { id, time, text, file, from: (from, sender), to })
        };
        messages.into_iter().map(to_indexable).collect()
    }

    /// Returns the files attached to the messages from `first` to `last`, by message id.
    fn files(&self, first: MessageId, last: MessageId) -> Result<HashMap<u64, File>, StorageError> {
        if !self.has_changes {
            return Ok(HashMap::default());
        }
        let which = "WHERE message BETWEEN ?1 AND ?2 AND kind = 5";
        let ids = [Num(first.0), Num(last.0)];
        let files = NOTES.all(&self.conn, which, ids, |[id, ..], [word]| File::parse(word).map(|file| (id, file)))?;
        Ok(files.into_iter().flatten().collect())
    }

    fn name(&mut self, account: AccountId) -> Result<(u64, bool), StorageError> {
        if let Some(known) = self.names.get(&account) {
            return Ok(*known);
        }
        let row = rows::known_account(&self.conn, account)?;
        let name = (row.name_id.0, row.account.name.is_room());
        if self.names.len() >= NAMES_MAX {
            self.names.clear();
        }
        self.names.insert(account, name);
        Ok(name)
    }
}

/// Records for the search index that a message was edited or deleted.
pub(crate) fn changed(conn: &Connection, id: MessageId) -> Result<(), StorageError> {
    db::execute(conn, "INSERT INTO changes (message) VALUES (?1)", [Num(id.0)])?;
    db::execute(conn, "DELETE FROM changes WHERE n <= last_insert_rowid() - ?1", [Num(CHANGES_KEPT)])
}

/// Returns the sequence number of the last recorded edit or erasure of a message, or 0 if there is none.
pub(crate) fn last_change(conn: &Connection) -> Result<u64, StorageError> {
    Ok(number(conn, "SELECT max(n) FROM changes", [])?.unwrap_or(0))
}

/// Returns up to `limit` edits and erasures after number `after`, each as its number and its message id.
pub(crate) fn changes(conn: &Connection, after: u64, limit: usize) -> Result<Vec<[u64; 2]>, StorageError> {
    let sql = "SELECT n, message FROM changes WHERE n > ?1 ORDER BY n LIMIT ?2";
    numbers(conn, sql, [after, limit as u64].map(Num::bound))
}

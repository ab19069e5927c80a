//! What the index reads of the state: messages, and which of them have changed.

use std::path::Path;

use chat::{AccountId, File, MessageId};
use foldhash::HashMap;
use rusqlite::Connection;

use super::feed::{Indexable, SharedQueue};
use crate::storage::db;
use crate::storage::error::StorageError;
use crate::storage::number::{Num, number, numbers};
use crate::storage::state::tables::rows::{self, MESSAGE, NOTES};
use crate::storage::state::tables::schema;

/// The state records so many changes. An index that is further behind begins again.
const CHANGES_KEPT: u64 = 1 << 16;
/// The texts of one step: a millisecond, and 10 with the worst texts.
pub(super) const STEP_BYTES: u64 = 128 << 10;
/// Names that are kept in memory.
const NAMES_MAX: usize = 10_000;
/// Each page is read once.
const CACHE_KIB: u32 = 256;

#[derive(Debug)]
pub(super) struct IndexSource {
    conn: Connection,
    /// The first account of the name of each, and whether it is a room.
    names: HashMap<AccountId, (u64, bool)>,
    pub feed: SharedQueue,
    /// The state has the tables of format 2, for changes and files.
    has_changes: bool,
}

impl IndexSource {
    pub fn open(state: &Path, feed: SharedQueue) -> Result<Self, StorageError> {
        let conn = db::open_reader(state)?;
        conn.execute_batch(&format!("PRAGMA cache_size = -{CACHE_KIB}"))?;
        Ok(Self { conn, names: HashMap::default(), feed, has_changes: false })
    }

    /// Runs `read` on the state as it is at one moment.
    pub fn at_once<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T, StorageError>) -> Result<T, StorageError> {
        db::execute(&self.conn, "BEGIN", [])?;
        let sql = "SELECT 1 FROM sqlite_schema WHERE name = 'changes'";
        self.has_changes = self.has_changes || self.conn.prepare_cached(sql)?.exists([])?;
        let done = read(self);
        db::execute(&self.conn, "COMMIT", [])?;
        done
    }

    /// The index of the last entry.
    pub fn applied(&self) -> Result<u64, StorageError> {
        Ok(schema::position(&self.conn, None)?.0.0)
    }

    pub fn last_change(&self) -> Result<u64, StorageError> {
        if self.has_changes { last_change(&self.conn) } else { Ok(0) }
    }

    pub fn changes(&self, after: u64, limit: usize) -> Result<Vec<[u64; 2]>, StorageError> {
        if self.has_changes { changes(&self.conn, after, limit) } else { Ok(Vec::new()) }
    }

    /// The next messages after one, from the feed if it has them. With whether there may be more.
    pub fn newest(&mut self, after: u64) -> Result<(Vec<Indexable>, bool), StorageError> {
        let Some(fed) = self.feed.lock().take(after, STEP_BYTES) else {
            // The feed may go on where the file ends.
            let stored = self.stored(after, u64::MAX)?;
            let more = !stored.is_empty();
            return Ok((stored, more));
        };
        let more = fed.iter().map(Indexable::bytes).sum::<u64>() >= STEP_BYTES;
        Ok((fed, more))
    }

    /// The next messages in the file after one, up to another.
    pub fn stored(&mut self, after: u64, upto: u64) -> Result<Vec<Indexable>, StorageError> {
        let (mut messages, mut bytes) = (Vec::new(), 0);
        {
            let sql = format!("SELECT {MESSAGE} FROM messages WHERE id > ?1 AND id <= ?2 ORDER BY id");
            let mut statement = self.conn.prepare_cached(&sql)?;
            let mut found = statement.query([Num(after), Num::bound(upto)])?;
            while bytes < STEP_BYTES
                && let Some(row) = found.next()?
            {
                let message = rows::message(row)?;
                bytes += size_of::<Indexable>() as u64 + message.text_bytes();
                messages.push(message);
            }
        }
        self.complete(messages)
    }

    /// A message, if the file has it.
    pub fn one(&mut self, id: MessageId) -> Result<Option<Indexable>, StorageError> {
        let message = rows::message_by_id(&self.conn, id)?;
        Ok(self.complete(message.into_iter().collect())?.pop())
    }

    /// Whether the file has all messages up to this one that there are. No id is smaller than the index of its entry.
    pub fn reaches(&self, id: u64) -> Result<bool, StorageError> {
        Ok(self.applied()? >= id
            || self.conn.prepare_cached("SELECT 1 FROM messages WHERE id >= ?1")?.exists([Num(id)])?)
    }

    /// They are sorted.
    fn complete(&mut self, messages: Vec<rows::MessageRow>) -> Result<Vec<Indexable>, StorageError> {
        let (Some(first), Some(last)) = (messages.first(), messages.last()) else { return Ok(Vec::new()) };
        let mut files = self.files(first.id, last.id)?;
        let said = |rows::MessageRow { id, from, to, text, .. }| {
            let ((sender, _), (recipient, is_room)) = (self.name(from)?, self.name(to)?);
            let (file, to) = (files.remove(&id.0).map(|file| file.name), (to, (!is_room).then_some(recipient)));
            Ok(Indexable { id, text, file, from: (from, sender), to })
        };
        messages.into_iter().map(said).collect()
    }

    /// The files of the messages from `first` to `last`.
    fn files(&self, first: MessageId, last: MessageId) -> Result<HashMap<u64, File>, StorageError> {
        if !self.has_changes {
            return Ok(HashMap::default());
        }
        let (which, ids) = ("WHERE message BETWEEN ?1 AND ?2 AND kind = 5", [Num(first.0), Num(last.0)]);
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

/// Records for the index that a message has another text, or is gone.
pub(in crate::storage) fn changed(conn: &Connection, id: MessageId) -> Result<(), StorageError> {
    db::execute(conn, "INSERT INTO changes (message) VALUES (?1)", [Num(id.0)])?;
    db::execute(conn, "DELETE FROM changes WHERE n <= last_insert_rowid() - ?1", [Num(CHANGES_KEPT)])
}

/// Its number; 0 if there was none.
pub(in crate::storage) fn last_change(conn: &Connection) -> Result<u64, StorageError> {
    Ok(number(conn, "SELECT max(n) FROM changes", [])?.unwrap_or(0))
}

/// The next changes after one: the number of each, and its message.
pub(in crate::storage) fn changes(conn: &Connection, after: u64, limit: usize) -> Result<Vec<[u64; 2]>, StorageError> {
    let sql = "SELECT n, message FROM changes WHERE n > ?1 ORDER BY n LIMIT ?2";
    numbers(conn, sql, [after, limit as u64].map(Num::bound))
}

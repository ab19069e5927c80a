//! The *memtable*: the index rows (mailbox entries) of the newest messages, kept in memory until there are enough to write them together.
//!
//! Why: these rows have the account as their key. So each message changes pages all over the file, and SQLite writes
//! whole pages: with a thousand busy accounts, a commit of a thousand messages wrote 8 MiB. When 65,536 messages are
//! written at a time, in the order of their keys, many rows share each page. On a machine with 2 cores that is 236,000
//! entries a second instead of 80,000 (`measure storage`, a thousand accounts). Besides, most messages are
//! delivered while they are in the memtable, and never reach the `inbox`.
//!
//! A crash loses nothing: `messages` contains the sender, the recipient, which of them erased the message, and, while
//! the message is recent, whether it is undelivered. So the recent rows are read back from the messages above
//! `filed_to`.
//!
//! # Two generations
//! While `old` is written, in bounded steps with each commit, `new` takes the new rows. The steps follow the order of
//! the keys, up to a durable cursor. For every account this holds:
//!
//! ```text
//! ids in the tables  <  ids in old  <  ids in new
//! ```
//!
//! So a read visits the three one after the other, and no row is ever in two places.

use std::collections::HashMap;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};

use chat::limits::MESSAGE_ID_MAX;
use chat::{AccountId, HistoryPage, IdRange, MessageId};
use plainsong_consensus::Format;
use rusqlite::Connection;

use super::account_cache::AccountCache;
use super::account_rows::{AccountRows, MailboxRow, Undelivered};
use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::tables::pages::{self, ENTRIES_MAX, NameIndex};
use crate::state::tables::rows::{self, FROM_RECIPIENT, FROM_SENDER, MESSAGE, NameId};

/// Limits for how many mailbox entries stay in memory, and how fast they are flushed to the tables.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FlushLimits {
    /// The number of messages whose index rows are collected in memory and then flushed together (a generation): about 12 MB by default.
    pub messages_max: usize,
    /// The minimum number of rows that a commit flushes, if any are due.
    pub rows_min: usize,
    /// The maximum number of entries on one mailbox page.
    pub page_max: usize,
}

impl Default for FlushLimits {
    fn default() -> Self {
        Self { messages_max: 1 << 16, rows_min: 256, page_max: ENTRIES_MAX }
    }
}

/// How many rows are flushed for each new row, so that the old generation is empty before the new one is full.
const ROWS_FLUSHED_PER_ROW: usize = 2;

/// An account id and a message id.
pub(crate) type RowKey = (u64, u64);

#[derive(Debug, Default)]
struct Generation {
    rows: AccountRows,
    messages: usize,
}

/// How far the memtable has been flushed to the tables. It is saved with every commit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct FlushPosition {
    /// The id up to which all messages have their rows in the tables.
    pub to: u64,
    /// The id up to which messages are being flushed. It equals `to` while no flush is in progress.
    pub flushing_to: u64,
    /// The key (account id and message id) up to which the flush in progress has written its rows to the tables.
    pub cursor: RowKey,
}

/// The mailbox entries of the newest messages, which are not in the tables yet.
#[derive(Debug, Default)]
pub(crate) struct Memtable {
    pub pace: FlushLimits,
    flushed: FlushPosition,
    old: Generation,
    new: Generation,
    newest: u64,
    rows_added: usize,
    /// How many rows are due to be flushed. Only whole pages are flushed, so this can be negative, which offsets the next flush.
    rows_due: isize,
}

/// A state's memtable behind a lock, because prefetching threads read it too ([`crate::state::prefetch`]). They hold the lock only
/// for a moment, and never while they read from the disk.
#[derive(Clone, Debug)]
pub(crate) struct SharedMemtable(Arc<RwLock<Memtable>>);

impl SharedMemtable {
    pub fn new(memtable: Memtable) -> Self {
        Self(Arc::new(RwLock::new(memtable)))
    }

    pub fn read(&self) -> RwLockReadGuard<'_, Memtable> {
        self.0.read().expect("no thread panics while it holds this: a panic aborts")
    }

    /// Flushes some rows in the running transaction: enough to keep pace with new messages, and at least `rows_min` if that many are ready.
    /// The lock is not held while they are written.
    pub fn flush(
        &mut self,
        conn: &Connection,
        accounts: &mut AccountCache,
        format: Format,
        rows_min: usize,
    ) -> Result<(), StorageError> {
        self.write().begin_flush(rows_min);
        loop {
            let next = self.write().next_to_flush();
            let Some((account, some)) = next else { return Ok(()) };
            let is_room = accounts.recipient(conn, AccountId(account))?.is_none();
            let index = if is_room { NameIndex::of_rooms(format) } else { NameIndex::Complete };
            pages::add(conn, account, some.iter().map(entry).collect(), index)?;
            for row in &some {
                flush_undelivered(conn, accounts, account, row)?;
            }
        }
    }

    /// Locks the memtable for writing. Only the state's thread does this.
    pub fn write(&mut self) -> RwLockWriteGuard<'_, Memtable> {
        self.0.write().expect("no thread panics while it holds this: a panic aborts")
    }
}

fn ids(range: IdRange) -> RangeInclusive<u64> {
    range.from.0..=range.to.0
}

/// Converts a text's length into the `waiting` value of an undelivered message's row.
fn length(text_bytes: u64) -> Option<NonZeroU32> {
    let bytes = u32::try_from(text_bytes).ok().and_then(NonZeroU32::new);
    assert!(bytes.is_some(), "no text is empty, nor longer than a line, and this has {text_bytes} bytes");
    bytes
}

impl Memtable {
    /// Rebuilds the memtable from the messages whose rows are not flushed yet. Deleted accounts get no rows.
    pub fn load(conn: &Connection, flushed: FlushPosition, pace: FlushLimits) -> Result<Self, StorageError> {
        let mut memtable = Self { pace, flushed, newest: flushed.flushing_to, ..Self::default() };
        let mut known = HashMap::new();
        // Returns whether an account exists, and its name.
        let mut account = |id: AccountId| -> Result<(bool, NameId), StorageError> {
            if let Some(known) = known.get(&id) {
                return Ok(*known);
            }
            let row = rows::known_account(conn, id)?;
            known.insert(id, (row.living, row.name_id));
            Ok((row.living, row.name_id))
        };
        let sql = format!("SELECT {MESSAGE} FROM messages WHERE id > ?1 ORDER BY id");
        let mut statement = conn.prepare_cached(&sql)?;
        let mut found = statement.query([Num(flushed.to)])?;
        let mut before = flushed.to;
        while let Some(row) = found.next()? {
            let message = rows::message(row)?;
            let id = message.id.0;
            let erased = message.erased;
            if id <= before {
                return Err(rows::damaged(format!("message {id} is out of order")));
            }
            before = id;
            let (sender_lives, from) = account(message.from)?;
            let (recipient_lives, to) = account(message.to)?;
            if sender_lives && message.from != message.to && erased & FROM_SENDER == 0 {
                memtable.put(message.from, MailboxRow { id, received: false, other: to, waiting: None });
            }
            if recipient_lives && erased & FROM_RECIPIENT == 0 {
                let waiting = if message.waiting { length(message.text_bytes()) } else { None };
                memtable.put(message.to, MailboxRow { id, received: true, other: from, waiting });
            }
            memtable.record_message(id);
        }
        Ok(memtable)
    }

    /// Returns all rows, each with its account, in no particular order.
    pub fn rows(&self) -> impl Iterator<Item = (u64, &MailboxRow)> {
        self.old.rows.iter().chain(self.new.rows.iter())
    }

    /// Returns how far the memtable has been flushed, including the progress of a flush that is under way.
    pub fn flushed(&self) -> FlushPosition {
        self.flushed
    }

    /// Adds a new direct message to the mailboxes of its recipient, and of its sender if that has one. The caller stores the message itself.
    pub fn add(
        &mut self,
        id: MessageId,
        (from, from_name): (Option<AccountId>, NameId),
        (to, to_name): (AccountId, NameId),
        text_bytes: u64,
    ) {
        assert!(id.0 > self.newest, "message {id} comes after message {}", self.newest);
        if let Some(from) = from.filter(|from| *from != to) {
            self.put(from, MailboxRow { id: id.0, received: false, other: to_name, waiting: None });
        }
        self.put(to, MailboxRow { id: id.0, received: true, other: from_name, waiting: length(text_bytes) });
        self.rows_added += 2;
        self.record_message(id.0);
    }

    /// Adds a new message to a room's mailbox, but not to its sender's. The caller stores the message itself.
    pub fn add_to_room(&mut self, id: MessageId, room: AccountId, from_name: NameId) {
        assert!(id.0 > self.newest, "message {id} comes after message {}", self.newest);
        self.put(room, MailboxRow { id: id.0, received: true, other: from_name, waiting: None });
        self.rows_added += 1;
        self.record_message(id.0);
    }

    fn record_message(&mut self, id: u64) {
        self.newest = self.newest.max(id);
        let generation = if id <= self.flushed.flushing_to { &mut self.old } else { &mut self.new };
        generation.messages += 1;
    }

    fn put(&mut self, AccountId(account): AccountId, row: MailboxRow) {
        let is_old = row.id <= self.flushed.flushing_to;
        if is_old && (account, row.id) <= self.flushed.cursor {
            return;
        }
        let generation = if is_old { &mut self.old } else { &mut self.new };
        generation.rows.insert(account, row);
    }

    /// Returns whether the memtable lists the message among this account's messages.
    pub fn has(&self, account: AccountId, MessageId(id): MessageId) -> bool {
        let generation = if id <= self.flushed.flushing_to { &self.old } else { &self.new };
        generation.rows.has(account.0, id)
    }

    /// Returns the number and size of the account's undelivered messages in the memtable.
    pub fn undelivered_count(&self, account: AccountId) -> Undelivered {
        let old = self.old.rows.undelivered_count(account.0);
        let new = self.new.rows.undelivered_count(account.0);
        Undelivered { messages: old.messages + new.messages, bytes: old.bytes + new.bytes }
    }

    /// Returns the account's undelivered messages in the memtable within `range`, the oldest first.
    pub fn waiting(&self, account: AccountId, range: IdRange) -> impl Iterator<Item = MessageId> + '_ {
        let old = &self.old.rows;
        let new = &self.new.rows;
        let found = old.waiting(account.0, ids(range)).chain(new.waiting(account.0, ids(range)));
        found.map(|row| MessageId(row.id))
    }

    /// Returns up to `limit` of the account's entries, and where to continue if there may be more. Entries descend before an id, or
    /// ascend after one, as `page` says. `with` restricts them to the chat with one name. There is no index by name: the memtable is small
    /// enough to be scanned, and a third row for each message would slow down every send.
    pub fn view(
        &self,
        account: AccountId,
        with: Option<NameId>,
        page: HistoryPage,
        limit: usize,
    ) -> (Vec<pages::MailboxEntry>, Option<HistoryPage>) {
        let ids = match page {
            HistoryPage::After(id) => id.0.saturating_add(1)..=MESSAGE_ID_MAX,
            HistoryPage::Before(id) => 0..=id.0.saturating_sub(1),
        };
        let old = &self.old.rows;
        let new = &self.new.rows;
        let found = old.range(account.0, ids.clone()).chain(new.range(account.0, ids));
        let found = found.filter(|row| with.is_none_or(|name| row.other == name)).map(entry);
        let some: Vec<_> = match page {
            HistoryPage::After(_) => found.take(limit).collect(),
            HistoryPage::Before(_) => found.rev().take(limit).collect(),
        };
        let last = some.last().filter(|_| some.len() == limit).map(|last| MessageId(last.id));
        let next = last.map(|last| match page {
            HistoryPage::After(_) => HistoryPage::After(last),
            HistoryPage::Before(_) => HistoryPage::Before(last),
        });
        (some, next)
    }

    /// Removes a message from an account's mailbox in the memtable. Returns whether it was undelivered, or `None` if it is not there.
    pub fn erase(&mut self, account: AccountId, MessageId(id): MessageId) -> Option<bool> {
        let generation = if id <= self.flushed.flushing_to { &mut self.old } else { &mut self.new };
        Some(generation.rows.remove(account.0, id)?.waiting.is_some())
    }

    /// Records the new text length of an edited message. Returns `false` if the memtable has no row for it.
    pub fn resize(&mut self, account: AccountId, MessageId(id): MessageId, text_bytes: u64) -> bool {
        let generation = if id <= self.flushed.flushing_to { &mut self.old } else { &mut self.new };
        generation.rows.resize(account.0, id, length(text_bytes))
    }

    /// Returns whether rows of messages newer than `after` may already have been flushed to the tables on disk.
    pub fn has_flushed_after(&self, after: MessageId) -> bool {
        after.0 < self.flushed.flushing_to
    }

    /// Marks the account's undelivered messages within `range` as delivered. Returns their ids, which the caller must mark in the table
    /// `messages`, too.
    pub fn deliver(&mut self, account: AccountId, range: IdRange) -> Vec<MessageId> {
        let mut marked = Vec::new();
        for generation in [&mut self.old, &mut self.new] {
            generation.rows.deliver(account.0, ids(range), |id| marked.push(MessageId(id)));
        }
        marked
    }

    /// Removes and returns the entries of an account that is being deleted. They no longer say which messages were undelivered.
    pub fn take(&mut self, account: AccountId) -> Vec<pages::MailboxEntry> {
        let rows = [&mut self.old, &mut self.new].map(|generation| generation.rows.take(account.0));
        rows.iter().flatten().map(entry).collect()
    }

    /// Computes how many rows to flush: enough to keep pace with new rows, and at least `rows_min`. Switches generations if the new one is
    /// full and the old one is empty.
    fn begin_flush(&mut self, rows_min: usize) {
        if self.old.rows.is_empty() && self.new.messages >= self.pace.messages_max {
            self.old = std::mem::take(&mut self.new);
            self.flushed = FlushPosition { flushing_to: self.newest, cursor: (0, 0), ..self.flushed };
        }
        let rows_due = ROWS_FLUSHED_PER_ROW * std::mem::take(&mut self.rows_added);
        self.rows_due = (self.rows_due + rows_due as isize).max(rows_min as isize);
    }

    /// Removes and returns the next rows to flush, all of one account, or `None` if none are due.
    fn next_to_flush(&mut self) -> Option<(u64, Vec<MailboxRow>)> {
        let due = if self.rows_due > 0 { self.old.rows.pop_some(self.pace.page_max) } else { None };
        match &due {
            Some((account, some)) => {
                self.rows_due -= some.len() as isize;
                self.flushed.cursor = (*account, some.last().expect("a batch of rows is never empty").id);
            }
            None => {
                self.rows_due = self.rows_due.min(0);
                if self.old.rows.is_empty() {
                    self.flushed = FlushPosition { to: self.flushed.flushing_to, cursor: (0, 0), ..self.flushed };
                }
            }
        }
        due
    }
}

/// Adds a flushed row to `inbox` and to the account's counters, if its message is undelivered.
fn flush_undelivered(
    conn: &Connection,
    accounts: &mut AccountCache,
    account: u64,
    row: &MailboxRow,
) -> Result<(), StorageError> {
    let Some(bytes) = row.waiting else { return Ok(()) };
    let sql = "INSERT INTO inbox (account, id) VALUES (?1, ?2)";
    db::execute(conn, sql, [Num(account), Num(row.id)])?;
    let living = accounts.by_id(conn, AccountId(account))?.expect("only existing accounts have undelivered messages");
    living.count(|row| {
        row.undelivered += 1;
        row.undelivered_bytes += u64::from(bytes.get());
    });
    Ok(())
}

fn entry(&MailboxRow { id, received, other, .. }: &MailboxRow) -> pages::MailboxEntry {
    pages::MailboxEntry { id, received, other }
}

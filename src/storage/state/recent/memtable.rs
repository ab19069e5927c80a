//! The index rows of the newest messages, kept in memory until there are enough to write them together.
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
use rusqlite::Connection;

use super::account_cache::AccountCache;
use super::account_rows::{AccountRows, Undelivered, ViewRow};
use crate::storage::db;
use crate::storage::error::StorageError;
use crate::storage::number::Num;
use crate::storage::state::tables::pages::{self, ENTRIES_MAX};
use crate::storage::state::tables::rows::{self, FROM_RECIPIENT, FROM_SENDER, MESSAGE, NameId};

/// How much stays recent, and how fast it is filed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FilingPace {
    /// So many messages make a generation: some 12 MB.
    pub messages_max: usize,
    /// At least so many rows are filed with a commit, if there are any.
    pub rows_min: usize,
    /// So many at the most on one page.
    pub page_max: usize,
}

impl Default for FilingPace {
    fn default() -> Self {
        Self { messages_max: 1 << 16, rows_min: 256, page_max: ENTRIES_MAX }
    }
}

/// So many entries of a view are looked up at a time.
const VIEWED_AT_ONCE: usize = 64;

/// For each row that comes, so many are filed: the old generation is gone before the new one is full.
const ROWS_FILED_PER_ROW: usize = 2;

/// An account and a message.
pub(crate) type RowKey = (u64, u64);

#[derive(Debug, Default)]
struct Generation {
    views: AccountRows,
    messages: usize,
}

/// Where filing is: durable with every commit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Filed {
    /// Messages up to here are in the tables.
    pub to: u64,
    /// Those up to here are being filed; equal to `to` between two generations.
    pub filing_to: u64,
    /// Of those, rows up to this key are in the tables.
    pub cursor: RowKey,
}

/// The rows that are not in the tables yet.
#[derive(Debug, Default)]
pub(crate) struct Memtable {
    pub pace: FilingPace,
    filed: Filed,
    old: Generation,
    new: Generation,
    newest: u64,
    rows_added: usize,
    /// Rows to be filed. Whole pages are: what one holds too many is made up for.
    owed: isize,
}

/// The memtable of a state, which prefetching threads read, too ([`crate::storage::state::prefetch`]). They hold it only for a moment, and never
/// while they read from the disk.
#[derive(Clone, Debug)]
pub(crate) struct SharedMemtable(Arc<RwLock<Memtable>>);

impl SharedMemtable {
    pub fn new(memtable: Memtable) -> Self {
        Self(Arc::new(RwLock::new(memtable)))
    }

    pub fn read(&self) -> RwLockReadGuard<'_, Memtable> {
        self.0.read().expect("no thread panics while it holds this: a panic aborts")
    }

    /// Files some rows, in the running transaction. It is not held while they are written.
    pub fn file(
        &mut self,
        conn: &Connection,
        accounts: &mut AccountCache,
        rows_min: usize,
    ) -> Result<(), StorageError> {
        self.write().begin_filing(rows_min);
        loop {
            let next = self.write().next_to_file();
            let Some((account, some)) = next else { return Ok(()) };
            pages::add(conn, account, some.iter().map(entry).collect())?;
            for row in &some {
                file_waiting(conn, accounts, account, row)?;
            }
        }
    }

    /// Only the state's thread changes it.
    pub fn write(&mut self) -> RwLockWriteGuard<'_, Memtable> {
        self.0.write().expect("no thread panics while it holds this: a panic aborts")
    }
}

fn ids(range: IdRange) -> RangeInclusive<u64> {
    range.from.0..=range.to.0
}

/// For a message that waits.
fn length(text_bytes: u64) -> Option<NonZeroU32> {
    let bytes = u32::try_from(text_bytes).ok().and_then(NonZeroU32::new);
    assert!(bytes.is_some(), "no text is empty, nor longer than a line, and this has {text_bytes} bytes");
    bytes
}

impl Memtable {
    /// Reads back what is not filed. Accounts that are gone have nothing here.
    pub fn load(conn: &Connection, filed: Filed, pace: FilingPace) -> Result<Self, StorageError> {
        let mut memtable = Self { pace, filed, newest: filed.filing_to, ..Self::default() };
        let mut known = HashMap::new();
        // Whether it lives, and its name.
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
        let mut found = statement.query([Num(filed.to)])?;
        let mut before = filed.to;
        while let Some(row) = found.next()? {
            let message = rows::message(row)?;
            let (id, erased) = (message.id.0, message.erased);
            if id <= before {
                return Err(rows::damaged(format!("message {id} is out of order")));
            }
            before = id;
            let ((sender_lives, from), (recipient_lives, to)) = (account(message.from)?, account(message.to)?);
            if sender_lives && message.from != message.to && erased & FROM_SENDER == 0 {
                memtable.put(message.from, ViewRow { id, received: false, other: to, waiting: None });
            }
            if recipient_lives && erased & FROM_RECIPIENT == 0 {
                let waiting = if message.waiting { length(message.text_bytes()) } else { None };
                memtable.put(message.to, ViewRow { id, received: true, other: from, waiting });
            }
            memtable.seen(id);
        }
        Ok(memtable)
    }

    /// All rows, each with its account, in no order.
    pub fn rows(&self) -> impl Iterator<Item = (u64, &ViewRow)> {
        self.old.views.iter().chain(self.new.views.iter())
    }

    /// Where filing is.
    pub fn filed(&self) -> Filed {
        self.filed
    }

    /// A new message, already in the file.
    pub fn add(
        &mut self,
        id: MessageId,
        (from, from_name): (AccountId, NameId),
        (to, to_name): (AccountId, NameId),
        text_bytes: u64,
    ) {
        assert!(id.0 > self.newest, "message {id} comes after message {}", self.newest);
        if from != to {
            self.put(from, ViewRow { id: id.0, received: false, other: to_name, waiting: None });
        }
        self.put(to, ViewRow { id: id.0, received: true, other: from_name, waiting: length(text_bytes) });
        self.rows_added += 2;
        self.seen(id.0);
    }

    /// A new message in a room, already in the file: in no view of its sender.
    pub fn add_to_room(&mut self, id: MessageId, room: AccountId, from_name: NameId) {
        assert!(id.0 > self.newest, "message {id} comes after message {}", self.newest);
        self.put(room, ViewRow { id: id.0, received: true, other: from_name, waiting: None });
        self.rows_added += 1;
        self.seen(id.0);
    }

    fn seen(&mut self, id: u64) {
        self.newest = self.newest.max(id);
        let generation = if id <= self.filed.filing_to { &mut self.old } else { &mut self.new };
        generation.messages += 1;
    }

    fn put(&mut self, AccountId(account): AccountId, row: ViewRow) {
        let is_old = row.id <= self.filed.filing_to;
        if is_old && (account, row.id) <= self.filed.cursor {
            return;
        }
        let generation = if is_old { &mut self.old } else { &mut self.new };
        generation.views.insert(account, row);
    }

    /// Whether the message stands in that account's view, and is not in the tables yet.
    pub fn has(&self, account: AccountId, MessageId(id): MessageId) -> bool {
        let generation = if id <= self.filed.filing_to { &self.old } else { &self.new };
        generation.views.has(account.0, id)
    }

    /// How much of the account waits here.
    pub fn waiting_count(&self, account: AccountId) -> Undelivered {
        let (old, new) = (self.old.views.waiting_count(account.0), self.new.views.waiting_count(account.0));
        Undelivered { messages: old.messages + new.messages, bytes: old.bytes + new.bytes }
    }

    /// The messages of the range that wait here, oldest first.
    pub fn waiting(&self, account: AccountId, range: IdRange) -> impl Iterator<Item = MessageId> + '_ {
        let (old, new) = (&self.old.views, &self.new.views);
        let found = old.waiting(account.0, ids(range)).chain(new.waiting(account.0, ids(range)));
        found.map(|row| MessageId(row.id))
    }

    /// Some of the account's view that is not in the tables yet: downwards before an id, or upwards after one, with one name
    /// or with all. And the page that follows, if there can be more. There is no index by name here: a generation is small
    /// enough to be searched, and a third row for each message would cost every send.
    pub fn view(
        &self,
        account: AccountId,
        with: Option<NameId>,
        page: HistoryPage,
    ) -> (Vec<pages::PageItem>, Option<HistoryPage>) {
        let ids = match page {
            HistoryPage::After(id) => id.0.saturating_add(1)..=MESSAGE_ID_MAX,
            HistoryPage::Before(id) => 0..=id.0.saturating_sub(1),
        };
        let (old, new) = (&self.old.views, &self.new.views);
        let found = old.range(account.0, ids.clone()).chain(new.range(account.0, ids));
        let found = found.filter(|row| with.is_none_or(|name| row.other == name)).map(entry);
        let some: Vec<_> = match page {
            HistoryPage::After(_) => found.take(VIEWED_AT_ONCE).collect(),
            HistoryPage::Before(_) => found.rev().take(VIEWED_AT_ONCE).collect(),
        };
        let last = some.last().filter(|_| some.len() == VIEWED_AT_ONCE).map(|last| MessageId(last.id));
        let next = last.map(|last| match page {
            HistoryPage::After(_) => HistoryPage::After(last),
            HistoryPage::Before(_) => HistoryPage::Before(last),
        });
        (some, next)
    }

    /// Takes a message out of a view, if it is not in the tables yet. Gives whether it waited there.
    pub fn erase(&mut self, account: AccountId, MessageId(id): MessageId) -> Option<bool> {
        let generation = if id <= self.filed.filing_to { &mut self.old } else { &mut self.new };
        Some(generation.views.remove(account.0, id)?.waiting.is_some())
    }

    /// The message has a text of another length. `false`: its rows are in the tables.
    pub fn resize(&mut self, account: AccountId, MessageId(id): MessageId, text_bytes: u64) -> bool {
        let generation = if id <= self.filed.filing_to { &mut self.old } else { &mut self.new };
        generation.views.resize(account.0, id, length(text_bytes))
    }

    /// Whether the tables can hold rows of messages after this one.
    pub fn has_filed(&self, after: MessageId) -> bool {
        after.0 < self.filed.filing_to
    }

    /// Marks what waits here in the range. Returns it, to be marked in the file, too.
    pub fn deliver(&mut self, account: AccountId, range: IdRange) -> Vec<MessageId> {
        let mut marked = Vec::new();
        for generation in [&mut self.old, &mut self.new] {
            generation.views.deliver(account.0, ids(range), |id| marked.push(MessageId(id)));
        }
        marked
    }

    /// Takes out the view of an account that goes; what waited does not wait any more.
    pub fn take(&mut self, account: AccountId) -> Vec<pages::PageItem> {
        let rows = [&mut self.old, &mut self.new].map(|generation| generation.views.take(account.0));
        rows.iter().flatten().map(entry).collect()
    }

    /// As many rows are to be filed as keep pace with what comes, and at least `rows_min`.
    fn begin_filing(&mut self, rows_min: usize) {
        if self.old.views.is_empty() && self.new.messages >= self.pace.messages_max {
            self.old = std::mem::take(&mut self.new);
            self.filed = Filed { filing_to: self.newest, cursor: (0, 0), ..self.filed };
        }
        let owed = ROWS_FILED_PER_ROW * std::mem::take(&mut self.rows_added);
        self.owed = (self.owed + owed as isize).max(rows_min as isize);
    }

    /// The next rows of one account to be filed, if any are due.
    fn next_to_file(&mut self) -> Option<(u64, Vec<ViewRow>)> {
        let due = if self.owed > 0 { self.old.views.pop_some(self.pace.page_max) } else { None };
        match &due {
            Some((account, some)) => {
                self.owed -= some.len() as isize;
                self.filed.cursor = (*account, some.last().expect("some rows are at least one").id);
            }
            None => {
                self.owed = self.owed.min(0);
                if self.old.views.is_empty() {
                    self.filed = Filed { to: self.filed.filing_to, cursor: (0, 0), ..self.filed };
                }
            }
        }
        due
    }
}

/// Files that a message waits, if it does.
fn file_waiting(
    conn: &Connection,
    accounts: &mut AccountCache,
    account: u64,
    row: &ViewRow,
) -> Result<(), StorageError> {
    let Some(bytes) = row.waiting else { return Ok(()) };
    let sql = "INSERT INTO inbox (account, id) VALUES (?1, ?2)";
    db::execute(conn, sql, [Num(account), Num(row.id)])?;
    let living = accounts.by_id(conn, AccountId(account))?.expect("what waits here waits for the living");
    living.count(|row| {
        row.undelivered += 1;
        row.undelivered_bytes += u64::from(bytes.get());
    });
    Ok(())
}

fn entry(&ViewRow { id, received, other, .. }: &ViewRow) -> pages::PageItem {
    pages::PageItem { id, received, other }
}

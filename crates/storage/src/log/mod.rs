//! The replay log in `log.db`: this replica's source of truth.
//!
//! # Promises
//! - [`LogStore::write`] returns after one transaction with one fsync, which applies all its batches in order. After an
//!   error, none of them is applied, and the store can be used again: [`StorageError::Full`] may be retried with the
//!   same batches; any other error ends the process.
//! - Entries are contiguous from the *base*, and their terms never decrease. A batch that would break this is a bug of
//!   the caller: it panics with the numbers before anything is stored.
//! - Every row is checked against its crc when it is read. A bad one is refused by its index, never skipped or
//!   truncated.
//! - The log is readable as text: it contains commands as their lines.
//! - Compacted entries are deleted in small steps, with other writes or between them (see `base`). Entries that name
//!   voters are kept.
//!
//! The core decides when to compact or truncate.
//!
//! SQLite (WAL, `synchronous=FULL`) needs exactly one fsync a commit. [`LogStore::reserve`] makes each of them cheaper. A
//! checkpoint, which copies the write-ahead log into the file, takes three more. Under load, [`LogStore::checkpoint_if_due`] runs it between
//! two commits. Otherwise a commit runs it when the write-ahead log is full.

mod base;
mod check;
mod meta;
mod read_lock;
mod reader;
mod recover;
mod rewrite;
mod rows;
mod salvage;
#[cfg(test)]
mod tests;
mod views;

use std::ops::Range;
use std::path::Path;

use plainsong_consensus::{Base, Batch, Body, Entry, Format, Index, Member, Run, Term};
use plainsong_replica::machine::body::BodyKind;
use plainsong_replica::replica::forgetting::schedule::{FOUNDING_ENTRIES, founding_time};
use rusqlite::{Connection, TransactionBehavior, params};

use crate::db;
use crate::error::StorageError;
use crate::number::{Bits, Num, number, numbers};
use read_lock::ReadLock;

pub(super) use base::{assign_new_incarnation, reset_to_snapshot};
pub(super) use check::Checker;
pub(super) use meta::FILE;
pub(super) use reader::SnapshotLogInfo;
pub use reader::{LogOwner, LogReader, ScrubProgress};
pub(super) use recover::{open, peek, random_incarnation};
pub(super) use rewrite::cut_and_rewrite;
#[doc(hidden)]
pub use rows::LogRow;
pub(super) use salvage::Salvage;

/// The bytes of entries between two checkpoints. Each distance is drawn at random, because all replicas append the same entries, and with
/// equal distances they would all wait for their disks at the same moment.
const CHECKPOINT_BYTES: Range<usize> = 1_000_000..2_500_000;

/// The only writer of `log.db`.
#[derive(Debug)]
pub struct LogStore {
    conn: Connection,
    /// The log's metadata and bounds as of the last commit.
    head: Head,
    read_lock: ReadLock,
    /// How many more bytes of entries can be written before a checkpoint is due.
    bytes_until_checkpoint: usize,
}

/// The log's metadata and bounds, cached so that they need no read.
#[derive(Clone, Debug)]
struct Head {
    meta: meta::Meta,
    tail: Tail,
    base: Base,
    /// The index up to which compacted rows are deleted, except those that name voters. It never exceeds the base.
    swept: Index,
}

/// The last entry, kept so that each append is checked against it without a read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Tail {
    last: Index,
    term: Term,
}

impl Tail {
    /// Returns the tail of a log that has no entries after its base.
    fn at(base: &Base) -> Self {
        Self { last: base.index, term: base.term }
    }
}

impl LogStore {
    fn new(conn: Connection, head: Head) -> Self {
        Self { conn, head, read_lock: ReadLock::default(), bytes_until_checkpoint: fastrand::usize(CHECKPOINT_BYTES) }
    }

    /// Preallocates 5 MiB for the write-ahead log, which makes later fsyncs cheaper. A failure is harmless.
    pub fn reserve(&mut self) -> std::io::Result<()> {
        self.conn.path().map_or(Ok(()), |file| db::reserve(Path::new(file)))
    }

    /// Makes the batches durable with one transaction and one fsync, or does nothing if all are empty. After an error, none of them is in
    /// the file.
    pub fn write(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        if batches.iter().all(is_empty) {
            return Ok(());
        }
        db::execute(&self.conn, "BEGIN IMMEDIATE", [])?;
        let bytes = batches.iter().flat_map(|batch| &batch.append).map(Entry::size).sum();
        let written = self.fill(batches).and_then(|head| {
            // Rows that are swept change pages, too.
            self.read_lock.before_commit(&self.conn, if self.needs_sweep() { usize::MAX } else { bytes })?;
            db::execute(&self.conn, "COMMIT", [])?;
            Ok(head)
        });
        match written {
            Ok(head) => {
                self.head = head;
                self.bytes_until_checkpoint = self.bytes_until_checkpoint.saturating_sub(bytes);
                Ok(())
            }
            Err(error) => {
                self.read_lock.release(&self.conn)?;
                // After some errors (a full disk) SQLite has done it already.
                if !self.conn.is_autocommit() {
                    self.conn.execute_batch("ROLLBACK")?;
                }
                Err(error)
            }
        }
    }

    /// Copies the write-ahead log into the file if enough entries have been written since the last time. Call it after a write has been
    /// reported, so that its entries are applied and answered meanwhile. An error must end the process.
    pub fn checkpoint_if_due(&mut self) -> Result<(), StorageError> {
        if self.bytes_until_checkpoint > 0 {
            return Ok(());
        }
        self.bytes_until_checkpoint = fastrand::usize(CHECKPOINT_BYTES);
        self.read_lock.release(&self.conn)?;
        db::checkpoint(&self.conn)
    }

    /// Writes the batches in the open transaction. Returns the `Head` that is valid once the transaction commits.
    fn fill(&self, batches: &[Batch]) -> Result<Head, StorageError> {
        let conn = &self.conn;
        let Head { mut meta, mut tail, mut base, mut swept } = self.head.clone();
        for batch in batches {
            meta.hard_state = batch.hard_state.unwrap_or(meta.hard_state);
            meta.founding = batch.founding.unwrap_or(meta.founding);
            meta.cluster_id = batch.cluster.or(meta.cluster_id);
            if let Some(views) = &batch.views {
                views::save(conn, views)?;
            }
            if let Some(from) = batch.truncate_from {
                tail = truncate(conn, &base, tail, from)?;
            }
            for entry in &batch.append {
                tail = follow(conn, tail, entry)?;
            }
            rows::insert(conn, &batch.append)?;
            if let Some(mark) = batch.cut {
                base = base::cut(conn, &mut meta, &base, mark)?;
            }
            for &(peer, run) in &batch.peer_runs {
                remember_run(conn, peer, run)?;
            }
        }
        if swept < base.index {
            let appended = batches.iter().map(|batch| batch.append.len() as u64).sum::<u64>();
            swept = base::sweep(conn, swept, base.index, (2 * appended).max(base::SWEEP_ROWS))?;
        }
        if meta != self.head.meta {
            meta::save(conn, &meta)?;
        }
        Ok(Head { meta, tail, base, swept })
    }

    /// Deletes some compacted rows from the file, in a transaction of its own. Call it when there is nothing to write. Returns whether more
    /// rows are left to delete.
    pub fn sweep(&mut self) -> Result<bool, StorageError> {
        if self.needs_sweep() {
            self.read_lock.release(&self.conn)?;
            let tx = self.conn.transaction_with_behavior(TransactionBehavior::Immediate)?;
            let swept = base::sweep(&tx, self.head.swept, self.head.base.index, base::SWEEP_ROWS)?;
            tx.commit()?;
            self.head.swept = swept;
        }
        Ok(self.needs_sweep())
    }

    /// Returns whether compacted rows are still waiting to be deleted from the file.
    pub fn needs_sweep(&self) -> bool {
        self.head.swept < self.head.base.index
    }

    /// Reads the entries `from..=to`: as many as fit in `bytes_max` (by [`Entry::size`]), and at least one. Stops at the end of the log.
    /// The result is empty if `from` has been compacted.
    pub fn read(&self, from: Index, to: Index, bytes_max: usize) -> Result<Vec<Entry>, StorageError> {
        let from = from.max(Index(1));
        let to = to.min(self.head.tail.last);
        if from <= self.head.base.index {
            return Ok(Vec::new());
        }
        let entries = rows::page(&self.conn, from, to, bytes_max)?;
        if entries.is_empty() && from <= to {
            return Err(StorageError::Damaged { index: from, what: "it is missing" });
        }
        Ok(entries)
    }

    /// Returns the newest log format version that an entry after `index` enables, or 0 if none does. It scans all those
    /// entries.
    pub(super) fn newest_format_after(&self, index: Index) -> Result<Format, StorageError> {
        let sql = "SELECT idx FROM entries WHERE idx > ?1 AND kind IN (?2, ?3)";
        let kinds = params![Num(index.0), BodyKind::Allow as u8, BodyKind::Founding as u8];
        let mut newest = Format(0);
        for [index] in numbers(&self.conn, sql, kinds)? {
            let entry = rows::page(&self.conn, Index(index), Index(index), 0)?.pop();
            newest = newest.max(entry.and_then(|entry| entry.body.allows()).unwrap_or_default());
        }
        Ok(newest)
    }

    /// Returns when the cluster was founded, in Unix milliseconds, or `None` if the log does not show that.
    pub fn founded_at(&self) -> Result<Option<u64>, StorageError> {
        Ok(founding_time(&self.read(Index(1), FOUNDING_ENTRIES, usize::MAX)?))
    }

    /// Returns the index of the log's last entry.
    pub fn last(&self) -> Index {
        self.head.tail.last
    }
}

fn is_empty(batch: &Batch) -> bool {
    let Batch { ticket: _, hard_state, founding, cluster, views, truncate_from, append, cut, peer_runs } = batch;
    let changes_metadata = hard_state.is_some() || founding.is_some() || cluster.is_some() || views.is_some();
    !changes_metadata && truncate_from.is_none() && append.is_empty() && cut.is_none() && peer_runs.is_empty()
}

/// Asserts that `entry` follows `tail`, updates the tables `terms` and `memberships` for it, and returns the new tail.
fn follow(conn: &Connection, tail: Tail, entry: &Entry) -> Result<Tail, StorageError> {
    assert!(
        entry.index == tail.last.next() && entry.term >= tail.term,
        "the log ends at entry {} (term {}); entry {} (term {}) does not follow it",
        tail.last,
        tail.term,
        entry.index,
        entry.term
    );
    if tail.last == Index(0) || entry.term > tail.term {
        let sql = "INSERT INTO terms (term, first_idx) VALUES (?1, ?2)";
        db::execute(conn, sql, params![Num(entry.term.0), Num(entry.index.0)])?;
    }
    match entry.body {
        Body::Founding(_) | Body::Membership(_) => {
            let sql = "INSERT INTO memberships (idx) VALUES (?1)";
            db::execute(conn, sql, params![Num(entry.index.0)])?;
        }
        Body::Noop | Body::Command(_) | Body::Allow(_) => {}
    }
    Ok(Tail { last: entry.index, term: entry.term })
}

fn truncate(conn: &Connection, base: &Base, tail: Tail, from: Index) -> Result<Tail, StorageError> {
    assert!(from > base.index, "cannot truncate from entry {from}: the log begins after entry {}", base.index);
    if from > tail.last {
        return Ok(tail);
    }
    for sql in [
        "DELETE FROM entries WHERE idx >= ?1",
        "DELETE FROM terms WHERE first_idx >= ?1",
        "DELETE FROM memberships WHERE idx >= ?1",
    ] {
        db::execute(conn, sql, [Num(from.0)])?;
    }
    if from == base.index.next() && base.index > Index(0) {
        return Ok(Tail::at(base));
    }
    let Some(term) = number(conn, "SELECT term FROM terms ORDER BY term DESC LIMIT 1", [])?.map(Term) else {
        return Ok(Tail::default());
    };
    let last = from.prev();
    match rows::page(conn, last, last, 0)?.pop() {
        Some(entry) if entry.term == term => Ok(Tail { last, term }),
        Some(_) => Err(StorageError::corrupt(meta::FILE, "the list of terms does not match the entries")),
        None => Err(StorageError::Damaged { index: last, what: "it is missing" }),
    }
}

/// Records the newest known run of a peer. An older run changes nothing.
fn remember_run(conn: &Connection, peer: Member, run: Run) -> Result<(), StorageError> {
    let sql = "INSERT INTO peer_runs (replica, incarnation, boot, nonce) VALUES (?1, ?2, ?3, ?4)
               ON CONFLICT DO UPDATE SET boot = excluded.boot, nonce = excluded.nonce WHERE excluded.boot > boot";
    db::execute(conn, sql, params![peer.id.0, Bits(peer.incarnation.0), Num(run.boot.0), run.nonce])
}

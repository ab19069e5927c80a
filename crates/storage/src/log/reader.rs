//! Reads the log of a running or stopped replica, for `plainsong log`, `verify` and the scrubber.
//!
//! Every call sees the log at one moment, and then releases it, so that no reader delays the writer's checkpoints.
//! *Price:* the log may be truncated between two calls.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use plainsong_consensus::{
    Base, Body, Boot, ClusterId, Entry, Founding, FoundingState, HardState, Index, Member, Recovered, Term,
};
use rusqlite::Connection;

use super::check::Checker;
use super::{meta, recover, rows};
use crate::db;
use crate::error::StorageError;
use crate::number::{Num, number};

/// The bytes of entries after which a step of a scrub ends.
const SCRUB_BYTES: usize = 4 << 20;
/// How many entries are checked between two reports of progress.
const ENTRIES_PER_REPORT: u64 = 1 << 12;

/// A read-only view of a replica's log.
#[derive(Debug)]
pub struct LogReader {
    conn: Connection,
    /// The path of the file that was opened, and its inode number.
    file: (PathBuf, Option<u64>),
}

/// The replica and cluster that a log file belongs to, with that replica's term and vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogOwner {
    /// The replica that writes the log.
    pub member: Member,
    /// The cluster's name in the configuration.
    pub cluster: String,
    /// How often the replica has started with this log.
    pub boot: Boot,
    /// The current term, and the vote cast in it.
    pub hard_state: HardState,
}

/// The result of one step of a scrub, the background check of the log's entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScrubProgress {
    /// How many entries were checked.
    pub rows: u64,
    /// The next entry to check; `None` at the end of the log.
    pub next: Option<Index>,
}

/// What a snapshot must carry from the log, so that the replica that installs it can continue the log after it.
#[derive(Debug)]
pub(crate) struct SnapshotLogInfo {
    /// The last entry that the snapshot includes.
    pub base: Base,
    /// The entries that name voters: the one that created the cluster, and the membership in force at `base`.
    pub named: Vec<Entry>,
    /// The cluster's id if it differs from the one in the log's first entry, because the cluster was created again.
    pub cluster: Option<ClusterId>,
}

impl LogReader {
    /// Opens the log in the data directory `dir` for reading. It changes nothing, and takes no lock that a writer waits
    /// for.
    pub fn open(dir: &Path) -> Result<Self, StorageError> {
        let path = dir.join(meta::FILE);
        let inode = inode(&path);
        let conn = db::open_reader(&path).map_err(|error| error.in_file(meta::FILE))?;
        let reader = Self { conn, file: (path, inode) };
        reader.owner()?;
        Ok(reader)
    }

    /// Opens the log again if its file was replaced, as the `forget` command does. This reader would see no new entries
    /// in the old file.
    pub fn reopen_if_replaced(&mut self) -> Result<(), StorageError> {
        let (path, opened) = &self.file;
        if let Some(dir) = path.parent().filter(|_| inode(path).is_some_and(|now| Some(now) != *opened)) {
            *self = Self::open(dir)?;
        }
        Ok(())
    }

    /// The row takes several queries. Without a transaction, a commit between them would look like damage.
    fn meta(&self) -> Result<Option<meta::Meta>, StorageError> {
        let moment = self.conn.unchecked_transaction()?;
        meta::load(&moment).map_err(|error| error.in_file(meta::FILE))
    }

    /// Reads the owner of the log, with its term and vote.
    pub fn owner(&self) -> Result<LogOwner, StorageError> {
        let meta = self.meta()?.ok_or_else(|| StorageError::corrupt(meta::FILE, "it has no tables"))?;
        Ok(LogOwner { member: meta.me(), cluster: meta.cluster, boot: meta.boot, hard_state: meta.hard_state })
    }

    /// Returns the id of the log's cluster, or `None` before the cluster is created.
    pub fn cluster(&self) -> Result<Option<ClusterId>, StorageError> {
        let replaced = self.meta()?.and_then(|meta| meta.cluster_id);
        // Compaction never removes the founding record.
        Ok(replaced.or(self.original_cluster_id()?))
    }

    /// Returns the cluster id in the log's first entry, or `None` if there is none. A cluster that was created again
    /// from a surviving replica has a new id, but keeps that entry.
    pub(crate) fn original_cluster_id(&self) -> Result<Option<ClusterId>, StorageError> {
        Ok(self.founding()?.map(|record| record.cluster))
    }

    /// Returns the record with which the cluster was created, or `None` before that.
    pub fn founding(&self) -> Result<Option<Founding>, StorageError> {
        let first = rows::page(&self.conn, Index(1), Index(1), 0).map_err(|error| error.in_file(meta::FILE))?.pop();
        Ok(first.and_then(|entry| match entry.body {
            Body::Founding(record) => Some(record),
            Body::Noop | Body::Command(_) | Body::Membership(_) | Body::Allow(_) => None,
        }))
    }

    /// Returns the index of the first entry that is not compacted: 1 before any compaction.
    pub fn first(&self) -> Result<Index, StorageError> {
        Ok(self.base()?.index.next())
    }

    /// Returns the index of the log's current last entry.
    pub fn last(&self) -> Result<Index, StorageError> {
        last(&self.conn).map_err(|error| error.in_file(meta::FILE))
    }

    /// Returns the base, the last compacted entry. All its fields are zero if the log was never compacted.
    pub fn base(&self) -> Result<Base, StorageError> {
        meta::load_base(&self.conn).map_err(|error| error.in_file(meta::FILE))
    }

    /// Reads the existing entries in `from..=to`: as many as fit in `bytes_max`, and at least one if there is any. Compacted entries are
    /// skipped, so the result can begin after `from`.
    pub fn read(&self, from: Index, to: Index, bytes_max: usize) -> Result<Vec<Entry>, StorageError> {
        self.in_read_transaction(|conn, base| rows::page(conn, from.max(base.next()), to, bytes_max))
    }

    /// Returns whether the log has, or has begun after, an entry with this index, term and time. It is `None` if the log is compacted
    /// beyond it. The time counts too, because two restores of one backup begin the same term.
    pub fn has(&self, index: Index, term: Term, time: u64) -> Result<Option<bool>, StorageError> {
        if let Some(entry) = self.read(index, index, 0)?.first() {
            return Ok(Some((entry.term, entry.time) == (term, time)));
        }
        let base = self.base()?;
        Ok((index >= base.index).then(|| (base.index, base.term, base.time) == (index, term, time)))
    }

    /// Returns the last entry up to `upto` whose time is at most `time`, in Unix milliseconds. Times go backwards where a clock was
    /// corrected, so entries before the result may have later times.
    pub fn last_at(&self, time: u64, upto: Index) -> Result<Option<Index>, StorageError> {
        let sql = "SELECT idx FROM entries WHERE idx > ?1 AND idx <= ?2 AND time <= ?3 ORDER BY idx DESC LIMIT 1";
        self.in_read_transaction(|conn, base| Ok(number(conn, sql, [base.0, upto.0, time].map(Num::bound))?.map(Index)))
    }

    /// Returns the index up to which the log may be compacted, at most `upto`, or `None` if that would remove fewer than `at_least`
    /// entries. With an `age`, only entries that are at least that much older than the newest entry are removed.
    pub fn surplus(&self, upto: Index, age: Option<Duration>, at_least: u64) -> Result<Option<Index>, StorageError> {
        self.in_read_transaction(|conn, base| {
            let upto = upto.min(last(conn)?);
            let found = age.map_or(Ok(upto), |age| last_older(conn, age, base, upto))?;
            Ok((found.0 >= base.0 + at_least.max(1)).then_some(found))
        })
    }

    /// Runs `read` on the log as it is at one moment, with the index of its base.
    fn in_read_transaction<T>(
        &self,
        read: impl FnOnce(&Connection, Index) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let moment = self.conn.unchecked_transaction()?;
        meta::load_base(&moment).and_then(|base| read(&moment, base.index)).map_err(|error| error.in_file(meta::FILE))
    }

    /// Returns what a snapshot of the state after entry `at` needs from the log, or `None` if the log is compacted past that entry.
    /// `digest` is the digest of that state.
    pub(crate) fn snapshot_log_info(&self, at: Index, digest: u64) -> Result<Option<SnapshotLogInfo>, StorageError> {
        let moment = self.conn.unchecked_transaction()?;
        let cluster = meta::load(&moment)?.and_then(|meta| meta.cluster_id);
        let kept = meta::load_base(&moment)?;
        let base = if kept.index == at {
            Base { digest, ..kept }
        } else if kept.index < at {
            rows::base_at(&moment, at, digest)?
        } else {
            return Ok(None);
        };
        let named = rows::naming_voters(&moment, at)?;
        Ok(Some(SnapshotLogInfo { base, named, cluster }))
    }

    /// Checks that the tables `terms` and `memberships` agree with the log entries up to `last`, which `seen` has
    /// recorded.
    pub(crate) fn check_index_tables(&self, seen: &Checker, last: Index) -> Result<(), StorageError> {
        seen.check_index_tables(&self.conn, last)
    }

    /// Checks up to `rows_max` entries, starting at `from`: their crcs, that none is missing, and that terms never decrease. It checks fewer
    /// if they are long.
    pub fn scrub(&self, from: Index, rows_max: u64) -> Result<ScrubProgress, StorageError> {
        self.in_read_transaction(|conn, base| {
            let from = from.max(base.next());
            let last = last(conn)?;
            let to = Index(from.0.saturating_add(rows_max.max(1) - 1)).min(last);
            let mut end = None;
            let mut bytes = 0;
            // It starts one entry early, so that steps overlap and no pair goes unseen.
            let after = rows::visit(conn, from.prev().max(base.next()), to, |entry| {
                bytes += if entry.index < from { 0 } else { entry.size() };
                end = Some(entry);
                bytes < SCRUB_BYTES
            })?;
            if after <= to && bytes < SCRUB_BYTES {
                return Err(StorageError::Damaged { index: after, what: "it is missing" });
            }
            check_term_start(conn, end.as_ref())?;
            Ok(ScrubProgress { rows: after.0.saturating_sub(from.0), next: (after <= last).then_some(after) })
        })
    }

    /// Checks every entry of a log that no replica writes, all that a start reads, and the file's pages. `on_read` gets the number of
    /// entries that are checked, and that of all.
    pub(crate) fn check_whole(&self, on_read: &mut dyn FnMut(u64, u64)) -> Result<(), StorageError> {
        self.in_read_transaction(|conn, base| {
            let last = last(conn)?;
            let mut seen = Checker::default();
            let mut order = Ok(());
            rows::visit(conn, base.next(), last, |entry| {
                if entry.index.0 % ENTRIES_PER_REPORT == 0 {
                    on_read(entry.index.0 - base.0, last.0 - base.0);
                }
                order = seen.check_entry(&entry);
                order.is_ok()
            })?;
            order?;
            seen.check_index_tables(conn, last)?;
            check_start(conn)?;
            db::check_pages(conn, meta::FILE)
        })
    }

    /// Checks all that a start reads: the newest entries, those that name the voters, and the small tables.
    pub fn check_start(&self) -> Result<(), StorageError> {
        self.recovered().map(drop)
    }

    /// Returns what a start would read, without counting one. `Recovered::applied` is 0, because only the state knows it.
    pub fn recovered(&self) -> Result<Recovered, StorageError> {
        self.in_read_transaction(|conn, _| check_start(conn))
    }

    /// Returns whether the replica knows that the founding of its cluster is complete.
    pub(crate) fn is_sealed(&self) -> Result<bool, StorageError> {
        Ok(self.meta()?.is_some_and(|meta| meta.founding == FoundingState::Sealed))
    }

    pub(super) fn connection(&self) -> &Connection {
        &self.conn
    }
}

/// Finds the last entry up to `upto` that is at least `age` older than the newest entry, by binary search. Returns `base` if there is none.
/// Times go backwards only where a clock was corrected, and a few entries with a wrong time do not matter.
fn last_older(conn: &Connection, age: Duration, base: Index, upto: Index) -> Result<Index, StorageError> {
    let mut time = conn.prepare_cached("SELECT time FROM entries WHERE idx = ?1")?;
    let mut time_of = |index: Index| time.query_row([Num(index.0)], |row| row.get::<_, Num>(0)).map(|Num(time)| time);
    let newest = last(conn)?;
    if newest == base {
        return Ok(base);
    }
    let age = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
    let limit = time_of(newest)?.saturating_sub(age);
    let mut old = base;
    let mut young = upto.next();
    while old.next() < young {
        let middle = Index(old.0.midpoint(young.0));
        if time_of(middle)? <= limit {
            old = middle;
        } else {
            young = middle;
        }
    }
    Ok(old)
}

fn check_start(conn: &Connection) -> Result<Recovered, StorageError> {
    let meta = meta::load(conn)?.ok_or_else(|| StorageError::corrupt(meta::FILE, "it has no tables"))?;
    recover::read(conn, &meta).map(|(recovered, _)| recovered)
}

fn inode(path: &Path) -> Option<u64> {
    path.metadata().map(|found| found.ino()).ok()
}

fn last(conn: &Connection) -> Result<Index, StorageError> {
    Ok(Index(number(conn, "SELECT max(idx) FROM entries", [])?.unwrap_or(0)).max(meta::load_base(conn)?.index))
}

/// Checks that the table `terms` gives the same term for `entry` as the entry itself.
fn check_term_start(conn: &Connection, entry: Option<&Entry>) -> Result<(), StorageError> {
    let Some(entry) = entry else { return Ok(()) };
    match rows::listed_term(conn, entry.index)? {
        Some(term) if term == entry.term => Ok(()),
        _ => Err(StorageError::corrupt(meta::FILE, format!("the list of terms does not name entry {}'s", entry.index))),
    }
}

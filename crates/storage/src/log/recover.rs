//! Opens the log: checks its owner, counts the boot, and reads what the consensus core needs at startup.
//!
//! Promises
//! - All of [`Recovered`] is durable before it is used. SQLite may read frames of its write-ahead log that an earlier process
//!   wrote, and that never reached the disk. So they are written again first: see [`start`].
//! - The `boot` count is incremented and synced before anything is returned.
//! - The cost does not grow with the history: the starts of terms and the memberships have small tables, and only the
//!   last [`TAIL_ROWS`] entries are read. The scrubber checks the rest.
//! - Nothing is truncated here. SQLite itself drops the frames of an unfinished transaction, which was never reported.
//!   A row that does not match its crc is damage to a reported one, and is refused.

use std::path::Path;

use plainsong_consensus::{
    Base, Body, Boot, Founding, Incarnation, Index, LogStartup, Member, Membership, Recovered, ReplicaId, Run, Term,
    start,
};
use rusqlite::{Connection, TransactionBehavior};

use super::meta::{self, FILE, Meta};
use super::{Head, LogStore, Tail, base, rows, views};
use crate::db::{self, Sync};
use crate::error::StorageError;
use crate::number::{Bits, Num, number, numbers};

/// How many of the last entries are checked at startup. A failing disk or a bad copy most often spoils the newest ones.
const TAIL_ROWS: u64 = 1024;

/// SQLite's page cache for the log. It is written at its end, and rarely read. A small one stays in the processor's cache.
const CACHE_KIB: u32 = 1 << 10;

/// Opens or creates `log.db`, and returns its writer with what consensus needs at startup. `Recovered::applied` is 0,
/// because only the state knows it.
pub(crate) fn open(dir: &Path, replica: ReplicaId, cluster: &str) -> Result<(LogStore, Recovered), StorageError> {
    open_file(dir, replica, cluster).map_err(|error| error.in_file(FILE))
}

struct LogFile<'a> {
    dir: &'a Path,
    replica: ReplicaId,
    cluster: &'a str,
}

impl LogStartup for LogFile<'_> {
    type Begun = (Connection, Meta);
    type Error = StorageError;

    fn rewrite_cached_data(&mut self) -> Result<(), StorageError> {
        db::rewrite_cached_data(&self.dir.join(FILE))
    }

    fn count_boot(&mut self) -> Result<Self::Begun, StorageError> {
        let mut conn = db::open_without_wal_rewrite(&self.dir.join(FILE), Sync::Full, CACHE_KIB)?;
        let meta = begin_boot(&mut conn, self.dir, self.replica, self.cluster)?;
        Ok((conn, meta))
    }
}

fn open_file(dir: &Path, replica: ReplicaId, cluster: &str) -> Result<(LogStore, Recovered), StorageError> {
    let (conn, meta) = start(&mut LogFile { dir, replica, cluster })?;
    let (recovered, tail) = read(&conn, &meta)?;
    let base = recovered.base;
    let swept = base::swept(&conn, &base)?;
    Ok((LogStore::new(conn, Head { meta, tail, base, swept }), recovered))
}

/// Reads and checks what a start needs.
pub(super) fn read(conn: &Connection, meta: &Meta) -> Result<(Recovered, Tail), StorageError> {
    let base = meta::load_base(conn)?;
    let tail = check_tail(conn, &base)?;
    let (memberships, record) = memberships(conn)?;
    let recovered = Recovered {
        me: meta.me(),
        boot: meta.boot,
        hard_state: meta.hard_state,
        founding: meta.founding,
        base,
        term_starts: term_starts(conn, &base, tail)?,
        last: tail.last,
        memberships,
        record,
        cluster: meta.cluster_id,
        applied: Index(0),
        peer_runs: peer_runs(conn)?,
        views: views::load(conn)?,
    };
    Ok((recovered, tail))
}

/// Creates what is missing and counts this start, in one synced transaction.
fn begin_boot(conn: &mut Connection, dir: &Path, replica: ReplicaId, cluster: &str) -> Result<Meta, StorageError> {
    let tx = conn.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let mut meta = match meta::load(&tx)? {
        Some(meta) => {
            meta.check(dir, replica, cluster)?;
            meta
        }
        None => {
            meta::create_tables(&tx)?;
            Meta::new(replica, cluster, random_incarnation()?)
        }
    };
    meta.boot = meta.boot.next();
    meta::save(&tx, &meta)?;
    tx.commit()?;
    Ok(meta)
}

pub(crate) fn random_incarnation() -> Result<Incarnation, StorageError> {
    let drawn = getrandom::u64().map_err(|error| StorageError::Io {
        doing: "draw a random number from",
        path: "the operating system".into(),
        source: std::io::Error::other(error),
    })?;
    Ok(Incarnation(drawn))
}

/// Verifies the log's last entries, and returns its tail.
fn check_tail(conn: &Connection, base: &Base) -> Result<Tail, StorageError> {
    let bound = |function: &str| -> Result<Index, StorageError> {
        let sql = format!("SELECT {function}(idx) FROM entries WHERE idx > ?1");
        Ok(Index(number(conn, &sql, [Num(base.index.0)])?.unwrap_or(0)))
    };
    let first = bound("min")?;
    let last = bound("max")?;
    if last == Index(0) {
        return Ok(Tail::at(base));
    }
    if first != base.index.next() {
        return Err(StorageError::Damaged { index: base.index.next(), what: "it is missing" });
    }
    let mut tail = Tail::default();
    let from = Index(last.0.saturating_sub(TAIL_ROWS - 1)).max(first);
    let after = rows::visit(conn, from, last, |entry| {
        tail = Tail { last: entry.index, term: entry.term };
        true
    })?;
    debug_assert_eq!(after, last.next(), "visit() refuses gaps, and `last` is there");
    Ok(tail)
}

fn term_starts(conn: &Connection, base: &Base, tail: Tail) -> Result<Vec<(Term, Index)>, StorageError> {
    let rows = numbers(conn, "SELECT term, first_idx FROM terms ORDER BY term", [])?;
    let starts: Vec<_> = rows.into_iter().map(|[term, first]| (Term(term), Index(first))).collect();
    let ascending = starts.is_sorted_by(|a, b| a.1 < b.1);
    let ends_right = match starts.last() {
        None => tail.last == Index(0),
        Some(&(term, first)) => term == tail.term && first <= tail.last && starts[0].1 <= base.index.max(Index(1)),
    };
    if !ascending || !ends_right {
        return Err(StorageError::corrupt(FILE, "the list of terms does not match the entries"));
    }
    Ok(starts)
}

type Memberships = (Vec<(Index, Membership)>, Option<Founding>);

/// Reads every stored entry that names the voters. There are few: one for each change by an operator or for a wiped disk.
fn memberships(conn: &Connection) -> Result<Memberships, StorageError> {
    let mut found = Vec::new();
    let mut record = None;
    for [index] in numbers(conn, "SELECT idx FROM memberships ORDER BY idx", [])? {
        let index = Index(index);
        let entry = rows::page(conn, index, index, 0)?.pop();
        match entry.map(|entry| entry.body) {
            Some(Body::Founding(founding)) => {
                found.push((index, Membership { voters: founding.members.clone(), ..Membership::default() }));
                record = Some(founding);
            }
            Some(Body::Membership(membership)) => found.push((index, membership)),
            Some(Body::Noop | Body::Command(_) | Body::Allow(_)) | None => {
                return Err(StorageError::corrupt(FILE, format!("entry {index} is listed as naming the voters")));
            }
        }
    }
    Ok((found, record))
}

fn peer_runs(conn: &Connection) -> Result<Vec<(Member, Run)>, StorageError> {
    let mut statement = conn.prepare("SELECT replica, incarnation, boot, nonce FROM peer_runs ORDER BY 1, 2")?;
    let runs = statement.query_map([], |row| {
        let incarnation = Incarnation(row.get::<_, Bits>(1)?.0);
        Ok((
            Member { id: ReplicaId(row.get(0)?), incarnation },
            Run { boot: Boot(row.get::<_, Num>(2)?.0), nonce: row.get(3)? },
        ))
    })?;
    Ok(runs.collect::<Result<_, _>>()?)
}

/// Reads the metadata of the log in `dir` without opening it for writing. Returns `None` if there is no log yet.
pub(crate) fn peek(dir: &Path) -> Result<Option<Meta>, StorageError> {
    let path = dir.join(FILE);
    if !path.exists() {
        return Ok(None);
    }
    let conn = db::open_reader(&path)?;
    meta::load(&conn).map_err(|error| error.in_file(FILE))
}

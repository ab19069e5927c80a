//! Entries as rows: each has a crc over its whole content, and no entry between two others may be missing.
//!
//! The writer, the readers next to it and the scrubber share this code.

use std::borrow::Cow;
use std::sync::LazyLock;

use bytes::Bytes;
use plainsong_consensus::{Base, Entry, Index, Term};
use plainsong_replica::machine::body::{self, BodyKind};
use rusqlite::types::ValueRef;
use rusqlite::{Connection, Row, params};

use crate::db::inserts::BatchInserts;
use crate::error::StorageError;
use crate::number::{Num, number};

static INSERTS: LazyLock<BatchInserts<6>> =
    LazyLock::new(|| BatchInserts::into("entries (idx, term, time, kind, line, crc)"));
const PAGE: &str = "SELECT idx, term, time, kind, line, crc FROM entries WHERE idx BETWEEN ?1 AND ?2 ORDER BY idx";

/// The columns of a log row, without its index. Public only for the fuzzer, which reads rows without a file.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogRow {
    pub term: u64,
    pub time: u64,
    pub kind: u64,
    pub line: Bytes,
    pub crc: u64,
}

#[doc(hidden)]
impl LogRow {
    pub fn of(entry: &Entry) -> Self {
        let kind = BodyKind::of(&entry.body) as u8;
        let line = match body::line(&entry.body) {
            Cow::Borrowed(line) => Bytes::copy_from_slice(line),
            Cow::Owned(line) => Bytes::from(line),
        };
        let crc = crc(entry.index, entry.term, entry.time, kind, &line);
        Self { term: entry.term.0, time: entry.time, kind: kind.into(), line, crc: crc.into() }
    }

    /// Verifies the row's checksum and decodes it as the entry with this index.
    pub fn entry(self, index: Index) -> Result<Entry, StorageError> {
        let damaged = |what| StorageError::Damaged { index, what };
        let Self { term, time, kind, line, crc: stored } = self;
        let kind = u8::try_from(kind).map_err(|_| damaged("its kind is unknown"))?;
        if stored != u64::from(crc(index, Term(term), time, kind, &line)) {
            return Err(damaged("its checksum does not match"));
        }
        // The checksum matches, so an unknown kind was written by a later release.
        let kind = BodyKind::from_number(kind).ok_or(StorageError::NewerRelease)?;
        let body = body::parse(kind, line).map_err(|_| damaged("its line cannot be read"))?;
        Ok(Entry { index, term: Term(term), time, body })
    }
}

/// Computes the checksum over all columns of a row.
fn crc(index: Index, term: Term, time: u64, kind: u8, line: &[u8]) -> u32 {
    // Hash the numbers as one slice: most of the cost of an update is its setup.
    let mut head = [kind; 3 * size_of::<u64>() + 1];
    head[..3 * size_of::<u64>()].copy_from_slice([index.0, term.0, time].map(u64::to_le_bytes).as_flattened());
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&head);
    hasher.update(line);
    hasher.finalize()
}

/// Inserts log entries into the file, in the caller's transaction.
pub(super) fn insert(conn: &Connection, entries: &[Entry]) -> Result<(), StorageError> {
    INSERTS.run(conn, entries.iter(), |Entry { index, term, time, body }, values| {
        let kind = BodyKind::of(body) as u8;
        let line = body::line(body);
        let crc = crc(*index, *term, *time, kind, &line);
        // Store UTF-8 as text, so that any tool can show it, and everything else as a blob.
        let value = if line.is_ascii() || str::from_utf8(&line).is_ok() {
            ValueRef::Text(&line)
        } else {
            ValueRef::Blob(&line)
        };
        values([&Num(index.0), &Num(term.0), &Num(*time), &kind, &value, &crc])
    })
}

/// Visits the entries `from..=to` in order, each checked against its crc and against the one before it, until `visit`
/// returns `false`. Returns the index after the last one visited.
pub(super) fn visit(
    conn: &Connection,
    from: Index,
    to: Index,
    mut visit: impl FnMut(Entry) -> bool,
) -> Result<Index, StorageError> {
    let mut expected = from;
    let mut term = Term(0);
    let mut statement = conn.prepare_cached(PAGE)?;
    let mut rows = statement.query(params![Num(from.0), Num(to.0)])?;
    while let Some(row) = rows.next()? {
        let entry = entry(row, expected)?;
        if entry.term < term {
            return Err(StorageError::Damaged { index: entry.index, what: "its term is lower than the one before" });
        }
        expected = expected.next();
        term = entry.term;
        if !visit(entry) {
            break;
        }
    }
    Ok(expected)
}

/// Reads as many existing entries in `from..=to` as fit in `bytes_max`, and at least one if there is any.
pub(super) fn page(conn: &Connection, from: Index, to: Index, bytes_max: usize) -> Result<Vec<Entry>, StorageError> {
    let mut entries = Vec::new();
    let mut bytes = 0;
    visit(conn, from, to, |entry| {
        bytes += entry.size();
        let fits = entries.is_empty() || bytes <= bytes_max;
        if fits {
            entries.push(entry);
        }
        fits && bytes < bytes_max
    })?;
    Ok(entries)
}

/// Returns the base that the log would have if it were compacted up to `index`. `digest` is that of the state after this entry.
pub(super) fn base_at(conn: &Connection, index: Index, digest: u64) -> Result<Base, StorageError> {
    let entry = page(conn, index, index, 0)?.pop().ok_or(StorageError::Damaged { index, what: "it is missing" })?;
    Ok(Base { index, term: entry.term, time: entry.time, digest })
}

/// Returns the founding record, and the entry that names the voters as of the entry `at`.
pub(super) fn naming_voters(conn: &Connection, at: Index) -> Result<Vec<Entry>, StorageError> {
    let sql = "SELECT min(idx), max(idx) FROM memberships WHERE idx <= ?1";
    let (first, newest): (Option<Num>, Option<Num>) =
        conn.query_row(sql, [Num(at.0)], |row| Ok((row.get(0)?, row.get(1)?)))?;
    let mut named = Vec::new();
    for Num(index) in [first, newest].into_iter().flatten() {
        if named.last().is_none_or(|entry: &Entry| entry.index.0 < index) {
            let entry = page(conn, Index(index), Index(index), 0)?.pop();
            named.push(entry.ok_or(StorageError::Damaged { index: Index(index), what: "it is missing" })?);
        }
    }
    Ok(named)
}

/// Looks up the term of an entry in the table `terms`.
pub(super) fn listed_term(conn: &Connection, index: Index) -> Result<Option<Term>, StorageError> {
    let sql = "SELECT term FROM terms WHERE first_idx <= ?1 ORDER BY first_idx DESC LIMIT 1";
    Ok(number(conn, sql, [Num(index.0)])?.map(Term))
}

/// Decodes a row, which must have the index `expected` and a matching checksum.
fn entry(row: &Row<'_>, expected: Index) -> Result<Entry, StorageError> {
    let damaged = |what| StorageError::Damaged { index: expected, what };
    let found = Index(row.get::<_, Num>(0)?.0);
    if found != expected {
        return Err(damaged("it is missing"));
    }
    // The columns are typed, but a damaged cell may read as anything: every mismatch is damage, none is a bug.
    let cell = |column: usize| row.get::<_, Num>(column).map(|number| number.0);
    let (Ok(term), Ok(time), Ok(kind), Ok(crc)) = (cell(1), cell(2), cell(3), cell(5)) else {
        return Err(damaged("a number in it is out of range"));
    };
    let line = match row.get_ref(4)? {
        ValueRef::Text(bytes) | ValueRef::Blob(bytes) => Bytes::copy_from_slice(bytes),
        ValueRef::Null | ValueRef::Integer(_) | ValueRef::Real(_) => return Err(damaged("its line is not text")),
    };
    LogRow { term, time, kind, line, crc }.entry(expected)
}

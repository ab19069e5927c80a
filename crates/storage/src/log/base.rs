//! Log compaction: the base (the last entry removed from the log), and the deletion of the rows up to it.
//!
//! To compact the log, one row with a new base is written. From that commit on, earlier entries are not read. Their
//! rows are deleted later, a few at a time, with other writes or between them, so that no transaction is large. After a
//! crash in between, the next start continues. The file does not shrink: later entries use its free pages.
//!
//! Entries that name voters are always kept: the founding record, and the voters at the base.

use std::path::Path;

use plainsong_consensus::{Base, Boot, Checkpoint, Entry, FoundingState, Index, Member, ReplicaId, Snapshot};
use rusqlite::{Connection, TransactionBehavior, params};

use super::meta::{self, FILE, Meta};
use super::rows;
use crate::db::{self, Sync};
use crate::error::StorageError;
use crate::number::{Num, number};

/// The minimum number of compacted rows that one transaction deletes, if that many are left: about 64 KiB.
pub(super) const SWEEP_ROWS: u64 = 512;

/// The size of SQLite's page cache while the log of a stopped replica gets a new base.
pub(super) const CACHE_KIB: u32 = 1 << 10;

/// Compacts the log up to and including the entry `mark`, in the caller's transaction. `before` is the old base, and the result is the new
/// one. The rows are deleted later, by `sweep`.
pub(super) fn cut(conn: &Connection, meta: &mut Meta, before: &Base, mark: Checkpoint) -> Result<Base, StorageError> {
    let Checkpoint { index, digest } = mark;
    assert!(index > before.index, "cannot compact up to entry {index}: the log begins after entry {}", before.index);
    let base = rows::base_at(conn, index, digest)?;
    meta::save_base(conn, meta, &base)?;
    Ok(base)
}

/// Deletes up to `rows_max` rows of compacted entries after the index `swept`, but none after `base` and none that list
/// the cluster's voters. Returns the last index covered.
pub(super) fn sweep(conn: &Connection, swept: Index, base: Index, rows_max: u64) -> Result<Index, StorageError> {
    let until = Index(swept.0.saturating_add(rows_max)).min(base);
    let sql = "DELETE FROM entries WHERE idx > ?1 AND idx <= ?2 AND idx NOT IN (SELECT idx FROM memberships)";
    db::execute(conn, sql, [Num(swept.0), Num(until.0)])?;
    Ok(until)
}

/// Returns the index up to which an earlier process has already deleted the rows of compacted entries.
pub(super) fn swept(conn: &Connection, base: &Base) -> Result<Index, StorageError> {
    let sql = "SELECT idx FROM entries WHERE idx NOT IN (SELECT idx FROM memberships) ORDER BY idx LIMIT 1";
    Ok(number(conn, sql, [])?.map_or(base.index, |first| Index(first).prev().min(base.index)))
}

/// Makes a stopped replica's log begin after the last entry of a fetched snapshot, in one synced transaction. Earlier
/// entries are removed like compacted ones. Later entries are dropped, because no leader has chosen them. A log that
/// already has that entry does not need the snapshot, and is left unchanged. Returns whether anything was changed.
pub(crate) fn reset_to_snapshot(
    dir: &Path,
    replica: ReplicaId,
    cluster: &str,
    snapshot: &Snapshot,
) -> Result<bool, StorageError> {
    let begin = || {
        let mut conn = db::open_writer(&dir.join(FILE), Sync::Full, CACHE_KIB)?;
        let tx = conn.transaction_with_behavior(TransactionBehavior::Immediate)?;
        let mut meta = meta::load(&tx)?.ok_or_else(|| StorageError::corrupt(FILE, "it has no tables"))?;
        meta.check(dir, replica, cluster)?;
        let changes = !holds(&tx, &snapshot.base)?;
        if changes {
            reset(&tx, &mut meta, snapshot)?;
        }
        tx.commit()?;
        Ok(changes)
    };
    begin().map_err(|error: StorageError| error.in_file(FILE))
}

/// Assigns a copied log to `member`, and clears its vote and its count of starts, in the caller's transaction.
pub(crate) fn assign_new_incarnation(conn: &Connection, member: Member) -> Result<(), StorageError> {
    let mut meta = meta::load(conn)?.ok_or_else(|| StorageError::corrupt(FILE, "it has no tables"))?;
    meta.replica = member.id;
    meta.incarnation = member.incarnation;
    meta.boot = Boot(0);
    meta.hard_state.vote = None;
    meta::save(conn, &meta)
}

/// Returns whether the log has the snapshot's entry with the same term, or is already compacted up to it or further.
fn holds(conn: &Connection, base: &Base) -> Result<bool, StorageError> {
    let here = meta::load_base(conn)?;
    if here.index >= base.index {
        return Ok(true);
    }
    let last = number(conn, "SELECT max(idx) FROM entries", [])?;
    let term = rows::listed_term(conn, base.index)?;
    Ok(last.is_some_and(|last| last >= base.index.0) && term == Some(base.term))
}

fn reset(conn: &Connection, meta: &mut Meta, snapshot: &Snapshot) -> Result<(), StorageError> {
    let Snapshot { base, named, cluster, .. } = snapshot;
    // The replica that offers a snapshot belongs to an existing cluster.
    meta.founding = FoundingState::Sealed;
    meta.cluster_id = *cluster;
    begin_after(conn, meta, base, named)?;
    meta::save(conn, meta)
}

/// Leaves the log with no entry after `base`, and with the `named` entries as those that name the voters. The caller saves `meta`.
pub(super) fn begin_after(
    conn: &Connection,
    meta: &mut Meta,
    base: &Base,
    named: &[Entry],
) -> Result<(), StorageError> {
    conn.execute("DELETE FROM entries WHERE idx > ?1", [Num(base.index.0)])?;
    conn.execute_batch("DELETE FROM terms; DELETE FROM memberships;")?;
    conn.execute("INSERT INTO terms (term, first_idx) VALUES (?1, ?2)", params![Num(base.term.0), Num(base.index.0)])?;
    for entry in named {
        conn.execute("DELETE FROM entries WHERE idx = ?1", [Num(entry.index.0)])?;
        rows::insert(conn, std::slice::from_ref(entry))?;
        conn.execute("INSERT INTO memberships (idx) VALUES (?1)", [Num(entry.index.0)])?;
    }
    meta::save_base(conn, meta, base)
}

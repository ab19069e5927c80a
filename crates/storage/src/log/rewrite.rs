//! Cuts the log of a stopped replica, and writes what remains as a new file that contains no bytes of the removed entries.

use std::path::Path;

use plainsong_consensus::{Checkpoint, Index};
use rusqlite::{Connection, TransactionBehavior};

use super::base::{self, CACHE_KIB};
use super::meta::{self, FILE};
use crate::db::{self, Sync};
use crate::error::StorageError;
use crate::forget::replace_database;
use crate::number::Num;

/// Compacts the log in `dir` up to and including the entry `at`, and replaces its file with a newly written one. The
/// state at that entry must be on stable storage.
pub(crate) fn cut_and_rewrite(dir: &Path, at: Checkpoint) -> Result<(), StorageError> {
    let file = dir.join(FILE);
    let rewrite = || {
        cut(&file, at)?;
        replace_database(&file, |part| copy_remaining_rows(&file, part, at.index))
    };
    rewrite().map_err(|error| error.in_file(FILE))
}

/// Stores the new base, and leaves the write-ahead log empty.
fn cut(file: &Path, at: Checkpoint) -> Result<(), StorageError> {
    let mut conn = db::open_writer(file, Sync::Full, CACHE_KIB)?;
    let tx = conn.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let before = meta::load_base(&tx)?;
    if before.index < at.index {
        let mut meta = meta::load(&tx)?.ok_or_else(|| StorageError::corrupt(FILE, "it has no tables"))?;
        base::cut(&tx, &mut meta, &before, at)?;
        meta::save(&tx, &meta)?;
    }
    tx.commit()?;
    db::checkpoint_and_sync(&conn)?;
    db::close(conn)
}

/// Copies all tables to a new file, except for the compacted entries. Deleting those first and using `VACUUM INTO` would take time in
/// proportion to the whole log.
fn copy_remaining_rows(from: &Path, to: &Path, base: Index) -> Result<(), StorageError> {
    let new = db::create_scratch(to)?;
    // An exclusive lock on the old file would have to wait for `plainsong log --follow`.
    new.execute_batch("PRAGMA locking_mode = NORMAL")?;
    new.execute("ATTACH DATABASE ?1 AS old", [db::path_parameter(from)])?;
    for (name, sql) in tables(&new)? {
        new.execute_batch(&sql)?;
        if name == "entries" {
            let sql = "INSERT INTO main.entries SELECT * FROM old.entries WHERE idx > ?1 OR idx IN (SELECT idx FROM old.memberships)";
            new.execute(sql, [Num(base.0)])?;
        } else {
            new.execute_batch(&format!("INSERT INTO main.\"{name}\" SELECT * FROM old.\"{name}\""))?;
        }
    }
    db::close(new)
}

/// Returns the name of each table of the attached log, and the statement that creates it. The log has no indexes.
fn tables(conn: &Connection) -> Result<Vec<(String, String)>, StorageError> {
    let mut statement = conn.prepare("SELECT name, sql FROM old.sqlite_schema WHERE type = 'table'")?;
    Ok(statement.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?.collect::<Result<_, _>>()?)
}

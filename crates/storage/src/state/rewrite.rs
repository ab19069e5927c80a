//! Writes the state as a new file that contains no bytes of deleted rows.

use std::path::Path;

use chat::ForgetRecord;
use plainsong_consensus::Index;

use super::{FILE, StateStore, compare};
use crate::db;
use crate::dir::rename;
use crate::error::StorageError;
use crate::forget::{forgotten_up_to, replace_database};
use crate::log::LogOwner;
use plainsong_replica::machine::Formats;

/// How many batches of purged rows share one transaction.
const PURGES_PER_COMMIT: usize = 64;

impl StateStore {
    /// Deletes all remaining rows of deleted accounts and rooms, batch by batch. Each batch deletes at least one row,
    /// so the loop ends.
    pub(crate) fn finish_purges(&mut self) -> Result<(), StorageError> {
        while self.purging {
            self.begin()?;
            for _ in 0..PURGES_PER_COMMIT {
                self.purge()?;
            }
            self.commit()?;
        }
        Ok(())
    }

    /// Reads every row, which verifies its checksum.
    pub(crate) fn verify_rows(&self) -> Result<(), StorageError> {
        compare::read_all(self).map_err(StorageError::of_state)
    }

    /// Closes the state in the data directory `data`, and replaces its file with a new one that has the same rows.
    pub(crate) fn replace_with_clean_copy(self, data: &Path) -> Result<(), StorageError> {
        self.checkpoint_and_sync()?;
        replace_database(&data.join(FILE), |part| {
            db::vacuum_into(&self.conn, part).map_err(StorageError::of_state)?;
            db::close(self.conn)
        })
    }
}

/// Removes the traces of deleted content from `copy`, a copy of the state in `data`, if that replica has yet to rewrite
/// its own files for a `forget` entry.
///
/// A snapshot needs this, because the replica that installs it may have rewritten its files already. If that one took another turn after
/// each snapshot, it would cut its log and delete its archive at moments that no operator chose.
pub(crate) fn clean_copy_if_required(data: &Path, copy: &Path, owner: &LogOwner) -> Result<(), StorageError> {
    let mut state = StateStore::load(db::create_scratch(copy)?, Formats::for_this_process())?;
    let done = forgotten_up_to(data, owner.member);
    if ForgetRecord::newest(&state)?.is_none_or(|record| Index(record.index) <= done) {
        return db::close(state.conn);
    }
    state.finish_purges()?;
    let clean = data.join(crate::forget::REWRITE_PART);
    db::remove(&clean)?;
    if let Err(error) = db::vacuum_into(&state.conn, &clean) {
        db::remove(&clean)?;
        return Err(error);
    }
    db::close(state.conn)?;
    rename(&clean, copy)
}

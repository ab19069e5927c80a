//! The durable storage of a Plainsong replica, in SQLite: the replay log and the state that is derived from it, with the search index,
//! attached files, snapshots, archives and backups.
//!
//! All calls block. No other crate makes the log or the state durable.
//!
//! ```text
//! log.db     the truth.    WAL, synchronous=FULL:   one fsync a write, however many batches it takes
//! state.db   derived.      WAL, synchronous=NORMAL: no fsync; its tail may be lost, and is replayed
//! ```
//!
//! # Promises
//! - Everything for which [`LogStore::write`] returned `Ok` is there after any crash of the process or the machine.
//! - [`StateStore`] changes in transactions that contain the applied index. So it is always the state after some whole
//!   entry. If it is lost, it is replayed from the log.
//! - Everything that [`open`] reports is durable before it returns, including the `boot` count.
//! - If the log ends before an entry that the state has applied, it has lost something that was reported as stored:
//!   [`StorageError::LogBehindState`] or [`StorageError::LogLost`]. The caller sets the directory aside and starts
//!   blank.
//! - The log may begin after a *base* that the state includes. A state that lags behind the base is derived again from the *base state*:
//!   see `base_state`. Without a base state this fails with [`StorageError::StateLost`], which has the same consequence.
//! - Compacted entries can be archived first, in files that the tools read as part of the log: see `archive`.
//! - A fetched snapshot replaces log and state in several steps, and a crash after any of them is harmless: see
//!   `snapshot`.
//! - A turn to forget replaces log and state with new files, and a crash at any point loses nothing: see `forget`.
//! - Damage is reported with its location. Only in the copy for a backup or a restore is it repaired by cutting the log.
//! - After a failed write or fsync, the process ends, and the next one does not trust the system's memory: see `db`. A full
//!   disk or quota is no failure: [`StorageError::Full`] may be retried, and [`Reserve`] has space for what was begun.
//!
//! Queues, group commit and the threads that serve a replica are in `plainsong-server`: the actor that owns a store drains its queue and
//! calls [`LogStore::write`] once. [`plainsong_replica::machine`] decides what an entry does to the state.

mod archive;
mod backup;
mod base_state;
mod current_state;
mod db;
mod dir;
mod error;
mod files;
mod forget;
pub mod kept;
mod lineage;
mod log;
mod number;
mod replay;
mod reserve;
mod scratch;
pub mod series;
mod set_aside;
mod snapshot;
mod space;
mod state;
#[cfg(test)]
mod tests;
#[cfg(test)]
#[path = "../../../tests/tier/mod.rs"]
mod tier;

use std::path::Path;

use plainsong_consensus::{Index, Recovered, ReplicaId, Snapshot};
use plainsong_replica::machine::{Formats, MachineStorage as _};

pub use archive::{FILE_ENTRIES_MAX as ARCHIVE_ENTRIES, History, archive, set_aside_beyond, set_aside_contradicting};
pub use backup::{
    Backup, Damage, MANIFEST as BACKUP_MANIFEST, MissingAttachment, NewBackup, backup, backup_age, backup_place,
    check_backup, files_of, files_of_backup, has_cut_log, is_backup, lost_files_of_backup, messages_with_files,
    record_backup, require_backup_space, restore, take_suspect_entry, uses_of_files_in_backup,
};
pub use base_state::{BaseState, ShouldStop, StateSource};
pub use current_state::CurrentState;
pub use db::WalCopier;
pub use dir::{DataDir, KEPT_FOLDER, restrict_to_owner};
pub use error::StorageError;
pub use files::{FileStore, PartialFile};
pub use forget::{ForgetStep, forget, forgotten_up_to, space_to_forget};
pub use lineage::{read_lineage, write_lineage};
#[doc(hidden)]
pub use log::LogRow;
pub use log::{LogOwner, LogReader, LogStore, ScrubProgress};
pub use replay::{OnProgress, ReplaySources, ReplayTarget, replay};
pub use reserve::Reserve;
pub use scratch::ScratchDir;
pub use set_aside::{list_set_aside, release_set_aside};
pub use snapshot::{IncomingSnapshot, OutgoingSnapshot};
pub use space::DiskUsage;
pub use state::{
    Difference, Item, ItemKind, NamesReader, NamesView, Prefetcher, SEARCH_CANDIDATES_MAX, SearchCandidates,
    SearchIndex, StateDraft, StateStore, StateView, StoredMessage, fingerprint, verify_index,
};

/// A replica's opened data directory, with its log and its state, ready for use.
#[derive(Debug)]
pub struct Opened {
    /// The locked data directory. Keep it for as long as the stores are open.
    pub dir: DataDir,
    /// The replicated log.
    pub log: LogStore,
    /// The state that is derived from the log.
    pub state: StateStore,
    /// What the consensus core needs to know at startup.
    pub recovered: Recovered,
}

/// Installs a fetched snapshot in a stopped replica: from then on its log begins after the snapshot's entry. The stores must have been
/// dropped. The next [`open`] finishes the installation, even after a crash. Returns `false` and changes nothing if the snapshot's file is
/// gone or the log does not need it.
///
/// # Errors
/// After an error, either nothing was changed, or everything is in place that the next [`open`] needs.
pub fn install(dir: &Path, id: ReplicaId, cluster_name: &str, snapshot: &Snapshot) -> Result<bool, StorageError> {
    let dir = DataDir::open(dir, id)?;
    // Another snapshot may have replaced this one while the sessions ended. A log that began after a missing snapshot would have lost its
    // state.
    if !snapshot::is_fetched(dir.path(), &snapshot.base) {
        return Ok(false);
    }
    log::reset_to_snapshot(dir.path(), id, cluster_name, snapshot)
}

/// Opens the data directory of a replica, with its log and its state database, or creates a new one.
///
/// # Errors
/// After [`StorageError::LogBehindState`], [`StorageError::LogLost`] or [`StorageError::StateLost`], this replica has lost data, and must
/// start as if its disk had been wiped: call [`DataDir::open`], [`DataDir::set_aside`] and `open` again to get a blank directory with a new
/// incarnation. Every other error is for the operator, and says what to do.
pub fn open(dir: &Path, id: ReplicaId, cluster_name: &str) -> Result<Opened, StorageError> {
    let mut dir = DataDir::open(dir, id)?;
    let (log, recovered) = log::open(dir.path(), id, cluster_name)?;
    db::remove(&dir.path().join(forget::REWRITE_PART))?;
    snapshot::clean_up_at_startup(dir.path(), &recovered.base)?;
    let mut state = match StateStore::open(dir.path(), recovered.me, cluster_name) {
        Err(StorageError::ForeignState) if recovered.last == Index(0) => Err(StorageError::LogLost),
        opened => opened,
    }?;
    let applied = state.applied();
    if applied < recovered.base.index {
        drop(state);
        base_state::restore(&mut dir, &recovered, applied)?;
        state = StateStore::open(dir.path(), recovered.me, cluster_name)?;
    }
    // The state does not store the mode, and does not apply the founding record a second time.
    if let Some(record) = &recovered.record {
        state.set_mode(record.mode);
    }
    let applied = state.applied();
    if applied > recovered.last {
        return Err(StorageError::LogBehindState { last: recovered.last, applied });
    }
    // Entries that are not applied yet may need a later release, too.
    if log.newest_format_after(applied)? > Formats::for_this_process().newest {
        return Err(StorageError::NewerRelease);
    }
    if applied < recovered.base.index {
        return Err(StorageError::StateLost { base: recovered.base.index, applied });
    }
    Ok(Opened { dir, log, state, recovered: Recovered { applied, ..recovered } })
}

//! A replica's turn to forget: rewrites the files of a stopped replica, so that none of them contains removed content.
//!
//! Deleting rows is not enough, because SQLite leaves their bytes in free pages and in its write-ahead logs. So the databases are written
//! as new files, and everything that is derived from the old ones is deleted.
//!
//! 1. The rows of deleted accounts and rooms are purged, and the state is verified and synced. From here on the log is not needed to
//!    derive it.
//! 2. A new file with the state's rows replaces `state.db`, and a copy of it replaces the base state.
//! 3. The log is cut after the last entry that the state has applied, and a new file with the remaining rows replaces `log.db`.
//! 4. The search index, snapshots and unused attached files are deleted, and whatever was archived or set aside before the entry.
//! 5. The file `forgotten` records the `forget` entry that was carried out.
//!
//! The log is not cut at the `forget` entry, because a cut needs a base state at the same entry. The live state is one, whereas a state at
//! that entry would have to be replayed from the old log.
//!
//! # Promises
//! - After a crash at any point, the replica starts with all its entries and its vote. Without step 5, it takes its turn again.
//! - Nothing is changed if the disk has no room for the new files.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::time::Duration;

use chat::ForgetRecord;
use plainsong_consensus::{Checkpoint, Index, Member, ReplicaId};
use plainsong_platform::disk;
use plainsong_replica::machine::MachineStorage as _;
use plainsong_replica::wire::forget::FreeSpace;

use crate::base_state::BaseState;
use crate::dir::{self, rename, sync_dir};
use crate::error::StorageError;
use crate::files::FileStore;
use crate::{Opened, archive, backup, db, log, scratch, set_aside, snapshot, state};

/// The file that names the newest `forget` entry that this directory has carried out. That is a fact about one directory, and so is not in
/// the log. The file also names the directory's identity, so a replica that was wiped takes another turn. A backup passes it on.
const MARKER: &str = "forgotten";
const MARKER_PART: &str = "forgotten.part";
/// The temporary file name of a database while it is being rewritten.
pub(crate) const REWRITE_PART: &str = "rewrite.part";

/// A step of a turn, for progress output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForgetStep {
    /// The rows of deleted accounts and rooms are being deleted.
    Purging,
    /// The checksums of the state's rows are being verified.
    Verifying,
    /// `state.db` is being written as a new file.
    RewritingState,
    /// The base state is being replaced.
    CopyingBase,
    /// `log.db` is being compacted, and written as a new file.
    RewritingLog,
    /// The archive and the other files with old content are being deleted.
    Deleting,
}

impl ForgetStep {
    /// Describes the step for an operator.
    pub fn describe(self) -> &'static str {
        match self {
            Self::Purging => "deleting the rows of deleted accounts and rooms",
            Self::Verifying => "verifying the state",
            Self::RewritingState => "rewriting the state",
            Self::CopyingBase => "copying the base state",
            Self::RewritingLog => "rewriting the log",
            Self::Deleting => "deleting old files",
        }
    }
}

/// Returns the index of the newest `forget` entry that the data directory `data` has carried out, or 0. A directory that was wiped
/// since belongs to another `member`, and has carried out none.
pub fn forgotten_up_to(data: &Path, member: Member) -> Index {
    let text = fs::read_to_string(data.join(MARKER)).unwrap_or_default();
    let index = text.split('|').next().and_then(|index| index.parse().ok()).map(Index);
    index.filter(|index| text == marker_line(*index, member)).unwrap_or_default()
}

fn marker_line(index: Index, member: Member) -> String {
    let text = format!("{index}|{member}");
    format!("{text}|{:08x}\n", crc32fast::hash(text.as_bytes()))
}

/// Measures how much disk space a turn needs in the data directory `data`, and how much is free.
///
/// The turn writes one new copy of the state at a time, and deletes the old file afterwards. So it needs space for one copy of the state,
/// which the new base state then takes. The new log is small, because only entries that are not applied yet remain.
pub fn space_to_forget(data: &Path) -> Result<FreeSpace, StorageError> {
    let file = data.join(state::FILE);
    let bytes = [db::wal_path(&file), file].iter().filter_map(|path| fs::metadata(path).ok()).map(|it| it.len()).sum();
    snapshot::space_for(data, bytes)
}

/// Takes the turn of a stopped replica, whose stores must have been dropped. `archive` is its folder in the archive. `on_step` is called
/// before each step.
///
/// # Errors
/// After any error, the replica can be opened as usual, and still has to forget.
pub fn forget(
    data: &Path,
    archive: Option<&Path>,
    id: ReplicaId,
    cluster_name: &str,
    on_step: &mut dyn FnMut(ForgetStep) -> Result<(), StorageError>,
) -> Result<(), StorageError> {
    if let Some(shortage) = space_to_forget(data)?.shortage() {
        return Err(StorageError::CannotForget(shortage));
    }
    let Opened { dir: _lock, log, mut state, recovered } = crate::open(data, id, cluster_name)?;
    drop(log);
    // If the state was lost, the replica has to apply the entry again first.
    let Some(record) = ForgetRecord::newest(&state)? else { return Ok(()) };
    let cut = Checkpoint { index: state.applied(), digest: state.digest() };
    if let Some(archive) = archive {
        // After the cut, the log could no longer show that.
        archive::set_aside_contradicting(data, archive)?;
    }

    on_step(ForgetStep::Purging)?;
    state.finish_purges().map_err(StorageError::of_state)?;
    on_step(ForgetStep::Verifying)?;
    state.verify_rows()?;
    on_step(ForgetStep::RewritingState)?;
    state.replace_with_clean_copy(data)?;
    on_step(ForgetStep::CopyingBase)?;
    BaseState::of(data).replace_with_live_state()?;
    on_step(ForgetStep::RewritingLog)?;
    log::cut_and_rewrite(data, cut)?;

    on_step(ForgetStep::Deleting)?;
    if let Some(archive) = archive {
        archive::delete_earlier(archive, record)?;
    }
    state::delete_index(data)?;
    snapshot::delete_all(data)?;
    set_aside::delete_earlier(data, record)?;
    scratch::remove_abandoned(data, Duration::ZERO);
    // Entries that are not applied yet may be acknowledged already, so their files are in use too.
    let files = backup::files_of(data)?.into_iter().chain(backup::newest_files(data, (cut.index, recovered.last))?);
    FileStore::of(data).keep_only(&files.map(|(hash, _)| hash).collect::<BTreeSet<_>>())?;
    // The deletions must be durable before the marker is.
    sync_dir(data)?;
    write_marker(data, Index(record.index), recovered.me)
}

/// Records that the files in `data`, which belong to `member`, have carried out the `forget` entry at `index`.
pub(crate) fn write_marker(data: &Path, index: Index, member: Member) -> Result<(), StorageError> {
    let part = data.join(MARKER_PART);
    let written = db::overwrite(&part).and_then(|mut file| {
        file.write_all(marker_line(index, member).as_bytes())?;
        disk::sync(&file)
    });
    written.map_err(StorageError::io("write", &part))?;
    rename(&part, &data.join(MARKER))?;
    sync_dir(data)
}

/// Replaces the closed database `file` with the one that `write` creates at the path that it is given. The write-ahead log of `file` must
/// have been checkpointed and synced.
pub(crate) fn replace_database(
    file: &Path,
    write: impl FnOnce(&Path) -> Result<(), StorageError>,
) -> Result<(), StorageError> {
    let data = file.parent().expect("a database is in a data directory");
    let part = data.join(REWRITE_PART);
    db::remove(&part)?;
    if let Err(error) = write(&part).and_then(|()| dir::sync_file(&part)) {
        // On a full disk, the space of the partial file is needed at once.
        db::remove(&part)?;
        return Err(error);
    }
    // If the rename came first, a crash could leave the old write-ahead log next to the new file.
    for suffix in ["-wal", "-shm"] {
        dir::remove(&db::companion_path(file, suffix))?;
    }
    sync_dir(data)?;
    rename(&part, file)?;
    sync_dir(data)
}

//! Backups: copies a running replica's files, and restores a data directory from such a copy.
//!
//! ```text
//! backup.txt      the contents, with lengths and checksums
//! state.db        the state after one commit
//! log.db          the log at a later moment: it reaches at least as far as the state
//! files/          the files that go with messages
//! forgotten       the newest `forget` entry that the replica had carried out, which a restored one need not repeat
//! ```
//! SQLite's online backup makes both copies, over separate connections, so the writers continue. It copies pages without reading them, so
//! `check` reads the copy.
//!
//! # Promises
//! - Damage in the log or in the state is neither copied nor restored. Either file is repaired from the other, or the command fails.
//! - If the replica lacks a file attached to a message, the backup still succeeds, and reports that file.
//! - A replica that is restored from a backup does not act as the original one. Log and state get a new incarnation when they are copied,
//!   and again when they are restored, because a backup does not know what the replica has promised since. So the restored replica's votes
//!   and acknowledgements do not count until the leader has caught it up and made it a voter.
//!
//! The archive is not part of a backup: its files never change, and can be copied directly.

mod attachments;
mod check;
mod manifest;
mod marks;
#[cfg(test)]
mod tests;

use std::fs;
use std::path::Path;
use std::time::Duration;

use chat::FileHash;
use plainsong_consensus::{Index, Member, ReplicaId};
use plainsong_replica::wire::forget::FreeSpace;
use rusqlite::Connection;

use super::dir::{DataDir, LOCK, remove, rename, sync_dir, sync_file};
use super::error::StorageError;
use super::files::FileStore;
use super::forget::{forgotten_up_to, write_marker};
use super::log::{self, LogReader};
use super::scratch::{ScratchDir, UNLOCKED_MAX, remove_abandoned};
use super::snapshot::space_for;
use super::state::StateView;
use super::{db, state};
use check::Databases;
use manifest::Manifest;

pub(crate) use attachments::newest_files;
pub use attachments::{
    MissingAttachment, files_of, files_of_backup, lost_files_of_backup, messages_with_files, uses_of_files_in_backup,
};
pub use check::{Backup, Damage, check_backup};
pub use manifest::{MANIFEST, has_cut_log};
pub use marks::{backup_age, backup_place, record_backup, take_suspect_entry};

/// The database files, in the order in which they are copied and restored. An interrupted restore can only leave a state without a log,
/// which the next start refuses.
const FILES: [&str; 2] = [state::FILE, log::FILE];
/// How often the two databases are copied at most. Both are copied again if the log was compacted past the state in between.
const TRIES_MAX: u32 = 5;

/// A progress callback, called with the amount that is done and the total amount.
pub type OnCopied<'a> = &'a mut dyn FnMut(u64, u64);

/// The result of [`backup`].
#[derive(Debug)]
pub struct NewBackup {
    /// What the folder holds.
    pub backup: Backup,
    /// What is wrong in the replica's own files, and was repaired in the copy.
    pub repaired: Option<Damage>,
    /// The attached files that the replica lacks.
    pub missing: Vec<MissingAttachment>,
}

/// Backs up a running or stopped replica into the empty folder `part`, and syncs its files. A running replica gets `patience` to fetch
/// each attached file that it lacks, and to write its state if its log is damaged. `on_read` counts entries, and `on_copied` the bytes of
/// attached files.
pub fn backup(
    data: &Path,
    part: &Path,
    patience: Duration,
    on_read: OnCopied<'_>,
    on_copied: OnCopied<'_>,
) -> Result<NewBackup, StorageError> {
    // This comes first, because a turn can end during the copy.
    let forgotten = forgotten_in(data)?;
    copy_both(data, part)?;
    let mut found = Databases::check(part, on_read)?;
    if let Some(Damage::Log { lost: Some(last), .. }) = found.damage {
        // The damaged entries may be acknowledged, and the replica may have applied them already.
        drop(StateView::open_after(data, last, patience)?);
        copy_both(data, part)?;
        found = Databases::check(part, on_read)?;
    }
    let Databases { owner, applied, extent, damage } = found;
    let mut is_cut = false;
    if let Some(damage) = &damage {
        damage.repair(part)?;
        if let Damage::Log { from, .. } = damage {
            marks::record_suspect_entry(data, *from);
            is_cut = true;
        }
    }
    write_marker(part, forgotten, assign_new_incarnation(part, owner.member.id)?)?;
    FILES.iter().try_for_each(|name| sync_file(&part.join(name)))?;
    let (files, lacking) = attachments::copy_files(data, part, (applied, extent.last), patience, on_copied)?;
    let manifest = Manifest { databases: manifest::checksums(part)?, files, is_cut };
    let backup = Backup::new(part, &manifest, Databases { owner, applied, extent, damage: None });
    manifest.write(&backup)?;
    // The replica's state has applied more of the newest messages than the copy.
    let missing = messages_with_files(data, &lacking)?;
    Ok(NewBackup { backup, repaired: damage, missing })
}

/// Creates `folder`, and fails unless a backup fits there twice. The disk may be the replica's, which needs space to grow and for snapshots.
pub fn require_backup_space(data: &Path, folder: &Path) -> Result<(), StorageError> {
    fs::create_dir_all(folder).map_err(StorageError::io("create", folder))?;
    remove_abandoned(folder, UNLOCKED_MAX);
    let databases: u64 =
        FILES.iter().filter_map(|name| fs::metadata(data.join(name)).ok()).map(|file| file.len()).sum();
    let files: u64 = files_of(data)?.into_iter().map(|(_, bytes)| bytes).sum();
    let FreeSpace { needed, free } = space_for(folder, 2 * (databases + files))?;
    if free < needed {
        return Err(StorageError::NoRoomForBackup {
            folder: folder.to_owned(),
            needed: needed >> 20,
            free: free >> 20,
        });
    }
    Ok(())
}

/// Returns whether `dir` is a backup, rather than the data directory of a replica. A backup in which a replica has run is no longer
/// one, although it still has its manifest. Only [`check_backup`] says whether it can be restored.
pub fn is_backup(dir: &Path) -> bool {
    dir.join(MANIFEST).exists() && !dir.join(LOCK).exists()
}

/// Copies the state and then the log, which may have grown or been compacted meanwhile.
fn copy_both(data: &Path, part: &Path) -> Result<(), StorageError> {
    let mut base = Index(0);
    for _ in 0..TRIES_MAX {
        for name in FILES {
            remove(&part.join(name))?;
        }
        let look = |conn: &Connection| state::position(conn, None);
        let copied = db::copy(&data.join(state::FILE), &part.join(state::FILE), look);
        let (applied, _) = copied.map_err(StorageError::of_state)?;
        db::copy(&data.join(log::FILE), &part.join(log::FILE), |_| Ok(()))?;
        base = LogReader::open(part)?.base()?.index;
        if base <= applied {
            return Ok(());
        }
    }
    Err(StorageError::CompactedMeanwhile(base))
}

/// Gives log and state in a folder a new incarnation, which no other replica knows.
fn assign_new_incarnation(folder: &Path, id: ReplicaId) -> Result<Member, StorageError> {
    let member = Member { id, incarnation: log::random_incarnation()? };
    db::change(&folder.join(log::FILE), |log| log::assign_new_incarnation(log, member))?;
    db::change(&folder.join(state::FILE), |state| state::adopt(state, member))?;
    Ok(member)
}

fn forgotten_in(dir: &Path) -> Result<Index, StorageError> {
    Ok(forgotten_up_to(dir, LogReader::open(dir)?.owner()?.member))
}

/// Restores a replica's data directory from a backup. The directory must not contain a log or a state. Returns the attached files that
/// are missing or damaged in the backup: their messages are restored without them.
pub fn restore(
    backup: &Backup,
    data: &Path,
    id: ReplicaId,
    on_copied: OnCopied<'_>,
) -> Result<Vec<FileHash>, StorageError> {
    let from = &backup.path;
    if let Some(there) = FILES.map(|name| data.join(name)).into_iter().find(|path| path.exists()) {
        return Err(StorageError::Occupied(there));
    }
    let dir = DataDir::open(data, id)?;
    // A search index in this directory belongs to an earlier state.
    state::forget_index(dir.path());
    let part = ScratchDir::new_in(dir.path())?;
    backup.copy_databases(part.path())?;
    write_marker(dir.path(), forgotten_in(from)?, assign_new_incarnation(part.path(), id)?)?;
    let source = FileStore::of(from);
    let files = FileStore::of(dir.path());
    files.open()?;
    let mut copied = 0;
    let mut lost = Vec::new();
    for (hash, bytes) in files_of_backup(part.path())? {
        match files.copy(&source, hash) {
            Err(StorageError::BadFile) => lost.push(hash),
            copied => drop(copied?),
        }
        copied += bytes;
        on_copied(copied, backup.files.1);
    }
    for name in FILES {
        let path = part.path().join(name);
        sync_file(&path)?;
        rename(&path, &dir.path().join(name))?;
        sync_dir(dir.path())?;
    }
    Ok(lost)
}

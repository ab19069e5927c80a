//! A folder for unfinished files: a copy, or a state that is being derived.
//!
//! Promises
//! - The folder is removed with its process. If the process is killed, the next one that works at the same place
//!   removes it, or the replica when it starts.
//! - A folder in use is never removed: its process holds a lock on it, which ends with the process.

use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;

use super::dir::sync_dir;
use super::error::StorageError;

/// The prefix of the names of scratch folders.
pub(super) const PREFIX: &str = "plainsong-scratch-";

/// The age below which an unlocked scratch folder is left alone: its creator may be about to lock it.
pub(super) const UNLOCKED_MAX: Duration = Duration::from_secs(60);

/// A locked temporary folder for unfinished files. Dropping it deletes the folder.
#[derive(Debug)]
pub struct ScratchDir {
    folder: TempDir,
    _lock: File,
}

impl ScratchDir {
    /// Creates a scratch folder in the existing folder `parent`, and deletes abandoned ones there.
    pub fn new_in(parent: &Path) -> Result<Self, StorageError> {
        remove_abandoned(parent, UNLOCKED_MAX);
        let fail = StorageError::io("create a folder in", parent);
        let made = tempfile::Builder::new().prefix(PREFIX).tempdir_in(parent).and_then(|folder| {
            let lock = File::open(folder.path())?;
            lock.try_lock()?;
            Ok(Self { folder, _lock: lock })
        });
        made.map_err(fail)
    }

    /// Returns the folder's path.
    pub fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Keeps the folder by renaming it durably to `to`, which must be in the same parent folder. Its files must be synced.
    pub fn keep_as(self, to: &Path) -> Result<(), StorageError> {
        sync_dir(self.path())?;
        fs::rename(self.path(), to).map_err(StorageError::io("rename", self.path()))?;
        // It has left that path: there is nothing to remove.
        sync_dir(&self.folder.keep().with_file_name("."))
    }
}

/// Deletes the scratch folders in `parent` that no process has locked and that were not changed for `idle`. Errors are ignored, because a
/// later call tries again.
pub(super) fn remove_abandoned(parent: &Path, idle: Duration) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let is_ours = entry.file_name().to_str().is_some_and(|name| name.starts_with(PREFIX));
        if is_ours && is_abandoned(&entry, idle).unwrap_or(false) && fs::remove_dir_all(entry.path()).is_ok() {
            log::info!("removed {}, which a killed process had left", entry.path().display());
        }
    }
}

fn is_abandoned(entry: &fs::DirEntry, idle: Duration) -> std::io::Result<bool> {
    // This does not follow a link.
    let found = entry.metadata()?;
    let is_idle = found.modified()?.elapsed().is_ok_and(|since| since >= idle);
    Ok(found.is_dir() && is_idle && File::open(entry.path())?.try_lock().is_ok())
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    fn age(folder: &Path) {
        let then = SystemTime::now() - 2 * UNLOCKED_MAX;
        File::open(folder).and_then(|folder| folder.set_modified(then)).expect("its owner may");
    }

    #[test]
    fn leftovers_of_a_killed_process_are_removed_and_those_in_use_are_kept() {
        let parent = tempfile::tempdir().expect("a temporary folder");
        let used = ScratchDir::new_in(parent.path()).expect("made");
        let [left, young, other] = ["plainsong-scratch-left", "plainsong-scratch-young", "other"].map(|name| {
            let folder = parent.path().join(name);
            fs::create_dir(&folder).expect("made");
            fs::write(folder.join("state.db"), "half").expect("written");
            folder
        });
        [used.path(), &left, &other].into_iter().for_each(age);
        let next = ScratchDir::new_in(parent.path()).expect("made");
        assert!(!left.exists());
        assert!([used.path(), &young, &other, next.path()].into_iter().all(Path::exists));
        let gone = next.path().to_owned();
        drop(next);
        assert!(!gone.exists());
        let to = parent.path().join("kept");
        used.keep_as(&to).expect("renamed");
        assert!(to.is_dir());
    }
}

//! Folders with files that were replaced, and are kept for the operator: in a data directory, and in a replica's archive.
//!
//! # Promise
//! A folder is deleted only for a `forget` entry that is later than the folder. A replica that was restored or has started empty takes a
//! turn for an old entry too, and the folder may then have the last copy of a message.

use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use chat::{ForgetRecord, Millis};

use crate::dir::{ignore_not_found, sync_dir};
use crate::error::StorageError;
use crate::series::Extent;
use crate::state::StateView;

/// The prefix of the names of these folders.
pub(crate) const PREFIX: &str = "set-aside-";
/// The file in such a folder that says when it was set aside, in Unix milliseconds.
const TIME_FILE: &str = "set-aside-at";
/// How much of a reason becomes part of a folder's name.
const REASON_BYTES_MAX: usize = 40;

/// Moves those of the files `names` that exist in `parent` to a new folder there, in this order. The folder is named after `reason`, and
/// counts as set aside at `time`.
pub(crate) fn move_away(parent: &Path, names: &[&str], reason: &str, time: Millis) -> Result<PathBuf, StorageError> {
    let folder = new_folder(parent, reason)?;
    // This must work on a full disk too. The time of the folder itself then counts.
    let _ = set_time(&folder, time);
    for name in names {
        let from = parent.join(name);
        ignore_not_found(fs::rename(&from, folder.join(name))).map_err(StorageError::io("set aside", from))?;
    }
    sync_dir(&folder)?;
    sync_dir(parent)?;
    Ok(folder)
}

/// Returns the present time, or a later one that the files in the data directory `data` have seen. A host's clock may be wrong after a
/// disaster, and no `forget` entry in those files must seem to be later than they are.
pub(crate) fn now_for(data: &Path) -> Millis {
    let last_entry = Extent::of(data).ok().flatten().map(|extent| Millis(extent.time));
    let state = StateView::open(data).ok().flatten();
    let last_forget = state.and_then(|state| ForgetRecord::newest(state.store()).ok()?).map(|record| record.time);
    last_entry.into_iter().chain(last_forget).fold(Millis::from_system_time(SystemTime::now()), Millis::max)
}

/// Lets the next turn to forget delete `folder`, whenever its entry was written.
pub fn release_set_aside(folder: &Path) -> Result<(), StorageError> {
    set_time(folder, Millis(0))
}

fn set_time(folder: &Path, time: Millis) -> Result<(), StorageError> {
    let path = folder.join(TIME_FILE);
    let written = File::create(&path).and_then(|mut file| writeln!(file, "{}", time.0).and_then(|()| file.sync_all()));
    written.map_err(StorageError::io("write", &path))
}

/// Returns when `path` was set aside. That of release 0.9.0 has no record, and an operator may have packed a folder into a file.
fn time_of(path: &Path) -> Result<Millis, StorageError> {
    let recorded = fs::read_to_string(path.join(TIME_FILE)).ok();
    if let Some(time) = recorded.and_then(|text| text.strip_suffix('\n')?.parse().ok()) {
        return Ok(Millis(time));
    }
    let changed = fs::symlink_metadata(path).and_then(|found| found.modified());
    changed.map(Millis::from_system_time).map_err(StorageError::io("inspect", path))
}

/// Creates a folder, and appends a number if its name is taken.
fn new_folder(parent: &Path, reason: &str) -> Result<PathBuf, StorageError> {
    let reason = reason.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '-' });
    let name = format!("{PREFIX}{}", String::from_iter(reason.take(REASON_BYTES_MAX)));
    let mut folder = parent.join(&name);
    let mut n = 1;
    loop {
        match fs::create_dir(&folder) {
            Ok(()) => return Ok(folder),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                n += 1;
                folder = parent.join(format!("{name}-{n}"));
            }
            Err(error) => return Err(StorageError::io("create", folder)(error)),
        }
    }
}

/// Returns what was set aside in the folder `parent`, sorted by name.
pub fn list_set_aside(parent: &Path) -> Result<Vec<PathBuf>, StorageError> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(parent).map_err(StorageError::io("read", parent))? {
        let entry = entry.map_err(StorageError::io("read", parent))?;
        if entry.file_name().as_encoded_bytes().starts_with(PREFIX.as_bytes()) {
            paths.push(entry.path());
        }
    }
    paths.sort_unstable();
    Ok(paths)
}

/// Deletes what was set aside in `parent` before the `forget` entry `record`.
pub(crate) fn delete_earlier(parent: &Path, record: ForgetRecord) -> Result<(), StorageError> {
    for path in list_set_aside(parent)? {
        if time_of(&path)? >= record.time {
            log::warn!("{} stays, because it is newer than the last `forget`; the next one deletes it", path.display());
            continue;
        }
        let is_folder = fs::symlink_metadata(&path).is_ok_and(|found| found.is_dir());
        let removed = if is_folder { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
        removed.map_err(StorageError::io("remove", &path))?;
        log::info!("deleted {}, which was set aside", path.display());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_set_aside_before_a_forget_entry_is_deleted() {
        let parent = tempfile::tempdir().expect("a temporary folder");
        let [early, equal, released] =
            [99, 100, 101].map(|time| move_away(parent.path(), &[], "test", Millis(time)).expect("set aside"));
        release_set_aside(&released).expect("written");
        let packed = parent.path().join("set-aside-1-restore.tar");
        fs::write(&packed, "").expect("written");
        let own = parent.path().join("log.db");
        fs::write(&own, "").expect("written");
        let remaining_after = |time| {
            delete_earlier(parent.path(), ForgetRecord { index: 1, time }).expect("deleted");
            [&early, &equal, &released, &packed].map(|path| path.exists())
        };
        assert_eq!(remaining_after(Millis(100)), [false, true, false, true]);
        assert_eq!(remaining_after(Millis(u64::MAX)), [false; 4]);
        assert!(own.exists());
    }
}

//! A replica's data directory: one process at a time, and always the same replica.
//!
//! ```text
//! data/3/lock           held while the replica runs; names its process
//! data/3/log.db         the replay log (and -wal, -shm)
//! data/3/state.db       the state, derived from it (and -wal, -shm)
//! data/3/base/          the state as it was where the log begins
//! data/3/files/         the files that go with messages
//! data/3/addresses      the last known addresses of host names, for a start without DNS
//! data/3/reserve        disk space that is released when the disk is full
//! data/3/outgoing.db    a snapshot for a replica that lacks compacted entries (.part while it is made)
//! data/3/incoming.db    a fetched snapshot that will become state.db (.part and .as while it is fetched)
//! data/3/forgotten      the newest `forget` entry that this directory has carried out
//! data/3/lineage        the clusters that a recovery has replaced
//! data/3/backed-up      where the newest backup is (and `suspect`, an entry that it has found damaged)
//! data/3/restoring      the backup from which an unfinished `apply --restore` has filled this directory
//! data/3/rewrite.part   a database while it is rewritten without removed content
//! data/3/set-aside-…/   files that were replaced, kept for the operator
//! data/3/plainsong-scratch-…/  files of a running tool
//! ```
//!
//! Files that were served from are deleted only when a fetched snapshot replaces the state, and in a turn to forget: see `set_aside`.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Read as _, Seek as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use plainsong_consensus::{Boot, ReplicaId};
use plainsong_platform::disk;

use super::error::StorageError;
use super::{base_state, db, lineage, log, scratch, set_aside};

/// The files that belong to one incarnation of a replica, and are set aside together.
///
/// Moving them in this order makes a crash half-way harmless: as long as `log.db` is in place, so is its write-ahead log; `state.db` alone
/// is refused; and SQLite drops a write-ahead log whose database is new.
const INCARNATION_FILES: [&str; 7] =
    ["log.db", "state.db", "log.db-wal", "state.db-wal", "log.db-shm", "state.db-shm", base_state::FOLDER];

/// The files that do not depend on the data.
const OF_THE_HOST: [&str; 3] = [LOCK, "addresses", "reserve"];

/// The folder with the alerts that a replica could not store in the log.
pub const KEPT_FOLDER: &str = "kept";

/// The files of the state, which can be derived again from the log.
const STATE: [&str; 3] = ["state.db", "state.db-wal", "state.db-shm"];

/// The permission bits for the group and for other users.
const FOR_OTHERS: u32 = 0o077;

/// The file that is locked. It stays when the lock is released.
pub(super) const LOCK: &str = "lock";

/// A replica's data directory, locked against other processes. The lock is held until this value is dropped, or the
/// process ends in any way.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    boot: Boot,
    _lock: File,
}

impl DataDir {
    /// Creates the data directory if needed, locks it, and fails if it belongs to another replica.
    ///
    /// An unreadable log is not an error here, because the caller may be about to move it aside.
    pub fn open(path: &Path, id: ReplicaId) -> Result<Self, StorageError> {
        fs::create_dir_all(path).map_err(StorageError::io("create", path))?;
        let lock = lock(path)?;
        restrict_to_owner(path);
        sync_dir(path)?;
        // Tools that work in this folder hold its lock, too.
        scratch::remove_abandoned(path, Duration::ZERO);
        if let Some(parent) = path.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            sync_dir(parent)?;
            // `verify` works there.
            scratch::remove_abandoned(parent, scratch::UNLOCKED_MAX);
        }
        let owner = log::peek(path).ok().flatten();
        if let Some(owner) = owner.as_ref().filter(|owner| owner.replica != id) {
            return Err(StorageError::OtherReplica { path: path.to_owned(), found: owner.replica, wanted: id });
        }
        Ok(Self { path: path.to_owned(), boot: owner.map_or(Boot(0), |owner| owner.boot), _lock: lock })
    }

    /// Returns the directory's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Moves log and state into a folder of their own, so that the replica can start again without data, as if its disk had been wiped.
    /// Returns the folder. Both stores must have been dropped before.
    pub fn set_aside(&mut self, reason: &str) -> Result<PathBuf, StorageError> {
        // The next log can have other messages under the same ids.
        super::state::forget_index(&self.path);
        let folder = self.move_away(&INCARNATION_FILES, reason)?;
        self.boot = Boot(0);
        Ok(folder)
    }

    /// Like [`Self::set_aside`], but also moves the attached files and all else that belongs to the data, which another cluster would
    /// delete or misread. Returns `None` if there is nothing to move.
    pub fn set_aside_all(&mut self, reason: &str) -> Result<Option<PathBuf>, StorageError> {
        self.set_aside_except(&[], reason)
    }

    /// Like [`Self::set_aside_all`], for a replica that is to join the successor of its cluster. The alerts that it has kept stay, because
    /// they are still to enter the log.
    pub fn set_aside_succeeded(&mut self) -> Result<Option<PathBuf>, StorageError> {
        self.set_aside_except(&[KEPT_FOLDER, lineage::FILE], "succeeded")
    }

    fn set_aside_except(&mut self, staying: &[&str], reason: &str) -> Result<Option<PathBuf>, StorageError> {
        super::state::forget_index(&self.path);
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.path).map_err(StorageError::io("read", &self.path))? {
            names.extend(entry.map_err(StorageError::io("read", &self.path))?.file_name().into_string());
        }
        names.retain(|name| !OF_THE_HOST.contains(&name.as_str()) && !name.starts_with(set_aside::PREFIX));
        names.retain(|name| !staying.contains(&name.as_str()));
        if names.is_empty() {
            return Ok(None);
        }
        let names = Vec::from_iter(INCARNATION_FILES.into_iter().chain(names.iter().map(String::as_str)));
        let folder = self.move_away(&names, reason)?;
        self.boot = Boot(0);
        Ok(Some(folder))
    }

    /// Moves only the state into a new folder, so that it is derived again from the log. Returns the folder. The state's store must have
    /// been dropped before.
    pub fn set_aside_state(&mut self, reason: &str) -> Result<PathBuf, StorageError> {
        super::state::forget_index(&self.path);
        self.move_away(&STATE, reason)
    }

    /// Moves a complete state database from the folder `from`, on the same file system, into this data directory. The
    /// previous state must have been moved aside.
    pub fn install_state(&mut self, from: &Path) -> Result<(), StorageError> {
        rename(&from.join(STATE[0]), &self.path.join(STATE[0]))?;
        sync_dir(&self.path)
    }

    fn move_away(&self, names: &[&str], reason: &str) -> Result<PathBuf, StorageError> {
        let boot = log::peek(&self.path).ok().flatten().map_or(self.boot, |owner| owner.boot);
        set_aside::move_away(&self.path, names, &format!("{boot}-{reason}"), set_aside::now_for(&self.path))
    }
}

fn lock(path: &Path) -> Result<File, StorageError> {
    let name = path.join(LOCK);
    let mut options = db::no_follow_options();
    let file = options.read(true).write(true).create(true).truncate(false).open(&name);
    let mut file = file.map_err(StorageError::io("open", &name))?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            let mut text = String::new();
            let holder = match file.read_to_string(&mut text) {
                Ok(n) if n > 0 => text.trim().to_owned(),
                _ => "another process".to_owned(),
            };
            return Err(StorageError::InUse { path: path.to_owned(), holder });
        }
        Err(TryLockError::Error(error)) => return Err(StorageError::io("lock", name)(error)),
    }
    // The number is only a hint for the operator: a full disk must not keep a replica from starting.
    let _ =
        file.set_len(0).and_then(|()| file.rewind()).and_then(|()| writeln!(file, "process {}", std::process::id()));
    Ok(file)
}

/// Removes the permissions of group and others from a folder and all that is in it. A file of another user cannot be changed: it
/// gets a warning in the log.
///
/// This works by path and opens no file, because closing a descriptor would drop SQLite's locks (see [`super::db`]).
pub fn restrict_to_owner(path: &Path) {
    let Ok(found) = fs::metadata(path) else { return };
    let mut allowed = found.permissions();
    if allowed.mode() & FOR_OTHERS != 0 {
        allowed.set_mode(allowed.mode() & !FOR_OTHERS);
        if let Err(error) = fs::set_permissions(path, allowed) {
            ::log::warn!(
                "other users may read {}, and this one cannot change it ({error}): `chmod` it",
                path.display()
            );
        }
    }
    if found.is_dir() {
        // A folder that cannot be listed gives an error where it is used. Links are not followed: their targets may be another's.
        let entries = fs::read_dir(path).into_iter().flatten().flatten();
        let own = entries.filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()));
        for entry in own {
            restrict_to_owner(&entry.path());
        }
    }
}

/// Syncs a directory. A file's creation or renaming is durable only after this.
pub(super) fn sync_dir(path: &Path) -> Result<(), StorageError> {
    File::open(path).and_then(|dir| disk::sync(&dir)).map_err(StorageError::io("sync", path))
}

/// Syncs a file, so that its contents survive a crash of the machine.
pub(super) fn sync_file(path: &Path) -> Result<(), StorageError> {
    File::open(path).and_then(|file| disk::sync(&file)).map_err(StorageError::io("sync", path))
}

/// Renames the file `from` to `to`, without syncing its directory.
pub(super) fn rename(from: &Path, to: &Path) -> Result<(), StorageError> {
    fs::rename(from, to).map_err(StorageError::io("rename", from))
}

/// Removes a file, if it is there.
pub(super) fn remove(path: &Path) -> Result<(), StorageError> {
    ignore_not_found(fs::remove_file(path)).map_err(StorageError::io("remove", path))
}

/// Treats "not found" as success in the result of removing or moving a file.
pub(super) fn ignore_not_found(done: io::Result<()>) -> io::Result<()> {
    done.or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

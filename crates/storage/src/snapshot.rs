//! Snapshots of the state: created for a replica that lacks compacted entries, or fetched from another replica.
//!
//! # Creating
//! SQLite's online backup, over a separate connection, within one read transaction: it sees the state after one commit,
//! while the writer continues. There is one snapshot at a time, and a restart removes it.
//!
//! # Fetching
//! The bytes go to `incoming.part`, in order, however often the link breaks or the process ends (see `incoming`). Then
//! the whole file is checked against its checksum, its rows' checksums and the offer, made this replica's own, synced,
//! and renamed.
//!
//! # Installing
//! The replica must be stopped, because nothing of the old state is left to serve from. The steps have this order, and
//! the next start repairs a crash after any of them:
//!
//! 1. `incoming.db` has its name, complete and synced. *The log does not name it. The next start removes it, and the
//!    replica is as before.*
//! 2. One synced transaction of `log.db` makes the log begin after the snapshot's entry ([`super::install`]). *The state lags behind the
//!    base, and the snapshot is at the base. The next start continues with step 3. The base contains index and digest, so no other snapshot
//!    is mistaken for this one.*
//! 3. `state.db-wal` and `-shm` are removed, and this is synced. *The old `state.db` is still there, perhaps without
//!    its tail. It is behind the base as before, so 3 is repeated.* If the rename came first, SQLite would replay the
//!    old write-ahead log into the new file.
//! 4. `incoming.db` is renamed to `state.db`, and this is synced. *The state is at the base.*
//!
//! If a crash of the machine undoes a rename, the files are as after an earlier step, because each step is synced
//! before the next.

use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use bytes::{Bytes, BytesMut};
use plainsong_consensus::{Base, Index, Snapshot};
use plainsong_replica::wire::forget::FreeSpace;
use rusqlite::Connection;
use xxhash_rust::xxh3::Xxh3;

use super::base_state::BaseState;
use super::dir::{remove, rename, sync_dir};
use super::error::StorageError;
use super::log::{LogReader, SnapshotLogInfo};
use super::{db, state};

mod incoming;
#[cfg(test)]
mod tests;

pub use incoming::IncomingSnapshot;
pub(super) use incoming::is_fetched;

const OUTGOING: &str = "outgoing.db";
const OUTGOING_PART: &str = "outgoing.part";
const INCOMING: &str = "incoming.db";
const INCOMING_PART: &str = "incoming.part";
const INCOMING_AS: &str = "incoming.as";

/// The disk space that a copy of the state must leave free, because the log is written to the same disk.
const FREE_BYTES_MIN: u64 = 32 << 20;

/// How many bytes are read at a time to compute a checksum.
const HASH_BYTES: usize = 1 << 20;

/// A snapshot file that is ready to be sent to another replica. Dropping it deletes the file.
#[derive(Debug)]
pub struct OutgoingSnapshot {
    /// The snapshot's description: its entry, size and checksum.
    pub snapshot: Snapshot,
    path: PathBuf,
    file: File,
}

impl OutgoingSnapshot {
    /// Creates a snapshot of a running replica's current state, replacing any earlier one. Returns `None` if the log was compacted past the
    /// snapshot meanwhile: the caller should try again.
    pub fn create(dir: &Path) -> Result<Option<Self>, StorageError> {
        remove(&dir.join(OUTGOING))?;
        let made = Self::try_make(dir);
        if !matches!(made, Ok(Some(_))) {
            // On a full disk, the space of the partial copy is needed at once.
            db::remove(&dir.join(OUTGOING_PART))?;
        }
        made
    }

    fn try_make(dir: &Path) -> Result<Option<Self>, StorageError> {
        let part = dir.join(OUTGOING_PART);
        let path = dir.join(OUTGOING);
        db::remove(&part)?;
        let from = dir.join(state::FILE);
        make_space(dir, fs::metadata(&from).map_err(StorageError::io("inspect", &from))?.len())?;
        let position = |source: &Connection| state::position(source, None);
        let (applied, digest) = db::copy(&from, &part, position).map_err(StorageError::of_state)?;
        let log = LogReader::open(dir)?;
        let Some(log_info) = log.snapshot_log_info(applied, digest)? else { return Ok(None) };
        state::clean_copy_if_required(dir, &part, &log.owner()?)?;
        rename(&part, &path)?;
        let file = File::open(&path).map_err(StorageError::io("open", &path))?;
        let (bytes, checksum) = checksum(&path)?;
        let SnapshotLogInfo { base, named, cluster } = log_info;
        Ok(Some(Self { snapshot: Snapshot { base, named, cluster, bytes, checksum }, path, file }))
    }

    /// Reads up to `bytes_max` bytes of the snapshot from `offset` on. The result is empty at or after the end.
    pub fn read(&self, offset: u64, bytes_max: usize) -> Result<Bytes, StorageError> {
        let left = self.snapshot.bytes.saturating_sub(offset);
        let len = usize::try_from(left).unwrap_or(usize::MAX).min(bytes_max);
        let mut bytes = BytesMut::zeroed(len);
        self.file.read_exact_at(&mut bytes, offset).map_err(StorageError::io("read", &self.path))?;
        Ok(bytes.freeze())
    }
}

impl Drop for OutgoingSnapshot {
    fn drop(&mut self) {
        // What cannot be removed now is removed by the next copy, or the next start.
        let _ = fs::remove_file(&self.path);
    }
}

/// Finishes the installation of a snapshot that the log already begins after, and deletes leftover snapshot files. Runs at startup, before
/// the state is opened.
pub(super) fn clean_up_at_startup(dir: &Path, base: &Base) -> Result<(), StorageError> {
    db::remove(&dir.join(OUTGOING_PART))?;
    remove(&dir.join(OUTGOING))?;
    let incoming = dir.join(INCOMING);
    if !IncomingSnapshot::has_partial(dir) || incoming.exists() {
        IncomingSnapshot::discard(dir)?;
    }
    if !incoming.exists() {
        return Ok(());
    }
    let state = dir.join(state::FILE);
    let whole = (base.index, base.digest);
    let is_named = position_of(&incoming).is_ok_and(|position| position == whole);
    // A state that cannot be read is no better than one that is behind.
    let is_behind = !state.exists() || position_of(&state).map_or(true, |(applied, _)| applied < base.index);
    if !is_named || !is_behind {
        return db::remove(&incoming);
    }
    for end in ["-wal", "-shm"] {
        remove(&db::companion_path(&state, end))?;
    }
    sync_dir(dir)?;
    state::forget_index(dir);
    rename(&incoming, &state)?;
    sync_dir(dir)?;
    log::info!("the state is a copy of another replica's, after entry {}", base.index);
    Ok(())
}

fn position_of(path: &Path) -> Result<(Index, u64), StorageError> {
    state::position(&db::open_reader(path)?, None)
}

/// Returns a file's length and its XXH3 checksum.
pub(super) fn checksum(path: &Path) -> Result<(u64, u64), StorageError> {
    let fail = |error| StorageError::io("read", path)(error);
    let mut file = File::open(path).map_err(fail)?;
    let mut hasher = Xxh3::new();
    let mut bytes = 0;
    let mut buffer = vec![0; HASH_BYTES];
    loop {
        match file.read(&mut buffer).map_err(fail)? {
            0 => return Ok((bytes, hasher.digest())),
            n => {
                hasher.update(&buffer[..n]);
                bytes += n as u64;
            }
        }
    }
}

/// Checks that a snapshot of `bytes` fits on the disk, and deletes the base state if it does not: another replica needs the snapshot more
/// than the tools need the base state.
fn make_space(dir: &Path, bytes: u64) -> Result<(), StorageError> {
    require_space(dir, bytes).or_else(|_| {
        BaseState::of(dir).remove()?;
        require_space(dir, bytes)
    })
}

/// Fails with `NoRoom` unless `bytes` can be written and still leave space for the log.
pub(super) fn require_space(dir: &Path, bytes: u64) -> Result<(), StorageError> {
    let FreeSpace { needed, free } = space_for(dir, bytes)?;
    if free < needed { Err(StorageError::NoRoom { needed: needed >> 20, free: free >> 20 }) } else { Ok(()) }
}

/// Returns the disk space that is needed to write `bytes` and still leave space for the log, and the space that is free.
pub(super) fn space_for(dir: &Path, bytes: u64) -> Result<FreeSpace, StorageError> {
    let disk = rustix::fs::statvfs(dir).map_err(|error| StorageError::io("inspect", dir)(error.into()))?;
    Ok(FreeSpace { needed: bytes.saturating_add(FREE_BYTES_MIN), free: disk.f_bavail.saturating_mul(disk.f_frsize) })
}

/// Deletes all snapshots of a stopped replica, whether they are complete or not.
pub(super) fn delete_all(dir: &Path) -> Result<(), StorageError> {
    [INCOMING_AS, INCOMING_PART, INCOMING, OUTGOING_PART, OUTGOING]
        .iter()
        .try_for_each(|name| db::remove(&dir.join(name)))
}

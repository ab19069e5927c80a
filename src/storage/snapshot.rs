//! Snapshots of the state: made for a replica that lacks compacted entries, or fetched from another replica.
//!
//! # Making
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
//! 2. One synced transaction of `log.db`: the log begins behind the snapshot's entry ([`super::install`]). *Now the
//!    state is behind the base, and the snapshot is at the base. The next start continues with 3. The base contains
//!    index and digest, so no other snapshot is taken for this one.*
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
use rusqlite::Connection;
use xxhash_rust::xxh3::Xxh3;

use super::base_state::BaseState;
use super::dir::{remove, rename, sync_dir};
use super::error::StorageError;
use super::log::{Foot, LogReader};
use super::{db, state};
use crate::consensus::{Base, Index, Snapshot};

mod incoming;
#[cfg(test)]
mod tests;

pub use incoming::Incoming;
pub(super) use incoming::is_here;

const OUTGOING: &str = "outgoing.db";
const OUTGOING_PART: &str = "outgoing.part";
const INCOMING: &str = "incoming.db";
const INCOMING_PART: &str = "incoming.part";
const INCOMING_AS: &str = "incoming.as";

/// What a copy leaves free of the disk: the log is written there too.
const ROOM_SPARED: u64 = 32 << 20;

/// Read in one go, for the checksum.
const HASH_BYTES: usize = 1 << 20;

/// A copy that can be sent.
#[derive(Debug)]
pub struct OutgoingSnapshot {
    /// What it is.
    pub snapshot: Snapshot,
    path: PathBuf,
    file: File,
}

impl OutgoingSnapshot {
    /// Copies the state of a running replica as it is now; an earlier copy is removed. `None`: the log was cut beyond the
    /// copy while it was made; another try will do.
    pub fn make(dir: &Path) -> Result<Option<Self>, StorageError> {
        remove(&dir.join(OUTGOING))?;
        let made = Self::try_make(dir);
        if !matches!(made, Ok(Some(_))) {
            // On a full disk its room is needed at once.
            db::remove(&dir.join(OUTGOING_PART))?;
        }
        made
    }

    fn try_make(dir: &Path) -> Result<Option<Self>, StorageError> {
        let (part, path) = (dir.join(OUTGOING_PART), dir.join(OUTGOING));
        db::remove(&part)?;
        let from = dir.join(state::FILE);
        make_room(dir, fs::metadata(&from).map_err(StorageError::io("look at", &from))?.len())?;
        let position = |source: &Connection| state::position(source, None);
        let (applied, digest) = db::copy(&from, &part, position).map_err(StorageError::of_state)?;
        let Some(foot) = LogReader::open(dir)?.foot_of(applied, digest)? else { return Ok(None) };
        rename(&part, &path)?;
        let file = File::open(&path).map_err(StorageError::io("open", &path))?;
        let (bytes, checksum) = checksum(&path)?;
        let Foot { base, named, cluster } = foot;
        Ok(Some(Self { snapshot: Snapshot { base, named, cluster, bytes, checksum }, path, file }))
    }

    /// Up to `bytes_max` bytes from `offset` on; none behind the end.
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

/// At a start, before the state is opened: finishes an installation that the log has begun, and removes what belongs to
/// none.
pub(super) fn tidy(dir: &Path, base: &Base) -> Result<(), StorageError> {
    db::remove(&dir.join(OUTGOING_PART))?;
    remove(&dir.join(OUTGOING))?;
    let incoming = dir.join(INCOMING);
    if !Incoming::is_half_there(dir) || incoming.exists() {
        Incoming::discard(dir)?;
    }
    if !incoming.exists() {
        return Ok(());
    }
    let (state, whole) = (dir.join(state::FILE), (base.index, base.digest));
    let is_named = position_of(&incoming).is_ok_and(|position| position == whole);
    // A state that cannot be read is no better than one that is behind.
    let is_behind = !state.exists() || position_of(&state).map_or(true, |(applied, _)| applied < base.index);
    if !is_named || !is_behind {
        return db::remove(&incoming);
    }
    for end in ["-wal", "-shm"] {
        remove(&db::beside(&state, end))?;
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

/// Length and checksum.
pub(super) fn checksum(path: &Path) -> Result<(u64, u64), StorageError> {
    let fail = |error| StorageError::io("read", path)(error);
    let mut file = File::open(path).map_err(fail)?;
    let mut hasher = Xxh3::new();
    let (mut bytes, mut buffer) = (0, vec![0; HASH_BYTES]);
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

/// The same for a snapshot: another replica needs it more than the tools need the base state.
fn make_room(dir: &Path, bytes: u64) -> Result<(), StorageError> {
    require_room(dir, bytes).or_else(|_| {
        BaseState::of(dir).remove()?;
        require_room(dir, bytes)
    })
}

/// Refuses what would fill the disk: the log needs it more.
pub(super) fn require_room(dir: &Path, bytes: u64) -> Result<(), StorageError> {
    let there = rustix::fs::statvfs(dir).map_err(|error| StorageError::io("look at", dir)(error.into()))?;
    let free = there.f_bavail.saturating_mul(there.f_frsize);
    let needed = bytes.saturating_add(ROOM_SPARED);
    if free < needed { Err(StorageError::NoRoom { needed: needed >> 20, free: free >> 20 }) } else { Ok(()) }
}

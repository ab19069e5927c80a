//! The *base state*: the state as of the point where the log begins. `plainsong replay` starts from it, and it supplies the digest at that
//! point, which log compaction needs.
//!
//! ```text
//! data/3/base/state.db    a second state, written only while it is advanced
//! data/3/base/copy.part   a copy of the served state, while it is made
//! data/3/base/mark        an entry and the digest there, while a second state finds no room
//! ```
//!
//! Entries are applied to the base state before they leave the log. So the two always meet, and a restart loses nothing. A log that was
//! compacted without a base state (by an earlier release, or after a fetched snapshot) gets a copy of the live state. That copy is ahead of
//! the log's beginning, and the log is compacted up to it once those entries may be removed.
//!
//! # Promises
//! - The log is told to begin at an entry only when the state there is on stable storage. So after any crash the base state
//!   is not behind the log. One that is behind it, or belongs to another log, is removed.
//! - A file that could not be written or synced is not used again: the caller removes it ([`BaseState::remove`]).
//! - The log keeps what a tool still needs: no compaction is reported as prepared while another process reads an earlier base state.

#[cfg(test)]
mod tests;

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use plainsong_consensus::{Base, Checkpoint, Index, Recovered};
use plainsong_replica::machine::{self, MachineStorage as _};
use rusqlite::Connection;

use super::archive::History;
use super::dir::{ignore_not_found, rename, sync_dir, sync_file};
use super::error::StorageError;
use super::log::{LogOwner, LogReader};
use super::snapshot::require_space;
use super::state::{self, StateStore};
use super::{DataDir, db};

/// The name of the base state's folder in the data directory.
pub(super) const FOLDER: &str = "base";
const PART: &str = "copy.part";
const MARK: &str = "mark";

/// How many bytes of entries are applied in one transaction. A replica that shuts down waits for at most one transaction.
const PAGE_BYTES: usize = 1 << 18;
/// How many transactions share one sync. Until the sync, their pages are in the base state's write-ahead log.
const TRANSACTIONS_PER_SYNC: u32 = 4;
/// The disk space that the transactions between two syncs may need.
const ROOM_BYTES: u64 = 256 << 20;

/// A callback that is polled during long work. It returns `true` if the work should be abandoned because the replica is stopping.
pub type ShouldStop<'a> = &'a mut dyn FnMut() -> bool;

/// A handle to a replica's base state. Only one thread of the replica uses it.
#[derive(Clone, Debug)]
pub struct BaseState {
    data: PathBuf,
}

impl BaseState {
    /// Returns a handle to the base state in the data directory `data`, without opening anything.
    pub fn of(data: &Path) -> Self {
        Self { data: data.to_owned() }
    }

    fn folder(&self) -> PathBuf {
        self.data.join(FOLDER)
    }

    fn file(&self) -> PathBuf {
        self.folder().join(state::FILE)
    }

    /// Deletes the base state, because the log needs the disk space or the file cannot be trusted.
    pub fn remove(&self) -> Result<(), StorageError> {
        ignore_not_found(fs::remove_dir_all(self.folder())).map_err(StorageError::io("remove", self.folder()))
    }

    /// Returns the index and digest of the base state. If the log was compacted and no base state fits it, first copies the live state.
    pub fn require(&self, should_stop: ShouldStop<'_>) -> Result<Checkpoint, StorageError> {
        let log = LogReader::open(&self.data)?;
        let owner = log.owner()?;
        let base = log.base()?;
        let last = log.last()?;
        let found = match position(&self.file(), &owner) {
            Err(error) if is_unusable(&error) => None,
            found => found?.filter(|at| fits(*at, &base, last)),
        };
        // A mark at or before the beginning of the log is of no use.
        let mark = || self.mark(&owner).filter(|mark| base.index < mark.index && mark.index <= last);
        if let Some(at) = found.or_else(mark) {
            return Ok(at);
        }
        self.remove()?;
        if base.index == Index(0) {
            return Ok(Checkpoint { index: Index(0), digest: 0 });
        }
        let copied = self.copy_live_state(&owner, should_stop);
        if copied.is_err() {
            // On a full disk, the space of the partial copy is needed at once.
            self.remove()?;
        }
        copied
    }

    /// Replaces the base state with a copy of the live state, so that the log can be compacted up to the last applied entry.
    pub(super) fn replace_with_live_state(&self) -> Result<(), StorageError> {
        self.remove()?;
        let copied = self.copy_live_state(&LogReader::open(&self.data)?.owner()?, &mut || false);
        if copied.is_err() {
            self.remove()?;
        }
        copied.map(drop)
    }

    fn copy_live_state(&self, owner: &LogOwner, should_stop: ShouldStop<'_>) -> Result<Checkpoint, StorageError> {
        let from = self.data.join(state::FILE);
        let folder = self.folder();
        require_space(&self.data, fs::metadata(&from).map_err(StorageError::io("inspect", &from))?.len())?;
        let (source, at) = hold(&from, owner)?;
        fs::create_dir_all(&folder).map_err(StorageError::io("create", &folder))?;
        let part = folder.join(PART);
        db::copy_in_transaction(&source, &part, should_stop)?;
        drop(source);
        sync_file(&part)?;
        rename(&part, &self.file())?;
        self.sync_names()?;
        Ok(at)
    }

    fn sync_names(&self) -> Result<(), StorageError> {
        sync_dir(&self.folder())?;
        sync_dir(&self.data)
    }

    /// Advances the base state to entry `to`, and returns the entry up to which the log may then be compacted. `None` means that the base
    /// state is already past `to`, so the log must not be compacted yet.
    pub fn advance(&self, to: Index, should_stop: ShouldStop<'_>) -> Result<Option<Checkpoint>, StorageError> {
        let at = self.require(should_stop)?;
        if at.index > to {
            return Ok(None);
        }
        if at.index > Index(0) && !self.file().exists() {
            return Ok(Some(at));
        }
        let log = LogReader::open(&self.data)?;
        let folder = self.folder();
        fs::create_dir_all(&folder).map_err(StorageError::io("create", &folder))?;
        let mut state = StateStore::open_base(&folder, &log.owner()?)?;
        // What a killed process has written may not be on stable storage.
        state.checkpoint_and_sync()?;
        for pages in 1.. {
            if state.applied() >= to {
                break;
            }
            if should_stop() {
                return Err(StorageError::Stopping);
            }
            require_space(&self.data, ROOM_BYTES)?;
            apply_some(&log, &mut state, to)?;
            if pages % TRANSACTIONS_PER_SYNC == 0 {
                state.checkpoint_and_sync()?;
            }
        }
        state.checkpoint_and_sync()?;
        let mark = Checkpoint { index: state.applied(), digest: state.digest() };
        // Closing the state also removes its write-ahead log.
        drop(state);
        self.sync_names()?;
        Ok(Some(mark))
    }

    /// Deletes a base state that cannot be written, and records the live state's index and digest. The log can later be compacted up to
    /// that entry without a base state.
    pub fn discard_and_mark(&self) -> Result<(), StorageError> {
        self.remove()?;
        let owner = LogReader::open(&self.data)?.owner()?;
        let folder = self.folder();
        let Some(at) = position(&self.data.join(state::FILE), &owner)? else { return Ok(()) };
        let path = folder.join(MARK);
        let written =
            fs::create_dir_all(&folder).and_then(|()| db::overwrite(&path)?.write_all(line(&owner, at).as_bytes()));
        written.map_err(StorageError::io("write", path))
    }

    fn mark(&self, owner: &LogOwner) -> Option<Checkpoint> {
        let text = fs::read_to_string(self.folder().join(MARK)).ok()?;
        let mut fields = text.split('|');
        let index = Index(fields.next()?.parse().ok()?);
        let at = Checkpoint { index, digest: u64::from_str_radix(fields.next()?, 16).ok()? };
        // The mark is not synced, so it counts only if it is complete.
        (text == line(owner, at)).then_some(at)
    }
}

fn line(owner: &LogOwner, at: Checkpoint) -> String {
    let text = format!("{}|{:x}|{}", at.index, at.digest, owner.member);
    format!("{text}|{:08x}\n", crc32fast::hash(text.as_bytes()))
}

/// Applies the next entries, up to `to` at most, in one transaction.
fn apply_some(log: &LogReader, state: &mut StateStore, to: Index) -> Result<(), StorageError> {
    let next = state.applied().next();
    let entries = log.read(next, to, PAGE_BYTES)?;
    if entries.first().is_none_or(|entry| entry.index != next) {
        return Err(StorageError::CompactedMeanwhile(next));
    }
    let mut effects = Vec::new();
    state.begin()?;
    for entry in &entries {
        machine::apply(state, entry, &mut effects)?;
        effects.clear();
    }
    state.commit()
}

/// Returns whether a state at `at` can be continued with a log that holds the entries after `base` up to `last`.
fn fits(at: Checkpoint, base: &Base, last: Index) -> bool {
    let is_there = (at.index, at.digest) == (base.index, base.digest);
    (at.index > base.index || is_there) && at.index <= last
}

fn is_unusable(error: &StorageError) -> bool {
    error.is_state_unusable() || error.is_of_another_release() || matches!(error, StorageError::ForeignState)
}

/// Returns the index and digest of the state in `file`, or `None` if the file does not exist.
fn position(file: &Path, owner: &LogOwner) -> Result<Option<Checkpoint>, StorageError> {
    if file.exists() { hold(file, owner).map(|(_, at)| Some(at)) } else { Ok(None) }
}

/// Opens a state that belongs to `owner`'s log, in a read transaction that sees the same contents as long as the connection is open.
fn hold(file: &Path, owner: &LogOwner) -> Result<(Connection, Checkpoint), StorageError> {
    let open = || {
        let conn = db::open_snapshot(file)?;
        let (index, digest) = state::position_for(&conn, owner)?;
        Ok((conn, Checkpoint { index, digest }))
    };
    open().map_err(StorageError::of_state)
}

// --- in the place of the served state ------------------------------------------------------------------------------

/// Moves the base state into the place of a live state that is lost. It is not copied, so that if it is damaged too, the next start does
/// not find it again. If no base state fits the log, the live state is left as it is.
pub(super) fn restore(dir: &mut DataDir, recovered: &Recovered, applied: Index) -> Result<(), StorageError> {
    let base = BaseState::of(dir.path());
    let owner = LogReader::open(dir.path())?.owner()?;
    let settled = || {
        let at = position(&base.file(), &owner)?.filter(|at| fits(*at, &recovered.base, recovered.last));
        if at.is_some() {
            StateStore::open_base(&base.folder(), &owner)?.checkpoint_and_sync()?;
        }
        Ok(at)
    };
    let at = match settled().map_err(StorageError::of_state) {
        Err(error) if is_unusable(&error) => return base.remove(),
        settled => settled?,
    };
    let Some(at) = at else { return Ok(()) };
    if applied == Index(0) {
        db::remove(&dir.path().join(state::FILE))?;
    } else {
        dir.set_aside_state("behind-log")?;
    }
    dir.install_state(&base.folder())?;
    ::log::warn!("the state is derived again from the one after entry {}, where the log begins", at.index);
    Ok(())
}

// --- for the tools -------------------------------------------------------------------------------------------------

/// The starting point for rebuilding a state from the log: the empty state before entry 1 of the log or its archive, or else the base
/// state.
///
/// While this value exists, a running replica does not remove the entries after that point.
#[derive(Debug)]
pub struct StateSource {
    /// The index of the starting point: the state after this entry is the earliest that can be rebuilt.
    pub at: Index,
    /// The time of entry `at`, in Unix milliseconds.
    pub time: u64,
    held: Option<Connection>,
}

impl StateSource {
    /// Finds the earliest point from which a state can be rebuilt. Returns `None` if the log's first entries are gone, and there is no
    /// usable copy of the state as of the log's beginning.
    pub fn find(history: &History, data: &Path) -> Result<Option<Self>, StorageError> {
        if history.first()? == Index(1) {
            return Ok(Some(Self { at: Index(0), time: 0, held: None }));
        }
        let log = history.log();
        let file = BaseState::of(data).file();
        if !file.exists() {
            return Ok(None);
        }
        let (conn, at) = match hold(&file, &log.owner()?) {
            Err(error) if is_unusable(&error) => return Ok(None),
            held => held?,
        };
        // Read the base only after opening the base state: from then on the log is not compacted past it.
        let base = log.base()?;
        if !fits(at, &base, log.last()?) {
            return Ok(None);
        }
        let time = match log.read(at.index, at.index, 0)?.first() {
            Some(entry) if at.index > base.index => entry.time,
            Some(_) | None => base.time,
        };
        Ok(Some(Self { at: at.index, time, held: Some(conn) }))
    }

    /// Creates the state database from which a replay of `owner`'s log starts, in the folder `into`, which must not
    /// contain a state. It is a working copy of the state saved for the log's beginning, or empty if the replay starts
    /// at entry 1.
    pub fn state(&self, into: &Path, owner: &LogOwner) -> Result<StateStore, StorageError> {
        let Some(source) = &self.held else { return StateStore::create_scratch(into, owner) };
        db::copy_in_transaction(source, &into.join(state::FILE), &mut || false)?;
        StateStore::open_scratch(into, owner)
    }
}

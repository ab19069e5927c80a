//! The *base state*: the state as it was where the log begins. `plainsong replay` starts from it, and it knows the digest
//! there, which a cut of the log needs.
//!
//! ```text
//! data/3/base/state.db    a second state, written only while it is advanced
//! data/3/base/copy.part   a copy of the served state, while it is made
//! data/3/base/mark        an entry and the digest there, while a second state finds no room
//! ```
//!
//! Before entries leave the log, they are applied here. So the two always meet, and a restart loses nothing. A log that was
//! cut without a base state (by an earlier release, or behind a fetched snapshot) gets a copy of the served one. That copy is
//! ahead of the log's beginning, and the log is cut there once those entries may go.
//!
//! # Promises
//! - The log is told to begin at an entry only when the state there is on stable storage. So after any crash the base state
//!   is not behind the log. One that is behind it, or belongs to another log, is removed.
//! - A file that could not be written or synced is not continued: its user removes it ([`BaseState::remove`]).
//! - The log keeps what a tool still needs: no removal is reported as prepared while another process reads an earlier base
//!   state.

#[cfg(test)]
mod tests;

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use rusqlite::Connection;

use super::archive::History;
use super::dir::{rename, sync_dir, sync_file, unless_missing};
use super::error::StorageError;
use super::log::{LogOwner, LogReader};
use super::snapshot::require_room;
use super::state::{self, StateStore};
use super::{DataDir, db};
use crate::consensus::{Base, Checkpoint, Index, Recovered};
use crate::machine::{self, MachineStorage as _};

/// The folder in the data directory.
pub(super) const FOLDER: &str = "base";
const PART: &str = "copy.part";
const MARK: &str = "mark";

/// Entries of one transaction, in bytes. The end of the replica waits for one at most.
const PAGE_BYTES: usize = 1 << 18;
/// So many transactions share a sync. Until then, their pages are in the write-ahead log of the base state.
const PAGES_SETTLED: u32 = 4;
/// What these may take of the disk.
const ROOM_BYTES: u64 = 256 << 20;

/// Asked now and then, whether to give up because the replica stops.
pub type IsOver<'a> = &'a mut dyn FnMut() -> bool;

/// The base state of a replica. Only one thread of the replica uses it.
#[derive(Clone, Debug)]
pub struct BaseState {
    data: PathBuf,
}

impl BaseState {
    /// In this data directory.
    pub fn of(data: &Path) -> Self {
        Self { data: data.to_owned() }
    }

    fn folder(&self) -> PathBuf {
        self.data.join(FOLDER)
    }

    fn file(&self) -> PathBuf {
        self.folder().join(state::FILE)
    }

    /// Removes it. The log needs the room, or the file cannot be trusted.
    pub fn remove(&self) -> Result<(), StorageError> {
        unless_missing(fs::remove_dir_all(self.folder())).map_err(StorageError::io("remove", self.folder()))
    }

    /// Where it is. If the log was cut, and there is none that fits it, the served state is copied.
    pub fn require(&self, is_over: IsOver<'_>) -> Result<Checkpoint, StorageError> {
        let log = LogReader::open(&self.data)?;
        let (owner, base, last) = (log.owner()?, log.base()?, log.last()?);
        let found = match position(&self.file(), &owner) {
            Err(error) if is_unusable(&error) => None,
            found => found?.filter(|at| fits(*at, &base, last)),
        };
        // Where the log begins already, a mark is of no use any more.
        let mark = || self.mark(&owner).filter(|mark| base.index < mark.index && mark.index <= last);
        if let Some(at) = found.or_else(mark) {
            return Ok(at);
        }
        self.remove()?;
        if base.index == Index(0) {
            return Ok(Checkpoint { index: Index(0), digest: 0 });
        }
        let copied = self.copy_served(&owner, is_over);
        if copied.is_err() {
            // On a full disk its room is needed at once.
            self.remove()?;
        }
        copied
    }

    fn copy_served(&self, owner: &LogOwner, is_over: IsOver<'_>) -> Result<Checkpoint, StorageError> {
        let (from, folder) = (self.data.join(state::FILE), self.folder());
        require_room(&self.data, fs::metadata(&from).map_err(StorageError::io("look at", &from))?.len())?;
        let (source, at) = hold(&from, owner)?;
        fs::create_dir_all(&folder).map_err(StorageError::io("create", &folder))?;
        let part = folder.join(PART);
        db::copy_seen(&source, &part, is_over)?;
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

    /// Applies the log up to an entry. From then on the log may begin behind the entry that this returns. `None`: the base
    /// state is a copy of a later one, so the log must not be cut yet.
    pub fn advance(&self, to: Index, is_over: IsOver<'_>) -> Result<Option<Checkpoint>, StorageError> {
        let at = self.require(is_over)?;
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
        state.settle()?;
        for pages in 1.. {
            if state.applied() >= to {
                break;
            }
            if is_over() {
                return Err(StorageError::Stopping);
            }
            require_room(&self.data, ROOM_BYTES)?;
            apply_some(&log, &mut state, to)?;
            if pages % PAGES_SETTLED == 0 {
                state.settle()?;
            }
        }
        state.settle()?;
        let mark = Checkpoint { index: state.applied(), digest: state.digest() };
        // Its write-ahead log goes with it.
        drop(state);
        self.sync_names()?;
        Ok(Some(mark))
    }

    /// Removes it, and remembers where the served state is now. So the log can be cut there later, without a state.
    pub fn give_up(&self) -> Result<(), StorageError> {
        self.remove()?;
        let (owner, folder) = (LogReader::open(&self.data)?.owner()?, self.folder());
        let Some(at) = position(&self.data.join(state::FILE), &owner)? else { return Ok(()) };
        let path = folder.join(MARK);
        let written =
            fs::create_dir_all(&folder).and_then(|()| db::overwrite(&path)?.write_all(line(&owner, at).as_bytes()));
        written.map_err(StorageError::io("write", path))
    }

    fn mark(&self, owner: &LogOwner) -> Option<Checkpoint> {
        let said = fs::read_to_string(self.folder().join(MARK)).ok()?;
        let mut fields = said.split('|');
        let index = Index(fields.next()?.parse().ok()?);
        let at = Checkpoint { index, digest: u64::from_str_radix(fields.next()?, 16).ok()? };
        // It was not synced: it is whole, or worth nothing.
        (said == line(owner, at)).then_some(at)
    }
}

fn line(owner: &LogOwner, at: Checkpoint) -> String {
    let said = format!("{}|{:x}|{}", at.index, at.digest, owner.member);
    format!("{said}|{:08x}\n", crc32fast::hash(said.as_bytes()))
}

/// One transaction.
fn apply_some(log: &LogReader, state: &mut StateStore, to: Index) -> Result<(), StorageError> {
    let next = state.applied().next();
    let entries = log.read(next, to, PAGE_BYTES)?;
    if entries.first().is_none_or(|entry| entry.index != next) {
        return Err(StorageError::CutMeanwhile(next));
    }
    let mut effects = Vec::new();
    state.begin()?;
    for entry in &entries {
        machine::apply(state, entry, &mut effects)?;
        effects.clear();
    }
    state.commit()
}

/// Whether a state after `at` continues with a log that begins behind `base`.
fn fits(at: Checkpoint, base: &Base, last: Index) -> bool {
    let is_there = (at.index, at.digest) == (base.index, base.digest);
    (at.index > base.index || is_there) && at.index <= last
}

fn is_unusable(error: &StorageError) -> bool {
    error.is_state_unusable() || error.is_of_another_release() || matches!(error, StorageError::OtherState)
}

/// How far a state is, if there is one.
fn position(file: &Path, owner: &LogOwner) -> Result<Option<Checkpoint>, StorageError> {
    if file.exists() { hold(file, owner).map(|(_, at)| Some(at)) } else { Ok(None) }
}

/// Opens a state of this log to be read as it is now, for as long as the connection lasts.
fn hold(file: &Path, owner: &LogOwner) -> Result<(Connection, Checkpoint), StorageError> {
    let open = || {
        let conn = db::open_reader(file)?;
        conn.execute_batch("BEGIN")?;
        let (index, digest) = state::position_for(&conn, owner)?;
        Ok((conn, Checkpoint { index, digest }))
    };
    open().map_err(StorageError::of_state)
}

// --- in the place of the served state ------------------------------------------------------------------------------

/// Makes the base state the served one, in place of a state that is lost. It is moved, not copied: if it is damaged, too, the
/// next start does not find it again. Without one that fits the log, nothing changes.
pub(super) fn restore(dir: &mut DataDir, recovered: &Recovered, applied: Index) -> Result<(), StorageError> {
    let (base, owner) = (BaseState::of(dir.path()), LogReader::open(dir.path())?.owner()?);
    let settled = || {
        let at = position(&base.file(), &owner)?.filter(|at| fits(*at, &recovered.base, recovered.last));
        if at.is_some() {
            StateStore::open_base(&base.folder(), &owner)?.settle()?;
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

/// Where a state can be derived from: entry 1 of the log or its archive, or the base state.
///
/// While this exists, a running replica does not cut off the entries behind it.
#[derive(Debug)]
pub struct StateSource {
    /// The state after this entry is the first that can be derived.
    pub at: Index,
    /// When that was, in Unix milliseconds.
    pub time: u64,
    held: Option<Connection>,
}

impl StateSource {
    /// `None`: earlier entries are gone, and there is no base state.
    pub fn find(history: &History, data: &Path) -> Result<Option<Self>, StorageError> {
        if history.first()? == Index(1) {
            return Ok(Some(Self { at: Index(0), time: 0, held: None }));
        }
        let (log, file) = (history.log(), BaseState::of(data).file());
        if !file.exists() {
            return Ok(None);
        }
        let (conn, at) = match hold(&file, &log.owner()?) {
            Err(error) if is_unusable(&error) => return Ok(None),
            held => held?,
        };
        // In this order: from here on the log is not cut behind it.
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

    /// A scratch state as of there, in a folder that has none.
    pub fn state(&self, into: &Path, owner: &LogOwner) -> Result<StateStore, StorageError> {
        let Some(source) = &self.held else { return StateStore::create_scratch(into, owner) };
        db::copy_seen(source, &into.join(state::FILE), &mut || false)?;
        StateStore::open_scratch(into, owner)
    }
}

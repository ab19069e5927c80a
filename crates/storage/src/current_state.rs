//! Gives a tool the state after all entries that a replica's log has, whether the replica runs or not.

use std::path::Path;
use std::time::Duration;

use plainsong_replica::machine::MachineStorage as _;

use super::error::StorageError;
use super::log::LogReader;
use super::replay::{ReplaySources, ReplayTarget, replay};
use super::state::{StateStore, StateView};

/// A consistent, read-only state that includes every entry that the replica's log had when it was opened.
#[derive(Debug)]
pub enum CurrentState {
    /// A view of the replica's own file.
    View(StateView),
    /// A temporary copy, because that file was behind the log.
    Copy(StateStore),
}

impl CurrentState {
    /// Opens the state of the data directory `dir`. Waits up to `patience` for a running replica to write what it has applied. If the state
    /// is still behind, it applies the rest of the log to a copy.
    pub fn open(dir: &Path, patience: Duration) -> Result<Self, StorageError> {
        let log = LogReader::open(dir)?;
        let last = log.last()?;
        if let Some(view) = StateView::open_after(dir, last, patience)?.filter(|view| view.store().applied() >= last) {
            return Ok(Self::View(view));
        }
        let mut copy = StateStore::private_copy(dir, &log.owner()?)?;
        let goal = ReplayTarget::index(last.max(copy.applied()));
        replay(ReplaySources { log: dir, archive: None }, &mut copy, goal, &mut |_| {})?;
        Ok(Self::Copy(copy))
    }

    /// Returns the state's store, which is queried through the trait [`chat::Storage`].
    pub fn store(&self) -> &StateStore {
        match self {
            Self::View(view) => view.store(),
            Self::Copy(copy) => copy,
        }
    }
}

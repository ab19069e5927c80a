//! Gives a tool the state after all entries that a replica's log has, whether the replica runs or not.

use std::path::Path;
use std::time::Duration;

use plainsong_replica::machine::MachineStorage as _;

use super::db;
use super::error::StorageError;
use super::log::LogReader;
use super::replay::{ReplaySources, ReplayTarget, replay};
use super::scratch::ScratchDir;
use super::state::{self, StateStore, StateView};

/// A consistent, read-only state that includes every entry that the replica's log had when it was opened.
#[derive(Debug)]
pub struct CurrentState {
    view: StateView,
    /// The folder of the copy that the view shows, if the replica's own file was behind its log.
    _copy: Option<ScratchDir>,
}

impl CurrentState {
    /// Opens the state of the data directory `dir`. Waits up to `patience` for a running replica to write what it has applied. If the state
    /// is still behind, it applies the rest of the log to a copy in the folder `scratch`.
    pub fn open(dir: &Path, patience: Duration, scratch: &Path) -> Result<Self, StorageError> {
        let log = LogReader::open(dir)?;
        let last = log.last()?;
        if let Some(view) = StateView::open_after(dir, last, patience)?.filter(|view| view.store().applied() >= last) {
            return Ok(Self { view, _copy: None });
        }
        let folder = ScratchDir::new_in(scratch)?;
        if dir.join(state::FILE).exists() {
            db::copy(&dir.join(state::FILE), &folder.path().join(state::FILE), |_| Ok(()))?;
        }
        let mut copy = StateStore::open_scratch(folder.path(), &log.owner()?)?;
        let goal = ReplayTarget::index(last.max(copy.applied()));
        replay(ReplaySources { log: dir, archive: None }, &mut copy, goal, &mut |_| {})?;
        let file = copy.finish(folder.path())?;
        let view = StateView::open(folder.path())?.ok_or(StorageError::NoLog(file))?;
        Ok(Self { view, _copy: Some(folder) })
    }

    /// Returns the state's store, which is queried through the trait [`chat::Storage`].
    pub fn store(&self) -> &StateStore {
        self.view.store()
    }
}

//! The draft of a replica that pages alone: a transaction on `state.db` that is never committed.
//!
//! Its pages stay in SQLite's cache, so it needs no disk space, waits for no write, and costs the same for a state of any size. It has a
//! connection of its own, and the state can be read meanwhile. But it holds the lock for writing, so it must be closed before a change.

use std::cell::RefCell;

use chat::{Answer, DraftEntry, DraftScope, Drafted, Query};
use plainsong_consensus::Entry;
use plainsong_replica::machine::{self, MachineStorage as _};

use super::recent::memtable::{Memtable, SharedMemtable};
use super::{StateProgress, StateStore, tables};
use crate::db::{self, Sync};
use crate::error::StorageError;

/// The cache for unchanged pages.
const CACHE_KIB: u32 = 1 << 10;

/// The connection for a state's drafts. It must be dropped before that state.
#[derive(Debug)]
pub struct StateDraft(StateStore);

impl StateStore {
    /// Connects for drafts. That happens in advance, because a file system that hangs may not open a file.
    pub fn connect_for_drafts(&self) -> Result<StateDraft, StorageError> {
        let conn = db::open_without_wal_rewrite(self.path()?, Sync::Normal, CACHE_KIB)?;
        conn.execute_batch("PRAGMA cache_spill = OFF")?;
        let memtable = SharedMemtable::new(Memtable::default());
        Ok(StateDraft(Self::with(conn, self.owner.clone(), StateProgress::default(), memtable, self.formats)))
    }
}

impl StateDraft {
    /// Begins a draft from what `state` has committed, followed by `entries`. It has the newest format, whatever the log allows.
    pub fn open(&mut self, state: &StateStore, entries: &[Vec<Entry>]) -> Result<(), StorageError> {
        let draft = &mut self.0;
        draft.mode = state.mode;
        draft.committed = tables::schema::load(&draft.conn)?.1;
        draft.rollback()?;
        draft.begin()?;
        for entry in entries.iter().flatten() {
            machine::apply(draft, entry, &mut Vec::new())?;
        }
        if draft.format() < draft.formats.newest { draft.allow(draft.formats.newest) } else { Ok(()) }
    }

    /// Applies an entry to the open draft.
    pub fn apply(&mut self, entry: &DraftEntry) -> Result<Drafted, StorageError> {
        entry.apply(&mut self.0)
    }

    /// Answers a query from the open draft.
    pub fn answer(&self, query: &Query, scope: DraftScope) -> Result<Answer, StorageError> {
        scope.answer(&self.0, query)
    }

    /// Discards the draft, if one is open, and frees its memory.
    pub fn close(&mut self) -> Result<(), StorageError> {
        let draft = &mut self.0;
        if !draft.conn.is_autocommit() {
            draft.conn.execute_batch("ROLLBACK")?;
        }
        *draft.memtable.write() = Memtable::default();
        draft.buffer = RefCell::default();
        draft.release_memory()
    }
}

//! A state that is only read: that of a replica, running or stopped, or one that a tool has derived.
//!
//! A view shows the file at one moment, for as long as it is open: later changes are not in it. *Price:* the replica's
//! write-ahead log grows until the view is dropped, and the replica refuses searches if it gets too large. So nothing may wait for a person,
//! a pipe or the network while it holds a view.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use chat::{AccountId, MessageId, Millis};
use plainsong_consensus::Index;
use plainsong_replica::machine::{Formats, MachineStorage as _};
use rusqlite::Connection;

use super::{Difference, StateStore, compare};
use crate::db;
use crate::dir::{sync_dir, sync_file};
use crate::error::StorageError;
use crate::log::LogOwner;
use crate::state::recent::memtable::FlushLimits;
use crate::state::tables::rows;
use crate::state::tables::schema;

/// How many messages stay in the memtable of a scratch state, from which no replica serves: about 50 MB. Their rows are written together,
/// in the order of the file.
const SCRATCH_MEMTABLE_MAX: usize = 1 << 18;

/// The pause between two checks of whether a running replica has written its state.
const WRITE_PAUSE: Duration = Duration::from_millis(50);

/// A read-only view of a state's file at one moment. A running replica's write-ahead log grows until the view is dropped.
#[derive(Debug)]
pub struct StateView(StateStore);

impl StateView {
    /// Opens a view of the state in a directory, or returns `None` if there is no state.
    pub fn open(dir: &Path) -> Result<Option<Self>, StorageError> {
        let path = dir.join(schema::FILE);
        if !path.exists() {
            return Ok(None);
        }
        let open = || StateStore::load(db::open_snapshot(&path)?, Formats::for_this_process()).map(Self);
        open().map(Some).map_err(StorageError::of_state)
    }

    /// Opens a view once the file includes the entry `index`, or as it is after `patience`. A running replica writes its state up to a
    /// second after it has answered its clients.
    pub fn open_after(dir: &Path, index: Index, patience: Duration) -> Result<Option<Self>, StorageError> {
        let deadline = Instant::now() + patience;
        while Instant::now() < deadline {
            if let Some(view) = Self::open(dir)?.filter(|view| view.0.applied() >= index) {
                return Ok(Some(view));
            }
            std::thread::sleep(WRITE_PAUSE);
        }
        Self::open(dir)
    }

    /// Returns the store, which is read through [`chat::Storage`] and [`plainsong_replica::machine::MachineStorage`].
    pub fn store(&self) -> &StateStore {
        &self.0
    }

    /// Returns whether the state was derived from `owner`'s log.
    pub fn belongs_to(&self, owner: &LogOwner) -> bool {
        self.0.owner.belongs_to(owner)
    }

    /// Checks every row, and the file's pages.
    pub(crate) fn check_whole(&self) -> Result<(), StorageError> {
        db::check_pages(&self.0.conn, schema::FILE).map_err(StorageError::of_state)?;
        self.0.verify_rows()
    }

    /// Returns the first table in which this state differs from `right`, which has applied the same entries. Every row is read, which also
    /// verifies its checksum.
    pub fn first_difference(&self, right: &StateStore) -> Result<Option<Difference>, StorageError> {
        compare::first_difference(&self.0, right).map_err(StorageError::of_state)
    }
}

/// A row of the table of messages.
#[derive(Clone, Copy, Debug)]
pub struct StoredMessage<'a> {
    /// Its id.
    pub id: MessageId,
    /// Its sender.
    pub from: AccountId,
    /// The account or room that received it.
    pub to: AccountId,
    /// When it was sent.
    pub time: Millis,
    /// Its present text.
    pub text: &'a str,
    /// Its sender and its recipient, unless it is not in their mailboxes. They may be deleted, and their rows not purged yet.
    pub holders: [Option<AccountId>; 2],
}

impl StateStore {
    /// Visits all messages in the order of their ids.
    pub fn visit_messages(&self, mut visit: impl FnMut(StoredMessage<'_>)) -> Result<(), StorageError> {
        self.buffer.borrow_mut().write(&self.conn)?;
        let visited = rows::visit_messages(&self.conn, MessageId(0), |row| {
            visit(StoredMessage {
                id: row.id,
                from: row.from,
                to: row.to,
                time: row.time,
                text: row.text.as_str(),
                holders: row.holders(),
            });
            true
        });
        visited.map(drop)
    }

    /// Creates a scratch (temporary) state for `owner`'s log in a directory that has no state. Writing to it is fast,
    /// but nothing is durable until [`StateStore::finish`].
    pub fn create_scratch(dir: &Path, owner: &LogOwner) -> Result<Self, StorageError> {
        fs::create_dir_all(dir).map_err(StorageError::io("create", dir))?;
        let path = dir.join(schema::FILE);
        if path.exists() {
            return Err(StorageError::Occupied(path));
        }
        Self::open_scratch(dir, owner)
    }

    /// Opens the state in `dir`, such as one that was copied there, as a scratch state. Creates it if it is missing.
    pub(crate) fn open_scratch(dir: &Path, owner: &LogOwner) -> Result<Self, StorageError> {
        Self::scratch_on(db::create_scratch(&dir.join(schema::FILE))?, owner)
    }

    /// Copies the state in `dir` to a scratch state that has no name, and ends with this value or the process.
    pub(crate) fn private_copy(dir: &Path, owner: &LogOwner) -> Result<Self, StorageError> {
        Self::scratch_on(db::private_copy(&dir.join(schema::FILE))?, owner)
    }

    fn scratch_on(conn: Connection, owner: &LogOwner) -> Result<Self, StorageError> {
        let formats = Formats::for_this_process();
        let mut scratch = Self::prepare(conn, owner.member, &owner.cluster, formats)?;
        scratch.memtable.write().pace = FlushLimits { messages_max: SCRATCH_MEMTABLE_MAX, ..FlushLimits::default() };
        Ok(scratch)
    }

    /// Closes a scratch state, and syncs it. Returns the path of its file.
    pub fn finish(self, dir: &Path) -> Result<PathBuf, StorageError> {
        let path = dir.join(schema::FILE);
        db::close(self.conn)?;
        sync_file(&path)?;
        sync_dir(dir)?;
        Ok(path)
    }
}

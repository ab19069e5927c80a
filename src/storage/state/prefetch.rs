//! Reads from the disk what a query needs, next to the thread that writes the state.
//!
//! Only that thread can answer a query, because it has the newest changes in memory. But while it waits for the disk, all other
//! queries wait for it. A prefetch answers the same query from the file, and drops the answer. What it read is in the kernel's
//! page cache then.
//!
//! It takes no lock, and does not look into the write-ahead log, which could not begin again while it is read. What is only there
//! was written lately, and is in memory. So a prefetch can see the file while pages are copied into it. Whatever it finds then, it
//! ends early at worst: each row and each mailbox page has a checksum, and SQLite checks the others.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::SystemTime;

use chat::{AccountId, MessageId, Millis, Query, Text};

use super::StateStore;
use crate::machine::Formats;
use crate::storage::db;
use crate::storage::error::StorageError;
use crate::storage::state::recent::memtable::SharedMemtable;
use crate::storage::state::tables::{rows, schema};

/// SQLite's own page cache. It is small, because a page that is only there is not in the kernel's.
const CACHE_KIB: u32 = 64;

/// Steps of SQLite between two looks at whether to stop: fewer than it takes to find a row.
const STEPS: i32 = 10;

/// After so many looks, a second or two, a prefetch ends: in a file in disorder, it could go round in circles.
const LOOKS_MAX: u32 = 1 << 22;

/// For a thread of its own. The file is opened for the first query, and again after each change: without locks, SQLite would notice
/// none, and look for new pages in vain.
#[derive(Debug)]
pub struct Prefetcher {
    file: PathBuf,
    /// Says which of the newest messages a query needs.
    memtable: SharedMemtable,
    /// Shared with all others of this state.
    is_over: Arc<AtomicBool>,
    looks: Arc<AtomicU32>,
    /// The state, and when its file had changed last.
    store: Option<(StateStore, SystemTime)>,
}

impl StateStore {
    /// The first one. Others can be made of it.
    pub fn prefetcher(&self) -> Result<Prefetcher, StorageError> {
        let (file, memtable) = (self.path()?.to_owned(), self.memtable.clone());
        Ok(Prefetcher { file, memtable, is_over: Arc::default(), looks: Arc::default(), store: None })
    }

    /// For a prefetch, a message that the file does not contain yet. As the newest of all, it ends no search by time.
    pub(super) fn unseen(&self, account: AccountId, id: MessageId) -> Option<rows::MessageRow> {
        let (time, text) = (Millis(u64::MAX), Text::from_stored("?"));
        let message = rows::MessageRow { id, from: account, to: account, time, text, waiting: false, erased: 0 };
        self.is_behind.then_some(message)
    }
}

impl Prefetcher {
    /// For another thread.
    pub fn another(&self) -> Self {
        let (file, memtable) = (self.file.clone(), self.memtable.clone());
        Self { file, memtable, is_over: Arc::clone(&self.is_over), looks: Arc::default(), store: None }
    }

    /// All prefetches end at once, and later ones do nothing.
    pub fn stop(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }

    /// Reads what the query needs. After an error, some of it.
    pub fn prefetch(&mut self, query: &Query) -> Result<(), StorageError> {
        let changed = fs::metadata(&self.file).and_then(|file| file.modified());
        let changed = changed.map_err(StorageError::io("look at", &self.file))?;
        self.looks.store(0, Ordering::Relaxed);
        let known = self.store.take().filter(|(_, at)| *at == changed).map(|(store, _)| store);
        let store = known.map_or_else(|| self.open(), Ok)?;
        chat::answer(&store, query)?;
        let (accounts, tallies, crowded) = Default::default();
        let store = StateStore { accounts, tallies, crowded, ..store };
        self.store = Some((store, changed));
        Ok(())
    }

    fn open(&self) -> Result<StateStore, StorageError> {
        let mut conn = db::open_unlocked(&self.file)?;
        conn.execute_batch(&format!("PRAGMA cache_size = -{CACHE_KIB}"))?;
        let (is_over, looks) = (Arc::clone(&self.is_over), Arc::clone(&self.looks));
        let ends = move || is_over.load(Ordering::Relaxed) || looks.fetch_add(1, Ordering::Relaxed) > LOOKS_MAX;
        conn.progress_handler(STEPS, Some(ends))?;
        let (owner, progress) = schema::load(&conn)?;
        let store = StateStore::with(conn, owner, progress, self.memtable.clone(), Formats::of_this_process());
        Ok(StateStore { is_behind: true, ..store })
    }
}

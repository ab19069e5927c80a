//! Warms the page cache for a query, on another thread than the one that writes the state.
//!
//! Only that thread can answer a query, because it has the newest changes in memory. But while it waits for the disk, all other
//! queries wait for it. A prefetch answers the same query from the file, and drops the answer. What it read is in the kernel's
//! page cache then.
//!
//! A prefetch takes no lock, and ignores the write-ahead log, which could not restart while it is being read. Pages that are only in the
//! write-ahead log were written recently, and are in memory anyway. So a prefetch can see the file in the middle of a checkpoint. At worst
//! it then ends early: each row and each mailbox page has a checksum, and SQLite checks the rest.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::SystemTime;

use chat::{AccountId, MessageId, Millis, Query, Text};
use plainsong_replica::machine::Formats;

use super::StateStore;
use crate::db;
use crate::error::StorageError;
use crate::state::recent::memtable::SharedMemtable;
use crate::state::tables::{rows, schema};

/// SQLite's own page cache. It is small, because a page that is only there is not in the kernel's.
const CACHE_KIB: u32 = 64;

/// How many SQLite instructions run between two checks of whether to stop: fewer than it takes to find a row.
const STEPS: i32 = 10;

/// The number of stop checks (a second or two) after which a prefetch gives up. In an inconsistent file it could loop forever.
const STOP_CHECKS_MAX: u32 = 1 << 22;

/// Runs queries against the state's file only to load their pages into the kernel's cache. Each thread needs its own.
///
/// The file is opened for the first query, and again after each change: without locks, SQLite would not notice a change, and would fail to
/// find new pages.
#[derive(Debug)]
pub struct Prefetcher {
    file: PathBuf,
    /// The state's memtable, which tells which of the newest messages a query needs.
    memtable: SharedMemtable,
    /// The stop flag, shared by all prefetchers of this state.
    should_stop: Arc<AtomicBool>,
    stop_checks: Arc<AtomicU32>,
    /// The open state, and the modification time that its file had then.
    store: Option<(StateStore, SystemTime)>,
}

impl StateStore {
    /// Returns a prefetcher for this state. `Prefetcher::for_another_thread` creates more for other threads.
    pub fn prefetcher(&self) -> Result<Prefetcher, StorageError> {
        let file = self.path()?.to_owned();
        let memtable = self.memtable.clone();
        Ok(Prefetcher { file, memtable, should_stop: Arc::default(), stop_checks: Arc::default(), store: None })
    }

    /// During a prefetch, returns a placeholder for a message that the file does not contain yet; otherwise `None`. The placeholder has the
    /// latest possible time, so that it does not end a search by time.
    pub(super) fn prefetch_placeholder(&self, account: AccountId, id: MessageId) -> Option<rows::MessageRow> {
        let time = Millis(u64::MAX);
        let text = Text::from_stored("?");
        let message = rows::MessageRow { id, from: account, to: account, time, text, waiting: false, erased: 0 };
        self.is_behind.then_some(message)
    }
}

impl Prefetcher {
    /// Returns a prefetcher for another thread. Calling `stop` on either one stops both.
    pub fn for_another_thread(&self) -> Self {
        let file = self.file.clone();
        let memtable = self.memtable.clone();
        Self { file, memtable, should_stop: Arc::clone(&self.should_stop), stop_checks: Arc::default(), store: None }
    }

    /// Aborts the running prefetches of this prefetcher and its copies, and makes later ones do nothing.
    pub fn stop(&self) {
        self.should_stop.store(true, Ordering::Relaxed);
    }

    /// Loads the pages that the query needs into the kernel's cache. After an error, only some of them may be loaded.
    pub fn prefetch(&mut self, query: &Query) -> Result<(), StorageError> {
        let changed = fs::metadata(&self.file).and_then(|file| file.modified());
        let changed = changed.map_err(StorageError::io("inspect", &self.file))?;
        self.stop_checks.store(0, Ordering::Relaxed);
        let known = self.store.take().filter(|(_, at)| *at == changed).map(|(store, _)| store);
        let store = known.map_or_else(|| self.open(), Ok)?;
        chat::answer(&store, query)?;
        let (accounts, inbox_counts, facts_cache, memberships, room_cache) = Default::default();
        let store = StateStore { accounts, inbox_counts, facts_cache, memberships, room_cache, ..store };
        self.store = Some((store, changed));
        Ok(())
    }

    fn open(&self) -> Result<StateStore, StorageError> {
        let mut conn = db::open_unlocked(&self.file)?;
        conn.execute_batch(&format!("PRAGMA cache_size = -{CACHE_KIB}"))?;
        let should_stop = Arc::clone(&self.should_stop);
        let stop_checks = Arc::clone(&self.stop_checks);
        let ends = move || {
            should_stop.load(Ordering::Relaxed) || stop_checks.fetch_add(1, Ordering::Relaxed) > STOP_CHECKS_MAX
        };
        conn.progress_handler(STEPS, Some(ends))?;
        let (owner, progress) = schema::load(&conn)?;
        let store = StateStore::with(conn, owner, progress, self.memtable.clone(), Formats::for_this_process());
        Ok(StateStore { is_behind: true, ..store })
    }
}

//! The thread that reads files for clients and other replicas, and verifies one file after another while it is idle.
//!
//! Before the first chunk of a file is read, the whole file is verified, unless that was done a moment ago. So a damaged file is never
//! served or passed on.

use std::collections::HashMap;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::FileHash;
use plainsong_consensus::ReplicaId;
use plainsong_replica::replica::events::{Event, FileEvent};
use plainsong_storage::{FileStore, StorageError};

use super::{FileTask, PART_BYTES};
use crate::actors::envelope::ActorSender;
use crate::actors::threads::buffers::BufferPool;
use crate::actors::threads::worker::next_job;
use crate::http::preview::FileLayout;

/// The pause between two background checks of files. `ROUND_PAUSE` is the pause after all files were checked.
const CHECK_PAUSE: Duration = Duration::from_secs(1);
const ROUND_PAUSE: Duration = Duration::from_secs(24 * 3600);
/// For this long after a check, an unchanged file is served without another check, because a whole room may ask for it at once.
const VERIFIED_FOR: Duration = Duration::from_secs(60);

pub(super) struct FileReader {
    store: FileStore,
    to: ActorSender<Event>,
    buffers: BufferPool,
    /// The files that this round of checks has not reached.
    unchecked: Vec<(FileHash, u64)>,
    /// Files that passed a check within [`VERIFIED_FOR`].
    verified: HashMap<FileHash, Verified>,
}

struct Verified {
    at: Instant,
    /// The file's ctime before the check.
    changed: (i64, i64),
    /// Known once a client has asked for the file.
    layout: Option<FileLayout>,
}

impl FileReader {
    pub(super) fn new(store: FileStore, to: ActorSender<Event>) -> Self {
        Self { store, to, buffers: BufferPool::default(), unchecked: Vec::new(), verified: HashMap::new() }
    }

    pub(super) fn run(mut self, queue: &Receiver<FileTask<FileReader>>) {
        let mut due = Instant::now() + CHECK_PAUSE;
        loop {
            match next_job(queue, Some(due)) {
                Ok(task) => task(&mut self),
                Err(RecvTimeoutError::Timeout) => due = Instant::now() + self.check_next(),
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    /// Reads a chunk of an attached file for the replica `to`, and reports it in an event. After an error, the chunk is
    /// empty.
    pub(super) fn read_for(&mut self, to: ReplicaId, hash: FileHash, offset: u64) {
        let bytes = self.read(hash, offset).inspect_err(|error| log::error!("{error}")).unwrap_or_default();
        self.to.do_send(Event::File(FileEvent::Read { to, hash, offset, bytes }));
    }

    pub(super) fn read(&mut self, hash: FileHash, offset: u64) -> Result<Bytes, StorageError> {
        if offset == 0 && !self.was_verified(hash) && !self.verify(hash)? {
            return Ok(Bytes::new());
        }
        self.buffers.fill(|bytes| self.store.read(hash, offset, PART_BYTES, bytes))
    }

    pub(super) fn layout(&mut self, hash: FileHash) -> Result<Option<FileLayout>, StorageError> {
        if !self.was_verified(hash) && !self.verify(hash)? {
            return Ok(None);
        }
        let Some(verified) = self.verified.get_mut(&hash) else { return Ok(None) };
        if verified.layout.is_none() {
            verified.layout = self.store.read_with(hash, FileLayout::read)?;
        }
        Ok(verified.layout.clone())
    }

    fn was_verified(&self, hash: FileHash) -> bool {
        let found = self.verified.get(&hash).filter(|verified| verified.at.elapsed() < VERIFIED_FOR);
        found.is_some_and(|verified| self.store.changed_at(hash) == Some(verified.changed))
    }

    fn verify(&mut self, hash: FileHash) -> Result<bool, StorageError> {
        let changed = self.store.changed_at(hash);
        let is_valid = self.store.check(hash)?;
        self.verified.retain(|_, verified| verified.at.elapsed() < VERIFIED_FOR);
        if let Some(changed) = changed.filter(|_| is_valid == Some(true)) {
            self.verified.insert(hash, Verified { at: Instant::now(), changed, layout: None });
        }
        if is_valid == Some(false) {
            log::error!("the file {hash} of a message is damaged on this disk: it is fetched from another replica");
        }
        if is_valid != Some(true) {
            self.to.do_send(Event::File(FileEvent::Damaged(hash)));
        }
        Ok(is_valid == Some(true))
    }

    /// Verifies the next file, or lists the files for a new round. Returns the pause until the next check.
    fn check_next(&mut self) -> Duration {
        let checked = match self.unchecked.pop() {
            Some((hash, _)) => self.verify(hash).map(drop),
            None => self.store.list().map(|all| self.unchecked = all),
        };
        if let Err(error) = checked {
            log::error!("{error}");
        }
        if self.unchecked.is_empty() { ROUND_PAUSE } else { CHECK_PAUSE }
    }
}

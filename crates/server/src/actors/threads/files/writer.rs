//! The thread that stores the files which clients and other replicas send. It also notices files that disappear from the folder, and those
//! that an operator copies into it.

use std::collections::{BTreeSet, HashMap};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use chat::{FileHash, FileKind};
use plainsong_replica::replica::events::{Event, FileEvent};
use plainsong_storage::{FileStore, PartialFile, StorageError};

use super::FileTask;
use crate::actors::envelope::ActorSender;
use crate::actors::threads::worker::next_job;

/// A file is not removed within this time after it was stored: the replica asked for the removal before it knew of the new copy.
const REMOVED_AFTER: Duration = Duration::from_secs(30);
/// How often the folder is checked for changes. It is listed only if it has changed.
const SCAN_INTERVAL: Duration = Duration::from_secs(2);
/// The pause after the folder could not be opened.
const OPEN_PAUSE: Duration = Duration::from_secs(5);

pub(super) struct FileWriter {
    pub(super) store: FileStore,
    to: ActorSender<Event>,
    /// The partial files that are being fetched from other replicas.
    arriving: HashMap<FileHash, PartialFile>,
    /// Files that were stored within [`REMOVED_AFTER`], and when.
    finished: HashMap<FileHash, Instant>,
    /// The files that were reported to the replica as stored. Any other file in the folder may not be synced.
    durable: BTreeSet<FileHash>,
    /// The ctimes of the unreported files at the last scan. A file that has changed since then is still being copied.
    unknown: HashMap<FileHash, Option<(i64, i64)>>,
    /// The folder's ctime at the last scan.
    seen: Option<(i64, i64)>,
}

impl FileWriter {
    pub(super) fn new(store: FileStore, to: ActorSender<Event>) -> Self {
        Self {
            store,
            to,
            arriving: HashMap::new(),
            finished: HashMap::new(),
            durable: BTreeSet::new(),
            unknown: HashMap::new(),
            seen: None,
        }
    }

    pub(super) fn run(mut self, queue: &Receiver<FileTask<FileWriter>>) {
        loop {
            match self.store.open() {
                Ok(here) => {
                    self.durable = here.iter().map(|(hash, _)| *hash).collect();
                    self.to.do_send(Event::File(FileEvent::Listed(here)));
                    break;
                }
                Err(error) => log::error!("no files can be stored or shown: {error}"),
            }
            if let Err(RecvTimeoutError::Disconnected) = queue.recv_timeout(OPEN_PAUSE) {
                return;
            }
        }
        let mut due = Instant::now() + SCAN_INTERVAL;
        loop {
            match next_job(queue, Some(due)) {
                Ok(task) => task(&mut self),
                Err(RecvTimeoutError::Timeout) => {
                    self.scan_folder().unwrap_or_else(|error| log::debug!("{error}"));
                    due = Instant::now() + SCAN_INTERVAL;
                }
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    /// Scans the folder: reports files that have disappeared, and adopts valid files that an operator has copied into it.
    fn scan_folder(&mut self) -> Result<(), StorageError> {
        let changed = self.store.folder_changed_at();
        if changed.is_none() {
            self.store.open()?;
        } else if self.seen != changed {
            self.seen = changed;
        } else if self.unknown.is_empty() {
            return Ok(());
        }
        let found = self.store.hashes()?;
        for hash in self.durable.extract_if(.., |hash| !found.contains(hash)) {
            log::warn!("the file {hash} of a message is gone from this disk: it is fetched from another replica");
            self.to.do_send(Event::File(FileEvent::Damaged(hash)));
        }
        let before = std::mem::take(&mut self.unknown);
        for hash in &found - &self.durable {
            let changed = self.store.changed_at(hash);
            if before.get(&hash) != Some(&changed) {
                self.unknown.insert(hash, changed);
            } else if self.store.check(hash)? == Some(true) {
                // Copy the file onto itself, so that it is synced and belongs to this user.
                let bytes = self.store.copy(&self.store, hash)?;
                self.record_finished(hash);
                self.to.do_send(Event::File(FileEvent::Stored(hash, bytes)));
            }
        }
        Ok(())
    }

    /// Writes a chunk of an attached file that another replica has sent, and reports the result in an event. `whole` is
    /// the length of the complete file.
    pub(super) fn write(&mut self, hash: FileHash, whole: u64, offset: u64, bytes: &[u8]) {
        let update = self.part_arrived(hash, whole, offset, bytes).unwrap_or_else(|error| {
            log::warn!("a file of a message cannot be stored here, and is fetched again: {error}");
            FileEvent::WriteFailed { hash, is_full: matches!(error, StorageError::Full) }
        });
        self.to.do_send(Event::File(update));
    }

    pub(super) fn remove(&mut self, hash: FileHash) {
        self.arriving.remove(&hash);
        // The file was stored again after the replica asked for its removal.
        if self.finished.get(&hash).is_some_and(|at| at.elapsed() < REMOVED_AFTER) {
            return;
        }
        self.durable.remove(&hash);
        self.store.remove(hash).unwrap_or_else(|error| log::error!("{error}"));
    }

    /// Completes and stores a file that a client has uploaded. Returns its hash, its length in bytes and its type.
    pub(super) fn finish(&mut self, part: PartialFile) -> Result<(FileHash, u64, FileKind), StorageError> {
        let (hash, bytes, kind) = part.finish(None)?;
        self.arriving.remove(&hash);
        self.record_finished(hash);
        self.to.do_send(Event::File(FileEvent::Stored(hash, bytes)));
        Ok((hash, bytes, kind))
    }

    fn part_arrived(
        &mut self,
        hash: FileHash,
        whole: u64,
        offset: u64,
        bytes: &[u8],
    ) -> Result<FileEvent, StorageError> {
        let known = self.arriving.remove(&hash).filter(|part| offset > 0 && part.bytes() == offset);
        let mut part = match known {
            Some(part) => part,
            // A client has sent it since this part was asked for.
            None if self.durable.contains(&hash) && self.store.has(hash, whole) => {
                return Ok(FileEvent::Stored(hash, whole));
            }
            None if offset == 0 => self.store.begin()?,
            None => return Ok(FileEvent::WriteFailed { hash, is_full: false }),
        };
        part.add(bytes)?;
        let arrived = part.bytes();
        if arrived < whole {
            self.arriving.insert(hash, part);
            return Ok(FileEvent::Written(hash));
        }
        part.finish(Some(hash))?;
        self.record_finished(hash);
        Ok(FileEvent::Stored(hash, whole))
    }

    fn record_finished(&mut self, hash: FileHash) {
        self.finished.retain(|_, at| at.elapsed() < REMOVED_AFTER);
        self.finished.insert(hash, Instant::now());
        self.durable.insert(hash);
    }
}

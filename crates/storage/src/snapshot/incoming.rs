//! A snapshot that is being fetched, in order, however often the link breaks or the process ends.
//!
//! `incoming.part` has the bytes so far. `incoming.as` names the snapshot, and the number of bytes that are durable: it
//! gets a line each time the part is synced. A start continues from there if the same snapshot is offered again, and
//! otherwise begins again. The whole file is checked against its checksum at the end.

use std::fs::{self, File, OpenOptions};
use std::io::{Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};

use plainsong_consensus::{Base, Member, Snapshot};

use super::{INCOMING, INCOMING_AS, INCOMING_PART, checksum, make_space, position_of};
use crate::dir::{remove, rename, sync_dir, sync_file};
use crate::error::StorageError;
use crate::{db, state};

/// The file is synced after this many bytes: the most that a receiver must fetch again after a kill.
const SYNC_BYTES: u64 = if cfg!(test) { 10_000 } else { 8 << 20 };

/// A snapshot that is being fetched from another replica. The transfer can resume after a broken link or a restart.
#[derive(Debug)]
pub struct IncomingSnapshot {
    pub(super) snapshot: Snapshot,
    dir: PathBuf,
    file: File,
    marks: File,
    /// The number of bytes that have arrived.
    offset: u64,
    /// The number of bytes that are synced, and so survive a crash.
    synced: u64,
}

impl IncomingSnapshot {
    /// Begins to fetch a snapshot, or resumes a partial download of the same one. A partial download of another one is removed.
    pub fn begin(dir: &Path, snapshot: Snapshot) -> Result<Self, StorageError> {
        match synced(dir, &snapshot) {
            Some(offset) => Self::resume(dir, snapshot, offset),
            None => Self::start_fresh(dir, snapshot),
        }
    }

    fn start_fresh(dir: &Path, snapshot: Snapshot) -> Result<Self, StorageError> {
        let path = dir.join(INCOMING_PART);
        let as_path = dir.join(INCOMING_AS);
        Self::discard(dir)?;
        make_space(dir, snapshot.bytes)?;
        let create = |path: &Path| OpenOptions::new().write(true).create_new(true).open(path);
        let file = create(&path).map_err(StorageError::io("create", &path))?;
        let mut marks = create(&as_path).map_err(StorageError::io("create", &as_path))?;
        let written = writeln!(marks, "{}", name(&snapshot)).and_then(|()| marks.sync_all());
        written.map_err(StorageError::io("write", &as_path))?;
        sync_dir(dir)?;
        Ok(Self { snapshot, dir: dir.to_owned(), file, marks, offset: 0, synced: 0 })
    }

    fn resume(dir: &Path, snapshot: Snapshot, offset: u64) -> Result<Self, StorageError> {
        let path = dir.join(INCOMING_PART);
        let as_path = dir.join(INCOMING_AS);
        let mut file = db::no_follow_options().write(true).open(&path).map_err(StorageError::io("open", &path))?;
        // After a crash of the machine, bytes after the last sync may be wrong.
        let cut = file.set_len(offset).and_then(|()| file.seek(SeekFrom::Start(offset)));
        cut.map_err(StorageError::io("cut", &path))?;
        let marks = db::no_follow_options().append(true).open(&as_path).map_err(StorageError::io("open", &as_path))?;
        Ok(Self { snapshot, dir: dir.to_owned(), file, marks, offset, synced: offset })
    }

    /// Deletes the partly downloaded snapshot in the data directory `dir`, to free its disk space.
    pub fn discard(dir: &Path) -> Result<(), StorageError> {
        remove(&dir.join(INCOMING_AS))?;
        db::remove(&dir.join(INCOMING_PART))
    }

    /// Deletes the completely downloaded snapshot in the data directory `dir`, when it is no longer needed.
    pub fn discard_complete(dir: &Path) -> Result<(), StorageError> {
        db::remove(&dir.join(INCOMING))
    }

    /// Returns whether the data directory `dir` has a partly downloaded snapshot whose transfer could be resumed.
    pub fn has_partial(dir: &Path) -> bool {
        dir.join(INCOMING_AS).exists()
    }

    /// Returns the description of the snapshot that is being fetched.
    pub fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// Returns the offset of the next byte to fetch.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Returns whether all bytes of the snapshot have arrived.
    pub fn is_whole(&self) -> bool {
        self.offset >= self.snapshot.bytes
    }

    /// Appends a chunk of the snapshot if `offset` is the next one expected. Any other chunk is dropped, because it was
    /// requested twice. Returns whether the chunk was added.
    pub fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<bool, StorageError> {
        let end = offset + bytes.len() as u64;
        if offset != self.offset || bytes.is_empty() || end > self.snapshot.bytes {
            return Ok(false);
        }
        self.file.write_all(bytes).map_err(StorageError::io("write", self.dir.join(INCOMING_PART)))?;
        self.offset = end;
        if self.offset - self.synced >= SYNC_BYTES {
            self.sync()?;
        }
        Ok(true)
    }

    /// Syncs first the bytes, then the record of them.
    fn sync(&mut self) -> Result<(), StorageError> {
        self.file.sync_all().map_err(StorageError::io("sync", self.dir.join(INCOMING_PART)))?;
        writeln!(self.marks, "{}", self.offset).map_err(StorageError::io("write", self.dir.join(INCOMING_AS)))?;
        self.synced = self.offset;
        Ok(())
    }

    /// Verifies the complete snapshot, makes `me` its owner, syncs it, and puts it where [`crate::install`] expects it. A file that does
    /// not match the sender's description of the snapshot is deleted.
    pub fn finish(self, me: Member, cluster: &str) -> Result<Snapshot, StorageError> {
        let Self { snapshot, dir, file, marks, .. } = self;
        drop((file, marks));
        let finished = finish(&dir, &snapshot, me, cluster);
        if finished.is_err() {
            Self::discard(&dir)?;
        }
        finished.map(|()| snapshot)
    }
}

fn finish(dir: &Path, snapshot: &Snapshot, me: Member, cluster: &str) -> Result<(), StorageError> {
    let part = dir.join(INCOMING_PART);
    let path = dir.join(INCOMING);
    if checksum(&part)? != (snapshot.bytes, snapshot.checksum) {
        return Err(StorageError::BadCopy("its checksum differs"));
    }
    // The next step changes the file, so the fetch could not be continued.
    remove(&dir.join(INCOMING_AS))?;
    verify_and_adopt(&part, me, cluster, &snapshot.base)?;
    sync_file(&part)?;
    rename(&part, &path)?;
    sync_dir(dir)
}

/// Checks the index and the digest in a copy against the offer, and makes it this replica's.
fn verify_and_adopt(path: &Path, me: Member, cluster: &str, base: &Base) -> Result<(), StorageError> {
    db::change(path, |copy| {
        if state::position(copy, Some(cluster))? != (base.index, base.digest) {
            return Err(StorageError::BadCopy("it is not the state after the entry that it was offered for"));
        }
        state::adopt(copy, me)
    })
}

/// Returns whether `dir` has a completely fetched snapshot with the index and digest of `base`.
pub(crate) fn is_fetched(dir: &Path, base: &Base) -> bool {
    position_of(&dir.join(INCOMING)).is_ok_and(|position| position == (base.index, base.digest))
}

/// Returns how many bytes of this snapshot are already on stable storage, or `None` if there is no fetch of it to resume.
fn synced(dir: &Path, snapshot: &Snapshot) -> Option<u64> {
    let text = fs::read_to_string(dir.join(INCOMING_AS)).ok()?;
    // A last line without its end was being written.
    let (lines, _) = text.rsplit_once('\n')?;
    let mut lines = lines.lines();
    if lines.next()? != name(snapshot) {
        return None;
    }
    let synced = lines.next_back().map_or(Some(0), |line| line.parse().ok())?;
    let there = fs::metadata(dir.join(INCOMING_PART)).ok()?.len();
    (synced <= there && synced <= snapshot.bytes).then_some(synced)
}

/// Returns a line that identifies a snapshot: only identical snapshots have the same one.
fn name(snapshot: &Snapshot) -> String {
    let Base { index, term, time, digest } = snapshot.base;
    let cluster = snapshot.cluster().map_or_else(String::new, |cluster| cluster.to_string());
    let bytes = snapshot.bytes;
    let checksum = snapshot.checksum;
    format!("copy|1|{cluster}|{index}|{term}|{time}|{digest:x}|{bytes}|{checksum:x}")
}

//! Stores the files attached to messages, in a folder next to the state. Each is named by the SHA-256 of its contents, so equal files are
//! stored once, and damage can be detected.
//!
//! ```text
//! data/3/files/9f86d0…          a file, whole and synced
//! data/3/files/9f86d0….damaged  it was not what its name says: kept until another replica has sent it again
//! data/3/files/plainsong-…      a file that arrives
//! ```
//!
//! # Promises
//! - A file has its name only when it is complete and on stable storage.
//! - A full disk refuses files before it refuses messages: [`FREE_BYTES_MIN`] stay free.
//! - Files are written and synced in steps. So the log, which is synced on the same disk, never waits for a whole file.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use chat::{FileHash, FileKind};
use plainsong_platform::disk;
use rustix::fs::fstatvfs;
use sha2::{Digest as _, Sha256};

use super::db;
use super::dir::{remove, rename, sync_dir};
use super::error::StorageError;

/// The name of the folder for attached files in a data directory.
pub const FOLDER: &str = "files";
const PART: &str = "plainsong-";
const DAMAGED: &str = "damaged";

/// The disk space that files must leave free for the log and the state.
const FREE_BYTES_MIN: u64 = 64 << 20;
/// How many bytes of a file are written between two syncs.
const STEP_BYTES: usize = 256 << 10;
/// How many bytes are read at a time to verify or copy a file.
const CHECK_BYTES: usize = 64 << 10;

/// The folder of files attached to messages, each named by its SHA-256. Cheap to clone: each thread has its own handle.
#[derive(Clone, Debug)]
pub struct FileStore {
    dir: PathBuf,
}

impl FileStore {
    /// Returns a handle to the attached files in the data directory `data`, without touching the disk.
    pub fn of(data: &Path) -> Self {
        Self { dir: data.join(FOLDER) }
    }

    /// Prepares the folder of attached files at startup: creates it, and removes the partial files that the last
    /// process left. Returns the hashes and lengths of the complete files.
    pub fn open(&self) -> Result<Vec<(FileHash, u64)>, StorageError> {
        fs::create_dir_all(&self.dir).map_err(StorageError::io("create", &self.dir))?;
        // What counts from now on must survive a crash.
        self.dir.parent().into_iter().chain([&*self.dir]).try_for_each(sync_dir)?;
        for name in self.names()? {
            if name.starts_with(PART) {
                remove(&self.dir.join(name))?;
            }
        }
        self.list()
    }

    /// Lists all complete files with their lengths. The list is empty if the folder does not exist.
    pub fn list(&self) -> Result<Vec<(FileHash, u64)>, StorageError> {
        let length = |name: String| {
            let hash = FileHash::parse(&name)?;
            Some((hash, fs::symlink_metadata(self.dir.join(name)).ok().filter(fs::Metadata::is_file)?.len()))
        };
        Ok(self.names()?.into_iter().filter_map(length).collect())
    }

    /// Lists the hashes of all complete files. This is much faster than `list`, which also reads their lengths.
    pub fn hashes(&self) -> Result<BTreeSet<FileHash>, StorageError> {
        Ok(self.names()?.iter().filter_map(|name| FileHash::parse(name)).collect())
    }

    /// Returns when a file was last added or removed (the folder's ctime, in seconds and nanoseconds), or `None` without a folder.
    pub fn folder_changed_at(&self) -> Option<(i64, i64)> {
        fs::metadata(&self.dir).map(|found| (found.ctime(), found.ctime_nsec())).ok()
    }

    fn names(&self) -> Result<Vec<String>, StorageError> {
        let entries = match fs::read_dir(&self.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(StorageError::io("read", &self.dir))?,
        };
        Ok(entries.flatten().filter_map(|entry| entry.file_name().into_string().ok()).collect())
    }

    /// Starts writing a new file, whose hash is not known yet.
    pub fn begin(&self) -> Result<PartialFile, StorageError> {
        let path = self.dir.join(format!("{PART}{:016x}", fastrand::u64(..)));
        let file =
            OpenOptions::new().write(true).create_new(true).open(&path).map_err(StorageError::io("create", &path))?;
        let store = self.clone();
        Ok(PartialFile { store, path, file, hasher: Sha256::new(), first: Vec::new(), bytes: 0, unsynced: 0 })
    }

    /// Returns whether the file with this hash exists and is `bytes` long.
    pub fn has(&self, hash: FileHash, bytes: u64) -> bool {
        fs::symlink_metadata(self.path(hash)).is_ok_and(|found| found.is_file() && found.len() == bytes)
    }

    /// Returns the file's ctime in seconds and nanoseconds, or `None` if the file does not exist. No program can set this time.
    pub fn changed_at(&self, hash: FileHash) -> Option<(i64, i64)> {
        fs::symlink_metadata(self.path(hash)).map(|found| (found.ctime(), found.ctime_nsec())).ok()
    }

    /// Returns the path of the file with this hash.
    pub fn path(&self, hash: FileHash) -> PathBuf {
        self.dir.join(hash.to_string())
    }

    /// Appends up to `bytes_max` bytes of a file, from `offset` on, to `into`. Appends nothing if the file is missing or ends before.
    pub fn read(&self, hash: FileHash, offset: u64, bytes_max: usize, into: &mut Vec<u8>) -> Result<(), StorageError> {
        let read = |file: File| {
            let left = usize::try_from(file.metadata()?.len().saturating_sub(offset)).unwrap_or(usize::MAX);
            let before = into.len();
            into.resize(before + left.min(bytes_max), 0);
            file.read_exact_at(&mut into[before..], offset)
        };
        self.read_with(hash, read).map(drop)
    }

    /// Opens a file, and returns what `read` makes of it, or `None` if the file does not exist.
    pub fn read_with<T>(
        &self,
        hash: FileHash,
        read: impl FnOnce(File) -> io::Result<T>,
    ) -> Result<Option<T>, StorageError> {
        let path = self.path(hash);
        let file = match db::no_follow_options().read(true).open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file.map_err(StorageError::io("open", &path))?,
        };
        read(file).map(Some).map_err(StorageError::io("read", &path))
    }

    /// Returns whether the file's contents match its hash, or `None` if the file does not exist.
    pub fn is_intact(&self, hash: FileHash) -> Result<Option<bool>, StorageError> {
        self.verify_hash_at(&self.path(hash), hash)
    }

    fn verify_hash_at(&self, path: &Path, hash: FileHash) -> Result<Option<bool>, StorageError> {
        match db::no_follow_options().read(true).open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            // The process is out of descriptors or memory: that says nothing about the file.
            Err(error)
                if [Some(libc::EMFILE), Some(libc::ENFILE), Some(libc::ENOMEM)].contains(&error.raw_os_error()) =>
            {
                Err(StorageError::io("open", path)(error))
            }
            // A sector that cannot be read is damage, too.
            file => Ok(Some(file.and_then(hash_of).is_ok_and(|found| found == hash))),
        }
    }

    /// Returns whether the file's contents match its hash, or `None` if the file does not exist. Moves a damaged file aside.
    pub fn check(&self, hash: FileHash) -> Result<Option<bool>, StorageError> {
        let is_intact = self.is_intact(hash)?;
        if is_intact == Some(false) {
            let path = self.path(hash);
            let aside = path.with_extension(DAMAGED);
            rename(&path, &aside)?;
            // A good one took its place meanwhile.
            if self.verify_hash_at(&aside, hash)? == Some(true) {
                rename(&aside, &path)?;
                return Ok(Some(true));
            }
        }
        Ok(is_intact)
    }

    /// Copies a file from another store, verifies it, and returns its length. Fails with [`StorageError::BadFile`] if it is damaged or
    /// missing.
    pub fn copy(&self, from: &Self, hash: FileHash) -> Result<u64, StorageError> {
        let mut part = self.begin()?;
        let mut bytes = Vec::new();
        loop {
            bytes.clear();
            // What cannot be read is damaged.
            from.read(hash, part.bytes(), CHECK_BYTES, &mut bytes).map_err(|_| StorageError::BadFile)?;
            if bytes.is_empty() {
                return part.finish(Some(hash)).map(|(_, bytes, _)| bytes);
            }
            part.add(&bytes)?;
        }
    }

    /// Deletes all files except those in `used`, including partial files and damaged copies. The replica must be stopped.
    pub(crate) fn keep_only(&self, used: &BTreeSet<FileHash>) -> Result<(), StorageError> {
        let names = self.names()?;
        for name in &names {
            let hash = name.split('.').next().and_then(FileHash::parse);
            if hash.map_or(name.starts_with(PART), |hash| !used.contains(&hash)) {
                remove(&self.dir.join(name))?;
            }
        }
        if names.is_empty() { Ok(()) } else { sync_dir(&self.dir) }
    }

    /// Deletes a file to which no message refers, and any damaged copy of it.
    pub fn remove(&self, hash: FileHash) -> Result<(), StorageError> {
        let path = self.path(hash);
        remove(&path.with_extension(DAMAGED))?;
        remove(&path)
    }
}

/// Computes the SHA-256 of a file's contents.
fn hash_of(mut file: File) -> io::Result<FileHash> {
    let mut hasher = Sha256::new();
    let mut bytes = vec![0; CHECK_BYTES];
    loop {
        match file.read(&mut bytes)? {
            0 => return Ok(FileHash(hasher.finalize().into())),
            read => hasher.update(&bytes[..read]),
        }
    }
}

/// A file that is being received. Dropping it before `finish` deletes what was written.
#[derive(Debug)]
pub struct PartialFile {
    store: FileStore,
    path: PathBuf,
    file: File,
    hasher: Sha256,
    /// The file's first bytes, from which its type is detected.
    first: Vec<u8>,
    bytes: u64,
    unsynced: usize,
}

impl PartialFile {
    /// Returns the number of bytes written so far.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Appends bytes to the file. Fails with `Full` if too little disk space would remain for the log and the state.
    pub fn add(&mut self, bytes: &[u8]) -> Result<(), StorageError> {
        for step in bytes.chunks(STEP_BYTES) {
            let disk = fstatvfs(&self.file).map_err(|error| StorageError::io("inspect", &self.path)(error.into()))?;
            if disk.f_bavail.saturating_mul(disk.f_frsize) < FREE_BYTES_MIN + step.len() as u64 {
                return Err(StorageError::Full);
            }
            self.file.write_all(step).map_err(StorageError::io("write", &self.path))?;
            self.hasher.update(step);
            self.first.extend(step.iter().take(FileKind::BYTES_NEEDED - self.first.len()));
            self.bytes += step.len() as u64;
            self.unsynced += step.len();
            if self.unsynced >= STEP_BYTES {
                disk::sync(&self.file).map_err(StorageError::io("sync", &self.path))?;
                self.unsynced = 0;
            }
        }
        Ok(())
    }

    /// Syncs the file and gives it its final name, so that it survives a crash. Returns its hash, length and type. Fails with `BadFile` if
    /// `expected` is given and differs from the hash.
    pub fn finish(mut self, expected: Option<FileHash>) -> Result<(FileHash, u64, FileKind), StorageError> {
        let hash = FileHash(std::mem::take(&mut self.hasher).finalize().into());
        if expected.is_some_and(|expected| expected != hash) {
            return Err(StorageError::BadFile);
        }
        disk::sync(&self.file).map_err(StorageError::io("sync", &self.path))?;
        let path = self.store.path(hash);
        // Before this file has its name: a check that found the earlier one damaged may move this one aside for a moment.
        remove(&path.with_extension(DAMAGED))?;
        rename(&self.path, &path)?;
        sync_dir(&self.store.dir)?;
        Ok((hash, self.bytes, FileKind::of(&self.first)))
    }
}

impl Drop for PartialFile {
    fn drop(&mut self) {
        // After `finish` there is none. The next start removes what is left.
        let _ = fs::remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tier::runs;

    fn put(store: &FileStore, bytes: &[u8]) -> FileHash {
        let mut part = store.begin().expect("a part");
        part.add(bytes).expect("added");
        part.finish(None).expect("whole").0
    }

    #[test]
    fn a_file_is_stored_atomically_and_only_once() {
        let dir = tempfile::tempdir().expect("a folder");
        let store = FileStore::of(dir.path());
        assert!(store.open().expect("it opens").is_empty());
        let long = [b"\x89PNG\r\n\x1a\n".as_slice(), &vec![7; 700_000]].concat();
        let mut part = store.begin().expect("a part");
        for some in long.chunks(99_999) {
            part.add(some).expect("added");
        }
        let (hash, bytes, kind) = part.finish(None).expect("whole");
        assert_eq!((bytes, kind), (long.len() as u64, FileKind::Png));
        assert_eq!(put(&store, &long), hash, "the same");
        drop(store.begin().expect("a part"));
        std::mem::forget(store.begin().expect("its process dies"));
        assert_eq!(store.open().expect("the next one"), [(hash, bytes)]);
        assert_eq!(store.names().expect("it lists").len(), 1);
        let mut read = Vec::new();
        for offset in [0, 400_000, 800_000] {
            store.read(hash, offset, 400_000, &mut read).expect("it reads");
        }
        assert_eq!(read, long);
        store.remove(hash).expect("removed");
        read.clear();
        store.read(hash, 0, 9, &mut read).expect("no error");
        assert!(read.is_empty() && store.list().expect("it lists").is_empty());
    }

    #[test]
    fn a_file_from_another_replica_has_the_hash_that_was_asked_for() {
        let dir = tempfile::tempdir().expect("a folder");
        let store = FileStore::of(dir.path());
        store.open().expect("it opens");
        let mut part = store.begin().expect("a part");
        part.add(b"some bytfs").expect("added");
        assert!(matches!(part.finish(Some(FileHash([7; 32]))), Err(StorageError::BadFile)));
        assert!(store.names().expect("it lists").is_empty());
    }

    #[test]
    fn a_file_with_a_flipped_bit_is_moved_aside_until_it_is_replaced() {
        let dir = tempfile::tempdir().expect("a folder");
        let store = FileStore::of(dir.path());
        store.open().expect("it opens");
        let hash = put(&store, b"some bytes");
        assert_eq!(store.check(hash).expect("it reads"), Some(true));
        fs::write(store.path(hash), b"some bytfs").expect("written");
        assert_eq!(store.check(hash).expect("it reads"), Some(false));
        assert_eq!((store.check(hash).expect("it reads"), store.names().expect("it lists").len()), (None, 1));
        assert_eq!(put(&store, b"some bytes"), hash);
        assert_eq!((store.check(hash).expect("it reads"), store.names().expect("it lists").len()), (Some(true), 1));
    }

    #[test]
    fn a_file_that_arrives_while_its_damaged_copy_is_checked_is_kept() {
        let dir = tempfile::tempdir().expect("a folder");
        let store = FileStore::of(dir.path());
        store.open().expect("it opens");
        let bytes = vec![7; 100_000];
        let hash = put(&store, &bytes);
        for time in 0..runs(20, 1_000) {
            fs::write(store.path(hash), vec![8; 100_000]).expect("written");
            std::thread::scope(|threads| {
                let check = threads.spawn(|| store.check(hash).expect("it reads"));
                put(&store, &bytes);
                check.join().expect("no panic");
            });
            assert_eq!(store.check(hash).expect("it reads"), Some(true), "time {time}");
        }
    }
}

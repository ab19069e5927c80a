//! Works on a database's write-ahead log: rewrites it at a start, checkpoints it, and preallocates it.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use rusqlite::Connection;
use rusqlite::hooks::Wal;
use rusqlite::wal::CheckpointMode;

use super::{Sync, no_follow_options, open_without_wal_rewrite, wal_path};
use crate::dir::sync_dir;
use crate::error::StorageError;

/// The size of a write-ahead log (4 MiB) at which a synced commit checkpoints it. So no commit waits long for the checkpoint, and the file
/// stays within its reserved space.
const CHECKPOINT_PAGES_SYNCED: i32 = 1024;

/// The size (16 MiB) from which any other commit checkpoints it, if a [`WalCopier`] has left little to copy.
const CHECKPOINT_PAGES: i32 = 4096;

/// The size (48 MiB) at which it does so however much is left. More would make a start after a crash slower.
const CHECKPOINT_PAGES_MAX: i32 = 3 * CHECKPOINT_PAGES;

/// The minimum number of pages (2 MiB) that is worth a [`WalCopier`]'s two waits for the disk. A larger batch would hold up the fsyncs of
/// the log, which shares the disk.
const COPIED_PAGES_MIN: i64 = 512;

/// The maximum number of passes in which a [`WalCopier`] catches up with pages that were committed while it copied.
const COPIES_MAX: usize = 4;

/// The space that [`reserve`] allocates for a write-ahead log: for the pages between two checkpoints, each with its
/// header, and for the commit that exceeds it.
const RESERVED_BYTES: u64 = 5 << 20;

/// Rewrites the contents of a database's write-ahead log in place, so that the next fsync puts them on the disk.
/// Nothing else may write the database meanwhile.
///
/// Otherwise a start would trust what was never written:
///   1. An fsync of the write-ahead log fails, and the process ends. The system keeps the frames in memory, marked as
///      written.
///   2. The next process reads them there, and appends others. Its fsyncs succeed, because the new frames are written,
///      and it acknowledges messages.
///   3. The power fails. Frames are chained by checksums, so everything after the missing ones is lost.
///
/// Only current frames are rewritten: those with the header's salt. SQLite ignores the others.
pub(crate) fn rewrite_cached_data(file: &Path) -> Result<(), StorageError> {
    let path = wal_path(file);
    let wal = match no_follow_options().read(true).write(true).open(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        opened => opened.map_err(StorageError::io("open", &path))?,
    };
    rewrite(&wal).map_err(StorageError::io("write", &path))
}

/// Rewrites the header and the current frames of a write-ahead log for [`rewrite_cached_data`]. The format is described at
/// <https://sqlite.org/fileformat2.html#walformat>.
fn rewrite(wal: &File) -> io::Result<()> {
    const HEADER_BYTES: usize = 32;
    const FRAME_HEADER_BYTES: usize = 24;
    /// How many frames are rewritten at a time.
    const FRAMES: usize = 64;
    let mut header = [0; HEADER_BYTES];
    if read_at(wal, &mut header, 0)? < HEADER_BYTES {
        return Ok(());
    }
    let page_bytes = u32::from_be_bytes([header[8], header[9], header[10], header[11]]);
    if !page_bytes.is_power_of_two() || !(512..=1 << 16).contains(&page_bytes) {
        return Ok(());
    }
    let frame_bytes = FRAME_HEADER_BYTES + page_bytes as usize;
    let salt = &header[16..24];
    wal.write_all_at(&header, 0)?;
    let mut frames = vec![0; FRAMES * frame_bytes];
    let mut at = HEADER_BYTES as u64;
    loop {
        let read = read_at(wal, &mut frames, at)?;
        let valid = frames[..read].chunks_exact(frame_bytes).take_while(|frame| frame[8..16] == *salt).count();
        let bytes = valid * frame_bytes;
        wal.write_all_at(&frames[..bytes], at)?;
        at += bytes as u64;
        if valid < FRAMES {
            return Ok(());
        }
    }
}

/// Fills `buffer` from `offset` on, or as far as the file goes. Returns the number of bytes read.
fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    let mut read = 0;
    while read < buffer.len() {
        match file.read_at(&mut buffer[read..], offset + read as u64)? {
            0 => break,
            n => read += n,
        }
    }
    Ok(read)
}

/// Decides after a commit whether the writer itself checkpoints a write-ahead log of this many pages.
///
/// Under steady load only that lets the file start again, because the next transaction begins before a [`WalCopier`] has finished. Replies
/// wait meanwhile, so the writer leaves large commits to the copier for as long as it can.
pub(super) fn checkpoint_if_due(wal: &mut Wal, sync: Sync, pages: i32) -> rusqlite::Result<()> {
    let is_due = match sync {
        Sync::Full => pages >= CHECKPOINT_PAGES_SYNCED,
        Sync::Normal if (CHECKPOINT_PAGES..CHECKPOINT_PAGES_MAX).contains(&pages) => {
            let (_, copied) = wal.checkpoint_v2(CheckpointMode::NOOP)?;
            i64::from(pages - copied) < COPIED_PAGES_MIN
        }
        Sync::Normal => pages >= CHECKPOINT_PAGES_MAX,
    };
    if is_due { wal.checkpoint() } else { Ok(()) }
}

/// Checkpoints a database: copies its write-ahead log into the main file, alongside the database's only writer.
///
/// SQLite continues after what any process has copied before, and restarts the write-ahead log once a commit finds all of it copied.
#[derive(Debug)]
pub struct WalCopier(Connection);

impl WalCopier {
    /// Opens a copier for the database at `path`. It never begins a transaction, so it needs almost no cache. Copying waits for the disk,
    /// even with [`Sync::Normal`].
    pub(crate) fn open(path: &Path) -> Result<Self, StorageError> {
        const CACHE_KIB: u32 = 64;
        open_without_wal_rewrite(path, Sync::Normal, CACHE_KIB).map(Self)
    }

    /// Copies committed pages from the write-ahead log into the main file, up to the position of the oldest reader. It
    /// does nothing if only a few pages are waiting. It waits for the disk, but never for the writer or a reader.
    ///
    /// Pages that are committed meanwhile are copied, too: the write-ahead log starts again only at a commit that finds all
    /// pages copied. Otherwise it grows until the writer has to copy.
    pub fn copy(&self) -> Result<(), StorageError> {
        let mut uncopied = self.checkpoint("NOOP")?;
        if uncopied < COPIED_PAGES_MIN {
            return Ok(());
        }
        for _ in 0..COPIES_MAX {
            let before = uncopied;
            uncopied = self.checkpoint("PASSIVE")?;
            if uncopied == 0 || uncopied >= before {
                break;
            }
        }
        Ok(())
    }

    /// Makes all commits so far survive a crash of the machine. Only the write-ahead log needs a sync: pages that have left it were synced
    /// when they were copied.
    pub fn sync(&self) -> Result<(), StorageError> {
        let file = Path::new(self.0.path().expect("it is a file"));
        let wal = wal_path(file);
        no_follow_options()
            .read(true)
            .open(&wal)
            .and_then(|wal| wal.sync_data())
            .map_err(StorageError::io("sync", &wal))?;
        // SQLite recreates this file at each start. Unless its name is synced, it could be lost after the log was compacted.
        sync_dir(file.parent().expect("a file is in a folder"))
    }

    /// Runs a checkpoint of the given kind, and returns the number of pages that are left to copy.
    fn checkpoint(&self, kind: &str) -> Result<i64, StorageError> {
        let sql = format!("PRAGMA wal_checkpoint({kind})");
        Ok(self.0.query_row(&sql, [], |row| Ok(row.get::<_, i64>(1)? - row.get::<_, i64>(2)?))?)
    }
}

/// Extends a write-ahead log with zeros, so that commits overwrite space that is already allocated. An fsync of a
/// growing file also waits for the file system's journal, which all files of the disk share, and that wait is half of
/// the time of a single commit. SQLite treats a frame of zeros as the log's end, like the frames left over from before
/// a checkpoint. `posix_fallocate` would not do, because the first write to each such block changes the journal too. A file system that
/// never overwrites in place gains nothing.
///
/// Nothing else in this process may write the database meanwhile. Closing the descriptor is safe: SQLite's locks are on the main file and
/// on -shm, not on -wal.
pub(crate) fn reserve(file: &Path) -> io::Result<()> {
    let mut wal = no_follow_options().write(true).open(wal_path(file))?;
    let end = wal.seek(SeekFrom::End(0))?;
    let zeros = io::copy(&mut io::repeat(0).take(RESERVED_BYTES.saturating_sub(end)), &mut wal);
    if zeros.is_err() {
        // The disk is full: what is left of it is for messages.
        wal.set_len(end)?;
    }
    zeros.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_writer_checkpoints_only_a_small_rest_or_an_oversized_log() {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let path = dir.path().join("test.db");
        let writer = open_without_wal_rewrite(&path, Sync::Normal, 64).expect("it is created");
        let copier = WalCopier::open(&path).expect("it opens");
        writer.execute_batch("CREATE TABLE blobs (value)").expect("written");
        let write =
            |pages: i32| writer.execute("INSERT INTO blobs VALUES (zeroblob(?))", [pages * 4096]).expect("written");
        let uncopied = || copier.checkpoint("NOOP").expect("it is readable");

        write(CHECKPOINT_PAGES);
        assert!(uncopied() > CHECKPOINT_PAGES.into());

        writer.execute_batch("BEGIN IMMEDIATE").expect("it begins");
        copier.copy().expect("copied");
        write(1);
        writer.execute_batch("COMMIT").expect("written");
        assert_eq!(uncopied(), 0);

        write(CHECKPOINT_PAGES_MAX);
        assert_eq!(uncopied(), 0);
    }
}

//! Disk space that a replica keeps for the moment when its disk is full.
//!
//! Without it, what was begun could not be finished: a message is on the disks of a majority, but this replica cannot
//! apply it, and so cannot tell its client. With the first write that finds no space, the reserve is released. Then
//! everything that was begun gets its true answer, and new requests are refused.
//!
//! A threshold on the free space would not do: it misses quotas, and other programs can use up the space below it.
//!
//! The length of the file `reserve` is the space that is wanted, and its blocks are there only while the space is held. So a
//! restart on a full disk does not take a part of what was released for free space.
//!
//! Under a quota that is used up, some file systems refuse even to shorten a file. But all of them remove one.

use std::fs::{self, File, Metadata};
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use plainsong_platform::disk::{delete_on_sigbus, reclaim_freed_space};
use rustix::fs::{FallocateFlags, fallocate, statvfs};
use rustix::io::Errno;
use rustix::process::geteuid;

use super::db::overwrite;
use super::dir::{ignore_not_found, sync_dir};
use super::error::{StorageError, lacks_space};

const FILE: &str = "reserve";
const PART: &str = "reserve.part";
const PROBE: &str = "reserve.probe";
/// The largest reserve: enough to finish the work in progress, and for a follower to continue for a while.
const BYTES_MAX: u64 = 16 << 20;
/// The smallest reserve, for a small disk or a quota.
const BYTES_MIN: u64 = 1 << 20;
/// The reserve takes at most one in this many bytes of the disk.
const DISK_SHARE_DIVISOR: u64 = 8;
/// A disk with fewer free bytes counts as full, even if no write has failed yet.
const FREE_MIN: u64 = 256 << 10;
/// The unit of `MetadataExt::blocks`.
const BLOCK_BYTES: u64 = 512;

/// Disk space that a replica holds in a file, and releases when the disk is full so that it can finish the work in progress.
#[derive(Debug)]
pub struct Reserve {
    dir: PathBuf,
    /// The size of the reserve in bytes. 0 means that it is not decided yet: as much as there is, up to a limit.
    wanted: AtomicU64,
    /// The largest total size that the write-ahead logs have had. They shrink when the disk is full, and later take that space back.
    wals_max: AtomicU64,
    /// An unlinked file that `probe` writes to.
    probed: OnceLock<File>,
}

impl Reserve {
    /// Returns a handle to a data directory's reserve of disk space, without allocating any space.
    pub fn of(dir: &Path) -> Self {
        let known = fs::metadata(dir.join(FILE)).map_or(0, |found| found.len());
        Self {
            dir: dir.to_owned(),
            wanted: AtomicU64::new(known),
            wals_max: AtomicU64::new(0),
            probed: OnceLock::new(),
        }
    }

    /// Allocates the reserve unless it is already held. Returns `true` if it is held, and `false` if the disk is full.
    ///
    /// Allocation needs room for one and a half times the reserve, plus the space that the write-ahead logs have freed temporarily. Without
    /// this margin, the disk would alternate between full and not full with every message.
    pub fn take(&self) -> Result<bool, StorageError> {
        let path = self.dir.join(FILE);
        let lent = self.temporarily_freed_bytes();
        if fs::metadata(&path).is_ok_and(|found| found.len() > 0 && is_held(&found)) {
            return Ok(true);
        }
        let take = || {
            let wanted = self.wanted.load(Ordering::Relaxed);
            let (mut bytes, least) = if wanted > 0 { (wanted, wanted) } else { (self.most()?, BYTES_MIN) };
            while !self.allocate(bytes + bytes / 2 + lent, |part| {
                part.set_len(bytes).and_then(|()| self.rename_partial_file())
            })? {
                bytes /= 2;
                if bytes < least {
                    return Ok(false);
                }
            }
            self.wanted.store(bytes, Ordering::Relaxed);
            Ok(true)
        };
        take().map_err(StorageError::io("reserve space in", &self.dir))
    }

    fn temporarily_freed_bytes(&self) -> u64 {
        let files = fs::read_dir(&self.dir).into_iter().flatten().flatten();
        let wals = files.filter(|file| file.file_name().as_encoded_bytes().ends_with(b"-wal"));
        let bytes = wals.filter_map(|file| file.metadata().ok()).map(|found| found.len()).sum();
        self.wals_max.fetch_max(bytes, Ordering::Relaxed).saturating_sub(bytes).min(BYTES_MAX)
    }

    fn most(&self) -> io::Result<u64> {
        let disk = statvfs(&self.dir)?;
        Ok((disk.f_blocks.saturating_mul(disk.f_frsize) / DISK_SHARE_DIVISOR).clamp(BYTES_MIN, BYTES_MAX))
    }

    fn rename_partial_file(&self) -> io::Result<()> {
        fs::rename(self.dir.join(PART), self.dir.join(FILE))
    }

    /// Installs a SIGBUS handler that releases the reserve when a write to mapped memory finds no disk space.
    pub fn release_on_sigbus(&self) {
        delete_on_sigbus(&self.dir.join(FILE));
    }

    /// Releases the reserved space, so that the work in progress can finish.
    pub fn release(&self) -> Result<(), StorageError> {
        let path = self.dir.join(FILE);
        super::dir::remove(&path)?;
        // Many file systems use freed blocks again only after this; those that copy on write, after more.
        sync_dir(&self.dir)?;
        File::open(&self.dir).and_then(|dir| reclaim_freed_space(&dir)).map_err(StorageError::io("sync", &self.dir))?;
        let wanted = self.wanted.load(Ordering::Relaxed).max(BYTES_MIN);
        self.wanted.store(wanted, Ordering::Relaxed);
        // The file's length records the wanted size. Without it, a restart would settle for whatever space is free.
        if let Err(error) = overwrite(&path).and_then(|it| it.set_len(wanted)) {
            log::debug!("{}: {error}", path.display());
        }
        Ok(())
    }

    /// Returns whether the disk is full, even though no write has failed yet. Meant for a replica that holds its reserve. It does not
    /// detect exhausted quotas.
    pub fn is_disk_full(&self) -> bool {
        let Ok(disk) = statvfs(&self.dir) else { return false };
        let free = if geteuid().is_root() { disk.f_bfree } else { disk.f_bavail };
        // Some file systems do not know how much is free, so try an allocation.
        free.saturating_mul(disk.f_frsize) < FREE_MIN && !self.allocate(FREE_MIN, |_| Ok(())).unwrap_or(true)
    }

    /// Returns whether the disk has so little space left that somebody should act. `was_low` is the previous answer.
    pub fn is_low_on_space(&self, was_low: bool) -> bool {
        super::space::is_low_on_space(&self.dir, was_low)
    }

    /// Writes one byte to a temporary file and syncs it, so that the caller can time the disk. It takes as long as
    /// writing a log entry.
    pub fn probe(&self) -> io::Result<()> {
        let file = match self.probed.get() {
            Some(file) => file,
            None => {
                let file = overwrite(&self.dir.join(PROBE))?;
                fs::remove_file(self.dir.join(PROBE))?;
                self.probed.get_or_init(|| file)
            }
        };
        file.write_all_at(&[fastrand::u8(..)], 0)?;
        file.sync_data()
    }

    /// Allocates a file, and removes it unless `keep` has given it another name. Returns `false` if there is too little space.
    fn allocate(&self, bytes: u64, keep: impl FnOnce(&File) -> io::Result<()>) -> io::Result<bool> {
        let part = self.dir.join(PART);
        let allocated = overwrite(&part).and_then(|file| fill(&file, bytes).and_then(|()| keep(&file)));
        ignore_not_found(fs::remove_file(&part))?;
        match allocated {
            Err(error) if lacks_space(&error) => Ok(false),
            allocated => allocated.map(|()| true),
        }
    }
}

fn is_held(found: &Metadata) -> bool {
    found.blocks().saturating_mul(BLOCK_BYTES) >= found.len()
}

/// Allocates `bytes` of disk space for a new file.
fn fill(mut file: &File, bytes: u64) -> io::Result<()> {
    match fallocate(file, FallocateFlags::empty(), 0, bytes) {
        Ok(()) if is_held(&file.metadata()?) => return Ok(()),
        Err(error @ (Errno::NOSPC | Errno::DQUOT)) => return Err(error.into()),
        // A file system that compresses, or only promises the space, has allocated nothing. Others cannot.
        Ok(()) | Err(_) => {}
    }
    // Random bytes cannot be compressed.
    let mut random = fastrand::Rng::new();
    let mut chunk = vec![0; 1 << 16];
    for _ in 0..bytes.div_ceil(chunk.len() as u64) {
        random.fill(&mut chunk);
        file.write_all(&chunk)?;
    }
    file.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_reserve_does_not_count_as_free_space_after_a_restart() {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let reserve = Reserve::of(dir.path());
        let look = || std::fs::metadata(dir.path().join(FILE)).expect("it is there");
        assert!(reserve.take().expect("a disk"), "there is space");
        let bytes = look().len();
        assert!(bytes >= BYTES_MIN && is_held(&look()));
        reserve.release().expect("released");
        assert_eq!((look().len(), look().blocks()), (bytes, 0), "its length says what is wanted");
        assert!(Reserve::of(dir.path()).take().expect("a disk"));
        assert_eq!(look().len(), bytes);
    }

    #[test]
    fn space_that_a_write_ahead_log_will_take_again_is_not_free() {
        let dir = tempfile::tempdir().expect("a folder");
        let reserve = Reserve::of(dir.path());
        let wal = dir.path().join("search.db-wal");
        for (bytes, freed) in [(4_000, 0), (1_000, 3_000), (4_000, 0)] {
            fs::write(&wal, vec![0; bytes]).expect("written");
            assert_eq!(reserve.temporarily_freed_bytes(), freed);
        }
    }
}

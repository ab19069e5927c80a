//! A disk on thin storage, as virtual machines often have it: the disk is larger than what the storage has left. A block takes space
//! of the storage when it is first written with anything but zeros.
//!
//! If the storage is full, the file system does not know. It accepts writes, and their fsync fails. Linux then keeps the pages as if
//! they had been written, and reports the error once. [`ThinDisk::cut_power`] shows what the disk really has.
//!
//! The storage is a small disk in memory, with the thin disk as a file on it.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::enclosure::{fill_disk, mount_small_disk, need, succeed};
use super::{DrillError, linux};

const STORAGE_MEGABYTES: u64 = 400;
const DISK_MEGABYTES: u64 = 600;
const BLOCK_BYTES: u64 = 4096;
/// The file that fills the storage.
const BALLAST: &str = "ballast";

/// A disk on thin-provisioned storage, on which a drill can make fsyncs fail and simulate a power cut.
#[derive(Debug)]
pub struct ThinDisk {
    /// The mount point of the underlying storage.
    storage: PathBuf,
    /// The file on the storage that holds the disk's image.
    disk: PathBuf,
    /// Where the disk is mounted.
    at: PathBuf,
}

impl ThinDisk {
    /// Returns a handle to the thin-provisioned disk in the drill's directory, `drill`, without creating the disk. The data directories of
    /// all replicas are on it.
    pub fn of(drill: &Path) -> Self {
        Self { storage: drill.join("storage"), disk: drill.join("storage/disk"), at: drill.join("data") }
    }

    /// Creates and mounts the disk. Call it only inside the enclosure.
    ///
    /// # Errors
    /// [`DrillError::Skip`] where that is not possible.
    pub fn make(&self) -> Result<(), DrillError> {
        mount_small_disk(&self.storage, STORAGE_MEGABYTES)?;
        let made = File::create(&self.disk).and_then(|file| file.set_len(DISK_MEGABYTES << 20));
        made.map_err(DrillError::io("create a thin disk"))?;
        let options = ["-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", "-J", "size=8"];
        need("create a file system", Command::new("mkfs.ext4").args(options).arg(&self.disk))?;
        self.mount()
    }

    fn mount(&self) -> Result<(), DrillError> {
        fs::create_dir_all(&self.at).map_err(DrillError::io("create a mount point"))?;
        need("mount a thin disk", Command::new("mount").args(["-o", "loop"]).arg(&self.disk).arg(&self.at))
    }

    /// Deallocates the all-zero blocks of these files, and fills the storage, so that later writes to those blocks fail.
    pub fn fill_storage(&self, files: &[PathBuf]) -> Result<(), DrillError> {
        files.iter().try_for_each(|file| self.thin_out(file))?;
        fill_disk(&self.storage.join(BALLAST), 0)
    }

    /// Frees the space that `fill_storage` took.
    pub fn free_storage(&self) -> Result<(), DrillError> {
        fs::remove_file(self.storage.join(BALLAST)).map_err(DrillError::io("free the storage"))
    }

    /// Simulates a power cut: remounts the disk with only what has reached the storage. No process may be using it.
    pub fn cut_power(&self) -> Result<(), DrillError> {
        let disk = &self.disk;
        let copy = self.storage.join("copy");
        // The file system could still write something: the copy is made before it ends.
        succeed(Command::new("cp").arg("--sparse=always").arg(disk).arg(&copy)).map_err(failed("copy the disk"))?;
        succeed(Command::new("umount").arg(&self.at)).map_err(failed("unmount the disk"))?;
        fs::rename(copy, disk).map_err(DrillError::io("put the copy in its place"))?;
        self.mount()
    }

    fn thin_out(&self, path: &Path) -> Result<(), DrillError> {
        let mut command = Command::new("filefrag");
        let output = command.args(["-v", "-s", &format!("-b{BLOCK_BYTES}")]).arg(path).stdin(Stdio::null()).output();
        let output = output.map_err(|error| DrillError::Skip(format!("cannot run filefrag ({error})")))?;
        let io = || DrillError::io("read a file on the thin disk");
        let file = File::open(path).map_err(io())?;
        let mut block = [0; BLOCK_BYTES as usize];
        for extent in String::from_utf8_lossy(&output.stdout).lines().filter_map(Extent::parse) {
            for n in 0..extent.blocks {
                let read = file.read_at(&mut block, (extent.logical + n) * BLOCK_BYTES).map_err(io())?;
                if read == block.len() && block.iter().all(|byte| *byte == 0) {
                    self.punch(extent.physical + n)?;
                }
            }
        }
        Ok(())
    }

    fn punch(&self, block: u64) -> Result<(), DrillError> {
        let disk = File::options().write(true).open(&self.disk).map_err(DrillError::io("open the thin disk"))?;
        linux::punch_hole(&disk, block * BLOCK_BYTES, BLOCK_BYTES).map_err(DrillError::io("thin out the disk"))
    }
}

fn failed(what: &'static str) -> impl FnOnce(String) -> DrillError {
    move |why| DrillError::io(what)(std::io::Error::other(why))
}

/// A line of `filefrag -v`: where a part of a file is on the disk, in blocks.
#[derive(Debug, PartialEq, Eq)]
struct Extent {
    logical: u64,
    physical: u64,
    blocks: u64,
}

impl Extent {
    fn parse(line: &str) -> Option<Self> {
        let fields: Vec<&str> = line.split(':').map(str::trim).collect();
        let [number, logical, physical, blocks, ..] = fields[..] else { return None };
        let _: u64 = number.parse().ok()?;
        let first = |range: &str| range.split("..").next()?.trim().parse().ok();
        Some(Self { logical: first(logical)?, physical: first(physical)?, blocks: blocks.parse().ok()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extents_are_read_and_headings_are_not() {
        let line = "   1:      256..    1279:      34816..     35839:   1024:      33024: last,eof";
        assert_eq!(Extent::parse(line), Some(Extent { logical: 256, physical: 34_816, blocks: 1024 }));
        for heading in [
            " ext:     logical_offset:        physical_offset: length:   expected: flags:",
            "Filesystem type is: ef53",
            "log.db-wal: 2 extents found",
        ] {
            assert_eq!(Extent::parse(heading), None, "{heading}");
        }
    }
}

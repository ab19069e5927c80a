//! The archive: compressed files that hold the entries that were removed from the log. Each replica has its own folder, and each file
//! covers a range of entries.
//!
//! ```text
//! 00000000000000000001-00000000000000065536.log.gz       the first and the last entry of a file
//! writing.part                                            a file that is being written; never read
//! set-aside-…/                                            files of a history that a restore or a recovery has abandoned
//! ```
//! A file is gzipped text (`zcat` shows it): a header, one row for each entry with the checksum that it had in the log, and a trailer. A
//! row contains the length of its line, because a command can contain any bytes.
//!
//! ```text
//! plainsong-archive|1|00c0ffee00c0ffee|1|65536            version, founding record's cluster, first, last
//! 17|3|1763717400125|1|2868471210|31|+2.a0.7.41|alice#4|5|bob|hi       index|term|time|kind|crc|bytes|line
//! end|65536                                               number of rows
//! ```
//!
//! # Promises
//! - A file gets its final name only when it is complete and on stable storage, and the log is compacted only after that. After a kill,
//!   entries can be in both places, and the next run continues after the last file. So no entry is missing, and none is archived twice.
//! - Entries of another log are never added to an archive.
//! - A reader checks every row like a row of the log.
//!
//! Only a turn to forget deletes files here. Otherwise the owner of the folder decides that.

mod abandoned;
mod reader;
#[cfg(test)]
mod tests;
mod writer;

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use chat::{ForgetRecord, Millis};
use plainsong_consensus::Index;

use crate::dir::{remove, sync_dir};
use crate::error::StorageError;
use crate::set_aside;

pub use abandoned::{set_aside_beyond, set_aside_contradicting};
pub use reader::History;
pub use writer::archive;

/// The maximum number of entries in one archive file: about 20 MiB of text, so that finding one entry does not take long.
pub const FILE_ENTRIES_MAX: u64 = 1 << 16;

/// The prefix of an archive file's header line. The version in it increases when the file format changes.
const HEAD: &str = "plainsong-archive|1|";
const END: &str = "end|";
const ENDING: &str = ".log.gz";
const PART: &str = "writing.part";

/// The range of entries in one archive file, as given by the file's name. Both ends are inclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ArchiveRange {
    first: Index,
    last: Index,
}

impl ArchiveRange {
    fn file_name(self) -> String {
        format!("{:020}-{:020}{ENDING}", self.first.0, self.last.0)
    }

    fn parse(name: &str) -> Option<Self> {
        let (first, last) = name.strip_suffix(ENDING)?.split_once('-')?;
        let range = Self { first: Index(first.parse().ok()?), last: Index(last.parse().ok()?) };
        (range.file_name() == name && Index(0) < range.first && range.first <= range.last).then_some(range)
    }

    fn path(self, dir: &Path) -> PathBuf {
        dir.join(self.file_name())
    }

    fn holds(self, index: Index) -> bool {
        self.first <= index && index <= self.last
    }
}

/// Lists the files of an archive in ascending order. The list is empty if the folder does not exist.
fn list_ranges(dir: &Path) -> Result<Vec<ArchiveRange>, StorageError> {
    let entries = match fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(StorageError::io("read", dir)(error)),
    };
    let mut found = Vec::new();
    for entry in entries {
        let name = entry.map_err(StorageError::io("read", dir))?.file_name();
        found.extend(name.to_str().and_then(ArchiveRange::parse));
    }
    found.sort_unstable();
    Ok(found)
}

/// Deletes all in `dir` that can have what was removed before the `forget` entry `record`, if that folder exists. Files that the replica
/// has not written stay.
pub(crate) fn delete_earlier(dir: &Path, record: ForgetRecord) -> Result<(), StorageError> {
    if !dir.try_exists().map_err(StorageError::io("inspect", dir))? {
        return Ok(());
    }
    for range in list_ranges(dir)? {
        let path = range.path(dir);
        let written =
            fs::metadata(&path).and_then(|file| file.modified()).map_err(StorageError::io("inspect", &path))?;
        // A file of another history can have any range.
        if range.first <= Index(record.index) || Millis::from_system_time(written) < record.time {
            remove(&path)?;
        }
    }
    remove(&dir.join(PART))?;
    set_aside::delete_earlier(dir, record)?;
    sync_dir(dir)
}

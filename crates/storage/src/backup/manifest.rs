//! The file `backup.txt`, which lists what a backup has.
//!
//! ```text
//! plainsong-backup|1|<cluster name>|<replica>|<last entry>|<applied entry>
//! state.db|<bytes>|<checksum>
//! log.db|<bytes>|<checksum>
//! files|<count>|<bytes>      backups from before attached files lack this line
//! cut                        only if the log was cut because it was damaged
//! ```

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use super::{Backup, FILES};
use crate::dir::sync_file;
use crate::error::StorageError;
use crate::snapshot::checksum;

/// The file that makes a folder a backup.
pub const MANIFEST: &str = "backup.txt";
const HEAD: &str = "plainsong-backup|1|";
const CUT: &str = "cut";

/// A file's length, and its checksum.
type Checksum = (u64, u64);

/// What only the manifest says. Its first line repeats what the databases say, for people and earlier releases.
pub(super) struct Manifest {
    /// In the order of [`FILES`].
    pub databases: [Checksum; 2],
    /// The number of attached files, and their total size in bytes.
    pub files: (u64, u64),
    pub is_cut: bool,
}

impl Manifest {
    pub fn read(dir: &Path) -> Result<Self, StorageError> {
        let path = dir.join(MANIFEST);
        let text = fs::read_to_string(&path).map_err(|error| match error.kind() {
            ErrorKind::NotFound | ErrorKind::NotADirectory => StorageError::NoBackup(dir.to_owned()),
            ErrorKind::InvalidData => StorageError::BadBackup(path.clone()),
            _ => StorageError::io("read", &path)(error),
        })?;
        Self::parse(&text).ok_or(StorageError::BadBackup(path))
    }

    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines();
        lines.next()?.strip_prefix(HEAD)?;
        let [state, log] = FILES.map(|name| {
            let (bytes, sum) = lines.next()?.strip_prefix(name)?.strip_prefix('|')?.split_once('|')?;
            Some((bytes.parse().ok()?, u64::from_str_radix(sum, 16).ok()?))
        });
        let mut files = (0, 0);
        if let Some(line) = lines.next() {
            let (count, bytes) = line.strip_prefix("files|")?.split_once('|')?;
            files = (count.parse().ok()?, bytes.parse().ok()?);
        }
        Some(Self { databases: [state?, log?], files, is_cut: lines.next() == Some(CUT) })
    }

    /// Writes it into the folder of `backup`, and syncs it.
    pub fn write(&self, backup: &Backup) -> Result<(), StorageError> {
        let Backup { cluster, replica, extent, applied, .. } = backup;
        let mut text = format!("{HEAD}{cluster}|{replica}|{}|{applied}\n", extent.last);
        for (name, (bytes, sum)) in FILES.iter().zip(self.databases) {
            text += &format!("{name}|{bytes}|{sum:016x}\n");
        }
        text += &format!("files|{}|{}\n", self.files.0, self.files.1);
        if self.is_cut {
            text += &format!("{CUT}\n");
        }
        let path = backup.path.join(MANIFEST);
        fs::write(&path, text).map_err(StorageError::io("write", &path))?;
        sync_file(&path)
    }

    /// Fails unless the databases in `dir` are as they were when the manifest was written.
    pub fn compare(&self, dir: &Path) -> Result<(), StorageError> {
        for (name, recorded) in FILES.iter().zip(self.databases) {
            let path = dir.join(name);
            if !path.exists() || checksum(&path)? != recorded {
                return Err(StorageError::BadBackup(path));
            }
        }
        Ok(())
    }

    /// Returns the total size of the databases and the attached files.
    pub fn bytes(&self) -> u64 {
        self.databases.iter().fold(self.files.1, |sum, (bytes, _)| sum.saturating_add(*bytes))
    }
}

pub(super) fn checksums(dir: &Path) -> Result<[Checksum; 2], StorageError> {
    let [state, log] = FILES.map(|name| checksum(&dir.join(name)));
    Ok([state?, log?])
}

/// Returns whether the log of the backup in `dir` was cut because it was damaged.
pub fn has_cut_log(dir: &Path) -> bool {
    Manifest::read(dir).is_ok_and(|manifest| manifest.is_cut)
}

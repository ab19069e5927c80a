//! The folder with the entries that a replica could not log, one in each file. It is no part of a backup.

use std::fs;
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use plainsong_platform::disk;
use plainsong_replica::replica::alone::KeptId;

use crate::db;
use crate::dir::{KEPT_FOLDER, remove, rename, sync_dir};
use crate::error::StorageError;

/// The file that is being written.
const PART: &str = "part";

/// The kept entries in one data directory.
#[derive(Debug)]
pub struct KeptFiles {
    data: PathBuf,
    folder: PathBuf,
}

impl KeptFiles {
    /// Refers to those in the data directory `data`.
    pub fn of(data: &Path) -> Self {
        Self { data: data.to_owned(), folder: data.join(KEPT_FOLDER) }
    }

    /// Reads all files, and deletes one that a crash has left unfinished. A file that cannot be read has no content.
    pub fn read_all(&self) -> Result<Vec<(KeptId, String)>, StorageError> {
        let listing = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            listing => listing.and_then(Iterator::collect::<Result<Vec<_>, _>>),
        };
        remove(&self.folder.join(PART))?;
        let files = listing.map_err(StorageError::io("list", &self.folder))?.into_iter().filter_map(|file| {
            let name = file.file_name().into_string().ok().filter(|name| name != PART)?;
            Some((KeptId(name), fs::read_to_string(file.path()).unwrap_or_default()))
        });
        Ok(files.collect())
    }

    /// Creates or replaces a file, durably.
    pub fn write(&self, id: &KeptId, text: &str) -> Result<(), StorageError> {
        if !self.folder.exists() {
            fs::create_dir(&self.folder).map_err(StorageError::io("create", &self.folder))?;
            sync_dir(&self.data)?;
        }
        let part = self.folder.join(PART);
        let written = db::overwrite(&part).and_then(|mut file| {
            file.write_all(text.as_bytes())?;
            disk::sync(&file)
        });
        if let Err(error) = written {
            remove(&part)?;
            return Err(StorageError::io("write", &part)(error));
        }
        rename(&part, &self.folder.join(&id.0))?;
        sync_dir(&self.folder)
    }

    /// Deletes those of the files that exist, durably.
    pub fn delete(&self, ids: &[KeptId]) -> Result<(), StorageError> {
        for id in ids {
            remove(&self.folder.join(&id.0))?;
        }
        if self.folder.exists() { sync_dir(&self.folder) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_replaced_and_deleted_and_an_unfinished_one_is_dropped() {
        let data = tempfile::tempdir().expect("a folder");
        let kept = KeptFiles::of(data.path());
        let [first, second] = ["1", "2"].map(|name| KeptId(name.to_owned()));
        kept.delete(std::slice::from_ref(&first)).expect("there is nothing to delete");
        for (id, text) in [(&first, "one"), (&second, "two"), (&second, "again")] {
            kept.write(id, text).expect("it is written");
        }
        kept.delete(&[first]).expect("it is deleted");
        fs::write(kept.folder.join(PART), "cut sh").expect("it is written");
        assert_eq!(kept.read_all().expect("it is read"), [(second, "again".to_owned())]);
        assert!(!kept.folder.join(PART).exists());
    }
}

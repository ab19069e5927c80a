//! The file in which a replica keeps its [`Lineage`]. It is no part of a backup, so a restored cluster succeeds none.

use std::fs;
use std::io::{ErrorKind, Write as _};
use std::path::Path;

use plainsong_platform::disk;
use plainsong_replica::wire::succession::Lineage;

use crate::db;
use crate::dir::{rename, sync_dir};
use crate::error::StorageError;

pub(crate) const FILE: &str = "lineage";
const PART: &str = "lineage.part";

/// Reads the lineage in the data directory `data`. It is empty if the replica knows of no recovery.
pub fn read_lineage(data: &Path) -> Result<Lineage, StorageError> {
    let path = data.join(FILE);
    match fs::read(&path) {
        Ok(bytes) => Ok(Lineage::parse(&String::from_utf8_lossy(&bytes))),
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(Lineage::default()),
        Err(error) => Err(StorageError::io("read", path)(error)),
    }
}

/// Replaces the lineage in the data directory `data`, durably.
pub fn write_lineage(data: &Path, lineage: &Lineage) -> Result<(), StorageError> {
    let part = data.join(PART);
    let written = db::overwrite(&part).and_then(|mut file| {
        file.write_all(lineage.to_string().as_bytes())?;
        disk::sync(&file)
    });
    written.map_err(StorageError::io("write", &part))?;
    rename(&part, &data.join(FILE))?;
    sync_dir(data)
}

//! Opens a replica's data directory, and sets aside the files in it that cannot be used.

use std::path::{Path, PathBuf};

use plainsong_consensus::ReplicaId;
use plainsong_storage::{Opened, Reserve, StorageError};

use super::ServerError;

/// Opens the replica's data directory. If the log ends before the state, the replica has lost entries that it had
/// acknowledged, so its files are set aside as if the disk were wiped. A state that cannot be used is derived again
/// from the log.
pub(super) fn open(dir: &Path, id: ReplicaId, cluster: &str) -> Result<Opened, ServerError> {
    let opened = plainsong_storage::open(dir, id, cluster).or_else(|error| match error {
        StorageError::Full => Reserve::of(dir).release().and_then(|()| plainsong_storage::open(dir, id, cluster)),
        error => Err(error),
    });
    match opened {
        Err(error) if error.counts_as_wiped() => {
            log::error!("{error}");
            set_aside(dir, id, error.reason())?;
            plainsong_storage::open(dir, id, cluster).map_err(ServerError::from_storage)
        }
        // A later version cannot derive the state from a compacted log. Each replica in turn would count as wiped.
        Err(error @ StorageError::Schema { .. }) if is_compacted(dir) => Err(ServerError::from_storage(error)),
        Err(error) if error.is_state_unusable() => {
            log::error!("{error}");
            set_aside_state(dir, id)?;
            open(dir, id, cluster)
        }
        opened => opened.map_err(ServerError::from_storage),
    }
}

fn is_compacted(dir: &Path) -> bool {
    plainsong_storage::LogReader::open(dir).and_then(|log| log.base()).is_ok_and(|base| base.index.0 > 0)
}

pub(super) fn set_aside(dir: &Path, id: ReplicaId, reason: &str) -> Result<(), ServerError> {
    let folder = plainsong_storage::DataDir::open(dir, id)
        .and_then(|mut dir| dir.set_aside(reason))
        .map_err(ServerError::from_storage)?;
    log::warn!("the old files are in {}", folder.display());
    Ok(())
}

pub(super) fn set_aside_state(dir: &Path, id: ReplicaId) -> Result<PathBuf, ServerError> {
    let folder = plainsong_storage::DataDir::open(dir, id)
        .and_then(|mut dir| dir.set_aside_state("damaged"))
        .map_err(ServerError::from_storage)?;
    log::warn!("the state is derived again from the log; the old one is in {}", folder.display());
    Ok(folder)
}

/// Sets aside what the archive has of an abandoned history, because the tools would read it as the beginning of the log. A failure is left
/// to the next compaction, which does the same.
pub(super) fn check_archive(dir: &Path, archive: &Path) {
    if let Ok(Some(folder)) = plainsong_storage::set_aside_contradicting(dir, archive) {
        log::warn!(
            "the archive had entries that a restore or a recovery has abandoned; they are in {}",
            folder.display()
        );
    }
}

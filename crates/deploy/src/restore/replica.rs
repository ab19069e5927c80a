//! The steps of a restore that change the data directory of a stopped replica. Each can be repeated after the first.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use plainsong_command::progress::ProgressLine;
use plainsong_command::{Failure, output};
use plainsong_consensus::ReplicaId;
use plainsong_server::config::Config;
use plainsong_storage::series::Extent;
use plainsong_storage::{DataDir, Opened, set_aside_beyond, set_aside_contradicting};

use super::inventory::LogEnd;
use super::settings::{self, SavedSettings};
use super::{Refounding, phones};

/// The file in a data directory that names the backup from which it was filled, until `apply --restore` has ended.
pub(crate) const UNFINISHED_FILE: &str = "restoring";

/// Leaves replica `id` without data, and its `archive` without what the backup that ends at `kept` lacks. It deletes nothing, and returns
/// the folders that have it all.
pub(crate) fn set_aside(dir: &Path, archive: Option<&Path>, id: u16, kept: LogEnd) -> Result<Vec<PathBuf>, Failure> {
    // The lock shows that the replica is stopped.
    let mut files = dir.exists().then(|| DataDir::open(dir, ReplicaId(id))).transpose()?;
    let archived = archive.map(|archive| set_aside_beyond(dir, archive, kept.into())).transpose()?;
    let data = files.as_mut().map(|files| files.set_aside_all("restore")).transpose()?;
    Ok([data, archived].into_iter().flatten().flatten().collect())
}

/// Sets aside what the `archive` has beyond the log in `dir`, or in place of its entries, before a new cluster goes on from that log.
pub fn trim_archive(dir: &Path, archive: Option<&Path>) -> Result<Vec<PathBuf>, Failure> {
    let Some((archive, extent)) = archive.zip(Extent::of(dir)?) else { return Ok(Vec::new()) };
    let contradicting = set_aside_contradicting(dir, archive)?;
    Ok(contradicting.into_iter().chain(set_aside_beyond(dir, archive, extent)?).collect())
}

/// Copies a backup into the empty directory of replica `id`, and warns of the settings that the replica lacks. Also returns the number of
/// attached files that are missing or damaged.
pub(super) fn fill(backup: &Path, id: u16, config: &Config) -> Result<(Opened, usize), Failure> {
    let dir = config.replica_dir(id);
    let mut progress = ProgressLine::callback("copying files", "MiB", 20);
    let restored = crate::backup::check(backup)?;
    let lost = plainsong_storage::restore(&restored, &dir, ReplicaId(id), &mut progress)?;
    let opened = plainsong_storage::open(&dir, ReplicaId(id), &restored.cluster)?;
    let phones = phones::warnings(&opened.state, SavedSettings::read(backup).config().as_ref(), config)?;
    for warning in settings::find_losses(backup, config).into_iter().chain(phones) {
        output::print_stderr(&format!("warning: {warning}"));
    }
    Ok((opened, lost.len()))
}

/// Makes replica `id` a new cluster with the data of the backup that ends at `end`, in which the `private_rooms` are private. Returns the
/// folders with what it has had.
pub(crate) fn found_cluster(
    backup: &Path,
    end: LogEnd,
    private_rooms: &BTreeSet<String>,
    id: u16,
    config: &Config,
) -> Result<Vec<PathBuf>, Failure> {
    let (dir, archive) = (config.replica_dir(id), config.archive_dir(id));
    let mut folders = set_aside(&dir, archive.as_deref(), id, end)?;
    let (mut opened, _) = fill(backup, id, config)?;
    folders.extend(trim_archive(&dir, archive.as_deref())?);
    let Refounding { batch, .. } = Refounding::with_private_rooms(&opened, private_rooms)?;
    opened.log.write(&[batch])?;
    Ok(folders)
}

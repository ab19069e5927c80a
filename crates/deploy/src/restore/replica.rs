//! The steps of a restore that change the data directory of a stopped replica. Each can be repeated after the first.

use std::path::Path;

use plainsong_command::progress::ProgressLine;
use plainsong_command::{Failure, output};
use plainsong_consensus::ReplicaId;
use plainsong_server::config::Config;
use plainsong_storage::{Backup, DataDir, Opened};

use super::settings::{self, SavedSettings};
use super::{Refounding, phones};

/// The file in a data directory that names the backup from which it was filled, until `apply --restore` has ended.
pub(crate) const UNFINISHED_FILE: &str = "restoring";

/// Leaves replica `id` without data, and deletes nothing.
pub(crate) fn set_aside(dir: &Path, id: u16) -> Result<(), Failure> {
    if dir.exists()
        && let Some(folder) = DataDir::open(dir, ReplicaId(id))?.set_aside_all("restore")?
    {
        output::print(&format!("the old files of replica {id} are in {}\n", folder.display()))?;
    }
    Ok(())
}

/// Copies a backup into the empty directory of replica `id`, and warns of what the replica lacks.
pub(super) fn fill(backup: &Path, id: u16, config: &Config) -> Result<Opened, Failure> {
    let dir = config.replica_dir(id);
    let mut progress = ProgressLine::callback("copying files", "MiB", 20);
    let (Backup { cluster, replica, last, .. }, lost) =
        plainsong_storage::restore(backup, &dir, ReplicaId(id), &mut progress)?;
    if let Some(first) = lost.first() {
        output::print_stderr(&format!(
            "{} attached files are missing or damaged in the backup, such as files/{first}: their messages are restored without them",
            lost.len()
        ));
    }
    let opened = plainsong_storage::open(&dir, ReplicaId(id), &cluster)?;
    let phones = phones::warnings(&opened.state, SavedSettings::read(backup).config().as_ref(), config)?;
    for warning in settings::find_losses(backup, config).into_iter().chain(phones) {
        output::print_stderr(&format!("warning: {warning}"));
    }
    output::print(&format!("{} holds the backup of replica {replica}, up to entry {last}\n", dir.display()))?;
    Ok(opened)
}

/// Makes the empty replica `id` a new cluster with the data of a backup.
pub(crate) fn found_cluster(backup: &Path, id: u16, config: &Config) -> Result<(), Failure> {
    let mut opened = fill(backup, id, config)?;
    let Refounding { cluster, notes, batch } = Refounding::of(&opened)?;
    output::print_stderr(
        &(notes + "Passwords that were changed after the backup are valid again, and deleted accounts are back."),
    );
    opened.log.write(&[batch])?;
    Ok(output::print(&format!("replica {id} is now a cluster of its own: {cluster}\n"))?)
}

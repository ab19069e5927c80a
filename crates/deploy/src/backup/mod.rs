//! Takes backups: of a replica on this machine, from the laptop (`fetch`), and before an upgrade (`before_upgrade`).
//!
//! A backup is taken while the replica runs. If the replica is serving, the backup contains everything that any replica had acknowledged
//! before the backup began: the command first sends a read, which the replica answers only once it has applied all of that.

pub(crate) mod before_upgrade;
pub mod fetch;
pub mod missing;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::FileHash;
use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::progress::ProgressLine;
use plainsong_command::{Failure, block_on, output};
use plainsong_server::config::{BACKUP_FILE, BackupPlan, Config, is_built_in};
use plainsong_storage::Backup;

use crate::restore::settings;
use crate::status::LOST_FILES_ADVICE;

/// The replica of which a backup is taken.
#[derive(Debug)]
pub struct Source<'a> {
    /// Its data directory.
    pub dir: PathBuf,
    /// The config's file, the config and the replica's id, unless only the directory is known.
    pub replica: Option<(&'a Path, &'a Config, u16)>,
}

/// A backup that is complete.
#[derive(Debug)]
pub struct Taken {
    /// What it contains.
    pub backup: Backup,
    /// The attached files that it lacks.
    pub missing: Vec<FileHash>,
}

impl<'a> Source<'a> {
    /// Names replica `id` of the config that was read from `file`.
    pub fn of(file: &'a Path, config: &'a Config, id: u16) -> Self {
        Self { dir: config.replica_dir(id), replica: Some((file, config, id)) }
    }

    /// Creates `folder`, and fails if a backup there could fill the disk. A timer would do that on all hosts in the same night.
    pub fn require_space(&self, folder: &Path) -> Result<(), Failure> {
        plainsong_storage::require_backup_space(&self.dir, folder).map_err(|error| {
            let failure = Failure::from(error);
            let next = format!("if old backups fill {}, delete some, and keep fewer", folder.display());
            Failure::new(failure.exit(), format!("no backup was taken: {failure}\n{next}"))
        })
    }

    /// Takes a backup in the new folder `to`, and warns of what it lacks.
    pub fn take(&self, to: &Path) -> Result<Taken, Failure> {
        let serves = self.replica.map_or(Ok(false), |(_, config, id)| is_serving(config, id))?;
        if !serves {
            output::print_stderr(
                "this replica is not serving: the backup has only what is on its disk, and may lack newer acknowledged messages",
            );
        }
        let patience = if serves { missing::FETCHED_WITHIN } else { Duration::ZERO };
        let mut progress = ProgressLine::callback("copying files", "MiB", 20);
        let (backup, lacking) = plainsong_storage::backup(&self.dir, to, patience, &mut progress)?;
        if !lacking.is_empty() {
            output::print_stderr(&format!(
                "the backup has all messages, but not these files, which are missing or damaged on this replica:\n{}\n\
                 next: {LOST_FILES_ADVICE}",
                missing::list(&lacking),
            ));
        }
        if let Some((file, config, _)) = self.replica.filter(|(file, ..)| !is_built_in(file)) {
            settings::save(file, config, to)
                .map_err(|error| Failure::from(error).within("the backup has all messages, but not the config"))?;
        }
        Ok(Taken { backup, missing: lacking.into_iter().map(|(hash, _)| hash).collect() })
    }
}

/// Returns whether replica `id` serves, and so has applied everything that was acknowledged before.
pub fn is_serving(config: &Config, id: u16) -> Result<bool, Failure> {
    let Some(replica) = config.replica(id) else { return Ok(false) };
    Ok(block_on(ReplicaConnection::serving(&replica.client_address()))?.is_some())
}

/// Returns the folder for backups on the host with this config `file`.
fn folder_of_host(file: &Path) -> PathBuf {
    BackupPlan::parse(&fs::read_to_string(file.with_file_name(BACKUP_FILE)).unwrap_or_default()).folder
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::{FakeHosts, store};

    #[test]
    fn a_backup_has_the_config_unless_that_is_built_in() {
        let fake = FakeHosts::new();
        // The config has no such replica, so none is asked whether it serves.
        store(&fake.config.replica_dir(9), 1, &[]);
        for (name, file, has_config) in [("1", fake.path("config.yaml"), true), ("2", PathBuf::new(), false)] {
            Source::of(&file, &fake.config, 9).take(&fake.path(name)).expect("taken");
            assert_eq!(fake.path(name).join("config").exists(), has_config);
        }
    }
}

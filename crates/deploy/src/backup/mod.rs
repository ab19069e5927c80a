//! Takes backups: of a replica on this machine, from the laptop (`fetch`), and before an upgrade (`before_upgrade`).
//!
//! A backup is taken while the replica runs. If the replica is serving, the backup contains everything that any replica had acknowledged
//! before the backup began: the command first sends a read, which the replica answers only once it has applied all of that.
//!
//! Promise: a backup gets its name only when it is complete, read through and on stable storage.

pub(crate) mod before_upgrade;
pub mod fetch;
mod hosts;
pub mod missing;
mod origin;
pub mod pruning;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::FileHash;
use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::progress::ProgressLine;
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_server::config::{BACKUP_FILE, BackupPlan, Config, is_built_in};
use plainsong_storage::{Backup, Damage, NewBackup, ScratchDir, StorageError, check_backup};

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
        self.draft(to)?.keep_as(to)
    }

    fn draft(&self, to: &Path) -> Result<Draft, Failure> {
        let folder = Draft::folder_for(to)?;
        let configured = self.replica.and_then(|(_, config, id)| Some((config, config.replica(id)?)));
        let serves = configured.map_or(Ok(false), |(config, replica)| origin::check(&self.dir, config, replica))?;
        if !serves {
            output::print_stderr(
                "this replica is not serving: the backup has only what is on its disk, and may lack newer acknowledged messages",
            );
        }
        let patience = if serves { missing::FETCHED_WITHIN } else { Duration::ZERO };
        let mut on_copied = ProgressLine::callback("copying files", "MiB", 20);
        let taken =
            plainsong_storage::backup(&self.dir, folder.path(), patience, &mut reading_progress(), &mut on_copied);
        let NewBackup { backup, repaired, missing: lacking } = taken.map_err(|error| self.explain(error))?;
        if let Some(damage) = repaired {
            output::print_stderr(&format!(
                "warning: in {}, {}\nnext: `plainsong verify` on that host says how to repair the replica",
                self.dir.display(),
                describe_repair(&damage, &backup)
            ));
        }
        if !lacking.is_empty() {
            output::print_stderr(&format!(
                "the backup has all messages, but not these files, which are missing or damaged on this replica:\n{}\n\
                 next: {LOST_FILES_ADVICE}",
                missing::list(&lacking),
            ));
        }
        if let Some((file, config, _)) = self.replica.filter(|(file, ..)| !is_built_in(file))
            && let Err(error) = settings::save(file, config, folder.path())
        {
            // The messages matter more than the config.
            folder.keep_as(to)?;
            return Err(Failure::from(error).within("the backup has all messages, but not the config"));
        }
        Ok(Draft { folder, taken: Taken { backup, missing: lacking.into_iter().map(|(hash, _)| hash).collect() } })
    }

    fn explain(&self, error: StorageError) -> Failure {
        if !error.is_damage() {
            return error.into();
        }
        let why = format!(
            "no backup was taken, because it could not be restored: in {}, {}\n\
             next: take it from another replica; `plainsong verify` says how to repair this one",
            self.dir.display(),
            error.without_advice()
        );
        Failure::new(Exit::Data, why)
    }
}

/// A complete backup that has no name yet. Dropping it deletes it.
struct Draft {
    folder: ScratchDir,
    taken: Taken,
}

impl Draft {
    /// Creates the folder for a backup that is to get the name `to`.
    fn folder_for(to: &Path) -> Result<ScratchDir, Failure> {
        if to.exists() {
            return Err(StorageError::BackupTargetExists(to.to_owned()).into());
        }
        let parent = to.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        fs::create_dir_all(parent)
            .map_err(|error| Failure::from(error).within(&format!("cannot create {}", parent.display())))?;
        Ok(ScratchDir::new_in(parent)?)
    }

    fn keep_as(mut self, to: &Path) -> Result<Taken, Failure> {
        self.folder.keep_as(to)?;
        to.clone_into(&mut self.taken.backup.path);
        Ok(self.taken)
    }
}

/// Reads the backup at `path` through, with a progress line, and fails unless it can be restored.
pub fn check(path: &Path) -> Result<Backup, StorageError> {
    check_backup(path, &mut reading_progress())
}

fn reading_progress() -> impl FnMut(u64, u64) {
    ProgressLine::callback("checking the log", "entries", 0)
}

/// Says what is damaged, and what a copy of `backup` has after the repair.
pub fn describe_repair(damage: &Damage, backup: &Backup) -> String {
    let Backup { applied, extent, .. } = backup;
    match damage {
        Damage::State { what } => {
            format!("{what}: the copy gets a state that is derived from the log, and lacks nothing")
        }
        Damage::Log { what, lost, .. } => {
            let loss = lost.map_or_else(
                || "no message is lost".to_owned(),
                |last| format!("the entries {} to {last} are lost, with their messages", extent.last.next()),
            );
            format!("{what}: the copy keeps the verified state after entry {applied}, and its log is cut there; {loss}")
        }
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

//! `plainsong apply --restore`: gives one host the data of a backup, and leaves the others empty. An ordinary apply then starts them.
//!
//! Promises
//! - Nothing is changed before every host has answered, and the backup is verified.
//! - No data is deleted, and no host keeps old data once another has the backup's. So a reboot cannot start two clusters.
//! - A run that is interrupted after that point goes on from there when it is repeated.

use std::path::{self, Path};

use plainsong_command::output::{self, confirm};
use plainsong_command::{Exit, Failure};
use plainsong_server::config::Config;
use plainsong_storage::{StorageError, check_backup};

use super::apply::{UNCHANGED, check};
use super::bundle::Bundle;
use super::local::Step;
use super::options::RolloutArgs;
use super::restore_tasks::Task;
use super::target::Target;
use crate::restore::choice::{self, Candidate};
use crate::restore::settings::SavedSettings;
use crate::restore::warn_of_other_clusters;

/// One run of the command.
pub(super) struct Restore<'a> {
    pub args: &'a RolloutArgs,
    pub file: &'a Path,
    pub config: &'a Config,
    /// The value of `--restore`.
    pub source: &'a Path,
    pub ignores_newer: bool,
}

impl Restore<'_> {
    pub fn run(&self) -> Result<(), Failure> {
        let unchanged = |failure: Failure| failure.within(UNCHANGED);
        let (targets, _, review) = check(self.args, self.file, self.config, &Bundle::default()).map_err(unchanged)?;
        let backup = self.choose(&targets).map_err(unchanged)?;
        output::print(&format!("the backup is {}", backup.describe()))?;
        if self.examine(&targets, &backup).map_err(unchanged)? {
            return Ok(output::print("an earlier run has restored it, and was interrupted\n")?);
        }
        let holder = targets.iter().find(|target| backup.host.as_ref() == Some(&target.replica.host));
        self.verify(&backup, holder).map_err(unchanged)?;
        let first = holder.or(targets.first()).ok_or_else(|| Failure::new(Exit::Usage, "all hosts are skipped"))?;
        output::print_stderr(&format!(
            "all replicas will be stopped, and what they have will be set aside; {} will get the backup's data first",
            first.replica.host
        ));
        if self.args.dry_run {
            return Ok(());
        }
        confirm(&self.config.cluster, self.args.yes)?;

        for target in &targets {
            if !target.systemctl("stop", &target.unit())? {
                return Err(Failure::new(
                    Exit::Failed,
                    format!("replica {} does not stop; no data was changed", target.id()),
                ));
            }
        }
        // Messages may have arrived while the question was open.
        self.examine(&targets, &backup).map_err(|failure| {
            Failure::new(
                failure.exit(),
                format!("{failure}\nthe replicas are stopped, and `plainsong apply` starts them again"),
            )
        })?;
        let revision = review.begin(&targets)?;
        first.install_as(&first.bundle, &revision, Some(Step::Copy))?;
        review.finish(&revision, false);
        for other in targets.iter().filter(|target| target.id() != first.id()) {
            Task::SetAside(self.config.replica_dir(other.replica.id)).give_to(other)?;
        }
        Task::Restore(backup).give_to(first).map(drop)
    }

    /// Looks on the host that the source names. Otherwise it looks on this machine, and if that has none or is a host, on all hosts.
    fn choose(&self, targets: &[Target<'_>]) -> Result<Candidate, Failure> {
        let named = targets.iter().find_map(|target| {
            let path = self.source.to_str()?.strip_prefix(&target.replica.host)?.strip_prefix(':')?;
            Some((target, Path::new(path)))
        });
        if named.is_none() && targets.iter().all(|target| !target.shell.is_local()) {
            match choice::find(self.source) {
                Err(StorageError::NoBackup(_)) => {}
                found => {
                    let backup = choice::choose(found?, self.source)?;
                    warn_of_other_clusters(&backup.path.with_file_name(""), &backup.path);
                    return Ok(backup);
                }
            }
        }
        let places =
            named.map_or_else(|| targets.iter().map(|target| (target, self.source)).collect(), |one| vec![one]);
        let mut found = Vec::new();
        for (target, path) in places {
            let path = if target.shell.is_local() { path::absolute(path)? } else { path.to_owned() };
            let host = Some(target.replica.host.clone());
            for mut backup in Task::Find(path).give_to(target)?.backups {
                backup.host.clone_from(&host);
                found.push(backup);
            }
        }
        choice::choose(found, self.source)
    }

    /// Returns whether a host has the backup's data already. Otherwise it fails if one has newer messages.
    fn examine(&self, targets: &[Target<'_>], backup: &Candidate) -> Result<bool, Failure> {
        let ask = |target: &Target<'_>| Task::Examine(self.config.replica_dir(target.replica.id)).give_to(target);
        let found = targets.iter().map(ask).collect::<Result<Vec<_>, _>>()?;
        if found.iter().any(|found| found.restored == Some(backup.identity())) {
            return Ok(true);
        }
        for (target, found) in targets.iter().zip(found).filter(|_| !self.ignores_newer) {
            backup.refuse_if_older(&target.replica.host, found.newest.as_ref())?;
        }
        Ok(false)
    }

    fn verify(&self, backup: &Candidate, holder: Option<&Target<'_>>) -> Result<(), Failure> {
        backup.check_cluster(self.config)?;
        let settings = match holder {
            Some(holder) => Task::Verify(backup.path.clone()).give_to(holder)?.settings,
            None => check_backup(&backup.path).map(|_| SavedSettings::read(&backup.path))?,
        };
        if let Some(warning) = settings.differences(&backup.place(), self.file, self.config) {
            output::print_stderr(&format!("warning: {warning}"));
        }
        Ok(())
    }
}

//! `plainsong apply --restore`: gives one host the data of a backup, and leaves the others empty. An ordinary apply then starts them.
//!
//! Promises
//! - Nothing is changed before every host has answered, and the backup is verified.
//! - No data is deleted, and no host keeps old data once another has the backup's. So a reboot cannot start two clusters.
//! - A run that is interrupted after that point goes on from there when it is repeated.
//! - A room that a host has as private stays so, even if an interrupted run has set that host's data aside.

use std::path::{self, Path, PathBuf};

use plainsong_command::output::{self, confirm};
use plainsong_command::{Exit, Failure};
use plainsong_server::config::Config;
use plainsong_storage::StorageError;

use super::apply::{UNCHANGED, check};
use super::bundle::Bundle;
use super::local::Step;
use super::options::RolloutArgs;
use super::target::Target;
use crate::restore::approval::{Contents, Examined, Next, Request, Site};
use crate::restore::choice::{self, Candidate};
use crate::restore::history::EntryId;
use crate::restore::warn_of_other_clusters;
use crate::tasks::Task;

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
    /// Returns the report for the end of the command, or `None` after a dry run.
    pub fn run(&self) -> Result<Option<String>, Failure> {
        let Self { args, file, config, ignores_newer, .. } = *self;
        let unchanged = |failure: Failure| failure.within(UNCHANGED);
        let (targets, _, review) = check(args, file, config, &Bundle::default()).map_err(unchanged)?;
        let backup = self.choose(&targets).map_err(unchanged)?;
        let first = holder(&targets, &backup).or(targets.first());
        let first = first.ok_or_else(|| Failure::new(Exit::Usage, "all hosts are skipped"))?;
        let request = Request { backup: &backup, file, config, ignores_newer, is_dry_run: args.dry_run };
        let report = match request.approve(&Hosts { restore: self, targets: &targets })? {
            (Next::End, _) => return Ok(None),
            (Next::Start, report) => return Ok(Some(report.text(&[]))),
            (Next::Replace, report) => report,
        };
        let revision = review.begin(&targets)?;
        first.install_as(&first.bundle, &revision, Some(Step::Copy))?;
        review.finish(&revision, false);
        let others = targets.iter().filter(|target| target.id() != first.id());
        let others = others.map(|other| (other, Task::SetAside(config.replica_dir(other.replica.id), backup.end)));
        let mut set_aside = Vec::new();
        for (target, task) in others.chain([(first, Task::Restore(backup.clone(), report.rooms_to_close.clone()))]) {
            let folders: Vec<PathBuf> = target.worker()?.run(&task)?;
            set_aside.extend(folders.iter().map(|folder| format!("{}:{}", target.replica.host, folder.display())));
        }
        set_aside.sort_unstable();
        Ok(Some(report.text(&set_aside)))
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
            for mut backup in target.worker()?.run::<Vec<Candidate>>(&Task::Find(path))? {
                backup.host.clone_from(&host);
                found.push(backup);
            }
        }
        choice::choose(found, self.source)
    }
}

/// Returns the host that has the backup, unless it is on this machine.
fn holder<'a>(targets: &'a [Target<'a>], backup: &Candidate) -> Option<&'a Target<'a>> {
    targets.iter().find(|target| backup.host.as_ref() == Some(&target.replica.host))
}

struct Hosts<'a> {
    restore: &'a Restore<'a>,
    targets: &'a [Target<'a>],
}

impl Site for Hosts<'_> {
    fn names(&self) -> Vec<String> {
        self.targets.iter().map(|target| target.replica.host.clone()).collect()
    }

    fn verify(&self, backup: &Candidate) -> Result<Contents, Failure> {
        match holder(self.targets, backup) {
            Some(holder) => holder.worker()?.run(&Task::Verify(backup.clone())),
            None => Ok(Contents::verify(backup)?),
        }
    }

    fn examine(&self, position: usize, backup: &Candidate) -> Result<Examined, Failure> {
        let target = &self.targets[position];
        target.worker()?.run(&Task::Examine(self.restore.config.replica_dir(target.replica.id), backup.clone()))
    }

    fn has_entry(&self, backup: &Candidate, entry: EntryId) -> Result<bool, Failure> {
        match holder(self.targets, backup) {
            Some(holder) => holder.worker()?.run(&Task::HasEntry(backup.path.clone(), entry)),
            None => Ok(entry.is_in(&backup.path)),
        }
    }

    fn confirm(&self) -> Result<(), Failure> {
        output::print_stderr("all replicas will be stopped, and what they have will be set aside");
        confirm(&self.restore.config.cluster, self.restore.args.yes)
    }

    fn stop(&self) -> Result<(), Failure> {
        self.targets.iter().try_for_each(Target::stop)
    }
}

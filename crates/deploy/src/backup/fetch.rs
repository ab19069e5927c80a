//! `plainsong backup` without a replica's id: takes a backup on a host, and brings it to this machine.
//!
//! Promise: the backup gets its name only when it is complete, checked and on stable storage. The host keeps no copy.

use std::cmp::Reverse;
use std::fs;
use std::path::{Path, PathBuf};

use plainsong_command::access::{Servers, routes, via};
use plainsong_command::progress::ProgressLine;
use plainsong_command::shell::Shell;
use plainsong_command::shell::template::ReplicaLocation;
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_server::config::{Config, ReplicaConfig};
use plainsong_storage::series::Extent;
use plainsong_storage::{ScratchDir, StorageError, check_backup, files_of_backup, lost_files_of_backup};

use super::{Source, Taken, folder_of_host};
use crate::releases::Release;
use crate::restore::inventory::LogEnd;
use crate::restore::transfer;
use crate::status;
use crate::tasks::{Task, Worker};

/// Fetches a backup of the cluster in `config`, which was read from `file`, into the new folder `to`. If a host fails, the next is asked.
pub fn run(file: &Path, config: &Config, to: &Path) -> Result<Taken, Failure> {
    if to.exists() {
        return Err(StorageError::BackupTargetExists(to.to_owned()).into());
    }
    let via = via::choose(file, None);
    let mut hosts = Vec::new();
    for replica in &config.replicas {
        hosts.push(Host { replica, shell: Shell::find(config, &ReplicaLocation::of(replica), via.as_deref())? });
    }
    let reports = block_on(status::reports(&Servers::of_config(file)?, file))?.unwrap_or_default();
    let serving = reports.iter().filter(|(_, report)| report.leader.is_some()).map(|(_, report)| report.answered_by);
    let serving = Vec::from_iter(serving);
    if serving.is_empty() {
        hosts.sort_by_cached_key(|host| Reverse(host.measure(config).map(|extent| extent.recency())));
        // Another one's backup would silently lack messages.
        hosts.truncate(1);
    } else {
        hosts.retain(|host| serving.contains(&host.replica.id.into()));
    }
    first_success(&hosts, |host| {
        output::print_stderr(&format!("taking a backup of replica {} on {}", host.replica.id, host.replica.host));
        if host.shell.is_local() { Source::of(file, config, host.replica.id).take(to) } else { host.fetch(to) }
    })
}

/// Tries the `hosts` in turn, and prints why any but the last has failed.
pub(super) fn first_success<H, T>(hosts: &[H], attempt: impl Fn(&H) -> Result<T, Failure>) -> Result<T, Failure> {
    let (last, others) = hosts.split_last().ok_or_else(|| Failure::new(Exit::Unavailable, "no replica answers"))?;
    for host in others {
        match attempt(host) {
            Ok(result) => return Ok(result),
            Err(failure) => output::print_stderr(&format!("warning: {failure}")),
        }
    }
    attempt(last)
}

struct Host<'a> {
    replica: &'a ReplicaConfig,
    shell: Shell,
}

impl Host<'_> {
    fn worker(&self) -> Result<Worker<'_>, Failure> {
        Worker::new(self.replica, &self.shell, Release::installed(&self.replica.host, &self.shell)?)
    }

    /// Returns how far its log reaches, or warns that this is unknown.
    fn measure(&self, config: &Config) -> Option<Extent> {
        let extent = if self.shell.is_local() {
            Extent::of(&config.replica_dir(self.replica.id)).map_err(Failure::from)
        } else {
            self.worker()
                .and_then(|worker| worker.run::<Option<LogEnd>>(&Task::Measure))
                .map(|end| end.map(Extent::from))
        };
        let warn =
            |why| output::print_stderr(&format!("warning: replica {} may have newer messages: {why}", self.replica.id));
        extent.map_err(warn).ok()?
    }

    fn fetch(&self, to: &Path) -> Result<Taken, Failure> {
        let worker = self.worker()?;
        let parent = to.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        fs::create_dir_all(parent)?;
        let part = ScratchDir::new_in(parent)?;
        worker.run_with::<()>(&Task::Send, |files| {
            transfer::receive(files, part.path(), &mut ProgressLine::callback("fetching the backup", "MiB", 20))
        })?;
        let taken = check(part.path())?;
        part.keep_as(to)?;
        Ok(taken)
    }
}

/// Fails unless the backup has arrived as it was taken.
fn check(folder: &Path) -> Result<Taken, Failure> {
    let damaged = || Failure::new(Exit::Data, "the backup was damaged on its way, and is not kept: repeat the command");
    let backup = check_backup(folder).map_err(|error| if error.is_damage() { damaged() } else { error.into() })?;
    let missing = lost_files_of_backup(folder, &mut ProgressLine::callback("checking files", "MiB", 20))?;
    let intact = files_of_backup(folder)?.len() - missing.len();
    if (intact as u64) < backup.files.0 { Err(damaged()) } else { Ok(Taken { backup, missing }) }
}

/// Takes a backup on the host of replica `id`. Returns the folder that has it until it is dropped, and its path.
pub(crate) fn take_to_send(file: &Path, config: &Config, id: u16) -> Result<(ScratchDir, PathBuf), Failure> {
    routes::use_for_file(file);
    let source = Source::of(file, config, id);
    let folder = Some(folder_of_host(file)).filter(|folder| folder.is_dir()).unwrap_or_else(|| config.data_dir.clone());
    source.require_space(&folder)?;
    let scratch = ScratchDir::new_in(&folder)?;
    let backup = scratch.path().join("backup");
    source.take(&backup)?;
    Ok((scratch, backup))
}

//! `plainsong backup` without a replica's id: takes a backup on a host, and brings it to this machine.
//!
//! Promise: the backup gets its name only when it is complete, checked and on stable storage. The host keeps no copy.

use std::cmp::Reverse;
use std::fs;
use std::path::{Path, PathBuf};

use plainsong_command::access::{Servers, routes, via};
use plainsong_command::progress::ProgressLine;
use plainsong_command::report::Report;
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
    first_success(&choose(hosts, reports.iter().map(|(_, report)| report), config), |host| host.take(file, config, to))
}

/// Keeps the hosts whose replicas serve, or else the one with the newest log.
fn choose<'a, 'r>(
    mut hosts: Vec<Host<'a>>,
    reports: impl Iterator<Item = &'r Report>,
    config: &Config,
) -> Vec<Host<'a>> {
    let serving = Vec::from_iter(reports.filter(|report| report.leader.is_some()).map(|report| report.answered_by));
    if serving.is_empty() {
        hosts.sort_by_cached_key(|host| Reverse(host.measure(config).map(|extent| extent.recency())));
        // Another one's backup would silently lack messages.
        hosts.truncate(1);
    } else {
        hosts.retain(|host| serving.contains(&host.replica.id.into()));
    }
    hosts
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

    fn take(&self, file: &Path, config: &Config, to: &Path) -> Result<Taken, Failure> {
        output::print_stderr(&format!("taking a backup of replica {} on {}", self.replica.id, self.replica.host));
        if self.shell.is_local() { Source::of(file, config, self.replica.id).take(to) } else { self.fetch(to) }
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

#[cfg(test)]
mod tests {
    use plainsong_server::config::BACKUP_FILE;
    use plainsong_storage::{BACKUP_MANIFEST, is_backup};

    use super::*;
    use crate::testkit::{FILE, FakeHosts, store};

    #[test]
    fn the_serving_replicas_are_asked_or_else_only_the_one_with_the_newest_log() {
        let fake = FakeHosts::new();
        let chosen = |leaders: [u16; 2]| {
            let report =
                |(id, leader)| Report::parse("00ff", &[format!("ok|status|{id}|{leader}|7|1")]).expect("a report");
            let reports = Vec::from_iter([1, 3].into_iter().zip(leaders).map(report));
            let hosts = fake.config.replicas.iter().map(|replica| Host {
                replica,
                shell: if replica.id == 1 { Shell::LOCAL } else { fake.shell(replica) },
            });
            Vec::from_iter(choose(hosts.collect(), reports.iter(), &fake.config).iter().map(|host| host.replica.id))
        };
        assert_eq!([chosen([3, 3]), chosen([0, 3])], [&[1, 3][..], &[3]]);
        // The local log ends at the time 3.
        store(&fake.config.replica_dir(1), 1, &["|1|ann", "|1|bob"]);
        for (time, newest) in [(2, 1), (4, 2)] {
            fake.answer("b", &LogEnd { time, ..LogEnd::default() }, b"");
            assert_eq!(chosen([0, 0]), [newest]);
        }
    }

    #[test]
    fn a_backup_is_kept_only_if_it_arrives_as_it_was_taken() {
        let fake = FakeHosts::new();
        let (data, hash) = (fake.path("remote"), &FILE[1..65]);
        store(&data, 1, &["|1|ann", &format!("ann#2|{FILE}|5|ann|x")]);
        fs::create_dir_all(data.join("files"))
            .and_then(|()| fs::write(data.join("files").join(hash), "x"))
            .expect("written");
        let replica = &fake.config.replicas[0];
        let host = Host { replica, shell: fake.shell(replica) };
        for (lost, failure) in [
            (None, None),
            (Some("state.db"), Some("damaged on its way")),
            (Some(&*format!("files/{hash}")), Some("damaged on its way")),
            (Some(BACKUP_MANIFEST), Some("backup.txt")),
        ] {
            let root = tempfile::tempdir().expect("a temporary folder");
            let [taken, to] = ["taken", "to"].map(|name| root.path().join(name));
            Source { dir: data.clone(), replica: None }.take(&taken).expect("taken");
            lost.map_or(Ok(()), |name| fs::remove_file(taken.join(name))).expect("it was there");
            let mut sent = Vec::new();
            transfer::send(&taken, &mut sent, &mut |_, _| {}).expect("it reads");
            fake.answer("a", &(), &sent);
            let why = host.take(Path::new("config.yaml"), &fake.config, &to).err().map(|why| why.to_string());
            assert!(
                why.as_ref().map_or(failure.is_none(), |why| failure.is_some_and(|part| why.contains(part))),
                "{lost:?}: {why:?}"
            );
            assert_eq!(is_backup(&to), lost.is_none());
        }
    }

    #[test]
    fn a_host_takes_it_in_its_folder_for_backups_if_that_exists() {
        let fake = FakeHosts::new();
        // The config has no such replica, so none is asked whether it serves.
        store(&fake.config.replica_dir(9), 1, &[]);
        let folder = fake.path("backups");
        fs::write(fake.path(BACKUP_FILE), format!("FOLDER={}", folder.display())).expect("written");
        for exists in [false, true] {
            let (scratch, backup) = take_to_send(&fake.path("config.yaml"), &fake.config, 9).expect("taken");
            assert_eq!((is_backup(&backup), scratch.path().starts_with(&folder)), (true, exists));
            fs::create_dir_all(&folder).expect("created");
        }
    }
}

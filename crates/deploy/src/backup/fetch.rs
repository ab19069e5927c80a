//! `plainsong backup` without a replica's id: takes a backup on a host, and brings it to this machine.
//! The host keeps no copy.

use std::path::{Path, PathBuf};

use plainsong_command::access::{Servers, routes, via};
use plainsong_command::progress::ProgressLine;
use plainsong_command::report::Report;
use plainsong_command::shell::template::ReplicaLocation;
use plainsong_command::shell::{SSH, Shell};
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_server::config::{Config, ReplicaConfig};
use plainsong_storage::series::Extent;
use plainsong_storage::{ScratchDir, StorageError, files_of_backup, lost_files_of_backup};

use super::hosts::{first_with_sound_log, keep_furthest};
use super::{Draft, Source, Taken, folder_of_host};
use crate::releases::Release;
use crate::restore::inventory::LogEnd;
use crate::restore::transfer;
use crate::status::{self, BLANK};
use crate::tasks::{Task, Worker};

/// Fetches a backup of the cluster in `config`, which was read from `file`, into the new folder `to`. If a host fails or has a damaged log,
/// the next is asked. `given_via` is the value of `--via`.
pub fn run(file: &Path, config: &Config, to: &Path, given_via: Option<&str>) -> Result<Taken, Failure> {
    if to.exists() {
        return Err(StorageError::BackupTargetExists(to.to_owned()).into());
    }
    let via = via::choose(file, given_via);
    routes::use_for(config, via.as_deref());
    let reports = block_on(status::reports(&Servers::of_config(file)?, file))?.unwrap_or_default();
    let reports =
        Vec::from_iter(reports.into_iter().map(|(_, report)| report).filter(|report| report.cluster != BLANK));
    let hosts = config.replicas.iter().map(|replica| Host::find(config, replica, via.as_deref(), &reports));
    let hosts = choose(hosts.collect::<Result<_, _>>()?, config);
    let cut_at = |Draft { taken, .. }: &Draft| taken.backup.is_cut.then_some(taken.backup.extent.last.0);
    let taken = first_with_sound_log(&hosts, |host| host.draft(file, config, to), cut_at)?.keep_as(to)?;
    via::remember(file, given_via);
    Ok(taken)
}

/// Keeps the hosts whose replicas serve, or else those with the newest log.
fn choose<'a>(mut hosts: Vec<Host<'a>>, config: &Config) -> Vec<Host<'a>> {
    let serves = |host: &Host<'_>| host.report.is_some_and(|report| report.leader.is_some());
    if !hosts.iter().any(serves) {
        return keep_furthest(hosts, |host| host.measure(config));
    }
    hosts.retain(serves);
    hosts
}

struct Host<'a> {
    replica: &'a ReplicaConfig,
    shell: Shell,
    /// Its replica's answer to `status`.
    report: Option<&'a Report>,
}

impl<'a> Host<'a> {
    fn find(
        config: &Config,
        replica: &'a ReplicaConfig,
        via: Option<&str>,
        reports: &'a [Report],
    ) -> Result<Self, Failure> {
        let place = ReplicaLocation::of(replica);
        let mut shell = Shell::find(config, &place, via)?;
        // The data of a trial makes a laptop look like a host behind a NAT.
        let here = Extent::of(&config.replica_dir(replica.id)).ok().flatten().map(|extent| extent.cluster.to_string());
        let is_left_over =
            here.is_some_and(|here| !reports.is_empty() && reports.iter().all(|report| report.cluster != here));
        if is_left_over && replica.exposed().is_some() {
            shell = Shell::remote(&place, via.unwrap_or(SSH))?;
        }
        Ok(Self { replica, shell, report: reports.iter().find(|report| report.answered_by == place.id) })
    }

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

    fn draft(&self, file: &Path, config: &Config, to: &Path) -> Result<Draft, Failure> {
        output::print_stderr(&format!("taking a backup of replica {} on {}", self.replica.id, self.replica.host));
        if self.shell.is_local() { Source::of(file, config, self.replica.id).draft(to) } else { self.fetch(to) }
    }

    fn fetch(&self, to: &Path) -> Result<Draft, Failure> {
        let worker = self.worker()?;
        let folder = Draft::folder_for(to)?;
        worker.run_with::<()>(&Task::Send, |files| {
            transfer::receive(files, folder.path(), &mut ProgressLine::callback("fetching the backup", "MiB", 20))
        })?;
        let taken = check(folder.path())?;
        let cluster = taken.backup.extent.cluster.to_string();
        if let Some(report) = self.report.filter(|report| report.cluster != cluster) {
            let why = format!(
                "{} has sent a backup of cluster {cluster}, but cluster {} runs at its port: check that --via leads to that host",
                self.replica.host, report.cluster
            );
            return Err(Failure::new(Exit::Failed, why));
        }
        Ok(Draft { folder, taken })
    }
}

/// Fails unless the backup has arrived as it was taken.
fn check(folder: &Path) -> Result<Taken, Failure> {
    let damaged = || Failure::new(Exit::Data, "the backup was damaged on its way, and is not kept: repeat the command");
    let backup = super::check(folder).map_err(|error| if error.is_damage() { damaged() } else { error.into() })?;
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
    use std::fs;

    use plainsong_server::config::BACKUP_FILE;
    use plainsong_storage::{BACKUP_MANIFEST, is_backup};

    use super::*;
    use crate::testkit::{FILE, FakeHosts, store};

    fn report(cluster: u64, id: u16, leader: u16) -> Report {
        Report::parse(&format!("{cluster:016x}"), &[format!("ok|status|{id}|{leader}|7|1")]).expect("a report")
    }

    #[test]
    fn the_serving_replicas_are_asked_or_else_only_those_with_the_newest_log() {
        let fake = FakeHosts::new();
        let chosen = |leaders: [u16; 2]| {
            let reports = [report(1, 1, leaders[0]), report(1, 3, leaders[1])];
            let hosts = fake.config.replicas.iter().map(|replica| Host {
                replica,
                shell: if replica.id == 1 { Shell::LOCAL } else { fake.shell(replica) },
                report: reports.iter().find(|report| report.answered_by == u64::from(replica.id)),
            });
            Vec::from_iter(choose(hosts.collect(), &fake.config).iter().map(|host| host.replica.id))
        };
        assert_eq!([chosen([3, 3]), chosen([0, 3])], [&[1, 3][..], &[3]]);
        // The local log ends with entry 3.
        store(&fake.config.replica_dir(1), 1, &["|1|ann", "|1|bob"]);
        for (last, newest) in [(2, &[1][..]), (3, &[1, 2]), (4, &[2])] {
            fake.answer("b", &LogEnd { origin: 1, cluster: 1, last, term: 1, time: last }, b"");
            assert_eq!(chosen([0, 0]), newest);
        }
    }

    #[test]
    fn the_data_of_another_cluster_does_not_make_this_machine_a_host() {
        let fake = FakeHosts::new();
        store(&fake.config.replica_dir(1), 1, &[]);
        let is_local = |reports: &[Report]| {
            Host::find(&fake.config, &fake.config.replicas[0], None, reports).expect("it is found").shell.is_local()
        };
        assert_eq!([is_local(&[]), is_local(&[report(1, 2, 2)]), is_local(&[report(8, 2, 2)])], [true, true, false]);
    }

    #[test]
    fn a_backup_is_kept_only_if_it_arrives_as_it_was_taken_and_is_of_the_running_cluster() {
        let fake = FakeHosts::new();
        let (data, hash) = (fake.path("remote"), &FILE[1..65]);
        store(&data, 1, &["|1|ann", &format!("ann#2|{FILE}|5|ann|x")]);
        fs::create_dir_all(data.join("files"))
            .and_then(|()| fs::write(data.join("files").join(hash), "x"))
            .expect("written");
        let replica = &fake.config.replicas[0];
        for (cluster, lost, failure) in [
            (1, None, None),
            (8, None, Some("check that --via leads to that host")),
            (1, Some("state.db"), Some("damaged on its way")),
            (1, Some(&*format!("files/{hash}")), Some("damaged on its way")),
            (1, Some(BACKUP_MANIFEST), Some("backup.txt")),
        ] {
            let host = Host { replica, shell: fake.shell(replica), report: Some(&report(cluster, 1, 1)) };
            let root = tempfile::tempdir().expect("a temporary folder");
            let [taken, to] = ["taken", "to"].map(|name| root.path().join(name));
            Source { dir: data.clone(), replica: None }.take(&taken).expect("taken");
            lost.map_or(Ok(()), |name| fs::remove_file(taken.join(name))).expect("it was there");
            let mut sent = Vec::new();
            transfer::send(&taken, &mut sent, &mut |_, _| {}).expect("it reads");
            fake.answer("a", &(), &sent);
            let draft = host.draft(Path::new("config.yaml"), &fake.config, &to);
            let why = draft.and_then(|draft| draft.keep_as(&to)).err().map(|why| why.to_string());
            assert!(
                why.as_ref().map_or(failure.is_none(), |why| failure.is_some_and(|part| why.contains(part))),
                "{lost:?}: {why:?}"
            );
            assert_eq!(is_backup(&to), failure.is_none());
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

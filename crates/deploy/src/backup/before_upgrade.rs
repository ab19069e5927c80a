//! The backup that `plainsong upgrade` and `plainsong apply` take before they start a replica with a new release. It is the only way back
//! once all replicas run that release, so its name keeps it out of the daily series.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::NEWEST_FORMAT;
use chat::prelude::*;
use plainsong_command::Failure;
use plainsong_command::access::routes;
use plainsong_command::output::{self, column, confirm};
use plainsong_command::report::Report;
use plainsong_command::shell::Shell;
use plainsong_server::config::{Config, ReplicaConfig};
use plainsong_storage::CurrentState;
use plainsong_storage::series::{self, Extent};
use serde::{Deserialize, Serialize};

use super::hosts::{first_with_sound_log, keep_furthest};
use super::{Source, folder_of_host};
use crate::releases::Release;
use crate::restore::inventory::LogEnd;
use crate::tasks::{Task, Worker};

/// What the operator must know before an upgrade.
pub(crate) const NO_RETURN: &str = "once the last replica runs the new release, the only way back is to restore a backup from before: \
    see \"Rolling back\" in docs/hosting/upgrades.md";

/// A host that has data of the cluster.
pub(crate) struct Host<'a> {
    pub replica: &'a ReplicaConfig,
    pub shell: Shell,
    pub installed: Release,
    /// Its replica's answer to `status`.
    pub report: Option<&'a Report>,
    /// Whether the command starts or restarts its replica.
    pub is_started: bool,
}

/// A backup that a host has taken.
#[derive(Deserialize, Serialize)]
pub(crate) struct Kept {
    path: PathBuf,
    /// Its last entry, if its log had to be cut.
    cut_at: Option<u64>,
}

impl Host<'_> {
    fn run<T: serde::de::DeserializeOwned>(&self, task: &Task) -> Result<T, Failure> {
        Worker::new(self.replica, &self.shell, self.installed)?.run(task)
    }

    fn serves(&self) -> bool {
        self.report.is_some_and(|report| report.leader.is_some())
    }

    /// Returns how far its log reaches, if its data is in the format of an earlier release.
    fn measure_older_data(&self) -> Option<Extent> {
        self.run::<Option<LogEnd>>(&Task::MeasureOlder).ok()?.map(Extent::from)
    }
}

/// Takes the backup if the command brings one of the `hosts` to a later release, and says where it is. Each part of an upgrade takes it
/// again, because a downgrade loses what was written since. If it cannot be taken, the operator is asked, unless `yes`.
pub(crate) fn ensure(hosts: &[Host<'_>], yes: bool) -> Result<(), Failure> {
    let Some(new) = new_release(hosts) else { return Ok(()) };
    output::print_stderr(NO_RETURN);
    let mut able = Vec::from_iter(hosts.iter().filter(|host| host.installed == new));
    if hosts.iter().any(Host::serves) {
        able.retain(|host| host.serves());
    } else {
        able = keep_furthest(able, |host| host.measure_older_data());
    }
    let take = |host: &&Host<'_>| {
        output::print_stderr(&format!("waiting for a backup on {}", host.replica.host));
        let Kept { path, cut_at } = host.run(&Task::Keep)?;
        Ok((column(&format!("{}:{}", host.replica.host, path.display())), cut_at))
    };
    match first_with_sound_log(&able, take, |(_, cut_at)| *cut_at) {
        Ok((place, _)) => output::print_stderr(&format!(
            "the backup from before the upgrade is {place}; delete it when you no longer need the way back"
        )),
        Err(failure) => {
            output::print_stderr(&format!(
                "warning: {failure}\nno backup was taken, so this upgrade may have no way back"
            ));
            confirm("yes", yes)?;
        }
    }
    Ok(())
}

/// Returns the release to which the command brings the cluster, if that is a later one. If no replica runs, only the data can tell.
fn new_release(hosts: &[Host<'_>]) -> Option<Release> {
    let oldest_running = hosts.iter().filter_map(|host| host.report.map(Release::running)).min();
    let rises = |host: &&Host<'_>| match host.report.map(Release::running).or(oldest_running) {
        Some(before) => before < host.installed,
        None => host.measure_older_data().is_some(),
    };
    hosts.iter().filter(|host| host.is_started).filter(rises).map(|host| host.installed).max()
}

/// Takes it on the host of replica `id`.
pub(crate) fn take_here(file: &Path, config: &Config, id: u16) -> Result<Kept, Failure> {
    routes::use_for_file(file);
    take_in(&folder_of_host(file), &Source::of(file, config, id))
}

/// Returns where the log in the data directory `dir` ends, if its cluster has not enabled the format of this release.
pub(crate) fn measure_older(dir: &Path) -> Option<LogEnd> {
    let format = CurrentState::open(dir, Duration::ZERO).ok()?.store().format_version();
    Extent::of(dir).ok()?.filter(|_| format < NEWEST_FORMAT).map(LogEnd::from)
}

fn name_prefix() -> String {
    format!("before-{}-", Release::own())
}

/// The new one replaces those of earlier runs, unless they have something that it lacks, as one from before a restore does.
fn take_in(folder: &Path, source: &Source<'_>) -> Result<Kept, Failure> {
    let mut earlier = series::list_all(folder);
    source.require_space(folder)?;
    let taken = source.take(&folder.join(name_prefix() + &series::new_name()))?;
    let new = taken.backup;
    earlier.retain(|path| {
        let is_named =
            path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(name_prefix().as_bytes()));
        let is_covered = |old: Extent| old.cluster == new.extent.cluster && old.reach() <= new.extent.reach();
        is_named
            && !new.is_cut
            && taken.missing.is_empty()
            && Extent::of(path).is_ok_and(|old| old.is_some_and(is_covered))
    });
    earlier.iter().try_for_each(fs::remove_dir_all)?;
    Ok(Kept { cut_at: new.is_cut.then_some(new.extent.last.0), path: new.path })
}

#[cfg(test)]
mod tests {
    use plainsong_storage::is_backup;

    use super::*;
    use crate::testkit::{FILE, FakeHosts, spoil_entry, store};

    const OLD: &str = "0.1.0";

    #[test]
    fn a_backup_replaces_only_those_of_the_upgrade_that_have_nothing_more() {
        let with_file = format!("ann#2|{FILE}|5|ann|x");
        let commands = ["|1|ann", "|1|bob", &with_file];
        // The earlier backup is of cluster 1, and has one command.
        for (name, cluster, count, is_damaged, stays) in [
            (name_prefix() + "2000", 1, 1, false, false),
            ("monday".to_owned(), 1, 2, false, true),
            (name_prefix() + "2000", 2, 2, false, true),
            (name_prefix() + "2000", 1, 0, false, true),
            (name_prefix() + "2000", 1, 2, true, true),
            (name_prefix() + "2000", 1, 3, false, true),
        ] {
            let root = tempfile::tempdir().expect("a temporary folder");
            let [folder, before, now] = ["backups", "before", "now"].map(|name| root.path().join(name));
            store(&before, 1, &commands[..1]);
            Source { dir: before, replica: None }.take(&folder.join(&name)).expect("taken");
            store(&now, cluster, &commands[..count]);
            if is_damaged {
                spoil_entry(&now, commands[0]);
            }
            let kept = take_in(&folder, &Source { dir: now.clone(), replica: None }).expect("taken");
            assert!(is_backup(&kept.path) && kept.cut_at.is_some() == is_damaged);
            assert_eq!(is_backup(&folder.join(&name)), stays, "{name} {cluster} {count} {is_damaged}");
            assert!(series::list(&folder).is_empty() && plainsong_storage::backup_age(&now).is_none());
            assert_eq!(measure_older(&now), None);
        }
    }

    /// Lets [`ensure`] run for hosts with these running and installed releases. `-` stands for a stopped replica, `new` for this release,
    /// and `?` after it for a replica without a leader. Returns whether it succeeds.
    fn goes_on(fake: &FakeHosts, releases: [(&str, &str); 3], is_started: bool, yes: bool) -> bool {
        let name = |release: &str| release.replace("new", &Release::own().to_string());
        let reports = Vec::from_iter(releases.iter().zip(1..).map(|((running, _), id)| {
            let (running, leader) = running.strip_suffix('?').map_or((*running, 1), |running| (running, 0));
            let lines = [format!("detail|{id}|release|{}", name(running)), format!("ok|status|{id}|{leader}|7|1")];
            Report::parse("00ff", &lines).filter(|_| running != "-")
        }));
        let hosts =
            fake.config.replicas.iter().zip(releases).zip(&reports).map(|((replica, (_, installed)), report)| Host {
                replica,
                shell: fake.shell(replica),
                installed: Release::parse(&name(installed)).expect("a release"),
                report: report.as_ref(),
                is_started,
            });
        ensure(&Vec::from_iter(hosts), yes).is_ok()
    }

    #[test]
    fn the_operator_is_asked_only_if_a_backup_for_a_later_release_has_failed() {
        let goes_on = |running, installed, yes| goes_on(&FakeHosts::new(), [(running, installed); 3], true, yes);
        assert!(goes_on("new", "new", false) && goes_on("new", OLD, false) && goes_on(OLD, "new", true));
        assert!(goes_on("-", "new", false), "no host has said that its data is older");
        // At a terminal, the question would wait for an answer.
        assert!(std::io::IsTerminal::is_terminal(&std::io::stdin()) || !goes_on(OLD, "new", false));
    }

    #[test]
    fn each_part_of_an_upgrade_lets_the_first_serving_host_with_a_sound_log_take_it() {
        let fake = FakeHosts::new();
        for (host, cut_at) in [("a", None), ("b", Some(5)), ("c", None)] {
            fake.answer(host, &Kept { path: "/backup".into(), cut_at }, b"");
        }
        let [waits, is_done] = [(OLD, "new"), ("new", "new")];
        for (releases, is_started, tasks) in [
            ([waits; 3], true, "a Keep"),
            ([waits; 3], false, ""),
            ([waits, is_done, waits], true, "a Keep"),
            ([is_done; 3], true, ""),
            ([("-", "new"), is_done, is_done], true, ""),
            ([("-", "new"), (OLD, OLD), waits], true, "c Keep"),
            ([("0.1.0?", "new"), waits, waits], true, "b Keep, c Keep"),
        ] {
            assert!(goes_on(&fake, releases, is_started, true));
            assert_eq!(fake.take_tasks(), tasks, "{releases:?}");
        }
    }

    #[test]
    fn if_no_replica_runs_the_host_with_the_newest_log_of_an_earlier_format_takes_it() {
        let fake = FakeHosts::new();
        for (host, last) in [("a", 4), ("b", 5), ("c", 4)] {
            fake.answer(host, &LogEnd { last, ..LogEnd::default() }, b"");
        }
        goes_on(&fake, [("-", "new"); 3], true, true);
        let tasks = fake.take_tasks();
        assert!(tasks.ends_with("c MeasureOlder, b Keep"), "{tasks}");
    }
}

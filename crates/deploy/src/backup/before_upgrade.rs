//! The backup that `plainsong upgrade` takes before the first restart into a new release. It is the only way back once all replicas run
//! that release, so its name keeps it out of the daily series.

use std::fs;
use std::path::{Path, PathBuf};

use plainsong_command::Failure;
use plainsong_command::access::routes;
use plainsong_command::output::{self, column, confirm};
use plainsong_command::shell::Shell;
use plainsong_server::config::{Config, ReplicaConfig};
use plainsong_storage::is_backup;
use plainsong_storage::series::{self, Extent};

use super::fetch::first_success;
use super::{Source, folder_of_host};
use crate::releases::Release;
use crate::tasks::{Task, Worker};

/// What the operator must know before an upgrade.
pub(crate) const NO_RETURN: &str = "once the last replica runs the new release, the only way back is to restore a backup from before: \
    see \"Rolling back\" in docs/hosting/upgrades.md";

/// A host of the cluster.
pub(crate) struct Host<'a> {
    pub replica: &'a ReplicaConfig,
    pub shell: Shell,
    pub installed: Release,
    /// The release of its replica, if that answers.
    pub running: Option<Release>,
    pub is_restarted: bool,
}

impl Host<'_> {
    fn worker(&self) -> Result<Worker<'_>, Failure> {
        Worker::new(self.replica, &self.shell, self.installed)
    }

    fn place(&self, path: &Path) -> String {
        column(&format!("{}:{}", self.replica.host, path.display()))
    }
}

/// Takes the backup if a restart brings one of the `hosts` to a later release, and says where it is. If the upgrade has begun, that of an
/// earlier run is enough. If it cannot be taken, the operator is asked, unless `yes`.
pub(crate) fn ensure(hosts: &[Host<'_>], yes: bool) -> Result<(), Failure> {
    let rises = |host: &&Host<'_>| host.is_restarted && host.running.is_some_and(|running| running < host.installed);
    let Some(new) = hosts.iter().filter(rises).map(|host| host.installed).max() else { return Ok(()) };
    output::print_stderr(NO_RETURN);
    let has_begun = hosts.iter().any(|host| host.running == Some(new));
    let able = Vec::from_iter(hosts.iter().filter(|host| host.running.is_some() && host.installed == new));
    let earlier = able.iter().filter(|_| has_begun).find_map(|host| {
        let found = host.worker().and_then(|worker| worker.run::<Option<PathBuf>>(&Task::FindKept));
        Some(host.place(&found.ok()??))
    });
    let take = |host: &&Host<'_>| {
        let worker = host.worker()?;
        output::print_stderr(&format!("waiting for a backup on {}", host.replica.host));
        Ok(host.place(&worker.run::<PathBuf>(&Task::Keep)?))
    };
    match earlier.map_or_else(|| first_success(&able, take), Ok) {
        Ok(place) => output::print_stderr(&format!(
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

/// Takes it on the host of replica `id`, and returns its path. It replaces that of an earlier run, because it has all of that.
pub(crate) fn take_here(file: &Path, config: &Config, id: u16) -> Result<PathBuf, Failure> {
    routes::use_for_file(file);
    take_in(&folder_of_host(file), &Source::of(file, config, id))
}

/// Returns the one that an earlier run has taken on the host of replica `id`.
pub(crate) fn find_here(file: &Path, config: &Config, id: u16) -> Option<PathBuf> {
    find_in(&folder_of_host(file), &config.replica_dir(id)).into_iter().max()
}

fn name_prefix() -> String {
    format!("before-{}-", Release::own())
}

/// Leaves out those from before a restore, which have messages that the data directory `dir` lacks.
fn find_in(folder: &Path, dir: &Path) -> Vec<PathBuf> {
    let cluster_of = |dir: &Path| Some(Extent::of(dir).ok()??.cluster);
    let is_wanted = |path: &PathBuf| {
        path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(name_prefix().as_bytes()))
            && is_backup(path)
            && cluster_of(path) == cluster_of(dir)
    };
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).filter(is_wanted).collect()
}

fn take_in(folder: &Path, source: &Source<'_>) -> Result<PathBuf, Failure> {
    let earlier = find_in(folder, &source.dir);
    let path = folder.join(name_prefix() + &series::new_name());
    source.require_space(folder)?;
    source.take(&path)?;
    earlier.iter().try_for_each(fs::remove_dir_all)?;
    Ok(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::{FakeHosts, store};

    fn replica(dir: PathBuf, cluster: u64) -> Source<'static> {
        store(&dir, cluster, &[]);
        Source { dir, replica: None }
    }

    #[test]
    fn an_upgrade_has_one_backup_outside_the_series_however_often_it_is_repeated() {
        let root = tempfile::tempdir().expect("a temporary folder");
        let folder = root.path().join("backups");
        let [source, before_a_restore] = [1, 2].map(|cluster| replica(root.path().join(cluster.to_string()), cluster));
        // Two backups of one second would have the same name.
        let take_long_ago = |source, year: u32| {
            let aged = folder.join(format!("before-{}-{year}", Release::own()));
            fs::rename(take_in(&folder, source).expect("taken"), &aged).expect("renamed");
            aged
        };
        let (other, first) = (take_long_ago(&before_a_restore, 2001), take_long_ago(&source, 2000));
        assert_eq!(find_in(&folder, &source.dir), std::slice::from_ref(&first));
        let second = take_in(&folder, &source).expect("taken");
        assert_eq!([&other, &first, &second].map(|path| is_backup(path)), [true, false, true]);
        assert!(series::list(&folder).is_empty() && plainsong_storage::backup_age(&source.dir).is_none());
    }

    #[test]
    fn the_operator_is_asked_only_if_a_backup_for_a_later_release_has_failed() {
        let config = Config::parse(b"secret_file: s\nreplicas: [{id: 1, host: a.example, port: 1, internal_port: 2}]");
        let replica = &config.expect("it is valid").replicas[0];
        let [old, new] = [Release::parse("0.9.0").expect("a release"), Release::own()];
        let goes_on = |running, installed, yes| {
            let shell =
                Shell::remote(&plainsong_command::shell::template::ReplicaLocation::of(replica), "false {host}");
            let host = Host {
                replica,
                shell: shell.expect("it is safe"),
                installed,
                running: Some(running),
                is_restarted: true,
            };
            ensure(&[host], yes).is_ok()
        };
        assert!(goes_on(new, new, false) && goes_on(new, old, false) && goes_on(old, new, true));
        // At a terminal, the question would wait for an answer.
        assert!(std::io::IsTerminal::is_terminal(&std::io::stdin()) || !goes_on(old, new, false));
    }

    #[test]
    fn neither_another_backup_nor_an_incomplete_one_is_that_of_the_upgrade() {
        let root = tempfile::tempdir().expect("a temporary folder");
        let folder = root.path().join("backups");
        let source = replica(root.path().join("1"), 1);
        source.take(&folder.join("monday")).expect("taken");
        store(&folder.join(name_prefix()), 1, &[]);
        assert_eq!(find_in(&folder, &source.dir), Vec::<PathBuf>::new());
    }

    #[test]
    fn the_first_running_host_with_the_new_release_takes_it_unless_an_earlier_run_has() {
        let fake = FakeHosts::new();
        for host in ["a", "b", "c"] {
            fake.answer(host, &"/backup", b"");
        }
        let [old, new, later] = ["0.9.0", &Release::own().to_string(), "99.0.0"].map(Release::parse);
        // For each host, the running release and the installed one.
        for (releases, is_restarted, tasks) in [
            ([(old, new); 3], true, "a Keep"),
            ([(old, new); 3], false, ""),
            ([(None, new), (old, old), (old, new)], true, "c Keep"),
            ([(old, new), (new, new), (old, new)], true, "a FindKept"),
            ([(new, new), (new, later), (new, new)], true, ""),
        ] {
            let hosts = fake.config.replicas.iter().zip(releases).map(|(replica, (running, installed))| Host {
                replica,
                shell: fake.shell(replica),
                installed: installed.expect("a release"),
                running,
                is_restarted,
            });
            ensure(&Vec::from_iter(hosts), true).expect("it goes on");
            assert_eq!(fake.take_tasks(), tasks, "{releases:?}");
        }
    }
}

//! Finds the backup that a path means.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use chat::Millis;
use plainsong_command::{Exit, Failure, output};
use plainsong_server::config::Config;
use plainsong_server::text::size;
use plainsong_storage::{Backup, StorageError, is_backup, series};
use serde::{Deserialize, Serialize};

use super::inventory::LogEnd;
use crate::backup::{check, describe_repair};
use crate::status::backups::ago;

/// The advice to an operator whose data may not be lost after all.
pub(crate) const RECOVER_ADVICE: &str = "`plainsong apply --recover`, or without the package `plainsong recover`, goes on from a replica that still has \
    its data: see docs/hosting/outage.md";

/// A backup that can be restored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct Candidate {
    /// The host that has it, unless that is this machine.
    pub host: Option<String>,
    pub path: PathBuf,
    /// The cluster's name in the config.
    pub cluster: String,
    pub end: LogEnd,
    pub bytes: u64,
    /// What the operator must know if its log or its state is not whole.
    pub flaw: Option<String>,
}

impl From<Backup> for Candidate {
    fn from(backup: Backup) -> Self {
        let cut = backup
            .is_cut
            .then(|| format!("the log was cut after entry {}, because the replica's was damaged", backup.applied));
        let flaw = backup.damage.as_ref().map(|damage| describe_repair(damage, &backup)).or(cut);
        Self {
            host: None,
            end: backup.extent.into(),
            path: backup.path,
            cluster: backup.cluster,
            bytes: backup.bytes,
            flaw,
        }
    }
}

/// Returns the backup at `path`, or else those in that folder that reach furthest.
pub(crate) fn find(path: &Path) -> Result<Vec<Candidate>, StorageError> {
    let inside = series::list_all(path);
    if is_backup(path) || inside.is_empty() {
        return Ok(vec![check(path)?.into()]);
    }
    let mut last_error = None;
    let found = series::find_furthest(&inside, None, |backup| {
        let checked = check(backup).inspect_err(|error| {
            output::print_stderr(&format!("warning: {} is left out: {}", backup.display(), error.without_advice()));
        });
        checked.map_err(|error| last_error = Some(error)).ok()
    });
    match last_error {
        Some(error) if found.is_empty() => Err(error),
        _ => Ok(found.into_iter().map(Candidate::from).collect()),
    }
}

/// Returns the backup with the newest entry among those that were `found` at `path`, and warns of its flaw. Fails if they are of several
/// clusters.
pub(crate) fn choose(mut found: Vec<Candidate>, path: &Path) -> Result<Candidate, Failure> {
    found.sort_by_key(|backup| backup.flaw.is_none());
    let mut newest = series::keep_newest_of_each_cluster(found, |backup| backup.end.into());
    if newest.len() > 1 {
        let each = String::from_iter(newest.iter().map(|backup| format!("  {}\n", backup.describe())));
        let why = format!(
            "{} has the backups of {} clusters, so name the one to restore:\n{each}\
             a cluster that has started empty after a loss of data has the newest backup, and the fewest entries",
            path.display(),
            newest.len()
        );
        return Err(Failure::new(Exit::Failed, why));
    }
    let chosen = newest.pop().ok_or_else(|| StorageError::NoBackup(path.to_owned()))?;
    if let Some(flaw) = &chosen.flaw {
        output::print_stderr(&output::column(&format!("warning: in {}, {flaw}", chosen.place())));
    }
    Ok(chosen)
}

impl Candidate {
    /// Returns the argument that names exactly this backup.
    pub fn place(&self) -> String {
        let host = self.host.as_ref().map(|host| format!("{host}:")).unwrap_or_default();
        format!("{host}{}", self.path.display())
    }

    /// Is equal for the copies of one backup.
    pub fn identity(&self) -> String {
        format!("{:016x} {} {}", self.end.origin, self.end.last, self.end.time)
    }

    /// Describes its cluster, how far it reaches, and its size.
    pub fn describe(&self) -> String {
        let Self { cluster, end: LogEnd { origin, last, time, .. }, .. } = self;
        let age = Millis::from_system_time(SystemTime::now()).0.saturating_sub(*time);
        output::column(&format!(
            "{}: cluster {cluster} (founded as {origin:016x}), {last} entries up to {} ({}), {}",
            self.place(),
            Millis(*time),
            ago(Duration::from_millis(age)),
            size(self.bytes)
        ))
    }

    pub fn check_cluster(&self, config: &Config) -> Result<(), Failure> {
        if self.cluster == config.cluster {
            return Ok(());
        }
        let why = format!(
            "is this the wrong backup? It is of cluster {:?}, but the config names {:?}\n\
             name a backup of this cluster; only if the config is the wrong one, correct that",
            self.cluster, config.cluster
        );
        Err(Failure::new(Exit::Config, why))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backup::Source;
    use crate::testkit::store;

    fn backup(host: &str, name: &str, origin: u64, time: u64) -> Candidate {
        let end = LogEnd { origin, cluster: origin, time, ..LogEnd::default() };
        Candidate { host: Some(host.to_owned()), path: name.into(), end, ..Candidate::default() }
    }

    #[test]
    fn the_backup_with_the_newest_entry_is_chosen_only_within_one_cluster() {
        let choose = |found: &[Candidate]| choose(found.to_vec(), Path::new("/b"));
        let of_a_replica_that_is_down = backup("c", "2030-01-09-040000", 7, 1);
        let mut found = vec![
            backup("a", "2030-01-09-010000", 7, 2),
            backup("b", "2030-01-09-020000", 7, 3),
            of_a_replica_that_is_down,
        ];
        assert_eq!(choose(&found).expect("one cluster").place(), "b:2030-01-09-020000");
        found.push(backup("a", "empty", 8, 4));
        let why = choose(&found).expect_err("two clusters").to_string();
        assert!(why.contains("b:2030") && why.contains("a:empty: ") && !why.contains("a:2030"), "{why}");
        assert_eq!(choose(&[]).expect_err("there is none").exit(), Exit::NoInput);
    }

    #[test]
    fn of_equal_backups_one_without_a_flaw_is_chosen() {
        let flawed = Candidate { flaw: Some(String::new()), ..backup("b", "cut", 7, 1) };
        assert_eq!(choose(vec![backup("a", "whole", 7, 1), flawed], Path::new("/b")).expect("one").place(), "a:whole");
    }

    #[test]
    fn a_folder_stands_for_its_furthest_backup_that_can_be_restored_whatever_its_name() {
        let root = tempfile::tempdir().expect("a temporary folder");
        let folder = root.path().join("backups");
        let names = ["2030-01-01-000000", "before-0.11.0-2030-01-02-000000"];
        for (name, count) in names.into_iter().zip(1..) {
            let dir = root.path().join(name);
            store(&dir, 7, &["|1|ann", "|1|bob"][..count]);
            Source { dir, replica: None }.take(&folder.join(name)).expect("taken");
        }
        for name in names.into_iter().rev() {
            assert_eq!(find(&folder).expect("one is sound").pop().map(|found| found.path), Some(folder.join(name)));
            std::fs::write(folder.join(name).join("log.db"), "").expect("written");
        }
        assert!(find(&folder).is_err_and(|error| error.is_damage()));
    }
}

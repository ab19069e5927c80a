//! Finds the backup that a path means.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use chat::Millis;
use plainsong_command::{Exit, Failure, output};
use plainsong_server::config::Config;
use plainsong_server::text::size;
use plainsong_storage::series::{self, Extent};
use plainsong_storage::{StorageError, describe_backup};
use serde::{Deserialize, Serialize};

use super::inventory::LogEnd;
use crate::status::backups::ago;

/// The advice to an operator whose data may not be lost after all.
pub(crate) const RECOVER_ADVICE: &str = "`plainsong recover` goes on from a replica that still has its data: see \"A lost majority\" in docs/hosting/backups.md";

/// A backup that could be restored. Its checksums are not verified yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct Candidate {
    /// The host that has it, unless that is this machine.
    pub host: Option<String>,
    pub path: PathBuf,
    /// The cluster's name in the config.
    pub cluster: String,
    pub end: LogEnd,
    pub bytes: u64,
}

/// Returns the backup at `path`, or else the newest one of each cluster in the series there.
pub(crate) fn find(path: &Path) -> Result<Vec<Candidate>, StorageError> {
    let in_series = series::list(path);
    let found = if in_series.is_empty() {
        describe_backup(path)?;
        // If the log cannot be read, the checksums name the damaged file.
        let extent = Extent::of(path).or_else(|error| plainsong_storage::check_backup(path).and(Err(error)))?;
        Vec::from_iter(extent.map(|extent| (path.to_owned(), extent)))
    } else {
        series::newest_of_each_cluster(&in_series, |backup, error| {
            output::print_stderr(&format!("warning: {} is left out: {error}", backup.display()));
        })
    };
    let describe = |(path, extent): (PathBuf, Extent)| {
        let backup = describe_backup(&path)?;
        Ok(Candidate { host: None, path, cluster: backup.cluster, end: extent.into(), bytes: backup.bytes })
    };
    found.into_iter().map(describe).collect()
}

/// Returns the backup with the newest entry among those that were `found` at `path`. Fails if they are of several clusters.
pub(crate) fn choose(found: Vec<Candidate>, path: &Path) -> Result<Candidate, Failure> {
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
    newest.pop().ok_or_else(|| StorageError::NoBackup(path.to_owned()).into())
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

    fn backup(host: &str, name: &str, origin: u64, time: u64) -> Candidate {
        let end = LogEnd { origin, time, ..LogEnd::default() };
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
}

//! Finds the backup that a path means, and tells whether restoring it would lose messages.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use chat::Millis;
use plainsong_command::{Exit, Failure, output};
use plainsong_server::config::Config;
use plainsong_server::text::size;
use plainsong_storage::series::{self, Extent};
use plainsong_storage::{CurrentState, StorageError, describe_backup};
use serde::{Deserialize, Serialize};

use crate::status::backups::ago;

/// How long a running replica may take to write its state.
const WRITTEN_WITHIN: Duration = Duration::from_secs(5);
/// The advice to an operator whose data may not be lost after all.
pub(crate) const RECOVER_ADVICE: &str = "`plainsong recover` goes on from a replica that still has its data: see \"A lost majority\" in docs/hosting/backups.md";

/// A backup that could be restored. Its checksums are not verified yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct Candidate {
    /// The host that has it, unless that is this machine.
    pub host: Option<String>,
    pub path: PathBuf,
    /// The cluster's name in the config.
    cluster: String,
    /// See [`Extent`].
    origin: u64,
    last: u64,
    last_time: u64,
    /// A backup that is not named after its time counts as taken at its last entry, because copying changes the times of files.
    taken_at: u64,
    bytes: u64,
}

/// The last message that a replica has stored.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct NewestMessage {
    origin: u64,
    id: u64,
    time: u64,
}

impl NewestMessage {
    /// Reads a data directory, whose replica may be running. Damaged files only cause a warning, because they are a reason to restore.
    pub fn of(dir: &Path) -> Option<Self> {
        let read = || {
            let Some(Extent { origin, .. }) = Extent::of(dir)? else { return Ok(None) };
            let newest = CurrentState::open(dir, WRITTEN_WITHIN)?.store().newest_message()?;
            Ok(newest.map(|(id, time)| Self { origin: origin.0, id, time }))
        };
        read().unwrap_or_else(|error| {
            if !matches!(error, StorageError::NoLog(_)) {
                let dir = dir.display();
                output::print_stderr(&format!(
                    "warning: {dir} may have messages that are newer than the backup: {error}"
                ));
            }
            None
        })
    }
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
        let Extent { origin, last, time } = extent;
        Ok(Candidate {
            host: None,
            taken_at: series::time_of(&path).unwrap_or(time),
            path,
            cluster: backup.cluster,
            origin: origin.0,
            last: last.0,
            last_time: time,
            bytes: backup.bytes,
        })
    };
    found.into_iter().map(describe).collect()
}

/// Returns the newest of the backups that were `found` at `path`. Fails if they are of several clusters.
pub(crate) fn choose(mut found: Vec<Candidate>, path: &Path) -> Result<Candidate, Failure> {
    found.sort_by_key(|backup| (backup.taken_at, backup.last));
    let mut newest: Vec<Candidate> = Vec::new();
    for backup in found {
        newest.retain(|older| older.origin != backup.origin);
        newest.push(backup);
    }
    if newest.len() > 1 {
        let each = String::from_iter(newest.iter().map(|backup| format!("  {}", backup.describe())));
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
        format!("{:016x} {} {}", self.origin, self.last, self.last_time)
    }

    /// Returns a line with its cluster, age and size.
    pub fn describe(&self) -> String {
        let age = Millis::from_system_time(SystemTime::now()).0.saturating_sub(self.taken_at);
        let Self { cluster, origin, last, .. } = self;
        output::column(&format!(
            "{}: cluster {cluster} (founded as {origin:016x}), from {} ({}), {last} entries, {}",
            self.place(),
            Millis(self.taken_at),
            ago(Duration::from_millis(age)),
            size(self.bytes)
        )) + "\n"
    }

    pub fn check_cluster(&self, config: &Config) -> Result<(), Failure> {
        if self.cluster == config.cluster {
            return Ok(());
        }
        let why = format!(
            "the backup is of cluster {:?}, but the config names {:?}: correct the config",
            self.cluster, config.cluster
        );
        Err(Failure::new(Exit::Config, why))
    }

    /// Fails if the `newest` message of `holder` was stored after this backup. Within one cluster, the id also tells that of an imported
    /// message, which has an old time.
    pub fn refuse_if_older(&self, holder: &str, newest: Option<&NewestMessage>) -> Result<(), Failure> {
        let is_newer = |message: &&NewestMessage| {
            message.time > self.last_time || message.origin == self.origin && message.id > self.last
        };
        let Some(message) = newest.filter(is_newer) else { return Ok(()) };
        let why = format!(
            "{holder} has messages that are newer than the backup, the last from {}\n{RECOVER_ADVICE}\n\
             to restore the backup nevertheless, add --ignore-newer: those messages are then only in the files that are set aside",
            Millis(message.time)
        );
        Err(Failure::new(Exit::Failed, why))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn backup(host: &str, origin: u64, taken_at: u64) -> Candidate {
        let path = format!("/b/{taken_at}").into();
        Candidate {
            host: Some(host.to_owned()),
            path,
            origin,
            last: 50,
            last_time: 1000,
            taken_at,
            ..Candidate::default()
        }
    }

    #[test]
    fn the_newest_backup_is_chosen_only_within_one_cluster() {
        let choose = |found: &[Candidate]| choose(found.to_vec(), Path::new("/b"));
        let mut found = vec![backup("a", 7, 2), backup("b", 7, 3), backup("c", 7, 1)];
        assert_eq!(choose(&found).expect("one cluster").place(), "b:/b/3");
        found.push(backup("a", 8, 4));
        let why = choose(&found).expect_err("two clusters").to_string();
        assert!(why.contains("b:/b/3: ") && why.contains("a:/b/4: ") && !why.contains("/b/2"), "{why}");
        assert_eq!(choose(&[]).expect_err("there is none").exit(), Exit::NoInput);
    }

    #[test]
    fn a_message_is_newer_by_its_time_or_within_the_same_cluster_by_its_id() {
        for (origin, id, time, is_newer) in
            [(7, 50, 1000, false), (7, 51, 5, true), (8, 51, 1000, false), (8, 2, 1001, true)]
        {
            let checked = backup("a", 7, 2000).refuse_if_older("a", Some(&NewestMessage { origin, id, time }));
            assert_eq!(checked.is_err(), is_newer, "{origin} {id} {time}");
        }
    }
}

//! A series of backups in one folder, each named after its time, of which the newest are kept.

use std::collections::HashMap;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::{fs, io};

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use plainsong_consensus::{ClusterId, Index};

use crate::{LogReader, StorageError, is_backup};

/// The format of the names, in UTC. They sort by time.
const NAME_FORMAT: &str = "%Y-%m-%d-%H%M%S";

/// How far the log of a backup or a data directory reaches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extent {
    /// The id with which its cluster was founded. A cluster that is restored or recovered keeps it.
    pub origin: ClusterId,
    /// Its last entry.
    pub last: Index,
    /// The time of that entry, in Unix milliseconds.
    pub time: u64,
}

impl Extent {
    /// Reads the log in `dir`. Returns `None` if its cluster was never founded.
    pub fn of(dir: &Path) -> Result<Option<Self>, StorageError> {
        let log = LogReader::open(dir)?;
        let Some(origin) = log.original_cluster_id()? else { return Ok(None) };
        let last = log.last()?;
        let time = log.read(last, last, 0)?.first().map_or(log.base()?.time, |entry| entry.time);
        Ok(Some(Self { origin, last, time }))
    }
}

/// Returns the name for a backup that is taken now.
pub fn new_name() -> String {
    Timestamp::now().strftime(NAME_FORMAT).to_string()
}

/// Returns when a backup was taken, in Unix milliseconds, if its name is that of a series.
pub fn time_of(backup: &Path) -> Option<u64> {
    let time = DateTime::strptime(NAME_FORMAT, backup.file_name()?.to_str()?).ok()?;
    TimeZone::UTC.to_timestamp(time).ok()?.as_millisecond().try_into().ok()
}

/// Returns the backups of the series in `folder`, oldest first. There are none if it cannot be read.
pub fn list(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut backups = Vec::from_iter(paths.filter(|path| time_of(path).is_some() && is_backup(path)));
    backups.sort_unstable();
    backups
}

/// Returns the newest of these `backups` for each [`Extent::origin`], oldest first. Those that cannot be read go to `on_error`.
pub fn newest_of_each_cluster(
    backups: &[PathBuf],
    mut on_error: impl FnMut(&Path, StorageError),
) -> Vec<(PathBuf, Extent)> {
    let mut newest: Vec<(PathBuf, Extent)> = Vec::new();
    for backup in backups {
        if let Ok(Some(extent)) = Extent::of(backup).map_err(|error| on_error(backup, error)) {
            newest.retain(|(_, older)| older.origin != extent.origin);
            newest.push((backup.clone(), extent));
        }
    }
    newest
}

/// Returns the newest of these `backups` for each cluster that is neither that of `dir`, nor one from which it was restored. Returns `None`
/// if the cluster of `dir` is not known.
pub fn of_other_clusters(backups: &[PathBuf], dir: &Path) -> Option<Vec<PathBuf>> {
    if backups.is_empty() {
        return Some(Vec::new());
    }
    let own = Extent::of(dir).ok()??.origin;
    let newest = newest_of_each_cluster(backups, |_, _| {}).into_iter();
    Some(newest.filter(|(_, extent)| extent.origin != own).map(|(path, _)| path).collect())
}

/// Deletes the oldest backups of the series in `folder`, after the backup `newest` is complete. One that `is_needed` stays. So does
/// the last one of each other cluster, which an empty successor must not push out. Returns the names of those.
pub fn prune(
    folder: &Path,
    newest: &str,
    keep: NonZeroUsize,
    is_needed: impl Fn(&Path) -> bool,
) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if is_backup(&entry.path()) && !is_needed(&entry.path()) {
            names.extend(entry.file_name().into_string());
        }
    }
    let cluster_of = |name: &str| LogReader::open(&folder.join(name)).and_then(|log| log.cluster()).ok().flatten();
    let own = cluster_of(newest);
    names.sort_unstable();
    let of_series = names.iter().filter(|name| DateTime::strptime(NAME_FORMAT, name).is_ok());
    let mut last_of_others =
        HashMap::<_, _>::from_iter(of_series.filter_map(|name| Some((cluster_of(name)?, name.clone()))));
    last_of_others.retain(|cluster, _| Some(*cluster) != own);
    let (spared, deleted): (Vec<_>, Vec<_>) =
        expired(names, newest, keep).into_iter().partition(|name| last_of_others.values().any(|last| last == name));
    deleted.iter().try_for_each(|name| fs::remove_dir_all(folder.join(name)))?;
    Ok(spared)
}

/// Chooses the backups to delete. `newest` stays even if the clock was set back, and so does a backup that the operator has named.
fn expired(mut names: Vec<String>, newest: &str, keep: NonZeroUsize) -> Vec<String> {
    names.retain(|name| name != newest && DateTime::strptime(NAME_FORMAT, name).is_ok());
    names.sort_unstable();
    names.truncate(names.len().saturating_sub(keep.get() - 1));
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_oldest_backups_of_the_series_expire() {
        let names = ["2030-01-03-000000", "2030-01-01-000000", "2030-01-02-000000", "2029-01-01-000000-keep", "monday"];
        let expire =
            |newest, keep| expired(names.map(str::to_owned).into(), newest, NonZeroUsize::new(keep).expect("not 0"));
        assert_eq!(expire(names[0], 2), [names[1]]);
        assert!(expire(names[0], 3).is_empty());
        assert_eq!(expire(names[1], 1), [names[2], names[0]]);
    }

    #[test]
    fn a_backup_that_is_still_needed_is_not_deleted() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let names = ["2030-01-01-000000", "2030-01-02-000000", "2030-01-03-000000"];
        for name in names {
            fs::create_dir(folder.path().join(name)).expect("the folder is ours");
            fs::write(folder.path().join(name).join("backup.txt"), "").expect("the folder is ours");
        }
        prune(folder.path(), names[2], NonZeroUsize::MIN, |old| old.ends_with(names[0])).expect("the folder is ours");
        assert_eq!(names.map(|name| folder.path().join(name).exists()), [true, false, true]);
    }
}

//! A series of backups in one folder, each named after its time, of which the newest are kept.

use std::collections::HashMap;
use std::num::NonZeroUsize;
use std::path::Path;
use std::{fs, io};

use jiff::Timestamp;
use jiff::civil::DateTime;
use plainsong_storage::LogReader;

/// The format of the names, in UTC. They sort by time.
const NAME_FORMAT: &str = "%Y-%m-%d-%H%M%S";

pub(super) fn new_name() -> String {
    Timestamp::now().strftime(NAME_FORMAT).to_string()
}

/// Deletes the oldest backups of the series in `folder`, after the backup `newest` is complete. One that `is_needed` stays. So does
/// the last one of each other cluster, which an empty successor must not push out. Returns the names of those.
pub(super) fn prune(
    folder: &Path,
    newest: &str,
    keep: NonZeroUsize,
    is_needed: impl Fn(&Path) -> bool,
) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if plainsong_storage::is_backup(&entry.path()) && !is_needed(&entry.path()) {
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

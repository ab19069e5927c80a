//! A series of backups in one folder, each named after its time, of which the newest are kept.

use std::cmp::Reverse;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::{fs, io};

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use plainsong_consensus::{ClusterId, Index, Term};
use plainsong_replica::replica::forgetting::schedule::{FOUNDING_ENTRIES, founding_time};

use crate::{Backup, LogReader, StorageError, is_backup, scratch};

/// The format of the names, in UTC. They sort by time.
const NAME_FORMAT: &str = "%Y-%m-%d-%H%M%S";

/// How far the log of a backup or a data directory reaches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extent {
    /// The id with which its cluster was founded. A cluster that is restored or recovered keeps it.
    pub origin: ClusterId,
    /// The present id of its cluster, which each restore or recovery replaces.
    pub cluster: ClusterId,
    /// Its last entry.
    pub last: Index,
    /// The term of that entry.
    pub term: Term,
    /// The time of that entry, in Unix milliseconds.
    pub time: u64,
    /// When the cluster was founded, unless the log is compacted or damaged there.
    pub founded_at: Option<u64>,
}

impl Extent {
    /// Reads the log in `dir`. Returns `None` if its cluster was never founded.
    pub fn of(dir: &Path) -> Result<Option<Self>, StorageError> {
        let log = LogReader::open(dir)?;
        let Some((origin, cluster)) = log.original_cluster_id()?.zip(log.cluster()?) else { return Ok(None) };
        let (last, base) = (log.last()?, log.base()?);
        let entry = log.read(last, last, 0)?.pop();
        let (term, time) = entry.map_or((base.term, base.time), |entry| (entry.term, entry.time));
        let founded_at = founding_time(&log.read(Index(1), FOUNDING_ENTRIES, usize::MAX).unwrap_or_default());
        Ok(Some(Self { origin, cluster, last, term, time, founded_at }))
    }

    /// Orders the logs of one [`Extent::cluster`] as an election does, so a wrong clock does not matter. The time at which a backup was
    /// taken says nothing, because its replica may have been down.
    pub fn reach(&self) -> (Term, Index, u64) {
        (self.term, self.last, self.time)
    }

    /// Returns whether this cluster may have started empty after the `other` had lost its data.
    fn may_replace(&self, other: &Self) -> bool {
        self.origin != other.origin && self.founded_at.map_or(self.last < other.last, |time| time > other.time)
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

/// Returns the backups in `folder`, whatever their names, sorted by name. There are none if it cannot be read.
pub fn list_all(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let named = entries.filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(scratch::PREFIX.as_bytes()));
    let mut backups = Vec::from_iter(named.map(|entry| entry.path()).filter(|path| is_backup(path)));
    backups.sort_unstable();
    backups
}

/// Returns the backups of the series in `folder`, oldest first.
pub fn list(folder: &Path) -> Vec<PathBuf> {
    let mut backups = list_all(folder);
    backups.retain(|path| time_of(path).is_some());
    backups
}

/// Returns the backup that reaches furthest for each [`Extent::cluster`], among the `known` one and those at `paths`. Of equal ones, a
/// whole one counts before others, and then the first that is checked. `check` is called only for those that could be the result, and
/// returns `None` for one that cannot be restored.
pub fn find_furthest(
    paths: &[PathBuf],
    known: Option<Backup>,
    mut check: impl FnMut(&Path) -> Option<Backup>,
) -> Vec<Backup> {
    let others = paths.iter().rev().filter(|path| known.as_ref().is_none_or(|known| known.path != **path));
    let mut claims = Vec::from_iter(others.map(|path| (path, Extent::of(path).ok().flatten())));
    claims.sort_by_key(|(_, claim)| Reverse(claim.map(|claim| claim.reach())));
    let rank = |backup: &Backup| (backup.extent.reach(), backup.is_whole());
    let mut furthest = Vec::from_iter(known);
    for (path, claim) in claims {
        let covers = |best: &Backup, other: Extent, is_whole| {
            best.extent.cluster == other.cluster && rank(best) >= (other.reach(), is_whole)
        };
        if claim.is_some_and(|claim| furthest.iter().any(|best| covers(best, claim, true))) {
            continue;
        }
        let Some(backup) = check(path) else { continue };
        if !furthest.iter().any(|best| covers(best, backup.extent, backup.is_whole())) {
            furthest.retain(|best| best.extent.cluster != backup.extent.cluster);
            furthest.push(backup);
        }
    }
    furthest
}

/// Keeps the item that a restore chooses for each [`Extent::origin`], and of equal ones the last. Each restore or recovery begins another
/// history, and only time says which is the latest. The result begins with the oldest.
pub fn keep_newest_of_each_cluster<T>(mut items: Vec<T>, extent: impl Fn(&T) -> Extent) -> Vec<T> {
    items.sort_by_key(|item| extent(item).reach());
    let mut items = keep_last_of_each(items, |item| extent(item).cluster);
    items.sort_by_key(|item| extent(item).time);
    keep_last_of_each(items, |item| extent(item).origin)
}

fn keep_last_of_each<T>(items: Vec<T>, id: impl Fn(&T) -> ClusterId) -> Vec<T> {
    let mut last: Vec<T> = Vec::new();
    for item in items {
        last.retain(|earlier| id(earlier) != id(&item));
        last.push(item);
    }
    last
}

/// Returns the newest of these `backups` for each other cluster in whose place that of `dir` may have started empty. Returns `None` if
/// the cluster of `dir` is not known. This is only for a warning, so the backups are not checked.
pub fn of_other_clusters(backups: &[PathBuf], dir: &Path) -> Option<Vec<PathBuf>> {
    if backups.is_empty() {
        return Some(Vec::new());
    }
    // Until the first leader's entry, the time of the founding is unknown.
    let own = Extent::of(dir).ok()?.filter(|own| own.last >= FOUNDING_ENTRIES)?;
    let found = backups.iter().filter_map(|backup| Some((backup, Extent::of(backup).ok()??)));
    let newest = keep_newest_of_each_cluster(found.collect(), |(_, extent)| *extent).into_iter();
    Some(newest.filter(|(_, other)| own.may_replace(other)).map(|(path, _)| path.clone()).collect())
}

/// Deletes the oldest backups of the series in `folder`, after the backup with the name `newest` is complete. Those that are needed stay,
/// and are returned.
pub fn prune(
    folder: &Path,
    newest: &str,
    keep: NonZeroUsize,
    is_needed: impl Fn(&Path) -> bool,
) -> io::Result<Vec<PathBuf>> {
    let names = list(folder).into_iter().filter_map(|path| path.file_name()?.to_str().map(str::to_owned));
    let expired = expired(names.collect(), newest, keep).into_iter().map(|name| folder.join(name));
    let (spared, deleted): (Vec<_>, Vec<_>) = expired.partition(|path| is_needed(path));
    deleted.iter().try_for_each(fs::remove_dir_all)?;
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
    fn only_a_cluster_that_began_after_another_has_ended_may_have_replaced_it() {
        let extent = |origin, last, founded_at, time| {
            let origin = ClusterId(origin);
            Extent { origin, cluster: origin, last: Index(last), term: Term(1), time, founded_at }
        };
        let (real, empty) = (extent(1, 5_000, Some(10), 100), extent(2, 9, Some(110), 120));
        assert!(empty.may_replace(&real) && extent(2, 9_000, Some(110), 900).may_replace(&real));
        assert!(!extent(1, 5_001, Some(10), 130).may_replace(&empty), "the real one was restored");
        assert!(!extent(1, 5_001, None, 130).may_replace(&empty) && extent(2, 9, None, 130).may_replace(&real));
        assert!(!extent(1, 9, None, 130).may_replace(&real), "an older backup of the same cluster was restored");
    }

    #[test]
    fn time_orders_only_the_histories_of_a_cluster_and_not_the_logs_of_one_history() {
        let extent = |cluster, term, last, time| {
            let (origin, cluster) = (ClusterId(1), ClusterId(cluster));
            Extent { origin, cluster, last: Index(last), term: Term(term), time, founded_at: None }
        };
        let with_a_fast_clock = extent(1, 2, 50, 900);
        let never_committed = extent(1, 1, 70, 100);
        let (newest, restored) = (extent(1, 2, 60, 200), extent(2, 2, 10, 300));
        let choose = |all: &[Extent]| keep_newest_of_each_cluster(all.to_vec(), |extent| *extent);
        assert_eq!(choose(&[newest, with_a_fast_clock, never_committed]), [newest]);
        assert_eq!(choose(&[restored, newest, with_a_fast_clock]), [restored]);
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

    #[test]
    fn a_cluster_is_not_known_before_its_first_leader() {
        use plainsong_consensus::{Batch, Body, Entry, Format, Founding, Mode, ReplicaId};

        let dir = tempfile::tempdir().expect("a temporary folder");
        let mut opened = crate::open(dir.path(), ReplicaId(1), "choir").expect("a new folder");
        let members = vec![opened.recovered.me];
        let record = Founding { cluster: ClusterId(1), mode: Mode::Quorum, members, format: Format(0) };
        let known = [(1, Body::Founding(record)), (2, Body::Noop)].map(|(index, body)| {
            let append = vec![Entry { index: Index(index), term: Term(index - 1), time: index - 1, body }];
            opened.log.write(&[Batch { append, ..Batch::default() }]).expect("written");
            of_other_clusters(&[dir.path().join("backup")], dir.path())
        });
        assert_eq!(known, [None, Some(Vec::new())]);
    }
}

//! Deletes the old backups of a series, except those that have something which the new one lacks.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use chat::Millis;
use plainsong_command::{Exit, Failure, output};
use plainsong_storage::{Backup, StorageError, has_cut_log, series};

use super::{Taken, check};
use crate::restore::warn_of_other_clusters;

/// Keeps `keep` backups of the series in `folder`, of which `new` has just been taken. Fails afterwards if a restore would prefer another.
pub fn prune(folder: &Path, new: &Taken, keep: NonZeroUsize) -> Result<(), Failure> {
    let Taken { backup: own, missing } = new;
    // Nothing is known about one of a later release, or one that this user may not read.
    let mut unknown: Vec<PathBuf> = Vec::new();
    let furthest = series::find_furthest(&series::list_all(folder), Some(own.clone()), |path| {
        let error = match check(path) {
            Ok(backup) => return Some(backup),
            Err(error) => error,
        };
        output::print_stderr(&format!("warning: {} cannot be restored: {}", path.display(), error.without_advice()));
        if !error.is_damage() && !matches!(error, StorageError::NotFounded) {
            unknown.push(path.to_owned());
        }
        None
    });
    let is_needed = |old: &Path| {
        let has_missing_file = missing.iter().any(|hash| old.join("files").join(hash.to_string()).exists());
        let has_lost_entries = own.is_cut && !has_cut_log(old);
        let is_furthest = furthest.iter().any(|backup| backup.path == old);
        has_missing_file || has_lost_entries || is_furthest || unknown.iter().any(|path| path == old)
    };
    let name = own.path.file_name().unwrap_or_default().to_string_lossy();
    let spared = series::prune(folder, &name, keep, is_needed)
        .map_err(|error| Failure::from(error).within("the backup is complete, but an old one cannot be deleted"))?;
    let others = warn_of_other_clusters(folder, &own.path);
    for Backup { path, extent, .. } in &furthest {
        if extent.cluster != own.extent.cluster && spared.contains(path) && !others.contains(path) {
            output::print_stderr(&format!(
                "{} is kept, as the last backup from before a restore or a recovery: delete it once you do not need it",
                path.file_name().unwrap_or_default().display()
            ));
        }
    }
    let chosen = series::keep_newest_of_each_cluster(furthest, |backup| backup.extent);
    let is_further = |other: &&Backup| {
        other.extent.origin == own.extent.origin
            && (other.extent.cluster, other.extent.reach()) != (own.extent.cluster, own.extent.reach())
    };
    let Some(further) = chosen.iter().find(is_further) else { return Ok(()) };
    let reach = |backup: &Backup| format!("entry {} of {}", backup.extent.last, Millis(backup.extent.time));
    let why = format!(
        "the new backup reaches less far than {}, which is kept: it ends with {}, and that one with {}\n\
         replica {} lacks the newest messages: start the other replicas, and repeat the command",
        further.path.display(),
        reach(own),
        reach(further),
        own.replica
    );
    Err(Failure::new(Exit::Failed, why))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::backup::Source;
    use crate::testkit::{spoil_entry, store};

    struct Series(tempfile::TempDir);

    impl Series {
        /// Takes the backup of this day from a replica of `cluster` with so many accounts.
        fn take(&self, day: u32, cluster: u64, accounts: usize, is_damaged: bool) -> Taken {
            let dir = self.0.path().join(day.to_string());
            store(&dir, cluster, &["|1|ann", "|1|bob", "|1|cyd", "|1|dan"][..accounts]);
            if is_damaged {
                spoil_entry(&dir, "|1|ann");
            }
            Source { dir, replica: None }
                .take(&self.0.path().join(format!("series/2030-01-0{day}-000000")))
                .expect("taken")
        }

        /// Keeps one. Returns the failure, and the days that are left.
        fn prune(&self, new: &Taken) -> (Option<Exit>, String) {
            let folder = self.0.path().join("series");
            let exit = prune(&folder, new, NonZeroUsize::MIN).err().map(|failure| failure.exit());
            let days = series::list(&folder).into_iter().filter_map(|path| path.file_name()?.to_str()?.chars().nth(9));
            (exit, days.collect())
        }
    }

    fn series() -> Series {
        Series(tempfile::tempdir().expect("a temporary folder"))
    }

    #[test]
    fn the_backup_of_a_stale_replica_fails_and_does_not_push_out_the_furthest() {
        let series = series();
        series.take(1, 7, 3, false);
        for day in [2, 3] {
            assert_eq!(series.prune(&series.take(day, 7, 2, false)), (Some(Exit::Failed), format!("1{day}")));
        }
        assert_eq!(series.prune(&series.take(4, 7, 3, false)), (None, "4".to_owned()));
    }

    #[test]
    fn of_each_other_cluster_the_furthest_one_stays_that_can_be_restored() {
        let series = series();
        series.take(1, 7, 3, false);
        series.take(2, 7, 2, false);
        let useless = series.take(3, 7, 4, false).backup.path;
        fs::write(useless.join("state.db"), "").expect("written");
        assert_eq!(series.prune(&series.take(4, 8, 1, false)), (None, "14".to_owned()));
    }

    #[test]
    fn one_that_cannot_be_checked_stays() {
        let series = series();
        let state = series.take(1, 7, 3, false).backup.path.join("state.db");
        fs::remove_file(&state).and_then(|()| fs::create_dir(&state)).expect("replaced");
        assert_eq!(series.prune(&series.take(2, 7, 2, false)), (None, "12".to_owned()));
    }

    #[test]
    fn a_backup_with_a_cut_log_pushes_out_only_its_like() {
        let series = series();
        series.take(1, 7, 2, false);
        for (day, accounts) in [(2, 2), (3, 3)] {
            assert_eq!(series.prune(&series.take(day, 7, accounts, true)), (None, format!("1{day}")));
        }
        assert_eq!(series.prune(&series.take(4, 7, 3, false)), (None, "4".to_owned()));
    }
}

//! Empties the hosts whose cluster a recovery has replaced, so that `plainsong apply` can fill them from the new one.
//!
//! Promises: the operator sees first what only they have. Nothing is deleted, and the alerts that they have kept still enter the log.

use std::path::PathBuf;

use chat::comma_separated;
use plainsong_command::output::{self, confirm};
use plainsong_command::report::Report;
use plainsong_command::{Exit, Failure};
use plainsong_server::config::Config;

use super::options::RolloutArgs;
use super::target::Target;
use crate::recovery::choice::{self, Refills};
use crate::recovery::disk::Disk;
use crate::releases::Release;
use crate::restore::approval::where_it_is;
use crate::restore::inventory::{Inventory, LogEnd};
use crate::restore::losses::Losses;
use crate::tasks::Task;

/// The hosts to refill in one run of `plainsong apply`.
pub(super) struct Refill<'a> {
    config: &'a Config,
    succeeded: Vec<&'a Target<'a>>,
    /// A host of the new cluster, and the end of its log.
    source: (&'a Target<'a>, LogEnd),
}

impl<'a> Refill<'a> {
    /// Returns `None` if there are no such hosts.
    pub fn find(config: &'a Config, targets: &'a [Target<'a>]) -> Result<Option<Self>, Failure> {
        if !targets.iter().any(|target| target.found.knows_of_recovery) {
            return Ok(None);
        }
        let mut disks = Vec::new();
        for target in targets.iter().filter(|target| !target.found.is_empty() && target.installed == Release::own()) {
            // A replica whose files cannot be read says so when it is started.
            disks.extend(read_disk(config, target)?.unwrap_or_default());
        }
        let found = choice::refills(&disks).map_err(|why| Failure::new(Exit::Failed, why))?;
        Ok(found.map(|Refills { succeeded, source }| Self {
            config,
            succeeded: succeeded.into_iter().map(|disk| host_of(disk, targets)).collect(),
            source: (host_of(source, targets), source.end),
        }))
    }

    /// Prints what only these hosts have. Returns whether they may have anything.
    pub fn show(&self) -> Result<bool, Failure> {
        let hosts = comma_separated(self.succeeded.iter().map(|target| &target.replica.host));
        output::print(&format!("a recovery has replaced the cluster whose data is on {hosts}\n"))?;
        let (source, end) = self.source;
        let dir = |target: &Target<'_>| self.config.replica_dir(target.replica.id);
        let list = |target: &Target<'_>| -> Result<Result<Inventory, String>, Failure> {
            target.worker()?.run(&Task::List(dir(target), end))
        };
        let unreadable = |why| Failure::new(Exit::Data, format!("{}: {why}", source.replica.host));
        let current = list(source)?.map_err(unreadable)?;
        let mut losses = Losses::default();
        let mut is_unknown = false;
        for target in &self.succeeded {
            match list(target)? {
                Ok(mut old) => {
                    // The logs have parted at the recovery, even if the old one is compacted too much to show that.
                    old.history.continues_backup = false;
                    if !old
                        .history
                        .is_covered_by(end, |entry| source.worker()?.run(&Task::HasEntry(dir(source), entry)))?
                    {
                        losses.merge(Losses::between(&old, &current, self.config.limits.retention()));
                    }
                }
                Err(why) => {
                    is_unknown = true;
                    output::print(&format!("  {} has files that cannot be read: {why}\n", target.replica.host))?;
                }
            }
        }
        if !losses.is_empty() {
            output::print(&format!(
                "only the old data has this, so repeat what still matters:\n{}",
                losses.describe()
            ))?;
        } else if !is_unknown {
            output::print("the old data has nothing that the cluster lacks\n")?;
        }
        Ok(is_unknown || !losses.is_empty())
    }

    /// Shows that, asks, and sets the old data aside. `reports` are those of the replicas that run. Returns the ids of the emptied ones.
    pub fn run(&self, args: &RolloutArgs, reports: &[Report]) -> Result<Vec<u64>, Failure> {
        let has_own_changes = self.show()?;
        output::print_stderr("the old data will be set aside, and those replicas will copy the cluster's");
        // The operator has just agreed to that for the other survivors.
        confirm(&self.config.cluster, args.yes || args.is_recovered && !has_own_changes)?;
        self.succeeded.iter().try_for_each(|target| target.stop())?;
        let ids = Vec::from_iter(self.succeeded.iter().map(|target| target.id()));
        if reports.iter().any(|report| report.leader.is_some() && ids.contains(&report.answered_by)) {
            output::print("they have served until now, so they are compared again\n")?;
            self.show()?;
        }
        let mut set_aside = Vec::new();
        for target in &self.succeeded {
            let task = Task::SetAsideSucceeded(self.config.replica_dir(target.replica.id));
            let folder: Option<PathBuf> = target.worker()?.run(&task)?;
            set_aside.extend(folder.map(|folder| format!("{}:{}", target.replica.host, folder.display())));
        }
        output::print(&(where_it_is(&set_aside) + "`plainsong export FOLDER` on that host reads its messages\n"))?;
        Ok(ids)
    }
}

/// Returns what the host's data directory holds, or why that cannot be read.
pub(super) fn read_disk(config: &Config, target: &Target<'_>) -> Result<Result<Option<Disk>, String>, Failure> {
    let disk: Result<Option<Disk>, String> =
        target.worker()?.run(&Task::ReadDisk(config.replica_dir(target.replica.id)))?;
    Ok(match disk {
        Ok(Some(disk)) if disk.id != target.replica.id => Err(format!("they are those of replica {}", disk.id)),
        disk => disk,
    })
}

/// Returns the host from which `disk` was read.
pub(super) fn host_of<'a>(disk: &Disk, targets: &'a [Target<'a>]) -> &'a Target<'a> {
    targets.iter().find(|target| target.replica.id == disk.id).expect("`read_disk` has checked its id")
}

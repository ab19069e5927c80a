//! Keeps current what `status` says about backups, damage in the log, folders that were set aside, and the files beside the config. No
//! event tells of their changes, so they are polled.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use plainsong_replica::replica::cluster::health::BACKUP_DETAIL;
use plainsong_replica::replica::events::Event;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::log_check::LogCheck;
use crate::actors::envelope::ActorSender;
use crate::config::{
    BACKUP_FILE, BACKUP_PLAN_DETAIL, BackupPlan, COPIED_DETAIL, CopiedFiles, RINGS_DETAIL, is_built_in,
};
use crate::other_backups::{OTHER_BACKUPS_DETAIL, OtherBackups};

/// The detail of `status` with the entry from which the log is damaged.
pub const LOG_DAMAGE_DETAIL: &str = "log_damage";
/// The detail with the names of what was set aside in the data directory, separated by slashes.
pub const SET_ASIDE_DETAIL: &str = "set_aside";
/// The same for the log archive.
pub const ARCHIVE_SET_ASIDE_DETAIL: &str = "set_aside_in_archive";

/// The most names in one of those details.
const SET_ASIDE_NAMES_MAX: usize = 100;
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The interval while backups are there, and the cluster is being founded. Its operator is about to look.
const FOUNDING_INTERVAL: Duration = Duration::from_millis(200);

/// The files of a replica's host that `status` tells about.
pub(super) struct HostFiles {
    pub config_file: PathBuf,
    pub replica_dir: PathBuf,
    pub archive_dir: Option<PathBuf>,
    pub log_check: LogCheck,
    pub copied: CopiedFiles,
    pub other_backups: OtherBackups,
    pub can_ring: bool,
}

impl HostFiles {
    /// Reports them for as long as the replica runs.
    pub(super) async fn report(mut self, replicator: ActorSender<Event>) {
        loop {
            // A disk may hang.
            let Ok(((details, interval), files)) = spawn_blocking(move || (self.read(), self)).await else { return };
            self = files;
            for (name, value) in details {
                replicator.do_send(Event::HostDetail(name, value));
            }
            sleep(interval).await;
        }
    }

    /// Returns the details, and when to read them again.
    fn read(&mut self) -> (Vec<(&'static str, Option<String>)>, Duration) {
        let age = crate::mounts::backup_age(&self.replica_dir);
        let mut details = vec![(BACKUP_DETAIL, age.map(|age| age.as_secs().to_string()))];
        let others = self.other_backups.find(&self.config_file, &self.replica_dir);
        let interval = if others.is_some() { POLL_INTERVAL } else { FOUNDING_INTERVAL };
        details.push((OTHER_BACKUPS_DETAIL, others.map(|names| names.join(" ")).filter(|names| !names.is_empty())));
        let damage = self.log_check.step(&self.replica_dir, Instant::now());
        details.extend([
            (LOG_DAMAGE_DETAIL, damage.map(|index| index.to_string())),
            (SET_ASIDE_DETAIL, set_aside_in(&self.replica_dir)),
            (ARCHIVE_SET_ASIDE_DETAIL, self.archive_dir.as_deref().and_then(set_aside_in)),
        ]);
        if !is_built_in(&self.config_file) {
            details.push((RINGS_DETAIL, Some(if self.can_ring { "yes" } else { "no" }.to_owned())));
            let plan = fs::read_to_string(self.config_file.with_file_name(BACKUP_FILE)).ok();
            let plan = plan.map(|text| if BackupPlan::parse(&text).is_daily { "daily" } else { "off" }.to_owned());
            let digests = self.copied.digests(&self.config_file).map(|digests| {
                // The order of the names would reveal something about them.
                let mut digests = Vec::from_iter(digests.into_values());
                digests.sort_unstable();
                if digests.is_empty() { "-".to_owned() } else { digests.join(" ") }
            });
            details.extend([(BACKUP_PLAN_DETAIL, plan), (COPIED_DETAIL, digests)]);
        }
        (details, interval)
    }
}

fn set_aside_in(folder: &Path) -> Option<String> {
    let paths = plainsong_storage::list_set_aside(folder).ok().filter(|paths| !paths.is_empty())?;
    let names = paths.iter().take(SET_ASIDE_NAMES_MAX).filter_map(|path| path.file_name());
    // An operator may have given one any name.
    Some(Vec::from_iter(names.map(|name| name.to_string_lossy().replace(char::is_control, "?"))).join("/"))
}

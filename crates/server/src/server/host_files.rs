//! Keeps what `status` says about backups, and the digests of the files beside the config, current. Other processes change
//! both, so they are polled.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use plainsong_replica::replica::cluster::health::BACKUP_DETAIL;
use plainsong_replica::replica::events::Event;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::actors::envelope::ActorSender;
use crate::config::{
    BACKUP_FILE, BACKUP_PLAN_DETAIL, BackupPlan, COPIED_DETAIL, CopiedFiles, RINGS_DETAIL, is_built_in,
};
use crate::other_backups::{OTHER_BACKUPS_DETAIL, OtherBackups};

const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The interval while backups are there, and the cluster is being founded. Its operator is about to look.
const FOUNDING_INTERVAL: Duration = Duration::from_millis(200);

/// The files of a replica's host that `status` tells about.
pub(super) struct HostFiles {
    pub config_file: PathBuf,
    pub replica_dir: PathBuf,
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

//! Keeps the age of the newest backup, and the digests of the files beside the config, current in `status`. Other processes change
//! both, so they are polled.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use plainsong_replica::replica::cluster::health::BACKUP_DETAIL;
use plainsong_replica::replica::events::Event;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::actors::envelope::ActorSender;
use crate::config::{BACKUP_FILE, BACKUP_PLAN_DETAIL, BackupPlan, COPIED_DETAIL, CopiedFiles, is_built_in};

const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The files of a replica's host that `status` tells about.
pub(super) struct HostFiles {
    pub config_file: PathBuf,
    pub replica_dir: PathBuf,
    pub copied: CopiedFiles,
}

impl HostFiles {
    /// Reports them for as long as the replica runs.
    pub(super) async fn report(mut self, replicator: ActorSender<Event>) {
        loop {
            // A disk may hang.
            let Ok((details, files)) = spawn_blocking(move || (self.read(), self)).await else { return };
            self = files;
            for (name, value) in details {
                replicator.do_send(Event::HostDetail(name, value));
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    fn read(&mut self) -> Vec<(&'static str, Option<String>)> {
        let age = crate::mounts::backup_age(&self.replica_dir);
        let mut details = vec![(BACKUP_DETAIL, age.map(|age| age.as_secs().to_string()))];
        if !is_built_in(&self.config_file) {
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
        details
    }
}

//! Keeps the age of the newest backup current in `status`. Another process takes the backups, so the data directory is polled.

use std::path::PathBuf;
use std::time::Duration;

use plainsong_replica::replica::cluster::health::BACKUP_DETAIL;
use plainsong_replica::replica::events::Event;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::actors::envelope::ActorSender;

const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Reports the age of the newest backup of `dir` for as long as the replica runs.
pub(super) async fn report(dir: PathBuf, replicator: ActorSender<Event>) {
    loop {
        let dir = dir.clone();
        // A disk may hang.
        let Ok(age) = spawn_blocking(move || plainsong_storage::backup_age(&dir)).await else { return };
        replicator.do_send(Event::HostDetail(BACKUP_DETAIL, age.map(|age| age.as_secs().to_string())));
        sleep(POLL_INTERVAL).await;
    }
}

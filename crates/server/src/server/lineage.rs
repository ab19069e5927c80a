//! Stores the successions that a replica learns, and keeps one whose cluster is succeeded from starting.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use plainsong_consensus::ClusterId;
use plainsong_replica::replica::cluster::foreign::SUCCEEDS_DETAIL;
use plainsong_replica::replica::events::Event;
use plainsong_replica::session::HostSetup;
use plainsong_replica::wire::succession::Lineage;
use plainsong_storage::{LogReader, Reserve, StorageError, read_lineage, write_lineage};
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::ServerError;
use crate::actors::directory::Shared;
use crate::actors::envelope::ActorSender;
use crate::config::Config;

/// How often an empty replica that knows of a succession looks whether it has joined that cluster.
const JOINING_INTERVAL: Duration = Duration::from_millis(500);

/// A replica's lineage, and its copy in the data directory. It outlasts the restarts within one process.
pub(super) struct StoredLineage {
    dir: PathBuf,
    pub known: watch::Sender<Lineage>,
    stored: Mutex<Lineage>,
}

impl StoredLineage {
    pub fn read(dir: &Path) -> Result<Arc<Self>, ServerError> {
        let lineage = read_lineage(dir).map_err(ServerError::from_storage)?;
        Ok(Arc::new(Self { dir: dir.to_owned(), known: watch::Sender::new(lineage.clone()), stored: lineage.into() }))
    }

    /// Writes what is new. A failure is only logged, because the other replicas tell it again after a restart.
    pub fn store(&self) {
        let mut stored = self.stored.lock().unwrap_or_else(PoisonError::into_inner);
        let known = self.known.borrow().clone();
        if known == *stored {
            return;
        }
        let written = write_lineage(&self.dir, &known).or_else(|error| match error {
            StorageError::Full => Reserve::of(&self.dir).release().and_then(|()| write_lineage(&self.dir, &known)),
            error => Err(error),
        });
        match written {
            Ok(()) => *stored = known,
            Err(error) => log::error!("cannot record that a cluster was recovered: {error}"),
        }
    }

    /// Stores each change, and keeps `status` current, for as long as the replica runs.
    pub async fn keep_current(self: Arc<Self>, shared: Arc<Shared>, replicator: ActorSender<Event>) {
        let mut known = self.known.subscribe();
        loop {
            let lineage = known.borrow_and_update().clone();
            let cluster = shared.introduction().cluster;
            let own = cluster.and_then(|cluster| lineage.of(cluster));
            let predecessors = own.map(|own| Vec::from_iter(own.predecessors.iter().map(ClusterId::to_string)));
            replicator.do_send(Event::HostDetail(SUCCEEDS_DETAIL, predecessors.map(|ids| ids.join(" "))));
            tokio::select! {
                _ = known.changed() => {
                    let lineage = Arc::clone(&self);
                    // A disk may hang.
                    drop(spawn_blocking(move || lineage.store()));
                }
                () = sleep(JOINING_INTERVAL), if cluster.is_none() && !lineage.is_empty() => {}
            }
        }
    }

    /// Fails if the data of replica `id` is that of a succeeded cluster. It changes no file, and takes no lock.
    pub fn refuse_if_succeeded(&self, id: u16, config: &Config, setup: &HostSetup) -> Result<(), ServerError> {
        let known = self.known.borrow().clone();
        if known.is_empty() {
            return Ok(());
        }
        // The start deals with a log that is missing or damaged.
        let Ok(log) = LogReader::open(&self.dir) else { return Ok(()) };
        let Some(successor) = log.cluster().ok().flatten().and_then(|own| known.successor_of(own)) else {
            return Ok(());
        };
        let mut others = BTreeSet::from_iter(config.replicas.iter().map(|replica| replica.id));
        if let Some((_, membership)) = log.recovered().ok().and_then(|mut disk| disk.memberships.pop()) {
            others.extend(membership.voters.iter().map(|voter| voter.id.0));
            others.extend(membership.addresses.iter().map(|address| address.id.0));
        }
        others.remove(&id);
        let others = Vec::from_iter(others.iter().map(u16::to_string)).join(",");
        let lost = if others.is_empty() { others } else { format!(" --lost {others}") };
        Err(ServerError::Succeeded { id, successor, refill: setup.refill(id), lost })
    }
}

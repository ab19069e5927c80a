//! Replicas of a second cluster with the same name and secret. After `recover --force`, hosts that were named as lost can return with their
//! disks. They are refused here, but together they can be a majority of the old cluster, and serve. Pure: the time is an argument.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use plainsong_consensus::{ClusterId, ReplicaId};

use crate::session::messages::DetailStatus;

/// A replica of another cluster counts as gone after this time without a connection. A running one dials each peer every second.
const GONE_AFTER: Duration = Duration::from_secs(5);
/// The name of the `status` detail that shows a replica of another cluster. Its value is that cluster's id.
pub const FOREIGN_REPLICA_DETAIL: &str = "stranger";

#[derive(Debug, Default)]
pub(crate) struct ForeignReplicas(BTreeMap<ReplicaId, (ClusterId, Instant)>);

impl ForeignReplicas {
    pub fn record(&mut self, id: ReplicaId, cluster: ClusterId, now: Instant) {
        self.0.retain(|_, (_, at)| now < *at + GONE_AFTER);
        if self.0.insert(id, (cluster, now)).is_none() {
            log::error!(
                "replica {id} runs with the data of a second cluster, {cluster}. If it was named as lost to `recover`, stop it, and \
                 move its data aside: what clients send there never arrives here"
            );
        }
    }

    /// Forgets that `id` belonged to another cluster, because it has linked with this one.
    pub fn forget(&mut self, id: ReplicaId) {
        self.0.remove(&id);
    }

    pub fn details(&self, now: Instant) -> impl Iterator<Item = DetailStatus> {
        let present = self.0.iter().filter(move |(_, (_, at))| now < *at + GONE_AFTER);
        present.map(|(id, (cluster, _))| DetailStatus {
            id: id.0,
            what: FOREIGN_REPLICA_DETAIL,
            value: cluster.to_string().into(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_foreign_replica_is_reported_until_it_is_silent_or_a_member() {
        let mut foreign = ForeignReplicas::default();
        let now = Instant::now();
        for id in [2, 3] {
            foreign.record(ReplicaId(id), ClusterId(7), now);
        }
        foreign.forget(ReplicaId(2));
        assert_eq!(foreign.details(now).map(|detail| detail.id).collect::<Vec<_>>(), [3]);
        assert_eq!(foreign.details(now + GONE_AFTER).count(), 0);
    }
}

//! Replicas of a second cluster with the same name and secret, and members that may still have the data of one. Pure: the time is an
//! argument.
//!
//! A recovery stops the replicas of the cluster that it succeeds. A restore does not, and neither does one of two recoveries of the same
//! cluster stop the other. Those replicas are refused here, but together they can serve.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use plainsong_consensus::{ClusterId, Index, Mode, ReplicaId};

use crate::replica::context::Context;
use crate::session::messages::DetailStatus;

/// A replica of another cluster counts as gone after this time without a connection. A running one dials each peer every second.
const GONE_AFTER: Duration = Duration::from_secs(5);
/// The name of the `status` detail that shows a replica of another cluster. Its value is that cluster's id.
pub const FOREIGN_REPLICA_DETAIL: &str = "stranger";
/// The detail with the ids of the clusters that the answering replica's cluster succeeds, separated by spaces.
pub const SUCCEEDS_DETAIL: &str = "succeeds";
/// The detail that shows a member which was left behind. Its value is `recovery` or `restore`.
pub const LEFT_BEHIND_DETAIL: &str = "left_behind";

/// What has made a new cluster without a member that is still down, and so may have the data of the old one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LeftBehind {
    Recovery,
    /// A replica that has gone down while its new disk was filled looks the same.
    Restore,
}

impl LeftBehind {
    pub fn of(cx: &Context, id: ReplicaId) -> Option<Self> {
        if cx.cluster.is_up(id) || cx.cluster.voters.iter().any(|voter| voter.id == id) {
            return None;
        }
        let is_recovered = cx.cluster.host_details.get(SUCCEEDS_DETAIL).is_some_and(Option::is_some);
        let has_not_returned = match cx.node.mode() {
            Mode::Quorum => cx.node.log().membership()?.1.removed.iter().any(|former| former.id == id),
            // Every replica that is down loses its vote here, so this goes by what this process has heard of it.
            Mode::PrimaryBackup => {
                let reports = cx.cluster.all_reports(cx.node.applied());
                is_recovered && reports.iter().all(|report| report.id != id || report.applied == Index(0))
            }
        };
        has_not_returned.then_some(if is_recovered { Self::Recovery } else { Self::Restore })
    }

    pub fn details(cx: &Context) -> impl Iterator<Item = DetailStatus> {
        cx.cluster.addresses().keys().filter_map(|id| {
            let value = match Self::of(cx, *id)? {
                Self::Recovery => "recovery",
                Self::Restore => "restore",
            };
            Some(DetailStatus { id: id.0, what: LEFT_BEHIND_DETAIL, value: value.into() })
        })
    }
}

#[derive(Debug, Default)]
pub(crate) struct ForeignReplicas(BTreeMap<ReplicaId, (ClusterId, Instant)>);

impl ForeignReplicas {
    pub fn record(&mut self, id: ReplicaId, cluster: ClusterId, now: Instant) {
        self.0.retain(|_, (_, at)| now < *at + GONE_AFTER);
        if self.0.insert(id, (cluster, now)).is_none() {
            log::error!(
                "replica {id} runs with the data of a second cluster, {cluster}. Stop the replicas of one cluster, and \
                 move their data aside: what clients send there never arrives here"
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

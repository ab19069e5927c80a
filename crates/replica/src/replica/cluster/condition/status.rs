//! Builds the rows with which the `status` request describes the cluster.

use std::time::Instant;

use plainsong_consensus::{Address, Index, NodeRole};

use super::readiness::Readiness;
use super::view::Cluster;
use crate::session::messages::{ClusterStatus, DetailStatus, ListenerStatus, ReplicaStatus};
use crate::wire::ReplicaReport;

/// Returns the status of the cluster for a replica whose own applied index is `applied`.
pub fn status(cluster: &Cluster, applied: Index, now: Instant) -> ClusterStatus {
    let leader = cluster.reachable_leader();
    let mut readiness = Readiness::of(cluster, applied);
    // Without a leader, there are no heartbeats. A replica that has been silent for long then counts as down although its link is up,
    // because a process that hangs keeps its connections.
    if leader.is_none() {
        for report in &mut readiness.reports {
            report.up &= cluster.is_reachable(report.id, now);
        }
    }
    // Positions come with heartbeats, and no replica stores those of the others. So after a restart, 0 only says that none has come.
    let is_unheard = |report: &ReplicaReport| {
        report.applied == Index(0) && report.id != cluster.me.id && (!report.up || leader.is_none())
    };
    let row = |report: &ReplicaReport| ReplicaStatus {
        id: report.id.0,
        role: role(cluster, report),
        address: cluster.addresses().get(&report.id).map(|at| at.clients.clone()).unwrap_or_default(),
        up: report.up,
        applied: report.applied.0,
        lag: if is_unheard(report) { 0 } else { readiness.front.0 - report.applied.0 },
    };
    let mut replicas: Vec<ReplicaStatus> = readiness.reports.iter().map(row).collect();
    replicas.sort_by_key(|row| (Some(row.id) != leader.map(|id| id.0), row.id));
    ClusterStatus {
        replicas,
        listeners: cluster.addresses().values().flat_map(listeners).collect(),
        details: details(cluster, &readiness),
        this: cluster.me.id.0,
        leader: leader.map_or(0, |id| id.0),
        term: cluster.node_status.map_or(0, |status| status.term.0),
        spare: u16::try_from(readiness.spare()).unwrap_or(u16::MAX),
    }
}

/// Lists the replicas whose disks are full, low on space or slow, and those that lack files or entries.
fn details(cluster: &Cluster, readiness: &Readiness<'_>) -> Vec<DetailStatus> {
    let reports = &readiness.reports;
    let is_behind = |report: &&ReplicaReport| {
        cluster.reachable_leader().is_some() && report.up && readiness.is_behind(report.applied)
    };
    let full = reports.iter().filter(|report| report.full).map(|report| (report.id, "disk", "full"));
    let low = cluster.low_on_space().into_iter().filter(|id| !cluster.is_full(*id)).map(|id| (id, "disk", "low"));
    let slow = cluster.disks.slow.keys().map(|id| (*id, "disk", "slow"));
    let lacking = cluster.disks.lacking_files.iter().map(|id| (*id, "lacks", "files"));
    let behind = reports.iter().filter(is_behind).map(|report| (report.id, "lacks", "entries"));
    let all = full.chain(low).chain(slow).chain(lacking).chain(behind);
    let mut details: Vec<_> =
        all.map(|(id, what, value)| DetailStatus { id: id.0, what, value: value.into() }).collect();
    details.sort_by_key(|detail| detail.id);
    details
}

fn role(cluster: &Cluster, report: &ReplicaReport) -> &'static str {
    let is_candidate = cluster.node_status.is_some_and(|status| status.role == NodeRole::Candidate);
    if Some(report.id) == cluster.reachable_leader() {
        "leader"
    } else if report.id == cluster.me.id && is_candidate {
        "candidate"
    } else if report.votes {
        "follower"
    } else {
        "learner"
    }
}

/// The web and TLS ports of a replica.
fn listeners(at: &Address) -> impl Iterator<Item = ListenerStatus> {
    let kinds = [("web", &at.extra_addresses.web), ("tls", &at.extra_addresses.tls)];
    let id = at.id.0;
    kinds.into_iter().filter_map(move |(kind, address)| Some(ListenerStatus { id, kind, address: address.clone()? }))
}

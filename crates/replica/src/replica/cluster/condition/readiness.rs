//! Decides which replicas are fit to take over, and how many failures the cluster can survive.

use std::cmp::Reverse;

use plainsong_consensus::{Index, Mode, ReplicaId};

use super::view::Cluster;
use crate::wire::ReplicaReport;

/// A replica that lacks more than this many entries is catching up, and does not count towards the number of failures that the cluster can
/// survive. Under load, a healthy one lacks a few thousand.
pub const LAG_ENTRIES_MAX: u64 = 10_000;

/// An evaluation, at one moment, of which replicas are fit to lead and how many may fail.
#[derive(Debug)]
pub struct Readiness<'a> {
    cluster: &'a Cluster,
    pub(super) reports: Vec<ReplicaReport>,
    /// The highest applied index in the cluster.
    pub(super) front: Index,
}

impl<'a> Readiness<'a> {
    /// Evaluates the cluster for a replica whose own applied index is `applied`.
    pub fn of(cluster: &'a Cluster, applied: Index) -> Self {
        let reports = cluster.all_reports(applied);
        let front = reports.iter().map(|report| report.applied).max().unwrap_or_default();
        Self { cluster, reports, front }
    }

    /// Returns whether a replica that has applied the log up to `applied` is still catching up: it trails the most
    /// advanced replica by too many entries, or by too much time.
    pub fn is_behind(&self, applied: Index) -> bool {
        self.front.0.saturating_sub(applied.0) > LAG_ENTRIES_MAX
            || applied < self.front && self.cluster.lag.is_behind(applied)
    }

    /// Returns whether a replica is up, votes, has a working disk, and is not far behind.
    pub fn can_lead(&self, id: ReplicaId) -> bool {
        self.healthy().any(|report| report.id == id)
    }

    /// Returns the replica that should lead in place of this one. Of those that can, it prefers one that is not `avoided`, then one that
    /// reaches all others, and then the one that lacks the fewest entries.
    pub fn successor(&self, avoided: &[ReplicaId]) -> Option<ReplicaId> {
        let others = self.healthy().filter(|report| report.id != self.cluster.me.id);
        let fitness = |report: &&ReplicaReport| {
            let id = report.id;
            (!avoided.contains(&id), !self.cluster.has_broken_link(id), report.applied, Reverse(id))
        };
        others.max_by_key(fitness).map(|report| report.id)
    }

    /// Returns how many replicas may fail, one after the other, before writes are impossible.
    pub fn spare(&self) -> usize {
        self.spare_among(&self.ready())
    }

    /// Returns what [`Self::spare`] will be once the replicas that are in service have all entries and files.
    pub fn spare_after_catching_up(&self) -> usize {
        self.spare_among(&Vec::from_iter(self.in_service().map(|report| report.id)))
    }

    /// Returns whether there are more replicas than a write needs.
    pub fn can_have_spare(&self) -> bool {
        let cluster = self.cluster;
        let needed = if cluster.mode == Mode::Quorum { cluster.quorum_size(cluster.voting_ids().len()) } else { 1 };
        cluster.addresses().len() > needed
    }

    /// Returns the replicas that are down, cut off, or have a disk that is full or too slow.
    pub fn out_of_service(&self) -> Vec<ReplicaId> {
        self.cluster.addresses().keys().copied().filter(|id| self.in_service().all(|report| report.id != *id)).collect()
    }

    fn spare_among(&self, ready: &[ReplicaId]) -> usize {
        let cluster = self.cluster;
        match cluster.mode {
            Mode::Quorum => cluster.network.failures_survived(ready, cluster.quorum_size(cluster.voting_ids().len())),
            // One full disk stops all writes, until its replica crashes. So does a broken link, if the leader is at one of its ends.
            Mode::PrimaryBackup if cluster.are_too_many_full() || cluster.network.cuts().next().is_some() => 0,
            Mode::PrimaryBackup => ready.len().saturating_sub(1),
        }
    }

    /// Returns how many replicas may fail while the cluster keeps serving, and the replicas that are not fit to take over.
    pub fn margin(&self) -> (usize, Vec<ReplicaId>) {
        let ready = self.ready();
        (self.spare(), self.cluster.addresses().keys().copied().filter(|id| !ready.contains(id)).collect())
    }

    /// Returns the replicas that can keep the cluster serving at once if another one fails: they are healthy, and have all files.
    fn ready(&self) -> Vec<ReplicaId> {
        self.healthy().map(|report| report.id).filter(|id| !self.cluster.disks.lacking_files.contains(id)).collect()
    }

    /// Returns the replicas that are up, vote, have a working disk and are not far behind, whether they have all files or not.
    fn healthy(&self) -> impl Iterator<Item = &ReplicaReport> {
        self.in_service()
            .filter(|report| self.cluster.counts_towards_majority(report.id) && !self.is_behind(report.applied))
    }

    fn in_service(&self) -> impl Iterator<Item = &ReplicaReport> {
        self.reports
            .iter()
            .filter(|report| report.up && !report.full && self.cluster.disks.slow.get(&report.id) != Some(&true))
    }
}

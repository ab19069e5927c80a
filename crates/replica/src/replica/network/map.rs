//! What a replica knows about the links of the cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use plainsong_consensus::ReplicaId;

use crate::wire::LinkReport;

/// The round-trip times and the reachability between all replicas, as the [monitor](super::monitor) last saw them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LinkMap {
    /// The round-trip time of each working link of this replica.
    pub round_trips: BTreeMap<ReplicaId, Duration>,
    /// The current reports of this replica and of the others. A replica with a current report is alive.
    pub reports: BTreeMap<ReplicaId, LinkReport>,
}

impl LinkMap {
    /// The round-trip time to a peer, or zero if it is unknown.
    pub fn round_trip(&self, id: ReplicaId) -> Duration {
        self.round_trips.get(&id).copied().unwrap_or_default()
    }

    /// The round-trip time to the farthest peer.
    pub fn longest_round_trip(&self) -> Duration {
        self.round_trips.values().copied().max().unwrap_or_default()
    }

    /// Whether both replicas are alive, and each reports that it cannot reach the other.
    ///
    /// One report is not enough: a replica that has crashed, hangs or is starting is unreachable, too, but its link is not at fault.
    pub fn is_cut(&self, one: ReplicaId, other: ReplicaId) -> bool {
        let misses = |from, to| self.reports.get(&from).is_some_and(|report| report.misses(to));
        one != other && misses(one, other) && misses(other, one)
    }

    /// Returns the living replicas whose link to the replica `id` is broken, according to the reports of both ends.
    pub fn cut_off_from(&self, id: ReplicaId) -> impl Iterator<Item = ReplicaId> {
        self.reports.keys().copied().filter(move |other| self.is_cut(id, *other))
    }

    /// All broken links between living replicas, each with the lower id first.
    pub fn cuts(&self) -> impl Iterator<Item = (ReplicaId, ReplicaId)> {
        let of =
            move |low: ReplicaId| self.cut_off_from(low).filter(move |high| low < *high).map(move |high| (low, high));
        self.reports.keys().copied().flat_map(of)
    }

    /// The sum of a replica's round trips to these peers in milliseconds, or `None` unless it reports that it reaches them all.
    pub fn distance(&self, from: ReplicaId, peers: &[ReplicaId]) -> Option<u64> {
        let report = self.reports.get(&from)?;
        let mut others = peers.iter().filter(|peer| **peer != from);
        others.try_fold(0_u64, |sum, peer| Some(sum.saturating_add(report.round_trip_ms(*peer)?)))
    }

    /// Returns a leader other than `me` that a reachable peer reports, which may be that peer itself. Returns `None` if
    /// there is none.
    pub fn leader_of_peers(&self, me: ReplicaId) -> Option<ReplicaId> {
        let reachable = self.reports.values().filter(|report| self.round_trips.contains_key(&report.from));
        reachable.filter_map(|report| report.leader).find(|leader| *leader != me)
    }

    /// Returns how many of `replicas` may fail, whichever they are, while one of the rest can still reach `needed` of
    /// them, counting itself.
    pub fn failures_survived(&self, replicas: &[ReplicaId], needed: usize) -> usize {
        let reach = |id: &ReplicaId| replicas.iter().filter(|other| !self.is_cut(*id, **other)).count();
        let mut reaches: Vec<usize> = replicas.iter().map(reach).collect();
        reaches.sort_unstable_by(|a, b| b.cmp(a));
        // After n failures, one of the n + 1 best connected replicas is left, and it has lost at most n of those that it reaches.
        let survived = reaches.iter().enumerate().take_while(|(failures, reach)| **reach >= needed + failures);
        survived.count().saturating_sub(1)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::wire::PeerLink;

    /// The map of replica 1 in a cluster of living replicas with these broken links. A round trip takes 10 ms times the higher id.
    pub(crate) fn map_with_cuts(replicas: u16, cuts: &[(u16, u16)]) -> LinkMap {
        let report = |from: u16| {
            let link = |to: u16| PeerLink {
                peer: ReplicaId(to),
                is_up: !cuts.contains(&(from.min(to), from.max(to))),
                round_trip_ms: 10 * u64::from(from.max(to)),
            };
            let links = (1..=replicas).filter(|to| *to != from).map(link).collect();
            (ReplicaId(from), LinkReport { from: ReplicaId(from), leader: None, is_complete: true, links })
        };
        let reports: BTreeMap<_, _> = (1..=replicas).map(report).collect();
        let own = reports[&ReplicaId(1)].links.iter().filter(|link| link.is_up);
        let round_trips = own.map(|link| (link.peer, Duration::from_millis(link.round_trip_ms))).collect();
        LinkMap { round_trips, reports }
    }

    #[test]
    fn a_link_is_cut_only_if_both_ends_say_so() {
        let mut map = map_with_cuts(3, &[(2, 3)]);
        assert_eq!(map.cuts().collect::<Vec<_>>(), [(ReplicaId(2), ReplicaId(3))]);
        map.reports.remove(&ReplicaId(3));
        assert_eq!(map.cuts().count(), 0, "replica 3 may be down");
        assert!(!map.is_cut(ReplicaId(2), ReplicaId(3)) && !map.is_cut(ReplicaId(3), ReplicaId(2)));
    }

    #[test]
    fn broken_links_reduce_the_failures_that_are_survived() {
        let survived = |replicas: u16, cuts: &[(u16, u16)]| {
            let all: Vec<_> = (1..=replicas).map(ReplicaId).collect();
            map_with_cuts(replicas, cuts).failures_survived(&all, all.len() / 2 + 1)
        };
        assert_eq!([survived(1, &[]), survived(3, &[]), survived(5, &[])], [0, 1, 2]);
        assert_eq!(survived(3, &[(2, 3)]), 0, "without replica 1, the others are alone");
        assert_eq!(survived(5, &[(4, 5)]), 2, "one of the other three always reaches both");
        assert_eq!(survived(5, &[(3, 4), (3, 5), (4, 5)]), 1);
    }
}

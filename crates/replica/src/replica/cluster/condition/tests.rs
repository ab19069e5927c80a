//! Tests of what a replica reports about the cluster.

use std::time::{Duration, Instant};

use plainsong_consensus::{
    Address, Checkpoint, Incarnation, Index, Member, Mode, NodeRole, NodeStatus, ReplicaId, Term,
};

use super::*;
use crate::replica::network::lag::LAG_TIME_MAX;
use crate::replica::network::map::tests::map_with_cuts;
use crate::wire::ReplicaReport;

const PATIENCE: Duration = Duration::from_secs(1);

fn member(id: u16) -> Member {
    Member { id: ReplicaId(id), incarnation: Incarnation(7) }
}

fn node_status(leader: Option<u16>) -> NodeStatus {
    let role = if leader == Some(2) { NodeRole::Leader } else { NodeRole::Follower };
    NodeStatus { role, term: Term(4), leader: leader.map(ReplicaId) }
}

/// Replica 2 of three voters, which all live and are linked. `leader`: who leads.
fn cluster(leader: Option<u16>, now: Instant) -> Cluster {
    let at = |id| Address::new(ReplicaId(id), format!("127.0.0.1:500{id}"), format!("127.0.0.1:700{id}"));
    let addresses = (1..=3).map(|id| (ReplicaId(id), at(id))).collect();
    let mut cluster = Cluster::new(member(2), Mode::Quorum, addresses, PATIENCE, now);
    cluster.voters = vec![member(1), member(2), member(3)];
    cluster.link_up(member(1), now);
    cluster.link_up(member(3), now);
    cluster.links.set_living([1, 2, 3].map(ReplicaId).into());
    cluster.set_status(node_status(leader), now);
    cluster
}

#[test]
fn contact_needs_a_leader_and_a_link_to_it() {
    let now = Instant::now();
    let mut cluster = cluster(Some(1), now);
    assert_eq!((cluster.reachable_leader(), cluster.out_of_contact(now)), (Some(ReplicaId(1)), None));
    cluster.link_down(ReplicaId(1), now);
    cluster.set_status(node_status(None), now + PATIENCE);
    assert_eq!((cluster.reachable_leader(), cluster.out_of_contact(now + 2 * PATIENCE)), (None, Some(2 * PATIENCE)));
}

#[test]
fn nothing_is_sent_to_a_leader_of_the_term_before() {
    let cluster = cluster(Some(1), Instant::now());
    assert_eq!(cluster.destination(node_status(Some(1))), Some((Term(4), ReplicaId(1))));
    let voted = NodeStatus { term: Term(5), ..node_status(None) };
    assert_eq!(cluster.destination(voted), None, "the node knows of no leader in term 5 yet");
}

#[test]
fn without_a_leader_replicas_that_hang_do_not_count() {
    let now = Instant::now();
    let mut cluster = cluster(None, now);
    assert!(cluster.is_majority_reachable(now + PATIENCE) && super::status(&cluster, Index(1), now).spare == 1);
    let later = now + 2 * PATIENCE;
    assert!(!cluster.is_majority_reachable(later), "both are linked, but silent");
    cluster.links.record_line(ReplicaId(3), later);
    let status = super::status(&cluster, Index(1), later);
    let up: Vec<_> = status.replicas.iter().map(|r| (r.id, r.up)).collect();
    assert_eq!((up, status.spare), (vec![(1, false), (2, true), (3, true)], 0));
    assert!(cluster.is_majority_reachable(later));
}

/// Replica 3 is wiped, and links as a new member before its old incarnation is removed. Counting it as a live voter would overstate the
/// failures that the cluster survives.
#[test]
fn a_wiped_replica_no_longer_counts_as_a_voter() {
    let now = Instant::now();
    let mut cluster = cluster(Some(2), now);
    let third = |cluster: &Cluster| {
        let status = super::status(cluster, Index(1), now);
        assert_eq!(Readiness::of(cluster, Index(1)).margin().0, usize::from(status.spare));
        (status.replicas.last().map(|row| row.role), Readiness::of(cluster, Index(1)).margin())
    };
    assert_eq!(third(&cluster), (Some("follower"), (1, vec![])));
    cluster.link_down(ReplicaId(3), now);
    assert_eq!(third(&cluster).1, (0, vec![ReplicaId(3)]), "it may answer heartbeats before it is linked");
    cluster.link_up(Member { incarnation: Incarnation(8), ..member(3) }, now);
    assert_eq!(third(&cluster), (Some("learner"), (0, vec![ReplicaId(3)])));
}

#[test]
fn writes_are_refused_when_full_disks_leave_no_majority() {
    let now = Instant::now();
    let mut cluster = cluster(Some(1), now);
    let mut reports = cluster.all_reports(Index(1));
    let mut tell = |cluster: &mut Cluster, full: [bool; 2], up: bool| {
        reports[0].full = full[0];
        reports[2].full = full[1];
        reports[2].up = up;
        cluster.record_reports(reports.clone());
        cluster.disk_full_refusal().is_some()
    };
    assert!(!tell(&mut cluster, [false, true], true), "two of three have room");
    assert!(tell(&mut cluster, [true, true], true));
    assert!(!tell(&mut cluster, [false, true], false), "who is down is not full");
    assert!(tell(&mut cluster, [true, false], false), "one has room, and one is needed more that is down");
    cluster.set_status(node_status(None), now);
    assert_eq!(cluster.disk_full_refusal(), None, "nobody knows any more");
    cluster.disks.is_full = true;
    assert!(cluster.disk_full_refusal().is_some());
}

/// `status` must not promise that the cluster survives a failure after which nothing can be stored.
#[test]
fn a_replica_that_is_full_or_far_behind_is_not_a_spare() {
    let now = Instant::now();
    let applied = Index(LAG_ENTRIES_MAX + 5);
    let mut cluster = cluster(Some(2), now);
    let mut tell = |third: ReplicaReport| {
        cluster.record_reports(vec![ReplicaReport { id: ReplicaId(1), ..third }]);
        cluster.record_reports(vec![third]);
        let (spare, missing) = Readiness::of(&cluster, applied).margin();
        assert_eq!(usize::from(super::status(&cluster, applied, now).spare), spare);
        (spare, missing.len(), Readiness::of(&cluster, applied).successor(&[]))
    };
    let well = ReplicaReport {
        id: ReplicaId(3),
        up: true,
        votes: true,
        full: false,
        applied,
        checkpoint: Checkpoint::default(),
    };
    assert_eq!(tell(well), (1, 0, Some(ReplicaId(1))));
    assert_eq!(tell(ReplicaReport { full: true, ..well }), (0, 2, None));
    assert_eq!(tell(ReplicaReport { applied: Index(5), ..well }), (1, 0, Some(ReplicaId(1))), "near enough");
    assert_eq!(tell(ReplicaReport { applied: Index(4), ..well }), (0, 2, None));
}

#[test]
fn a_linked_replica_that_stops_answering_counts_as_silent() {
    let now = Instant::now();
    let mut cluster = cluster(Some(2), now);
    let silent = |cluster: &Cluster| [1, 3].map(|id| cluster.is_silent(ReplicaId(id)));
    assert_eq!(silent(&cluster), [false, false]);
    cluster.links.set_living([1, 2].map(ReplicaId).into());
    assert_eq!(silent(&cluster), [false, true]);
    cluster.links.set_living([1, 2, 3].map(ReplicaId).into());
    assert_eq!(silent(&cluster), [false, false], "it goes on");
    cluster.links.set_living([2].map(ReplicaId).into());
    cluster.link_up(member(1), now);
    assert_eq!(silent(&cluster), [false, true], "a new link is a new beginning");
}

#[test]
fn a_follower_prints_what_the_leader_reports() {
    let now = Instant::now();
    let mut cluster = cluster(Some(1), now);
    let report = |(id, up, applied)| {
        let id = ReplicaId(id);
        let applied = Index(applied);
        ReplicaReport { id, up, votes: true, full: false, applied, checkpoint: Checkpoint::default() }
    };
    cluster.record_reports([(1, true, 40), (2, true, 30), (3, false, 10)].map(report).into());
    let status = super::status(&cluster, Index(38), now);
    let rows: Vec<_> = status.replicas.iter().map(|r| (r.id, r.role, r.up, r.applied, r.lag)).collect();
    assert_eq!(rows, [(1, "leader", true, 40, 0), (2, "follower", true, 38, 2), (3, "follower", false, 10, 30)]);
    assert_eq!((status.this, status.leader, status.term, status.spare), (2, 1, 4, 0));
}

#[test]
fn a_replica_that_was_not_heard_since_a_restart_has_no_lag_but_one_with_a_new_disk_has() {
    let now = Instant::now();
    let lags =
        |cluster: &Cluster| Vec::from_iter(super::status(cluster, Index(40), now).replicas.iter().map(|row| row.lag));
    assert_eq!(lags(&cluster(None, now)), [0, 0, 0]);
    for (is_up, lag) in [(false, 0), (true, 40)] {
        let mut cluster = cluster(Some(1), now);
        let mut reports = cluster.all_reports(Index(40));
        reports[0].applied = Index(40);
        reports[2].up = is_up;
        cluster.record_reports(reports);
        assert_eq!(lags(&cluster), [0, 0, lag]);
    }
    let mut cluster = cluster(Some(1), now);
    let mut reports = cluster.all_reports(Index(0));
    reports[0].applied = Index(40);
    cluster.record_reports(reports);
    cluster.set_status(node_status(None), now);
    assert_eq!(super::status(&cluster, Index(0), now).replicas[1].lag, 40, "it knows its own position");
}

#[test]
fn a_replica_that_lacks_a_few_old_entries_is_not_a_spare() {
    let now = Instant::now();
    let front = Index(2_000);
    let mut cluster = cluster(Some(2), now);
    let mut status_after = |third: u64| {
        let mut reports = cluster.all_reports(front);
        reports[0].applied = front;
        reports[2].applied = Index(third);
        cluster.record_reports(reports);
        cluster.track_lag(front, LAG_TIME_MAX, now);
        let status = super::status(&cluster, front, now);
        (status.spare, status.details.iter().any(|detail| (detail.id, &*detail.value) == (3, "entries")))
    };
    assert_eq!(status_after(1_990), (0, true));
    assert_eq!(status_after(2_000), (1, false));
}

#[test]
fn a_broken_link_between_the_followers_leaves_no_spare() {
    let now = Instant::now();
    let mut cluster = cluster(Some(2), now);
    cluster.network = map_with_cuts(3, &[(1, 3)]);
    assert_eq!(super::status(&cluster, Index(1), now).spare, 0);
}

//! The condition of the cluster as this replica knows it: for `status`, and to refuse writes that have no
//! room. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::consensus::{
    Address, Checkpoint, Incarnation, Index, Member, Mode, NodeRole, NodeStatus, ReplicaId, Term, majority as quorum,
};
use crate::machine::audit::{Audit, Comparison};
use crate::session::messages::{ClusterStatus, DetailStatus, DoorStatus, ReplicaStatus};
use crate::wire::PeerNews;

/// A replica that lacks this many entries is catching up, and would not carry the next failure. Under load, a healthy one
/// lacks a few thousand.
pub const LAG_ENTRIES_MAX: u64 = 10_000;

#[derive(Debug)]
pub struct Cluster {
    me: Member,
    mode: Mode,
    addresses: BTreeMap<ReplicaId, Address>,
    status: Option<NodeStatus>,
    pub voters: Vec<Member>,
    links: BTreeMap<ReplicaId, HeardPeer>,
    /// The replicas that answer heartbeats, according to this replica's own Heartbeat.
    living: BTreeSet<ReplicaId>,
    /// The news that the leader spread last (on a follower), or that the followers reported (on the leader).
    news: BTreeMap<ReplicaId, PeerNews>,
    /// Since when there is no leader to send requests to.
    contact_lost: Option<Instant>,
    /// This run has had a leader to send requests to.
    pub was_in_contact: bool,
    /// This replica's disk is full.
    pub disk_is_full: bool,
    /// The replicas whose disks are slow, and whether each steps aside.
    pub slow_disks: BTreeMap<ReplicaId, bool>,
    /// `avoid_as_leader`.
    pub avoided: Vec<ReplicaId>,
    /// Replicas that lack files of messages.
    lacking_files: BTreeSet<ReplicaId>,
    audit: Audit,
    /// Without a leader, every replica asks the others for votes more often than this. One that is silent for longer is
    /// not in reach.
    pub patience: Duration,
}

#[derive(Debug)]
struct HeardPeer {
    incarnation: Incarnation,
    heard: Instant,
    /// The replica has answered heartbeats, and no longer does.
    is_silent: bool,
}

impl Cluster {
    /// For a replica that has just started, and has no contact to others.
    pub fn new(
        me: Member,
        mode: Mode,
        addresses: BTreeMap<ReplicaId, Address>,
        patience: Duration,
        now: Instant,
    ) -> Self {
        Self {
            me,
            mode,
            addresses,
            status: None,
            voters: Vec::new(),
            links: BTreeMap::new(),
            living: BTreeSet::new(),
            news: BTreeMap::new(),
            contact_lost: Some(now),
            was_in_contact: false,
            disk_is_full: false,
            slow_disks: BTreeMap::new(),
            avoided: Vec::new(),
            lacking_files: BTreeSet::new(),
            audit: Audit::new(me.id),
            patience,
        }
    }

    /// The number of voters that a write needs. In a view it needs all that are not proven dead.
    pub fn needed(&self, voters: usize) -> usize {
        match self.mode {
            Mode::Quorum => quorum::majority(voters),
            Mode::PrimaryBackup => voters,
        }
    }

    /// The number of replicas that may fail, one after the other, before writes are impossible. `carrying`: the replicas that
    /// carry a failure.
    fn spare(&self, carrying: usize) -> usize {
        let needed = match self.mode {
            Mode::Quorum => quorum::majority(self.voting_ids().len()),
            // One full disk stops all writes, until its replica crashes.
            Mode::PrimaryBackup if self.are_too_many_full() => return 0,
            Mode::PrimaryBackup => 1,
        };
        carrying.saturating_sub(needed)
    }

    /// The replicas with which the cluster serves at once if another one fails: they are up, vote, have a working disk and all files,
    /// and are not far behind.
    fn carrying<'a>(&self, spread: &'a [PeerNews]) -> impl Iterator<Item = &'a PeerNews> {
        self.able(spread).filter(|news| !self.lacking_files.contains(&news.id))
    }

    /// The same, whether they have all files or not.
    fn able<'a>(&self, spread: &'a [PeerNews]) -> impl Iterator<Item = &'a PeerNews> {
        let front = front(spread);
        let is_near = move |news: &PeerNews| front.0 - news.applied.0 <= LAG_ENTRIES_MAX;
        let has_disk = |news: &PeerNews| !news.full && self.slow_disks.get(&news.id) != Some(&true);
        spread.iter().filter(move |news| news.up && self.counts(news.id) && has_disk(news) && is_near(news))
    }

    /// This replica's disk is slow, and the others do without it.
    pub fn steps_aside(&self) -> bool {
        self.slow_disks.get(&self.me.id) == Some(&true)
    }

    /// The voters that answer and have space, and the number of all.
    pub fn storing_voters(&self, now: Instant) -> (Vec<ReplicaId>, usize) {
        let voters = self.voting_ids();
        let is_linked = |id| id == self.me.id || self.links.contains_key(&id);
        let answers =
            |id| if self.contact().is_some() { self.is_up(id) && is_linked(id) } else { self.is_in_reach(id, now) };
        (
            voters.iter().copied().filter(|id| answers(*id) && self.counts(*id) && !self.is_full(*id)).collect(),
            voters.len(),
        )
    }

    pub fn set_status(&mut self, status: NodeStatus, now: Instant) {
        self.status = Some(status);
        self.contact_changed(now);
    }

    /// Sets the newest known addresses. Replicas without an address are no longer shown.
    pub fn set_addresses(&mut self, addresses: BTreeMap<ReplicaId, Address>) {
        self.news.retain(|id, _| addresses.contains_key(id));
        self.addresses = addresses;
    }

    pub fn link_up(&mut self, peer: Member, now: Instant) {
        self.links.insert(peer.id, HeardPeer { incarnation: peer.incarnation, heard: now, is_silent: false });
        self.contact_changed(now);
    }

    /// A replica lacks files, or no longer does.
    pub fn lacks_files(&mut self, id: ReplicaId, lacks: bool) {
        if lacks {
            self.lacking_files.insert(id);
        } else {
            self.lacking_files.remove(&id);
        }
    }

    pub fn link_down(&mut self, id: ReplicaId, now: Instant) {
        self.links.remove(&id);
        self.lacking_files.remove(&id);
        self.contact_changed(now);
    }

    pub fn linked(&self) -> Vec<ReplicaId> {
        self.links.keys().copied().collect()
    }

    pub fn heard(&mut self, id: ReplicaId, now: Instant) {
        if let Some(link) = self.links.get_mut(&id) {
            link.heard = now;
        }
    }

    /// Sets the replicas that answer heartbeats. A replica that has just linked may not have been asked yet.
    pub fn set_living(&mut self, living: BTreeSet<ReplicaId>) {
        for (id, link) in &mut self.links {
            link.is_silent = !living.contains(id) && (link.is_silent || self.living.contains(id));
        }
        self.living = living;
    }

    /// Handles news from a heartbeat or its answer. Returns the comparisons of the states.
    pub fn news(&mut self, news: Vec<PeerNews>) -> Vec<Comparison> {
        let voters = self.voting_ids();
        let others = news.iter().filter(|one| one.id != self.me.id);
        let comparisons = others.map(|one| self.audit.note(one.id, one.checkpoint, &voters)).collect();
        // A joining replica reports before this one knows its address. It is shown without an address as long as the
        // leader spreads news of it. A report is about one replica, and says nothing about others.
        if news.len() > 1 {
            self.news.retain(|id, _| self.addresses.contains_key(id) || news.iter().any(|one| one.id == *id));
        }
        self.news.extend(news.into_iter().map(|one| (one.id, one)));
        comparisons
    }

    /// This replica's own state has reached a checkpoint.
    pub fn checkpoint(&mut self, checkpoint: Checkpoint) -> Comparison {
        self.audit.note(self.me.id, checkpoint, &self.voting_ids())
    }

    /// The leader for requests: this replica itself, or one with a link.
    pub fn contact(&self) -> Option<ReplicaId> {
        let leader = self.status?.leader?;
        (leader == self.me.id || self.links.contains_key(&leader)).then_some(leader)
    }

    /// The leader for requests, and its term, if the node still follows that leader `now`. This table learns of a change
    /// only from the outputs of a turn, but requests are sent before them:
    ///   1. Replica 1 leads term 4. A vote moves this node to term 5, in which it knows no leader yet.
    ///   2. According to this table, 1 still leads. Waiting requests would be sent to it, for term 5, and ignored.
    ///   3. 1 is elected in term 5. It counts as the leader that has got everything, and nothing is sent again.
    pub fn destination(&self, now: NodeStatus) -> Option<(Term, ReplicaId)> {
        self.contact().filter(|leader| now.leader == Some(*leader)).map(|leader| (now.term, leader))
    }

    /// How long there has been no leader to send requests to.
    pub fn out_of_contact(&self, now: Instant) -> Option<Duration> {
        self.contact_lost.map(|since| now.duration_since(since))
    }

    fn contact_changed(&mut self, now: Instant) {
        let is_in_contact = self.contact().is_some();
        self.was_in_contact |= is_in_contact;
        self.contact_lost = if is_in_contact { None } else { self.contact_lost.or(Some(now)) };
    }

    /// Why writes are refused, if disks are full: this replica's disk, or too many of those that are up. The reports of
    /// others are valid as long as a leader spreads them.
    pub fn no_room(&self) -> Option<&'static str> {
        if self.disk_is_full {
            return Some("the disk of this replica is full; nothing was done");
        }
        self.are_too_many_full().then_some("too many disks are full; nothing was done")
    }

    /// Whether nothing new can be committed, because of full disks alone.
    pub fn are_too_many_full(&self) -> bool {
        // Every write asks this.
        if !self.disk_is_full && !self.news.values().any(|news| news.full) || self.contact().is_none() {
            return false;
        }
        let voting = self.voting_ids();
        let up: Vec<_> = voting.iter().filter(|id| self.is_up(**id)).collect();
        let full = up.iter().filter(|id| self.is_full(***id)).count();
        let needed = self.needed(voting.len());
        up.len() >= needed && up.len() - full < needed
    }

    /// The replica that should lead in place of this one: it has space, is not avoided if possible, and lacks the least.
    pub fn successor(&self, applied: Index) -> Option<ReplicaId> {
        let spread = self.spread(applied);
        let others = self.able(&spread).filter(|news| news.id != self.me.id);
        let fitness = |news: &&PeerNews| (!self.avoided.contains(&news.id), news.applied, std::cmp::Reverse(news.id));
        others.max_by_key(fitness).map(|news| news.id)
    }

    /// Whether a replica is up, votes, has a working disk, and is not far behind.
    pub fn can_lead(&self, id: ReplicaId, applied: Index) -> bool {
        self.able(&self.spread(applied)).any(|news| news.id == id)
    }

    fn is_full(&self, id: ReplicaId) -> bool {
        if id == self.me.id { self.disk_is_full } else { self.news.get(&id).is_some_and(|news| news.full) }
    }

    pub fn is_alone(&self) -> bool {
        self.voting_ids().iter().all(|id| *id == self.me.id)
    }

    /// Whether a majority of the voters has sent something lately.
    pub fn majority_in_reach(&self, now: Instant) -> bool {
        let ids = self.voting_ids();
        ids.iter().filter(|id| self.is_in_reach(**id, now)).count() >= self.needed(ids.len())
    }

    fn is_in_reach(&self, id: ReplicaId, now: Instant) -> bool {
        let spoke = |link: &HeardPeer| now.duration_since(link.heard) <= self.patience;
        id == self.me.id || self.links.get(&id).is_some_and(spoke)
    }

    /// The voters; before the founding, all of the address book.
    fn voting_ids(&self) -> Vec<ReplicaId> {
        if self.voters.is_empty() {
            self.addresses.keys().copied().collect()
        } else {
            self.voters.iter().map(|m| m.id).collect()
        }
    }

    /// Whether a replica hangs, as far as this one knows. A leader sees it from heartbeats, others learn it from the
    /// leader.
    pub fn is_silent(&self, id: ReplicaId) -> bool {
        match self.contact() {
            Some(leader) if leader != self.me.id => self.news.get(&id).is_some_and(|news| !news.up),
            _ => self.links.get(&id).is_some_and(|link| link.is_silent),
        }
    }

    /// Whether a replica votes with its present incarnation. A wiped one does not vote as its predecessor, even before
    /// that is removed.
    fn votes(&self, id: ReplicaId) -> bool {
        let link = self.links.get(&id).map(|link| link.incarnation);
        let now = if id == self.me.id { Some(self.me.incarnation) } else { link };
        self.voters.iter().any(|voter| voter.id == id && now.is_none_or(|now| now == voter.incarnation))
    }

    fn is_up(&self, id: ReplicaId) -> bool {
        let follows = self.contact().is_some_and(|leader| leader != self.me.id);
        match self.news.get(&id) {
            _ if id == self.me.id => true,
            // A follower repeats what the leader spread.
            Some(news) if follows => news.up,
            // Without a link, it may have a blank disk, and the news may be about its former disk.
            _ => self.living.contains(&id) && self.links.contains_key(&id),
        }
    }

    /// The news that the leader spreads with its heartbeats.
    pub fn spread(&self, applied: Index) -> Vec<PeerNews> {
        let joining = self.news.keys().filter(|id| self.is_up(**id));
        let ids: BTreeSet<ReplicaId> = self.addresses.keys().chain(joining).copied().collect();
        ids.into_iter().map(|id| self.news_of(id, applied)).collect()
    }

    /// The report of a follower with its answer to a heartbeat.
    pub fn report(&self, applied: Index) -> PeerNews {
        self.news_of(self.me.id, applied)
    }

    /// `applied`: by this replica itself.
    fn news_of(&self, id: ReplicaId, applied: Index) -> PeerNews {
        PeerNews {
            id,
            up: self.is_up(id),
            votes: self.votes(id),
            full: self.is_full(id),
            applied: if id == self.me.id { applied } else { self.news.get(&id).map_or(Index(0), |n| n.applied) },
            checkpoint: self.audit.newest(id),
        }
    }

    /// The content of `status`. Without a leader, there are no heartbeats. Then a replica that has been silent for long
    /// counts as down, although its link is up (a process that hangs keeps its connections).
    pub fn status(&self, applied: Index, now: Instant) -> ClusterStatus {
        let leader = self.contact();
        let mut spread = self.spread(applied);
        if leader.is_none() {
            spread.iter_mut().for_each(|news| news.up &= self.is_in_reach(news.id, now));
        }
        let front = front(&spread);
        let mut replicas: Vec<ReplicaStatus> = spread
            .iter()
            .map(|news| ReplicaStatus {
                id: news.id.0,
                role: self.role(news, leader),
                address: self.addresses.get(&news.id).map(|at| at.clients.clone()).unwrap_or_default(),
                up: news.up,
                applied: news.applied.0,
                lag: front.0 - news.applied.0,
            })
            .collect();
        replicas.sort_by_key(|r| (Some(r.id) != leader.map(|l| l.0), r.id));
        let carrying = self.carrying(&spread).count();
        let full = spread.iter().filter(|news| news.full).map(|news| (news.id, "disk", "full"));
        let slow = self.slow_disks.keys().map(|id| (*id, "disk", "slow"));
        let lacking = self.lacking_files.iter().map(|id| (*id, "lacks", "files"));
        let mut details: Vec<_> = full
            .chain(slow)
            .chain(lacking)
            .map(|(id, what, value)| DetailStatus { id: id.0, what, value: value.into() })
            .collect();
        details.sort_by_key(|detail| detail.id);
        ClusterStatus {
            replicas,
            doors: self.addresses.values().flat_map(doors).collect(),
            details,
            this: self.me.id.0,
            leader: leader.map_or(0, |l| l.0),
            term: self.status.map_or(0, |s| s.term.0),
            spare: u16::try_from(self.spare(carrying)).unwrap_or(u16::MAX),
        }
    }

    /// On the leader: how many replicas may fail while the cluster serves, and which replicas would not carry a failure.
    pub fn margin(&self, applied: Index) -> (usize, Vec<ReplicaId>) {
        let spread = self.spread(applied);
        let carrying: BTreeSet<_> = self.carrying(&spread).map(|news| news.id).collect();
        (self.spare(carrying.len()), self.addresses.keys().copied().filter(|id| !carrying.contains(id)).collect())
    }

    /// Whether a replica counts for a majority. Before the founding, all of the address book do.
    fn counts(&self, id: ReplicaId) -> bool {
        if self.voters.is_empty() { self.addresses.contains_key(&id) } else { self.votes(id) }
    }

    fn role(&self, news: &PeerNews, leader: Option<ReplicaId>) -> &'static str {
        let candidate = self.status.is_some_and(|s| s.role == NodeRole::Candidate);
        if Some(news.id) == leader {
            "leader"
        } else if news.id == self.me.id && candidate {
            "candidate"
        } else if news.votes {
            "follower"
        } else {
            "learner"
        }
    }
}

fn front(spread: &[PeerNews]) -> Index {
    spread.iter().map(|news| news.applied).max().unwrap_or_default()
}

/// The web and TLS ports of a replica.
fn doors(at: &Address) -> impl Iterator<Item = DoorStatus> {
    let kinds = [("web", &at.doors.web), ("tls", &at.doors.tls)];
    let id = at.id.0;
    kinds.into_iter().filter_map(move |(kind, address)| Some(DoorStatus { id, kind, address: address.clone()? }))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PATIENCE: Duration = Duration::from_secs(1);

    fn member(id: u16) -> Member {
        Member { id: ReplicaId(id), incarnation: Incarnation(7) }
    }

    fn status(leader: Option<u16>) -> NodeStatus {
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
        cluster.set_living([1, 2, 3].map(ReplicaId).into());
        cluster.set_status(status(leader), now);
        cluster
    }

    #[test]
    fn contact_needs_a_leader_and_a_link_to_it() {
        let now = Instant::now();
        let mut cluster = cluster(Some(1), now);
        assert_eq!((cluster.contact(), cluster.out_of_contact(now)), (Some(ReplicaId(1)), None));
        cluster.link_down(ReplicaId(1), now);
        cluster.set_status(status(None), now + PATIENCE);
        assert_eq!((cluster.contact(), cluster.out_of_contact(now + 2 * PATIENCE)), (None, Some(2 * PATIENCE)));
    }

    #[test]
    fn nothing_is_sent_to_a_leader_of_the_term_before() {
        let cluster = cluster(Some(1), Instant::now());
        assert_eq!(cluster.destination(status(Some(1))), Some((Term(4), ReplicaId(1))));
        let voted = NodeStatus { term: Term(5), ..status(None) };
        assert_eq!(cluster.destination(voted), None, "the node knows of no leader in term 5 yet");
    }

    #[test]
    fn without_a_leader_replicas_that_hang_do_not_count() {
        let now = Instant::now();
        let mut cluster = cluster(None, now);
        assert!(cluster.majority_in_reach(now + PATIENCE) && cluster.status(Index(1), now).spare == 1);
        let later = now + 2 * PATIENCE;
        assert!(!cluster.majority_in_reach(later), "both are linked, but silent");
        cluster.heard(ReplicaId(3), later);
        let status = cluster.status(Index(1), later);
        let up: Vec<_> = status.replicas.iter().map(|r| (r.id, r.up)).collect();
        assert_eq!((up, status.spare), (vec![(1, false), (2, true), (3, true)], 0));
        assert!(cluster.majority_in_reach(later));
    }

    /// Replica 3 votes, is emptied, and is linked again as a new member, before its old self is removed: to call it a
    /// voter that is up would promise a failure too many.
    #[test]
    fn a_wiped_replica_is_not_counted_for_what_it_was() {
        let now = Instant::now();
        let mut cluster = cluster(Some(2), now);
        let third = |cluster: &Cluster| {
            let status = cluster.status(Index(1), now);
            assert_eq!(cluster.margin(Index(1)).0, usize::from(status.spare));
            (status.replicas.last().map(|row| row.role), cluster.margin(Index(1)))
        };
        assert_eq!(third(&cluster), (Some("follower"), (1, vec![])));
        cluster.link_down(ReplicaId(3), now);
        assert_eq!(third(&cluster).1, (0, vec![ReplicaId(3)]), "it may answer heartbeats before it is linked");
        cluster.link_up(Member { incarnation: Incarnation(8), ..member(3) }, now);
        assert_eq!(third(&cluster), (Some("learner"), (0, vec![ReplicaId(3)])));
    }

    #[test]
    fn there_is_no_room_when_the_full_disks_leave_no_majority() {
        let now = Instant::now();
        let mut cluster = cluster(Some(1), now);
        let mut spread = cluster.spread(Index(1));
        let mut tell = |cluster: &mut Cluster, full: [bool; 2], up: bool| {
            (spread[0].full, spread[2].full, spread[2].up) = (full[0], full[1], up);
            cluster.news(spread.clone());
            cluster.no_room().is_some()
        };
        assert!(!tell(&mut cluster, [false, true], true), "two of three have room");
        assert!(tell(&mut cluster, [true, true], true));
        assert!(!tell(&mut cluster, [false, true], false), "who is down is not full");
        assert!(tell(&mut cluster, [true, false], false), "one has room, and one is needed more that is down");
        cluster.set_status(status(None), now);
        assert_eq!(cluster.no_room(), None, "nobody knows any more");
        cluster.disk_is_full = true;
        assert!(cluster.no_room().is_some());
    }

    /// `status` must not promise that the cluster survives a failure after which nothing can be stored.
    #[test]
    fn a_replica_that_is_full_or_far_behind_carries_no_failure() {
        let now = Instant::now();
        let applied = Index(LAG_ENTRIES_MAX + 5);
        let mut cluster = cluster(Some(2), now);
        let mut tell = |third: PeerNews| {
            cluster.news(vec![PeerNews { id: ReplicaId(1), ..third }]);
            cluster.news(vec![third]);
            let (spare, missing) = cluster.margin(applied);
            assert_eq!(usize::from(cluster.status(applied, now).spare), spare);
            (spare, missing.len(), cluster.successor(applied))
        };
        let well = PeerNews {
            id: ReplicaId(3),
            up: true,
            votes: true,
            full: false,
            applied,
            checkpoint: Checkpoint::default(),
        };
        assert_eq!(tell(well), (1, 0, Some(ReplicaId(1))));
        assert_eq!(tell(PeerNews { full: true, ..well }), (0, 2, None));
        assert_eq!(tell(PeerNews { applied: Index(5), ..well }), (1, 0, Some(ReplicaId(1))), "near enough");
        assert_eq!(tell(PeerNews { applied: Index(4), ..well }), (0, 2, None));
    }

    #[test]
    fn who_is_linked_and_answers_no_more_is_silent_until_it_answers() {
        let now = Instant::now();
        let mut cluster = cluster(Some(2), now);
        let silent = |cluster: &Cluster| [1, 3].map(|id| cluster.is_silent(ReplicaId(id)));
        assert_eq!(silent(&cluster), [false, false]);
        cluster.set_living([1, 2].map(ReplicaId).into());
        assert_eq!(silent(&cluster), [false, true]);
        cluster.set_living([1, 2, 3].map(ReplicaId).into());
        assert_eq!(silent(&cluster), [false, false], "it goes on");
        cluster.set_living([2].map(ReplicaId).into());
        cluster.link_up(member(1), now);
        assert_eq!(silent(&cluster), [false, true], "a new link is a new beginning");
    }

    #[test]
    fn a_follower_prints_what_the_leader_spread() {
        let now = Instant::now();
        let mut cluster = cluster(Some(1), now);
        let news = |(id, up, applied)| {
            let (id, applied) = (ReplicaId(id), Index(applied));
            PeerNews { id, up, votes: true, full: false, applied, checkpoint: Checkpoint::default() }
        };
        cluster.news([(1, true, 40), (2, true, 30), (3, false, 10)].map(news).into());
        let status = cluster.status(Index(38), now);
        let rows: Vec<_> = status.replicas.iter().map(|r| (r.id, r.role, r.up, r.applied, r.lag)).collect();
        assert_eq!(rows, [(1, "leader", true, 40, 0), (2, "follower", true, 38, 2), (3, "follower", false, 10, 30)]);
        assert_eq!((status.this, status.leader, status.term, status.spare), (2, 1, 4, 0));
    }
}

//! Collects what this replica knows about the members: who leads, who is up, and what each has reported.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use plainsong_consensus::{Address, Checkpoint, Index, Member, Mode, NodeStatus, ReplicaId, Term, majority as quorum};

use super::links::PeerLinks;
use crate::machine::audit::{Comparison, DigestAudit};
use crate::replica::network::lag::LagTracker;
use crate::replica::network::map::LinkMap;
use crate::wire::ReplicaReport;

/// A leader that has sent nothing for this long hangs, because it sends its clock every second.
const LEADER_SILENCE_MAX: Duration = Duration::from_secs(2);

/// One replica's view of the cluster.
#[derive(Debug)]
pub struct Cluster {
    pub(super) me: Member,
    pub(super) mode: Mode,
    addresses: BTreeMap<ReplicaId, Address>,
    /// The role, term and leader that the node has last reported.
    pub(super) node_status: Option<NodeStatus>,
    pub voters: Vec<Member>,
    pub links: PeerLinks,
    /// The latest report on each replica: from the leader on a follower, and from the followers on the leader.
    reports: BTreeMap<ReplicaId, ReplicaReport>,
    /// The time since which there has been no leader to send requests to, or `None` while there is one.
    contact_lost: Option<Instant>,
    /// In `primary-backup` mode, a silent voter for which every write waits, and since when there has been one.
    pub blocking_voter: Option<(ReplicaId, Instant)>,
    /// Whether this process has ever had a leader to send requests to.
    pub was_in_contact: bool,
    pub disks: DiskConditions,
    /// Whether a replica has stopped for its turn to forget.
    pub is_any_forgetting: bool,
    /// The details of `status` that the I/O layer has reported, by name. They are not sent to peers.
    pub host_details: BTreeMap<&'static str, Option<String>>,
    /// The state of the links between all replicas.
    pub network: LinkMap,
    pub(super) lag: LagTracker,
    audit: DigestAudit,
    /// The silence after which a replica counts as unreachable while there is no leader. Every replica then asks the others for votes more
    /// often than this.
    pub silence_timeout: Duration,
}

/// What is known about the disks of the replicas, besides their own reports.
#[derive(Debug, Default)]
pub struct DiskConditions {
    /// Whether this replica's disk is full.
    pub is_full: bool,
    /// The replicas that last said that their disks have little space left.
    low_on_space: BTreeSet<ReplicaId>,
    /// The replicas whose disks are slow, and for each, whether it is so slow that the others commit without waiting for it.
    pub slow: BTreeMap<ReplicaId, bool>,
    /// The time in which a majority of the disks has stored a write, or zero if that is too short to matter.
    pub majority_write_time: Duration,
    /// Whether this replica sends its clients to other replicas, because its disk has stayed so slow that the others
    /// commit entries without waiting for it.
    pub redirects_clients: bool,
    /// The replicas that lack some of the files that are attached to messages.
    pub(super) lacking_files: BTreeSet<ReplicaId>,
}

impl DiskConditions {
    /// Records whether the disk of the replica `id` has little space left.
    pub fn set_low_on_space(&mut self, id: ReplicaId, is_low: bool) {
        if is_low {
            self.low_on_space.insert(id);
        } else {
            self.low_on_space.remove(&id);
        }
    }

    /// Records whether the replica `id` lacks some of the files that are attached to messages.
    pub fn set_lacks_files(&mut self, id: ReplicaId, lacks: bool) {
        if lacks {
            self.lacking_files.insert(id);
        } else {
            self.lacking_files.remove(&id);
        }
    }
}

impl Cluster {
    /// Creates the picture of the cluster for a replica that has just started, and has no contact with others.
    pub fn new(
        me: Member,
        mode: Mode,
        addresses: BTreeMap<ReplicaId, Address>,
        silence_timeout: Duration,
        now: Instant,
    ) -> Self {
        Self {
            me,
            mode,
            addresses,
            node_status: None,
            voters: Vec::new(),
            links: PeerLinks::default(),
            reports: BTreeMap::new(),
            contact_lost: Some(now),
            blocking_voter: None,
            was_in_contact: false,
            host_details: BTreeMap::new(),
            disks: DiskConditions::default(),
            is_any_forgetting: false,
            network: LinkMap::default(),
            lag: LagTracker::default(),
            audit: DigestAudit::new(me.id),
            silence_timeout,
        }
    }

    // --- members -----------------------------------------------------------------------------------------------

    /// Returns the address of each member, including this one.
    pub fn addresses(&self) -> &BTreeMap<ReplicaId, Address> {
        &self.addresses
    }

    /// Sets the newest known addresses. Replicas without an address are no longer shown.
    pub fn set_addresses(&mut self, addresses: BTreeMap<ReplicaId, Address>) {
        self.reports.retain(|id, _| addresses.contains_key(id));
        self.addresses = addresses;
    }

    /// Returns how many of `voters` a write needs: a majority, or in `primary-backup` mode all of them.
    pub fn quorum_size(&self, voters: usize) -> usize {
        match self.mode {
            Mode::Quorum => quorum::majority(voters),
            Mode::PrimaryBackup => voters,
        }
    }

    /// Returns whether this replica is the only voter.
    pub fn is_alone(&self) -> bool {
        self.voting_ids().iter().all(|id| *id == self.me.id)
    }

    /// Returns the ids of the voters, or of all configured replicas before the founding.
    pub(super) fn voting_ids(&self) -> Vec<ReplicaId> {
        if self.voters.is_empty() {
            self.addresses.keys().copied().collect()
        } else {
            self.voters.iter().map(|voter| voter.id).collect()
        }
    }

    /// Returns whether a replica counts towards a majority. Before the founding, all configured replicas do.
    pub(super) fn counts_towards_majority(&self, id: ReplicaId) -> bool {
        if self.voters.is_empty() { self.addresses.contains_key(&id) } else { self.votes(id) }
    }

    /// Returns whether a replica votes with its present incarnation. A wiped one does not vote as its predecessor, even before that is
    /// removed.
    fn votes(&self, id: ReplicaId) -> bool {
        let present = if id == self.me.id { Some(self.me.incarnation) } else { self.links.incarnation(id) };
        self.voters.iter().any(|voter| voter.id == id && present.is_none_or(|present| present == voter.incarnation))
    }

    // --- the leader --------------------------------------------------------------------------------------------

    /// Records a change of the consensus node's role, term or leader.
    pub fn set_status(&mut self, status: NodeStatus, now: Instant) {
        self.node_status = Some(status);
        self.update_contact(now);
    }

    /// Returns the leader to send requests to: this replica itself, or a linked one. Returns `None` if there is none.
    pub fn reachable_leader(&self) -> Option<ReplicaId> {
        let leader = self.node_status?.leader?;
        (leader == self.me.id || self.links.contains(leader)).then_some(leader)
    }

    /// Returns the leader to send requests to, and its term, if the consensus node's current status `now` still names that leader. `self`
    /// learns of a change only when the node's outputs are collected, but requests are sent before that. Without the comparison:
    ///   1. Replica 1 leads term 4. A vote moves this node to term 5, in which it knows no leader yet.
    ///   2. According to `self`, 1 still leads. Waiting requests would be sent to it, for term 5, and ignored.
    ///   3. 1 is elected in term 5. The requests count as already sent to the leader of that term, so they are never sent again.
    ///
    /// A node that has just been elected is the destination at once, so that waiting writes go out with the entry that opens its term.
    pub fn destination(&self, now: NodeStatus) -> Option<(Term, ReplicaId)> {
        let is_reachable = |leader: &ReplicaId| *leader == self.me.id || self.reachable_leader() == Some(*leader);
        now.leader.filter(is_reachable).map(|leader| (now.term, leader))
    }

    /// Returns for how long there has been no leader to send requests to, or `None` if there is one.
    pub fn out_of_contact(&self, now: Instant) -> Option<Duration> {
        self.contact_lost.map(|since| now.duration_since(since))
    }

    fn update_contact(&mut self, now: Instant) {
        let is_in_contact = self.reachable_leader().is_some();
        self.was_in_contact |= is_in_contact;
        self.contact_lost = if is_in_contact { None } else { self.contact_lost.or(Some(now)) };
    }

    // --- links -------------------------------------------------------------------------------------------------

    pub fn link_up(&mut self, peer: Member, now: Instant) {
        self.links.insert(peer, now);
        self.update_contact(now);
    }

    pub fn link_down(&mut self, id: ReplicaId, now: Instant) {
        self.links.remove(id);
        self.disks.lacking_files.remove(&id);
        self.update_contact(now);
    }

    /// Records which network links between all replicas work and their round-trip times, and logs those that have
    /// broken or recovered. From these times and `election_timeout_max`, it derives how long a peer may be silent and
    /// count as reachable.
    pub fn set_network(&mut self, network: LinkMap, election_timeout_max: Duration) {
        let before = &self.network;
        for (one, other) in network.cuts().filter(|(one, other)| !before.is_cut(*one, *other)) {
            log::warn!("the link between replicas {one} and {other} is broken: check the network and the firewalls");
        }
        for (one, other) in before.cuts().filter(|(one, other)| !network.is_cut(*one, *other)) {
            log::info!("the link between replicas {one} and {other} is no longer reported as broken");
        }
        self.silence_timeout = 2 * (election_timeout_max + network.longest_round_trip());
        self.network = network;
    }

    /// Returns whether the replica `id` cannot reach some living voter.
    pub fn has_broken_link(&self, id: ReplicaId) -> bool {
        self.network.cut_off_from(id).any(|other| self.voters.iter().any(|voter| voter.id == other))
    }

    /// Returns whether this replica has recently heard from enough voters, counting itself, to form a quorum.
    pub fn is_majority_reachable(&self, now: Instant) -> bool {
        let ids = self.voting_ids();
        ids.iter().filter(|id| self.is_reachable(**id, now)).count() >= self.quorum_size(ids.len())
    }

    pub(super) fn is_reachable(&self, id: ReplicaId, now: Instant) -> bool {
        id == self.me.id || self.links.last_line_at(id).is_some_and(|at| now.duration_since(at) <= self.silence_timeout)
    }

    /// Returns whether a replica hangs, as far as this one knows. A leader sees that from heartbeats, and followers learn it from the leader.
    pub fn is_silent(&self, id: ReplicaId) -> bool {
        match self.reachable_leader() {
            Some(leader) if leader != self.me.id => self.reports.get(&id).is_some_and(|report| !report.up),
            _ => self.links.is_silent(id),
        }
    }

    /// Returns whether a replica is up, as far as this one knows.
    pub fn is_up(&self, id: ReplicaId) -> bool {
        let follows = self.reachable_leader().is_some_and(|leader| leader != self.me.id);
        match self.reports.get(&id) {
            _ if id == self.me.id => true,
            // A follower repeats what the leader has reported.
            Some(report) if follows => report.up,
            _ => self.links.is_up(id),
        }
    }

    /// Updates [`Self::blocking_voter`].
    pub fn track_blocking_voter(&mut self, now: Instant) {
        let leader = self.reachable_leader();
        // The last report of a leader that hangs still says that it is up.
        let hangs =
            |id| Some(id) == leader && self.links.last_line_at(id).is_some_and(|at| at + LEADER_SILENCE_MAX < now);
        let is_blocking =
            |id: &ReplicaId| self.mode == Mode::PrimaryBackup && leader.is_some() && (!self.is_up(*id) || hangs(*id));
        let since = self.blocking_voter.map_or(now, |(_, since)| since);
        self.blocking_voter = self.voters.iter().map(|voter| voter.id).find(is_blocking).map(|id| (id, since));
    }

    // --- disks -------------------------------------------------------------------------------------------------

    /// Returns whether this replica's disk is so slow that the others commit entries without waiting for it.
    pub fn steps_aside(&self) -> bool {
        self.disks.slow.get(&self.me.id) == Some(&true)
    }

    /// Returns the voters that answer and have disk space, and the total number of voters.
    pub fn storing_voters(&self, now: Instant) -> (Vec<ReplicaId>, usize) {
        let voters = self.voting_ids();
        let is_linked = |id| id == self.me.id || self.links.contains(id);
        let answers = |id| {
            if self.reachable_leader().is_some() { self.is_up(id) && is_linked(id) } else { self.is_reachable(id, now) }
        };
        let storing =
            voters.iter().copied().filter(|id| answers(*id) && self.counts_towards_majority(*id) && !self.is_full(*id));
        (storing.collect(), voters.len())
    }

    /// Returns the reason to refuse writes if this replica's disk is full, or too many of the running replicas' disks
    /// are, and otherwise `None`. Reports on other replicas' disks count only as long as a leader broadcasts them.
    pub fn disk_full_refusal(&self) -> Option<&'static str> {
        if self.disks.is_full {
            return Some("the disk of this replica is full; nothing was done");
        }
        self.are_too_many_full().then_some("too many disks are full; nothing was done")
    }

    /// Returns whether nothing new can be committed, because of full disks alone.
    pub fn are_too_many_full(&self) -> bool {
        // Every write asks this, so the usual case is decided first.
        if !self.disks.is_full && !self.reports.values().any(|report| report.full) || self.reachable_leader().is_none()
        {
            return false;
        }
        let voting = self.voting_ids();
        let up: Vec<_> = voting.iter().filter(|id| self.is_up(**id)).collect();
        let full = up.iter().filter(|id| self.is_full(***id)).count();
        let needed = self.quorum_size(voting.len());
        up.len() >= needed && up.len() - full < needed
    }

    /// Returns the members whose disks have little space left.
    pub fn low_on_space(&self) -> Vec<ReplicaId> {
        self.disks.low_on_space.iter().copied().filter(|id| self.addresses.contains_key(id)).collect()
    }

    /// Returns whether the disk of a replica was last reported to be full.
    pub fn is_full(&self, id: ReplicaId) -> bool {
        if id == self.me.id { self.disks.is_full } else { self.reports.get(&id).is_some_and(|report| report.full) }
    }

    // --- reports -----------------------------------------------------------------------------------------------

    /// Records the reports in a heartbeat or its reply. Returns the result of comparing the state digests, for each other replica in them.
    pub fn record_reports(&mut self, reports: Vec<ReplicaReport>) -> Vec<Comparison> {
        let voters = self.voting_ids();
        let others = reports.iter().filter(|report| report.id != self.me.id);
        let comparisons = others.map(|report| self.audit.note(report.id, report.checkpoint, &voters)).collect();
        // A joining replica reports before this one knows its address. It is shown without an address as long as the leader's heartbeats
        // list it. A follower's report is about one replica, and says nothing about others.
        if reports.len() > 1 {
            self.reports
                .retain(|id, _| self.addresses.contains_key(id) || reports.iter().any(|report| report.id == *id));
        }
        self.reports.extend(reports.into_iter().map(|report| (report.id, report)));
        comparisons
    }

    /// Records the digest of this replica's own state at one log index, and compares it with those of the other replicas.
    pub fn record_checkpoint(&mut self, checkpoint: Checkpoint) -> Comparison {
        self.audit.note(self.me.id, checkpoint, &self.voting_ids())
    }

    /// Records the highest log index that any replica has applied. The others count as behind unless they reach it within `lag_max`.
    pub fn track_lag(&mut self, applied: Index, lag_max: Duration, now: Instant) {
        let others = self.reports.values().filter(|report| report.id != self.me.id);
        self.lag.record(others.map(|report| report.applied).fold(applied, Index::max), lag_max, now);
    }

    /// Returns the reports on all replicas, which the leader broadcasts with its heartbeats. `applied` is this replica's applied index.
    pub fn all_reports(&self, applied: Index) -> Vec<ReplicaReport> {
        let joining = self.reports.keys().filter(|id| self.is_up(**id));
        let ids: BTreeSet<ReplicaId> = self.addresses.keys().chain(joining).copied().collect();
        ids.into_iter().map(|id| self.report_on(id, applied)).collect()
    }

    /// Returns this replica's report on itself, which a follower sends with its heartbeat reply.
    pub fn own_report(&self, applied: Index) -> ReplicaReport {
        self.report_on(self.me.id, applied)
    }

    fn report_on(&self, id: ReplicaId, own_applied: Index) -> ReplicaReport {
        let reported = self.reports.get(&id).map_or(Index(0), |report| report.applied);
        ReplicaReport {
            id,
            up: self.is_up(id),
            votes: self.votes(id),
            full: self.is_full(id),
            applied: if id == self.me.id { own_applied } else { reported },
            checkpoint: self.audit.newest(id),
        }
    }
}

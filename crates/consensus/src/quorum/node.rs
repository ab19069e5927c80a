//! The node: the one owner of term, vote, role, log position, commit and membership of a replica. What it shares with the
//! other mode's node is in `common`.
//!
//! `step` takes one input and changes the node; `outputs` returns the actions that follow from it, in their order. The node
//! itself does nothing: it uses no clock, disk, network or randomness.

use std::collections::BTreeMap;

use super::role::QuorumRole;
use crate::change::MemberChange;
use crate::common::CommonState;
use crate::contract::{Input, NodeRole, NodeStatus, Output, Reader, Settings};
use crate::followers::Followers;
use crate::founding::Introduction;
use crate::frame::Frame;
use crate::log::stored::Recovered;
use crate::types::{HardState, Index, Member, Membership, Mode, ReplicaId, Term, Ticket};

/// The consensus node of the `quorum` mode (Raft). It owns the replica's term, vote, role and membership, handles inputs and returns
/// outputs, and does no I/O.
#[derive(Clone, Debug)]
pub struct Node {
    pub(crate) common: CommonState,
    pub(crate) hard: HardState,
    pub(crate) role: QuorumRole,
    /// The index up to which the state is known to survive a crash of the machine.
    pub(crate) state_durable: Index,
    /// Whether the leader counts as lost, so that pre-votes may be granted.
    pub(crate) leader_lost: bool,
    /// The newest request for a pre-vote from each peer that was refused since the leader was last heard.
    pub(crate) early_pre_votes: Vec<(Member, Frame)>,
    /// The last term for which this replica withdrew its pre-vote in favour of a rival.
    pub(crate) withdrew_for: Term,
    /// Whether this replica is stalled. It does not lead or campaign until its disk confirms a batch.
    pub(crate) stalled: bool,
    /// The term and index of the last acknowledgement that this replica sent to a leader. It is reset when a link comes
    /// up.
    pub(crate) last_ack: (Term, Index),
    /// The highest committed index that each member has acknowledged. A member that reconnects with a shorter log has lost data.
    pub(crate) acknowledged: BTreeMap<Member, Index>,
    /// The membership changes that were requested since the outputs were last taken.
    pub(crate) requested_changes: Vec<(u64, MemberChange)>,
    announced_voters: Option<Membership>,
    announced_dismissal: bool,
}

impl Node {
    /// Creates a node from what was recovered from disk.
    pub fn new(recovered: &Recovered, settings: Settings) -> Self {
        Self {
            common: CommonState::new(recovered, settings, Mode::Quorum),
            hard: recovered.hard_state,
            role: QuorumRole::Follower { leader: None },
            state_durable: recovered.base.index,
            leader_lost: true,
            early_pre_votes: Vec::new(),
            withdrew_for: Term(0),
            stalled: false,
            last_ack: (Term(0), Index(0)),
            acknowledged: BTreeMap::new(),
            requested_changes: Vec::new(),
            announced_voters: None,
            announced_dismissal: false,
        }
    }

    /// Handles one event. `clock` is the wall-clock time in Unix milliseconds; it timestamps new entries, and consensus
    /// never depends on it.
    pub fn step(&mut self, clock: u64, input: Input) {
        self.common.clock = clock;
        match input {
            Input::LinkUp(peer) => self.link_up(peer),
            Input::LinkDown(id) => self.link_down(id),
            Input::Frame(from, frame) => self.frame(from, frame),
            Input::Campaign => self.campaign(),
            Input::LeaderLost => self.on_leader_lost(),
            Input::HeartbeatDue => self.heartbeat_due(),
            Input::QuorumCheckDue => self.quorum_check_due(),
            Input::Propose(payloads) => self.propose(payloads),
            Input::Allow(format) => self.allow(format),
            Input::Read(id) => self.common.requested_reads.push(id),
            Input::Change(id, change) => self.requested_changes.push((id, change)),
            Input::Found => self.found_without_missing(),
            Input::Stored(ticket) => self.stored(ticket),
            Input::Loaded(Reader::Peer(id), entries) => self.loaded_for_peer(id, entries),
            Input::Loaded(Reader::State, entries) => self.common.loaded_for_state(entries),
            Input::Applied(index) => self.common.applying.applied_to(index),
            Input::StateDurable(index) => self.state_durable = self.state_durable.max(index),
            Input::Cut(mark) => self.cut(mark),
            Input::SnapshotMade(snapshot) => self.offer_snapshot(&snapshot),
            Input::SnapshotFetched(snapshot) => self.snapshot_fetched(snapshot),
            Input::Stalled => self.on_stalled(),
            Input::HandOver => self.hand_over(None),
            Input::HandOverTo(id) => self.hand_over(Some(id)),
            // This mode counts answers, so it needs no proof of death.
            Input::Dead(..) => {}
        }
    }

    /// Takes the actions that follow from all inputs since the last call, in order. Many proposals result in one batch for the disk and one
    /// append to each follower.
    pub fn outputs(&mut self) -> Vec<Output> {
        self.common.found();
        self.submit_reads();
        self.submit_changes();
        self.common.close_batch();
        self.advance_commit();
        self.promote_learners();
        // Both may have appended once more (a change of membership): that goes into a batch of its own.
        self.common.close_batch();
        self.broadcast();
        self.common.apply_committed();
        self.announce();
        self.common.trim();
        std::mem::take(&mut self.common.outputs)
    }

    // --- reading -------------------------------------------------------------------------------

    /// Returns this replica's role, its term and the leader.
    #[inline]
    pub fn status(&self) -> NodeStatus {
        let (role, leader) = match &self.role {
            QuorumRole::Leader(_) => (NodeRole::Leader, Some(self.common.me.id)),
            QuorumRole::PreCandidate(_) | QuorumRole::Candidate(_) => (NodeRole::Candidate, None),
            QuorumRole::Follower { leader } if self.may_campaign() => (NodeRole::Follower, *leader),
            QuorumRole::Follower { leader } => (NodeRole::Learner, *leader),
        };
        NodeStatus { role, term: self.hard.term, leader }
    }

    #[inline]
    pub(crate) fn common(&self) -> &CommonState {
        &self.common
    }

    /// Returns the voters of the log's newest membership, whether it is committed or not.
    #[inline]
    pub fn voters(&self) -> &[Member] {
        self.common.log.voters()
    }

    /// Returns the replication state of this replica's followers, or `None` unless it leads.
    #[inline]
    pub(crate) fn followers(&self) -> Option<&Followers> {
        match &self.role {
            QuorumRole::Leader(leader) => Some(&leader.followers),
            QuorumRole::Follower { .. } | QuorumRole::PreCandidate(_) | QuorumRole::Candidate(_) => None,
        }
    }

    /// Returns whether a committed entry has permanently removed this replica from the cluster.
    pub(crate) fn is_dismissed(&self) -> bool {
        self.common.committed_membership().is_some_and(|m| m.is_dismissed(self.common.me))
    }

    /// Returns whether this replica may stand for election: it is sealed, and a voter in its current incarnation.
    #[inline]
    pub(crate) fn may_campaign(&self) -> bool {
        self.common.founding.is_sealed() && self.voters().contains(&self.common.me)
    }

    pub(crate) fn set_hard_state(&mut self, term: Term, vote: Option<Member>) {
        assert!(term >= self.hard.term, "term {} falls to {term}", self.hard.term);
        assert!(
            term > self.hard.term || self.hard.vote.is_none() || self.hard.vote == vote,
            "a second vote in term {term}"
        );
        self.hard = HardState { term, vote };
        self.common.batch.hard_state = Some(self.hard);
    }

    fn stored(&mut self, ticket: Ticket) {
        let before = self.common.tickets.durable();
        self.common.confirm_ticket(ticket);
        self.stalled = false;
        if self.common.flush_deferred() {
            self.on_own_vote_durable();
        }
        if self.common.tickets.durable() != before {
            self.acknowledge();
        }
    }

    // --- links -----------------------------------------------------------------------------------------------

    fn link_up(&mut self, peer: Introduction) {
        if self.common.committed_membership().is_some_and(|m| m.is_dismissed(peer.member)) {
            self.common.outputs.push(Output::RefuseRemoved(peer.member, peer.run));
            return;
        }
        if self.is_restored_copy(&peer) {
            self.common.outputs.push(Output::RefuseRestored(peer.member, peer.run));
            return;
        }
        self.last_ack = (Term(0), Index(0));
        // Probe from where the peer's log ends, or from the end of this log if that is shorter.
        let id = peer.member.id;
        let last = peer.last.min(self.common.log.last());
        self.common.link_up(peer);
        self.track(id, last);
    }

    /// Returns whether a peer's disk was restored from an old copy: its run is older than a known one or a different one with the same boot
    /// count, its log ends before what it acknowledged, or its incarnation has been replaced.
    ///
    /// The same run again is no copy, whatever it shows, because what it shows may be older than what it said since:
    ///   1. two connections are dialed; on the second, the peer shows that its log ends at 8;
    ///   2. on the first, it acknowledges 10, and 10 is committed;
    ///   3. the second replaces the first: 8 is less than 10, and a healthy replica is told to wipe itself.
    ///
    /// A copy that was taken during the peer's latest run, and restored before its next one, looks like an ordinary restart.
    fn is_restored_copy(&self, peer: &Introduction) -> bool {
        let known = self.common.runs.get(&peer.member);
        // A member of the cluster before this one is no copy: its disk may be all that is left of that cluster.
        if known == Some(&peer.run) || self.common.is_foreign_peer(peer) {
            return false;
        }
        let older_run = known.is_some_and(|known| peer.run.boot <= known.boot);
        let shorter_log = self.acknowledged.get(&peer.member).is_some_and(|acked| peer.last < *acked);
        let removed = self.common.committed_membership().is_some_and(|m| m.removed.contains(&peer.member));
        older_run || shorter_log || removed
    }

    fn link_down(&mut self, id: ReplicaId) {
        self.common.link_down(id);
        if let QuorumRole::Leader(leader) = &mut self.role {
            leader.on_link_down(id);
        }
    }

    pub(crate) fn frame(&mut self, from: Member, frame: Frame) {
        if self.common.linked(from).is_none() {
            return;
        }
        match frame {
            Frame::PreVote { term, last, last_term } => self.on_pre_vote(from, term, last, last_term),
            Frame::PreVoteReply { term, granted } => self.on_pre_vote_reply(from, term, granted),
            Frame::Vote { term, last, last_term } => self.on_vote_request(from, term, last, last_term),
            Frame::VoteReply { term, granted } => self.on_vote_reply(from, term, granted),
            Frame::Append { term, prev, prev_term, commit, entries } => {
                self.on_append(from, term, (prev, prev_term), commit, entries);
            }
            Frame::Snapshot { term, snapshot } => self.snapshot_offered(from, term, snapshot),
            Frame::AppendOk { term, matched } => self.on_append_ok(from, term, matched.index()),
            Frame::AppendReject { term, prev, hint, hint_term } => {
                self.on_append_rejected(from, term, prev, (hint, hint_term));
            }
            Frame::TimeoutNow { term } => self.timeout_now(term),
            Frame::ReadIndex { term, id } => self.on_read_request(from, term, id),
            Frame::ReadIndexReply { term, id, index } => self.on_read_reply(term, id, index),
            Frame::Heartbeat { term, round, commit } => self.on_heartbeat(from, term, round, commit),
            Frame::HeartbeatReply { term, round, received } => self.on_heartbeat_reply(from, term, round, received),
            Frame::Change { term, id, change } => self.on_change_request(from, term, id, change),
            Frame::ChangeReply { term, id, verdict } => self.on_change_reply(term, id, verdict),
            Frame::Found(record) => {
                self.common.copy_record(&record);
            }
            Frame::FoundingStatus { cluster, state } => self.common.on_founding_status(from, cluster, state),
            // The replica around the node stamps forwarded writes, and then proposes them.
            Frame::Forward { .. } => {}
            // This frame belongs to the other mode, whose replicas the handshake refuses.
            Frame::View(_) => {}
        }
    }

    // --- terms and roles -------------------------------------------------------------------------------------

    /// Moves to a higher term, as a follower that knows no leader yet.
    ///
    /// The leader of the earlier term counts as lost. Otherwise, if the new term has no winner, this replica would
    /// refuse all pre-votes for a whole election timeout.
    pub(crate) fn adopt_term(&mut self, term: Term) {
        if term > self.hard.term {
            self.set_hard_state(term, None);
            self.leader_lost = true;
            self.become_follower(None);
        }
    }

    pub(crate) fn become_follower(&mut self, leader: Option<ReplicaId>) {
        let known = match &self.role {
            QuorumRole::Follower { leader } => *leader,
            QuorumRole::PreCandidate(_) | QuorumRole::Candidate(_) | QuorumRole::Leader(_) => None,
        };
        if known != leader || !matches!(self.role, QuorumRole::Follower { .. }) {
            // What was verified was verified with another leader.
            self.common.verified = Index(0);
        }
        self.role = QuorumRole::Follower { leader };
    }

    /// Follows `leader`, from which a frame of the current term has arrived.
    pub(crate) fn follow_leader(&mut self, leader: ReplicaId) {
        assert!(
            !matches!(self.role, QuorumRole::Leader(_)),
            "two leaders in term {}: {leader} and this replica, {}",
            self.hard.term,
            self.common.me.id
        );
        self.become_follower(Some(leader));
        self.leader_lost = false;
        self.early_pre_votes.clear();
        self.common.outputs.push(Output::ResetElectionTimer);
    }

    fn announce(&mut self) {
        self.common.announce(self.status());
        let has_changed = match (&self.announced_voters, self.common.log.membership()) {
            (Some(announced), Some((_, now))) => announced.voters != now.voters || announced.addresses != now.addresses,
            (Some(announced), None) => *announced != Membership::default(),
            (None, _) => true,
        };
        if has_changed {
            let membership = self.common.log.membership().map(|(_, now)| now.clone()).unwrap_or_default();
            self.announced_voters = Some(membership.clone());
            self.common.outputs.push(Output::Voters(membership));
        }
        if !self.announced_dismissal && self.is_dismissed() {
            self.announced_dismissal = true;
            self.common.outputs.push(Output::Dismissed);
        }
    }

    pub(crate) fn other_voters(&self) -> Vec<Member> {
        self.voters().iter().copied().filter(|m| *m != self.common.me).collect()
    }
}

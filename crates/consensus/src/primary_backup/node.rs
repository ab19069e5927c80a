//! The node: the one owner of views and role of a replica of this mode. What it shares with the other mode's node is
//! [`CommonState`].
//!
//! Asserted where it could break: a promise never falls, and an installed view is never newer than what was promised.

use std::collections::BTreeMap;

use crate::founding::Introduction;
use crate::{
    Body, Boot, ChangeRefusal, ChangeVerdict, CommonState, Followers, Founding, Frame, Input, Member, Membership, Mode,
    NodeRole, NodeStatus, Output, Reader, Recovered, ReplicaId, Run, Settings, Term, Ticket, View, ViewFrame, ViewId,
    Views,
};

use super::role::{BackupRole, ViewReport};

/// The consensus node of the `primary-backup` mode. It owns the replica's role and its views, handles inputs and returns outputs, and does
/// no I/O.
#[derive(Clone, Debug)]
pub struct BackupNode {
    pub(super) common: CommonState,
    /// The promised and installed views, which may not be durable yet.
    pub(super) views: Views,
    /// Whether this run has learnt of an installed view that names it.
    pub(super) warm: bool,
    /// The view whose appends are taken: the promised one, or the one that this replica learns from.
    pub(super) following: ViewId,
    /// The newest view known to be installed, whether this replica is in it or learns from it.
    pub(super) known: View,
    pub(super) role: BackupRole,
    /// For each incarnation, the newest run that is proven to have ended. All earlier runs have ended too.
    pub(super) dead: BTreeMap<Member, Run>,
    /// The views that each peer has reported over its current link.
    pub(super) reports: BTreeMap<ReplicaId, ViewReport>,
    announced_members: Option<Vec<(Member, Run)>>,
    sent_report: Option<ViewReport>,
}

impl BackupNode {
    /// Creates a node from what was recovered from disk.
    pub fn new(recovered: &Recovered, settings: Settings) -> Self {
        let views =
            recovered.views.clone().unwrap_or_else(|| views_of_founding(recovered.record.as_ref(), recovered.me));
        Self {
            common: CommonState::new(recovered, settings, Mode::PrimaryBackup),
            following: views.promised.id,
            known: views.installed.clone(),
            views,
            warm: false,
            role: BackupRole::Follower { leader: None },
            dead: BTreeMap::new(),
            reports: BTreeMap::new(),
            announced_members: None,
            sent_report: None,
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
            Input::Dead(member, run) => self.on_proven_dead(member, run),
            Input::HeartbeatDue => self.heartbeat_due(),
            Input::QuorumCheckDue => self.outbid_again(),
            Input::Propose(payloads) => {
                for one in payloads {
                    self.append_as_leader(Body::Command(one));
                }
            }
            Input::Allow(format) => self.append_as_leader(Body::Allow(format)),
            Input::Read(id) => self.common.requested_reads.push(id),
            Input::Stored(ticket) => self.stored(ticket),
            Input::Loaded(Reader::Peer(id), entries) => self.loaded_for_peer(id, entries),
            Input::Loaded(Reader::State, entries) => self.common.loaded_for_state(entries),
            Input::Applied(index) => self.common.applying.applied_to(index),
            Input::HandOver => self.hand_over(None),
            Input::HandOverTo(id) => self.hand_over(Some(id)),
            // Silence does not prove death. A disk that hangs or is full holds all members up, whichever of them leads.
            Input::LeaderLost | Input::Stalled => {}
            // No other replica could join later: see [`crate::mode::Core::may_found`].
            Input::Found => {}
            Input::Change(id, _) => self
                .common
                .outputs
                .push(Output::ChangeAnswered(id, ChangeVerdict::Refused(ChangeRefusal::FixedMembers))),
            // This mode never compacts the log, so it needs no snapshots.
            Input::StateDurable(_) | Input::Cut(_) | Input::SnapshotMade(_) | Input::SnapshotFetched(_) => {}
        }
    }

    /// Takes the actions that follow from all inputs since the last call. They must be carried out in order.
    pub fn outputs(&mut self) -> Vec<Output> {
        if self.common.found() {
            self.await_founders();
        }
        self.submit_reads();
        self.change_view();
        self.common.close_batch();
        self.install();
        self.advance_commit();
        self.common.close_batch();
        self.broadcast();
        self.common.apply_committed();
        self.announce();
        self.common.trim();
        std::mem::take(&mut self.common.outputs)
    }

    // --- reading -------------------------------------------------------------------------------

    /// Returns this replica's role, the leader, and as the term the number of its view.
    pub fn status(&self) -> NodeStatus {
        let (role, leader) = match &self.role {
            BackupRole::Leader(_) => (NodeRole::Leader, Some(self.common.me.id)),
            BackupRole::Proposer(_) => (NodeRole::Candidate, None),
            BackupRole::Follower { leader } if self.may_campaign() => (NodeRole::Follower, *leader),
            BackupRole::Follower { leader } => (NodeRole::Learner, *leader),
        };
        NodeStatus { role, term: self.term(), leader }
    }

    /// Returns the number of the view that this replica follows or leads. It takes the place of Raft's term.
    pub(super) fn term(&self) -> Term {
        Term(self.following.number)
    }

    #[inline]
    pub(crate) fn common(&self) -> &CommonState {
        &self.common
    }

    /// Returns the promised and installed views, which may not be durable yet.
    pub fn views(&self) -> &Views {
        &self.views
    }

    /// Returns whether this run has learnt of an installed view that names it.
    pub fn is_warm(&self) -> bool {
        self.warm
    }

    /// Returns the other runs in the promised view, except those known to have ended. The heartbeat actor probes them while they are
    /// silent.
    pub fn watched(&self) -> Vec<(Member, Run)> {
        let members = self.views.promised.members.iter().copied();
        members.filter(|(m, run)| *m != self.common.me && run.boot > NO_RUN.boot && !self.is_dead(*m, *run)).collect()
    }

    /// Returns the replication state of this replica's followers, or `None` unless it leads.
    #[inline]
    pub(crate) fn followers(&self) -> Option<&Followers> {
        match &self.role {
            BackupRole::Leader(lead) => Some(&lead.followers),
            BackupRole::Proposer(_) | BackupRole::Follower { .. } => None,
        }
    }

    /// Returns whether this replica may propose a view: it is in its installed view, and is not a learner of another one.
    fn may_campaign(&self) -> bool {
        let follows_own = self.following == self.views.promised.id;
        self.common.founding.is_sealed() && self.views.installed.has(self.common.me) && follows_own
    }

    // --- sending and storing --------------------------------------------------------------------------------------

    pub(super) fn send_view_frame(&mut self, to: ReplicaId, frame: ViewFrame) {
        self.common.send_frame(to, Frame::View(frame));
    }

    pub(super) fn set_views(&mut self, views: Views) {
        let now = &self.views;
        let next = &views;
        assert!(next.promised.id >= now.promised.id, "the promise {} falls to {}", now.promised.id, next.promised.id);
        assert!(next.installed.id >= now.installed.id, "view {} falls to {}", now.installed.id, next.installed.id);
        assert!(next.installed.id <= next.promised.id, "{} is installed before it is promised", next.installed.id);
        self.common.batch.views = Some(Box::new(views.clone()));
        self.views = views;
    }

    /// Appends an entry, if this replica leads.
    pub(super) fn append_as_leader(&mut self, body: Body) {
        if matches!(self.role, BackupRole::Leader(_)) {
            self.common.append_as_leader(self.term(), body);
        }
    }

    fn stored(&mut self, ticket: Ticket) {
        let before = self.common.tickets.durable();
        if self.common.confirm_ticket(ticket) {
            self.broadcast_view_report();
        }
        if self.common.flush_deferred() {
            self.on_install_durable(ticket);
            self.broadcast_view_report();
        }
        if self.common.tickets.durable() != before {
            self.acknowledge();
        }
    }

    // --- links -----------------------------------------------------------------------------------------------

    fn link_up(&mut self, peer: Introduction) {
        let member = peer.member;
        let run = peer.run;
        // The same run again is no copy; see the other mode's node.
        if self.common.runs.get(&member).is_some_and(|known| *known != run && run.boot <= known.boot) {
            self.common.outputs.push(Output::RefuseRestored(member, run));
            return;
        }
        // The proof may have been wrong, if a firewall rejects. A linked replica lives. If the link is older than the proof, a
        // new proof will follow.
        if self.dead.get(&member) == Some(&run) {
            self.dead.remove(&member);
        }
        self.link_down(member.id);
        self.common.link_up(peer);
        self.check_proposer();
        if self.common.founding.is_sealed() {
            let view_report = self.view_report();
            self.send_view_report(member.id, view_report);
        }
        self.send_view_to(member.id);
    }

    fn link_down(&mut self, id: ReplicaId) {
        self.common.link_down(id);
        self.reports.remove(&id);
        if let BackupRole::Proposer(lead) | BackupRole::Leader(lead) = &mut self.role {
            lead.followers.on_link_down(id);
        }
    }

    fn frame(&mut self, from: Member, frame: Frame) {
        let Some(run) = self.common.linked(from).map(|peer| peer.run) else { return };
        // The view that a term stands for when this peer leads it.
        let of = |term: Term| ViewId { number: term.0, proposer: from, boot: run.boot };
        match frame {
            Frame::View(ViewFrame::Propose(view)) => self.on_proposal(from, run, view),
            Frame::View(ViewFrame::Accepted(id)) => self.accepted(from, run, id),
            Frame::View(ViewFrame::Installed(view)) => self.on_installed(from, run, view),
            Frame::View(ViewFrame::Report { installed, promised, warm }) => {
                self.on_view_report(from, ViewReport { installed, promised, warm });
            }
            Frame::Append { term, prev, prev_term, commit, entries } => {
                self.on_append(from, of(term), (prev, prev_term), commit, entries);
            }
            Frame::AppendOk { term, matched } => self.on_append_ok(from, term, matched.index()),
            Frame::AppendReject { term, prev, hint, hint_term } => {
                self.on_append_rejected(from, term, prev, (hint, hint_term));
            }
            Frame::Heartbeat { term, round, commit } => self.on_heartbeat(from, of(term), round, commit),
            Frame::HeartbeatReply { term, round, .. } => self.on_heartbeat_reply(from, term, round),
            Frame::ReadIndex { term, id } => self.on_read_request(from, term, id),
            Frame::ReadIndexReply { id, index, .. } => self.common.outputs.push(Output::ReadReady(id, index)),
            Frame::TimeoutNow { term } => self.on_timeout_now(from, term),
            Frame::Found(record) => {
                if self.common.copy_record(&record) {
                    self.await_founders();
                }
            }
            Frame::FoundingStatus { cluster, state } => self.common.on_founding_status(from, cluster, state),
            // The replica around the node stamps forwarded writes, and then proposes them.
            Frame::Forward { .. } => {}
            // These frames belong to the `quorum` mode.
            Frame::PreVote { .. } | Frame::PreVoteReply { .. } | Frame::Vote { .. } | Frame::VoteReply { .. } => {}
            Frame::Snapshot { .. } | Frame::Change { .. } | Frame::ChangeReply { .. } => {}
        }
    }

    // --- view reports -------------------------------------------------------------------------------------

    pub(super) fn view_report(&self) -> ViewReport {
        ViewReport { installed: self.views.installed.id, promised: self.views.promised.id, warm: self.warm }
    }

    pub(super) fn send_view_report(&mut self, to: ReplicaId, view_report: ViewReport) {
        let ViewReport { installed, promised, warm } = view_report;
        self.send_view_frame(to, ViewFrame::Report { installed, promised, warm });
    }

    /// Reports this replica's views to all peers if they have changed. A replica that has just started waits for these reports.
    pub(super) fn broadcast_view_report(&mut self) {
        let view_report = self.view_report();
        if self.common.founding.is_sealed() && self.sent_report != Some(view_report) {
            self.sent_report = Some(view_report);
            for id in self.common.peers.keys().copied().collect::<Vec<_>>() {
                self.send_view_report(id, view_report);
            }
        }
    }

    fn announce(&mut self) {
        self.common.announce(self.status());
        if self.announced_members.as_ref() != Some(&self.known.members) {
            self.announced_members = Some(self.known.members.clone());
            let voters = self.known.members.iter().map(|(member, _)| *member).collect();
            self.common.outputs.push(Output::Voters(Membership { voters, ..Membership::default() }));
        }
    }

    /// Adopts the founding view once the founding record has arrived. It names the replicas that must be heard before the first view is
    /// installed.
    fn await_founders(&mut self) {
        self.views = views_of_founding(self.common.founding.record.as_ref(), self.common.me);
        self.known = self.views.installed.clone();
    }
}

/// Returns the founding view, which precedes all others: the founders, with unknown runs. It is empty unless `me` is a founder.
pub(super) fn views_of_founding(record: Option<&Founding>, me: Member) -> Views {
    let founders = record.filter(|record| record.members.contains(&me)).map(|record| record.members.clone());
    let members = founders.unwrap_or_default().into_iter().map(|member| (member, NO_RUN)).collect();
    let view = View { members, ..View::default() };
    Views { promised: view.clone(), installed: view }
}

const NO_RUN: Run = Run { boot: Boot(0), nonce: 0 };

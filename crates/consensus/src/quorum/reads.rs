//! Heartbeats, and the reads that they confirm: a read waits for a round of heartbeats begun after it was asked.

use super::node::Node;
use super::role::QuorumRole;
use crate::frame::Frame;
use crate::progress::Progress;
use crate::rounds::Requester;
use crate::types::{Index, Member, Round, Term};

impl Node {
    pub(crate) fn heartbeat_due(&mut self) {
        if self.stalled {
            return;
        }
        if let Some(leader) = self.leader() {
            leader.followers.on_heartbeat_due();
            leader.followers.progress.values_mut().for_each(Progress::bypass_stalled_heartbeats);
        }
        self.begin_round();
    }

    pub(crate) fn begin_round(&mut self) {
        if let QuorumRole::Leader(leader) = &mut self.role {
            leader.followers.begin_round(&mut self.common);
        }
    }

    pub(crate) fn on_heartbeat_reply(&mut self, from: Member, term: Term, round: Round, received: Index) {
        self.adopt_term(term);
        let own = self.hard.term;
        let last = self.common.log.last();
        let QuorumRole::Leader(leader) = &mut self.role else { return };
        if term != own {
            return;
        }
        leader.responded.insert(from);
        let Some(progress) = leader.followers.of_mut(from) else { return };
        progress.round = progress.round.max(round);
        progress.unanswered = 0;
        progress.record_received(received.min(last));
        leader.followers.answer_reads(&mut self.common);
    }

    /// Passes the reads of this replica's own clients to the leader. It runs after a batch of inputs, when the leader
    /// is known.
    ///
    /// If each read were passed on or dropped as it arrives, it could be lost:
    ///   1. a batch begins with an election timeout, so this replica asks for pre-votes;
    ///   2. a read arrives, and is dropped because no leader is known;
    ///   3. a late heartbeat arrives: the leader is the same, nothing has changed, and the read is never requested
    ///      again.
    pub(crate) fn submit_reads(&mut self) {
        for id in std::mem::take(&mut self.common.requested_reads) {
            match &mut self.role {
                QuorumRole::Leader(leader) => leader.followers.queue_read(&mut self.common, Requester::Own, id),
                QuorumRole::Follower { leader: Some(leader) } => {
                    self.common.send_frame(*leader, Frame::ReadIndex { term: self.hard.term, id });
                }
                QuorumRole::Follower { leader: None } | QuorumRole::PreCandidate(_) | QuorumRole::Candidate(_) => {}
            }
        }
    }

    pub(crate) fn on_read_request(&mut self, from: Member, term: Term, id: u64) {
        self.adopt_term(term);
        if let QuorumRole::Leader(leader) = &mut self.role
            && term == self.hard.term
        {
            leader.followers.queue_read(&mut self.common, Requester::Peer(from), id);
        }
    }
}

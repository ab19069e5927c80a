//! Replication, commits and reads on a proposer or leader in `primary-backup` mode. What both modes share is in `Followers`.
//!
//! Functions that look like those of the other mode follow different rules. For example, a leader there reacts to a rejected append even
//! while it streams entries, which here would send them twice.

use crate::{Entry, Frame, Index, Member, ReplicaId, Requester, Round, Term};

use super::node::BackupNode;
use super::role::BackupRole;

impl BackupNode {
    // --- replicating -----------------------------------------------------------------------------------------

    /// Starts replicating to a linked peer, probing from the end of this log. The position that the peer reported when the link came up may
    /// be far out of date. Starting there would resend everything since, and no client is served until the view is installed.
    pub(super) fn track(&mut self, id: ReplicaId) {
        if let (Some(peer), Some(followers)) = (self.common.peers.get(&id), self.role.followers()) {
            followers.track(peer, self.common.log.last());
        }
    }

    pub(super) fn broadcast(&mut self) {
        if let Some(followers) = self.role.followers() {
            followers.broadcast(&mut self.common);
        }
    }

    pub(super) fn loaded_for_peer(&mut self, id: ReplicaId, entries: Vec<Entry>) {
        if let Some(followers) = self.role.followers() {
            followers.loaded(&self.common, id, entries);
        }
    }

    pub(super) fn on_append_ok(&mut self, from: Member, term: Term, matched: Index) {
        if let Some(followers) = self.role.followers() {
            followers.acknowledged(&mut self.common, from, term, matched);
        }
    }

    /// Handles a rejected append. Only a rejection of the latest append counts: over a new link, a follower can acknowledge entries that it
    /// got over the old one before it rejects the first append, and then it is already known where the logs match.
    pub(super) fn on_append_rejected(&mut self, from: Member, term: Term, prev: Index, hint: (Index, Term)) {
        let is_own = term == self.term();
        let (next, _) = self.common.log.highest_with_term_at_most(hint.1, hint.0);
        if let Some(progress) = self.role.followers().and_then(|followers| followers.of_mut(from))
            && is_own
            && progress.next.prev() == prev
        {
            progress.probe_from(next.next());
        }
    }

    /// Advances the commit index to the last entry that all members of the view hold durably.
    pub(super) fn advance_commit(&mut self) {
        if let BackupRole::Leader(lead) = &mut self.role {
            lead.followers.advance_commit(&mut self.common);
        }
    }

    // --- reads -----------------------------------------------------------------------------------------------

    pub(super) fn heartbeat_due(&mut self) {
        if let Some(followers) = self.role.followers() {
            followers.on_heartbeat_due();
        }
        self.begin_round();
    }

    /// Begins a round of heartbeats, if this replica leads. An answer proves that its sender had promised no newer view after all earlier
    /// reads arrived.
    pub(super) fn begin_round(&mut self) {
        if let BackupRole::Leader(lead) = &mut self.role {
            lead.followers.begin_round(&mut self.common);
        }
    }

    pub(super) fn on_heartbeat_reply(&mut self, from: Member, term: Term, round: Round) {
        let is_own = term == self.term();
        let BackupRole::Leader(lead) = &mut self.role else { return };
        let newest = lead.followers.rounds.newest();
        if let Some(progress) = lead.followers.of_mut(from).filter(|_| is_own) {
            progress.round = progress.round.max(round.min(newest));
            lead.followers.answer_reads(&mut self.common);
        }
    }

    /// Passes this replica's own reads to the leader. It runs after a batch of inputs, when the leader is known.
    pub(super) fn submit_reads(&mut self) {
        let term = self.term();
        for id in std::mem::take(&mut self.common.requested_reads) {
            match &mut self.role {
                BackupRole::Leader(lead) => lead.followers.queue_read(&mut self.common, Requester::Own, id),
                BackupRole::Follower { leader: Some(leader) } => {
                    self.common.send_frame(*leader, Frame::ReadIndex { term, id })
                }
                BackupRole::Follower { leader: None } | BackupRole::Proposer(_) => {}
            }
        }
    }

    pub(super) fn on_read_request(&mut self, from: Member, term: Term, id: u64) {
        let is_own = term == self.term();
        if let BackupRole::Leader(lead) = &mut self.role
            && is_own
        {
            lead.followers.queue_read(&mut self.common, Requester::Peer(from), id);
        }
    }
}

//! The follower's side of the `primary-backup` mode: a member or learner copies the leader's log, and acknowledges what is durable.

use crate::{Body, Entry, Frame, Index, Member, Mode, Output, Round, Term, ViewId};

use super::node::BackupNode;
use super::role::BackupRole;

impl BackupNode {
    pub(super) fn on_append(
        &mut self,
        from: Member,
        view: ViewId,
        prev: (Index, Term),
        commit: Index,
        entries: Vec<Entry>,
    ) {
        let BackupRole::Follower { leader } = &self.role else {
            self.send_view_report(from.id, self.view_report());
            return;
        };
        if view != self.following {
            // So that the leader of an older view, or one this replica could not promise, learns why nothing comes
            // back.
            self.send_view_report(from.id, self.view_report());
            return;
        }
        if leader.is_some() {
            self.common.outputs.push(Output::ResetElectionTimer);
        }
        // Reject the log of a cluster that runs in `quorum` mode.
        let is_other = |e: &Entry| matches!(&e.body, Body::Founding(record) if record.mode != Mode::PrimaryBackup);
        let fits = !entries.iter().any(is_other) && self.common.follow(from.id, self.term(), prev, commit, entries);
        if fits && self.common.tickets.durable().index() >= self.common.verified {
            self.acknowledge();
        }
    }

    pub(super) fn acknowledge(&mut self) {
        if matches!(self.role, BackupRole::Follower { .. }) {
            self.common.acknowledge(self.following.proposer.id, self.term());
        }
    }

    /// Answers a heartbeat, but only as a follower of that exact view: the leader's reads rely on an answer meaning that this replica has
    /// promised no newer view.
    pub(super) fn on_heartbeat(&mut self, from: Member, view: ViewId, round: Round, commit: Index) {
        if view != self.following || !matches!(self.role, BackupRole::Follower { leader: Some(_) }) {
            self.send_view_report(from.id, self.view_report());
            return;
        }
        self.common.outputs.push(Output::ResetElectionTimer);
        self.common.commit_to(commit.min(self.common.verified).max(self.common.commit));
        let reply = Frame::HeartbeatReply { term: self.term(), round, received: self.common.verified };
        self.common.heartbeat(from.id, reply);
    }
}

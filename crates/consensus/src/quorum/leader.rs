//! The leader's side of the `quorum` mode, on top of the shared code in `followers`: proposing, stepping down and handing over.

use bytes::Bytes;

use super::node::Node;
use super::role::{HandOver, Leader, QuorumRole};
use crate::frame::Frame;
use crate::majority;
use crate::progress::Flow;
use crate::types::{Body, Entry, Format, Index, Member, ReplicaId, Term};

impl Node {
    pub(crate) fn leader(&mut self) -> Option<&mut Leader> {
        match &mut self.role {
            QuorumRole::Leader(leader) => Some(leader),
            QuorumRole::Follower { .. } | QuorumRole::PreCandidate(_) | QuorumRole::Candidate(_) => None,
        }
    }

    // --- proposing and committing ----------------------------------------------------------------------------

    pub(crate) fn propose(&mut self, payloads: Vec<Bytes>) {
        let term = self.hard.term;
        let QuorumRole::Leader(leader) = &mut self.role else { return };
        match &mut leader.transfer {
            Some(transfer) => transfer.held.extend(payloads),
            None => {
                for payload in payloads {
                    self.common.append_as_leader(term, Body::Command(payload));
                }
            }
        }
    }

    pub(crate) fn allow(&mut self, format: Format) {
        if self.leader().is_some_and(|leader| leader.transfer.is_none()) {
            self.common.append_as_leader(self.hard.term, Body::Allow(format));
        }
    }

    /// Advances the commit index to the last entry of this term that a majority of the voters holds durably.
    pub(crate) fn advance_commit(&mut self) {
        let QuorumRole::Leader(leader) = &mut self.role else { return };
        if leader.followers.advance_commit(&mut self.common) {
            self.remember_acknowledged();
            self.answer_change();
        }
    }

    /// Records how much of the committed log each follower holds. One that reconnects with less was restored from a copy.
    fn remember_acknowledged(&mut self) {
        let QuorumRole::Leader(leader) = &self.role else { return };
        for progress in leader.followers.progress.values().filter(|p| p.matched > Index(0)) {
            let known = self.acknowledged.entry(progress.member).or_default();
            *known = progress.matched.min(self.common.commit).max(*known);
        }
    }

    /// Sends each follower the appends that are due to it, and tells a successor that has caught up to stand for election.
    pub(crate) fn broadcast(&mut self) {
        let QuorumRole::Leader(leader) = &mut self.role else { return };
        leader.followers.broadcast(&mut self.common);
        self.send_timeout_now(false);
    }

    pub(crate) fn loaded_for_peer(&mut self, id: ReplicaId, entries: Vec<Entry>) {
        if let QuorumRole::Leader(leader) = &mut self.role {
            leader.followers.loaded(&self.common, id, entries);
        }
    }

    pub(crate) fn on_append_ok(&mut self, from: Member, term: Term, matched: Index) {
        self.adopt_term(term);
        let QuorumRole::Leader(leader) = &mut self.role else { return };
        if leader.followers.acknowledged(&mut self.common, from, term, matched) {
            leader.responded.insert(from);
        }
    }

    pub(crate) fn on_append_rejected(&mut self, from: Member, term: Term, prev: Index, hint: (Index, Term)) {
        self.adopt_term(term);
        let own = self.hard.term;
        let (next, _) = self.common.log.highest_with_term_at_most(hint.1, hint.0);
        let Some(leader) = self.leader() else { return };
        if term != own {
            return;
        }
        leader.responded.insert(from);
        if let Some(progress) = leader.followers.of_mut(from) {
            // A rejection is stale if it is not of the latest append, or if a snapshot is on offer. A rejection of an entry that has
            // matched comes from a broken follower.
            if matches!(progress.flow, Flow::Snapshot) {
                return;
            }
            if progress.next.prev() == prev || matches!(progress.flow, Flow::Stream(_)) && prev > progress.matched {
                progress.probe_from(next.next());
            }
        }
    }

    // --- keeping and giving up leadership --------------------------------------------------------------------

    /// Steps down if no majority has answered for an election timeout, so that this leader's clients learn of it.
    pub(crate) fn quorum_check_due(&mut self) {
        let voters = self.common.log.voters();
        let QuorumRole::Leader(leader) = &mut self.role else { return };
        leader.responded.insert(self.common.me);
        let responded = voters.iter().filter(|v| leader.responded.contains(v)).count();
        leader.responded_before = std::mem::take(&mut leader.responded);
        if responded < majority::majority(voters.len()) {
            self.leader_lost = true;
            self.become_follower(None);
            return;
        }
        self.expire_transfer();
    }

    fn expire_transfer(&mut self) {
        let Some(leader) = self.leader() else { return };
        let Some(transfer) = &mut leader.transfer else { return };
        transfer.checks += 1;
        if transfer.checks >= 2 {
            let held = leader.transfer.take().map(|t| t.held).unwrap_or_default();
            self.propose(held);
        }
    }

    /// Handles a stall of this replica, such as a hanging disk: a leader hands over to the most up-to-date voter and
    /// steps down.
    ///
    /// The stalled state lasts until the disk confirms a write, so it begins only if a write is outstanding. Otherwise:
    ///   1. one of three replicas is dead; replica 1, whose log is the longest, was slow for a moment, but its disk is
    ///      idle;
    ///   2. 1 does not stand for election, and refuses to vote for 2, whose log is shorter; refusing writes nothing to
    ///      disk;
    ///   3. there is never a leader again.
    pub(crate) fn on_stalled(&mut self) {
        self.stalled = !self.common.tickets.is_idle();
        if matches!(self.role, QuorumRole::Leader(_)) {
            self.hand_over(None);
            // With a hanging disk nothing more will match: the voters judge the candidate's log.
            self.send_timeout_now(true);
            // If no other replica takes over, the disk's next answer lets this one stand again.
            self.become_follower(None);
        }
    }

    /// Starts handing leadership to `to`, or to the most up-to-date voter if `to` is `None`.
    pub(crate) fn hand_over(&mut self, to: Option<ReplicaId>) {
        let voters = self.other_voters();
        let Some(leader) = self.leader() else { return };
        let best = voters
            .iter()
            .filter(|voter| to.is_none_or(|to| voter.id == to))
            .filter_map(|v| leader.followers.of(*v))
            .max_by_key(|p| (p.matched, std::cmp::Reverse(p.member.id)))
            .map(|p| p.member.id);
        if let (Some(to), None) = (best, &leader.transfer) {
            leader.transfer = Some(HandOver { to, is_notified: false, held: Vec::new(), checks: 0 });
        }
    }

    /// Tells the successor to stand for election once it holds the whole log, or immediately if `at_once` is set.
    fn send_timeout_now(&mut self, at_once: bool) {
        let term = self.hard.term;
        let last = self.common.log.last();
        let Some(leader) = self.leader() else { return };
        let Some(transfer) = &mut leader.transfer else { return };
        let caught_up = leader.followers.progress.get(&transfer.to).is_some_and(|p| p.matched == last);
        if !transfer.is_notified && (caught_up || at_once) {
            transfer.is_notified = true;
            let to = transfer.to;
            self.common.send_frame(to, Frame::TimeoutNow { term });
        }
    }
}

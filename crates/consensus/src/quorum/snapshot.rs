//! Log compaction, and snapshots for followers that lack compacted entries.
//!
//! The log is kept for ever unless its owner asks otherwise. What may go is decided outside; here is the rule that it must
//! keep: nothing is cut away that the state could still need, and it could need whatever a crash of the machine takes it
//! back to. Followers are not asked: one that is dead must not fill the others' disks. One that comes back too late is
//! offered a copy of the state.
//!
//! A new replica gets no snapshot while the log is whole, because it would lack the history that the operator has chosen to keep.
//!
//! The copy itself never passes through here. The leader offers it; the follower decides whether it wants it,
//! once when it is offered and again when it is there, because much can happen meanwhile:
//!   1. replica 3 lacks entries 5 to 90; leader 1 has cut them, and offers its state after 90;
//!   2. 1 dies while 3 fetches; 2, which has cut nothing, leads, and sends 3 the entries up to 120, which are committed;
//!   3. the copy is there: were it installed, 3 would forget 30 entries that it has acknowledged.

use super::node::Node;
use super::role::QuorumRole;
use crate::contract::Output;
use crate::frame::Frame;
use crate::log::stored::{Checkpoint, Snapshot};
use crate::types::{Index, Member, Term};

impl Node {
    /// Returns the matched index of the slowest linked follower that is sent entries rather than a snapshot. Returns `None` unless this
    /// replica leads and has such a follower.
    pub fn slowest_follower_index(&self) -> Option<Index> {
        let QuorumRole::Leader(leader) = &self.role else { return None };
        let base = self.common.log.base();
        leader.followers.progress.values().map(|p| p.matched).filter(|matched| *matched >= base).min()
    }

    /// Compacts the log up to and including `mark`, provided that the durable state includes that entry.
    pub(crate) fn cut(&mut self, mark: Checkpoint) {
        if mark.index > self.state_durable || mark.index <= self.common.log.base() {
            return;
        }
        assert!(
            self.state_durable <= self.common.applying.applied,
            "the state is durable up to {}, but has applied {}",
            self.state_durable,
            self.common.applying.applied
        );
        self.common.log.cut(mark.index);
        self.common.batch.cut = Some(mark);
    }

    // --- the leader ------------------------------------------------------------------------------------------

    /// Offers `snapshot` to all followers that need one. There is one snapshot at a time, so it replaces any earlier offer.
    pub(crate) fn offer_snapshot(&mut self, snapshot: &Snapshot) {
        let term = self.hard.term;
        let base = self.common.log.base();
        let QuorumRole::Leader(leader) = &self.role else { return };
        let waiting: Vec<_> = leader.followers.needing_snapshot().collect();
        if snapshot.base.index < base && !waiting.is_empty() {
            // More was cut away while it was made.
            self.common.outputs.push(Output::MakeSnapshot(base));
            return;
        }
        for id in waiting {
            self.common.send_frame(id, Frame::Snapshot { term, snapshot: snapshot.clone() });
        }
    }

    // --- the follower ----------------------------------------------------------------------------------------

    pub(crate) fn snapshot_offered(&mut self, from: Member, term: Term, snapshot: Snapshot) {
        if term < self.hard.term {
            let term = self.hard.term;
            let prev = snapshot.base.index;
            let hint = self.common.log.last();
            let hint_term = self.common.log.last_term();
            self.common.send_frame(from.id, Frame::AppendReject { term, prev, hint, hint_term });
            return;
        }
        self.adopt_term(term);
        self.follow_leader(from.id);
        let index = snapshot.base.index;
        if self.wants(&snapshot) {
            self.common.outputs.push(Output::Fetch(from.id, snapshot));
        } else if index <= self.common.commit || self.common.log.term_at(index) == Some(snapshot.base.term) {
            // What is committed, here or there, is the same in both logs: that is as good as an append that fitted.
            self.common.verified = self.common.verified.max(index.min(self.common.log.last()));
            self.acknowledge();
        }
    }

    pub(crate) fn snapshot_fetched(&mut self, snapshot: Snapshot) {
        if self.wants(&snapshot) {
            self.common.outputs.push(Output::Install(snapshot));
        }
    }

    /// Returns whether this replica should install `snapshot`: it is from this cluster, and ends with a committed entry that this log
    /// lacks. The whole log may then be dropped, because a log that differs from the committed one at some entry holds nothing committed
    /// from there on.
    pub fn wants(&self, snapshot: &Snapshot) -> bool {
        let base = snapshot.base;
        // Not by the record alone: a cluster that was founded again has that of the one before.
        let same_cluster = match (&self.common.founding.record, snapshot.record()) {
            (_, None) => false,
            (None, Some(_)) => true,
            (Some(own), Some(theirs)) => own == theirs && self.common.founding.cluster == snapshot.cluster(),
        };
        let leads = matches!(self.role, QuorumRole::Leader(_));
        let lacks = base.index > self.common.commit && self.common.log.term_at(base.index) != Some(base.term);
        same_cluster && !leads && lacks
    }
}

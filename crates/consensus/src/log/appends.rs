//! A follower's handling of appends, in both modes: it copies the leader's log, and acknowledges what is durable.

use super::ticket::DurableIndex;
use crate::common::CommonState;
use crate::frame::Frame;
use crate::types::{Body, Entry, Index, ReplicaId, Term};

impl CommonState {
    /// Accepts an append if this log contains the entry `prev`, and otherwise rejects it, with a hint where the logs may match. Returns
    /// whether it was accepted.
    pub(crate) fn follow(
        &mut self,
        leader: ReplicaId,
        term: Term,
        prev: (Index, Term),
        commit: Index,
        entries: Vec<Entry>,
    ) -> bool {
        if self.reject_if_missing(leader, term, prev) {
            return false;
        }
        let end = entries.last().map_or(prev.0, |e| e.index);
        self.append_new_entries(leader, entries);
        self.verified = self.verified.max(end);
        // Commit no further than this append has verified: later entries may still be another leader's.
        self.commit_to(commit.min(end).max(self.commit));
        true
    }

    /// Rejects appends that follow the entry `prev`, if this log lacks it. Returns whether it does.
    #[inline]
    pub(crate) fn reject_if_missing(&mut self, leader: ReplicaId, term: Term, prev: (Index, Term)) -> bool {
        let is_missing = self.log.term_at(prev.0) != Some(prev.1);
        if is_missing {
            let (hint, hint_term) = self.log.highest_with_term_at_most(prev.1, prev.0);
            self.send_frame(leader, Frame::AppendReject { term, prev: prev.0, hint, hint_term });
        }
        is_missing
    }

    /// Appends the entries that are new, after truncating any that conflict with them.
    fn append_new_entries(&mut self, leader: ReplicaId, entries: Vec<Entry>) {
        for entry in entries {
            match self.log.term_at(entry.index) {
                Some(term) if term == entry.term => continue,
                Some(_) => self.truncate_from(entry.index),
                None => {}
            }
            if let Body::Founding(record) = &entry.body {
                self.join_as_learner(leader, record);
            }
            self.append(entry);
        }
    }

    /// Acknowledges the part of the log that matches the leader's *and* is durable here. Returns the acknowledged index, or `None` if
    /// nothing is known to match.
    pub(crate) fn acknowledge(&mut self, leader: ReplicaId, term: Term) -> Option<DurableIndex> {
        if self.verified == Index(0) {
            return None;
        }
        let matched = self.tickets.durable().at_most(self.verified);
        self.send_frame(leader, Frame::AppendOk { term, matched });
        Some(matched)
    }
}

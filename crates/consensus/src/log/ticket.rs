//! Tickets: what this replica may claim to hold on stable storage.
//!
//! Every batch handed to the store carries a ticket; the store confirms tickets in order. A [`DurableIndex`] of our own can only be created
//! here, from confirmed tickets, and the frames that acknowledge entries take nothing else: that an entry is acknowledged before its fsync
//! does not compile.
//!
//! Invariants:
//! - `durable` never exceeds the log's last index: a truncation lowers it, and voids the claims of tickets that are
//!   still out. Without that, a late "index 10 is synced" would speak for the *new* entry 10:
//!   1. entry 10 of term 2 goes to the store under ticket 7;
//!   2. a leader of term 3 truncates from 9 on, and sends its own 9 and 10 under ticket 8;
//!   3. ticket 7 is confirmed: it must not say that today's entry 10 is durable.

use std::collections::VecDeque;

use crate::types::{Index, Ticket};

/// An index up to which a log is on stable storage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct DurableIndex(Index);

impl DurableIndex {
    /// Returns the plain log index, for arithmetic and for encoding it in a message.
    #[inline]
    pub fn index(self) -> Index {
        self.0
    }

    /// Wraps an index that a peer's frame claims to be durable. Only decoders may call this.
    #[inline]
    pub fn claimed_by_peer(index: Index) -> Self {
        Self(index)
    }

    /// Returns this index, lowered to `index` if that is smaller.
    #[must_use]
    pub fn at_most(self, index: Index) -> Self {
        Self(self.0.min(index))
    }
}

/// One batch on its way to the disk.
#[derive(Clone, Debug)]
struct PendingBatch {
    ticket: Ticket,
    /// The log's last index once the batch is durable; lowered by truncations that were ordered after it.
    last: Index,
}

/// Numbers the batches of log writes, tracks those that are not yet confirmed as on disk, and so knows how much of the log is durable.
#[derive(Clone, Debug, Default)]
pub struct Tickets {
    issued: Ticket,
    last_confirmed: Ticket,
    pending: VecDeque<PendingBatch>,
    durable: DurableIndex,
    /// The newest ticket whose batch writes term or vote.
    last_hard: Ticket,
}

impl Tickets {
    /// Creates the tracker after a start. The log is durable up to `last`, because recording the start in the log's file has synced it.
    pub fn recovered(last: Index) -> Self {
        Self { durable: DurableIndex(last), ..Self::default() }
    }

    /// Returns the ticket for a batch after which the log ends at `last`. `hard` says whether the batch writes the term and vote, or the
    /// views.
    pub fn issue(&mut self, last: Index, hard: bool) -> Ticket {
        self.issued = self.issued.next();
        self.pending.push_back(PendingBatch { ticket: self.issued, last });
        if hard {
            self.last_hard = self.issued;
        }
        self.issued
    }

    /// Records that the entry at `from` and all later ones were dropped, so that confirming an earlier write cannot mark them as durable.
    pub fn truncate_from(&mut self, from: Index) {
        self.durable = self.durable.at_most(from.prev());
        for pending in &mut self.pending {
            pending.last = pending.last.min(from.prev());
        }
    }

    /// Records that the batch of log writes with the sequence number `ticket` is durable, and all earlier ones.
    pub fn confirm_ticket(&mut self, ticket: Ticket) {
        assert!(ticket <= self.issued, "the store confirms ticket {ticket}, but only {} were issued", self.issued);
        while self.pending.front().is_some_and(|p| p.ticket <= ticket) {
            let done = self.pending.pop_front().expect("there is a front");
            self.durable = self.durable.max(DurableIndex(done.last));
        }
        self.last_confirmed = self.last_confirmed.max(ticket);
    }

    /// How far this replica's own log is on stable storage.
    pub fn durable(&self) -> DurableIndex {
        self.durable
    }

    /// Returns whether every issued batch that writes term and vote is durable. Until then, frames that depend on them must wait.
    pub fn hard_state_is_durable(&self) -> bool {
        self.last_hard <= self.last_confirmed
    }

    /// Returns whether every batch of log writes is confirmed as durable.
    #[inline]
    pub fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_ticket_does_not_confirm_a_new_entry_at_its_index() {
        let mut tickets = Tickets::recovered(Index(8));
        let old = tickets.issue(Index(10), false);
        tickets.truncate_from(Index(9));
        let new = tickets.issue(Index(10), false);
        tickets.confirm_ticket(old);
        assert_eq!(tickets.durable().index(), Index(8));
        tickets.confirm_ticket(new);
        assert_eq!(tickets.durable().index(), Index(10));
    }

    #[test]
    fn truncating_durable_entries_lowers_the_claim() {
        let mut tickets = Tickets::recovered(Index(8));
        tickets.truncate_from(Index(5));
        assert_eq!(tickets.durable().index(), Index(4));
    }

    #[test]
    fn a_vote_is_not_durable_until_its_ticket_is_confirmed() {
        let mut tickets = Tickets::recovered(Index(1));
        let vote = tickets.issue(Index(1), true);
        let _append = tickets.issue(Index(2), false);
        assert!(!tickets.hard_state_is_durable());
        tickets.confirm_ticket(vote);
        assert!(tickets.hard_state_is_durable());
        assert!(!tickets.is_idle());
    }
}

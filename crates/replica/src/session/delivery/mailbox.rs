//! Tracks which messages a connection was shown, which it missed, and which are marked as delivered. This is plain data; the logic is in
//! `mod.rs`.

use chat::{AccountId, IdRange, MessageId, ShownRanges};

use super::marks::{PendingReceipts, ReadyReceipts};
use super::unacked::Unacked;
use crate::session::messages::Slot;

/// A connection's delivery state for the account to which it is logged in.
#[derive(Debug, Default)]
pub(crate) struct SessionMailbox {
    pub(crate) account: AccountId,
    pub(crate) shown: ShownRanges,
    /// All pushes up to this id are marked as delivered, or will be.
    pub(crate) marked_to: MessageId,
    /// The ids of the messages that this connection sent itself, and that are newer than the last one that was pushed
    /// to it. They are left out when it catches up on missed messages.
    pub(crate) own: Vec<MessageId>,
    /// The id of the newest push that was dropped.
    pub(crate) missed_to: MessageId,
    /// Whether the mailbox has more messages after the last page that was fetched.
    pub(crate) has_more: bool,
    pub(crate) feed: Option<Refetch>,
    /// The number of consecutive fetches that did not find the missed messages in the mailbox.
    pub(crate) failed_refetches: u8,
    /// An upper bound on the messages that an `ack` could mark as delivered.
    pub(crate) unacked: Unacked,
    /// Whether the connection is in manual mode, where only an `ack` marks messages as delivered.
    pub(crate) manual: bool,
    /// Whether messages that were shown before the last login may not be marked as delivered yet.
    pub(crate) is_unsettled: bool,
    /// The pending delivery receipts, including those of accounts to which the connection was logged in earlier.
    pub(crate) marks: PendingReceipts,
    pub(crate) marking: Option<Box<ReceiptsInFlight>>,
}

/// A pending read of the messages that the connection has missed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Refetch {
    pub(crate) slot: Slot,
    /// The newest message that was known to be missed when the read began.
    pub(crate) missed_to: MessageId,
    /// The bytes of memory that are reserved for the answer.
    pub(crate) expected: usize,
}

#[derive(Debug)]
pub(crate) struct ReceiptsInFlight {
    pub(crate) slot: Slot,
    pub(crate) marks: ReadyReceipts,
}

impl SessionMailbox {
    /// Starts tracking `account` after a login. Messages after `pushes_after` arrive as pushes.
    pub(crate) fn enter(&mut self, account: AccountId, pushes_after: MessageId) {
        self.leave();
        self.account = account;
        self.shown = ShownRanges { backlog_to: MessageId(0), pushes_after, pushed_to: pushes_after };
        self.marked_to = pushes_after;
    }

    /// Resets the state after a logout. Messages on their way to the client are still marked as delivered.
    pub(crate) fn leave(&mut self) {
        *self = Self {
            is_unsettled: self.is_unsettled || !self.is_all_marked(),
            manual: self.manual,
            marks: std::mem::take(&mut self.marks),
            marking: self.marking.take(),
            ..Self::default()
        };
    }

    /// Switches to manual mode: only an `ack` marks messages as delivered, even those that the client's kernel already has.
    pub(crate) fn switch_to_manual_ack(&mut self) {
        self.manual = true;
        self.marks.forget();
        self.is_unsettled = false;
    }

    pub(crate) fn is_behind(&self) -> bool {
        self.has_more || self.missed_to > self.shown.pushed_to
    }

    pub(crate) fn miss(&mut self, id: MessageId) {
        self.missed_to = self.missed_to.max(id);
    }

    pub(crate) fn is_refetch_slot(&self, slot: Slot) -> bool {
        self.feed.is_some_and(|feed| feed.slot == slot)
    }

    pub(crate) fn pushed(&mut self, id: MessageId) {
        self.shown.pushed_to = id.max(self.shown.pushed_to);
        let passed = self.own.partition_point(|own| *own <= self.shown.pushed_to);
        if passed == self.own.len() {
            self.own = Vec::new();
        } else {
            self.own.drain(..passed);
        }
    }

    /// Records that the message `id` ends at the offset `end_of_output`, so that it is marked once the client's kernel has acknowledged it.
    /// All other messages of the account between `after` and `id` were shown, or need no mark.
    pub(crate) fn mark_later(&mut self, end_of_output: u64, after: MessageId, id: MessageId) {
        self.unacked.shown(id);
        if !self.manual {
            let ids = IdRange { from: MessageId(after.0.saturating_add(1)), to: id };
            self.marks.shown(end_of_output, self.account, ids);
        }
    }

    /// Returns whether delivery receipts are being submitted, or are ready to be.
    pub(crate) fn is_marking(&self) -> bool {
        self.marks.has_ready() || self.marking.is_some()
    }

    /// Returns whether every message that the server has to mark as delivered is marked.
    pub(crate) fn is_all_marked(&self) -> bool {
        !self.marks.wait() && !self.is_marking()
    }

    /// Returns the bytes of memory held, including those reserved for a pending page.
    pub(crate) fn held(&self) -> usize {
        self.feed.map_or(0, |feed| feed.expected) + self.own.capacity() * size_of::<MessageId>()
    }
}

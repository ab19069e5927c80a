//! What a connection was shown of its account's mailbox, what it missed, and what is marked. Plain data: `mod.rs` has the rules.

use chat::{AccountId, IdRange, MessageId, Shown};

use super::marks::{Marks, Ready};
use super::unacked::Unacked;
use crate::session::messages::Slot;

/// Of the account that the connection speaks for.
#[derive(Debug, Default)]
pub(crate) struct SessionMailbox {
    pub(crate) account: AccountId,
    pub(crate) shown: Shown,
    /// All pushes up to this one are marked, or will be.
    pub(crate) marked_to: MessageId,
    /// Messages that this connection sent, newer than the newest push.
    pub(crate) own: Vec<MessageId>,
    /// The newest push that was dropped.
    pub(crate) missed_to: MessageId,
    /// The last page was not the end of the mailbox.
    pub(crate) has_more: bool,
    pub(crate) feed: Option<Refetch>,
    /// How often in a row the missed messages were not in the mailbox.
    pub(crate) vain_feeds: u8,
    /// The messages that an `ack` could mark.
    pub(crate) unacked: Unacked,
    /// Only `ack` marks.
    pub(crate) manual: bool,
    /// Messages that were shown before the last login may not be marked yet.
    pub(crate) is_unsettled: bool,
    /// Also of earlier accounts.
    pub(crate) marks: Marks,
    pub(crate) marking: Option<Box<Marking>>,
}

/// The missed messages were asked for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Refetch {
    pub(crate) slot: Slot,
    /// The newest that was known to be missed then.
    pub(crate) missed_to: MessageId,
    /// Memory for the page.
    pub(crate) expected: usize,
}

#[derive(Debug)]
pub(crate) struct Marking {
    pub(crate) slot: Slot,
    pub(crate) marks: Ready,
}

impl SessionMailbox {
    /// The connection speaks for the account from now on.
    pub(crate) fn enter(&mut self, account: AccountId, pushes_after: MessageId) {
        self.leave();
        self.account = account;
        self.shown = Shown { backlog_to: MessageId(0), pushes_after, pushed_to: pushes_after };
        self.marked_to = pushes_after;
    }

    /// The connection speaks for no account any more. Messages on their way to the peer are still marked.
    pub(crate) fn leave(&mut self) {
        *self = Self {
            is_unsettled: self.is_unsettled || !self.is_all_marked(),
            manual: self.manual,
            marks: std::mem::take(&mut self.marks),
            marking: self.marking.take(),
            ..Self::default()
        };
    }

    /// From now on only an `ack` marks, also messages that the peer's kernel has already.
    pub(crate) fn turn_manual(&mut self) {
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

    pub(crate) fn is_fed_by(&self, slot: Slot) -> bool {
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

    /// The output ends with a message. All others of the account after `after` were shown, or need no mark.
    pub(crate) fn mark_later(&mut self, end_of_output: u64, after: MessageId, id: MessageId) {
        self.unacked.shown(id);
        if !self.manual {
            let ids = IdRange { from: MessageId(after.0.saturating_add(1)), to: id };
            self.marks.shown(end_of_output, self.account, ids);
        }
    }

    /// Whether marks are on their way, or can be.
    pub(crate) fn is_marking(&self) -> bool {
        self.marks.are_ready() || self.marking.is_some()
    }

    /// Whether all messages are marked that the server has to mark.
    pub(crate) fn is_all_marked(&self) -> bool {
        !self.marks.wait() && !self.is_marking()
    }

    /// Bytes of memory, also for the page that was asked for.
    pub(crate) fn held(&self) -> usize {
        self.feed.map_or(0, |feed| feed.expected) + self.own.capacity() * size_of::<MessageId>()
    }
}

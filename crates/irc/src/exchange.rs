//! The state that the translator and its dialog share. The dialog is a future, so both hold it by a shared reference.

use std::collections::VecDeque;
use std::time::Instant;

use chat::{MessageId, Millis};
use plainsong_bounds::{OutputBuffer, TurnBudget};
use plainsong_client::Reply;

use crate::line::IrcFramer;
use crate::push_queue::PushQueue;

/// The dialog goes on only while the output has this much room. It is enough for the few lines that the dialog writes before it waits
/// again, for the held beginning of a labelled answer, and for `PING` and `ERROR`.
const OUTPUT_RESERVE_BYTES: usize = 12 * 1024;
/// The maximum number of ack points. When it is reached, they are merged in pairs.
const ACK_POINTS_MAX: usize = 64;
/// The maximum number of direct messages in flight to the client's kernel. The client library keeps a record of each until its `ack`.
const DIRECT_IN_TRANSIT_MAX: usize = 512;

/// Which data lines of a reply the gateway keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplyPart {
    Whole,
    /// Only the first lines: those within [`ReplyPart::PAGE_BYTES`], and one more line.
    Page,
    /// The messages in the reply to a `history` request, without their texts.
    WithoutTexts,
}

impl ReplyPart {
    pub(crate) const PAGE_BYTES: usize = 24 * 1024;
}

/// An I/O action for the driver to perform.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum DriverAction {
    /// Send this request to the replica, and keep this part of its reply. The connection waits for the reply.
    Ask(String, ReplyPart),
    /// Acknowledge this many messages of the client library, counted from its first, because the IRC client's kernel has them.
    Acknowledge(u64),
    /// Fetch the messages that were undelivered at the login.
    FetchUndelivered,
    /// Leave the remaining messages from before the login undelivered.
    LeaveUndelivered,
    /// Wake all connections, because there is a new list of who is online.
    WakeAll,
    /// Log this warning for the operator.
    Warn(String),
}

/// An *ack point*: a position in the output, and the messages that count as received once the client's kernel has acknowledged the output
/// up to `end`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct AckPoint {
    pub(crate) end: u64,
    /// The id of the newest message up to this point, for the client's bookmark.
    pub(crate) newest: Option<MessageId>,
    /// The number of messages from the client library so far, if the last of them needs an `ack`.
    pub(crate) messages: Option<u64>,
    /// How many messages since the previous ack point need an `ack`.
    pub(crate) direct: usize,
}

impl AckPoint {
    /// Merges a later ack point into this one, which moves to the later position.
    pub(crate) fn merge(&mut self, later: Self) {
        self.end = later.end;
        self.newest = self.newest.max(later.newest);
        self.messages = self.messages.max(later.messages);
        self.direct += later.direct;
    }
}

#[derive(Debug)]
pub(crate) struct IrcExchange {
    pub(crate) now: Instant,
    /// The wall-clock time that corresponds to `now`.
    pub(crate) date: Millis,
    /// The work that the connection may still do in this turn.
    pub(crate) budget: TurnBudget,

    // For the dialog.
    pub(crate) input: IrcFramer,
    pub(crate) is_input_over: bool,
    /// The name of the cluster, or `None` until a replica serves the connection.
    pub(crate) cluster: Option<String>,
    pub(crate) pushes: PushQueue,
    /// The reply to the pending request, with the number of queued pushes that came before it.
    pub(crate) reply: Option<(Reply, usize)>,

    // From the dialog.
    pub(crate) output: OutputBuffer,
    pub(crate) ack_points: VecDeque<AckPoint>,
    /// The number of direct messages in the output that the IRC client's kernel has not acknowledged yet: the sum of
    /// [`AckPoint::direct`].
    pub(crate) direct_in_transit: usize,
    pub(crate) actions: VecDeque<DriverAction>,
    pub(crate) awaits_reply: bool,
    /// The account's name and the client's `USER` name, or `None` until the welcome (numeric 001) is sent.
    pub(crate) identity: Option<(String, String)>,
    /// The deadline of the login that is in progress, if any.
    pub(crate) login_ends_at: Option<Instant>,
    /// When the waiting dialog must be polled again, even if no input arrives.
    pub(crate) wakes_at: Option<Instant>,
    /// The reason for closing the connection, or `None` while it stays open.
    pub(crate) ending: Option<String>,
}

impl IrcExchange {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            now,
            date: Millis(0),
            budget: TurnBudget::new(),
            input: IrcFramer::default(),
            is_input_over: false,
            cluster: None,
            pushes: PushQueue::default(),
            reply: None,
            output: OutputBuffer::new(),
            ack_points: VecDeque::new(),
            direct_in_transit: 0,
            actions: VecDeque::new(),
            awaits_reply: false,
            identity: None,
            login_ends_at: None,
            wakes_at: None,
            ending: None,
        }
    }

    pub(crate) fn has_room(&self) -> bool {
        self.output.room() >= OUTPUT_RESERVE_BYTES
    }

    /// Returns whether the dialog may write a few more lines in this turn: the output has room, and the budget is not spent. A closing
    /// connection ignores the budget, so that no answer is cut off.
    pub(crate) fn may_continue(&self) -> bool {
        self.has_room() && (!self.budget.is_spent() || self.ending.is_some())
    }

    /// Returns whether so many direct messages are unacknowledged by the IRC client's kernel that further pushed
    /// messages must wait.
    pub(crate) fn has_many_in_transit(&self) -> bool {
        self.direct_in_transit >= DIRECT_IN_TRANSIT_MAX
    }

    /// Adds whole lines to the output, and closes the connection if they do not fit. Callers wait for room first, so
    /// only a bug can cause that.
    pub(crate) fn write(&mut self, lines: &[u8]) {
        self.budget.spend(lines.len());
        if let Err(full) = self.output.push(lines) {
            debug_assert!(self.ending.is_some(), "the dialog has not waited for room");
            self.end(&full.to_string());
        }
    }

    /// Asks for the connection to be closed. Only the first reason is kept.
    pub(crate) fn end(&mut self, why: &str) {
        self.ending.get_or_insert_with(|| why.to_owned());
    }

    /// Adds an ack point at the current end of the output.
    pub(crate) fn add_ack_point(&mut self, newest: Option<MessageId>, messages: Option<u64>) {
        let new = AckPoint { end: self.output.end(), newest, messages, direct: usize::from(messages.is_some()) };
        self.direct_in_transit += new.direct;
        if let Some(last) = self.ack_points.back_mut().filter(|last| last.end == new.end) {
            last.merge(new);
            return;
        }
        if self.ack_points.len() == ACK_POINTS_MAX {
            for at in 0..ACK_POINTS_MAX / 2 {
                let mut pair = self.ack_points[2 * at];
                pair.merge(self.ack_points[2 * at + 1]);
                self.ack_points[at] = pair;
            }
            self.ack_points.truncate(ACK_POINTS_MAX / 2);
        }
        self.ack_points.push_back(new);
    }
}

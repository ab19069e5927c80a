//! The state of a barrier: a request that runs alone on its connection. This is plain data; the logic is in `barriers.rs` and the modules
//! that it calls.

use std::num::NonZeroU32;
use std::time::Instant;

use chat::{Command, Key, MessageId, Principal, ShownRanges};

use super::messages::Slot;
use crate::session::handlers::context::RunningHandler;
use crate::session::handlers::lines::PendingLines;

/// A request that runs alone, such as `login`. It starts when all earlier requests are answered, and all later ones wait until it ends.
#[derive(Debug)]
pub(super) struct Barrier {
    /// Identifies the answer to the present step.
    pub(super) slot: Slot,
    pub(super) key: Option<Key>,
    /// The time from which `request_timeout_ms` counts. Time spent in background jobs is excluded.
    pub(super) arrived: Instant,
    pub(super) job_since: Instant,
    /// The length of the request's line, in bytes.
    pub(super) cost: usize,
    /// Whether the request is a `create`, a `login` or a `redeem`. Unless such a request succeeds, the connection is logged out.
    pub(super) is_login_attempt: bool,
    pub(super) step: Step,
}

/// What the barrier waits for.
#[derive(Debug)]
pub(super) enum Step {
    /// The request waits for nothing: its next step is being chosen.
    Next,
    /// The request's `async` handler waits for the answer to a read, a write or a job.
    RunningHandler(RunningHandler),
    /// The request's `async` handler waits for room in the output buffer for its next page.
    AwaitRoom(RunningHandler),
    /// The lines that a handler has returned wait for room in the output buffer.
    PrintLines(PendingLines),
    /// A write waits for a check of whether it would be refused. If not, it is submitted concurrently with other
    /// writes.
    Predict(Command),
    /// An `ack` of many messages.
    Ack(AckInProgress),
    Delete(DeleteInProgress),
    Deliver(Deliver),
}

impl Barrier {
    /// Returns the bytes of memory that the request holds.
    pub(super) fn held(&self) -> usize {
        match &self.step {
            Step::RunningHandler(handler) | Step::AwaitRoom(handler) => self.cost + handler.held(),
            _ => self.cost,
        }
    }
}

/// The state of a `delete` request in progress.
#[derive(Debug)]
pub(super) struct DeleteInProgress {
    pub(super) principal: Principal,
    /// Whether the account is gone, although it is not known yet whether this request deleted it.
    pub(super) is_gone: bool,
    /// Whether the deletion has begun: the account has left some of its rooms.
    pub(super) is_begun: bool,
}

/// The state of an `ack` that is split into several log entries.
#[derive(Debug)]
pub(crate) struct AckInProgress {
    pub(super) principal: Principal,
    /// The messages that the connection had been shown when the request began. Only these may be marked as delivered.
    pub(super) shown: ShownRanges,
    pub(super) id: MessageId,
    /// Whether the first entry has been submitted.
    pub(super) is_begun: bool,
}

impl AckInProgress {
    pub(super) fn command(&self, key: Option<&Key>, to: MessageId) -> Command {
        let ranges = self.shown.ranges_up_to(to);
        Command::Ack { principal: self.principal.clone(), key: key.cloned(), id: to, ranges }
    }
}

/// The state of a `deliver` request in progress.
#[derive(Debug)]
pub(super) struct Deliver {
    /// The number of messages that may still be written to the client.
    pub(super) room: u64,
    pub(super) count: u64,
    /// The id of the newest message written so far.
    pub(super) printed_to: MessageId,
    pub(super) step: DeliverStep,
}

/// The phase of a `deliver` request. `delivery/mod.rs` has the logic.
#[derive(Debug)]
pub(super) enum DeliverStep {
    /// Waits for outstanding delivery receipts, and for room in the output buffer.
    Settle,
    /// Waits for the answer to a linearizable read.
    Sync,
    /// The read is answered. If it has more than one page, the feed sends the rest, up to the id `to`.
    Feed { to: MessageId },
    /// Ready to request the next page of undelivered messages.
    Page,
    /// Waits for a page of at most `limit` messages.
    Asked { limit: usize },
    /// All messages are in the output buffer. Waits until the client's kernel has acknowledged the output up to the
    /// offset `end`, and the messages are marked as delivered.
    Acknowledge { end: u64, left: u64 },
}

impl Deliver {
    pub(super) fn new(limit: Option<NonZeroU32>) -> Self {
        let room = limit.map_or(u64::MAX, |limit| limit.get().into());
        Self { room, count: 0, printed_to: MessageId(0), step: DeliverStep::Settle }
    }
}

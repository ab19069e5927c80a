//! The state of one connection. Events change it (`events.rs`). After each, [`SessionCore::take_actions`] returns the bytes to write, the
//! requests to submit, and whether to close the connection.

use core::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use chat::requests::Ops;
use chat::{AccountId, ByeCode, NoteCode, Password, PasswordFingerprint, Principal, ServerLine};

use super::SessionConfig;
use super::barrier::{Barrier, DeliverStep, Step};
use super::input::LineInput;
use super::jobs::Job;
use super::limits::{LINGER, READ_BYTES_MAX, RETRY_PAUSE, UNREAD_MAX};
use super::messages::{SessionRequest, Slot};
use super::output::LineOutput;
use super::replies::Replies;
use crate::session::delivery::mailbox::SessionMailbox;
use crate::session::delivery::marks::UNACKNOWLEDGED_MAX;
use crate::session::limits::credit::WriteCredit;
use crate::session::limits::pace::RequestRateLimiter;
use crate::session::limits::window::{MemoryBudget, MemoryUsage, OUTPUT_BYTES_LOW};

/// The actions that a session's actor must perform after an event, in the order of the fields.
#[derive(Debug, Default)]
pub struct SessionActions {
    pub output: BytesMut,
    /// The requests to send to the actor that runs the replica (`Replicator`), in order.
    pub requests: Vec<SessionRequest>,
    /// The jobs for the background threads that hash passwords and run searches.
    pub jobs: Vec<(Slot, Job)>,
    /// Whether to close the connection, because all output is written and all delivery receipts are submitted.
    pub closed: bool,
    /// Whether to stop waiting for the client, and drop the connection.
    pub over: bool,
    /// The real client address that a proxy has named. Count the connection for this address, and call [`SessionCore::admitted`].
    pub client: Option<IpAddr>,
}

/// How often the kernel must be polled for the bytes that the client has acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum AckPolling {
    /// No message waits for an acknowledgement. Poll only to find out whether the client is still there.
    #[default]
    No,
    /// Pushed messages wait to be marked as delivered, which is not urgent.
    Lazy,
    /// Poll often, because acknowledgements hold up the line that ends the reply to `deliver`, the next message, or the end of the
    /// connection.
    Close,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SessionPhase {
    Serving,
    /// The client has sent `quit`, so later lines have no effect.
    Quitting,
    /// The replica is stopping, so no more requests are started.
    Draining,
    /// All requests are answered. The remaining output and delivery receipts are on their way.
    Ending,
    Closed,
}

/// The ticket that a connection can revoke.
#[derive(Debug)]
pub(super) struct Ticket {
    pub(super) text: Password,
    /// Whether the connection logged in with this ticket. Otherwise the ticket was issued to it.
    pub(super) is_login: bool,
}

#[derive(Debug)]
pub struct SessionCore {
    pub(super) config: Arc<SessionConfig>,
    pub(super) now: Instant,
    pub(super) phase: SessionPhase,
    /// The `bye` line to send after all replies.
    pub(super) pending_bye: Option<(ByeCode, &'static str)>,
    /// When a line last arrived, or the client's kernel last took output.
    pub(super) active: Instant,

    // Output.
    pub(super) output: LineOutput,
    /// The actions that have accumulated since `take_actions` was last called.
    pub(super) actions: SessionActions,
    pub(super) last_slot: Slot,
    /// The `note` lines that wait to be written, at most one for each code.
    pub(super) notes: Vec<(NoteCode, &'static str)>,

    // Flow control and deadlines.
    pub(super) memory: MemoryBudget,
    /// Whether requests or replies are waiting for room in the output.
    pub(super) is_stopped: bool,
    /// Whether pushes or notes are waiting for room in the output.
    pub(super) is_behind: bool,
    /// Whether a refused delivery receipt or mailbox read is waiting to be retried at the next tick.
    pub(super) paused: bool,
    /// When to retry the delivery receipts and reads of missed messages that have failed temporarily.
    pub(super) ticks_at: Option<Instant>,
    /// The deadline after which the session stops waiting for the client.
    pub(super) ends_at: Option<Instant>,

    // Requests.
    /// The address of the trusted proxy at the other end, until its first line, which may name the real client, has
    /// arrived.
    pub(super) proxy: Option<IpAddr>,
    pub(super) input: LineInput,
    pub(super) pace: Option<RequestRateLimiter>,
    /// The time until which the rate limit delays the next line.
    pub(super) paced_until: Option<Instant>,
    /// Whether the next line must wait until `replies` is empty.
    pub(super) next_line_is_blocked: bool,
    /// The requests that were worked on since [`SessionCore::take_ops`].
    pub(super) ops: Ops,
    pub(super) replies: Replies,
    pub(super) credit: WriteCredit,

    // The barrier in progress, if any.
    pub(super) barrier: Option<Box<Barrier>>,
    pub(super) barrier_op: Ops,
    /// The bytes of memory that are reserved for the page that the barrier has requested.
    pub(super) expected: usize,

    // The account.
    pub(super) principal: Option<Principal>,
    /// The fingerprint of the password with which the connection logged in, or `None` if it used a ticket.
    pub(super) password_fingerprint: Option<PasswordFingerprint>,
    /// The ticket of the current login. It has no meaning while `principal` is `None`.
    pub(super) ticket: Option<Ticket>,
    /// Whether the connection has ever logged in, which exempts it from the idle timeout.
    pub(super) has_logged_in: bool,
    pub(super) mailbox: SessionMailbox,
}

impl SessionCore {
    pub fn new(config: Arc<SessionConfig>, now: Instant) -> Self {
        let pace = config.requests_per_second.map(|rate| RequestRateLimiter::new(rate, now));
        let memory = MemoryBudget::new(config.line_bytes);
        let input = LineInput::new(config.line_bytes, pace.is_some());
        let mut core = Self {
            config,
            now,
            phase: SessionPhase::Serving,
            pending_bye: None,
            active: now,
            output: LineOutput::default(),
            actions: SessionActions::default(),
            last_slot: Slot(0),
            notes: Vec::new(),
            memory,
            is_stopped: false,
            is_behind: false,
            paused: false,
            ticks_at: None,
            ends_at: None,
            proxy: None,
            input,
            pace,
            paced_until: None,
            next_line_is_blocked: false,
            ops: Ops::default(),
            replies: Replies::default(),
            credit: WriteCredit::default(),
            barrier: None,
            barrier_op: Ops::default(),
            expected: 0,
            principal: None,
            password_fingerprint: None,
            ticket: None,
            has_logged_in: false,
            mailbox: SessionMailbox::default(),
        };
        core.greet();
        core
    }

    fn greet(&mut self) {
        let cluster_id = self.config.cluster_id.get().map_or("-", String::as_str);
        self.output.line(&ServerLine::hello(self.config.replica.into(), &self.config.cluster, cluster_id));
    }

    #[inline]
    pub fn take_actions(&mut self) -> SessionActions {
        if self.paused {
            self.ticks_at.get_or_insert(self.now + RETRY_PAUSE);
        }
        if self.actions.closed {
            self.end_after(LINGER);
        }
        self.output.move_to(&mut self.actions.output);
        std::mem::take(&mut self.actions)
    }

    /// Returns the kinds of requests that were started or continued since the last call.
    #[inline]
    pub fn take_ops(&mut self) -> Ops {
        let continuing = if self.barrier.is_some() { self.barrier_op } else { Ops::default() };
        std::mem::replace(&mut self.ops, continuing)
    }

    /// Returns how many bytes may be read from the client now.
    pub fn readable(&self) -> usize {
        match self.phase {
            SessionPhase::Serving => {}
            SessionPhase::Quitting | SessionPhase::Draining | SessionPhase::Ending => return 0,
            // The input is ignored, but closing a socket with unread input resets the connection, and the last replies would be lost.
            SessionPhase::Closed => return READ_BYTES_MAX,
        }
        let is_idle = self.replies.is_empty() && self.barrier.is_none() && !self.input.waits();
        self.memory.readable(&self.held(), is_idle).min(READ_BYTES_MAX)
    }

    /// Returns the connection's memory usage, without delivery receipts and the unused parts of its buffers.
    pub fn held(&self) -> MemoryUsage {
        MemoryUsage {
            input: self.input.len(),
            replies: self.replies.held(),
            output: self.output.unsent() as usize,
            printing: self.barrier.as_ref().map_or(0, |barrier| barrier.held()) + self.expected + self.mailbox.held(),
        }
    }

    /// Returns the bytes of the input's buffer, including its unused part.
    pub fn input_buffer_bytes(&self) -> usize {
        self.input.held()
    }

    /// Returns the bytes of memory that the delivery receipts take.
    pub fn receipts_bytes(&self) -> usize {
        self.mailbox.marks.held()
    }

    /// Returns the account to which the connection is logged in, if any.
    #[inline]
    pub fn account(&self) -> Option<AccountId> {
        self.principal.as_ref().map(|principal| principal.id)
    }

    /// Returns how often the kernel must be polled for the client's acknowledgements.
    #[inline]
    pub fn watch(&self) -> AckPolling {
        if self.mailbox.marks.wait() && self.needs_acks_soon() {
            AckPolling::Close
        } else if self.mailbox.marks.wait() {
            AckPolling::Lazy
        } else {
            AckPolling::No
        }
    }

    #[inline]
    fn waits_for(&self) -> Option<&Step> {
        self.barrier.as_deref().map(|barrier| &barrier.step)
    }

    /// Returns whether the connection's progress depends on the client's acknowledgements.
    #[inline]
    fn needs_acks_soon(&self) -> bool {
        let delivering = matches!(self.waits_for(), Some(Step::Deliver(_)));
        self.phase == SessionPhase::Ending || delivering || self.mailbox.marks.room() < UNACKNOWLEDGED_MAX / 2
    }

    /// Returns the number of unsent bytes to which the output must shrink for the session to continue, or `None` if it does not wait for
    /// that.
    #[inline]
    pub fn waits_for_unsent(&self) -> Option<u64> {
        match self.phase {
            SessionPhase::Ending => (self.output.unsent() > 0).then_some(0),
            _ if self.output.unsent() > OUTPUT_BYTES_LOW as u64 => Some(OUTPUT_BYTES_LOW as u64),
            _ => ((self.is_stopped || self.is_behind) && self.output.unsent() > 0).then_some(0),
        }
    }

    /// Whether requests or replies wait for room in the output.
    #[inline]
    pub fn has_stopped_requests(&self) -> bool {
        self.is_stopped
    }

    /// Sets the deadline for the client to read the remaining output to `patience` from now, unless an earlier one is
    /// set.
    pub(super) fn end_after(&mut self, patience: Duration) {
        let at = self.now + patience;
        self.ends_at = Some(self.ends_at.map_or(at, |earlier| earlier.min(at)));
    }

    /// Returns when to call [`SessionCore::handle_deadlines`], or `None` if there is no deadline.
    pub fn next_deadline(&self) -> Option<Instant> {
        if self.phase == SessionPhase::Closed {
            return self.ends_at;
        }
        // Each connection asks this after each event, and most have no deadline.
        let others =
            [self.paced_until, self.ticks_at, self.lines_deadline(), self.idle_deadline(), self.unread_deadline()];
        others.into_iter().fold(self.ends_at, |earliest, at| match (earliest, at) {
            (Some(earliest), Some(at)) => Some(earliest.min(at)),
            (earliest, at) => earliest.or(at),
        })
    }

    /// Returns when the connection times out as idle. Only one that has never logged in and waits for no reply has this deadline.
    pub(super) fn idle_deadline(&self) -> Option<Instant> {
        let waits = self.phase == SessionPhase::Serving && !self.has_logged_in;
        let owed = self.barrier.is_some() || !self.replies.is_empty() || self.input.waits();
        if waits && !owed { self.config.idle.and_then(|idle| self.active.checked_add(idle)) } else { None }
    }

    /// Returns when the remaining lines of a listing are dropped unless the client reads more.
    fn lines_deadline(&self) -> Option<Instant> {
        match self.waits_for() {
            Some(Step::PrintLines(pending)) => pending.deadline(),
            _ => None,
        }
    }

    /// Returns when the connection is closed unless the client reads more, or `None` if no reply is unread. Unread pushes do not count.
    pub fn unread_deadline(&self) -> Option<Instant> {
        self.output.unread_since.and_then(|since| since.checked_add(UNREAD_MAX))
    }

    /// Whether a reply is being printed, so that nothing may come between its lines.
    pub(super) fn is_printing(&self) -> bool {
        match self.waits_for() {
            Some(Step::Deliver(deliver)) => match deliver.step {
                DeliverStep::Sync | DeliverStep::Feed { .. } => false,
                // A push would be one more message to wait for, and so would the next one.
                DeliverStep::Settle => self.mailbox.is_unsettled,
                DeliverStep::Page | DeliverStep::Asked { .. } | DeliverStep::Acknowledge { .. } => true,
            },
            Some(Step::RunningHandler(handler) | Step::AwaitRoom(handler)) => handler.prints,
            Some(Step::PrintLines(_)) => true,
            _ => false,
        }
    }
}

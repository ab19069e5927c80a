//! The operations that all requests share: asking the Replicator, writing output, finishing a barrier, and logging out.

use std::time::Instant;

use bytes::BytesMut;
use chat::{ByeCode, Command, Key, NoteCode, Reply, ServerLine, reads};

use super::barrier::{Barrier, Step};
use super::core::{SessionCore, SessionPhase};
use super::jobs::Job;
use super::limits::PAGE_MESSAGES;
use super::messages::{SessionOp, SessionRequest, Slot, unknown};
use super::replies::Replies;
use crate::session::limits::credit::ENTRY_BYTES;
use crate::session::limits::window::OUTPUT_BYTES_LOW;

impl SessionCore {
    pub(super) fn next_slot(&mut self) -> Slot {
        self.last_slot = Slot(self.last_slot.0 + 1);
        self.last_slot
    }

    /// Queues a request to the Replicator, and returns the slot that identifies its answer. Its timeout counts from `begun`.
    pub(super) fn ask(&mut self, begun: Instant, what: SessionOp) -> Slot {
        let slot = self.next_slot();
        let what = match what {
            SessionOp::Read(query) if self.config.keeps_alerts.is_some() => SessionOp::ReadLocal(query),
            SessionOp::Write(command) if let Some(recoveries) = self.config.keeps_alerts => {
                SessionOp::Keep(command, recoveries)
            }
            what => what,
        };
        self.actions.requests.push(SessionRequest { slot, arrived: begun, what });
        slot
    }

    /// Submits a pipelined write, and reserves the place of its reply. `cost` is the length of its line in bytes.
    pub(super) fn write(&mut self, key: Option<&Key>, cost: usize, command: Command) {
        let to = match &command {
            Command::Send { to, .. } => Some(to.clone()),
            _ => None,
        };
        let Slot(slot) = self.ask(self.now, SessionOp::Write(command));
        self.replies.await_outcome(slot, key, to.as_ref(), cost + ENTRY_BYTES);
    }

    /// Writes the replies that are known, as far as there is room.
    pub(super) fn write_replies(&mut self) {
        while let Some(bytes) = self.replies.next_bytes() {
            if !self.memory.may_reply(&self.held(), bytes) {
                self.is_stopped = true;
                return;
            }
            self.replies.write_next(&mut self.output.bytes);
            self.output.replied();
        }
    }

    /// Returns whether there is room to request the next page of an answer. If the output is too full, the session is marked as stalled.
    pub(super) fn has_room_for_page(&mut self) -> bool {
        let fits = self.memory.page(&self.held()).is_some();
        self.is_stopped |= !fits;
        fits && self.mailbox.marks.room() >= PAGE_MESSAGES
    }

    /// Reserves memory for the next page of a long reply, and returns the most bytes that the page may have. The caller
    /// must have checked that a page fits.
    pub(super) fn expect_page(&mut self) -> usize {
        let bytes_max = self.memory.page(&self.held()).expect("the caller has looked");
        self.expected = self.memory.page_cost(bytes_max);
        bytes_max
    }

    // ---- the barrier

    pub(super) fn open_barrier(&mut self, key: Option<Key>, cost: usize, is_login_attempt: bool) {
        let slot = self.next_slot();
        let now = self.now;
        let barrier = Barrier { slot, key, arrived: now, job_since: now, cost, is_login_attempt, step: Step::Next };
        self.barrier = Some(Box::new(barrier));
    }

    pub(super) fn barrier(&mut self) -> &mut Barrier {
        self.barrier.as_deref_mut().expect("a step is one of a barrier")
    }

    /// Returns what the current barrier request waits for, or `None` if there is no barrier.
    pub(super) fn step(&mut self) -> Option<&mut Step> {
        self.barrier.as_deref_mut().map(|barrier| &mut barrier.step)
    }

    /// Sends a request to the Replicator for the current barrier, which then waits for the answer in `step`.
    pub(super) fn ask_next(&mut self, what: SessionOp, step: Step) {
        let arrived = self.barrier().arrived;
        let slot = self.ask(arrived, what);
        let barrier = self.barrier();
        barrier.slot = slot;
        barrier.step = step;
    }

    /// Asks, for the current barrier, whether `command` would be refused. The barrier then waits for the answer in `step`.
    pub(super) fn predict_next(&mut self, command: Command, step: Step) {
        let query = reads::Predict { write: Box::new((command, self.config.quota)) };
        self.ask_next(SessionOp::Read(query.into()), step);
    }

    /// Starts a background job for the current barrier, which then waits for the result in `step`.
    pub(super) fn start_next(&mut self, job: Job, step: Step) {
        let slot = self.next_slot();
        let now = self.now;
        self.actions.jobs.push((slot, job));
        let barrier = self.barrier();
        barrier.slot = slot;
        barrier.job_since = now;
        barrier.step = step;
    }

    /// Requests a page of the current barrier's answer. Each page gets the full request timeout.
    pub(super) fn ask_page(&mut self, what: SessionOp) {
        self.barrier().slot = self.ask(self.now, what);
    }

    /// Ends the barrier with its final line.
    pub(super) fn finish(&mut self, reply: &Reply<'_>) {
        let Some(barrier) = self.barrier.take() else { return };
        self.expected = 0;
        if barrier.is_login_attempt && !matches!(reply, Reply::Ok(_)) {
            self.refuse_login(barrier.key.as_ref(), reply);
            return;
        }
        self.output.reply(barrier.key.as_ref(), reply);
    }

    /// Ends the barrier, whose final line is in the output.
    pub(super) fn close_barrier(&mut self) {
        debug_assert!(!self.barrier().is_login_attempt, "a refused login ends the one before: see `finish`");
        self.barrier = None;
        self.expected = 0;
        self.output.replied();
    }

    /// Ends the barrier with `UNKNOWN` after an answer of the wrong type, which only a bug in this process can cause. That reply is true in
    /// any case.
    pub(super) fn on_unexpected_answer(&mut self, step: &Step, done: &dyn std::fmt::Debug) {
        debug_assert!(false, "{done:?} is no answer to {step:?}");
        self.finish(&unknown());
    }

    // ---- the account

    /// Refuses a `create` or a `login`, and logs the connection out. The reply waits until the Replicator has confirmed the logout, so that
    /// no push and no presence outlasts it.
    pub(super) fn refuse_login(&mut self, key: Option<&Key>, reply: &Reply<'_>) {
        let mut line = BytesMut::new();
        reply.write(key, &mut line);
        if let Some(Slot(slot)) = self.leave() {
            self.replies.add_held(slot, &line);
        } else {
            debug_assert!(self.replies.is_empty(), "it was begun alone");
            self.output.bytes.extend_from_slice(&line);
            self.output.replied();
        }
    }

    /// Logs the connection out, and tells the Replicator. Returns the slot of its confirmation, or `None` if the connection was not logged
    /// in.
    pub(super) fn leave(&mut self) -> Option<Slot> {
        self.principal.as_ref()?;
        self.log_out_locally();
        Some(self.ask(self.now, SessionOp::Leave))
    }

    /// Logs the connection out locally, when the Replicator already knows.
    pub(super) fn log_out_locally(&mut self) {
        self.principal = None;
        self.mailbox.leave();
    }

    /// Begins to close the connection, with an optional `bye` line. Presence and pushes end at once, even if the client takes long to read
    /// the remaining output.
    pub(super) fn end(&mut self, bye: Option<(ByeCode, &'static str)>) {
        if let Some((code, text)) = bye {
            self.output.line(&ServerLine::bye(code, text));
            self.output.replied();
        }
        self.leave();
        self.phase = SessionPhase::Ending;
        self.paced_until = None;
        self.input.forget();
        self.replies = Replies::default();
        self.barrier = None;
        self.expected = 0;
    }

    // ---- notes

    /// Sends a `note` line. It is held back while it would come between the lines of a reply, or would not fit.
    pub(super) fn note(&mut self, code: NoteCode, text: &'static str) {
        self.queue_note(code, text);
        self.print_notes();
    }

    /// Queues a `note` line for the end of the turn. It replaces a waiting one with the same code.
    pub(super) fn queue_note(&mut self, code: NoteCode, text: &'static str) {
        self.notes.retain(|(held, _)| *held != code);
        self.notes.push((code, text));
    }

    pub(super) fn print_notes(&mut self) {
        if self.notes.is_empty() || self.is_printing() {
            return;
        }
        if self.output.unsent() > OUTPUT_BYTES_LOW as u64 {
            self.is_behind = true;
            return;
        }
        for (code, text) in std::mem::take(&mut self.notes) {
            if matches!(self.phase, SessionPhase::Serving | SessionPhase::Quitting | SessionPhase::Draining) {
                self.output.line(&ServerLine::note(code, text));
            }
        }
    }
}

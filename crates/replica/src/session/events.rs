//! The inputs of a session. Each handler ends with [`SessionCore::settle`], which continues all work that can go on.

use core::net::IpAddr;
use std::time::Instant;

use chat::{AccountId, ByeCode, ErrCode, NoteCode, Refusal, Reply};

use super::barrier::Step;
use super::core::{SessionCore, SessionPhase};
use super::handlers::codes::{ACCOUNT_CHANGED, TICKET_REVOKED};
use super::jobs::JobResult;
use super::limits::DRAIN;
use super::limits::window::OUTPUT_BYTES_LOW;
use super::messages::{RetryLater, SessionResponse, SessionUpdate, Slot};

impl SessionCore {
    /// Sets the current time. Call this before any other input.
    #[inline]
    pub fn at(&mut self, now: Instant) {
        self.now = now;
    }

    /// Declares that the peer at `address` is in `web.proxies`, so that its first line may name the real client. Call this before passing
    /// any bytes.
    pub fn trust_proxy(&mut self, address: IpAddr) {
        self.proxy = Some(address);
    }

    /// Reports whether the client behind a proxy may have one more connection. An error closes the connection with that text. No request
    /// begins before this call.
    pub fn admitted(&mut self, verdict: Result<(), &'static str>) {
        if let Err(why) = verdict {
            self.end(Some((ByeCode::TooManyConnections, why)));
        }
        self.settle();
    }

    /// Handles bytes that the client has sent. They must not be more than [`SessionCore::readable`] allowed.
    pub fn on_input(&mut self, bytes: &[u8]) {
        if matches!(self.phase, SessionPhase::Serving | SessionPhase::Draining) {
            self.input.add(bytes, self.now);
        }
        self.settle();
    }

    /// Handles the end of the input: the client has closed its sending side.
    pub fn eof(&mut self) {
        self.input.end();
        self.actions.over |= self.phase == SessionPhase::Closed;
        self.settle();
    }

    /// Reports the progress of the output: the kernel has taken `written` bytes in total, and the client's kernel has acknowledged
    /// `acknowledged` of them.
    #[inline]
    pub fn progress(&mut self, written: u64, acknowledged: u64) {
        if self.output.progress(written, acknowledged) {
            self.active = self.now;
            self.mailbox.marks.acknowledged(acknowledged);
            if self.waits_for_peer() {
                self.settle();
            } else {
                self.output.note_unread(false, self.now);
            }
        }
    }

    /// Whether something can go on when the peer has taken output.
    #[inline]
    fn waits_for_peer(&self) -> bool {
        self.is_stopped
            || self.is_behind
            || self.barrier.is_some()
            || self.phase == SessionPhase::Ending
            || self.mailbox.marks.has_ready()
    }

    pub fn on_updates(&mut self, updates: Vec<SessionUpdate>) {
        for update in updates {
            self.on_update(update);
        }
        self.settle();
    }

    /// Handles updates from the replica like [`SessionCore::on_updates`], but may leave some in the iterator. While the kernel takes all
    /// output at once, it stops before a new message or event that does not fit after the others, so that the caller can write the output
    /// first. That way the connection does not fall behind in a burst of messages.
    pub fn on_some_updates(&mut self, updates: &mut std::vec::IntoIter<SessionUpdate>) {
        let takes_all = self.output.is_taken();
        while let Some(update) = updates.as_slice().first() {
            if let SessionUpdate::Push { line, .. } = update
                && takes_all
                && self.should_write_before(line)
            {
                break;
            }
            if let Some(update) = updates.next() {
                self.on_update(update);
            }
        }
        self.settle();
    }

    /// Returns whether to write the output now, to make room for `line`. A short output is not worth that: a requested page can leave room
    /// for only a few lines, and a burst would then take a write for every few. Those that do not fit count as missed.
    #[inline]
    fn should_write_before(&self, line: &[u8]) -> bool {
        let output = self.output.bytes.len();
        let is_too_long = || output + line.len() > OUTPUT_BYTES_LOW && !self.memory.may_push(&self.held(), line.len());
        output > 0 && (!self.mailbox.marks.has_room() || is_too_long())
    }

    fn on_update(&mut self, update: SessionUpdate) {
        match update {
            SessionUpdate::Answered(slot, result, _) => self.answered(slot, result),
            SessionUpdate::Push { account, id, line, kind } => self.push(account, id, &line, kind),
            SessionUpdate::Missed { account, to } => self.missed(account, to.take()),
            SessionUpdate::EventsMissed(account) => self.miss_events(account),
            SessionUpdate::Typing(account, line) => self.show_typing(account, &line),
            SessionUpdate::LoggedOut(account) => self.logged_out(account, ACCOUNT_CHANGED),
            SessionUpdate::TicketRevoked(account) => self.logged_out(account, TICKET_REVOKED),
            SessionUpdate::PasswordRetired(account) => self.fall_back_to_ticket(account),
            SessionUpdate::Note(code, text) => self.note(code, text),
            // Such a session exists for the time in which the disk takes nothing.
            SessionUpdate::Drain(ByeCode::DiskFull) | SessionUpdate::DiskIsSlow
                if self.config.keeps_alerts.is_some() => {}
            SessionUpdate::Drain(why) => self.drain(why, bye_text(why)),
            SessionUpdate::DiskIsSlow => {
                self.drain(ByeCode::Draining, "this replica's disk is slow; try another replica")
            }
        }
    }

    pub fn job_done(&mut self, slot: Slot, done: JobResult) {
        if let Some(barrier) = self.barrier.as_mut().filter(|barrier| barrier.slot == slot) {
            barrier.arrived += self.now.duration_since(barrier.job_since);
            self.barrier_job_done(done);
        }
        self.settle();
    }

    /// Ends the pause after a temporary failure, so that delivery receipts and reads of missed messages are tried again.
    pub fn tick(&mut self) {
        self.paused = false;
        self.settle();
    }

    /// Handles every deadline that has passed; see [`SessionCore::next_deadline`].
    pub fn handle_deadlines(&mut self) {
        let now = self.now;
        let is_due = |at: Option<Instant>| at.is_some_and(|at| at <= now);
        if is_due(self.ends_at) {
            self.actions.over = true;
            self.on_disconnected();
            return;
        }
        if is_due(self.ticks_at) {
            self.ticks_at = None;
            self.paused = false;
        }
        self.settle();
        if is_due(self.unread_deadline()) {
            self.end(Some((ByeCode::Idle, "replies were not read for ten minutes; read them as they come")));
            self.on_disconnected();
            return;
        }
        if is_due(self.idle_deadline()) {
            self.end(Some((ByeCode::Idle, "this connection was idle for too long without a login")));
            self.settle();
        }
    }

    /// Handles a broken connection. Messages that the client's kernel has acknowledged are still marked as delivered.
    pub fn on_disconnected(&mut self) {
        if self.phase != SessionPhase::Closed {
            self.end(None);
            self.submit_last_receipts();
            self.phase = SessionPhase::Closed;
            self.actions.closed = true;
        }
    }

    fn settle(&mut self) {
        self.is_stopped = false;
        self.is_behind = false;
        loop {
            self.write_replies();
            self.print_lines();
            self.begin_requests();
            if !self.continue_deliver() && !self.resume_if_room() {
                break;
            }
        }
        self.print_notes();
        self.continue_feed();
        self.end_if_answered();
        self.submit_receipts();
        self.close_if_flushed();
        self.input.trim();
        self.output.note_unread(self.is_stopped, self.now);
    }

    fn answered(&mut self, slot: Slot, result: Result<SessionResponse, RetryLater>) {
        if self.barrier.as_ref().is_some_and(|barrier| barrier.slot == slot) {
            self.expected = 0;
            self.barrier_answered(result);
        } else if self.take_answer(slot, &result) {
            self.write_replies();
        } else if self.mailbox.is_refetch_slot(slot) {
            self.on_refetch_answered(result);
        } else if self.mailbox.marking.as_ref().is_some_and(|marking| marking.slot == slot) {
            self.marked(result);
        }
        // Otherwise it answers a request whose connection was logged out meanwhile, or the last `Leave`.
    }

    fn logged_out(&mut self, account: AccountId, why: &'static str) {
        if self.principal.as_ref().is_none_or(|principal| principal.id != account) {
            return;
        }
        self.log_out_locally();
        match self.step() {
            Some(Step::Delete(deleting)) => {
                deleting.is_gone = true;
                return;
            }
            Some(Step::Deliver(_)) => self.finish(&Reply::err(ErrCode::NotLoggedIn)),
            Some(Step::RunningHandler(handler) | Step::AwaitRoom(handler)) if handler.needs_login() => {
                self.finish(&Reply::err(ErrCode::NotLoggedIn));
            }
            _ => {}
        }
        self.note(NoteCode::LoggedOut, why);
    }

    /// Turns a login by password into one by the connection's ticket.
    fn fall_back_to_ticket(&mut self, account: AccountId) {
        if self.account() != Some(account) || self.password_fingerprint.take().is_none() {
            return;
        }
        let Some(ticket) = &mut self.ticket else { return self.logged_out(account, ACCOUNT_CHANGED) };
        ticket.is_login = true;
        // A read that waits for a slow client has begun with the rights of the password.
        if matches!(self.step(), Some(Step::RunningHandler(handler) | Step::AwaitRoom(handler)) if handler.needs_login())
        {
            self.finish(&Reply::retry(chat::RetryCode::Busy, "the account's password has ended; repeat the request"));
        }
    }

    fn drain(&mut self, why: ByeCode, text: &'static str) {
        self.end_after(DRAIN);
        if self.phase == SessionPhase::Serving {
            self.phase = SessionPhase::Draining;
            self.pending_bye = Some((why, text));
        }
    }

    fn end_if_answered(&mut self) {
        if !self.replies.is_empty() || self.barrier.is_some() {
            return;
        }
        let is_over = match self.phase {
            SessionPhase::Serving => self.input.is_at_end(),
            SessionPhase::Quitting => true,
            SessionPhase::Draining => self.refuse_lines(),
            SessionPhase::Ending | SessionPhase::Closed => false,
        };
        if is_over {
            let bye = self.pending_bye.take();
            self.end(bye);
        }
    }

    fn close_if_flushed(&mut self) {
        if self.phase == SessionPhase::Ending && self.output.unsent() == 0 && !self.mailbox.marks.wait() {
            self.submit_last_receipts();
            self.phase = SessionPhase::Closed;
            self.actions.closed = true;
        }
    }
}

fn bye_text(why: ByeCode) -> &'static str {
    match why {
        ByeCode::Removed => "this replica was removed from the cluster; connect to another one",
        ByeCode::DiskFull => "this replica's disk is full, so it gets no new messages; connect to another one",
        ByeCode::Forbidden => Refusal::SUSPENDED,
        _ => "this replica is shutting down; connect to another one",
    }
}

//! The order in which the members of large rooms get their pushes: in rounds, a few members at a time.
//!
//! Each member's pushes are a write to a socket, and take some 10 µs of the thread that serves all clients. So a few members
//! get theirs, then everything else that is ready has its turn, and so on. A member that was told waits for the next round.
//! The pause before it grows with the lines of the last round: a write of ten lines costs little more than a write of one.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::session::messages::SessionId;

/// The number of room members that are sent their new messages in one step, which is about 0.4 ms of work.
pub const MEMBERS_PER_STEP: usize = 32;
/// The pause between the starts of two rounds, for each line that one member got in the first.
const PAUSE_PER_LINE: Duration = Duration::from_micros(200);
const PAUSE_MAX: Duration = Duration::from_millis(10);

#[derive(Debug, Default)]
pub struct PushRounds {
    /// Members that this round has not reached yet.
    now: VecDeque<SessionId>,
    next: VecDeque<SessionId>,
    began: Option<Instant>,
    /// The most lines that a member got in this round.
    most: u32,
}

impl PushRounds {
    /// Queues a room member's session that has new messages, to be served in the next round of sending.
    pub fn add(&mut self, member: SessionId) {
        self.next.push_back(member);
    }

    /// Takes the next member to serve, or returns `None` if there is none or the pause between rounds is not over.
    pub fn next(&mut self, now: Instant) -> Option<SessionId> {
        if self.now.is_empty() && self.began.is_none_or(|began| began + self.pause() <= now) {
            self.now = std::mem::take(&mut self.next);
            self.began = Some(now);
            self.most = 0;
        }
        self.now.pop_front()
    }

    /// Records how many lines a member was sent, which determines the pause before the next round.
    pub fn record_lines_sent(&mut self, lines: usize) {
        self.most = self.most.max(u32::try_from(lines).unwrap_or(u32::MAX));
    }

    /// Returns when the next members are due, or `None` if none waits. A time in the past means as soon as all other ready work has run.
    pub fn next_due_at(&self) -> Option<Instant> {
        if !self.now.is_empty() {
            self.began
        } else if self.next.is_empty() {
            None
        } else {
            Some(self.began? + self.pause())
        }
    }

    fn pause(&self) -> Duration {
        PAUSE_PER_LINE.saturating_mul(self.most).min(PAUSE_MAX)
    }
}

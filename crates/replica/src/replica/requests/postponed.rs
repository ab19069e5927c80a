//! Writes that wait until the log may have entries of a new format ([`crate::replica::cluster::formats`]).
//!
//! If all voters read the format, that takes as long as a write, so clients do not notice it. Later writes of this replica wait, too:
//! otherwise they would overtake.

use std::time::{Duration, Instant};

use chat::Command;

use super::write_queue::WriteRequest;

/// The longest time that writes wait for a new format. It may never come: the leader may be new, or have lost a voter that this replica
/// sees.
const WAIT_MAX: Duration = Duration::from_secs(1);
/// How long writes are not postponed after a wait for a new format was in vain.
const PAUSE: Duration = Duration::from_secs(10);
/// The maximum number of postponed writes.
const WAITING_MAX: usize = 10_000;

/// A postponed write: its command and its origin.
type PostponedWrite = (Command, WriteRequest);

#[derive(Debug, Default)]
pub struct Postponed {
    writes: Vec<PostponedWrite>,
    /// When the first postponed write arrived, or `None` if no write waits.
    since: Option<Instant>,
    paused_until: Option<Instant>,
}

impl Postponed {
    pub fn is_empty(&self) -> bool {
        self.writes.is_empty()
    }

    /// Returns whether writes may be held until a new log format is allowed. They may not for a while after such a wait has timed out.
    pub fn may_begin(&self, now: Instant) -> bool {
        self.paused_until.is_none_or(|until| now >= until)
    }

    /// Holds a write until a new log format is allowed. Returns `false`, without keeping it, if too many are waiting.
    pub fn push(&mut self, write: PostponedWrite, now: Instant) -> bool {
        self.since.get_or_insert(now);
        let has_room = self.writes.len() < WAITING_MAX;
        if has_room {
            self.writes.push(write);
        }
        has_room
    }

    pub fn take(&mut self) -> Vec<PostponedWrite> {
        self.since = None;
        std::mem::take(&mut self.writes)
    }

    /// Returns whether the writes have waited too long for a new log format to be allowed. `travel_time` is what the request for the format
    /// and its commit spend on the network.
    pub fn is_over(&self, travel_time: Duration, now: Instant) -> bool {
        self.since.is_some_and(|since| now >= since + WAIT_MAX + travel_time)
    }

    pub fn pause(&mut self, now: Instant) {
        self.paused_until = Some(now + PAUSE);
    }
}

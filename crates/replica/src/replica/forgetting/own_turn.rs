//! Tracks whether this replica is ready for its turn to forget, and its requests for one.
//!
//! A follower asks, because an order from the leader could arrive late, when another turn has begun. It can measure the age of an answer on
//! its own clock.

use std::time::{Duration, Instant};

use plainsong_consensus::Index;

use super::permissions::grant_lifetime;
use crate::replica::context::Context;
use crate::replica::settings::FailedTurns;
use crate::wire::forget::{ForgetPhase, FreeSpace};

/// How often a replica that waits for its turn measures its disk space.
const ROOM_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How often a follower repeats its request for a turn, in addition to two round trips.
const REQUEST_INTERVAL: Duration = Duration::from_millis(400);
/// The pause after the first failed turn. It doubles with each further one, because every attempt disconnects the replica's clients.
const RETRY_PAUSE_MIN: Duration = Duration::from_secs(10);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(30 * 60);

/// The state of this replica's own turn.
#[derive(Debug)]
pub(super) struct OwnTurn {
    /// The index of the newest `forget` entry that this replica's files have carried out, or 0.
    pub done: Index,
    /// The last measurement of the disk space.
    space: Option<FreeSpace>,
    next_space_check_at: Instant,
    /// Why the last turn failed, and when the next one may begin.
    failed: Option<(String, Instant)>,
    /// The number and the time of the last request to the leader.
    request: Option<(u64, Instant)>,
    has_begun: bool,
}

impl OwnTurn {
    pub fn new(done: Index, failures: Option<FailedTurns>, now: Instant) -> Self {
        let failed = failures.map(|FailedTurns { count, reason }| {
            let pause = RETRY_PAUSE_MIN.saturating_mul(2_u32.saturating_pow(count.saturating_sub(1)));
            (reason, now + pause.min(RETRY_PAUSE_MAX))
        });
        Self { done, space: None, next_space_check_at: now, failed, request: None, has_begun: false }
    }

    /// Returns whether it is time to measure the disk space, and if so, schedules the next measurement.
    pub fn take_room_check_due(&mut self, now: Instant) -> bool {
        let is_due = self.next_space_check_at <= now;
        if is_due {
            self.next_space_check_at = now + ROOM_CHECK_INTERVAL;
        }
        is_due
    }

    pub fn on_space_measured(&mut self, space: FreeSpace, now: Instant) {
        let was_short = self.space.replace(space).and_then(FreeSpace::shortage).is_some();
        self.next_space_check_at = now + ROOM_CHECK_INTERVAL;
        if let Some(shortage) = space.shortage().filter(|_| !was_short) {
            log::error!("this replica cannot forget: {shortage}; free some space, and it continues");
        }
    }

    /// Returns why the last attempt to rewrite this replica's files failed. The text is empty if none failed, or the
    /// pause before the next attempt is over.
    pub fn failure(&self, now: Instant) -> String {
        self.failed.iter().filter(|(_, retry_at)| now < *retry_at).map(|(reason, _)| reason.as_str()).collect()
    }

    pub fn phase(&self, now: Instant) -> ForgetPhase {
        let is_paused = self.failed.as_ref().is_some_and(|(_, retry_at)| now < *retry_at);
        if self.has_begun {
            ForgetPhase::InTurn
        } else if is_paused || self.space.and_then(FreeSpace::shortage).is_some() {
            ForgetPhase::Blocked
        } else {
            ForgetPhase::Serving
        }
    }

    /// Returns whether a turn could begin: the disk has enough space, no turn has begun, and the pause after a failure is over.
    pub fn is_ready(&self, now: Instant) -> bool {
        self.space.is_some() && self.phase(now) == ForgetPhase::Serving
    }

    /// Returns the number of a new request for a turn, if one is due.
    pub fn take_request_due(&mut self, cx: &Context) -> Option<u64> {
        if self.request.is_some_and(|(_, sent_at)| cx.now.at < sent_at + REQUEST_INTERVAL + cx.round_trips(2)) {
            return None;
        }
        let number = self.request.map_or(1, |(number, _)| number + 1);
        self.request = Some((number, cx.now.at));
        Some(number)
    }

    /// Returns whether this replica may act on a grant: it is ready, and the grant answers its last request and has not expired.
    pub fn is_grant_valid(&self, cx: &Context, number: u64) -> bool {
        self.is_ready(cx.now.at)
            && self.request.is_some_and(|(last, sent_at)| last == number && cx.now.at < sent_at + grant_lifetime(cx))
    }

    pub fn begin(&mut self) {
        self.has_begun = true;
    }
}

//! Keeps a *reserve* of ntfy's daily messages for new incidents, so that an unanswered one cannot use them all up.
//!
//! ntfy says how many are left, which includes what other replicas and programs at this address have sent. If it does not say, the quota
//! of its free plan is assumed.

use std::time::{Duration, Instant};

use chat::Millis;
use chat::pager::ServiceFailure;

use crate::replica::paging::channels::calls::{CallAnswer, CallResult};

const FREE_MESSAGES: u64 = 250;
/// The reserve is a fifth of the quota, but at most this.
const RESERVE_MAX: u64 = 50;
/// The first half of the reserve still lets one repeat pass in this time.
const REPEAT_PAUSE_MILLIS: u64 = 30 * 60 * 1_000;
const DAY_MILLIS: u64 = 24 * 60 * 60 * 1_000;
/// The pause between two reads while messages are published, while none are, and if the server has no such request.
const BUSY_PAUSE: Duration = Duration::from_secs(2);
const IDLE_PAUSE: Duration = Duration::from_secs(25);
const UNSUPPORTED_PAUSE: Duration = Duration::from_secs(60 * 60);

#[derive(Debug, Default)]
pub(super) struct Quota {
    /// The daily messages, if the server has said so.
    limit: Option<u64>,
    /// A day since 1970, and the messages that it has used. ntfy's own day can begin at another hour, which the next read corrects.
    used: (u64, u64),
    last_repeat: Millis,
    is_outdated: bool,
    is_reading: bool,
    next_read: Option<Instant>,
}

impl Quota {
    pub fn is_exhausted(&self) -> bool {
        self.limit.is_some_and(|limit| self.used.1 >= limit)
    }

    /// Returns whether only the reserve is left.
    pub fn is_low(&self, now: Millis) -> bool {
        self.remaining(now) <= self.reserve()
    }

    /// Returns whether a page may be sent that has nothing new for its phone.
    pub fn admit_repeat(&mut self, now: Millis) -> bool {
        let is_due = now.0.abs_diff(self.last_repeat.0) >= REPEAT_PAUSE_MILLIS;
        let is_admitted = !self.is_low(now) || is_due && self.remaining(now) > self.reserve() / 2;
        if is_admitted {
            self.last_repeat = now;
        }
        is_admitted
    }

    pub fn on_published(&mut self, failure: Option<ServiceFailure>, now: Millis) {
        self.used = (now.0 / DAY_MILLIS, self.used_today(now) + u64::from(failure.is_none()));
        self.is_outdated |= matches!(failure, None | Some(ServiceFailure::Quota));
    }

    pub fn on_polled(&mut self, now: Instant) {
        self.is_outdated |= self.next_read.is_none_or(|time| time + IDLE_PAUSE <= now);
    }

    /// Returns whether to ask the server now. [`Self::on_read`] must then follow.
    pub fn take_due_read(&mut self, now: Instant) -> bool {
        let is_due = self.is_outdated && !self.is_reading && self.next_read <= Some(now);
        if is_due {
            self.is_outdated = false;
            self.is_reading = true;
        }
        is_due
    }

    pub fn on_read(&mut self, answer: &CallResult, now: Millis, at: Instant) {
        self.is_reading = false;
        self.next_read = Some(at + BUSY_PAUSE);
        match answer {
            Ok(CallAnswer::Quota { limit, remaining }) => {
                self.limit = Some(*limit);
                self.used = (now.0 / DAY_MILLIS, limit.saturating_sub(*remaining));
            }
            Ok(_) | Err(ServiceFailure::Refused) => {
                self.limit = None;
                self.next_read = Some(at + UNSUPPORTED_PAUSE);
            }
            Err(_) => {}
        }
    }

    fn used_today(&self, now: Millis) -> u64 {
        if self.used.0 == now.0 / DAY_MILLIS { self.used.1 } else { 0 }
    }

    fn remaining(&self, now: Millis) -> u64 {
        self.limit.unwrap_or(FREE_MESSAGES).saturating_sub(self.used_today(now))
    }

    fn reserve(&self) -> u64 {
        (self.limit.unwrap_or(FREE_MESSAGES) / 5).min(RESERVE_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_of_repeats_leaves_messages_for_new_incidents() {
        for (limit, minutes, expected) in [(None, 5, 214), (None, 1, 225), (Some(17_280), 1, 1_440)] {
            let mut quota = Quota { limit, ..Quota::default() };
            for now in (0..DAY_MILLIS).step_by(minutes * 60_000).map(Millis) {
                if quota.admit_repeat(now) {
                    quota.on_published(None, now);
                }
            }
            assert_eq!(quota.used.1, expected, "every {minutes} minutes");
            assert!(!quota.is_low(Millis(DAY_MILLIS)));
        }
    }
}

//! Limits how fast the password of an account can be guessed from one address.
//!
//! Only wrong passwords count. While an account and an address (a [`Pair`]) have fewer than [`FREE_FAILURES`] of them,
//! checks begin at once. But the number of parallel checks is limited, so that the sum stays within [`FREE_FAILURES`]
//! if all of them fail. After that, the checks of the pair take turns: one at a time, and the next one [`PAUSE`] after
//! a failure. So n seconds allow at most 5 + n guesses, over any number of connections. A right password clears the
//! count. The owner at another address is not affected.
//!
//! The table of failures is bounded. If it is full, the pair with the fewest failures is removed, and of several the
//! one with the oldest last failure. To remove a pair with five failures, an attacker must fill the table with pairs
//! that have as many. That takes 50,000 hashes, about ten minutes of both hashing threads, for five more guesses.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use chat::AccountId;

use super::user::ClientAddress;

/// The number of wrong passwords for one account from one address after which further checks are slowed down.
pub const FREE_FAILURES: u32 = 5;
/// The pause after a wrong password before the next password is checked, once an account and address have reached `FREE_FAILURES`.
pub const PAUSE: Duration = Duration::from_secs(1);
/// Failures are forgotten when the last one is this old.
pub const FORGET_AFTER: Duration = Duration::from_secs(15 * 60);
/// The maximum number of pairs of account and address whose failures are remembered. They take about 1 MB.
pub const PAIRS_MAX: usize = 10_000;

const _: () =
    assert!(PAUSE.as_secs() < FORGET_AFTER.as_secs(), "else waiting for the end of a pause would clear the count");

pub type Pair = (AccountId, ClientAddress);

#[derive(Debug, Default)]
pub struct LoginThrottle {
    /// Checks that have begun and not ended: one for each thread.
    in_progress: Vec<Pair>,
    /// The number of failures, and the time of the last one.
    failures: HashMap<Pair, (u32, Instant)>,
}

impl LoginThrottle {
    pub fn may_begin(&self, pair: Pair, now: Instant) -> bool {
        let in_progress = self.in_progress.iter().filter(|other| **other == pair).count() as u32;
        self.count(pair, now) + in_progress < FREE_FAILURES
            || in_progress == 0 && self.failures.get(&pair).is_none_or(|(_, last)| *last + PAUSE <= now)
    }

    /// Records that a password check begins. [`LoginThrottle::end`] must follow.
    pub fn begin(&mut self, pair: Pair) {
        self.in_progress.push(pair);
    }

    /// Records the result of a password check. A right password clears the pair's failures.
    pub fn end(&mut self, pair: Pair, was_right: bool, now: Instant) {
        if let Some(at) = self.in_progress.iter().position(|other| *other == pair) {
            self.in_progress.swap_remove(at);
        }
        // More failures change nothing, so a pair is not remembered longer for them.
        let count = FREE_FAILURES.min(self.count(pair, now) + 1);
        self.failures.remove(&pair);
        if was_right {
            return;
        }
        if self.failures.len() >= PAIRS_MAX
            && let Some((&least, _)) = self.failures.iter().min_by_key(|(_, failures)| **failures)
        {
            self.failures.remove(&least);
        }
        self.failures.insert(pair, (count, now));
    }

    pub fn is_slowed(&self, pair: Pair, now: Instant) -> bool {
        self.count(pair, now) >= FREE_FAILURES
    }

    fn count(&self, pair: Pair, now: Instant) -> u32 {
        match self.failures.get(&pair) {
            Some((count, last)) if now.saturating_duration_since(*last) < FORGET_AFTER => *count,
            _ => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use core::net::IpAddr;

    use super::*;

    const BOB: AccountId = AccountId(7);

    fn from(last: u8) -> ClientAddress {
        IpAddr::from([10, 0, 0, last]).into()
    }

    /// Guesses wrong, if it may.
    fn fails(throttle: &mut LoginThrottle, pair: Pair, now: Instant) -> bool {
        let may_begin = throttle.may_begin(pair, now);
        if may_begin {
            throttle.begin(pair);
            throttle.end(pair, false, now);
        }
        may_begin
    }

    #[test]
    fn after_five_failures_the_checks_of_that_pair_alone_take_turns() {
        let mut throttle = LoginThrottle::default();
        let start = Instant::now();
        for _ in 0..FREE_FAILURES {
            assert!(fails(&mut throttle, (BOB, from(1)), start));
        }
        for turn in 1..20 {
            let due = start + turn * PAUSE;
            assert!(!throttle.may_begin((BOB, from(1)), due - Duration::from_millis(1)), "turn {turn} is not yet due");
            assert!(fails(&mut throttle, (BOB, from(1)), due), "turn {turn}");
        }
        assert!(fails(&mut throttle, (BOB, from(2)), start), "another address");
        assert!(fails(&mut throttle, (AccountId(8), from(1)), start), "another account");
    }

    #[test]
    fn checks_at_the_same_time_allow_no_more_failures() {
        let mut throttle = LoginThrottle::default();
        let start = Instant::now();
        let pair = (BOB, from(1));
        for _ in 0..FREE_FAILURES {
            assert!(throttle.may_begin(pair, start));
            throttle.begin(pair);
        }
        assert!(!throttle.may_begin(pair, start));
        for _ in 0..FREE_FAILURES {
            throttle.end(pair, false, start);
        }
        let later = start + 10 * PAUSE;
        assert!(throttle.may_begin(pair, later));
        throttle.begin(pair);
        assert!(!throttle.may_begin(pair, later + PAUSE), "the one under way has not ended");
    }

    #[test]
    fn a_right_password_clears_the_count_and_so_does_time() {
        let mut throttle = LoginThrottle::default();
        let start = Instant::now();
        let pair = (BOB, from(1));
        for now in [start, start + PAUSE, start + PAUSE + FORGET_AFTER] {
            for _ in 0..FREE_FAILURES {
                assert!(fails(&mut throttle, pair, now));
            }
            assert!(throttle.is_slowed(pair, now) && !fails(&mut throttle, pair, now));
            if now == start {
                assert!(throttle.may_begin(pair, now + PAUSE));
                throttle.end(pair, true, now + PAUSE);
            }
        }
    }

    #[test]
    fn a_full_table_forgets_the_pair_with_the_fewest_failures() {
        let mut throttle = LoginThrottle::default();
        let start = Instant::now();
        let here = from(1);
        for _ in 0..FREE_FAILURES {
            assert!(fails(&mut throttle, (BOB, here), start));
        }
        let others = 100..200 + PAIRS_MAX as u64;
        for n in others.clone() {
            assert!(fails(&mut throttle, (AccountId(n), here), start + Duration::from_micros(n)));
            assert!(throttle.failures.len() <= PAIRS_MAX);
        }
        assert!(!throttle.may_begin((BOB, here), start + PAUSE / 2), "the guesser at bob is known");
        assert!(!throttle.failures.contains_key(&(AccountId(others.start), here)), "the oldest with one failure went");
        assert!(throttle.failures.contains_key(&(AccountId(others.end - 1), here)));
    }
}

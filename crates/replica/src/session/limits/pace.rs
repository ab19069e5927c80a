//! Limits the rate of requests with a token bucket.
//!
//! The bucket has the tokens of one second. If it is empty, a request waits for its token, so a burst costs its sender only time. A
//! request that would wait for longer than [`DELAY_MAX`] is refused with `SLOW_DOWN`. After too many refusals without a pause in which the
//! bucket fills, the connection is closed.

use std::num::NonZeroU32;
use std::time::{Duration, Instant};

/// The longest time after its arrival that a request waits for a token.
const DELAY_MAX: Duration = Duration::from_secs(1);
/// The capacity of the bucket, as the time in which it fills.
const BURST: Duration = Duration::from_secs(1);
/// The connection is closed after as many refusals as the rate allows requests in this many seconds, but at least `REFUSALS_MIN`.
const REFUSALS_MAX_SECONDS: u32 = 10;
const REFUSALS_MIN: u32 = 100;

/// What to do with the next request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RateDecision {
    /// Start the request, and call [`RequestRateLimiter::begun`].
    Begin,
    /// Delay the request until this time.
    Wait(Instant),
    /// Refuse the request with `SLOW_DOWN`. It does not count against the rate limit.
    SlowDown,
    /// Close the connection.
    Flood,
}

#[derive(Clone, Copy, Debug)]
pub struct RequestRateLimiter {
    rate: NonZeroU32,
    /// When the bucket will be full again: at most [`BURST`] from now.
    full_at: Instant,
    refusals: u32,
}

impl RequestRateLimiter {
    /// Creates a full bucket that allows `rate` requests per second.
    pub fn new(rate: NonZeroU32, now: Instant) -> Self {
        Self { rate, full_at: now, refusals: 0 }
    }

    pub fn verdict(&mut self, now: Instant, arrived: Instant) -> RateDecision {
        let begins = (self.full_at.max(now) + self.token()).checked_sub(BURST.max(self.token())).unwrap_or(now);
        if begins <= now {
            return RateDecision::Begin;
        }
        if begins.saturating_duration_since(arrived) <= DELAY_MAX {
            return RateDecision::Wait(begins);
        }
        self.refusals = self.refusals.saturating_add(1);
        if self.refusals > self.rate.get().saturating_mul(REFUSALS_MAX_SECONDS).max(REFUSALS_MIN) {
            RateDecision::Flood
        } else {
            RateDecision::SlowDown
        }
    }

    pub fn begun(&mut self, now: Instant) {
        if self.full_at <= now {
            self.refusals = 0;
        }
        self.full_at = self.full_at.max(now) + self.token();
    }

    pub fn is_full(&self, now: Instant) -> bool {
        self.full_at <= now
    }

    pub fn rate(&self) -> u32 {
        self.rate.get()
    }

    /// Returns the time in which one token is added. It is never rounded down to zero.
    fn token(&self) -> Duration {
        (Duration::from_secs(1) / self.rate.get()).max(Duration::from_nanos(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn pace(rate: u32, now: Instant) -> RequestRateLimiter {
        RequestRateLimiter::new(NonZeroU32::new(rate).expect("not zero"), now)
    }

    /// Takes what is allowed at once.
    fn burst(pace: &mut RequestRateLimiter, now: Instant) -> u32 {
        let mut count = 0;
        while pace.verdict(now, now) == RateDecision::Begin {
            pace.begun(now);
            count += 1;
        }
        count
    }

    #[test]
    fn a_burst_of_one_second_begins_at_once_and_later_requests_wait_for_tokens() {
        let start = Instant::now();
        let mut pace = pace(10, start);
        assert_eq!(burst(&mut pace, start), 10);
        assert_eq!(pace.verdict(start, start), RateDecision::Wait(start + 100 * MS));
        assert_eq!(burst(&mut pace, start + 100 * MS), 1);
        assert_eq!(burst(&mut pace, start + 5_000 * MS), 10, "no more is saved up than a second's worth");
    }

    #[test]
    fn a_client_that_keeps_to_the_rate_never_waits() {
        let start = Instant::now();
        let mut pace = pace(10, start);
        for n in 0..1_000 {
            let now = start + n * 100 * MS;
            assert_eq!(pace.verdict(now, now), RateDecision::Begin, "request {n}");
            pace.begun(now);
        }
    }

    #[test]
    fn a_full_bucket_resets_the_count_of_refusals() {
        let start = Instant::now();
        let mut pace = pace(10, start);
        let mut now = start;
        for _ in 0..50 {
            burst(&mut pace, now);
            for _ in 0..REFUSALS_MIN {
                assert_eq!(pace.verdict(now, now.checked_sub(DELAY_MAX).unwrap_or(start)), RateDecision::SlowDown);
            }
            now += 3 * BURST;
        }
    }

    #[test]
    fn the_lowest_and_highest_rates_work() {
        let start = Instant::now();
        let mut slowest = pace(1, start);
        assert_eq!(burst(&mut slowest, start), 1);
        assert_eq!(slowest.verdict(start, start), RateDecision::Wait(start + 1_000 * MS));
        let mut fastest = pace(u32::MAX, start);
        for n in 0..10_000 {
            assert_eq!(fastest.verdict(start, start), RateDecision::Begin, "request {n}");
            fastest.begun(start);
        }
    }
}

//! Limits how often an account or an integration key may post: `limits.requests_per_second`, over all its connections, because each `POST`
//! may have its own.

use std::collections::HashMap;
use std::num::NonZeroU32;
use std::time::Instant;

use plainsong_replica::session::limits::pace::{RateDecision, RequestRateLimiter};

/// At this size, accounts that have not posted for a second are removed from the table.
const ACCOUNTS_MAX: usize = 1024;

/// Limits the rate of each account's `POST` requests, over all its connections.
#[derive(Debug, Default)]
pub struct PostRateLimiter(HashMap<String, RequestRateLimiter>);

impl PostRateLimiter {
    /// Decides whether a request that arrived at `came` may begin, must wait or is refused, at `rate` requests per second. If it may begin,
    /// it is counted against the limit.
    pub fn next(&mut self, account: &impl ToString, rate: NonZeroU32, came: Instant, now: Instant) -> RateDecision {
        if self.0.len() >= ACCOUNTS_MAX {
            self.0.retain(|_, pace| !pace.is_full(now));
        }
        let pace = self.0.entry(account.to_string()).or_insert_with(|| RequestRateLimiter::new(rate, now));
        if pace.rate() != rate.get() {
            *pace = RequestRateLimiter::new(rate, now);
        }
        let verdict = pace.verdict(now, came);
        if verdict == RateDecision::Begin {
            pace.begun(now);
        }
        verdict
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use chat::Name;

    use super::*;

    #[test]
    fn each_account_has_its_own_rate_limit() {
        let mut paces = PostRateLimiter::default();
        let start = Instant::now();
        let rate = NonZeroU32::new(2).expect("not zero");
        let name = |n: u32| Name::fold(&format!("bot{n}")).expect("a name");
        let mut next = |n, now| paces.next(&name(n), rate, now, now);
        assert_eq!([next(1, start), next(1, start), next(2, start)], [RateDecision::Begin; 3]);
        assert!(matches!(next(1, start), RateDecision::Wait(_)));
        for n in 0..100_000 {
            next(n, start + Duration::from_secs(u64::from(n)));
        }
        assert!(paces.0.len() <= ACCOUNTS_MAX);
    }
}

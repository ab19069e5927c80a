//! Decides how much of the log a replica must have applied to count as caught up. Pure: the time is an argument.
//!
//! A number of entries says little: 2,000 take a moment on a LAN, and many seconds on a thin link. So a replica is behind if it lacks
//! what the foremost replica had applied a short time ago.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use plainsong_consensus::Index;

/// The time within which a healthy replica applies an entry that another one has applied, even under full load.
/// Allowances for round trips and slow disks are added to it.
pub const LAG_TIME_MAX: Duration = Duration::from_secs(2);
/// The time between two samples, which bounds their number.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);

/// The recent history of the highest log index that any replica has applied, which shows which replicas lag.
#[derive(Debug, Default)]
pub struct LagTracker {
    /// The positions that are not required yet, the oldest first.
    recent: VecDeque<(Instant, Index)>,
    required: Index,
}

impl LagTracker {
    /// Records `front`, the highest log index that any replica has applied. The others have to reach it within `lag_max`.
    pub fn record(&mut self, front: Index, lag_max: Duration, now: Instant) {
        match self.recent.back().map(|(at, _)| now.duration_since(*at)) {
            Some(gap) if gap < SAMPLE_INTERVAL => return,
            Some(gap) if gap < lag_max => {}
            // After a start or an outage, nothing shows how old these entries are.
            _ => self.required = self.required.max(front),
        }
        self.recent.push_back((now, front));
        while let Some((_, index)) = self.recent.pop_front_if(|(at, _)| now.duration_since(*at) >= lag_max) {
            self.required = self.required.max(index);
        }
        // The foremost replica can fall back, if it restarts.
        self.required = self.required.min(front);
    }

    /// Whether a replica that has applied this much is behind.
    pub fn is_behind(&self, applied: Index) -> bool {
        applied < self.required
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_is_behind_if_it_lacks_entries_that_are_two_seconds_old() {
        let mut tracker = LagTracker::default();
        let start = Instant::now();
        for tenth in 0..=50 {
            tracker.record(Index(u64::from(tenth)), LAG_TIME_MAX, start + tenth * SAMPLE_INTERVAL);
        }
        assert_eq!([29, 30].map(|applied| tracker.is_behind(Index(applied))), [true, false]);
    }

    #[test]
    fn entries_missed_before_a_start_or_during_an_outage_count_as_lag_at_once() {
        let mut tracker = LagTracker::default();
        let start = Instant::now();
        tracker.record(Index(2_000), LAG_TIME_MAX, start);
        assert!(tracker.is_behind(Index(1_999)) && !tracker.is_behind(Index(2_000)));
        tracker.record(Index(3_000), LAG_TIME_MAX, start + 2 * LAG_TIME_MAX);
        assert!(tracker.is_behind(Index(2_999)));
    }
}

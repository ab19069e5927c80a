//! Counts the messages of this replica's clients, and how long each took to be stored: for the metrics. Pure.

use std::time::Duration;

use crate::replica::notifications::pushes::PushEnd;
use crate::replica::paging::page::PageCounts;

/// The upper bounds of the histogram buckets, in seconds. One more bucket holds everything above the last bound.
pub const SECONDS: [f64; 14] = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0, 30.0];

/// The metric labels for the results of a request to a push service.
pub const PUSH_OUTCOMES: [&str; 4] = ["done", "gone", "refused", "failed"];

/// Counters for the metrics, since this replica started.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct RequestMetrics {
    /// The latency of acknowledged messages, measured from their arrival.
    pub stored: DurationHistogram,
    /// The number of messages and other changes that were refused.
    pub refused: u64,
    /// The number of Web Push requests with each result, in the order of [`PUSH_OUTCOMES`].
    pub pushes: [u64; PUSH_OUTCOMES.len()],
    /// Pages for incidents, by their outcome.
    pub pages: PageCounts,
}

impl RequestMetrics {
    /// Counts a request to a push service by its result.
    pub fn count_push(&mut self, end: PushEnd) {
        let outcome = match end {
            PushEnd::Done => 0,
            PushEnd::Gone => 1,
            PushEnd::Refused => 2,
            PushEnd::Failed(_) => 3,
        };
        self.pushes[outcome] += 1;
    }
}

/// A histogram of durations.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct DurationHistogram {
    /// The number of durations in each bucket.
    pub counts: [u64; SECONDS.len() + 1],
    /// The sum of all durations.
    pub sum: Duration,
}

impl DurationHistogram {
    /// Records one duration.
    pub fn add(&mut self, took: Duration) {
        let seconds = took.as_secs_f64();
        self.counts[SECONDS.partition_point(|end| *end < seconds)] += 1;
        self.sum += took;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_duration_is_counted_in_its_bucket() {
        let mut times = DurationHistogram::default();
        for ms in [0, 1, 2, 3, 30_000, 30_001] {
            times.add(Duration::from_millis(ms));
        }
        assert_eq!((times.counts[..3].to_vec(), times.counts[13..].to_vec()), (vec![2, 1, 1], vec![1, 1]));
        assert_eq!(times.sum, Duration::from_millis(60_007));
    }
}

//! The numbers of a benchmark: answers, their latencies, and the longest time without one. Pure: the time is an
//! argument.

use std::time::{Duration, Instant};

use hdrhistogram::Histogram;

/// The largest latency that is recorded, in microseconds. Longer ones count as this.
const LATENCY_US_MAX: u64 = 120_000_000;
/// The significant digits with which latencies are recorded: a precision of 0.1 %.
const DIGITS: u8 = 3;

/// The counts and latencies that a benchmark has measured.
pub(super) struct BenchStats {
    /// When the measurement begins. Earlier answers are warm-up, and are not counted.
    pub begins: Instant,
    /// When the measurement ends. Later answers are not counted.
    pub ends: Instant,
    /// The latencies of the acknowledged messages, in µs.
    pub all: Histogram<u64>,
    /// The latencies since the last progress line, in µs.
    pub recent: Histogram<u64>,
    pub refused: u64,
    pub retried: u64,
    pub pushed: u64,
    pub reconnects: u64,
    /// The first refusal, in the server's words.
    pub refusal: Option<String>,
    last_ok: Instant,
    gap: Duration,
}

impl BenchStats {
    pub(super) fn new(begins: Instant, ends: Instant) -> Self {
        let empty = Histogram::new_with_max(LATENCY_US_MAX, DIGITS).expect("the bounds are constants");
        Self {
            begins,
            ends,
            all: empty.clone(),
            recent: empty,
            refused: 0,
            retried: 0,
            pushed: 0,
            reconnects: 0,
            refusal: None,
            last_ok: begins,
            gap: Duration::ZERO,
        }
    }

    fn counts(&self, now: Instant) -> bool {
        self.begins <= now && now <= self.ends
    }

    /// Records the acknowledgement of a message that was sent at `asked`.
    pub(super) fn acknowledged(&mut self, asked: Instant, now: Instant) {
        if !self.counts(now) {
            return;
        }
        let micros = u64::try_from(now.duration_since(asked).as_micros()).unwrap_or(LATENCY_US_MAX);
        self.all.saturating_record(micros);
        self.recent.saturating_record(micros);
        self.gap = self.gap.max(now.duration_since(self.last_ok));
        self.last_ok = now;
    }

    /// Counts a message that has reached its recipient.
    pub(super) fn push(&mut self, now: Instant) {
        self.pushed += u64::from(self.counts(now));
    }

    /// Counts a message that was answered with `retry|…` or `err|…`.
    pub(super) fn refuse(&mut self, line: String) {
        if matches!(chat::Reply::parse(&line), Some(chat::Reply::Retry { .. })) {
            self.retried += 1
        } else {
            self.refused += 1
        }
        self.refusal.get_or_insert(line);
    }

    /// The longest time without an acknowledgement, once the measurement has ended.
    pub(super) fn longest_gap(&self) -> Duration {
        self.gap.max(self.ends - self.last_ok)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn stats() -> (BenchStats, Instant) {
        let start = Instant::now();
        (BenchStats::new(start + 100 * MS, start + 1_100 * MS), start)
    }

    #[test]
    fn samples_outside_the_measured_period_are_not_counted() {
        let (mut stats, start) = stats();
        stats.acknowledged(start, start + 50 * MS);
        stats.acknowledged(start, start + 1_101 * MS);
        stats.push(start + 50 * MS);
        assert_eq!((stats.all.len(), stats.pushed), (0, 0));
        stats.acknowledged(start + 100 * MS, start + 102 * MS);
        stats.push(start + 102 * MS);
        assert_eq!((stats.all.len(), stats.pushed), (1, 1));
    }

    #[test]
    fn quantiles_are_computed_from_the_latencies() {
        let (mut stats, start) = stats();
        for n in 1..=100 {
            let now = start + 500 * MS;
            stats.acknowledged(now - n * MS, now);
        }
        let near = |us: u64, ms: u64| us.abs_diff(ms * 1_000) <= ms * 1_000 / 500;
        for (share, ms) in [(0.5, 50), (0.99, 99), (1.0, 100)] {
            assert!(near(stats.all.value_at_quantile(share), ms), "{share}");
        }
        assert_eq!(stats.recent, stats.all);
    }

    #[test]
    fn the_longest_gap_may_be_the_first_or_the_last() {
        let (mut stats, start) = stats();
        assert_eq!(stats.longest_gap(), 1_000 * MS, "nothing was acknowledged");
        stats.acknowledged(start + 100 * MS, start + 300 * MS);
        stats.acknowledged(start + 100 * MS, start + 350 * MS);
        assert_eq!(stats.longest_gap(), 750 * MS, "the last ends with the measurement");
        let mut stats = BenchStats::new(stats.begins, stats.ends);
        stats.acknowledged(start + 100 * MS, start + 900 * MS);
        assert_eq!(stats.longest_gap(), 800 * MS, "the first begins with it");
    }
}

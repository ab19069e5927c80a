//! How much work of this replica's clients is on its way through the log at a time. Pure.
//!
//! More work than the cluster can finish soon only makes all clients wait longer. So the window shrinks until answers take
//! little longer than with an almost empty window. This is a congestion window that looks for the shortest time now and then, as
//! TCP's BBR does (Cardwell and others, 2016). A disk or a network that is slow by itself does not shrink it.
//!
//! The work is estimated, in microseconds. If it takes much longer, less of it is let in: a hundred writes can be a second of work.

use std::time::{Duration, Instant};

/// The additional time that an answer may take because of other work.
const QUEUED_MAX: Duration = Duration::from_millis(10);
/// The most work on its way, in microseconds, however low its estimate was.
const WORK_MAX: u64 = 4_000;
/// The time of an answer with an almost empty window is measured this often, for one round trip.
const MEASURED_EVERY: Duration = Duration::from_secs(5);

/// A congestion window that limits the estimated work of this replica's writes in flight, so that replies stay fast under load.
#[derive(Debug)]
pub struct WriteWindow {
    /// The amount of work that may be on its way, by the time of answers.
    size: u32,
    /// The limit by the time that the work really took. After a fall it at most doubles with each round trip, so that one cheap round lets
    /// no flood in.
    affordable: u32,
    /// The estimated cost of the work done since the last decision. `measured` is its measured cost.
    estimated: u64,
    measured: u64,
    min: u32,
    max: u32,
    /// The size is decided once a round trip, at this time. Work that was sent before says nothing about it.
    decided: Option<Instant>,
    /// The time of an answer with an almost empty window, and when it was measured.
    shortest: Option<(Duration, Instant)>,
    /// The size to return to after a measurement.
    after: Option<u32>,
}

impl WriteWindow {
    pub fn new(min: u32, max: u32) -> Self {
        Self {
            size: max,
            affordable: max,
            estimated: 0,
            measured: 0,
            min,
            max,
            decided: None,
            shortest: None,
            after: None,
        }
    }

    /// Returns the limit on the estimated cost of the writes in flight, in microseconds.
    pub fn size(&self) -> u32 {
        self.size.min(self.affordable)
    }

    /// Records the estimated and the measured cost of a finished write, in microseconds.
    pub fn record_cost(&mut self, estimate: u32, cost: u32) {
        self.estimated += u64::from(estimate);
        self.measured += u64::from(cost);
    }

    /// Records that a write that was sent at `sent` is done, and adjusts the window at most once for each round trip.
    pub fn on_write_done(&mut self, sent: Instant, now: Instant) {
        if self.decided.is_some_and(|decided| sent < decided) {
            return;
        }
        self.decided = Some(now);
        let estimated = std::mem::take(&mut self.estimated);
        let measured = std::mem::take(&mut self.measured);
        let fits = (estimated * WORK_MAX).checked_div(measured);
        let fits = fits.and_then(|fits| u32::try_from(fits).ok()).unwrap_or(u32::MAX);
        self.affordable = fits.min(2 * self.affordable).clamp(1, self.max);
        let took = now.saturating_duration_since(sent);
        if let Some(size) = self.after.take() {
            self.size = size;
            self.shortest = Some((took, now));
        } else if let Some((shortest, _)) = &mut self.shortest {
            *shortest = took.min(*shortest);
        }
        self.size = match self.shortest {
            Some((shortest, at)) if now.saturating_duration_since(at) < MEASURED_EVERY => {
                match took.saturating_sub(shortest) {
                    queued if queued > 4 * QUEUED_MAX => self.size / 2,
                    queued if queued > QUEUED_MAX => self.size / 4 * 3,
                    _ => self.size.saturating_add(self.size / 8),
                }
            }
            _ => {
                self.after = Some(self.size);
                self.min
            }
        };
        self.size = self.size.clamp(self.min, self.max);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIN: u32 = 256;
    const MAX: u32 = 2_048;
    const MS: Duration = Duration::from_millis(1);

    /// There is always work. The cluster does `per_ms`, and an answer takes `base_ms` at least. Returns the longest answer of the
    /// last half of a minute.
    fn works(window: &mut WriteWindow, now: &mut Instant, per_ms: u32, base_ms: u32) -> Duration {
        let begin = *now;
        let mut longest = Duration::ZERO;
        while *now < begin + 60_000 * MS {
            let took = MS * base_ms.max(window.size / per_ms);
            *now += took;
            window.on_write_done(*now - took, *now);
            if *now > begin + 30_000 * MS {
                longest = longest.max(took);
            }
        }
        longest
    }

    #[test]
    fn a_fast_or_distant_cluster_gets_the_full_window() {
        for base_ms in [1, 80] {
            let mut window = WriteWindow::new(MIN, MAX);
            works(&mut window, &mut Instant::now(), 1_000, base_ms);
            assert!(window.size == MAX || window.after == Some(MAX), "{window:?}");
        }
    }

    #[test]
    fn the_window_shrinks_until_an_overloaded_cluster_answers_quickly() {
        let mut window = WriteWindow::new(MIN, MAX);
        let longest = works(&mut window, &mut Instant::now(), 20, 1);
        assert!(longest < 30 * MS, "{longest:?}");
    }

    #[test]
    fn the_window_opens_again_when_there_is_less_to_do() {
        let mut window = WriteWindow::new(MIN, MAX);
        let mut now = Instant::now();
        works(&mut window, &mut now, 5, 1);
        assert!(window.size < MAX / 2 && window.after.is_none_or(|size| size < MAX / 2));
        works(&mut window, &mut now, 1_000, 1);
        assert!(window.size == MAX || window.after == Some(MAX), "{window:?}");
    }

    #[test]
    fn badly_underestimated_work_shrinks_the_window() {
        let mut window = WriteWindow::new(MIN, MAX);
        let mut now = Instant::now();
        let mut round = |estimate, cost| {
            now += MS;
            window.record_cost(estimate, cost);
            window.on_write_done(now - MS, now);
            window.size()
        };
        assert_eq!(round(400, 400_000), 4);
        assert_eq!(round(4, 4), 8, "one cheap write does not open it");
        assert!((0..8).map(|_| round(4, 4)).last() >= Some(MIN));
    }
}

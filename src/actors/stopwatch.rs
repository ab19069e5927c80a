//! Measures how much of a thread a piece of work takes, so that its user can pay for it. Work that takes too long is a warning.
//!
//! The processor time of a thread is a system call, and the clock is not. So the clock measures, and only after a long lap the time is
//! subtracted in which the thread did not run. No user pays for a busy machine.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

/// A longer lap may contain time in which the thread did not run.
const SHORT_LAP: Duration = Duration::from_micros(100);
/// A reading of both clocks is used for so long. If the thread was idle since, a lap seems shorter by that time.
const READING_FOR: Duration = Duration::from_millis(2);
/// All clients of a replica notice a longer lap.
const SLOW: Duration = Duration::from_millis(100);
/// A thread warns at most once in this time.
const WARNING_PAUSE: Duration = Duration::from_secs(10);

static SLOW_LAPS: AtomicU64 = AtomicU64::new(0);

thread_local! {
    static READING: Cell<Option<Reading>> = const { Cell::new(None) };
    static WARNED: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// The time, and the processor time of the thread then.
type Reading = (Instant, Duration);

/// For the thread that started it.
pub struct Stopwatch {
    now: Instant,
    reading: Reading,
}

impl Stopwatch {
    pub fn start(now: Instant) -> Self {
        let reading = READING.get().filter(|(at, _)| now < *at + READING_FOR);
        Self { now, reading: reading.unwrap_or_else(|| read(now)) }
    }

    /// When the present lap began.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Ends a lap, and returns its processor time. `what` names the work in a warning, and must not quote a client.
    pub fn lap(&mut self, what: impl FnOnce() -> String) -> Duration {
        let begun = std::mem::replace(&mut self.now, Instant::now());
        let mut took = self.now - begun;
        if took > SHORT_LAP {
            let (at, cpu) = std::mem::replace(&mut self.reading, read(self.now));
            took = took.saturating_sub((self.now - at).saturating_sub(self.reading.1 - cpu));
            if took > SLOW {
                warn(self.now, took, &what());
            }
        }
        took
    }
}

fn read(now: Instant) -> Reading {
    let reading = (now, cpu_time());
    READING.set(Some(reading));
    reading
}

fn warn(now: Instant, took: Duration, what: &str) {
    SLOW_LAPS.fetch_add(1, Ordering::Relaxed);
    if WARNED.get().is_none_or(|at| now >= at + WARNING_PAUSE) {
        WARNED.set(Some(now));
        log::warn!("{what} took {} ms of processor time, while other clients waited", took.as_millis());
    }
}

/// The laps of all threads that took too long.
pub fn slow_laps() -> u64 {
    SLOW_LAPS.load(Ordering::Relaxed)
}

/// The processor time of the calling thread.
pub fn cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec.unsigned_abs(), u32::try_from(time.tv_nsec).unwrap_or_default())
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Takes so much processor time.
    pub(in crate::actors) fn works(time: Duration) {
        let end = cpu_time() + time;
        while cpu_time() < end {}
    }

    #[test]
    fn work_is_paid_for_and_a_time_without_the_processor_is_not() {
        let mut stopwatch = Stopwatch::start(Instant::now());
        let (_kept, nothing) = std::sync::mpsc::channel::<()>();
        nothing.recv_timeout(2 * SLOW).expect_err("nothing comes");
        assert!(stopwatch.lap(|| panic!("it is no warning")) < SLOW / 10);
        let (before, mut is_named) = (slow_laps(), false);
        works(SLOW + SLOW / 10);
        let took = stopwatch.lap(|| {
            is_named = true;
            "a test".to_owned()
        });
        assert!(took > SLOW && is_named && slow_laps() > before, "{took:?}");
    }
}

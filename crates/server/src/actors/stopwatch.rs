//! Measures the processor time of a piece of work, so that it can be charged to its user. Work that takes too long is logged as a warning.
//!
//! Reading a thread's processor time needs a system call, while reading the clock does not. So laps are measured with the clock, and only
//! after a long lap is the time subtracted in which the thread did not run. That way no user is charged for a busy machine.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

/// The length above which a lap is corrected for time in which the thread did not run.
const SHORT_LAP: Duration = Duration::from_micros(100);
/// How long a reading of both clocks is reused. If the thread has been idle since the reading, a lap seems shorter by that time.
const READING_FOR: Duration = Duration::from_millis(2);
/// The length above which a lap counts as slow, because all clients of the replica notice it.
const SLOW: Duration = Duration::from_millis(100);
/// The minimum time between two warnings of one thread.
const WARNING_PAUSE: Duration = Duration::from_secs(10);

static SLOW_LAPS: AtomicU64 = AtomicU64::new(0);

thread_local! {
    static READING: Cell<Option<Reading>> = const { Cell::new(None) };
    static WARNED: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// An instant, and the thread's processor time at that instant.
type Reading = (Instant, Duration);

/// Measures the processor time of consecutive pieces of work (laps). Use it only on the thread that started it.
pub struct Stopwatch {
    now: Instant,
    reading: Reading,
}

impl Stopwatch {
    pub fn start(now: Instant) -> Self {
        let reading = READING.get().filter(|(at, _)| now < *at + READING_FOR);
        Self { now, reading: reading.unwrap_or_else(|| read(now)) }
    }

    /// Returns when the current lap began.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Ends the current lap, begins the next, and returns the processor time that it took. If that is too long, a warning is logged in
    /// which `what` names the work; it must not quote a client.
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

/// Returns how many laps have taken too much processor time, over all threads.
pub fn slow_laps() -> u64 {
    SLOW_LAPS.load(Ordering::Relaxed)
}

/// Returns the processor time that the calling thread has used.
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
    fn only_processor_time_is_charged() {
        let mut stopwatch = Stopwatch::start(Instant::now());
        let (_kept, nothing) = std::sync::mpsc::channel::<()>();
        nothing.recv_timeout(2 * SLOW).expect_err("nothing comes");
        assert!(stopwatch.lap(|| panic!("it is no warning")) < SLOW / 10);
        let before = slow_laps();
        let mut is_named = false;
        works(SLOW + SLOW / 10);
        let took = stopwatch.lap(|| {
            is_named = true;
            "a test".to_owned()
        });
        assert!(took > SLOW && is_named && slow_laps() > before, "{took:?}");
    }
}

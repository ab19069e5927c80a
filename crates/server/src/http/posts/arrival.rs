//! Works out when a monitor's request arrived, from what the kernel says about its connection.
//!
//! The state uses that to put a request which has waited through a stall in order with those that other replicas have received.

use std::time::{Duration, Instant};

use chat::Millis;
use chat::pager::Arrival;

/// A request that is submitted this long after its arrival is late.
const LATE_AFTER: Duration = Duration::from_millis(500);
/// Two arrivals that the kernel dates this close together count in the order in which they were read.
const PRECISION_MICROS: u64 = 20_000;
/// The time for the rest of a TLS handshake. A request that comes later had not been waiting for it.
const HANDSHAKE_MAX: Duration = Duration::from_secs(2);
/// Positions begin here, because a connection can be older than the [`ArrivalClock`].
const FIRST_POSITION: u64 = 1 << 40;

/// What happened on a connection before a request.
#[derive(Clone, Copy, Debug)]
pub enum Prelude {
    /// The connection was accepted.
    Accepted {
        /// When that happened.
        at: Instant,
        /// How long it had been waiting.
        waited: Duration,
    },
    /// The previous request was answered at this time.
    Answered(Instant),
}

/// Gives the requests of this process their positions.
#[derive(Debug)]
pub struct ArrivalClock {
    receiver: u64,
    start: Instant,
    last_position: u64,
}

/// The arrival of one request, by the monotonic clock.
#[derive(Clone, Copy, Debug)]
pub struct Received {
    receiver: u64,
    position: u64,
    earliest: Instant,
    latest: Instant,
    /// Since when the request can have been on its way, unseen by the kernel.
    idle_since: Option<Instant>,
}

impl ArrivalClock {
    /// Creates the clock of a process. `receiver` is random, and not 0.
    pub fn new(receiver: u64, now: Instant) -> Self {
        Self { receiver, start: now, last_position: 0 }
    }

    /// Dates a request whose newest bytes have been in the kernel for `age`.
    pub fn receive(&mut self, prelude: Prelude, age: Duration, now: Instant) -> Received {
        let latest = now.checked_sub(age).unwrap_or(now);
        let (earliest, idle_since) = match prelude {
            Prelude::Accepted { at, waited } if waited >= LATE_AFTER && latest < at + HANDSHAKE_MAX => {
                (at.checked_sub(waited).unwrap_or(at).min(latest), None)
            }
            Prelude::Accepted { .. } => (latest, None),
            Prelude::Answered(at) => (latest, (age < LATE_AFTER && at + LATE_AFTER < latest).then_some(at)),
        };
        let micros_since = |time: Instant| now.duration_since(time).as_micros() as u64;
        let mut position = (FIRST_POSITION + micros_since(self.start)).saturating_sub(micros_since(earliest));
        if (position..position + PRECISION_MICROS).contains(&self.last_position) {
            position = self.last_position + 1;
        }
        self.last_position = position;
        Received { receiver: self.receiver, position, earliest, latest, idle_since }
    }
}

impl Received {
    /// Describes the arrival for the log. At `now`, this host's clock shows `wall`, which is `clock_off` milliseconds ahead of the
    /// others. Either can be wrong, so the arrival spans both. `is_closed` says whether the sender has closed the connection.
    pub fn stamp(mut self, is_closed: bool, now: Instant, wall: Millis, clock_off: i64) -> Arrival {
        // After a pause of the whole machine or of its network, the kernel gets the request together with the sender's giving up.
        if let Some(idle_since) = self.idle_since.filter(|_| is_closed) {
            self.earliest = idle_since;
            self.receiver = 0;
        }
        let others = wall.0.saturating_add_signed(clock_off.saturating_neg());
        let by_clock = |clock: u64, time| Millis(clock.saturating_sub(now.duration_since(time).as_millis() as u64));
        let is_late = now >= self.earliest + LATE_AFTER;
        Arrival {
            receiver: self.receiver,
            position: self.position,
            earliest: by_clock(wall.0.min(others), self.earliest),
            latest: by_clock(wall.0.max(others), self.latest),
            is_late,
            is_abandoned: is_late && is_closed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arrival_spans_all_times_at_which_the_request_can_have_come() {
        let seconds = Duration::from_secs;
        let start = Instant::now();
        let now = start + seconds(100);
        let accepted = |ago, waited| Prelude::Accepted { at: now - seconds(ago), waited: seconds(waited) };
        let answered = Prelude::Answered(now - seconds(15));
        for (case, prelude, age, is_closed, clock_off, expected) in [
            ("prompt", accepted(0, 0), 0, false, 0, (100, 100, false)),
            ("closed after sending", accepted(0, 0), 0, true, 0, (100, 100, false)),
            ("frozen process", accepted(0, 37), 37, true, 0, (63, 63, true)),
            ("frozen in a TLS handshake", accepted(0, 37), 0, false, 0, (63, 100, true)),
            ("spare connection", accepted(10, 37), 0, false, 0, (100, 100, false)),
            ("kept alive", answered, 0, false, 0, (100, 100, false)),
            ("kept alive, frozen process", answered, 5, true, 0, (95, 95, true)),
            ("kept alive, frozen machine", answered, 0, true, 0, (85, 100, true)),
            ("slow clock", accepted(0, 0), 0, false, -60_000, (100, 160, false)),
            ("fast clock", accepted(0, 0), 0, false, 60_000, (40, 100, false)),
        ] {
            let received = ArrivalClock::new(7, start).receive(prelude, seconds(age), now);
            let arrival = received.stamp(is_closed, now, Millis(100_000), clock_off);
            assert_eq!((arrival.earliest.0 / 1_000, arrival.latest.0 / 1_000, arrival.is_late), expected, "{case}");
        }
    }

    #[test]
    fn requests_within_one_tick_of_the_kernel_keep_the_order_of_their_reading() {
        let start = Instant::now();
        let mut clock = ArrivalClock::new(7, start);
        let now = start + Duration::from_secs(60);
        let [first, second, older] = [5_000, 5_004, 6_000]
            .map(|age| clock.receive(Prelude::Answered(start), Duration::from_millis(age), now).position);
        assert!(older < first && first < second);
    }
}

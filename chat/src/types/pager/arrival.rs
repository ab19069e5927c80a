//! When a monitor's request reached the cluster. All formats since 17 date and compare arrivals in this way.

use std::fmt;

use crate::grammar::{Millis, number};
use crate::limits::MESSAGE_ID_MAX;

/// The error of the difference of two arrivals. Each is measured in ticks of a kernel, which take up to 10 ms.
pub(crate) const PRECISION_MILLIS: i64 = 20;
/// A request is late if its entry is this much newer than its arrival. The leader's clock may be two seconds off.
pub(crate) const LATE_MILLIS: u64 = 2_500;

/// When a request reached the host of a replica. That can be long before its entry, if the replica or the cluster has stalled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Arrival {
    /// A random number that stands for the receiving process, or 0 if `position` is unknown.
    pub receiver: u64,
    /// Orders the requests of one receiver, without a wall clock.
    pub position: u64,
    /// The earliest time at which it can have arrived.
    pub earliest: Millis,
    /// The latest time at which it can have arrived.
    pub latest: Millis,
    /// Whether it has waited for so long that its sender may have said something else meanwhile.
    pub is_late: bool,
    /// Whether its sender has stopped waiting for the answer.
    pub is_abandoned: bool,
}

impl Arrival {
    /// The maximum length of the printed form.
    pub const BYTES_MAX: usize = 4 * 19 + "....0.0".len();

    /// Parses the word that `Display` prints.
    pub fn parse(word: &str) -> Option<Self> {
        let storable = |digits| number::parse(digits).filter(|number| *number <= MESSAGE_ID_MAX);
        let numbers: Vec<u64> = word.split('.').map(storable).collect::<Option<_>>()?;
        let [receiver, position, earliest, latest, late @ 0..2, abandoned @ 0..2] = numbers[..] else { return None };
        Some(Self {
            receiver,
            position,
            earliest: Millis(earliest),
            latest: Millis(latest),
            is_late: late == 1,
            is_abandoned: abandoned == 1,
        })
    }
}

impl fmt::Display for Arrival {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { receiver, position, earliest, latest, is_late, is_abandoned } = *self;
        write!(f, "{receiver}.{position}.{}.{}.{}.{}", earliest.0, latest.0, u8::from(is_late), u8::from(is_abandoned))
    }
}

impl Arrival {
    pub(crate) fn has_same_receiver(self, other: Self) -> bool {
        self.receiver != 0 && self.receiver == other.receiver
    }

    /// Returns whether this came first: at the same receiver, or else by more than `margin` milliseconds.
    pub(crate) fn precedes(self, other: Self, margin: i64) -> bool {
        if self.has_same_receiver(other) {
            self.position < other.position
        } else {
            self.latest.0.saturating_add_signed(margin) < other.earliest.0
        }
    }

    /// Combines the arrivals of two triggers of one incident.
    pub(crate) fn merge(self, other: Self) -> Self {
        Self {
            receiver: if self.has_same_receiver(other) { self.receiver } else { 0 },
            position: self.position.max(other.position),
            earliest: self.earliest.max(other.earliest),
            latest: self.latest.max(other.latest),
            is_late: self.is_late && other.is_late,
            is_abandoned: false,
        }
    }
}

/// Adds what the time of the entry shows. A request of the line protocol counts as arriving at that time.
pub(crate) fn as_of_entry(arrival: Option<Arrival>, time: Millis) -> Arrival {
    let Some(arrival) = arrival else { return Arrival { earliest: time, latest: time, ..Arrival::default() } };
    let limit = Millis(time.0.saturating_add(LATE_MILLIS));
    Arrival {
        earliest: arrival.earliest.min(limit),
        latest: arrival.latest.min(limit),
        is_late: arrival.is_late || arrival.latest.0 + LATE_MILLIS < time.0,
        ..arrival
    }
}

/// Returns whether `time` is further ahead of `now` than two clocks may differ.
pub(crate) fn is_in_future(time: Millis, now: Millis) -> bool {
    time.0 > now.0.saturating_add(LATE_MILLIS)
}

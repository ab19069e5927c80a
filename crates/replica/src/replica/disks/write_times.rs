//! How long the disks of the replicas take for a write: this one's as it is measured, the others' as they report. Pure: the time is an
//! argument.
//!
//! A write counts while it is outstanding, so a disk that hangs is noticed. Only time that this replica has watched counts: a process that
//! was suspended has no slow disk. A disk without work gets a probe now and then.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use plainsong_consensus::{ReplicaId, Ticket};

use crate::replica::requests::metrics::DurationHistogram;

/// Write times below this count as zero. No replica is told of them, and no election waits for them.
const WRITE_TIME_MIN: Duration = Duration::from_millis(125);
/// Each call of [`WriteTimes::watch`] adds at most this much to the time of an outstanding write.
const WATCHED_MAX: Duration = Duration::from_millis(100);
/// A quick write replaces the time of a slow one only after so long.
const SLOW_WRITE_MEMORY: Duration = Duration::from_secs(3);
/// The number of recent slow writes that are kept.
const RECENT_MAX: usize = 3;
/// The idle time after which the disk is probed with a write. `PROBE_PAUSE_SLOW` applies while this disk or another one is slow.
const PROBE_PAUSE: Duration = Duration::from_secs(5);
const PROBE_PAUSE_SLOW: Duration = Duration::from_secs(1);

/// A write that was handed to the thread that writes the log to disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Write {
    /// A write that only measures the disk. It is issued only while nothing else is outstanding, so it sorts first.
    Probe,
    Batch(Ticket),
}

/// Tracks how long a write takes on each replica's disk: measured for this one, and as reported for the others.
#[derive(Clone, Debug)]
pub struct WriteTimes {
    submitted: VecDeque<Write>,
    /// Since when the disk owes its next answer, or since when it has none to give. A batch that is queued after another one gets its own
    /// time: otherwise a disk would count as twice as slow under load.
    since: Instant,
    /// When the outstanding write was last checked, and for how long it had been observed until then.
    watched: (Instant, Duration),
    /// The time of a slow write, and when it ended.
    remembered: (Duration, Instant),
    /// The time of the last completed write.
    last: Duration,
    /// The times of the last writes that were noticed, since the disk was last quick.
    recent: VecDeque<Duration>,
    others: BTreeMap<ReplicaId, Duration>,
    /// Whether another disk has become slow, and this one has not been measured since.
    needs_probe: bool,
    /// The histogram of write times, for the metrics.
    pub histogram: DurationHistogram,
}

impl WriteTimes {
    pub fn new(now: Instant) -> Self {
        Self {
            submitted: VecDeque::new(),
            since: now,
            watched: (now, Duration::ZERO),
            remembered: (Duration::ZERO, now),
            last: Duration::ZERO,
            recent: VecDeque::new(),
            others: BTreeMap::new(),
            needs_probe: false,
            histogram: DurationHistogram::default(),
        }
    }

    /// Records that `write` was handed to the thread that writes the log to disk.
    pub fn on_submitted(&mut self, write: Write, now: Instant) {
        if self.is_idle() {
            self.since = now;
            self.watched = (now, Duration::ZERO);
        }
        self.submitted.push_back(write);
    }

    /// Records that the disk has confirmed `write`, and so all earlier ones.
    pub fn on_completed(&mut self, write: Write, now: Instant) {
        self.watch(now);
        while self.submitted.pop_front_if(|submitted| *submitted <= write).is_some() {}
        self.histogram.add(now.duration_since(self.since));
        let took = self.watched.1;
        let (remembered, at) = self.remembered;
        if took >= remembered || now >= at + SLOW_WRITE_MEMORY {
            self.remembered = (took, now);
        }
        self.last = took;
        if took >= WRITE_TIME_MIN {
            self.recent.truncate(RECENT_MAX - 1);
            self.recent.push_front(took);
        } else if self.remembered.0 < WRITE_TIME_MIN {
            self.recent.clear();
        }
        self.since = now;
        self.watched = (now, Duration::ZERO);
        self.needs_probe = false;
    }

    /// Updates how long the disk write in progress has taken. One call adds at most [`WATCHED_MAX`], so that a
    /// suspended process does not blame its disk. So call it several times within that period, unless the disk is idle.
    pub fn watch(&mut self, now: Instant) {
        if !self.is_idle() {
            let (at, time) = self.watched;
            self.watched = (now, time + now.duration_since(at).min(WATCHED_MAX));
        }
    }

    /// Discards the measurements while the disk is full, because waiting for space says nothing about its speed.
    pub fn reset(&mut self, now: Instant) {
        self.since = now;
        self.watched = (now, Duration::ZERO);
        self.remembered = (Duration::ZERO, now);
        self.recent.clear();
    }

    pub fn is_idle(&self) -> bool {
        self.submitted.is_empty()
    }

    /// Returns whether the idle disk should be timed with a test write. Test writes stay rare while `in_election` is set, because one would
    /// delay a vote. A disk that is quick again is exempt: campaigns wait until a write has replaced its slow time.
    pub fn is_probe_due(&self, now: Instant, in_election: bool) -> bool {
        let is_recovering = || self.last < WRITE_TIME_MIN && self.remembered.0 >= WRITE_TIME_MIN;
        let pause = match self.are_quick() || in_election && !is_recovering() {
            true => PROBE_PAUSE,
            false if self.needs_probe => Duration::ZERO,
            false => PROBE_PAUSE_SLOW,
        };
        self.is_idle() && now >= self.since + pause
    }

    /// Returns how long a write currently takes on this replica's disk: the longer of the write in progress and the
    /// slowest recent one. It is zero if that is too short to matter.
    pub fn own(&self) -> Duration {
        Some(self.watched.1.max(self.remembered.0)).filter(|time| *time >= WRITE_TIME_MIN).unwrap_or_default()
    }

    /// How long the outstanding write has taken.
    pub fn outstanding(&self) -> Duration {
        self.watched.1
    }

    /// The total time of the recent writes that took longer than `limit`, including the outstanding one.
    pub fn time_in_writes_over(&self, limit: Duration) -> Duration {
        self.recent.iter().chain([&self.watched.1]).filter(|time| **time > limit).sum()
    }

    /// Records the write time that another replica reports. Zero means that its disk is quick.
    pub fn on_peer_report(&mut self, id: ReplicaId, time: Duration) {
        if time.is_zero() {
            self.others.remove(&id);
        } else {
            self.needs_probe |= self.others.insert(id, time).is_none();
        }
    }

    pub fn of_peer(&self, id: ReplicaId) -> Duration {
        self.others.get(&id).copied().unwrap_or_default()
    }

    /// Returns whether no disk is known to be slow enough to matter.
    pub fn are_quick(&self) -> bool {
        self.own().is_zero() && self.others.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// Watches the outstanding write for `ms` milliseconds, and returns the time afterwards.
    fn watches(disks: &mut WriteTimes, from: Instant, ms: u32) -> Instant {
        for look in 1..=ms / 50 {
            disks.watch(from + look * 50 * MS);
        }
        from + ms * MS
    }

    #[test]
    fn a_write_counts_while_it_is_outstanding_and_for_a_while_afterwards() {
        let start = Instant::now();
        let mut disks = WriteTimes::new(start);
        disks.on_submitted(Write::Batch(Ticket(1)), start);
        let now = watches(&mut disks, start, 600);
        assert_eq!(disks.own(), 600 * MS);
        disks.on_completed(Write::Batch(Ticket(1)), now);
        for (after, time) in [(1_000, 600), (2_000, 600), (3_000, 0)] {
            assert!(disks.is_probe_due(now + after * MS + 10 * MS, false));
            disks.on_submitted(Write::Probe, now + after * MS);
            disks.on_completed(Write::Probe, now + after * MS + MS);
            assert_eq!(disks.own(), time * MS, "after {after} ms");
        }
        assert!(!disks.is_probe_due(now + 7_000 * MS, false) && disks.is_probe_due(now + 9_000 * MS, false));
    }

    #[test]
    fn during_an_election_a_slow_disk_is_probed_soon_only_if_its_last_write_was_quick() {
        let start = Instant::now();
        let mut disks = WriteTimes::new(start);
        disks.on_submitted(Write::Batch(Ticket(1)), start);
        let now = watches(&mut disks, start, 600);
        disks.on_completed(Write::Batch(Ticket(1)), now);
        assert!(!disks.is_probe_due(now + 1_100 * MS, true));
        disks.on_submitted(Write::Batch(Ticket(2)), now);
        disks.on_completed(Write::Batch(Ticket(2)), now + MS);
        assert!(disks.is_probe_due(now + 1_100 * MS, true));
    }

    #[test]
    fn a_queued_batch_is_timed_from_the_end_of_the_previous_one() {
        let mut now = Instant::now();
        let mut disks = WriteTimes::new(now);
        for n in [1, 2] {
            disks.on_submitted(Write::Batch(Ticket(n)), now);
        }
        for n in [1, 2] {
            now = watches(&mut disks, now, 300);
            disks.on_completed(Write::Batch(Ticket(n)), now);
        }
        assert_eq!((disks.own(), disks.is_idle()), (300 * MS, true));
    }

    #[test]
    fn slow_writes_add_up_until_the_disk_is_quick_again() {
        let mut now = Instant::now();
        let mut disks = WriteTimes::new(now);
        let mut write = |pause: u32, ms: u32| {
            now += pause * MS;
            disks.on_submitted(Write::Probe, now);
            now = watches(&mut disks, now, ms);
            disks.on_completed(Write::Probe, now);
            disks.time_in_writes_over(500 * MS).as_millis()
        };
        assert_eq!([write(0, 700), write(1_000, 0), write(1_000, 700)], [700, 700, 1_400]);
        assert_eq!([write(3_000, 0), write(1_000, 700)], [0, 700]);
    }

    #[test]
    fn a_process_that_was_suspended_has_no_slow_disk() {
        let start = Instant::now();
        let mut disks = WriteTimes::new(start);
        disks.on_submitted(Write::Batch(Ticket(1)), start);
        disks.on_completed(Write::Batch(Ticket(1)), start + 60_000 * MS);
        assert!(disks.are_quick());
    }

    #[test]
    fn a_disk_is_probed_at_once_when_another_one_becomes_slow() {
        let now = Instant::now();
        let mut disks = WriteTimes::new(now);
        disks.on_peer_report(ReplicaId(2), 200 * MS);
        assert!(disks.is_probe_due(now, false) && !disks.is_probe_due(now, true));
    }
}

//! Keeps several parts of a file in flight from one replica. Pure: the time is an argument.
//!
//! One part per round trip would leave a distant link almost idle. Too many would queue in front of the log's entries, which use the same
//! connection. So the window grows while parts arrive promptly, and shrinks when they queue.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use plainsong_consensus::ReplicaId;

/// The window may hold one more part for each such time in a round trip. So it is one part on a LAN, and allows 80 Mbit/s elsewhere.
const ROUND_TRIP_PER_PART: Duration = Duration::from_millis(5);
/// The most parts in flight, which bounds the memory of a transfer at both ends.
const WINDOW_MAX: usize = 64;
/// A part has queued if it takes this much longer than two round trips.
const QUEUED_MAX: Duration = Duration::from_millis(100);

/// A linked replica that can be asked for files.
#[derive(Clone, Copy, Debug)]
pub struct FileSource {
    pub id: ReplicaId,
    pub round_trip: Duration,
}

/// The requests for one file to one replica, which answers them in order.
#[derive(Debug)]
pub struct Pipeline {
    source: FileSource,
    /// The first byte of each requested part, and the time of its request.
    requested: VecDeque<(u64, Instant)>,
    /// The first byte that has not arrived.
    received: u64,
    /// The sender chooses the size of the parts. It is known after the first one.
    part_bytes: Option<u64>,
    window: usize,
    last_arrival: Option<Instant>,
}

impl Pipeline {
    /// Creates a pipeline that fetches from `source`, starting at `offset`.
    pub fn new(source: FileSource, offset: u64) -> Self {
        Self { source, requested: VecDeque::new(), received: offset, part_bytes: None, window: 1, last_arrival: None }
    }

    /// The replica that sends the parts.
    pub fn source(&self) -> ReplicaId {
        self.source.id
    }

    /// Returns whether the part at `offset` from the replica `from` is the one that must arrive next.
    pub fn expects(&self, from: ReplicaId, offset: u64) -> bool {
        from == self.source.id && self.requested.front().is_some_and(|(first, _)| *first == offset)
    }

    /// Whether a part is outstanding, and none has arrived for this long.
    pub fn has_waited(&self, limit: Duration, now: Instant) -> bool {
        self.requested.front().is_some_and(|(_, at)| now >= self.last_arrival.map_or(*at, |last| last.max(*at)) + limit)
    }

    /// Records the arrival of the expected part.
    pub fn on_part(&mut self, bytes: u64, now: Instant) {
        let Some((offset, requested_at)) = self.requested.pop_front() else { return };
        self.received = offset + bytes;
        self.last_arrival = Some(now);
        if self.part_bytes != Some(bytes) {
            self.part_bytes = Some(bytes);
            // The other requests assumed another size.
            self.requested.clear();
        }
        let round_trip = self.source.round_trip;
        let has_queued = now.duration_since(requested_at) > 2 * round_trip + QUEUED_MAX;
        let useful = 1 + round_trip.div_duration_f32(ROUND_TRIP_PER_PART) as usize;
        let window = if has_queued { self.window - 1 } else { self.window + 1 };
        // With two parts, the link is not idle while the next request travels.
        self.window = window.max(2).min(useful).min(WINDOW_MAX);
    }

    /// Returns the offsets to request now, of a file with `whole` bytes. Parts that are still being written (`writing`) count towards the
    /// limit on parts in flight.
    pub fn requests(&mut self, whole: u64, writing: usize, now: Instant) -> Vec<u64> {
        let mut offsets = Vec::new();
        while self.requested.len() + writing < self.window {
            let after_last = self.requested.back().zip(self.part_bytes).map(|((last, _), bytes)| last + bytes);
            let offset = after_last.unwrap_or(self.received);
            if offset >= whole && self.part_bytes.is_some() {
                break;
            }
            self.requested.push_back((offset, now));
            offsets.push(offset);
        }
        offsets
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PART: u64 = 48 << 10;
    const MS: Duration = Duration::from_millis(1);

    /// Fetches 5 MB over a link with this round trip and rate. Returns the time, and the longest that a part waited in a queue.
    fn fetch(round_trip: Duration, bytes_per_second: f64) -> (Duration, Duration) {
        let start = Instant::now();
        let whole = 5_000_000;
        let mut pipeline = Pipeline::new(FileSource { id: ReplicaId(2), round_trip }, 0);
        let mut now = start;
        let mut link_free_at = start;
        let mut queued = Duration::ZERO;
        let mut arrivals = VecDeque::new();
        loop {
            for offset in pipeline.requests(whole, 0, now) {
                queued = queued.max(link_free_at.saturating_duration_since(now));
                link_free_at = link_free_at.max(now) + Duration::from_secs_f64(PART as f64 / bytes_per_second);
                arrivals.push_back((offset, link_free_at + round_trip));
            }
            let Some((offset, at)) = arrivals.pop_front() else { break };
            now = at;
            assert!(pipeline.expects(ReplicaId(2), offset), "each part is requested once, in order");
            pipeline.on_part(PART.min(whole - offset), now);
        }
        assert_eq!(pipeline.received, whole);
        (now - start, queued)
    }

    #[test]
    fn a_distant_link_is_kept_busy() {
        let (took, _) = fetch(160 * MS, 2_500_000.0);
        assert!(took < 3_000 * MS, "the link alone needs 2 s: {took:?}");
    }

    #[test]
    fn fewer_parts_are_requested_once_the_link_becomes_slow() {
        let mut now = Instant::now();
        let mut pipeline = Pipeline::new(FileSource { id: ReplicaId(2), round_trip: 160 * MS }, 0);
        let mut open_after = |time_per_part| {
            for _ in 0..50 {
                now += time_per_part;
                pipeline.on_part(PART, now);
                pipeline.requests(u64::MAX, 0, now);
            }
            pipeline.requested.len()
        };
        assert!(open_after(MS) > 2);
        assert_eq!(open_after(1_000 * MS), 2);
    }

    #[test]
    fn queueing_delay_is_short_on_a_slow_link_and_zero_on_a_lan() {
        let (_, queued) = fetch(160 * MS, 100_000.0);
        assert!(queued < 500 * MS, "{queued:?}");
        assert_eq!(fetch(MS, 1e8).1, Duration::ZERO);
    }
}

//! Buffers the input of a connection that is not served yet. It stays bytes until a line is needed: as separate lines, 8 KiB of empty
//! requests would take 30 times as much.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use chat::{Framer, LineItem};

use crate::session::limits::window::UNUSED_BYTES_MAX;

/// Bytes that arrive within this interval share one arrival time.
const ARRIVAL_GRAIN: Duration = Duration::from_millis(100);
/// The maximum number of arrival times that are kept; the oldest are merged. The others cover more time than a request may wait.
const ARRIVALS_MAX: usize = 16;

#[derive(Debug)]
pub struct LineInput {
    framer: Framer,
    line_bytes: usize,
    bytes: BytesMut,
    /// The size of the allocation that backs `bytes`.
    allocated: usize,
    /// A line that was put back because it could not be served yet, with its arrival time.
    front: Option<(Instant, LineItem)>,
    /// Arrival times, each with the input offset at which its bytes end. Empty if there is no rate limit.
    arrivals: VecDeque<(Instant, u64)>,
    records_arrivals: bool,
    /// The total number of bytes received.
    bytes_received: u64,
    /// Whether the client has closed its sending side.
    is_over: bool,
    /// Whether the client has closed its sending side, and the last line has been served.
    is_at_end: bool,
}

impl LineInput {
    pub fn new(line_bytes: usize, records_arrivals: bool) -> Self {
        Self {
            framer: Framer::new(line_bytes),
            line_bytes,
            bytes: BytesMut::new(),
            allocated: 0,
            front: None,
            arrivals: VecDeque::new(),
            records_arrivals,
            bytes_received: 0,
            is_over: false,
            is_at_end: false,
        }
    }

    pub fn add(&mut self, bytes: &[u8], now: Instant) {
        let needed = self.bytes.len() + bytes.len();
        if self.bytes.capacity() < needed {
            // Twice the size, or else each part of a long line would move all earlier ones.
            self.reallocate(needed.max((2 * self.bytes.len()).min(self.line_bytes)));
        }
        self.bytes.extend_from_slice(bytes);
        self.bytes_received += bytes.len() as u64;
        if self.records_arrivals {
            self.arrived(now);
        }
    }

    fn arrived(&mut self, now: Instant) {
        match self.arrivals.back_mut() {
            Some((at, end)) if now.duration_since(*at) < ARRIVAL_GRAIN => *end = self.bytes_received,
            _ => {
                if self.arrivals.len() == ARRIVALS_MAX {
                    self.arrivals.pop_front();
                }
                self.arrivals.push_back((now, self.bytes_received));
            }
        }
    }

    /// Marks the end of the input. Remaining bytes count as a last line.
    pub fn end(&mut self) {
        self.is_over = true;
    }

    /// Returns whether a call of [`LineInput::next`] is worthwhile: bytes are buffered, a line was put back, or the
    /// input has ended.
    pub fn may_have_lines(&self) -> bool {
        !self.bytes.is_empty() || self.waits() || self.is_over
    }

    /// Takes the next line with its arrival time, which is `now` if arrivals are not recorded. Returns `None` if no line is complete.
    pub fn next(&mut self, now: Instant) -> Option<(Instant, LineItem)> {
        if let Some(front) = self.front.take() {
            return Some(front);
        }
        let item =
            if self.is_over { self.framer.next_at_eof(&mut self.bytes) } else { self.framer.next(&mut self.bytes) };
        if self.bytes.capacity() == 0 {
            self.allocated = 0;
        }
        self.is_at_end = self.is_over && item.is_none();
        Some((self.arrived_at(now), item?))
    }

    /// Returns the arrival time of the last byte of the line that was just taken.
    fn arrived_at(&mut self, now: Instant) -> Instant {
        let taken = self.bytes_received - self.bytes.len() as u64;
        while self.arrivals.pop_front_if(|(_, end)| *end < taken).is_some() {}
        self.arrivals.front().map_or(now, |(at, _)| *at)
    }

    /// Puts back a line that cannot be served yet, so that `next` returns it again.
    pub fn put_back(&mut self, arrived_at: Instant, item: LineItem) {
        // A copy, or else the line would keep the whole buffer.
        self.front = Some((arrived_at, item.detached()));
    }

    /// Returns whether the input has ended, and its last line has been served.
    pub fn is_at_end(&self) -> bool {
        self.is_at_end
    }

    /// Whether a line that could not be served yet was put back, and waits to be taken again.
    pub fn waits(&self) -> bool {
        self.front.is_some()
    }

    pub fn len(&self) -> usize {
        self.bytes.len() + self.front_bytes()
    }

    /// Returns the bytes of memory held.
    pub fn held(&self) -> usize {
        self.allocated + self.front_bytes()
    }

    fn front_bytes(&self) -> usize {
        match &self.front {
            Some((_, LineItem::Line(line))) => line.len(),
            _ => 0,
        }
    }

    pub fn trim(&mut self) {
        if self.allocated > self.bytes.len() + UNUSED_BYTES_MAX {
            self.reallocate(self.bytes.len());
        }
    }

    /// Drops all input that has not been served.
    pub fn forget(&mut self) {
        *self = Self { is_over: self.is_over, ..Self::new(self.line_bytes, self.records_arrivals) };
    }

    fn reallocate(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.bytes, BytesMut::with_capacity(bytes));
        self.bytes.extend_from_slice(&before);
        self.allocated = self.bytes.capacity();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE_BYTES: usize = 1 << 20;
    const MS: Duration = Duration::from_millis(1);

    fn text(item: Option<(Instant, LineItem)>) -> String {
        match item {
            Some((_, LineItem::Line(line))) => line.to_string(),
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn a_line_that_was_put_back_comes_next_and_retains_no_extra_memory() {
        let now = Instant::now();
        let mut input = LineInput::new(LINE_BYTES, false);
        input.add(&[&b"first\n"[..], &b"x".repeat(5_000), b"\nlast"].concat(), now);
        let (arrived_at, item) = input.next(now).expect("a line");
        input.put_back(arrived_at, item);
        assert!(input.waits() && input.len() == 5_010);
        assert_eq!(text(input.next(now)), "first");
        assert_eq!(text(input.next(now)).len(), 5_000);
        assert_eq!(text(input.next(now)), "None");
        input.trim();
        assert_eq!(input.held(), 4);
        input.end();
        assert!(!input.is_at_end());
        assert_eq!(text(input.next(now)), "last");
        assert!(!input.is_at_end() && input.next(now).is_none());
        assert!(input.is_at_end() && input.held() == 0);
    }

    #[test]
    fn a_long_line_in_small_pieces_takes_no_more_than_its_limit_and_is_rarely_moved() {
        let now = Instant::now();
        let mut input = LineInput::new(LINE_BYTES, false);
        let mut moves = 0;
        for _ in 0..(LINE_BYTES - 1) / 100 {
            let before = input.held();
            input.add(&[b'x'; 100], now);
            assert!(input.next(now).is_none());
            moves += usize::from(input.held() != before);
            assert!(input.held() <= LINE_BYTES);
        }
        assert!(moves < 20, "{moves}");
    }

    #[test]
    fn lines_keep_their_arrival_times_after_a_long_wait() {
        let start = Instant::now();
        let mut input = LineInput::new(LINE_BYTES, true);
        input.add(b"a\nb", start);
        input.add(b"\nc\n", start + 200 * MS);
        let mut bytes_received = || input.next(start).map(|(at, _)| at.duration_since(start));
        assert_eq!(
            [bytes_received(), bytes_received(), bytes_received(), bytes_received()],
            [Some(Duration::ZERO), Some(200 * MS), Some(200 * MS), None]
        );
        for n in 0..1000 {
            input.add(b"x\n", start + n * 150 * MS);
        }
        assert!(input.arrivals.len() <= ARRIVALS_MAX);
        let last = std::iter::from_fn(|| input.next(start)).last().expect("lines");
        assert_eq!(last.0, start + 999 * 150 * MS);
    }
}

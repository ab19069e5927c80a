//! Calculates how much of the output the peer has received, if the wire carries other bytes: frames, or TLS records.
//!
//! The kernel counts bytes on the wire. For each piece of output, its end position on the wire is stored. So the
//! kernel's count shows which pieces have arrived completely. The result is never too high: a piece counts only when
//! all of it has arrived.

use std::collections::VecDeque;

/// The maximum number of pieces that are recorded separately. If more are in flight, the newest ones count as one.
const PIECES_MAX: usize = 64;

/// Translates the kernel's count of acknowledged wire bytes into how much of the output, before framing and TLS, the peer has received.
#[derive(Debug, Default)]
pub struct AckTracker {
    /// The total bytes of output that were sent.
    sent_bytes: u64,
    /// The bytes of output that are known to have arrived.
    arrived: u64,
    /// The ends of pieces that may not have arrived: on the wire, and in the output. Ascending.
    pieces: VecDeque<(u64, u64)>,
}

impl AckTracker {
    /// Records that the kernel has accepted a whole piece of output. `bytes` is its length before framing and TLS, and
    /// `wire` is the offset in the TCP stream at which it ends.
    pub fn sent(&mut self, bytes: usize, wire: u64) {
        self.sent_bytes += bytes as u64;
        if self.pieces.len() == PIECES_MAX {
            self.pieces.pop_back();
        }
        self.pieces.push_back((wire, self.sent_bytes));
    }

    /// Records that the peer has acknowledged the TCP stream up to the offset `wire`. Returns the number of output
    /// bytes, before framing and TLS, that it may still lack.
    pub fn unacknowledged(&mut self, wire: u64) -> u64 {
        while let Some((_, sent_bytes)) = self.pieces.pop_front_if(|(end, _)| *end <= wire) {
            self.arrived = sent_bytes;
        }
        if self.pieces.is_empty() {
            // An idle connection holds no memory for it.
            self.pieces = VecDeque::new();
        }
        self.sent_bytes - self.arrived
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_piece_is_acknowledged_only_when_all_its_bytes_are() {
        let mut ack_tracker = AckTracker::default();
        assert_eq!(ack_tracker.unacknowledged(400), 0, "a handshake went before");
        ack_tracker.sent(10, 512);
        ack_tracker.sent(5, 539);
        assert_eq!([400, 511, 512, 538, 539].map(|wire| ack_tracker.unacknowledged(wire)), [15, 15, 5, 5, 0]);
        ack_tracker.sent(7, 600);
        assert_eq!(ack_tracker.unacknowledged(599), 7);
        assert_eq!(ack_tracker.unacknowledged(600), 0);
        assert_eq!(ack_tracker.pieces.capacity(), 0);
    }

    #[test]
    fn many_pieces_take_bounded_memory_and_none_is_acknowledged_early() {
        let mut ack_tracker = AckTracker::default();
        for piece in 1..=10_000 {
            ack_tracker.sent(1, piece * 3);
            assert!(ack_tracker.pieces.len() <= PIECES_MAX);
        }
        for wire in 0..=30_000 {
            let unacknowledged = ack_tracker.unacknowledged(wire);
            assert!(unacknowledged >= 10_000 - wire / 3, "{wire}: {unacknowledged}");
        }
        assert_eq!(ack_tracker.unacknowledged(30_000), 0);
    }
}

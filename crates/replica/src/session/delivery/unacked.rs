//! An upper bound on the number of messages that an `ack` marks as delivered. Each message costs every replica a few microseconds.
//!
//! An exact count would need the ids of all messages that were shown. Two counts are enough: of the messages up to an id, and of
//! those after it. An `ack` of that id clears the first, and the second takes its place. So a client that acknowledges as it reads
//! always has a low count, also if its `ack` is some messages behind.

use chat::MessageId;

/// The most messages that one command marks as delivered: some 2 MiB of the longest texts, and a millisecond of work on each replica.
pub const ACK_MESSAGES_MAX: usize = 512;

#[derive(Clone, Copy, Debug, Default)]
pub struct Unacked {
    older: ShownSpan,
    newer: ShownSpan,
}

/// A count of messages that a connection was shown, with their greatest id.
#[derive(Clone, Copy, Debug, Default)]
struct ShownSpan {
    count: usize,
    /// The greatest id among these messages.
    to: MessageId,
}

impl Unacked {
    pub fn shown(&mut self, id: MessageId) {
        self.newer = ShownSpan { count: self.newer.count + 1, to: self.newer.to.max(id) };
    }

    pub fn acked(&mut self, id: MessageId) {
        if id >= self.older.to {
            self.older = std::mem::take(&mut self.newer);
        }
        if id >= self.older.to {
            self.older = ShownSpan::default();
        }
    }

    /// Whether an `ack` request could mark more than [`ACK_MESSAGES_MAX`] messages as delivered.
    pub fn exceeds_one_command(&self) -> bool {
        self.older.count + self.newer.count > ACK_MESSAGES_MAX
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_client_that_acks_as_it_reads_never_needs_more_than_one_command() {
        let mut unacked = Unacked::default();
        for id in 1..100_000 {
            unacked.shown(MessageId(id));
            unacked.acked(MessageId(id.saturating_sub(100)));
            assert!(!unacked.exceeds_one_command(), "{id}: {unacked:?}");
        }
    }

    #[test]
    fn the_count_is_never_too_low() {
        for seed in 0..200 {
            let mut random = fastrand::Rng::with_seed(seed);
            let mut unacked = Unacked::default();
            let mut exact = BTreeSet::new();
            let mut backlog = 0;
            let mut pushed = 1_000_000;
            for _ in 0..2_000 {
                if random.u8(..100) == 0 {
                    let id = if random.bool() { random.u64(..=backlog) } else { random.u64(1_000_000..=pushed) };
                    unacked.acked(MessageId(id));
                    exact = exact.split_off(&(id + 1));
                } else {
                    let id = if random.bool() { &mut backlog } else { &mut pushed };
                    *id += random.u64(1..9);
                    unacked.shown(MessageId(*id));
                    exact.insert(*id);
                }
                assert!(unacked.older.count + unacked.newer.count >= exact.len(), "seed {seed}: {unacked:?}");
            }
        }
    }
}

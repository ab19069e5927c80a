//! Limits the number of updates from the replica that are queued for a session.
//!
//! Without a limit, bursts to an account with 1,000 sessions take 1.4 GB, and delay all other sessions of the thread by 7 s. So the replica
//! stops sending pushes to a session for which [`Backlog::is_long`] holds. It sends one [`Missed`] instead, and raises it until the session
//! takes it. The session then reads the messages from the mailbox, as it does for a slow client.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

use chat::MessageId;

/// A session with this many queued updates gets no more pushes.
const QUEUED_UPDATES_MAX: u32 = 256;
/// The value of a `Missed` that the session has taken. No message has this id.
const TAKEN: u64 = u64::MAX;

/// The number of updates that are queued for a session. The replica and the session share this counter.
#[derive(Clone, Debug, Default)]
pub struct Backlog(Arc<AtomicU32>);

impl Backlog {
    #[inline]
    pub fn record_queued(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    #[inline]
    pub fn handled(&self, pieces: usize) {
        self.0.fetch_sub(u32::try_from(pieces).expect("a backlog is short"), Ordering::Relaxed);
    }

    #[inline]
    pub fn is_long(&self) -> bool {
        self.0.load(Ordering::Relaxed) >= QUEUED_UPDATES_MAX
    }
}

/// The id of the newest message that was not passed to a session because it was busy. The replica raises it, and the session takes it.
#[derive(Clone, Debug)]
pub struct Missed(Arc<AtomicU64>);

impl Missed {
    pub fn new(id: MessageId) -> Self {
        Self(Arc::new(AtomicU64::new(id.0)))
    }

    /// Records that the session misses the messages up to `id` too. Returns `false` if the session has already taken the value, and so
    /// needs a new [`Missed`].
    #[must_use]
    pub fn raise(&self, id: MessageId) -> bool {
        let raised = |before| (before != TAKEN).then_some(id.0.max(before));
        self.0.try_update(Ordering::AcqRel, Ordering::Acquire, raised).is_ok()
    }

    /// Takes the id up to which the session has to read the skipped messages from storage. The value cannot be raised afterwards.
    pub fn take(&self) -> MessageId {
        MessageId(self.0.swap(TAKEN, Ordering::AcqRel))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_missed_id_can_be_raised_until_it_is_taken() {
        let missed = Missed::new(MessageId(3));
        assert!(missed.raise(MessageId(5)));
        assert!(missed.raise(MessageId(0)), "a wave has dropped only events");
        assert_eq!(missed.take(), MessageId(5));
        assert!(!missed.raise(MessageId(6)), "the session needs another one");
    }
}

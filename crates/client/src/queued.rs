//! Counts the bytes of the events that wait for the program, for [`ClientExtras::bounded_in_bytes`](crate::ClientExtras::bounded_in_bytes).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};

use tokio::sync::Notify;

use crate::Event;

/// The link stops reading from the replica while this many bytes of events wait.
const QUEUED_BYTES_MAX: usize = 6 * 1024;

/// Counts the bytes of the events that the link has queued and the program has not read yet.
#[derive(Debug, Default)]
pub(crate) struct QueuedBytes {
    bytes: AtomicUsize,
    /// Whether the program has dropped its [`Events`](crate::Events).
    is_abandoned: AtomicBool,
    has_room: Notify,
}

/// The program's side of [`QueuedBytes`].
#[derive(Debug)]
pub(crate) struct QueueReader(pub(crate) Arc<QueuedBytes>);

/// Returns the approximate bytes of memory that an event takes.
fn memory_of(event: &Event) -> usize {
    let text_bytes = match event {
        Event::Message(message) => message.memory(),
        Event::Happened(happened) => happened.memory(),
        Event::Reply(reply) => reply.data.iter().map(|line| size_of::<String>() + line.len()).sum(),
        Event::Other(line) => line.len(),
        _ => 0,
    };
    text_bytes.max(size_of::<Event>())
}

impl QueuedBytes {
    pub(crate) fn add(&self, event: &Event) {
        self.bytes.fetch_add(memory_of(event), SeqCst);
    }

    pub(crate) fn is_full(&self) -> bool {
        self.bytes.load(SeqCst) >= QUEUED_BYTES_MAX && !self.is_abandoned.load(SeqCst)
    }

    /// Waits until the queue may have room again. Cancel-safe.
    pub(crate) async fn drained(&self) {
        self.has_room.notified().await;
    }
}

impl QueueReader {
    pub(crate) fn remove(&self, event: &Event) {
        let bytes = memory_of(event);
        let before = self.0.bytes.fetch_sub(bytes, SeqCst);
        if before >= QUEUED_BYTES_MAX && before - bytes < QUEUED_BYTES_MAX {
            self.0.has_room.notify_one();
        }
    }
}

impl Drop for QueueReader {
    fn drop(&mut self) {
        self.0.is_abandoned.store(true, SeqCst);
        self.0.has_room.notify_one();
    }
}

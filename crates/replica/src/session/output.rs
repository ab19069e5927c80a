//! The output of a connection, and how much of it the peer has. Offsets count from the first byte of the connection.

use std::time::Instant;

use bytes::BytesMut;
use chat::{Key, Reply, ServerLine};

#[derive(Debug, Default)]
pub(super) struct LineOutput {
    /// The output that was produced since the actor last took it.
    pub(super) bytes: BytesMut,
    /// The total number of bytes that were handed to the actor.
    produced: u64,
    /// The total number of bytes that the kernel has taken.
    written: u64,
    /// The total number of bytes that the client's kernel has acknowledged.
    pub(super) acknowledged: u64,
    /// The offset at which the last reply ends. Any later bytes are pushes.
    replied_to: u64,
    /// Since when the client has read nothing although replies wait for it, or `None` if none wait.
    pub(super) unread_since: Option<Instant>,
}

impl LineOutput {
    /// The offset of the next byte.
    #[inline]
    pub(super) fn end(&self) -> u64 {
        self.produced + self.bytes.len() as u64
    }

    /// Returns the number of bytes that the kernel has not taken yet.
    #[inline]
    pub(super) fn unsent(&self) -> u64 {
        self.end() - self.written
    }

    /// Returns whether the kernel has taken all output that was handed to the actor.
    pub(super) fn is_taken(&self) -> bool {
        self.produced == self.written
    }

    pub(super) fn line(&mut self, line: &ServerLine<'_>) {
        line.write(&mut self.bytes);
    }

    /// Writes the final line of a reply.
    pub(super) fn reply(&mut self, key: Option<&Key>, reply: &Reply<'_>) {
        reply.write(key, &mut self.bytes);
        self.replied();
    }

    /// Records that everything written so far ends with a part of a reply, rather than with a push.
    pub(super) fn replied(&mut self) {
        self.replied_to = self.end();
    }

    /// Swaps the pending output with the buffer `empty`. Buffers are reused because a new one would cost as much as handling the event.
    #[inline]
    pub(super) fn move_to(&mut self, empty: &mut BytesMut) {
        self.produced += self.bytes.len() as u64;
        std::mem::swap(&mut self.bytes, empty);
    }

    /// Records the totals that [`super::core::SessionCore::progress`] reports. Returns whether either has changed.
    #[inline]
    pub(super) fn progress(&mut self, written: u64, acknowledged: u64) -> bool {
        debug_assert!(acknowledged <= written && written <= self.produced);
        let has_changed = (written, acknowledged) != (self.written, self.acknowledged);
        if written > self.written {
            self.unread_since = None;
        }
        self.written = written;
        self.acknowledged = acknowledged;
        has_changed
    }

    /// Updates the time since which replies have waited for the client. `is_stopped` says that a reply waits that is not in the output yet.
    pub(super) fn note_unread(&mut self, is_stopped: bool, now: Instant) {
        let waits = self.written < self.replied_to || is_stopped && self.unsent() > 0;
        self.unread_since = if waits { self.unread_since.or(Some(now)) } else { None };
    }
}

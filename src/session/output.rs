//! The output of a connection, and how much of it the peer has. Offsets count from the first byte of the connection.

use std::time::Instant;

use bytes::BytesMut;
use chat::{Key, Reply, ServerLine};

#[derive(Debug, Default)]
pub(super) struct LineOutput {
    /// The output of this turn.
    pub(super) bytes: BytesMut,
    /// The number of bytes before this turn.
    produced: u64,
    /// How many of them the kernel took.
    written: u64,
    /// How many of them the peer's kernel acknowledged.
    pub(super) acknowledged: u64,
    /// The end of the last reply. Pushes follow.
    replied_to: u64,
    /// Since when the peer takes nothing, though replies wait for it.
    pub(super) unread_since: Option<Instant>,
}

impl LineOutput {
    /// The offset of the next byte.
    pub(super) fn end(&self) -> u64 {
        self.produced + self.bytes.len() as u64
    }

    /// Output that the kernel has not taken.
    pub(super) fn unsent(&self) -> u64 {
        self.end() - self.written
    }

    /// Whether the kernel has taken all that came before this turn.
    pub(super) fn is_taken(&self) -> bool {
        self.produced == self.written
    }

    pub(super) fn line(&mut self, line: &ServerLine<'_>) {
        line.write(&mut self.bytes);
    }

    /// A final line.
    pub(super) fn reply(&mut self, key: Option<&Key>, reply: &Reply<'_>) {
        reply.write(key, &mut self.bytes);
        self.replied();
    }

    /// The output ends with a part of a reply.
    pub(super) fn replied(&mut self) {
        self.replied_to = self.end();
    }

    /// Gives the output of this turn, and takes an empty buffer for it: a new one would cost as much as the rest of a turn.
    pub(super) fn move_to(&mut self, empty: &mut BytesMut) {
        self.produced += self.bytes.len() as u64;
        std::mem::swap(&mut self.bytes, empty);
    }

    /// As [`super::core::SessionCore::progress`]. Returns whether anything has changed.
    pub(super) fn progress(&mut self, written: u64, acknowledged: u64) -> bool {
        debug_assert!(acknowledged <= written && written <= self.produced);
        let is_news = (written, acknowledged) != (self.written, self.acknowledged);
        if written > self.written {
            self.unread_since = None;
        }
        (self.written, self.acknowledged) = (written, acknowledged);
        is_news
    }

    /// Notes since when replies wait for the peer. `is_stopped`: so does one that is not in the output yet.
    pub(super) fn note_unread(&mut self, is_stopped: bool, now: Instant) {
        let waits = self.written < self.replied_to || is_stopped && self.unsent() > 0;
        self.unread_since = if waits { self.unread_since.or(Some(now)) } else { None };
    }
}

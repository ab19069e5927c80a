//! Buffers the lines of a complete answer while they are written at the client's pace. This is plain data; the logic is in `printing.rs`.

use std::time::Instant;

use bytes::{Bytes, BytesMut};
use chat::{Done, Name, OkLine};

/// The lines of an answer that are not printed yet.
#[derive(Debug)]
pub(crate) struct PendingLines {
    pub(crate) lines: Bytes,
    shown: u64,
    of: ListingKind,
    /// When some of the lines were last written to the output.
    pub(crate) since: Instant,
}

/// The kind of listing that a reply contains, with the values that its final `ok` line has besides the number of lines.
#[derive(Debug)]
pub(crate) enum ListingKind {
    /// An answer to `list`, with the number of matching names.
    List(u64),
    /// An answer to `rooms`, with the number of matching rooms.
    Rooms(u64),
    /// An answer to `members`, with the room and its number of members.
    Members(Name, u64),
    Chats,
    /// An answer to `notify` without arguments.
    Levels,
    /// An answer to `block` without arguments.
    Blocked,
}

impl PendingLines {
    pub(crate) fn new(lines: BytesMut, of: ListingKind, now: Instant) -> Self {
        Self { lines: lines.freeze(), shown: 0, of, since: now }
    }

    /// Takes as many whole lines as fit into `room` bytes.
    pub(crate) fn take(&mut self, mut room: usize) -> Bytes {
        let mut end = 0;
        while let Some(length) = self.lines[end..].iter().position(|byte| *byte == b'\n').map(|at| at + 1)
            && let Some(rest) = room.checked_sub(length)
        {
            room = rest;
            end += length;
            self.shown += 1;
        }
        self.lines.split_to(end)
    }

    /// Builds the content of the `ok` line that ends the listing.
    pub(crate) fn done(&self) -> OkLine<'_> {
        let shown = self.shown;
        match &self.of {
            ListingKind::List(matching) => Done::List { shown, matching: *matching }.into(),
            ListingKind::Rooms(matching) => Done::Rooms { shown, matching: *matching }.into(),
            ListingKind::Members(room, all) => Done::Members { room: room.as_str(), shown, all: *all }.into(),
            ListingKind::Chats => Done::Chats { count: shown }.into(),
            ListingKind::Levels => OkLine::Levels { count: shown },
            ListingKind::Blocked => OkLine::Blocked { count: shown },
        }
    }
}

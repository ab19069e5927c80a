//! The lines of an answer that was found as a whole, and is printed as the peer takes it. Plain data: `printing.rs` has the rules.

use std::time::Instant;

use bytes::{Bytes, BytesMut};
use chat::{Done, Name};

/// The lines of an answer that are not printed yet.
#[derive(Debug)]
pub(crate) struct LinesLeft {
    pub(crate) lines: Bytes,
    shown: u64,
    of: LinesOf,
    /// When some of them were printed last.
    pub(crate) since: Instant,
}

/// What the final line contains besides the number of lines.
#[derive(Debug)]
pub(crate) enum LinesOf {
    /// How many names match.
    List(u64),
    /// How many rooms match.
    Rooms(u64),
    /// The room, and how many members it has.
    Members(Name, u64),
    Chats,
    /// The name of the request.
    Choices(&'static str),
}

impl LinesLeft {
    pub(crate) fn new(lines: BytesMut, of: LinesOf, now: Instant) -> Self {
        Self { lines: lines.freeze(), shown: 0, of, since: now }
    }

    /// Takes as many whole lines as fit.
    pub(crate) fn take(&mut self, mut room: usize) -> Bytes {
        let mut end = 0;
        while let Some(length) = self.lines[end..].iter().position(|byte| *byte == b'\n').map(|at| at + 1)
            && let Some(rest) = room.checked_sub(length)
        {
            (room, end, self.shown) = (rest, end + length, self.shown + 1);
        }
        self.lines.split_to(end)
    }

    /// `words`: for an answer that has no type.
    pub(crate) fn done<'a>(&'a self, words: &'a mut String) -> Done<'a> {
        let shown = self.shown;
        match &self.of {
            LinesOf::List(matching) => Done::List { shown, matching: *matching },
            LinesOf::Rooms(matching) => Done::Rooms { shown, matching: *matching },
            LinesOf::Members(room, all) => Done::Members { room: room.as_str(), shown, all: *all },
            LinesOf::Chats => Done::Chats { count: shown },
            LinesOf::Choices(request) => {
                *words = format!("{request}|{shown}");
                Done::Later(words)
            }
        }
    }
}

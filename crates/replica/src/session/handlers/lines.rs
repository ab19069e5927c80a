//! The state of a listing that is written at the client's pace. This is plain data; the logic is in `printing.rs`.

use std::time::Instant;

use chat::{Name, OkLine};

use crate::session::limits::RETRY_PAUSE;
use crate::session::limits::listings::PooledLines;

/// A listing that did not fit into the output at once.
#[derive(Debug)]
pub(crate) struct PendingLines {
    pub(super) rest: PooledLines,
    /// How many bytes of `rest` are printed.
    pub(super) offset: usize,
    /// How many lines of the whole listing are printed.
    pub(super) shown: u64,
    pub(super) kind: ListingKind,
    /// When some of the lines were last written to the output.
    pub(super) since: Instant,
}

impl PendingLines {
    /// Returns when the listing ends early unless the client reads more. Without a total, the client would not notice that.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.kind.has_total().then(|| self.since + RETRY_PAUSE)
    }
}

/// Returns the first lines that fit into `room` bytes, and their number.
pub(super) fn whole_lines(lines: &[u8], room: usize) -> (&[u8], u64) {
    let end = memchr::memrchr(b'\n', &lines[..room.min(lines.len())]).map_or(0, |at| at + 1);
    (&lines[..end], memchr::memchr_iter(b'\n', &lines[..end]).count() as u64)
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

impl ListingKind {
    /// Returns whether the final line says how many entries exist, so that the client can tell that some are missing.
    pub(super) fn has_total(&self) -> bool {
        match self {
            ListingKind::List(_) | ListingKind::Rooms(_) | ListingKind::Members(..) => true,
            ListingKind::Chats | ListingKind::Levels | ListingKind::Blocked => false,
        }
    }

    pub(super) fn final_line(&self, shown: u64) -> OkLine<'_> {
        match self {
            ListingKind::List(matching) => OkLine::List { shown, matching: *matching },
            ListingKind::Rooms(matching) => OkLine::Rooms { shown, matching: *matching },
            ListingKind::Members(room, all) => OkLine::Members { room: room.as_str(), shown, all: *all },
            ListingKind::Chats => OkLine::Chats { count: shown },
            ListingKind::Levels => OkLine::Levels { count: shown },
            ListingKind::Blocked => OkLine::Blocked { count: shown },
        }
    }
}

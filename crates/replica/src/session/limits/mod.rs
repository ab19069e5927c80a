//! The limits of a connection, apart from those of its memory: see [`window`].

pub(super) mod credit;
#[cfg(test)]
pub(super) mod credit_tests;
pub mod listings;
pub mod pace;
pub mod window;

use std::time::Duration;

use crate::session::delivery::marks::UNACKNOWLEDGED_MAX;

/// The maximum number of unanswered requests on one connection.
pub const REQUESTS_MAX: usize = 1024;
/// The maximum number of bytes in one read from the socket.
pub const READ_BYTES_MAX: usize = 4 * 1024;
/// The maximum number of messages in one page that is read from the stored messages of an account or a room.
pub const PAGE_MESSAGES: usize = 256;
/// The maximum number of names in one page of `who`. A page of the longest names is about as large as one message.
pub const WHO_PAGE_NAMES: usize = 120;
/// The number of rooms that `rooms` reads from the state at a time.
pub const ROOMS_PER_PAGE: usize = 256;
/// A connection is closed if its client reads none of the waiting replies for this long.
pub const UNREAD_MAX: Duration = Duration::from_secs(10 * 60);
/// The pause before delivery receipts and reads of missed messages are tried again after a temporary failure.
pub const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// How long the server keeps reading from a connection that it has closed, so that unread input does not cause a TCP
/// reset before the client has received the last lines.
pub const LINGER: Duration = Duration::from_secs(2);
/// How long a connection may take for its last lines when the replica stops: a request in flight is given up after
/// `request_timeout_ms` (3 s), and a second is left for the output.
pub const DRAIN: Duration = Duration::from_secs(4);

const _: () = assert!(PAGE_MESSAGES * 2 <= UNACKNOWLEDGED_MAX, "a page is asked at half room");
const _: () = {
    let names = WHO_PAGE_NAMES * ("user|\n".len() + chat::limits::NAME_BYTES_MAX);
    assert!(names <= chat::limits::LINE_BYTES_DEFAULT + chat::limits::SERVER_LINE_EXTRA_BYTES);
};

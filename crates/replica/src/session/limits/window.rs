//! Limits the memory of a connection, and decides what it may do within the limit.
//!
//! If a peer does not read, its replica holds its output, the replies that wait for room in it, and the requests that wait for those.
//! Together they stay within [`MemoryBudget::bytes_max`]: 32 KiB with the default `limits.line_bytes`. What would not fit is not read,
//! begun, pushed or asked for. Then TCP stops the peer, and pushes are read from the mailbox later.
//!
//! A connection whose output is empty can always go on, because each part leaves room for what must come before it. Input and requests
//! under way leave room for a message, and messages leave room for a reply. Only the beginning of a long line may take the room of a
//! message, and only while nothing else is under way.

use chat::limits::{HISTORY_MESSAGES_MAX, LINE_BYTES_DEFAULT, SERVER_LINE_EXTRA_BYTES};
use plainsong_bounds::OutputBuffer;

/// The memory limit of a connection in bytes, with the default `limits.line_bytes`.
pub const HELD_BYTES_MAX: usize = OutputBuffer::BYTES_MAX;
/// The memory limit of a connection in bytes, without the room for one longest server line.
const BASE_BYTES: usize = HELD_BYTES_MAX - LINE_BYTES_DEFAULT - SERVER_LINE_EXTRA_BYTES;
/// The maximum number of bytes of input that is not served yet, except for one long line.
pub const INPUT_BYTES_MAX: usize = 8 * 1024;
/// The maximum size of the log entries of a connection's requests in flight, in bytes. The replica holds them, not the connection.
pub const IN_FLIGHT_BYTES_MAX: u64 = 256 * 1024;
/// The bytes that are always reserved for tracking messages that are not marked as delivered yet.
pub const RECEIPTS_BYTES_MAX: usize = 3 * 1024;
/// A connection's buffer is shrunk when it has more than this many bytes of unused capacity.
pub const UNUSED_BYTES_MAX: usize = OutputBuffer::UNUSED_BYTES_MAX;
/// A connection requests the next page of messages or names only when at most this many bytes of its output are unsent.
pub const OUTPUT_BYTES_LOW: usize = 2 * 1024;
/// The maximum size of a page of messages in bytes, without its last line.
pub const PAGE_BYTES_MAX: usize = 12 * 1024;
/// The maximum size of the names in one answer to `list`, in bytes.
pub const NAMES_BYTES_MAX: usize = 16 * 1024;
/// The maximum size of a final line with its idempotency key, of a `note` line, or of a connection's last line.
pub const REPLY_BYTES_MAX: usize = 512;
/// The maximum size of the data lines of `status`, in bytes.
const DATA_BYTES_MAX: usize = 8 * 1024;

/// The bytes that are always reserved: for delivery receipts, and for the unused parts of the input and output buffers.
const RESERVED_BYTES: usize = RECEIPTS_BYTES_MAX + 2 * UNUSED_BYTES_MAX;

const _: () = {
    let rest_of_a_history = HISTORY_MESSAGES_MAX as usize * size_of::<chat::MessageId>();
    let printing = RESERVED_BYTES + INPUT_BYTES_MAX + rest_of_a_history + OUTPUT_BYTES_LOW + REPLY_BYTES_MAX;
    assert!(printing < BASE_BYTES, "else a page is never asked for");
    let names = RESERVED_BYTES + INPUT_BYTES_MAX + OUTPUT_BYTES_LOW + REPLY_BYTES_MAX + NAMES_BYTES_MAX;
    assert!(names <= HELD_BYTES_MAX, "else a list is shorter for a slow reader");
    let status = RESERVED_BYTES + INPUT_BYTES_MAX + REPLY_BYTES_MAX + DATA_BYTES_MAX;
    assert!(status <= BASE_BYTES, "else no request begins while the input is full");
};

/// The memory that a connection holds, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MemoryUsage {
    /// The request lines that have not started, including an incomplete one.
    pub input: usize,
    /// Replies that wait for the replies to earlier requests, or for room in the output.
    pub replies: usize,
    /// Output that the kernel has not taken.
    pub output: usize,
    /// The barrier in progress, and the space that is reserved for requested pages.
    pub printing: usize,
}

impl MemoryUsage {
    pub fn total(&self) -> usize {
        self.input + self.replies + self.output + self.printing
    }
}

/// Decides what a connection may read, start and write within its memory limit, which depends on the maximum line length.
#[derive(Clone, Copy, Debug)]
pub struct MemoryBudget {
    line_bytes: usize,
}

impl MemoryBudget {
    pub fn new(line_bytes: usize) -> Self {
        Self { line_bytes }
    }

    /// Returns the most bytes that a connection may hold.
    pub fn bytes_max(&self) -> usize {
        BASE_BYTES + self.server_line_bytes()
    }

    /// Returns the length in bytes of the longest line that the server sends.
    fn server_line_bytes(&self) -> usize {
        self.line_bytes + SERVER_LINE_EXTRA_BYTES
    }

    /// Returns how many more bytes may be held, if `kept` bytes stay free.
    fn free(&self, held: &MemoryUsage, kept: usize) -> usize {
        self.bytes_max().saturating_sub(RESERVED_BYTES + held.total() + kept)
    }

    /// Returns the bytes that input and waiting replies leave free. A longer reply must not wait, because there might never be room to
    /// copy it to the output.
    pub fn message_reserve(&self) -> usize {
        self.server_line_bytes() + REPLY_BYTES_MAX
    }

    fn free_after_message_reserve(&self, held: &MemoryUsage) -> usize {
        self.free(held, self.message_reserve())
    }

    /// Returns how many bytes may be read. `is_idle` says that no request is in progress, so that the input is one unfinished line.
    pub fn readable(&self, held: &MemoryUsage, is_idle: bool) -> usize {
        let (input_max, free) = if is_idle {
            (INPUT_BYTES_MAX.max(self.line_bytes), self.free(held, REPLY_BYTES_MAX))
        } else {
            (INPUT_BYTES_MAX, self.free_after_message_reserve(held))
        };
        input_max.saturating_sub(held.input).min(free)
    }

    /// Returns whether a request with a short reply may start.
    pub fn may_begin(&self, held: &MemoryUsage) -> bool {
        self.free(held, REPLY_BYTES_MAX) >= DATA_BYTES_MAX
    }

    /// Returns whether a request may start whose reply takes `bytes` of memory while it waits for earlier ones.
    pub fn may_wait(&self, held: &MemoryUsage, bytes: usize) -> bool {
        bytes <= self.free_after_message_reserve(held)
    }

    /// Returns whether replies of this many bytes may be written.
    pub fn may_reply(&self, held: &MemoryUsage, bytes: usize) -> bool {
        bytes <= self.free(held, 0)
    }

    /// Returns whether a message of this many bytes may be pushed.
    pub fn may_push(&self, held: &MemoryUsage, bytes: usize) -> bool {
        bytes <= self.free(held, REPLY_BYTES_MAX)
    }

    /// Returns how many bytes of names the answer to a `list` may have.
    pub fn names(&self, held: &MemoryUsage) -> usize {
        self.free(held, REPLY_BYTES_MAX).min(NAMES_BYTES_MAX)
    }

    /// Returns how many bytes the next page of messages may have without its last line, or `None` if no page fits yet.
    pub fn page(&self, held: &MemoryUsage) -> Option<usize> {
        let room = self.free_after_message_reserve(held);
        (held.output <= OUTPUT_BYTES_LOW && room > 0).then_some(room.min(PAGE_BYTES_MAX))
    }

    /// Returns the most bytes that a page of `page_bytes` takes, including its last line.
    pub fn page_cost(&self, page_bytes: usize) -> usize {
        page_bytes + self.server_line_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// From the least to the greatest that a configuration allows.
    const LINE_BYTES: [usize; 4] = [256, 8192, 20_000, 1 << 20];

    #[test]
    fn a_connection_holds_32_kib_or_little_more_than_a_line() {
        assert_eq!(MemoryBudget::new(8192).bytes_max(), 32 * 1024);
        assert!(MemoryBudget::new(1 << 20).bytes_max() <= (1 << 20) + 24 * 1024);
    }

    #[test]
    fn the_first_request_can_always_proceed_once_the_output_is_read() {
        for line_bytes in LINE_BYTES {
            let window = MemoryBudget::new(line_bytes);
            let behind_a_history = MemoryUsage { input: INPUT_BYTES_MAX, printing: 8000, ..MemoryUsage::default() };
            assert!(window.page(&behind_a_history).is_some(), "{line_bytes}");
            let mut held = MemoryUsage::default();
            while window.may_wait(&held, 100) {
                held.replies += 100;
            }
            held.input += window.readable(&held, false);
            assert!(window.may_push(&held, line_bytes) && window.may_reply(&held, REPLY_BYTES_MAX), "{line_bytes}");
            let line = MemoryUsage { input: line_bytes - 1, ..MemoryUsage::default() };
            assert!(window.readable(&line, true) > 0, "a line of {line_bytes} can be finished");
        }
    }

    #[test]
    fn an_exhausted_budget_admits_only_replies() {
        for line_bytes in LINE_BYTES {
            let window = MemoryBudget::new(line_bytes);
            let mut held = MemoryUsage::default();
            while window.may_push(&held, 300) {
                held.output += 300;
            }
            assert!(held.output + RESERVED_BYTES <= window.bytes_max());
            assert_eq!((window.page(&held), window.readable(&held, false), window.may_begin(&held)), (None, 0, false));
            assert!(window.may_reply(&held, REPLY_BYTES_MAX), "a reply still fits");
        }
    }
}

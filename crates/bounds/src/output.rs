//! The output of a connection that its socket has not taken yet.

use std::{fmt, io};

use bytes::{Buf, BytesMut};

/// The first allocation of a buffer that is filled line by line.
const FIRST_BYTES: usize = 512;

/// The output of a connection that its socket has not taken yet. It has a limit in bytes, and holds no memory while it is empty.
///
/// Offsets count from the first byte of the connection.
#[derive(Debug)]
pub struct OutputBuffer {
    unsent: BytesMut,
    /// The size of the allocation behind `unsent`, including the part that is already written.
    allocated: usize,
    written: u64,
    limit: usize,
}

/// The error for output that exceeds the limit of an [`OutputBuffer`]. None of it was added.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutputFull;

impl OutputBuffer {
    /// The default limit on the unsent bytes in a buffer.
    pub const BYTES_MAX: usize = 32 * 1024;
    /// The most spare capacity, in bytes, that a buffer keeps while it waits for a slow client to read.
    pub const UNUSED_BYTES_MAX: usize = 1024;

    /// Creates an empty buffer with the limit [`Self::BYTES_MAX`].
    pub fn new() -> Self {
        Self::with_limit(Self::BYTES_MAX)
    }

    /// Creates an empty buffer with another limit, for a protocol whose longest line is configured.
    pub fn with_limit(limit: usize) -> Self {
        Self { unsent: BytesMut::new(), allocated: 0, written: 0, limit }
    }

    /// The bytes that the socket has not taken.
    #[inline]
    pub fn unsent(&self) -> &[u8] {
        &self.unsent
    }

    /// The number of bytes that the socket has not taken.
    #[inline]
    pub fn len(&self) -> usize {
        self.unsent.len()
    }

    /// Whether the socket has taken everything.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.unsent.is_empty()
    }

    /// The number of bytes that can still be added.
    #[inline]
    pub fn room(&self) -> usize {
        self.limit.saturating_sub(self.len())
    }

    /// The total number of bytes that have been written to the socket since the connection began.
    #[inline]
    pub fn written(&self) -> u64 {
        self.written
    }

    /// The offset of the next byte that will be added, counted from the first byte of the connection's output.
    #[inline]
    pub fn end(&self) -> u64 {
        self.written + self.len() as u64
    }

    /// The bytes of memory that the buffer holds.
    pub fn allocated(&self) -> usize {
        self.allocated
    }

    /// Adds a copy of these bytes.
    ///
    /// # Errors
    /// Returns [`OutputFull`] and adds nothing if there are more bytes than [`Self::room`].
    #[inline]
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), OutputFull> {
        if bytes.len() > self.room() {
            return Err(OutputFull);
        }
        let needed = self.len() + bytes.len();
        if needed > self.unsent.capacity() {
            self.reallocate((2 * self.len()).max(needed).max(FIRST_BYTES).min(self.limit));
        }
        self.unsent.extend_from_slice(bytes);
        Ok(())
    }

    /// Adds these bytes. An empty buffer takes over their memory, and copies nothing.
    ///
    /// # Errors
    /// Returns [`OutputFull`] and adds nothing if there are more bytes than [`Self::room`].
    #[inline]
    pub fn append(&mut self, bytes: BytesMut) -> Result<(), OutputFull> {
        if bytes.len() > self.room() {
            return Err(OutputFull);
        }
        self.append_unchecked(bytes);
        Ok(())
    }

    /// Adds lines as [`Self::append`] does, but the longest line in the buffer does not count towards the limit. A stored message can
    /// exceed the present limit on line length, if that was lowered after it was sent.
    ///
    /// # Errors
    /// The other lines exceed the limit.
    #[inline]
    pub fn append_lines(&mut self, lines: BytesMut) -> Result<(), OutputFull> {
        let total = self.len() + lines.len();
        if total > self.limit && total - longest_line(&self.unsent).max(longest_line(&lines)) > self.limit {
            return Err(OutputFull);
        }
        self.append_unchecked(lines);
        Ok(())
    }

    #[inline]
    fn append_unchecked(&mut self, bytes: BytesMut) {
        if self.is_empty() {
            self.allocated = bytes.capacity();
            self.unsent = bytes;
        } else {
            let needed = self.len() + bytes.len();
            if needed > self.unsent.capacity() {
                self.reallocate(needed + Self::UNUSED_BYTES_MAX);
            }
            self.unsent.extend_from_slice(&bytes);
        }
    }

    /// Removes the first `bytes` bytes, and counts them as written. The code that serves connections calls [`Self::poll_write`], and uses
    /// this only to discard the output of a broken connection.
    ///
    /// # Panics
    /// The buffer has fewer bytes.
    #[inline]
    pub fn consume(&mut self, bytes: usize) {
        self.unsent.advance(bytes);
        self.written += bytes as u64;
        if self.is_empty() {
            self.unsent = BytesMut::new();
            self.allocated = 0;
        }
    }

    /// Releases spare capacity. Call it before the buffer waits for a slow client to read.
    pub(crate) fn shrink(&mut self) {
        if self.allocated > self.len() + Self::UNUSED_BYTES_MAX {
            self.reallocate(self.len());
        }
    }

    fn reallocate(&mut self, capacity: usize) {
        let mut moved = BytesMut::with_capacity(capacity);
        moved.extend_from_slice(&self.unsent);
        self.allocated = moved.capacity();
        self.unsent = moved;
    }
}

#[cold]
fn longest_line(lines: &[u8]) -> usize {
    lines.split_inclusive(|byte| *byte == b'\n').map(<[u8]>::len).max().unwrap_or(0)
}

impl Default for OutputBuffer {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Display for OutputFull {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the output of the connection exceeds its limit")
    }
}

impl std::error::Error for OutputFull {}

impl From<OutputFull> for io::Error {
    fn from(full: OutputFull) -> Self {
        Self::new(io::ErrorKind::QuotaExceeded, full)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_beyond_the_limit_is_refused_whole() {
        let mut output = OutputBuffer::with_limit(10);
        assert_eq!(output.push(b"eleven byte"), Err(OutputFull));
        assert_eq!(output.push(b"1234567"), Ok(()));
        assert_eq!(output.append(b"abcd"[..].into()), Err(OutputFull));
        assert_eq!(output.append(b"abc"[..].into()), Ok(()));
        assert_eq!((output.unsent(), output.room()), (&b"1234567abc"[..], 0));
        output.consume(4);
        assert_eq!((output.unsent(), output.room(), output.written(), output.end()), (&b"567abc"[..], 4, 4, 10));
    }

    #[test]
    fn memory_stays_within_the_limit_and_is_released_with_the_last_byte() {
        let mut output = OutputBuffer::new();
        for _ in 0..100 {
            while output.push(&[b'x'; 300]).is_ok() {
                assert!(output.allocated() <= OutputBuffer::BYTES_MAX);
            }
            output.consume(1000);
        }
        output.consume(output.len());
        assert_eq!(output.allocated(), 0);
    }

    #[test]
    fn one_line_may_exceed_the_limit_but_not_two() {
        let mut output = OutputBuffer::with_limit(10);
        let long = "longer than the limit\n";
        assert_eq!(output.append_lines(format!("a\n{long}").as_str().into()), Ok(()));
        assert_eq!(output.append_lines("ok\n".into()), Ok(()));
        assert_eq!(output.append_lines(long.into()), Err(OutputFull));
        assert_eq!(output.append_lines("b\nc\nd\n".into()), Err(OutputFull));
    }

    #[test]
    fn an_empty_buffer_appends_without_a_copy() {
        let mut output = OutputBuffer::new();
        let line = BytesMut::from(&b"hello\n"[..]);
        let address = line.as_ptr();
        output.append(line).expect("it fits");
        assert_eq!(output.unsent().as_ptr(), address);
    }
}

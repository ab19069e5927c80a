//! Splits the bytes of a client's connection into lines.
//!
//! A bad line costs one item and nothing more. An over-long line is skipped to its LF in constant memory, and the next
//! line is served as usual. No byte is searched twice. An empty buffer is released, so idle connections have none.
//!
//! A byte order mark and telnet's commands before the first line are dropped. Some telnet clients send CR NUL for the
//! Return key. If CR NUL ends the first line of a connection, it also ends later ones.
//!
//! The caller owns the buffer. So a `tokio_util` decoder and a plain read loop each take three lines.

use std::fmt;
use std::ops::Deref;

use bytes::{Buf, Bytes, BytesMut};

use crate::requests;

/// One line without its terminator, known to be UTF-8. It keeps a part of the read buffer alive, so drop it soon.
#[derive(Clone, PartialEq, Eq)]
pub struct Line(Bytes);

/// What the `Framer` found next in the bytes of a connection: a line, or input that it rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LineItem {
    /// A valid line, to be handled as a request.
    Line(Line),
    /// A line over the limit was skipped.
    TooLong {
        /// Whether the line began like a `create` or a `login` request; see [`requests::is_login_attempt`].
        is_login_attempt: bool,
    },
    /// A line that is not UTF-8 was skipped.
    NotUtf8 {
        /// Whether the line began like a `create` or a `login` request.
        is_login_attempt: bool,
    },
    /// The first line is that of an HTTP request. The caller must answer `bye|NOT_HTTP`, close the connection, and ignore what follows.
    Http,
}

/// Splits the bytes of one connection into lines.
#[derive(Clone, Debug)]
pub struct Framer {
    line_bytes_max: usize,
    /// The number of bytes at the start of the buffer that are known to contain no LF.
    searched: usize,
    /// Set while an over-long line is skipped: its beginning was dropped, and its LF has not arrived.
    skipping: Option<Skipped>,
    /// Whether the first non-empty line is still to come.
    first: bool,
    /// Whether the first line ended with CR NUL, as some telnet clients send it.
    is_telnet: bool,
}

impl Framer {
    /// Creates a framer for lines of at most `line_bytes_max` bytes, including the terminator.
    ///
    /// # Panics
    /// If `line_bytes_max` is 0. The configuration requires at least [`crate::limits::LINE_BYTES_MIN`].
    pub fn new(line_bytes_max: usize) -> Self {
        assert!(line_bytes_max > 0, "a line has at least its LF");
        Self { line_bytes_max, searched: 0, skipping: None, first: true, is_telnet: false }
    }

    /// Takes the next item from `buffer`, or returns `None` if more bytes are needed. Call this until it returns `None`; the buffer then
    /// holds less than one line.
    pub fn next(&mut self, buffer: &mut BytesMut) -> Option<LineItem> {
        while let Some(end) = self.find_end(buffer) {
            self.searched = 0;
            let line = buffer.split_to(end + 1);
            if let Some(item) = self.item(line) {
                return Some(item);
            }
        }
        self.hold_back(buffer);
        None
    }

    /// Like [`Framer::next`], once the peer has closed its sending side: a last line counts without its LF.
    pub fn next_at_eof(&mut self, buffer: &mut BytesMut) -> Option<LineItem> {
        if let Some(item) = self.next(buffer) {
            return Some(item);
        }
        // It is shorter than the limit, or it would have been skipped. So there is space for its LF.
        let rest = std::mem::take(buffer);
        if rest.is_empty() && self.skipping.is_none() { None } else { self.item(rest) }
    }

    /// Returns the position of the next line's last byte, or `None` if the line is incomplete.
    fn find_end(&mut self, buffer: &BytesMut) -> Option<usize> {
        let searched = self.searched.min(buffer.len());
        self.searched = buffer.len();
        let lf = memchr::memchr(b'\n', &buffer[searched..]).map(|at| searched + at);
        if !self.first && !self.is_telnet {
            return lf;
        }
        let line = &buffer[..lf.unwrap_or(buffer.len())];
        // The CR of a line that is skipped may be gone from the buffer.
        let before = |at: usize| match at.checked_sub(1) {
            Some(at) => Some(&line[at]),
            None => self.skipping.as_ref()?.tail.last(),
        };
        let nul =
            memchr::memchr_iter(0, &line[searched..]).map(|at| searched + at).find(|at| before(*at) == Some(&b'\r'));
        self.is_telnet |= nul.is_some();
        nul.or(lf)
    }

    /// Keeps the beginning of an unfinished line, and drops that of an over-long one. Releases an empty buffer.
    fn hold_back(&mut self, buffer: &mut BytesMut) {
        // This many bytes without an LF are over the limit, because the LF counts, too.
        if self.skipping.is_some() || buffer.len() >= self.line_bytes_max {
            self.skipping.get_or_insert_default().push(buffer);
            buffer.clear();
            self.searched = 0;
        }
        if buffer.is_empty() {
            *buffer = BytesMut::new();
        }
    }

    /// Classifies a whole line; `line` is its last part, with its LF if it had one. `None` for an empty line.
    fn item(&mut self, mut line: BytesMut) -> Option<LineItem> {
        if self.skipping.is_some() || line.len() > self.line_bytes_max {
            let mut skipped = self.skipping.take().unwrap_or_default();
            skipped.push(&line);
            let http = self.first && is_http(without_end(&skipped.tail, self.is_telnet));
            self.first = false;
            return Some(if http {
                LineItem::Http
            } else {
                LineItem::TooLong { is_login_attempt: skipped.is_login_attempt() }
            });
        }
        line.truncate(without_end(&line, self.is_telnet).len());
        if self.first {
            line.advance(preamble_bytes(&line));
        }
        if line.is_empty() {
            return None;
        }
        let is_first = self.first;
        self.first = false;
        if is_first && is_http(&line) {
            return Some(LineItem::Http);
        }
        let line = line.freeze();
        let is_text = str::from_utf8(&line).is_ok();
        Some(if is_text {
            LineItem::Line(Line(line))
        } else {
            LineItem::NotUtf8 { is_login_attempt: requests::is_login_attempt(&line) }
        })
    }
}

/// The parts of a skipped line that are kept to classify it, in constant memory.
#[derive(Clone, Debug, Default)]
struct Skipped {
    /// The last bytes: enough to recognise an HTTP request line with a long path.
    tail: Vec<u8>,
    /// The first bytes of the op: enough to recognise it.
    op: Vec<u8>,
    key: KeyPart,
}

/// How much of the optional `@key|` prefix of a skipped line has been read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum KeyPart {
    #[default]
    NotBegun,
    Inside,
    Over,
}

/// The bytes kept from the end of a skipped line: the length of ` HTTP/1.1` with CR and LF.
const TAIL_BYTES: usize = 11;
/// The bytes kept from the op of a skipped line: more than the longest op with its `|`.
const OP_BYTES: usize = 16;

impl Skipped {
    fn push(&mut self, bytes: &[u8]) {
        self.push_op(bytes);
        let mut bytes = bytes;
        bytes.advance(bytes.len().saturating_sub(TAIL_BYTES));
        self.tail.extend_from_slice(bytes);
        self.tail.drain(..self.tail.len().saturating_sub(TAIL_BYTES));
    }

    fn push_op(&mut self, mut bytes: &[u8]) {
        if self.key == KeyPart::NotBegun
            && let Some(first) = bytes.first()
        {
            self.key = if *first == b'@' { KeyPart::Inside } else { KeyPart::Over };
        }
        if self.key == KeyPart::Inside {
            let Some(end) = memchr::memchr(b'|', bytes) else { return };
            bytes.advance(end + 1);
            self.key = KeyPart::Over;
        }
        let room = OP_BYTES - self.op.len();
        self.op.extend_from_slice(&bytes[..bytes.len().min(room)]);
    }

    fn is_login_attempt(&self) -> bool {
        requests::op_is_login_attempt(&self.op)
    }
}

/// Strips the terminator from a line: LF and one CR before it, or telnet's CR NUL.
fn without_end(line: &[u8], is_telnet: bool) -> &[u8] {
    if let Some(line) = line.strip_suffix(b"\r\0").filter(|_| is_telnet) {
        return line;
    }
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}

/// The number of bytes before the first line that are a byte order mark or commands of telnet (RFC 854).
fn preamble_bytes(line: &[u8]) -> usize {
    let mut rest = line;
    loop {
        rest = match rest {
            [0xef, 0xbb, 0xbf, rest @ ..] => rest,
            // IAC with WILL, WONT, DO or DONT, and an option.
            [0xff, 0xfb..=0xfe, _, rest @ ..] => rest,
            // IAC with a command that stands alone, such as "are you there".
            [0xff, 0xf0..=0xf9, rest @ ..] => rest,
            _ => return line.len() - rest.len(),
        };
    }
}

fn is_http(line: &[u8]) -> bool {
    line.ends_with(b" HTTP/1.0") || line.ends_with(b" HTTP/1.1")
}

impl LineItem {
    /// Copies the line into its own allocation, so that it does not keep the read buffer alive.
    pub fn detached(self) -> Self {
        match self {
            LineItem::Line(Line(bytes)) => LineItem::Line(Line(Bytes::copy_from_slice(&bytes))),
            other => other,
        }
    }
}

impl Line {
    /// Returns the text of the line.
    #[inline]
    pub fn as_str(&self) -> &str {
        str::from_utf8(&self.0).expect("checked when the line was made")
    }
}

impl Deref for Line {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl fmt::Debug for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A line may hold a password.
        write!(f, "Line({} bytes)", self.0.len())
    }
}

#[cfg(test)]
mod tests;

//! Reads the lines of an IRC client. Any bytes give lines, in bounded memory. A bad line keeps its command and its label, so that the
//! refusal can name them.

use std::borrow::Cow;

use bytes::{Buf, BytesMut};
use encoding_rs::WINDOWS_1252;

/// The maximum bytes of a line's tags, including their `@` and the space after them.
const TAGS_BYTES_MAX: usize = 4096;
/// The maximum bytes of a line without its tags and its CR LF.
pub(crate) const BODY_BYTES_MAX: usize = 510;
/// The maximum bytes of a line that are kept. A `NOTICE` is stored even if it is too long, so this is more than a valid line can have.
const KEPT_BYTES_MAX: usize = 12 * 1024;

const _: () = assert!(KEPT_BYTES_MAX > TAGS_BYTES_MAX + BODY_BYTES_MAX, "a line that is cut is too long");

/// A parsed line of the IRC protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IrcLine {
    /// The names and unescaped values of the line's tags. A tag without a value has an empty one.
    pub tags: Vec<(String, String)>,
    /// The sender that the line names, without its `:`.
    pub source: Option<String>,
    /// The command, in upper case.
    pub command: String,
    /// The command's parameters, including the trailing one without its `:`.
    pub params: Vec<String>,
    /// Why the line must be refused, or `None` if it is valid.
    pub fault: Option<IrcFault>,
}

/// What is wrong with a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IrcFault {
    /// The tags have more than 4,096 bytes, or the rest more than 512.
    TooLong,
    /// The line is not valid UTF-8.
    NotUtf8,
}

impl IrcLine {
    /// Parses a line without its CR LF. Bytes that are not UTF-8 are decoded as Windows-1252, and also recorded as a fault.
    pub fn parse(bytes: &[u8]) -> Self {
        let tags_end = || bytes.iter().position(|byte| *byte == b' ').map_or(bytes.len(), |blank| blank + 1);
        let tags_bytes = if bytes.starts_with(b"@") { tags_end() } else { 0 };
        let is_too_long = tags_bytes > TAGS_BYTES_MAX || bytes.len() - tags_bytes > BODY_BYTES_MAX;
        let not_utf8 = || str::from_utf8(bytes).is_err().then_some(IrcFault::NotUtf8);
        let fault = is_too_long.then_some(IrcFault::TooLong).or_else(not_utf8);
        let text = decoded(bytes);
        let mut rest = &*text;
        let tags = if rest.starts_with('@') { &next_word(&mut rest)[1..] } else { "" };
        let tags = tags.split(';').filter(|tag| !tag.is_empty()).map(|tag| tag.split_once('=').unwrap_or((tag, "")));
        let tags = tags.map(|(name, value)| (name.to_owned(), unescaped(value))).collect();
        rest = rest.trim_start_matches(' ');
        let source = rest.starts_with(':').then(|| next_word(&mut rest)[1..].to_owned());
        let command = next_word(&mut rest).to_ascii_uppercase();
        let mut params = Vec::new();
        while !rest.is_empty() && !rest.starts_with(':') {
            params.push(next_word(&mut rest).to_owned());
        }
        if let Some(trailing) = rest.strip_prefix(':') {
            params.push(trailing.to_owned());
        }
        Self { tags, source, command, params, fault }
    }

    /// Returns the value of a tag, or `None` if it is missing or empty. Of several tags with one name, the last counts.
    pub fn tag(&self, name: &str) -> Option<&str> {
        let (_, value) = self.tags.iter().rfind(|(known, _)| known == name)?;
        Some(value.as_str()).filter(|value| !value.is_empty())
    }

    /// Returns the parameter at index `at`, or an empty string if it is missing.
    pub(crate) fn param(&self, at: usize) -> &str {
        self.params.get(at).map_or("", String::as_str)
    }
}

fn decoded(bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = str::from_utf8(bytes) {
        return text.into();
    }
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        // The five bytes that Windows-1252 does not define become control characters, which no message may contain.
        text.push_str(
            &WINDOWS_1252.decode_without_bom_handling(chunk.invalid()).0.replace(char::is_control, "\u{fffd}"),
        );
    }
    text.into()
}

/// Replaces the last character of a line that was cut with `…`. That character may be incomplete.
fn mark_as_cut(line: &mut Vec<u8>) {
    let is_continuation = |byte: &&u8| **byte & 0b1100_0000 == 0b1000_0000;
    let last_bytes = 1 + line.iter().rev().take(3).take_while(is_continuation).count();
    line.truncate(line.len() - last_bytes);
    line.extend_from_slice("…".as_bytes());
}

/// Removes the first word and the spaces after it from `rest`, and returns the word.
fn next_word<'a>(rest: &mut &'a str) -> &'a str {
    let (word, after) = rest.split_once(' ').unwrap_or((rest, ""));
    *rest = after.trim_start_matches(' ');
    word
}

fn unescaped(value: &str) -> String {
    let mut chars = value.chars();
    let next = || match chars.next()? {
        '\\' => chars.next().map(|escaped| match escaped {
            ':' => ';',
            's' => ' ',
            'r' => '\r',
            'n' => '\n',
            other => other,
        }),
        plain => Some(plain),
    };
    std::iter::from_fn(next).collect()
}

/// Splits the bytes of a connection into lines. CR and LF each end one, and empty lines are dropped.
#[derive(Debug, Default)]
pub struct IrcFramer {
    /// Bytes that have not been scanned for a line end yet.
    unread: BytesMut,
    /// The beginning of the next line.
    begun: Vec<u8>,
}

impl IrcFramer {
    /// Appends bytes that were received from the connection.
    pub fn add(&mut self, bytes: &[u8]) {
        self.unread.extend_from_slice(bytes);
    }

    /// Returns the number of bytes that wait for [`IrcFramer::next_line`].
    pub fn waiting(&self) -> usize {
        self.unread.len()
    }

    /// Returns the next complete line, or `None` if more bytes are needed.
    pub fn next_line(&mut self) -> Option<IrcLine> {
        while !self.unread.is_empty() {
            let end = self.unread.iter().position(|byte| matches!(byte, b'\r' | b'\n'));
            let kept = end.unwrap_or(self.unread.len()).min(KEPT_BYTES_MAX - self.begun.len());
            self.begun.extend_from_slice(&self.unread[..kept]);
            self.unread.advance(end.map_or(self.unread.len(), |end| end + 1));
            if self.unread.is_empty() {
                self.unread = BytesMut::new();
            }
            if end.is_some() {
                if self.begun.len() == KEPT_BYTES_MAX {
                    mark_as_cut(&mut self.begun);
                }
                let line = IrcLine::parse(&std::mem::take(&mut self.begun));
                if !line.command.is_empty() || line.fault.is_some() {
                    return Some(line);
                }
            }
        }
        None
    }
}

//! Reads frames, line by line, with bounded memory.

use bytes::{Buf as _, Bytes, BytesMut};
use plainsong_consensus::{Body, Entry, Frame, Index, Snapshot, Term};

use super::fields::{PeerFields, decimal};
use super::limits;
use super::lines::{FileLine, PeerLine};
use crate::machine::body::{self, BodyKind};

/// The size of the blocks into which entries are copied. A larger entry gets a block of its own size.
const BLOCK_BYTES: usize = 64 << 10;

/// A decoding error, which ends the link. Its text is logged, so it quotes no line: lines contain messages and password hashes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadLine {
    #[error("a line of more than {0} bytes")]
    TooLong(usize),
    #[error("not a line between replicas: {bytes} bytes that begin with {word:?}")]
    Unknown { word: String, bytes: usize },
    #[error("a chunk of {0} bytes is damaged")]
    BadChunk(usize),
}

/// Reads the frames of a link.
#[derive(Debug)]
pub struct Decoder {
    line_bytes_max: usize,
    /// The number of bytes at the start of the buffer that are known to contain no LF.
    searched: usize,
    /// The incomplete frame, and how many of its lines are still missing.
    open: Option<(PeerLine, u64)>,
    /// The length and checksum of the binary chunk that comes next, if one does.
    counted: Option<(usize, u32)>,
    /// The block into which entries are copied. A replica keeps entries for long, and each keeps its block alive, so they must not stay in
    /// the link's buffer, where parts of files lie between them. One block holds many entries, so that none costs an allocation.
    block: BytesMut,
}

impl Decoder {
    /// Creates a decoder for lines of at most `line_bytes_max` bytes, including the LF.
    pub fn new(line_bytes_max: usize) -> Self {
        Self { line_bytes_max, searched: 0, open: None, counted: None, block: BytesMut::new() }
    }

    /// Takes the next frame from the buffer. Returns `None` if it has not arrived completely.
    pub fn next(&mut self, buffer: &mut BytesMut) -> Result<Option<PeerLine>, BadLine> {
        while let Some(line) = self.next_line(buffer)? {
            let read = match self.open.take() {
                Some((mut frame, missing)) => add(&mut frame, &line).map(|()| (frame, missing - 1)),
                None => self.head(&line),
            };
            match read.ok_or_else(|| unknown(&line))? {
                (frame, 0) => return Ok(Some(frame)),
                open => self.open = Some(open),
            }
        }
        Ok(None)
    }

    fn next_line(&mut self, buffer: &mut BytesMut) -> Result<Option<Bytes>, BadLine> {
        if let Some((len, crc)) = self.counted {
            return self.chunk(len, crc, buffer);
        }
        match memchr::memchr(b'\n', &buffer[self.searched..]) {
            // Also if the end came in the same read, or else it would depend on how the bytes arrive.
            Some(at) if self.searched + at >= self.line_bytes_max => Err(BadLine::TooLong(self.line_bytes_max)),
            Some(at) => {
                let end = self.searched + at;
                self.searched = 0;
                let line = if self.open.is_some() { self.copy(&buffer[..end]) } else { buffer.split_to(end) };
                buffer.advance(if self.open.is_some() { end + 1 } else { 1 });
                Ok(Some(line.freeze()))
            }
            None if buffer.len() >= self.line_bytes_max => Err(BadLine::TooLong(self.line_bytes_max)),
            None => {
                self.searched = buffer.len();
                Ok(None)
            }
        }
    }

    fn copy(&mut self, line: &[u8]) -> BytesMut {
        if self.block.capacity() < line.len() {
            self.block = BytesMut::with_capacity(line.len().max(BLOCK_BYTES));
        }
        self.block.extend_from_slice(line);
        self.block.split()
    }

    /// The counted bytes of a chunk, once they are all there. They may contain LF.
    fn chunk(&mut self, len: usize, crc: u32, buffer: &mut BytesMut) -> Result<Option<Bytes>, BadLine> {
        if buffer.len() <= len {
            return Ok(None);
        }
        self.counted = None;
        let mut bytes = buffer.split_to(len + 1);
        let is_ended = bytes.last() == Some(&b'\n');
        bytes.truncate(len);
        if is_ended && crc32fast::hash(&bytes) == crc { Ok(Some(bytes.freeze())) } else { Err(BadLine::BadChunk(len)) }
    }

    /// The frame that begins with this line, and how many lines follow.
    fn head(&mut self, line: &Bytes) -> Option<(PeerLine, u64)> {
        let mut fields = PeerFields::of(std::str::from_utf8(line).ok()?);
        let frame: PeerLine = fields.read()?;
        let lines = match frame {
            PeerLine::Frame(Frame::Snapshot { .. }) => 1..=limits::SNAPSHOT_ENTRIES_MAX,
            _ => 0..=limits::COUNT_MAX,
        };
        let chunk_bytes_max = limits::CHUNK_BYTES_MAX.min(self.line_bytes_max - 1);
        let fits = lines.contains(&fields.lines) && fields.counted.is_none_or(|(len, _)| len <= chunk_bytes_max);
        if !fits || !fields.is_empty() {
            return None;
        }
        self.counted = fields.counted;
        Some((frame, fields.lines))
    }
}

/// Builds the error for an unknown line. It keeps only the first word, which names a frame, such as `append`, or shows which other protocol
/// the peer speaks, such as `GET`.
fn unknown(line: &[u8]) -> BadLine {
    const WORD_BYTES_MAX: usize = 12;
    let word = line.iter().take_while(|byte| byte.is_ascii_alphabetic()).take(WORD_BYTES_MAX);
    BadLine::Unknown { word: word.copied().map(char::from).collect(), bytes: line.len() }
}

/// Adds the next line to an incomplete frame. Returns `None` if the line is malformed or contradicts the earlier ones.
fn add(frame: &mut PeerLine, line: &Bytes) -> Option<()> {
    match frame {
        PeerLine::File(FileLine::Part { bytes, .. }) => *bytes = line.clone(),
        PeerLine::Chunk(chunk) => chunk.bytes = line.clone(),
        PeerLine::Frame(Frame::Forward { payloads, .. }) => payloads.push(line.clone()),
        PeerLine::Frame(Frame::Append { term, prev, prev_term, entries, .. }) => {
            let (last, last_term) = entries.last().map_or((*prev, *prev_term), |entry| (entry.index, entry.term));
            // No number on the wire exceeds 63 bits: there is always one after it.
            let follows = |next: &Entry| next.index == last.next() && (last_term..=*term).contains(&next.term);
            entries.push(entry(line).filter(follows)?);
        }
        PeerLine::Frame(Frame::Snapshot { snapshot, .. }) => {
            let next = entry(line).filter(|next| is_valid_snapshot_entry(snapshot, next))?;
            snapshot.named.push(next);
        }
        _ => return None,
    }
    Some(())
}

/// Returns whether `next` may follow in a snapshot's list of entries: the founding record first, then membership entries in order, and none
/// after the base.
fn is_valid_snapshot_entry(snapshot: &Snapshot, next: &Entry) -> bool {
    let last = snapshot.named.last();
    let in_order = next.index <= snapshot.base.index && last.is_none_or(|before| before.index < next.index);
    in_order
        && match next.body {
            Body::Founding(_) => last.is_none() && next.index == Index(1),
            Body::Membership(_) => last.is_some(),
            Body::Noop | Body::Command(_) | Body::Allow(_) => false,
        }
}

/// Parses an `entry` line. It works on bytes, because the body need not be valid UTF-8.
fn entry(line: &Bytes) -> Option<Entry> {
    let mut at = line.strip_prefix(b"entry|").map(|_| b"entry|".len())?;
    let mut numbers = [0_u64; 4];
    for number in &mut numbers {
        let len = line[at..].iter().position(|b| *b == b'|')?;
        *number = decimal(&line[at..at + len])?;
        at += len + 1;
    }
    let [index, term, time, kind] = numbers;
    let kind = BodyKind::from_number(u8::try_from(kind).ok()?)?;
    let body = body::parse(kind, line.slice(at..)).ok()?;
    Some(Entry { index: Index(index), term: Term(term), time, body })
}

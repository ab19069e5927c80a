//! Reads the structure of a picture's file, without decoding its pixels.

use std::io::{self, BufRead as _, BufReader, Read, Seek, SeekFrom};
use std::ops::Range;

use chat::FileKind;

/// How many bytes of each [`Part`] are read.
const HEAD_BYTES: u64 = 512;
const JPEG_SIGNATURE_BYTES: u64 = 2;
const PNG_SIGNATURE_BYTES: u64 = 8;
const START_OF_SCAN: u8 = 0xda;
const END_OF_IMAGE: u8 = 0xd9;

/// The type of a [`Part`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PartKind {
    /// The marker of a JPEG segment.
    Segment(u8),
    /// The name of a PNG chunk.
    Chunk([u8; 4]),
}

/// A chunk of a PNG file, or a segment before the pixels of a JPEG file.
pub(super) struct Part<'a> {
    pub kind: PartKind,
    /// Where it is in the file, with its header and its checksum.
    pub range: Range<u64>,
    /// The beginning of its content.
    pub head: &'a [u8],
}

/// Calls `visit` with each part of a file. Only JPEG and PNG files have parts. Returns the length of the file.
pub(super) fn visit_parts(mut file: impl Read + Seek, mut visit: impl FnMut(Part<'_>)) -> io::Result<u64> {
    let length = file.seek(SeekFrom::End(0))?;
    file.rewind()?;
    let mut file = BufReader::new(file);
    let kind = FileKind::of(file.fill_buf()?);
    let mut at = match kind {
        FileKind::Jpeg => JPEG_SIGNATURE_BYTES,
        FileKind::Png => PNG_SIGNATURE_BYTES,
        FileKind::Gif | FileKind::Webp | FileKind::Avif | FileKind::Other => return Ok(length),
    };
    file.seek_relative(at.cast_signed())?;
    let mut head = Vec::new();
    loop {
        let header = if kind == FileKind::Jpeg { read_segment_header(&mut file) } else { read_chunk_header(&mut file) };
        let header = match header {
            Ok(Some(header)) => header,
            Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => return Err(error),
            Ok(None) | Err(_) => return Ok(length),
        };
        head.clear();
        file.by_ref().take(header.rest.min(HEAD_BYTES)).read_to_end(&mut head)?;
        file.seek_relative((header.rest - head.len() as u64).cast_signed())?;
        let start = at + header.skipped;
        at = length.min(start + header.bytes + header.rest);
        visit(Part { kind: header.kind, range: start..at, head: &head });
    }
}

/// The header of a part, with the numbers of bytes before it, in it, and in the rest of its part.
struct Header {
    kind: PartKind,
    skipped: u64,
    bytes: u64,
    rest: u64,
}

fn read_array<const N: usize>(file: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    file.read_exact(&mut bytes)?;
    Ok(bytes)
}

/// Like a decoder, it skips padding, stray bytes, and markers that have no content.
fn read_segment_header(file: &mut impl Read) -> io::Result<Option<Header>> {
    let mut pair: [u8; 2] = read_array(file)?;
    let mut skipped = 0;
    while !matches!(pair, [0xff, 0x02..=0xcf | 0xd9..=0xfe]) {
        let [next] = read_array(file)?;
        pair = [pair[1], next];
        skipped += 1;
    }
    let [_, marker] = pair;
    if matches!(marker, START_OF_SCAN | END_OF_IMAGE) {
        return Ok(None);
    }
    // The length includes its own two bytes.
    let rest = u16::from_be_bytes(read_array(file)?).saturating_sub(2).into();
    Ok(Some(Header { kind: PartKind::Segment(marker), skipped, bytes: 4, rest }))
}

fn read_chunk_header(file: &mut impl Read) -> io::Result<Option<Header>> {
    // A checksum of four bytes follows the content.
    let rest = u64::from(u32::from_be_bytes(read_array(file)?)) + 4;
    let name = read_array(file)?;
    Ok((&name != b"IEND").then_some(Header { kind: PartKind::Chunk(name), skipped: 0, bytes: 8, rest }))
}

//! Reads the structure of a picture's file, without decoding its pixels.

use std::io::{self, BufRead as _, BufReader, Cursor, Read, Seek, SeekFrom};
use std::ops::Range;

use chat::limits::PICTURE_SIDE_MAX;
use chat::{ErrCode, FileKind, Picture, Refusal};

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

/// Returns the width and height that a JPEG, PNG or WebP file declares. No browser displays one that declares none.
fn find_size(file: &[u8]) -> Option<(u32, u32)> {
    if FileKind::of(file) == FileKind::Webp {
        return find_webp_size(file);
    }
    let mut size = None;
    visit_parts(Cursor::new(file), |part| size = size.or_else(|| read_size(&part))).ok()?;
    size
}

fn read_size(part: &Part<'_>) -> Option<(u32, u32)> {
    let number =
        |range: Range<usize>| Some(part.head.get(range)?.iter().fold(0, |sum, byte| sum << 8 | u32::from(*byte)));
    match part.kind {
        // These markers start a frame. Those between them are for tables.
        PartKind::Segment(0xc0..=0xc3 | 0xc5..=0xc7 | 0xc9..=0xcb | 0xcd..=0xcf) => {
            Some((number(3..5)?, number(1..3)?))
        }
        PartKind::Chunk(name) if &name == b"IHDR" => Some((number(0..4)?, number(4..8)?)),
        PartKind::Segment(_) | PartKind::Chunk(_) => None,
    }
}

/// The first chunk has the size: that of a lossy picture, of a lossless one, or of the canvas of an extended file.
fn find_webp_size(file: &[u8]) -> Option<(u32, u32)> {
    let number = |range: Range<usize>| Some(file.get(range)?.iter().rfold(0, |sum, byte| sum << 8 | u32::from(*byte)));
    let low_14_bits = |number: u32| number & 0x3fff;
    match file.get(12..16)? {
        b"VP8 " => Some((low_14_bits(number(26..28)?), low_14_bits(number(28..30)?))),
        b"VP8L" => number(21..25).map(|both| (low_14_bits(both) + 1, low_14_bits(both >> 14) + 1)),
        b"VP8X" => Some((number(24..27)? + 1, number(27..30)? + 1)),
        _ => None,
    }
}

/// Refuses an account's picture that has too many pixels, because every browser that shows the account would decode them all.
///
/// This is no rule of [`Picture`], because the log and the state may hold larger ones.
pub fn check_size(picture: &Picture) -> Result<(), Refusal> {
    match find_size(picture.as_bytes()) {
        Some((width, height)) if width.max(height) > PICTURE_SIDE_MAX => Err(Refusal::new(
            ErrCode::BadRequest,
            format!(
                "a picture has at most {PICTURE_SIDE_MAX} pixels a side, and this one has {width} by {height}; make it smaller"
            ),
        )),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Returns the beginnings of files of this size, in each format.
    fn headers(width: u16, height: u16) -> Vec<Vec<u8>> {
        let frame = [&b"\0\x0b\x08"[..], &height.to_be_bytes(), &width.to_be_bytes(), b"\x01\x01\x11\0"].concat();
        // An Exif block with the frame of a thumbnail, and a Huffman table.
        let notes = b"\xff\xe1\0\x0b\xff\xc0\0\x0b\x08\0\x01\0\x01\xff\xc4\0\x07\0\0\x01\0\x01";
        let webp = |chunk: &[u8], content: &[&[u8]]| [b"RIFF\0\0\0\0WEBP", chunk, &[0; 4], &content.concat()].concat();
        let [wide, high] = [width, height].map(u32::from);
        vec![
            [&b"\xff\xd8"[..], notes, b"\xff\xc0", &frame].concat(),
            [&b"\xff\xd8\xff\xd0stray\xff\0\xff\xff\xff\xc2"[..], &frame].concat(),
            [&b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR"[..], &wide.to_be_bytes(), &high.to_be_bytes()].concat(),
            webp(b"VP8 ", &[b"\0\0\0\x9d\x01\x2a", &(width | 0x4000).to_le_bytes(), &height.to_le_bytes()]),
            webp(b"VP8L", &[b"\x2f", &((wide - 1) | (high - 1) << 14 | 1 << 28).to_le_bytes()]),
            webp(b"VP8X", &[&[0; 4], &(wide - 1).to_le_bytes()[..3], &(high - 1).to_le_bytes()[..3]]),
        ]
    }

    #[test]
    fn a_picture_with_a_side_of_more_than_1024_pixels_is_refused_in_each_format() {
        for (width, height, is_allowed) in [(1024, 1024, true), (1025, 1, false), (7, 1025, false)] {
            for file in headers(width, height) {
                assert_eq!(find_size(&file), Some((width.into(), height.into())), "{file:?}");
                assert_eq!(check_size(&Picture::new(&file).expect("a picture")).is_ok(), is_allowed, "{file:?}");
            }
        }
    }

    proptest! {
        #[test]
        fn the_parts_of_a_damaged_file_are_in_order_and_within_it(
            format in 0..6_usize,
            kept in 0..40_usize,
            rest in prop::collection::vec(prop::sample::select(&[0, 0, 1, 4, 0xc0, 0xef, 0xff, 0xff][..]), 0..60),
        ) {
            let file = Vec::from_iter(headers(9, 9).swap_remove(format).into_iter().take(kept).chain(rest));
            let mut bounds = Vec::new();
            let length = visit_parts(Cursor::new(&file), |part| bounds.extend([part.range.start, part.range.end]))?;
            bounds.push(length);
            prop_assert!(bounds.is_sorted() && length == file.len() as u64);
            find_size(&file);
        }
    }
}

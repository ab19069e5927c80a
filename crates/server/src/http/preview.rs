//! Finds the preview of a photo: a small JPEG file that the sender's browser has put into an application segment of the large one.
//!
//! Decoders skip that segment. Because the preview is part of its file, it needs no state of its own: it is replicated, backed up, counted
//! and erased with the file, and only those who may read the file can read it.
//!
//! An editor may copy the segment into a picture from which it has removed something. So a file is handed out without its previews, and a
//! preview is shown only if it has the checksum of the rest of its file. The checksum guards against accidents, and proves nothing about
//! a sender. The previews that release 0.10.0 wrote have none, and are never shown.

use std::io::{self, BufRead as _, BufReader, Cursor, Read, Seek, SeekFrom, Write};
use std::ops::Range;

use chat::{FileKind, Hex};
use flate2::read::ZlibDecoder;

use super::image::{Part, PartKind, visit_parts};

/// What the segment begins with. The checksum and the small file follow. The web client's `preview.js` writes them.
const LABEL: &[u8] = b"Plainsong preview\0";
/// The checksum is a CRC-32 in hexadecimal.
const CHECKSUM_BYTES: usize = 8;
/// Where the small file begins in its segment, whose marker and length have four bytes.
const PREVIEW_OFFSET: u64 = (4 + LABEL.len() + CHECKSUM_BYTES) as u64;
/// The keyword of the text chunk in which ImageMagick keeps the segment when it converts a photo to PNG.
const PNG_KEYWORD: &[u8] = b"Raw profile type app15\0";
/// The label is within so many bytes of that text, which has a short heading and then the segment in hexadecimal.
const PNG_TEXT_BYTES: u64 = 80;
/// A file has more previews only if its sender has put them there on purpose, so further ones count as its content.
const PREVIEWS_MAX: usize = 16;

/// Which bytes of a stored file may be handed out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileLayout {
    /// The ranges that make up the file without its previews.
    pub content: Vec<Range<u64>>,
    /// The preview that belongs to that content.
    pub preview: Option<Range<u64>>,
}

impl FileLayout {
    /// Reads the layout of a file of any kind.
    pub fn read(mut file: impl Read + Seek) -> io::Result<Self> {
        let mut content = Vec::new();
        let mut next = 0;
        let mut candidate = None;
        let length = visit_parts(&mut file, |part| {
            if content.len() < PREVIEWS_MAX && holds_preview(&part) {
                content.push(next..part.range.start);
                next = part.range.end;
                candidate = candidate.take().or_else(|| find_candidate(&part));
            }
        })?;
        content.push(next..length);
        content.retain(|range| !range.is_empty());
        let mut layout = Self { content, preview: None };
        if let Some((checksum, preview)) = candidate
            && format!("{:08x}", layout.compute_checksum(file)?).as_bytes() == checksum
        {
            layout.preview = Some(preview);
        }
        Ok(layout)
    }

    fn compute_checksum(&self, mut file: impl Read + Seek) -> io::Result<u32> {
        let mut hasher = crc32fast::Hasher::new();
        for range in &self.content {
            let mut piece = BufReader::new(open_range(&mut file, range)?);
            while let bytes @ [_, ..] = piece.fill_buf()? {
                hasher.update(bytes);
                let length = bytes.len();
                piece.consume(length);
            }
        }
        Ok(hasher.finalize())
    }
}

/// Copies a file without its previews.
pub fn copy_content(mut file: impl Read + Seek, out: &mut impl Write) -> io::Result<()> {
    for range in FileLayout::read(&mut file)?.content {
        io::copy(&mut open_range(&mut file, &range)?, out)?;
    }
    Ok(())
}

/// Returns a file that is in memory without its previews.
pub fn without_previews(file: &[u8]) -> Vec<u8> {
    let mut content = Vec::new();
    copy_content(Cursor::new(file), &mut content).expect("memory can be read and written");
    content
}

fn open_range(mut file: impl Read + Seek, range: &Range<u64>) -> io::Result<impl Read> {
    file.seek(SeekFrom::Start(range.start))?;
    Ok(file.take(range.end - range.start))
}

fn holds_preview(part: &Part<'_>) -> bool {
    match part.kind {
        PartKind::Segment(marker) => matches!(marker, 0xe0..=0xef) && part.head.starts_with(LABEL),
        PartKind::Chunk(name) => {
            read_png_text(name, part.head).is_some_and(|text| text.contains(&Hex(LABEL).to_string()))
        }
    }
}

/// Returns the beginning of a chunk's text, if it has [`PNG_KEYWORD`].
fn read_png_text(name: [u8; 4], head: &[u8]) -> Option<String> {
    let (_, text) =
        head.split_at_checked(PNG_KEYWORD.len()).filter(|(keyword, _)| keyword.eq_ignore_ascii_case(PNG_KEYWORD))?;
    let mut plain = Vec::new();
    match (&name, text) {
        (b"tEXt", _) => plain.extend(text),
        (b"zTXt", [_method, packed @ ..]) => {
            ZlibDecoder::new(packed).take(PNG_TEXT_BYTES).read_to_end(&mut plain).ok()?;
        }
        _ => return None,
    }
    Some(String::from_utf8_lossy(&plain).into_owned())
}

/// Returns the checksum in a segment, and the place of its small file.
fn find_candidate(part: &Part<'_>) -> Option<([u8; CHECKSUM_BYTES], Range<u64>)> {
    let (checksum, preview) = part.head.strip_prefix(LABEL)?.split_first_chunk()?;
    (FileKind::of(preview) == FileKind::Jpeg).then_some((*checksum, part.range.start + PREVIEW_OFFSET..part.range.end))
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::ZlibEncoder;

    use super::*;

    const PREVIEW: &[u8] = b"\xff\xd8\xff\xdb small";
    const START: &[u8] = b"\xff\xd8\xff\xe0\0\x07JFIF\0";
    const PIXELS: &[u8] = b"\xff\xda\0\x02 large\xff\xd9";

    fn segment(marker: u8, content: &[&[u8]]) -> Vec<u8> {
        let content = content.concat();
        let length = u16::try_from(2 + content.len()).expect("short").to_be_bytes();
        [&[0xff, marker], &length, &content[..]].concat()
    }

    /// Returns the segment with a preview that was made for the photo of [`START`] and [`PIXELS`].
    fn preview_segment(preview: &[u8]) -> Vec<u8> {
        let checksum = format!("{:08x}", crc32fast::hash(&[START, PIXELS].concat()));
        segment(0xef, &[LABEL, checksum.as_bytes(), preview])
    }

    fn preview_of(file: &[u8]) -> Option<&[u8]> {
        let range = FileLayout::read(Cursor::new(file)).expect("it reads").preview?;
        let [start, end] = [range.start, range.end].map(|at| usize::try_from(at).expect("short"));
        Some(&file[start..end])
    }

    #[test]
    fn a_preview_is_shown_only_for_the_file_for_which_it_was_made() {
        let file = [START, &preview_segment(PREVIEW), PIXELS].concat();
        assert_eq!(preview_of(&file), Some(PREVIEW));
        for length in 0..file.len() {
            assert_eq!(preview_of(&file[..length]), None, "cut at {length}");
        }
        for at in (0..START.len()).chain(file.len() - PIXELS.len()..file.len()) {
            let mut edited = file.clone();
            edited[at] ^= 1;
            assert_eq!(preview_of(&edited), None, "changed at {at}");
        }
    }

    #[test]
    fn nothing_else_is_shown_as_a_preview() {
        for segment in [preview_segment(b"<svg/>"), segment(0xef, &[LABEL, PREVIEW]), segment(0xef, &[LABEL])] {
            let file = [START, &segment, PIXELS].concat();
            assert_eq!(preview_of(&file), None, "{file:?}");
            assert_eq!(without_previews(&file), [START, PIXELS].concat());
        }
    }

    #[test]
    fn previews_are_left_out_wherever_an_editor_has_put_them() {
        let preview = preview_segment(PREVIEW);
        let long = segment(0xe2, &[&vec![0xff; 65_000]]);
        for between in [&b""[..], &long, &segment(0xfe, &[b"a comment"]), &segment(0xef, &[b"Q 70"]), b"\xff\xff"] {
            let file = [START, between, &preview, between, &preview, PIXELS].concat();
            assert!(without_previews(&file) == [START, between, between, PIXELS].concat());
        }
    }

    #[test]
    fn other_files_are_handed_out_as_they_are() {
        let preview = preview_segment(PREVIEW);
        let comment = segment(0xfe, &[LABEL]);
        for file in [vec![], preview.clone(), [START, PIXELS, &preview].concat(), [START, &comment, PIXELS].concat()] {
            assert_eq!(without_previews(&file), file);
        }
    }

    #[test]
    fn the_layout_of_a_file_has_a_limited_size() {
        let file = [START, &[preview_segment(PREVIEW), segment(0xfe, &[])].concat().repeat(99), PIXELS].concat();
        assert_eq!(FileLayout::read(Cursor::new(file)).expect("it reads").content.len(), PREVIEWS_MAX + 1);
    }

    #[test]
    fn a_photo_that_was_converted_to_png_loses_the_preview_in_its_text() {
        let chunk = |name: &[u8], content: &[&[u8]]| {
            let content = content.concat();
            [&u32::try_from(content.len()).expect("short").to_be_bytes(), name, &content, b"crc!"].concat()
        };
        let png = |more: &[u8]| [b"\x89PNG\r\n\x1a\n", &chunk(b"IDAT", &[])[..], more, &chunk(b"IEND", &[])].concat();
        for (profile, is_preview) in [([LABEL, PREVIEW].concat(), true), (b"Q 70".to_vec(), false)] {
            let text = format!("\napp15\n{:8}\n{}\n", profile.len(), Hex(&profile)).into_bytes();
            let mut packed = Vec::new();
            ZlibEncoder::new(&text[..], Compression::default()).read_to_end(&mut packed).expect("it is packed");
            for chunk in [chunk(b"tEXt", &[PNG_KEYWORD, &text]), chunk(b"zTXt", &[PNG_KEYWORD, b"\0", &packed])] {
                assert_eq!(without_previews(&png(&chunk)), png(if is_preview { b"" } else { &chunk }));
            }
        }
    }
}

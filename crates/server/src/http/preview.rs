//! Finds the preview of a photo: a small JPEG file that the sender's browser has put into an application segment of the large one.
//!
//! Decoders skip that segment. Because the preview is part of its file, it needs no state of its own: it is replicated, backed up,
//! exported, counted and erased with the file, and only those who may read the file can read it.

use chat::FileKind;

/// What the segment begins with. The web client's `preview.js` writes it.
const LABEL: &[u8] = b"Plainsong preview\0";

/// Returns the preview, if these first bytes of a file contain all of one.
pub fn find_preview(first: &[u8]) -> Option<&[u8]> {
    let mut rest = first.strip_prefix(b"\xff\xd8")?;
    // A segment has a marker, and then a length that includes its own two bytes.
    while let [0xff, 0xe0..=0xef, high, low, after @ ..] = rest {
        let length = usize::from(u16::from_be_bytes([*high, *low])).checked_sub(2)?;
        let (content, next) = after.split_at_checked(length)?;
        if let Some(preview) = content.strip_prefix(LABEL) {
            return Some(preview).filter(|preview| FileKind::of(preview) == FileKind::Jpeg);
        }
        rest = next;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const PREVIEW: &[u8] = b"\xff\xd8\xff\xdb small";

    fn photo(before: &[u8], preview: &[u8]) -> Vec<u8> {
        let length = u16::try_from(2 + LABEL.len() + preview.len()).expect("short").to_be_bytes();
        [b"\xff\xd8", before, b"\xff\xef", &length, LABEL, preview].concat()
    }

    #[test]
    fn a_whole_preview_is_found_behind_other_application_segments() {
        let file = photo(b"\xff\xe0\0\x07JFIF\0", PREVIEW);
        assert_eq!(find_preview(&[&file[..], b"\xff\xdb large"].concat()), Some(PREVIEW));
        for length in 0..file.len() {
            assert_eq!(find_preview(&file[..length]), None, "{length}");
        }
    }

    #[test]
    fn nothing_else_is_taken_for_a_preview() {
        for file in [photo(b"", b"<svg/>"), photo(b"\xff\xdb\0\x02", PREVIEW), photo(b"\xff\xe0\0\x01", PREVIEW)] {
            assert_eq!(find_preview(&file), None, "{file:?}");
        }
    }
}

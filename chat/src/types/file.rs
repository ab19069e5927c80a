//! The metadata of a file that is attached to a message.

use std::fmt;
use std::sync::Arc;

use crate::grammar::code::tokens;
use crate::grammar::control::has_control;
use crate::grammar::{ErrCode, Refusal, hex, number};
use crate::limits::FILE_NAME_BYTES_MAX;

/// The SHA-256 of a file. Equal files are stored once.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileHash(pub [u8; 32]);

impl FileHash {
    /// Parses the 64 hexadecimal digits that `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        hex::parse(printed).map(Self)
    }
}

impl fmt::Display for FileHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        hex::Hex(&self.0).fmt(f)
    }
}

impl fmt::Debug for FileHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

tokens! {
    /// The media type of an attached file, which decides what a browser may do with it: a few image formats are
    /// displayed, and all other files are only saved. It is detected from the file's first bytes, not taken from the
    /// sender.
    FileKind {
        /// PNG.
        Png = "image/png",
        /// JPEG.
        Jpeg = "image/jpeg",
        /// GIF.
        Gif = "image/gif",
        /// WebP.
        Webp = "image/webp",
        /// AVIF.
        Avif = "image/avif",
        /// Any other file, which a browser saves and does not display.
        Other = "application/octet-stream",
    }
}

impl FileKind {
    /// The number of bytes at the start of a file that are enough to detect its kind.
    pub const BYTES_NEEDED: usize = 64;

    /// Detects the kind of a file from its first bytes.
    pub fn of(first: &[u8]) -> Self {
        // An ISO file begins with the length of a box, `ftyp`, and the formats that it can be read as.
        let is_avif = || {
            let length = first.first_chunk().map_or(0, |length| u32::from_be_bytes(*length) as usize);
            let brands = first.get(8..length.min(Self::BYTES_NEEDED).min(first.len())).unwrap_or_default();
            first[4..].starts_with(b"ftyp") && brands.chunks(4).any(|brand| matches!(brand, b"avif" | b"avis"))
        };
        match first {
            [0x89, b'P', b'N', b'G', b'\r', b'\n', 0x1a, b'\n', ..] => Self::Png,
            [0xff, 0xd8, 0xff, ..] => Self::Jpeg,
            [b'G', b'I', b'F', b'8', b'7' | b'9', b'a', ..] => Self::Gif,
            [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Self::Webp,
            _ if first.len() > 8 && is_avif() => Self::Avif,
            _ => Self::Other,
        }
    }

    /// Returns the media (MIME) type, such as `image/png`.
    pub fn media_type(self) -> &'static str {
        self.as_str()
    }
}

/// The name of a file, without a folder. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileName(Arc<str>);

impl FileName {
    /// Validates a file name that a client supplied.
    pub fn new(typed: &str) -> Result<Self, Refusal> {
        let is_folder = ["", ".", ".."].contains(&typed) || typed.contains('/');
        if is_folder || typed.len() > FILE_NAME_BYTES_MAX || has_control(typed) {
            let text =
                format!("the name of a file has 1 to {FILE_NAME_BYTES_MAX} bytes, without '/' and control characters");
            return Err(Refusal::new(ErrCode::BadName, text));
        }
        Ok(Self(typed.into()))
    }

    /// Returns the file name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The metadata of an attached file: its hash, length in bytes, kind and name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "their types say what they are")]
pub struct File {
    pub hash: FileHash,
    pub bytes: u64,
    pub kind: FileKind,
    pub name: FileName,
}

impl File {
    /// Parses the field that `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        let mut words = printed.splitn(4, ' ');
        let mut word = || words.next();
        let hash = FileHash::parse(word()?)?;
        let bytes = number::parse(word()?)?;
        let kind = FileKind::from_token(word()?)?;
        let name = word()?;
        let name = if name.contains('|') { return None } else { FileName::new(&name.replace('/', "|")).ok()? };
        Some(Self { hash, bytes, kind, name })
    }
}

/// Prints the file as one field of a line: hash, length, type and name. A `|` in the name is written as `/`, which no name contains.
impl fmt::Display for File {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { hash, bytes, kind, name } = self;
        write!(f, "{hash} {bytes} {} {}", kind.media_type(), name.as_str().replace('|', "/"))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
            #[test]
            fn file_descriptions_round_trip(hash in any::<[u8; 32]>(), bytes in 0..1_u64 << 40, kind in 0..6_usize, name in "[^/.\\p{Cc}][^/\\p{Cc}]{0,29}") {
    let kind = FileKind::ALL[kind];
    let name = FileName::new(&name).expect("a good name");
                let file = File { hash: FileHash(hash), bytes, kind, name };
                let printed = file.to_string();
                prop_assert!(!printed.contains('|'));
                prop_assert_eq!(File::parse(&printed), Some(file));
            }

            #[test]
            fn reading_never_panics(text in "[0-9a-f]{62,66} (|0|[1-9][0-9]{0,2}) (image/png|x) [a|/é ]{0,4}", first in any::<Vec<u8>>()) {
                if let Some(file) = File::parse(&text) {
                    prop_assert_eq!(file.to_string(), text);
                }
                FileKind::of(&first);
            }
        }

    #[test]
    fn the_file_type_is_detected_from_the_first_bytes() {
        let of = |first: &[u8]| FileKind::of(first).media_type();
        assert_eq!(of(b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR"), "image/png");
        assert_eq!(of(b"\xff\xd8\xff\xe0\0\x10JFIF"), "image/jpeg");
        assert_eq!((of(b"GIF89a\x01"), of(b"GIF87a")), ("image/gif", "image/gif"));
        assert_eq!(of(b"RIFF\x24\0\0\0WEBPVP8 "), "image/webp");
        assert_eq!(of(b"\0\0\0\x20ftypavif\0\0\0\0avifmif1miafMA1B"), "image/avif");
        assert_eq!(of(b"\0\0\0\x1cftypmif1\0\0\0\0mif1avifmiaf"), "image/avif");
        for other in [
            &b""[..],
            b"\0\0\0\x18ftypmp42\0\0\0\0isommp41",
            b"\0\0\0\x10ftypisom\0\0\0\0avif",
            b"\0\0\0\x18",
            b"<svg xmlns='http://www.w3.org/2000/svg'/>",
            b"<!doctype html>",
            b"RIFF\x24\0\0\0WAVE",
            b"GIF88a",
            b"%PDF-1.7",
        ] {
            assert_eq!(of(other), "application/octet-stream", "{other:?}");
        }
    }

    #[test]
    fn file_names_are_validated() {
        let longest = "x".repeat(FILE_NAME_BYTES_MAX);
        for good in ["graph.png", "a b", "a|b", "..a", "a\"b", "<img src=x>", "Übersicht.pdf", longest.as_str()] {
            assert_eq!(FileName::new(good).map(|name| name.as_str().to_owned()), Ok(good.to_owned()));
        }
        for bad in ["", ".", "..", "../../x", "a/b", "a\nb", "\u{85}", &format!("{longest}x")] {
            assert_eq!(FileName::new(bad).map_err(|refusal| refusal.code), Err(ErrCode::BadName), "{bad:?}");
        }
    }
}

//! Text files as editors and shells on Windows save them. Pure.

use std::borrow::Cow;

use crate::text::to_utf8;

/// The byte order mark, which is not part of the text that it precedes.
const MARK: char = '\u{feff}';

/// Converts a text file in UTF-16 (`Unicode` in Notepad) to UTF-8. All other bytes are returned unchanged, even a byte
/// order mark, which is a part of a [short secret](super::without_padding).
#[must_use]
pub fn utf8(bytes: Vec<u8>) -> Vec<u8> {
    match to_utf8(&bytes) {
        Ok(Cow::Owned(converted)) => converted,
        // The reader says what is wrong with it.
        Ok(Cow::Borrowed(_)) | Err(_) => bytes,
    }
}

/// Converts a PEM file to UTF-8, and removes all byte order marks. Concatenated files can have one in the middle.
#[must_use]
pub(super) fn pem(bytes: Vec<u8>) -> Vec<u8> {
    match String::from_utf8(utf8(bytes)) {
        Ok(text) => text.replace(MARK, "").into_bytes(),
        Err(other) => other.into_bytes(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_keeps_its_mark_unless_it_is_in_utf_16_or_pem() {
        assert_eq!(utf8(b"\xff\xfea\0".to_vec()), b"a");
        assert_eq!(utf8("\u{feff}a".into()), "\u{feff}a".as_bytes());
        assert_eq!(utf8(b"caf\xe9".to_vec()), b"caf\xe9");
        assert_eq!(pem("\u{feff}-----BEGIN\n\u{feff}-----BEGIN".into()), b"-----BEGIN\n-----BEGIN");
    }
}

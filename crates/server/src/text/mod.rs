//! Converts what programs and people write into the text of a message. Pure.
//!
//! Output of a program, a saved file and a body of HTTP are read by the same rules, whatever sends them:
//!
//! | input | text |
//! |---|---|
//! | UTF-8, with or without a byte order mark; UTF-16 with one | the same characters |
//! | line breaks of any system | U+2028, because a line feed would end the request; none at the end |
//! | colours and other sequences for a terminal | nothing |
//! | anything else that is no text | refused, with the reason |
//!
//! A long text is sent in [`parts()`].

pub mod code;
pub mod emoji;
pub mod emoji_names;
mod encoding;
mod parts;
mod plain;

use std::borrow::Cow;

use anstream::adapter::strip_str;
use chat::{ErrCode, Refusal};

pub use self::encoding::{to_utf8, without_mark};
pub use self::parts::{REPORT_BYTES_MAX, key_of, parts, parts_after, pieces, shortened, split_message};
pub use self::plain::without_markup;

/// The character that stands for a line break inside a message text, because a line feed ends a line of the protocol:
/// U+2028 LINE SEPARATOR.
pub const LINE_SEPARATOR: char = '\u{2028}';

/// Deletes the character before it: programs underline with it, and turn progress marks.
const BACKSPACE: char = '\u{8}';

/// Why input cannot be read as text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotText {
    /// The input is not UTF-8: it is in an older encoding, or damaged.
    #[error(
        "line {line} is not UTF-8 (byte 0x{byte:02X}); convert the text, for example with: iconv -f WINDOWS-1252 -t UTF-8"
    )]
    Utf8 {
        /// The first line that is not UTF-8, counted from 1.
        line: usize,
        /// The first invalid byte of that line.
        byte: u8,
    },
    /// The input contains a NUL byte, which no text does.
    #[error("this is binary data, or text in UTF-16 or UTF-32 without a byte order mark; send it as UTF-8")]
    Binary,
    /// The input begins with the byte order mark of UTF-16, but is not valid UTF-16.
    #[error("the byte order mark says UTF-16, but the text is not; send it as UTF-8")]
    Utf16,
}

impl From<NotText> for Refusal {
    fn from(not: NotText) -> Self {
        Refusal::new(ErrCode::NotUtf8, not.to_string())
    }
}

/// Decodes a program's output, a file or an HTTP body as the text of a message. The result may be empty.
pub fn read(bytes: &[u8]) -> Result<String, NotText> {
    let bytes = to_utf8(bytes)?;
    let decoded = utf8(&bytes)?;
    if decoded.contains('\0') { Err(NotText::Binary) } else { Ok(one_line(&decoded)) }
}

/// Converts typed text so that it fits in one line of the protocol, where a line break is U+2028.
pub fn one_line(typed: &str) -> String {
    let plain = strip_str(&apply_backspaces(typed).replace('\u{b}', "\n")).to_string().replace("\r\n", "\n");
    let in_line = |char: char| match char {
        '\n' | '\r' | '\u{b}' | '\u{c}' | '\u{85}' | '\u{2029}' => Some(LINE_SEPARATOR),
        '\t' => Some('\t'),
        _ => (!char.is_control()).then_some(char),
    };
    let mut line: String = plain.chars().filter_map(in_line).collect();
    line.truncate(line.trim_end_matches(LINE_SEPARATOR).len());
    line
}

/// Formats a number of bytes in a human-readable unit.
pub fn size(bytes: u64) -> String {
    match bytes {
        0..1_024 => format!("{bytes} bytes"),
        1_024..1_048_576 => format!("{} KiB", bytes >> 10),
        _ => format!("{} MiB", bytes >> 20),
    }
}

/// Decodes UTF-8, and drops the remains of a character that was cut at either end, as by `head -c` or `tail -c`.
fn utf8(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    let is_rest = |byte: &&u8| **byte & 0b1100_0000 == 0b1000_0000;
    let bytes = &bytes[bytes.iter().take(3).take_while(is_rest).count()..];
    str::from_utf8(bytes).map(Cow::from).or_else(|error| {
        let (good, bad) = bytes.split_at(error.valid_up_to());
        if bytes.contains(&0) {
            return Err(NotText::Binary);
        }
        // Without other such characters, it may as well be the end of a text in an older encoding.
        if error.error_len().is_none() && !good.is_ascii() {
            return Ok(String::from_utf8_lossy(good));
        }
        Err(NotText::Utf8 { line: 1 + memchr::memchr_iter(b'\n', good).count(), byte: bad[0] })
    })
}

/// Returns the text as a terminal would show it after applying its backspaces.
fn apply_backspaces(text: &str) -> Cow<'_, str> {
    if !text.contains(BACKSPACE) {
        return text.into();
    }
    let mut shown = String::with_capacity(text.len());
    for char in text.chars() {
        match char {
            BACKSPACE if shown.ends_with('\n') => {}
            BACKSPACE => drop(shown.pop()),
            _ => shown.push(char),
        }
    }
    shown.into()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn text_is_decoded_as_programs_and_editors_save_it() {
        for (saved, text) in [
            (&b"disk 3 is full\n"[..], "disk 3 is full"),
            (b"\xef\xbb\xbfdisk 3 is full\r\n", "disk 3 is full"),
            (b"\xff\xfed\0i\0s\0k\0\r\0\n\0", "disk"),
            (b"\xfe\xff\0d\0\xe9", "dé"),
            (b"\x1b[31mFAILED\x1b[0m backup of db1\n", "FAILED backup of db1"),
            (b"\x1b]0;title\x07\x1b]8;;http://a.example\x1b\\link\x1b]8;;\x1b\\ \x1b(B\x1b[K\x07ok", "link ok"),
            (b"N\x08NAME\x08E _\x08x |\x08/\x08-", "NAME x -"),
            (
                b"a\r\nb\nc\rd\x0be\x0cf\xc2\x85g\xe2\x80\xa9h",
                "a\u{2028}b\u{2028}c\u{2028}d\u{2028}e\u{2028}f\u{2028}g\u{2028}h",
            ),
            (b"\xbc\x9fr 3\n", "r 3"),
            (b"gr\xc3\xbcn\xe2\x82", "grün"),
            (b"a\r\n\n\tc |\r\n\n", "a\u{2028}\u{2028}\tc |"),
            (b"\n a", "\u{2028} a"),
            (b"\n", ""),
            (b"", ""),
        ] {
            assert_eq!(read(saved).as_deref(), Ok(text), "{saved:?}");
        }
    }

    #[test]
    fn input_that_is_not_text_is_refused_with_the_reason() {
        for (saved, why) in [
            (&b"ok\nK\xf6ln: disk 3 is full"[..], NotText::Utf8 { line: 2, byte: 0xf6 }),
            (b"caf\xe9", NotText::Utf8 { line: 1, byte: 0xe9 }),
            (b"d\0i\0s\0k\0", NotText::Binary),
            (b"\x1f\x8b\x08\0\0", NotText::Binary),
            (b"\xff\xfe\0\0d\0\0\0", NotText::Binary),
            (b"\xff\xfed", NotText::Utf16),
            (b"\xff\xfe\0\xd8", NotText::Utf16),
        ] {
            assert_eq!(read(saved), Err(why), "{saved:?}");
        }
    }

    proptest! {
        #[test]
        fn a_replica_accepts_any_decoded_text(typed in any::<String>()) {
            let line = one_line(&typed);
            prop_assert!(line.is_empty() || chat::Text::new(&line).is_ok(), "{line:?}");
        }
    }
}

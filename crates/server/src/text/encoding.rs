//! Text as editors and shells on Windows save it: after a byte order mark, and perhaps in UTF-16, which Notepad calls `Unicode`.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

use super::NotText;

/// Converts a file or a body to UTF-8 without a byte order mark. Input that is not UTF-16 is not validated, so that its reader can say
/// where it is damaged.
pub fn to_utf8(bytes: &[u8]) -> Result<Cow<'_, [u8]>, NotText> {
    let Some((encoding, mark_bytes)) = Encoding::for_bom(bytes) else { return Ok(bytes.into()) };
    let rest = &bytes[mark_bytes..];
    if encoding == UTF_8 {
        return Ok(rest.into());
    }
    let text = encoding.decode_without_bom_handling_and_without_replacement(rest).ok_or(NotText::Utf16)?;
    Ok(text.into_owned().into_bytes().into())
}

/// Drops the byte order mark from a text that is decoded already. A file that two programs have saved can have several.
pub fn without_mark(text: &str) -> &str {
    text.trim_start_matches('\u{feff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_the_same_however_an_editor_saves_it() {
        let text = "zürich: 漢 🎉\r\n";
        let marked = format!("\u{feff}{text}");
        let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [text.as_bytes(), marked.as_bytes(), &little, &big] {
            assert_eq!(to_utf8(bytes).as_deref(), Ok(text.as_bytes()));
        }
        assert_eq!(without_mark(&format!("\u{feff}{marked}")), text);
    }

    #[test]
    fn only_damaged_utf_16_is_refused() {
        assert_eq!(to_utf8(b"\xef\xbb\xbfcaf\xe9").as_deref(), Ok(&b"caf\xe9"[..]));
        for bytes in [&b"\xff\xfed"[..], b"\xff\xfe\0\xd8"] {
            assert_eq!(to_utf8(bytes), Err(NotText::Utf16));
        }
    }
}

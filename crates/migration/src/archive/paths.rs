//! Brings the paths in an export into one form, whichever system has packed it. Pure.

use std::borrow::Cow;

use unicode_normalization::UnicodeNormalization as _;

/// The characters of the bytes 128 to 255 in code page 437, which ZIP files use unless they say otherwise.
const CP437_UPPER_HALF: &str = "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐\
    └┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■\u{a0}";

/// Decodes a file name as UTF-8, or else as code page 437.
pub(crate) fn decode(name: &[u8]) -> Cow<'_, str> {
    str::from_utf8(name).map_or_else(|_| from_cp437(name).into(), Cow::from)
}

/// Decodes bytes as code page 437. Windows does that to Slack's UTF-8 names when it unpacks an export.
pub(crate) fn from_cp437(bytes: &[u8]) -> String {
    let decode = |byte: &u8| match byte.checked_sub(128) {
        Some(upper) => CP437_UPPER_HALF.chars().nth(upper.into()).expect("the table has 128 characters"),
        None => char::from(*byte),
    };
    bytes.iter().map(decode).collect()
}

/// Returns a path with `/` between its parts, in NFC, and without empty parts or `.`.
pub(crate) fn normalize(path: &str) -> String {
    let parts: Vec<&str> = path.split(['/', '\\']).filter(|part| !matches!(*part, "" | ".")).collect();
    let joined = parts.join("/");
    if joined.is_ascii() { joined } else { joined.nfc().collect() }
}

/// Splits a normalised path into its directory, with the final `/`, and its file name.
pub(crate) fn split(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |at| at + 1))
}

/// Returns whether macOS has added the file at this normalised path when it packed or copied the export.
pub(crate) fn is_macos_metadata(path: &str) -> bool {
    split(path).1.starts_with("._") || path.split('/').any(|part| part == "__MACOSX")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_as_utf8_or_else_as_cp437() {
        assert_eq!(CP437_UPPER_HALF.chars().count(), 128);
        assert_eq!(decode("café".as_bytes()), "café");
        assert_eq!(decode(b"caf\x82 \xe1\xff"), "café ß\u{a0}");
        assert_eq!(normalize("./top\\cafe\u{301}//a.json"), "top/café/a.json");
    }
}

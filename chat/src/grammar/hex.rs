//! Prints and parses SHA-256 hashes as 64 lower-case hexadecimal digits.

use std::fmt;

/// Parses two lower-case hexadecimal digits for each of `N` bytes, as [`write()`] prints them. Returns `None` for anything else.
pub(crate) fn parse<const N: usize>(printed: &str) -> Option<[u8; N]> {
    let digit = |byte: u8| match byte {
        b'0'..=b'9' => Some(byte - b'0'),
        b'a'..=b'f' => Some(byte - b'a' + 10),
        _ => None,
    };
    let pairs = printed.as_bytes().as_chunks::<2>().0;
    let mut bytes = [0; N];
    for (byte, [high, low]) in bytes.iter_mut().zip(pairs) {
        *byte = digit(*high)? << 4 | digit(*low)?;
    }
    (printed.len() == 2 * bytes.len()).then_some(bytes)
}

pub(crate) fn write(hash: &[u8; 32], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    hash.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
}

//! Prints and parses bytes as lower-case hexadecimal digits.

use std::fmt;

/// Parses two lower-case hexadecimal digits for each of `N` bytes, as [`Hex`] prints them. Returns `None` for anything else.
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

/// Prints two lower-case hexadecimal digits for each byte.
#[derive(Clone, Copy, Debug)]
pub struct Hex<'a>(pub &'a [u8]);

impl fmt::Display for Hex<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_byte_has_two_lower_case_digits() {
        assert_eq!(Hex(&[0, 10, 255]).to_string(), "000aff");
        assert_eq!(parse("000aff"), Some([0, 10, 255]));
        assert_eq!(["000AFF", "00aff", "000aff00"].map(parse::<3>), [None; 3]);
    }
}

//! Decimal numbers in the protocol and the log: only digits. `str::parse` would also accept `+5`.

/// Parses a decimal number. Returns `None` if `digits` is empty, contains anything but digits, or overflows a `u64`.
#[inline]
pub(crate) fn parse(digits: &str) -> Option<u64> {
    let add = |number: u64, byte: u8| number.checked_mul(10)?.checked_add(char::from(byte).to_digit(10)?.into());
    digits.bytes().try_fold(0, add).filter(|_| !digits.is_empty())
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn a_number_may_contain_only_ascii_digits() {
        assert_eq!(parse("0"), Some(0));
        assert_eq!(parse("007"), Some(7));
        assert_eq!(parse("18446744073709551615"), Some(u64::MAX));
        for text in ["", "+5", "-1", " 5", "5 ", "5a", "0x5", "٥", "18446744073709551616"] {
            assert_eq!(parse(text), None, "{text:?}");
        }
    }
}

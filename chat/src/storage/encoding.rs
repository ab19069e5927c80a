//! The stored form of a [`crate::Row`]: decimal numbers or words, each followed by a space. A list begins with its length.

use crate::grammar::Millis;
use crate::types::{AccountId, MessageId};

/// A value that can be part of a row. `encode_fields!` implements it for a struct.
pub trait Encoding: Sized {
    /// Appends the value.
    fn encode(&self, out: &mut String);

    /// Takes a value from the beginning of `rest`.
    fn decode(rest: &mut &str) -> Option<Self>;

    /// Returns the text of the value alone.
    fn to_stored(&self) -> String {
        let mut text = String::new();
        self.encode(&mut text);
        text
    }

    /// Parses a text that has one value, and nothing after it.
    fn parse_stored(mut text: &str) -> Option<Self> {
        Self::decode(&mut text).filter(|_| text.is_empty())
    }
}

/// Encodes each of these structs as its fields, in the given order.
macro_rules! encode_fields {
    ($($type:ty { $($field:tt),* })*) => {$(
        impl $crate::storage::Encoding for $type {
            fn encode(&self, out: &mut String) {
                $($crate::storage::Encoding::encode(&self.$field, out);)*
            }

            fn decode(rest: &mut &str) -> Option<Self> {
                Some(Self { $($field: $crate::storage::Encoding::decode(rest)?),* })
            }
        }
    )*};
}
pub(crate) use encode_fields;

encode_fields! { AccountId { 0 } MessageId { 0 } Millis { 0 } }

impl Encoding for () {
    fn encode(&self, _: &mut String) {}

    fn decode(_: &mut &str) -> Option<Self> {
        Some(())
    }
}

impl Encoding for u64 {
    fn encode(&self, out: &mut String) {
        out.extend([itoa::Buffer::new().format(*self), " "]);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        let (digits, after) = rest.split_once(' ')?;
        *rest = after;
        digits.parse().ok()
    }
}

impl Encoding for bool {
    fn encode(&self, out: &mut String) {
        u64::from(*self).encode(out);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        u64::decode(rest).filter(|number| *number <= 1).map(|number| number == 1)
    }
}

impl<T: Encoding> Encoding for Option<T> {
    fn encode(&self, out: &mut String) {
        self.is_some().encode(out);
        if let Some(value) = self {
            value.encode(out);
        }
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        if bool::decode(rest)? { T::decode(rest).map(Some) } else { Some(None) }
    }
}

impl<A: Encoding, B: Encoding> Encoding for (A, B) {
    fn encode(&self, out: &mut String) {
        self.0.encode(out);
        self.1.encode(out);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        Some((A::decode(rest)?, B::decode(rest)?))
    }
}

impl<T: Encoding> Encoding for Vec<T> {
    fn encode(&self, out: &mut String) {
        (self.len() as u64).encode(out);
        for item in self {
            item.encode(out);
        }
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        (0..u64::decode(rest)?).map(|_| T::decode(rest)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_read_back_and_a_damaged_one_is_not() {
        let value = vec![Some(Millis(7)), None];
        assert_eq!(value.to_stored(), "2 1 7 0 ");
        let parse = Vec::<Option<Millis>>::parse_stored;
        assert_eq!(parse("2 1 7 0 "), Some(value));
        for damaged in ["", "2 1 7 ", "2 1 7 0 0 ", "1 2 7 ", "18446744073709551615 "] {
            assert_eq!(parse(damaged), None, "{damaged}");
        }
    }
}

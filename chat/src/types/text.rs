//! The text of a message: at least one byte, no control characters except tab. All other characters are allowed, also
//! `|`.

use std::fmt;
use std::sync::Arc;

use crate::grammar::control::has_control_but_tab;
use crate::grammar::{ErrCode, Refusal};

/// The text of a message. Cheap to clone.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Text(Arc<str>);

/// Why a string is not a valid message text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadText {
    /// The text is empty.
    #[error("a text has at least 1 byte")]
    Empty,
    /// The text has a control character, which would act on the reader's terminal, or break a line.
    #[error("a text has no control characters except tab")]
    Control,
}

impl From<BadText> for Refusal {
    fn from(bad: BadText) -> Self {
        Refusal::new(ErrCode::BadText, bad.to_string())
    }
}

impl Text {
    /// Validates a message text that a user typed. Its length is not checked, because the limit on a request line already bounds it.
    #[inline]
    pub fn new(typed: &str) -> Result<Self, BadText> {
        if typed.is_empty() {
            return Err(BadText::Empty);
        }
        if has_control_but_tab(typed) {
            return Err(BadText::Control);
        }
        Ok(Self(typed.into()))
    }

    /// Wraps a message text from storage, which was validated before it was stored. Only debug builds check again.
    pub fn from_stored(stored: &str) -> Self {
        debug_assert!(Self::new(stored).is_ok(), "{stored:?} was stored as a text");
        Self(stored.into())
    }

    /// The text.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&*self.0, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_texts_and_control_characters_are_rejected() {
        for good in ["x", " ", "\t", "a|b", "hé ☺", "\u{202e}", "\u{2028}"] {
            assert_eq!(Text::new(good).map(|text| text.to_string()), Ok(good.to_owned()));
        }
        assert_eq!(Text::new(""), Err(BadText::Empty));
        for bad in ["a\0", "\u{1b}[2J", "a\rb", "\u{7f}", "é\u{9b}2J"] {
            assert_eq!(Text::new(bad), Err(BadText::Control), "{bad:?}");
        }
    }
}

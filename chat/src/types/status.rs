//! The status of an account: a short text for others, such as `At the dentist`, which may have an end.

use std::fmt;

use super::AccountId;
use super::profile::normalize;
use crate::grammar::control::has_control;
use crate::grammar::{ErrCode, Millis, Refusal};
use crate::limits::STATUS_BYTES_MAX;
use crate::storage::encoding::encode_fields;
use crate::storage::{Encoding, Row};

/// A stored status. The state has no clock, so it keeps one that has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// When it ends, if it does.
    pub until: Option<Millis>,
    /// What it says.
    pub text: StatusText,
}

impl Status {
    /// Returns whether the status is still shown at this time.
    pub fn is_current(&self, now: Millis) -> bool {
        self.until.is_none_or(|until| until > now)
    }
}

encode_fields! { Status { until, text } }

impl Row for Status {
    const TABLE: &'static str = "statuses";
    type Owner = AccountId;
    type Key = ();
}

/// The text of a status: one line that is not empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatusText(Box<str>);

impl StatusText {
    /// Validates and normalizes a text that a user typed. Returns `None` if it is blank.
    pub fn new(typed: &str) -> Result<Option<Self>, Refusal> {
        let text = normalize(typed);
        if text.len() > STATUS_BYTES_MAX {
            return Err(Refusal::new(ErrCode::BadText, format!("a status has at most {STATUS_BYTES_MAX} bytes")));
        }
        if has_control(&text) {
            return Err(Refusal::new(ErrCode::BadText, "a status cannot contain control characters"));
        }
        Ok(Self::parse(&text))
    }

    /// Reads a text from the log or the state. Only its shape is checked, because normalization depends on the build's Unicode version.
    pub(crate) fn parse(printed: &str) -> Option<Self> {
        ((1..=STATUS_BYTES_MAX).contains(&printed.len()) && !has_control(printed)).then(|| Self(printed.into()))
    }

    /// Returns the text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for StatusText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The length comes first, because the text may contain any separator.
impl Encoding for StatusText {
    fn encode(&self, out: &mut String) {
        (self.0.len() as u64).encode(out);
        out.extend([&self.0, " "]);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        let length = usize::try_from(u64::decode(rest)?).ok()?;
        let (text, after) = rest.split_at_checked(length)?;
        *rest = after.strip_prefix(' ')?;
        Self::parse(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_keeps_what_is_visible_and_is_read_back() {
        let text = StatusText::new(" 🌴 away |\u{202e} ask\u{2028}@bob ").expect("valid").expect("not blank");
        assert_eq!(text.as_str(), "🌴 away | ask @bob");
        let status = Status { until: Some(Millis(7)), text };
        assert_eq!([6, 7].map(|now| status.is_current(Millis(now))), [true, false]);
        assert_eq!(Status::parse_stored(&status.to_stored()), Some(status));
    }

    #[test]
    fn a_long_text_or_a_control_character_is_refused() {
        let code = |typed: &str| StatusText::new(typed).err().map(|refusal| refusal.code);
        assert_eq!(code(&"x".repeat(STATUS_BYTES_MAX)), None);
        assert_eq!(code(&"x".repeat(STATUS_BYTES_MAX + 1)), Some(ErrCode::BadText));
        assert_eq!(code("a\u{1b}[2J"), Some(ErrCode::BadText));
    }
}

//! How serious a monitor says that an alert is.

use std::fmt;

use crate::grammar::control::has_control;
use crate::limits::SEVERITY_BYTES_MAX;

/// The sender's own word for how serious an alert is. None keeps an alert from paging, because some senders call an outage a `warning`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Severity(Box<str>);

impl Severity {
    /// Makes a severity of whatever a sender wrote, since no alert may be refused for it. Returns `None` if it has no letter or digit.
    pub fn new(sent: &str) -> Option<Self> {
        let sent = sent[..sent.floor_char_boundary(4 * SEVERITY_BYTES_MAX)].to_lowercase();
        let parts = sent.split(|char: char| !char.is_alphanumeric()).filter(|part| !part.is_empty());
        let word = Vec::from_iter(parts).join("-");
        Self::parse(&word[..word.floor_char_boundary(SEVERITY_BYTES_MAX)])
    }

    /// Parses the form that `Display` prints. Unlike [`Severity::new`], it does not depend on the Unicode tables of a build.
    pub fn parse(word: &str) -> Option<Self> {
        let is_valid = (1..=SEVERITY_BYTES_MAX).contains(&word.len()) && !word.contains('|') && !has_control(word);
        is_valid.then(|| Self(word.into()))
    }

    /// Returns the word.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns a number for sorting, from 4 for the most serious words down to 0 for unknown ones.
    pub fn rank(&self) -> u64 {
        match self.0.replace('-', "").as_str() {
            "critical" | "crit" | "disaster" | "emergency" | "fatal" | "page" | "p0" | "p1" | "sev0" | "sev1" => 4,
            "error" | "high" | "major" | "p2" | "sev2" => 3,
            "warning" | "warn" | "average" | "medium" | "minor" | "moderate" | "p3" | "sev3" => 2,
            "info" | "information" | "informational" | "low" | "notice" | "p4" | "p5" | "sev4" | "sev5" => 1,
            _ => 0,
        }
    }
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_becomes_one_short_field() {
        for (sent, word, rank) in [
            (" Critical\n", "critical", 4),
            ("SEV 2", "sev-2", 3),
            ("`warning`", "warning", 2),
            ("a|b", "a-b", 0),
            (&"É".repeat(99), &"é".repeat(12), 0),
        ] {
            let severity = Severity::new(sent).expect("it has letters");
            assert_eq!((severity.as_str(), severity.rank()), (word, rank));
        }
        assert_eq!(Severity::new(" | "), None);
    }
}

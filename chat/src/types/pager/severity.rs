//! How serious a monitor says that an alert is, and the one scale on which that decides what rings, what waits and what is named first.

use std::fmt;

use crate::grammar::code::tokens;
use crate::grammar::control::has_control;
use crate::limits::SEVERITY_BYTES_MAX;

tokens! {
    /// How urgent an incident is, or the most urgent one of a page. The variants ascend.
    #[derive(Default)]
    Urgency {
        /// A person has paged themselves.
        Test = "test",
        /// A severity such as `info`.
        Info = "info",
        /// A severity such as `warning`.
        Warning = "warning",
        /// No severity, or an unknown word such as a monitor's `down`.
        #[default]
        Unrated = "unrated",
        /// A severity such as `error`.
        Error = "error",
        /// A severity such as `critical`.
        Critical = "critical",
        /// A person has paged.
        Person = "person",
    }
}

impl Urgency {
    /// The urgencies of alerts, each at the position of its [`Severity::rank`].
    pub(crate) const BY_RANK: [Self; 5] = [Self::Unrated, Self::Info, Self::Warning, Self::Error, Self::Critical];

    /// Returns the urgency of a monitor's alert. Stored entries depend on these words, so a change needs a new format.
    pub fn of_alert(severity: Option<&Severity>) -> Self {
        match severity.map(|severity| severity.0.replace('-', "")).unwrap_or_default().as_str() {
            "critical" | "crit" | "disaster" | "emergency" | "fatal" | "page" | "p0" | "p1" | "sev0" | "sev1" => {
                Self::Critical
            }
            "error" | "high" | "major" | "p2" | "sev2" => Self::Error,
            "warning" | "warn" | "average" | "medium" | "minor" | "moderate" | "p3" | "sev3" => Self::Warning,
            "info" | "information" | "informational" | "low" | "notice" | "p4" | "p5" | "sev4" | "sev5" => Self::Info,
            _ => Self::Unrated,
        }
    }
}

/// The sender's own word for how serious an alert is.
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

    /// Returns its place on the scale.
    pub fn urgency(&self) -> Urgency {
        Urgency::of_alert(Some(self))
    }

    /// Returns the number that the protocol prints, from 4 for `critical` down to 1 for `info`. It is no order: unknown words have 0.
    pub fn rank(&self) -> u64 {
        Urgency::BY_RANK.iter().position(|urgency| *urgency == self.urgency()).unwrap_or_default() as u64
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

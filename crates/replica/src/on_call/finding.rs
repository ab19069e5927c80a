//! A finding about paging, as operators and members are shown it.

use std::fmt;

use chat::DataLine;

/// What anybody may know about the problems that only members are shown. `{}` stands for the number.
pub(crate) const ROOMS_CANNOT_PAGE: &str = "{} rooms cannot page";
pub(crate) const ROOM_CANNOT_PAGE: &str = "a room cannot page";

/// How serious a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Pages may wake nobody, so the checks fail.
    Problem,
    /// Something is broken, but not for long yet, or beside something that works.
    Warning,
}

impl Level {
    /// Returns its word in the protocol.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Problem => "problem",
            Self::Warning => "warning",
        }
    }
}

/// Something that is wrong with paging. Its texts contain no `|`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Whether it fails the checks.
    pub level: Level,
    /// What is wrong.
    pub cause: String,
    /// What to do about it.
    pub remedy: String,
    /// Whether it warns of a failed probe, which becomes a problem if it lasts on all replicas. Only operators are told.
    pub is_failed_probe: bool,
}

impl Finding {
    /// Creates a finding from two clauses without full stops.
    pub fn new(level: Level, cause: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { level, cause: cause.into(), remedy: remedy.into(), is_failed_probe: false }
    }

    /// Returns whether it fails the checks.
    pub fn is_problem(&self) -> bool {
        self.level == Level::Problem
    }

    /// Returns its line in a reply.
    pub fn line(&self) -> DataLine<'_> {
        DataLine::Finding { level: self.level.as_str(), cause: &self.cause, remedy: &self.remedy }
    }

    /// Parses a [`Self::line`]. A level of a later release counts as a problem.
    pub fn parse(line: &str) -> Option<Self> {
        let DataLine::Finding { level, cause, remedy } = DataLine::parse(line)? else { return None };
        Some(Self::new(if level == Level::Warning.as_str() { Level::Warning } else { Level::Problem }, cause, remedy))
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.cause, self.remedy)
    }
}

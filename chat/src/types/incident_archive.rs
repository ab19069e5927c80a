//! What is kept of an incident for as long as its message exists.

use std::fmt;

use crate::{AccountId, MessageId, Millis, Severity};

/// What is known about an incident besides the facts of its message. Those have only its first and its newest events, because `history`
/// prints them. The events in between are *archived*.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IncidentArchive {
    /// The latest severity that the sender gave.
    pub severity: Option<Severity>,
    /// Whether the incident was opened with log format 16. Earlier formats dropped events without counting them.
    pub is_from_start: bool,
    /// The number of archived events.
    pub events: u64,
    /// The number of events for which the archive had no room.
    pub omitted: u64,
    /// The first acknowledgement among the archived events.
    pub acknowledged: Option<(AccountId, Millis)>,
}

/// A place in the order of a room's resolved incidents.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IncidentPosition {
    /// When the incident was triggered.
    pub time: Millis,
    /// The incident, or 0 for the place before all incidents of that time.
    pub id: MessageId,
}

impl fmt::Display for IncidentPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{},{}", self.time, self.id)
    }
}

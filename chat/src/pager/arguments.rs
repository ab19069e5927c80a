//! The arguments of the on-call requests.

use std::fmt;
use std::ops::Range;

use crate::grammar::Millis;
use crate::types::pager::{Dedup, IncidentPosition, Shifts, TimeSpan};
use crate::types::{Mentions, MessageId, MessageIds, Name, Text};

/// An on-call setting of a room, with its new value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PagingSetting {
    /// The accounts that take turns being on call.
    Rotation {
        /// The accounts of the rotation, in their order during the first shift. If empty, the room has no rotation.
        names: Vec<Name>,
        /// The shifts, or `None` for a fixed order.
        shifts: Option<Shifts>,
    },
    /// How long an unacknowledged incident waits before it pages the next account.
    Escalate(TimeSpan),
    /// How long an acknowledgement lasts, or `None` if it never expires.
    AckTimeout(Option<TimeSpan>),
}

/// The value of `then`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedTargets {
    /// The number of the room's own people who come first. It is at least 1.
    pub after: u64,
    /// The accounts and the rooms, each once.
    pub names: Vec<Name>,
}

/// The arguments of `shifts`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShiftsRequest {
    /// The room whose shifts are listed.
    pub room: Name,
    /// The number of periods to list.
    pub count: usize,
    /// The rotation to preview in place of the room's own.
    pub draft: Option<DraftRotation>,
}

/// A rotation that is not saved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DraftRotation {
    /// The accounts that take turns.
    pub names: Vec<Name>,
    /// The shifts, or `None` for a fixed order.
    pub shifts: Option<Shifts>,
}

/// The period of an override, an absence or planned maintenance, as it was requested.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Period {
    /// When the period starts, or `None` to start when the request enters the log.
    pub from: Option<Millis>,
    /// When the period ends: at a fixed time, or after a duration.
    pub until: Until,
}

impl Period {
    /// Returns its start and its end if it is requested at the time `now`, or `None` if it is empty or has ended by then.
    pub fn at(&self, now: Millis) -> Option<Range<Millis>> {
        let from = self.from.unwrap_or(now);
        let until = match &self.until {
            Until::Time(time) => *time,
            Until::After(duration) => Millis(from.0.saturating_add(duration.millis())),
        };
        (until > from.max(now)).then_some(from..until)
    }

    /// Parses the two fields that `Display` prints.
    pub(super) fn read(from: &str, until: &str) -> Option<Self> {
        let until = read_time(until).map(Until::Time).or_else(|| TimeSpan::parse(until).map(Until::After))?;
        Some(Self { from: if from.is_empty() { None } else { Some(read_time(from)?) }, until })
    }
}

/// Parses a time, but only in its printed form.
pub(super) fn read_time(printed: &str) -> Option<Millis> {
    Millis::parse(printed).filter(|time| time.to_string() == printed)
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.from.iter().try_for_each(|from| write!(f, "{from}"))?;
        match &self.until {
            Until::Time(time) => write!(f, "|{time}"),
            Until::After(duration) => write!(f, "|{duration}"),
        }
    }
}

/// When an on-call override or a pause of notifications ends, in the form that the request gave.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Until {
    /// The override or pause ends at this time.
    Time(Millis),
    /// The override or pause ends this long after its start.
    After(TimeSpan),
}

/// The text of an incident's message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlertText {
    /// The description of the incident.
    pub text: Text,
    /// The names that the text mentions.
    pub mentions: Mentions,
}

impl AlertText {
    /// Finds the mentions of a text. This must happen before the text enters the log; see [`Mentions`].
    pub fn new(text: Text) -> Self {
        Self { mentions: Mentions::of(text.as_str()), text }
    }
}

/// Selects the incidents that a request is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IncidentSelector {
    /// The incident with this id.
    Id(MessageId),
    /// Those of two or more ids that are unresolved incidents in the account's rooms. Requires log format 16.
    Ids(MessageIds),
    /// The incident that the requesting account has triggered in this room with this deduplication key.
    Dedup(Name, Dedup),
    /// All incidents of this room that are in the state `triggered`.
    Triggered(Name),
}

impl IncidentSelector {
    /// Returns the ids that it names.
    pub(super) fn ids(&self) -> &[MessageId] {
        match self {
            Self::Id(id) => std::slice::from_ref(id),
            Self::Ids(ids) => ids.as_slice(),
            Self::Dedup(..) | Self::Triggered(_) => &[],
        }
    }
}

/// Which of the unresolved incidents `incidents` lists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IncidentScope {
    /// Those of all the account's rooms.
    All,
    /// Those of this room.
    Room(Name),
    /// The one with this id.
    One(MessageId),
}

/// What `incidents` shows of the past.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LookBack {
    /// The resolved incidents that were triggered in a period, newest first.
    Resolved {
        /// The room of the incidents.
        room: Name,
        /// The first instant of the period.
        from: Millis,
        /// The end of the period, or the last incident of the previous page.
        before: IncidentPosition,
    },
    /// The events of the incident with this id.
    Timeline(MessageId),
}

/// What a `heartbeat` request says about a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JobAction {
    /// The job has run. A duration, if given, becomes its new timeout.
    Report(Option<TimeSpan>),
    /// The job has failed, which triggers an incident with this text.
    Fail(AlertText),
    /// The job is not watched any more.
    Remove,
}

//! What the state keeps beside an incident, also after its end, and the condition of its room's paging.

use std::fmt;

use super::{AlertIdentity, PageResult, Severity, TriggerResult};
use crate::grammar::Millis;
use crate::types::{AccountId, MessageId};

/// The part of an incident that outlives its resolution. The next incident of the same alert continues from it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IncidentRecord {
    /// The id of the incident.
    pub id: MessageId,
    /// The room of the incident.
    pub room: AccountId,
    /// The alert that the incident tracks, if it can recur.
    pub alert: Option<AlertId>,
    /// When the incident was resolved.
    pub resolved: Option<Millis>,
    /// Whether the incident pages a named person.
    pub is_named: bool,
    /// The version of the last step whose result was recorded.
    pub last_step: u64,
    /// The number of pages that have failed in a row.
    pub failures: u64,
    /// Whether the incident is triggered, and its last pages to everybody in the on-call order have failed.
    pub has_failed_round: bool,
    /// How far the alert has escalated across its incidents.
    pub flapping: Flapping,
    /// The notifications that the monitor has sent.
    pub seen: SeenNotifications,
}

/// Identifies an alert in its room, across incidents.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AlertId {
    /// The sender of the deduplication key, or the room for a job heartbeat.
    pub owner: AccountId,
    /// A hash of the key or of the job's name, below 2^63. The text itself must not outlive an erased incident.
    pub hash: u64,
}

/// The escalation of an alert that resolves by itself and fires again.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Flapping {
    /// The number of incidents in a row, including this one, that nobody has answered.
    pub unanswered: u64,
    /// The account that was paged last, and since when it has been its turn.
    pub turn: Option<(AccountId, Millis)>,
    /// The round with which the incident ended.
    pub round: Vec<AccountId>,
}

/// The latest notifications about an alert, by which copies and late ones are recognised.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeenNotifications {
    /// The fingerprint of each trigger, with the time and the result in its reply.
    pub triggers: Vec<(u64, Millis, TriggerResult)>,
    /// The fingerprint of each resolve, and when it was applied.
    pub resolves: Vec<(u64, Millis)>,
    /// The latest time at which an alert began or ended, by the monitor's clock.
    pub newest: Millis,
}

/// The condition of a room's paging.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PagingCondition {
    /// The result and the time of the last page, if the room is in `oncall.rooms` and that page has failed.
    pub failure: Option<(PageResult, Millis)>,
    /// The incident that collects the alerts beyond the limit. It may have been resolved.
    pub overflow: Option<MessageId>,
    /// The accounts that send alerts, each with the last time at which the room was told that it lost a ticket.
    pub monitors: Vec<(AccountId, Millis)>,
    /// What the room has yet to be told.
    pub notice: PendingNotice,
}

/// The content of a room's next message from `@pager`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PendingNotice {
    /// One line for each thing that has happened.
    pub lines: Vec<String>,
    /// The number of further lines, which did not fit.
    pub omitted: u64,
    /// The members that the message mentions.
    pub mentions: Vec<AccountId>,
}

/// How the alerts of an incident have changed. It is deleted with the incident's message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AlertTracking {
    /// The message whose alerts describe the incident now, if a monitor has sent any.
    pub latest: Option<MessageId>,
    /// Some of the alerts that have joined since the last acknowledgement, newest first.
    pub news: Vec<AlertIdentity>,
    /// The index of the last entry that brought a new alert, or 0.
    pub grown: u64,
    /// The most alerts that a notification has only counted.
    pub unlisted: u64,
    /// When a new alert last ended an acknowledgement.
    pub interrupted: Option<Millis>,
    /// Whether a new alert is waiting to end the acknowledgement.
    pub is_pending: bool,
    /// The snooze across flaps that covers the incident. It may have run out.
    pub snooze: Option<Snooze>,
}

/// A person's choice to acknowledge an alert's incidents in advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Snooze {
    /// The person.
    pub by: AccountId,
    /// When the alert pages again.
    pub until: Millis,
}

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

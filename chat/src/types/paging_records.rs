//! What the state has stored about incidents and rooms since log format 16, so that no failure of paging goes unnoticed.

use crate::{AccountId, MessageId, Millis, PageResult, TriggerResult};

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

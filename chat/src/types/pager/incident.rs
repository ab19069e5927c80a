//! What the state stores of unresolved incidents and job heartbeats.
//!
//! An incident escalates in *steps*, each of which is one attempt to page someone. A *round* is one pass through the on-call order.
//!
//! Where a step pages `@all`, the id of the room stands for the account, as it does in a mention.

use super::{Dedup, JobName, TimeSpan};
use crate::grammar::code::{codes, tokens};
use crate::grammar::{Code, Millis};
use crate::types::{AccountId, MessageId};

/// A deadline in the replicated state. It keeps its start, so that a leader can tell when the clocks were set back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timer {
    /// The time of the log entry that started the timer.
    pub since: Millis,
    /// The timer's duration in milliseconds. With 0 it is due at once, whatever the clock says.
    pub millis: u64,
}

impl Timer {
    /// Returns when the timer runs out. For a duration of 0 it is the Unix epoch, so that the timer is due at once, whatever the clock
    /// says.
    pub fn due(self) -> Millis {
        if self.millis == 0 { Millis(0) } else { Millis(self.since.0.saturating_add(self.millis)) }
    }
}

/// An unresolved incident: a room message that pages the people on call until it is acknowledged or resolved. Once it
/// is resolved, only its events remain, as metadata of the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incident {
    /// The id of the incident's message.
    pub id: MessageId,
    /// The room of the message.
    pub room: AccountId,
    /// The sender of the message.
    pub sender: AccountId,
    /// The sender's deduplication key, if it gave one.
    pub dedup: Option<Dedup>,
    /// The job heartbeat that is down while this incident is unresolved, if any.
    pub job: Option<JobName>,
    /// The only account that the incident pages, if the trigger named one. Otherwise it is the one to whom the incident was handed, until
    /// that step has ended.
    pub only: Option<AccountId>,
    /// The message with the newest text: the incident's own, or the reply that a repeated trigger stored.
    pub last_message: MessageId,
    /// The account whose acknowledgement is in force, or `None` while the incident is triggered.
    pub acknowledged_by: Option<AccountId>,
    /// The account that was last logged as paged.
    pub last_paged: Option<AccountId>,
    /// The accounts that the current round has paged.
    pub round: Vec<AccountId>,
    /// The number of steps since the incident was triggered or escalated, or an acknowledgement expired.
    pub steps: u64,
    /// Whether someone escalated while a step was already due. Then the step after that one is due at once, too.
    pub is_escalation_pending: bool,
    /// The timer until the acknowledgement expires or, if there is none, until the next page. `None` if neither is
    /// scheduled.
    pub timer: Option<Timer>,
    /// The index of the log entry that began the current step or acknowledgement. The leader's entries name it, so that a duplicate or
    /// outdated one has no effect.
    pub version: u64,
}

impl Incident {
    /// Returns whether its first page waits, because its trigger may be an [echo](crate::pager::Novelty::Echo).
    pub fn is_echo(&self) -> bool {
        self.steps == 0 && self.acknowledged_by.is_none() && self.timer.is_some_and(|timer| timer.millis > 0)
    }

    /// Identifies what the incident is waiting for: its next step, or the expiry of its acknowledgement.
    pub fn step(&self) -> Step {
        Step { incident: self.id, version: self.version }
    }
}

/// Identifies one step of an incident, or the expiry of one acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Step {
    /// The id of the incident, which is that of its message.
    pub incident: MessageId,
    /// The [`Incident::version`] that the incident must still have; otherwise this step is outdated and is ignored.
    pub version: u64,
}

tokens! {
    /// What has happened to an incident, as the `what` field of an `event` line names it.
    IncidentEvent {
        /// The incident was opened.
        Triggered = "triggered",
        /// An account was paged.
        Paged = "paged",
        /// A page has a result but is not shown as a step, because there was nobody to page or the step was already over.
        PageResult = "page_result",
        /// A member acknowledged the incident.
        Acknowledged = "acknowledged",
        /// A member asked for the next step.
        Escalated = "escalated",
        /// The incident was resolved, which ends its paging.
        Resolved = "resolved",
        /// An acknowledgement expired.
        Expired = "expired",
    }
}

codes! {
    /// What a `trigger` has stored.
    TriggerResult {
        /// The trigger opened an incident.
        New = "new",
        /// The trigger stored its text as a reply to an unresolved incident.
        Changed = "changed",
        /// The trigger stored nothing, because an unresolved incident already has this text.
        Same = "same",
    }
}

/// A monitor for a scheduled job, which opens an incident in its room unless the job reports within a timeout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobHeartbeat {
    /// The room to which the heartbeat belongs.
    pub room: AccountId,
    /// The heartbeat's name, which is unique in its room.
    pub name: JobName,
    /// How long the job may stay silent.
    pub timeout: TimeSpan,
    /// The account that reported last.
    pub reporter: AccountId,
    /// The time of the last report.
    pub reported: Millis,
    /// When the timeout last began: at a report or a failure, or when an incident was resolved.
    pub since: Millis,
    /// The index of the log entry that last restarted the timeout. The leader names it when it logs a miss, so each counts only once.
    pub version: u64,
    /// The unresolved incident, while the heartbeat is down.
    pub incident: Option<MessageId>,
}

//! What the state stores for on-call paging: the settings of a room, its unresolved incidents, and its job heartbeats.
//!
//! An incident escalates in *steps*, each of which is one attempt to page someone. A *round* is one pass through the on-call order.
//!
//! Where a step pages `@all`, the id of the room stands for the account, as it does in a mention.

use crate::grammar::code::{codes, tokens};
use crate::{AccountId, Code, Dedup, JobName, LocalStart, MessageId, Millis, TimeSpan};

/// The on-call settings of a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomPaging {
    /// The accounts of the rotation, in the order in which they were set. Some may have left the room.
    pub rotation: Vec<AccountId>,
    /// When the rotation advances, or `None` if its order is fixed.
    pub shifts: Option<Shifts>,
    /// How long an unacknowledged incident waits before it pages the next account.
    pub escalate: TimeSpan,
    /// How long acknowledging an incident pauses its paging, or `None` if an acknowledgement never expires.
    pub ack_timeout: Option<TimeSpan>,
    /// The overrides, in the order of their creation. Some that have ended are kept, to show who was on call in the past.
    pub overrides: Vec<Override>,
    /// The accounts that were paged recently, each with the time at which that was logged. An account is not paged
    /// again until `bundling_millis` after that time.
    pub recent_pages: Vec<(AccountId, Millis)>,
}

impl Default for RoomPaging {
    fn default() -> Self {
        Self {
            rotation: Vec::new(),
            shifts: None,
            escalate: TimeSpan::parse("5m").expect("it is a duration"),
            ack_timeout: TimeSpan::parse("1h"),
            overrides: Vec::new(),
            recent_pages: Vec::new(),
        }
    }
}

impl RoomPaging {
    /// The text of an `ack_timeout` that never expires.
    pub const NEVER: &'static str = "0";

    /// Returns the minimum time between two pages from this room to one account: a fifth of `escalate`. Incidents that become due meanwhile
    /// are bundled into one page. A first page does not wait for related alerts, because that would delay every page. A fixed fraction
    /// needs no setting of its own.
    pub fn bundling_millis(&self) -> u64 {
        self.escalate.millis() / 5
    }

    /// Returns the accounts of the rotation and of the overrides. One account can come more than once.
    pub fn accounts(&self) -> impl Iterator<Item = AccountId> {
        self.rotation.iter().copied().chain(self.overrides.iter().map(|one| one.account))
    }

    /// Returns whether an account is in the rotation, or has an override that ends after `now`.
    pub fn schedules(&self, account: AccountId, now: Millis) -> bool {
        self.rotation.contains(&account) || self.overrides.iter().any(|one| one.account == account && one.until > now)
    }

    /// Returns `ack_timeout` as it was set.
    pub fn ack_timeout_text(&self) -> &str {
        self.ack_timeout.as_ref().map_or(Self::NEVER, TimeSpan::as_str)
    }
}

/// The timing of an on-call rotation: how long each account's shift lasts, and when the first one starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shifts {
    /// The length of one shift.
    pub length: TimeSpan,
    /// The start of the first shift.
    pub start: LocalStart,
}

/// A period in which an account is on call, whatever the rotation says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Override {
    /// The account that is on call.
    pub account: AccountId,
    /// The first instant of the period.
    pub from: Millis,
    /// The first instant after the period.
    pub until: Millis,
    /// The index of the log entry that added it, or 0 before [`crate::Feature::Schedules`]. It wins over the absences that are older.
    pub id: u64,
}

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
    /// When the timeout last began: at a report, or when an incident was resolved.
    pub since: Millis,
    /// The index of the log entry that last restarted the timeout. The leader names it when it logs a miss, so each counts only once.
    pub version: u64,
    /// The unresolved incident, while the heartbeat is down.
    pub incident: Option<MessageId>,
}

impl JobHeartbeat {
    /// Returns the running timeout, or `None` while the heartbeat is down.
    pub fn timer(&self) -> Option<Timer> {
        self.incident.is_none().then(|| Timer { since: self.since, millis: self.timeout.millis() })
    }
}

//! What the state remembers about the alerts of an incident, apart from their words.

use crate::{AccountId, AlertIdentity, MessageId, Millis};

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
    /// The snooze, which passes on to the next incident with the same key. It may have run out.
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

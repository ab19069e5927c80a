//! What format 17 remembers of the requests about each alert.

use super::{AlertId, Arrival};
use crate::grammar::Millis;
use crate::types::{AccountId, MessageId};

/// What a sender has last said about an alert. For a job, a failure counts as a trigger, and a report as a resolve.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlertArrivals {
    /// The room of the alert.
    pub room: AccountId,
    /// The alert.
    pub alert: AlertId,
    /// The index of the entry that last changed this.
    pub version: u64,
    /// The newest trigger. It has a receiver, and is late, only if that holds for all triggers of its incident.
    pub trigger: Option<Arrival>,
    /// A hash of that trigger's text, below 2^63.
    pub text_hash: u64,
    /// The newest resolve, even if it has matched no incident.
    pub resolve: Option<Arrival>,
    /// When the alert ended according to that resolve, by the monitor's clock.
    pub ended: Option<Millis>,
    /// Whether the newest request is a trigger.
    pub is_firing: bool,
    /// The incident whose resolve has overtaken its trigger, and which therefore ends with its first page.
    pub ends_after_page: Option<MessageId>,
    /// What hooks have said about it.
    pub hook: HookHistory,
}

/// What the notifications of a hook have said about an alert.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HookHistory {
    /// The time of the newest trigger, by the sender's clock.
    pub began: Option<Millis>,
    /// The time of the newest resolve, by the sender's clock.
    pub ended: Option<Millis>,
    /// When that resolve was logged.
    pub logged: Millis,
    /// Whether that resolve has ended an outage whose trigger has not arrived.
    pub lacks_trigger: bool,
    /// The recent resolves, the oldest first.
    pub resolves: Vec<ResolveCopy>,
}

/// One delivery of a resolve.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResolveCopy {
    /// The fingerprint of the notification.
    pub fingerprint: u64,
    /// The [`Arrival::receiver`].
    pub receiver: u64,
    /// When it was logged.
    pub logged: Millis,
}

impl AlertArrivals {
    /// Describes an alert about which nothing is known.
    pub fn new(room: AccountId, alert: AlertId) -> Self {
        Self {
            room,
            alert,
            version: 0,
            trigger: None,
            text_hash: 0,
            resolve: None,
            ended: None,
            is_firing: false,
            ends_after_page: None,
            hook: HookHistory::default(),
        }
    }
}

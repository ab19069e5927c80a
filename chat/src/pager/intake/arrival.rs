//! When a monitor's request reached the cluster, and what the state remembers of that for each alert.

use std::fmt;

use crate::grammar::number;
use crate::limits::MESSAGE_ID_MAX;
use crate::{AccountId, AlertId, MessageId, Millis};

/// When a request reached the host of a replica. That can be long before its entry, if the replica or the cluster has stalled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Arrival {
    /// A random number that stands for the receiving process, or 0 if `position` is unknown.
    pub receiver: u64,
    /// Orders the requests of one receiver, without a wall clock.
    pub position: u64,
    /// The earliest time at which it can have arrived.
    pub earliest: Millis,
    /// The latest time at which it can have arrived.
    pub latest: Millis,
    /// Whether it has waited for so long that its sender may have said something else meanwhile.
    pub is_late: bool,
    /// Whether its sender has stopped waiting for the answer.
    pub is_abandoned: bool,
}

impl Arrival {
    /// The maximum length of the printed form.
    pub const BYTES_MAX: usize = 4 * 19 + "....0.0".len();

    /// Parses the word that `Display` prints.
    pub fn parse(word: &str) -> Option<Self> {
        let storable = |digits| number::parse(digits).filter(|number| *number <= MESSAGE_ID_MAX);
        let numbers: Vec<u64> = word.split('.').map(storable).collect::<Option<_>>()?;
        let [receiver, position, earliest, latest, late @ 0..2, abandoned @ 0..2] = numbers[..] else { return None };
        Some(Self {
            receiver,
            position,
            earliest: Millis(earliest),
            latest: Millis(latest),
            is_late: late == 1,
            is_abandoned: abandoned == 1,
        })
    }
}

impl fmt::Display for Arrival {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { receiver, position, earliest, latest, is_late, is_abandoned } = *self;
        write!(f, "{receiver}.{position}.{}.{}.{}.{}", earliest.0, latest.0, u8::from(is_late), u8::from(is_abandoned))
    }
}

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

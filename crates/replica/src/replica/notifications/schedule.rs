//! The one schedule of all notifications: which checks of the state are due when, and which are waiting for an answer.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use chat::{AccountId, MessageId, Millis, Pause, SubscriptionId};
use plainsong_consensus::Index;

use super::due_queue::DueQueue;
use crate::quiet_hours::paused_until;

/// The longest wait before a paused account is checked again. It limits the harm of a clock that is corrected during the pause.
const PAUSED_WAIT_MAX: Duration = Duration::from_secs(15 * 60);

/// Identifies a Web Push subscription by its account and its id.
pub type Subscriber = (AccountId, SubscriptionId);

/// A query that the notifier schedules against the chat's state. Only the state knows what is still unread, so a scheduled query never
/// means that a notification must follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Check {
    /// Which accounts had the away command already notified before this replica started?
    NotifiedAccounts,
    /// Who should be notified of the messages before this index? `step` counts the pages that were read since this replica started.
    PastMessages { before: Index, step: u32 },
    /// Who should be notified of this message, which mentions a whole room?
    Mentioned(MessageId),
    /// Is this room, which has had a message, a group chat, and who is in it?
    Group(AccountId),
    /// Which unread messages should this account be notified of?
    Unread(AccountId),
    /// Which Web Push subscriptions come after this one in the list of all subscriptions?
    Subscriptions(SubscriptionId),
    /// Which members of this room should be notified of a message? The flag says whether the message mentions the whole room.
    Listeners(AccountId, bool),
    /// Which unread messages have not been pushed to this subscription?
    Unpushed(Subscriber),
}

/// A group of checks that wait for the same resource. Each has its own queue, so that a push service that hangs does not delay the away
/// command, nor the reverse.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Queries that find the accounts for which the away command may have to run.
    AwayLookups,
    /// Queries that are due when a message is old enough, and after which the away command may run.
    AwayCommands,
    /// All queries for Web Push notifications.
    Pushes,
}

impl Check {
    pub fn lane(self) -> Lane {
        match self {
            Self::NotifiedAccounts | Self::PastMessages { .. } | Self::Mentioned(_) => Lane::AwayLookups,
            Self::Group(_) | Self::Unread(_) => Lane::AwayCommands,
            Self::Subscriptions(_) | Self::Listeners(..) | Self::Unpushed(_) => Lane::Pushes,
        }
    }

    /// Returns the subscription that may get a Web Push notification once this query is answered.
    pub fn subscriber(self) -> Option<Subscriber> {
        if let Self::Unpushed(subscriber) = self { Some(subscriber) } else { None }
    }
}

/// The moment at which one of the notifier's queries was answered.
#[derive(Clone, Copy, Debug)]
pub struct AnsweredAt {
    /// The index that the state had applied.
    pub applied: Index,
    /// The id that a message in the last applied log entry has.
    pub newest: MessageId,
    pub now: Instant,
    /// The time by the clock that stamps messages.
    pub wall: Millis,
}

impl AnsweredAt {
    /// Returns when to check an account again if its notifications are paused now, and otherwise `None`.
    pub fn next_check_if_paused(&self, pause: &Pause) -> Option<Instant> {
        let until = paused_until(pause, self.wall)?;
        Some(self.now + Duration::from_millis(until.0 - self.wall.0).min(PAUSED_WAIT_MAX))
    }
}

/// The notifier's queries about unread messages: those that are scheduled, and those that are sent but not answered yet.
#[derive(Debug, Default)]
pub struct Schedule {
    lanes: [DueQueue<Check>; 3],
    open: BTreeSet<Check>,
}

impl Schedule {
    /// Schedules a notification query for the time `due`, unless it is already due earlier.
    pub fn add(&mut self, check: Check, due: Instant) {
        self.lane(check.lane()).add(check, due);
    }

    /// Removes a notification query from the schedule.
    pub fn remove(&mut self, check: Check) {
        self.lane(check.lane()).remove(check);
    }

    /// Returns the queue of the scheduled notification queries in the group `lane`.
    pub fn lane(&mut self, lane: Lane) -> &mut DueQueue<Check> {
        &mut self.lanes[lane as usize]
    }

    /// Returns the first notification query in the group `lane` that is due at `now`, and that `is_wanted` accepts.
    pub fn find(&self, lane: Lane, now: Instant, is_wanted: impl Fn(Check) -> bool) -> Option<Check> {
        self.lanes[lane as usize].find(now, is_wanted)
    }

    /// Iterates over the notification queries in the group `lane` that were sent but are not answered yet.
    pub fn open(&self, lane: Lane) -> impl Iterator<Item = Check> {
        self.open.iter().copied().filter(move |check| check.lane() == lane)
    }

    /// Records that a notification query was sent, and waits for its answer.
    pub fn begin(&mut self, check: Check) {
        self.open.insert(check);
    }

    /// Records that a notification query was answered or refused.
    pub fn end(&mut self, check: Check) {
        self.open.remove(&check);
    }
}

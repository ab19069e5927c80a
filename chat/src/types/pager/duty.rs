//! What a room has been told about who is on call, and whether its pages are held back. Requires log format 16.

use super::PagingHours;
use crate::grammar::Millis;
use crate::grammar::code::tokens;
use crate::types::{AccountId, MessageId};

/// A clock that is further behind the last change than this was set back.
const CLOCK_LAG_MILLIS_MAX: u64 = 60_000;

/// The person on call and the hold of a room, as they were last logged. The leader compares them with the schedule and the clock.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Duty {
    /// The account that was last announced as being on call.
    pub on_call: Option<AccountId>,
    /// The index of the last handoff or change of the schedule. It is 0 if there was none since format 16.
    pub handoff_version: u64,
    /// The newest notice that mentions the person on call, or 0. It notifies them even if they have muted the room.
    pub notice: MessageId,
    /// The newest notice that was sent to the phone of the person on call, or did not have to be.
    pub forwarded: MessageId,
    /// The hold that is in force.
    pub hold: Option<Hold>,
    /// The index of the last entry that changed the hold, the maintenance or the hours.
    pub hold_version: u64,
    /// The maintenance whose end is not logged yet.
    pub maintenance: Option<Maintenance>,
    /// The time spent in earlier maintenance that counts towards the members' limit, and when that maintenance ended.
    pub spent: (u64, Millis),
    /// The hours outside of which pages are held.
    pub hours: Option<PagingHours>,
    /// The time of the last entry that set one of the versions.
    pub changed: Millis,
    /// The maintenance that has not begun yet, the earliest first. Requires [`crate::Feature::Schedules`].
    pub planned: Vec<Maintenance>,
    /// What was announced besides the person on call. Requires [`crate::Feature::Schedules`].
    pub announced: Announced,
}

/// The last announcement of a room's schedule.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Announced {
    /// Its index, or 0. While [`Duty::handoff_version`] is another one, the schedule has a change that is not announced.
    pub version: u64,
    /// The second account of the on-call order.
    pub backup: Option<AccountId>,
    /// The newest notice for each other person whose duties an announcement has changed, the oldest first.
    pub notices: Vec<PersonalNotice>,
}

/// A notice that reaches an account like one for the person on call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PersonalNotice {
    /// The account that it mentions.
    pub account: AccountId,
    /// The id of its message.
    pub id: MessageId,
    /// Whether it was sent to the account's phones, or did not have to be.
    pub is_forwarded: bool,
}

impl Duty {
    /// Returns the time for which to decide. A new leader whose clock is a little behind must not undo a handoff or a hold.
    pub fn time_at(&self, now: Millis) -> Millis {
        if self.changed.0.saturating_sub(now.0) > CLOCK_LAG_MILLIS_MAX { now } else { now.max(self.changed) }
    }

    /// Returns the newest notice that notifies an account even if it has muted the room.
    pub fn notice_for(&self, account: AccountId) -> Option<MessageId> {
        let personal = self.announced.notices.iter().find(|notice| notice.account == account).map(|notice| notice.id);
        personal.max((self.on_call == Some(account)).then_some(self.notice))
    }

    /// Returns the maintenance that includes the time `at`.
    pub fn maintenance_at(&self, at: Millis) -> Option<Maintenance> {
        self.maintenance.filter(|maintenance| (maintenance.since..maintenance.until).contains(&at))
    }
}

/// A period in which a room's incidents page nobody, unless they name a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hold {
    /// Why pages are held.
    pub reason: HoldReason,
    /// When that reason ends.
    pub until: Millis,
}

tokens! {
    /// Why a room's pages are held.
    HoldReason {
        /// A member has started maintenance.
        Maintenance = "maintenance",
        /// The room is outside its paging hours.
        Hours = "hours",
    }
}

/// A hold that a member has asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Maintenance {
    /// The member that set its end.
    pub by: AccountId,
    /// When that member did so.
    pub since: Millis,
    /// The first instant after the maintenance.
    pub until: Millis,
}

//! What the state stores of a schedule: a room's settings, absences, what the room was last told, and the record of its duties.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::{LocalStart, TimeSpan, Weekdays};
use crate::grammar::Millis;
use crate::types::{AccountId, PasswordFingerprint, TicketHash};

/// A period in which an account comes last in every on-call order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Absence {
    /// The index of the log entry that added it.
    pub id: u64,
    /// The first instant of the period.
    pub from: Millis,
    /// The first instant after the period.
    pub until: Millis,
}

impl Absence {
    /// Returns whether the period includes the time `at`.
    pub fn includes(&self, at: Millis) -> bool {
        (self.from..self.until).contains(&at)
    }
}

/// A copy of everything from which a room's on-call order follows. The leader compares it with the present schedule, to find out who has
/// gained or lost a shift.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster {
    /// The accounts of the rotation.
    pub rotation: Vec<AccountId>,
    /// When the rotation advances.
    pub shifts: Option<Shifts>,
    /// The overrides, in the order of their creation.
    pub overrides: Vec<Override>,
    /// The accounts of the rotation and the overrides that are members, and are not suspended.
    pub available: BTreeSet<AccountId>,
    /// The absences of those accounts. No list is empty.
    pub absences: BTreeMap<AccountId, Vec<Absence>>,
}

/// Something that has happened in a room's paging. Once it is recorded, no change of the schedule alters it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DutyRecord {
    /// Its position among the room's records of this kind, counted from 1.
    pub number: u64,
    /// The time of its log entry.
    pub time: Millis,
    /// What has happened.
    pub event: DutyEvent,
}

/// The content of a [`DutyRecord`].
#[expect(missing_docs, reason = "the comment of each variant names its fields")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DutyEvent {
    /// From now on, `on_call` is the first of the on-call order, and `backup` the second.
    Handoff { on_call: Option<AccountId>, backup: Option<AccountId> },
    /// A hold begins or ends. All earlier holds have lasted `earlier_millis` together.
    Hold { is_held: bool, earlier_millis: u64 },
    /// This account was paged.
    Page(AccountId),
}

/// The variants of [`DutyEvent`]. Their numbers are stored.
#[expect(missing_docs, reason = "each has the name of its variant")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DutyEventKind {
    Handoff = 1,
    Hold = 2,
    Page = 3,
}

impl DutyEvent {
    /// Returns the kind under which the event is stored.
    pub fn kind(self) -> DutyEventKind {
        match self {
            Self::Handoff { .. } => DutyEventKind::Handoff,
            Self::Hold { .. } => DutyEventKind::Hold,
            Self::Page(_) => DutyEventKind::Page,
        }
    }
}

/// The key with which a calendar program reads an account's own duties, and nothing else.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeedKey {
    /// The SHA-256 of the key.
    pub hash: TicketHash,
    /// Identifies the password that the account had. The key works only as long as it has that one.
    pub password_fingerprint: PasswordFingerprint,
}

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
    /// The accounts that were paged last before format 18, each with the time at which that was logged.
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
    /// The only days with a handoff, if the shifts last one day. Requires [`crate::Feature::WorkingDays`].
    pub days: Option<Weekdays>,
}

impl Shifts {
    /// The only length that goes with days.
    pub const DAILY: &'static str = "1d";

    /// Parses the text of [`Self::shift`], and a start.
    pub fn parse(shift: &str, start: &str) -> Option<Self> {
        let (length, days) = match shift.split_once(' ') {
            Some((Self::DAILY, days)) => (Self::DAILY, Some(Weekdays::parse(days)?)),
            _ => (shift, None),
        };
        Some(Self { length: TimeSpan::parse(length)?, start: LocalStart::parse(start)?, days })
    }

    /// Returns the length with the days, as in `1w` or `1d mon-fri`.
    pub fn shift(&self) -> String {
        self.days.map_or_else(|| self.length.to_string(), |days| format!("{} {days}", self.length))
    }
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
    /// The index of the log entry that added it, or 0 before [`crate::Feature::Schedules`].
    pub id: u64,
}

impl Override {
    /// Returns the parts of the override that end after `now`, and do not count, because its person has added one of these `absences` later.
    pub fn voided_by(self, absences: &[Absence], now: Millis) -> impl Iterator<Item = Range<Millis>> {
        let later = absences.iter().filter(move |absence| absence.id >= self.id);
        let parts = later.map(move |absence| absence.from.max(self.from)..absence.until.min(self.until));
        parts.filter(move |part| part.start.max(now) < part.end)
    }
}

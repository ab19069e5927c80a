//! What [`crate::Feature::Schedules`] stores: absences, the schedule that a room was last told of, and the record of its duties.

use std::collections::{BTreeMap, BTreeSet};

use crate::{AccountId, Millis, Override, PasswordFingerprint, Shifts, TicketHash};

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

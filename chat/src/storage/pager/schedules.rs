//! The storage of absences, announced schedules, the record of duties, and the keys of calendars.

use std::ops::Range;

use crate::grammar::Millis;
use crate::storage::StorageBase;
use crate::types::AccountId;
use crate::types::pager::{Absence, DutyEventKind, DutyRecord, FeedKey, Roster};

/// Stores what [`crate::Feature::Schedules`] adds. Before it, reads find nothing, and nothing may be written. All of it is deleted with its
/// account or room, and a room id that is passed must be that of an existing room.
pub trait ScheduleStorage: StorageBase {
    /// Returns the absences of an account, in the order in which they were stored.
    fn absences(&self, account: AccountId) -> Result<Vec<Absence>, Self::Error>;

    /// Replaces the absences of an account.
    fn set_absences(&mut self, account: AccountId, absences: &[Absence]) -> Result<(), Self::Error>;

    /// Returns the key of an account's calendar.
    fn feed_key(&self, account: AccountId) -> Result<Option<FeedKey>, Self::Error>;

    /// Replaces or removes the key of an account's calendar.
    fn set_feed_key(&mut self, account: AccountId, key: Option<FeedKey>) -> Result<(), Self::Error>;

    /// Returns the schedule that a room was last told of.
    fn announced_roster(&self, room: AccountId) -> Result<Option<Roster>, Self::Error>;

    /// Stores the schedule that a room was told of.
    fn set_announced_roster(&mut self, room: AccountId, roster: &Roster) -> Result<(), Self::Error>;

    /// Returns the record of this kind with the highest number.
    fn last_duty_record(&self, room: AccountId, kind: DutyEventKind) -> Result<Option<DutyRecord>, Self::Error>;

    /// Returns the last record of this kind before a time. Like the next method, it orders them by time, and then by number.
    fn duty_record_before(
        &self,
        room: AccountId,
        kind: DutyEventKind,
        time: Millis,
    ) -> Result<Option<DutyRecord>, Self::Error>;

    /// Returns the first `limit` records of this kind in a period.
    fn duty_records(
        &self,
        room: AccountId,
        kind: DutyEventKind,
        period: Range<Millis>,
        limit: usize,
    ) -> Result<Vec<DutyRecord>, Self::Error>;

    /// Stores a record, and removes those of its kind whose numbers are lower by `keep` or more.
    fn add_duty_record(&mut self, room: AccountId, record: &DutyRecord, keep: u64) -> Result<(), Self::Error>;
}

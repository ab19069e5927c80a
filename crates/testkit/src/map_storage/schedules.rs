//! Keeps in memory the absences, announced schedules, records of duties, and keys of calendars.

use std::collections::BTreeMap;
use std::ops::Range;

use chat::pager::{Absence, DutyEventKind, DutyRecord, FeedKey, Roster, ScheduleStorage};
use chat::{AccountId, Millis};

use super::{MapResult, MapStorage};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Schedules {
    absences: BTreeMap<AccountId, Vec<Absence>>,
    feed_keys: BTreeMap<AccountId, FeedKey>,
    rosters: BTreeMap<AccountId, Roster>,
    /// In the order of their numbers.
    records: BTreeMap<(AccountId, DutyEventKind), Vec<DutyRecord>>,
}

impl Schedules {
    /// Removes everything about a deleted account or room.
    pub(super) fn forget(&mut self, gone: AccountId) {
        self.absences.remove(&gone);
        self.feed_keys.remove(&gone);
        self.rosters.remove(&gone);
        self.records.retain(|(room, _), _| *room != gone);
    }

    fn records_of(&self, room: AccountId, kind: DutyEventKind) -> impl DoubleEndedIterator<Item = DutyRecord> {
        self.records.get(&(room, kind)).into_iter().flatten().copied()
    }
}

impl ScheduleStorage for MapStorage {
    fn absences(&self, account: AccountId) -> MapResult<Vec<Absence>> {
        Ok(self.schedules.absences.get(&account).cloned().unwrap_or_default())
    }

    fn set_absences(&mut self, account: AccountId, absences: &[Absence]) -> MapResult<()> {
        self.schedules.absences.insert(account, absences.to_vec());
        Ok(())
    }

    fn feed_key(&self, account: AccountId) -> MapResult<Option<FeedKey>> {
        Ok(self.schedules.feed_keys.get(&account).copied())
    }

    fn set_feed_key(&mut self, account: AccountId, key: Option<FeedKey>) -> MapResult<()> {
        match key {
            Some(key) => self.schedules.feed_keys.insert(account, key),
            None => self.schedules.feed_keys.remove(&account),
        };
        Ok(())
    }

    fn announced_roster(&self, room: AccountId) -> MapResult<Option<Roster>> {
        Ok(self.schedules.rosters.get(&room).cloned())
    }

    fn set_announced_roster(&mut self, room: AccountId, roster: &Roster) -> MapResult<()> {
        self.schedules.rosters.insert(room, roster.clone());
        Ok(())
    }

    fn last_duty_record(&self, room: AccountId, kind: DutyEventKind) -> MapResult<Option<DutyRecord>> {
        Ok(self.schedules.records_of(room, kind).next_back())
    }

    fn duty_record_before(&self, room: AccountId, kind: DutyEventKind, time: Millis) -> MapResult<Option<DutyRecord>> {
        Ok(self.schedules.records_of(room, kind).filter(|record| record.time < time).max_by_key(|record| record.time))
    }

    fn duty_records(
        &self,
        room: AccountId,
        kind: DutyEventKind,
        period: Range<Millis>,
        limit: usize,
    ) -> MapResult<Vec<DutyRecord>> {
        let mut records =
            Vec::from_iter(self.schedules.records_of(room, kind).filter(|record| period.contains(&record.time)));
        records.sort_by_key(|record| record.time);
        records.truncate(limit);
        Ok(records)
    }

    fn add_duty_record(&mut self, room: AccountId, record: &DutyRecord, keep: u64) -> MapResult<()> {
        let records = self.schedules.records.entry((room, record.event.kind())).or_default();
        records.retain(|older| older.number + keep > record.number);
        records.push(*record);
        Ok(())
    }
}

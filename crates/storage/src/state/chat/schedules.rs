//! Stores in SQLite the absences, announced schedules, records of duties, and keys of calendars.

use std::collections::BTreeMap;
use std::ops::Range;

use chat::pager::{Absence, DutyEvent, DutyEventKind, DutyRecord, FeedKey, Roster, ScheduleStorage, Shifts};
use chat::{AccountId, Feature, Millis, PasswordFingerprint, StorageBase as _, TicketHash};
use rusqlite::Params;

use super::paging::{account, join, print_overrides, read_overrides, read_shifts, split};
use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::{ABSENCES, ANNOUNCED_ROSTERS, DUTY_RECORDS, FEED_KEYS, Table};

fn absence([id, from, until]: [u64; 3]) -> Absence {
    Absence { id, from: Millis(from), until: Millis(until) }
}

fn feed_key(_: [u64; 1], [hash, fingerprint]: [&str; 2]) -> Option<FeedKey> {
    Some(FeedKey { hash: TicketHash::parse(hash)?, password_fingerprint: PasswordFingerprint::parse(fingerprint)? })
}

fn roster(_: [u64; 1], [rotation, length, start, overrides, available, list]: [&str; 6]) -> Option<Roster> {
    let mut absences = BTreeMap::<AccountId, Vec<Absence>>::new();
    for (account, one) in split(list, |[account, id, from, until]| (AccountId(account), absence([id, from, until])))? {
        absences.entry(account).or_default().push(one);
    }
    Some(Roster {
        rotation: split(rotation, |[id]| AccountId(id))?,
        shifts: read_shifts(length, start)?,
        overrides: read_overrides(overrides)?,
        available: split(available, |[id]| AccountId(id))?.into_iter().collect(),
        absences,
    })
}

fn duty_record([_, kind, number, time, first, second]: [u64; 6], _: [&str; 0]) -> Option<DutyRecord> {
    let events = [
        DutyEvent::Handoff { on_call: account(first), backup: account(second) },
        DutyEvent::Hold { is_held: first == 1, earlier_millis: second },
        DutyEvent::Page(AccountId(first)),
    ];
    Some(DutyRecord {
        number,
        time: Millis(time),
        event: events.into_iter().find(|event| event.kind() as u64 == kind)?,
    })
}

impl StateStore {
    fn schedule_rows<const N: usize, const T: usize, Row>(
        &self,
        table: &Table<N, T>,
        which: &str,
        params: impl Params,
        decode: fn([u64; N], [&str; T]) -> Option<Row>,
    ) -> Result<Vec<Row>, StorageError> {
        if self.has_feature(Feature::Schedules) {
            self.paging_rows(table, which, params, decode)
        } else {
            Ok(Vec::new())
        }
    }
}

impl ScheduleStorage for StateStore {
    fn absences(&self, account: AccountId) -> Result<Vec<Absence>, StorageError> {
        let mut rows = self.schedule_rows(&ABSENCES, "WHERE account = ?1", [Num::bound(account.0)], |_, [list]| {
            split(list, absence)
        })?;
        Ok(rows.pop().unwrap_or_default())
    }

    fn set_absences(&mut self, account: AccountId, absences: &[Absence]) -> Result<(), StorageError> {
        ABSENCES.put(self.writer(), [account.0], [&join(absences.iter().map(|one| [one.id, one.from.0, one.until.0]))])
    }

    fn feed_key(&self, account: AccountId) -> Result<Option<FeedKey>, StorageError> {
        Ok(self.schedule_rows(&FEED_KEYS, "WHERE account = ?1", [Num::bound(account.0)], feed_key)?.pop())
    }

    fn set_feed_key(&mut self, account: AccountId, key: Option<FeedKey>) -> Result<(), StorageError> {
        let Some(FeedKey { hash, password_fingerprint }) = key else {
            return db::execute(self.writer(), "DELETE FROM feed_keys WHERE account = ?1", [Num(account.0)]);
        };
        FEED_KEYS.put(self.writer(), [account.0], [&hash.to_string(), &password_fingerprint.to_string()])
    }

    fn announced_roster(&self, room: AccountId) -> Result<Option<Roster>, StorageError> {
        Ok(self.schedule_rows(&ANNOUNCED_ROSTERS, "WHERE room = ?1", [Num::bound(room.0)], roster)?.pop())
    }

    fn set_announced_roster(&mut self, room: AccountId, roster: &Roster) -> Result<(), StorageError> {
        let Roster { rotation, shifts, overrides, available, absences } = roster;
        let absences = absences
            .iter()
            .flat_map(|(account, all)| all.iter().map(|one| [account.0, one.id, one.from.0, one.until.0]));
        let texts: [&str; _] = [
            &join(rotation.iter().map(|account| [account.0])),
            &shifts.as_ref().map(Shifts::shift).unwrap_or_default(),
            shifts.as_ref().map_or("", |shifts| shifts.start.as_str()),
            &print_overrides(overrides),
            &join(available.iter().map(|account| [account.0])),
            &join(absences),
        ];
        ANNOUNCED_ROSTERS.put(self.writer(), [room.0], texts)
    }

    fn last_duty_record(&self, room: AccountId, kind: DutyEventKind) -> Result<Option<DutyRecord>, StorageError> {
        let which = "WHERE room = ?1 AND kind = ?2 ORDER BY number DESC LIMIT 1";
        Ok(self.schedule_rows(&DUTY_RECORDS, which, [room.0, kind as u64].map(Num::bound), duty_record)?.pop())
    }

    fn duty_record_before(
        &self,
        room: AccountId,
        kind: DutyEventKind,
        time: Millis,
    ) -> Result<Option<DutyRecord>, StorageError> {
        let which = "INDEXED BY duty_records_by_time WHERE room = ?1 AND kind = ?2 AND time < ?3 ORDER BY time DESC, number DESC LIMIT 1";
        Ok(self.schedule_rows(&DUTY_RECORDS, which, [room.0, kind as u64, time.0].map(Num::bound), duty_record)?.pop())
    }

    fn duty_records(
        &self,
        room: AccountId,
        kind: DutyEventKind,
        period: Range<Millis>,
        limit: usize,
    ) -> Result<Vec<DutyRecord>, StorageError> {
        let which = "INDEXED BY duty_records_by_time WHERE room = ?1 AND kind = ?2 AND time >= ?3 AND time < ?4
                     ORDER BY time, number LIMIT ?5";
        let params = [room.0, kind as u64, period.start.0, period.end.0, limit as u64].map(Num::bound);
        self.schedule_rows(&DUTY_RECORDS, which, params, duty_record)
    }

    fn add_duty_record(&mut self, room: AccountId, record: &DutyRecord, keep: u64) -> Result<(), StorageError> {
        let kind = record.event.kind() as u64;
        let (first, second) = match record.event {
            DutyEvent::Handoff { on_call, backup } => (on_call.unwrap_or_default().0, backup.unwrap_or_default().0),
            DutyEvent::Hold { is_held, earlier_millis } => (is_held.into(), earlier_millis),
            DutyEvent::Page(account) => (account.0, 0),
        };
        DUTY_RECORDS.put(self.writer(), [room.0, kind, record.number, record.time.0, first, second], [])?;
        let sql = "DELETE FROM duty_records WHERE room = ?1 AND kind = ?2 AND number <= ?3";
        db::execute(self.writer(), sql, [room.0, kind, record.number.saturating_sub(keep)].map(Num))
    }
}

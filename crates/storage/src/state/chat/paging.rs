//! Stores in SQLite the on-call settings of rooms, unresolved incidents and job heartbeats.
//!
//! The rows of a deleted room are purged later. So a query that does not name a room passes over them.

use chat::pager::{
    Dedup, Incident, JobHeartbeat, JobName, Override, PagingStorage, RoomPaging, Shifts, TimeSpan, Timer, TimerSummary,
};
use chat::{AccountId, Feature, MessageId, Millis, StorageBase as _};
use rusqlite::Params;

use crate::db;
use crate::error::StorageError;
use crate::number::{Num, number, numbers};
use crate::state::StateStore;
use crate::state::tables::catalog::{INCIDENTS, JOB_HEARTBEATS, PAGING_ROOMS, Table};
use crate::state::tables::rows::damaged;

/// The value of `incidents.due` for an incident without a timer. No timer is due later.
const NEVER: u64 = i64::MAX as u64;

/// The condition that a row's room is not deleted.
pub(super) const ROOM_EXISTS: &str = "EXISTS (SELECT 1 FROM rooms WHERE rooms.id = room)";

/// Encodes groups of numbers as one text, such as `7:20,9:31`.
pub(super) fn join<const N: usize>(groups: impl Iterator<Item = [u64; N]>) -> String {
    groups.map(|group| group.map(|number| number.to_string()).join(":")).collect::<Vec<_>>().join(",")
}

/// Decodes the text of [`join`], and converts each group with `make`.
pub(super) fn split<const N: usize, T>(text: &str, make: impl Fn([u64; N]) -> T) -> Option<Vec<T>> {
    let group = |text: &str| {
        let mut parts = text.split(':');
        let mut numbers = [0; N];
        for number in &mut numbers {
            *number = parts.next()?.parse().ok()?;
        }
        Some(make(numbers))
    };
    text.split_terminator(',').map(group).collect()
}

/// Decodes a text that is empty for `None`. Returns `None` if it is malformed.
pub(super) fn optional<T>(text: &str, parse: impl FnOnce(&str) -> Option<T>) -> Option<Option<T>> {
    if text.is_empty() { Some(None) } else { parse(text).map(Some) }
}

/// Decodes the id of an account, which is 0 for `None`.
pub(super) fn account(id: u64) -> Option<AccountId> {
    (id != 0).then_some(AccountId(id))
}

/// Decodes the timing of a rotation, whose texts are empty for `None`.
pub(super) fn read_shifts(length: &str, start: &str) -> Option<Option<Shifts>> {
    optional(length, |length| Shifts::parse(length, start))
}

/// Encodes overrides like [`join`]. Those from before format 17 have no id, and are stored without one.
pub(super) fn print_overrides(overrides: &[Override]) -> String {
    let print = |&Override { account, from, until, id }: &Override| match id {
        0 => format!("{account}:{}:{}", from.0, until.0),
        _ => format!("{account}:{}:{}:{id}", from.0, until.0),
    };
    overrides.iter().map(print).collect::<Vec<_>>().join(",")
}

pub(super) fn read_overrides(text: &str) -> Option<Vec<Override>> {
    let read = |text: &str| {
        let mut numbers = text.split(':').map(|digits| digits.parse::<u64>().ok());
        let (account, from, until) = (numbers.next()??, numbers.next()??, numbers.next()??);
        Some(Override {
            account: AccountId(account),
            from: Millis(from),
            until: Millis(until),
            id: numbers.next().unwrap_or(Some(0))?,
        })
    };
    text.split_terminator(',').map(read).collect()
}

fn room_paging(_: [u64; 1], texts: [&str; 7]) -> Option<RoomPaging> {
    let [rotation, length, start, escalate, ack_timeout, overrides, recent_pages] = texts;
    Some(RoomPaging {
        rotation: split(rotation, |[id]| AccountId(id))?,
        shifts: read_shifts(length, start)?,
        escalate: TimeSpan::parse(escalate)?,
        ack_timeout: optional(ack_timeout, TimeSpan::parse)?,
        overrides: read_overrides(overrides)?,
        recent_pages: split(recent_pages, |[account, time]| (AccountId(account), Millis(time)))?,
    })
}

fn incident(numbers: [u64; 13], [dedup, job, round]: [&str; 3]) -> Option<Incident> {
    let [
        id,
        room,
        sender,
        only,
        last_message,
        acknowledged_by,
        last_paged,
        steps,
        escalated,
        since,
        millis,
        due,
        version,
    ] = numbers;
    Some(Incident {
        id: MessageId(id),
        room: AccountId(room),
        sender: AccountId(sender),
        dedup: optional(dedup, |dedup| Dedup::new(dedup).ok())?,
        job: optional(job, |job| JobName::new(job).ok())?,
        only: account(only),
        last_message: MessageId(last_message),
        acknowledged_by: account(acknowledged_by),
        last_paged: account(last_paged),
        round: split(round, |[id]| AccountId(id))?,
        steps,
        is_escalation_pending: escalated == 1,
        timer: (due != NEVER).then_some(Timer { since: Millis(since), millis }),
        version,
    })
}

fn job_heartbeat(numbers: [u64; 6], [name, timeout]: [&str; 2]) -> Option<JobHeartbeat> {
    let [room, version, reporter, reported, since, incident] = numbers;
    Some(JobHeartbeat {
        room: AccountId(room),
        name: JobName::new(name).ok()?,
        timeout: TimeSpan::parse(timeout)?,
        reporter: AccountId(reporter),
        reported: Millis(reported),
        since: Millis(since),
        version,
        incident: (incident != 0).then_some(MessageId(incident)),
    })
}

/// Converts a time into a bound for `incidents.due`.
fn due_bound(now: Millis) -> Num {
    Num(now.0.min(NEVER - 1))
}

impl StateStore {
    fn has_paging_tables(&self) -> bool {
        self.has_feature(Feature::Paging)
    }

    /// Reads and decodes rows of one of the tables for paging.
    pub(super) fn paging_rows<const N: usize, const T: usize, Row>(
        &self,
        table: &Table<N, T>,
        which: &str,
        params: impl Params,
        decode: fn([u64; N], [&str; T]) -> Option<Row>,
    ) -> Result<Vec<Row>, StorageError> {
        if !self.has_paging_tables() {
            return Ok(Vec::new());
        }
        let rows: Option<Vec<Row>> = table.all(&self.conn, which, params, decode)?.into_iter().collect();
        rows.ok_or_else(|| damaged(format!("a row of {} cannot be decoded", table.0.name)))
    }

    /// Runs a query for one number on the tables for paging.
    fn paging_number(&self, sql: &str, params: impl Params) -> Result<Option<u64>, StorageError> {
        if self.has_paging_tables() { number(&self.conn, sql, params) } else { Ok(None) }
    }
}

impl PagingStorage for StateStore {
    fn room_paging(&self, room: AccountId) -> Result<Option<RoomPaging>, StorageError> {
        Ok(self.paging_rows(&PAGING_ROOMS, "WHERE room = ?1", [Num::bound(room.0)], room_paging)?.pop())
    }

    fn set_room_paging(&mut self, room: AccountId, paging: &RoomPaging) -> Result<(), StorageError> {
        let RoomPaging { rotation, shifts, escalate, ack_timeout, overrides, recent_pages } = paging;
        let texts: [&str; _] = [
            &join(rotation.iter().map(|account| [account.0])),
            &shifts.as_ref().map(Shifts::shift).unwrap_or_default(),
            shifts.as_ref().map_or("", |shifts| shifts.start.as_str()),
            escalate.as_str(),
            ack_timeout.as_ref().map_or("", TimeSpan::as_str),
            &print_overrides(overrides),
            &join(recent_pages.iter().map(|(account, time)| [account.0, time.0])),
        ];
        PAGING_ROOMS.put(self.writer(), [room.0], texts)
    }

    fn paging_rooms(&self, after: AccountId, limit: usize) -> Result<Vec<AccountId>, StorageError> {
        if !self.has_paging_tables() {
            return Ok(Vec::new());
        }
        let sql = format!("SELECT room FROM paging_rooms WHERE room > ?1 AND {ROOM_EXISTS} ORDER BY room LIMIT ?2");
        let rooms = numbers(&self.conn, &sql, [after.0, limit as u64].map(Num::bound))?;
        Ok(rooms.into_iter().map(|[room]| AccountId(room)).collect())
    }

    fn incident(&self, id: MessageId) -> Result<Option<Incident>, StorageError> {
        let which = format!("WHERE id = ?1 AND {ROOM_EXISTS}");
        Ok(self.paging_rows(&INCIDENTS, &which, [Num::bound(id.0)], incident)?.pop())
    }

    fn incident_with_dedup(
        &self,
        room: AccountId,
        sender: AccountId,
        dedup: &Dedup,
    ) -> Result<Option<Incident>, StorageError> {
        let which = "INDEXED BY incident_dedups WHERE room = ?1 AND sender = ?2 AND dedup = ?3";
        let params = (Num::bound(room.0), Num::bound(sender.0), dedup.as_str());
        Ok(self.paging_rows(&INCIDENTS, which, params, incident)?.pop())
    }

    fn incident_ids(&self, room: AccountId, after: MessageId, limit: usize) -> Result<Vec<MessageId>, StorageError> {
        if !self.has_paging_tables() {
            return Ok(Vec::new());
        }
        let sql = "SELECT id FROM incidents INDEXED BY room_incidents WHERE room = ?1 AND id > ?2 ORDER BY id LIMIT ?3";
        let ids = numbers(&self.conn, sql, [room.0, after.0, limit as u64].map(Num::bound))?;
        Ok(ids.into_iter().map(|[id]| MessageId(id)).collect())
    }

    fn incidents(&self, room: AccountId) -> Result<Vec<Incident>, StorageError> {
        let which = "INDEXED BY room_incidents WHERE room = ?1 ORDER BY id";
        self.paging_rows(&INCIDENTS, which, [Num::bound(room.0)], incident)
    }

    fn triggered_incidents(&self, room: AccountId, limit: usize) -> Result<Vec<Incident>, StorageError> {
        let index = if self.has_feature(Feature::PageResults) { "triggered_incidents" } else { "room_incidents" };
        let which = format!("INDEXED BY {index} WHERE room = ?1 AND acknowledged_by = 0 ORDER BY id LIMIT ?2");
        self.paging_rows(&INCIDENTS, &which, [Num::bound(room.0), Num::bound(limit as u64)], incident)
    }

    fn most_paged_incident(&self, room: AccountId) -> Result<Option<Incident>, StorageError> {
        let index = if self.has_feature(Feature::PageResults) { "triggered_incidents" } else { "room_incidents" };
        let which = format!(
            "INDEXED BY {index} WHERE room = ?1 AND acknowledged_by = 0 AND only_account = 0 ORDER BY steps DESC, id LIMIT 1"
        );
        Ok(self.paging_rows(&INCIDENTS, &which, [Num::bound(room.0)], incident)?.pop())
    }

    fn incidents_count(&self, room: AccountId) -> Result<u64, StorageError> {
        let sql = "SELECT count(*) FROM incidents INDEXED BY room_incidents WHERE room = ?1";
        Ok(self.paging_number(sql, [Num::bound(room.0)])?.unwrap_or(0))
    }

    fn due_incidents(&self, room: AccountId, now: Millis) -> Result<Vec<Incident>, StorageError> {
        let which = "INDEXED BY incident_timers WHERE room = ?1 AND due <= ?2";
        let mut due = self.paging_rows(&INCIDENTS, which, [Num::bound(room.0), due_bound(now)], incident)?;
        due.sort_unstable_by_key(|incident| incident.id);
        Ok(due)
    }

    fn pending_incident_timers(&self, room: AccountId, now: Millis) -> Result<TimerSummary, StorageError> {
        if !self.has_paging_tables() {
            return Ok(TimerSummary::default());
        }
        let sql = "SELECT min(due), max(since) FROM incidents INDEXED BY incident_timers
                   WHERE room = ?1 AND due > ?2 AND due < ?3 GROUP BY room";
        let found = numbers(&self.conn, sql, [Num::bound(room.0), due_bound(now), Num(NEVER)])?.pop();
        Ok(TimerSummary {
            next_due: found.map(|[due, _]| Millis(due)),
            latest_start: found.map(|[_, since]| Millis(since)),
        })
    }

    fn set_incident(&mut self, incident: &Incident) -> Result<(), StorageError> {
        let account = |account: Option<AccountId>| account.unwrap_or_default().0;
        let numbers = [
            incident.id.0,
            incident.room.0,
            incident.sender.0,
            account(incident.only),
            incident.last_message.0,
            account(incident.acknowledged_by),
            account(incident.last_paged),
            incident.steps,
            u64::from(incident.is_escalation_pending),
            incident.timer.map_or(0, |timer| timer.since.0),
            incident.timer.map_or(0, |timer| timer.millis),
            incident.timer.map_or(NEVER, |timer| due_bound(timer.due()).0),
            incident.version,
        ];
        let texts: [&str; _] = [
            incident.dedup.as_ref().map_or("", Dedup::as_str),
            incident.job.as_ref().map_or("", JobName::as_str),
            &join(incident.round.iter().map(|account| [account.0])),
        ];
        INCIDENTS.put(self.writer(), numbers, texts)
    }

    fn remove_incident(&mut self, id: MessageId) -> Result<(), StorageError> {
        db::execute(self.writer(), "DELETE FROM incidents WHERE id = ?1", [Num(id.0)])
    }

    fn job_heartbeat(&self, room: AccountId, name: &JobName) -> Result<Option<JobHeartbeat>, StorageError> {
        let params = (Num::bound(room.0), name.as_str());
        Ok(self.paging_rows(&JOB_HEARTBEATS, "WHERE room = ?1 AND name = ?2", params, job_heartbeat)?.pop())
    }

    fn job_heartbeats(&self, room: AccountId) -> Result<Vec<JobHeartbeat>, StorageError> {
        self.paging_rows(&JOB_HEARTBEATS, "WHERE room = ?1 ORDER BY name", [Num::bound(room.0)], job_heartbeat)
    }

    fn job_heartbeats_count(&self, room: AccountId) -> Result<u64, StorageError> {
        let sql = "SELECT count(*) FROM job_heartbeats WHERE room = ?1";
        Ok(self.paging_number(sql, [Num::bound(room.0)])?.unwrap_or(0))
    }

    fn set_job_heartbeat(&mut self, heartbeat: &JobHeartbeat) -> Result<(), StorageError> {
        let JobHeartbeat { room, name, timeout, reporter, reported, since, version, incident } = heartbeat;
        let numbers = [room.0, *version, reporter.0, reported.0, since.0, incident.unwrap_or_default().0];
        JOB_HEARTBEATS.put(self.writer(), numbers, [name.as_str(), timeout.as_str()])
    }

    fn remove_job_heartbeat(&mut self, room: AccountId, name: &JobName) -> Result<(), StorageError> {
        let sql = "DELETE FROM job_heartbeats WHERE room = ?1 AND name = ?2";
        db::execute(self.writer(), sql, (Num(room.0), name.as_str()))
    }
}

//! Stores in SQLite the archives of incidents, and the index of the resolved ones.
//!
//! The table `resolved_incidents` follows from the facts of messages, so the migration to format 16 fills it for older incidents.

use chat::pager::{IncidentArchive, IncidentArchiveStorage, IncidentPosition, Severity};
use chat::{AccountId, Fact, Feature, MessageId, Millis, StorageBase as _};

use super::facts;
use super::paging::{account, optional};
use crate::db;
use crate::error::StorageError;
use crate::number::{Num, numbers};
use crate::state::StateStore;
use crate::state::tables::catalog::{ARCHIVED_EVENTS, INCIDENT_ARCHIVES};

fn archive([_, from_start, events, omitted, by, time]: [u64; 6], [severity]: [&str; 1]) -> Option<IncidentArchive> {
    Some(IncidentArchive {
        severity: optional(severity, Severity::parse)?,
        is_from_start: from_start == 1,
        events,
        omitted,
        acknowledged: account(by).map(|by| (by, Millis(time))),
    })
}

impl StateStore {
    fn has_archives(&self) -> bool {
        self.has_feature(Feature::IncidentArchives)
    }

    pub(super) fn index_resolved_incident(&self, id: MessageId) -> Result<(), StorageError> {
        let Some(message) = self.any_message(id)?.filter(|_| self.has_archives()) else { return Ok(()) };
        let sql = "INSERT OR REPLACE INTO resolved_incidents (message, room, time) VALUES (?1, ?2, ?3)";
        db::execute(&self.conn, sql, [id.0, message.to.0, message.time.0].map(Num::bound))
    }
}

impl IncidentArchiveStorage for StateStore {
    fn incident_archive(&self, id: MessageId) -> Result<IncidentArchive, StorageError> {
        if !self.has_archives() {
            return Ok(IncidentArchive::default());
        }
        let mut rows = self.paging_rows(&INCIDENT_ARCHIVES, "WHERE message = ?1", [Num::bound(id.0)], archive)?;
        Ok(rows.pop().unwrap_or_default())
    }

    fn set_incident_archive(&mut self, id: MessageId, archive: &IncidentArchive) -> Result<(), StorageError> {
        let (by, time) = archive.acknowledged.unwrap_or_default();
        let numbers = [id.0, u64::from(archive.is_from_start), archive.events, archive.omitted, by.0, time.0];
        INCIDENT_ARCHIVES.put(self.writer(), numbers, [archive.severity.as_ref().map_or("", Severity::as_str)])
    }

    fn archived_events(&self, id: MessageId) -> Result<Vec<Fact>, StorageError> {
        if !self.has_archives() {
            return Ok(Vec::new());
        }
        let mut events = self.paging_rows(&ARCHIVED_EVENTS, "WHERE message = ?1", [Num::bound(id.0)], facts::fact)?;
        events.sort_unstable();
        Ok(events)
    }

    fn archive_event(&mut self, id: MessageId, event: &Fact) -> Result<(), StorageError> {
        let ([kind, account, number], word) = facts::row(event);
        ARCHIVED_EVENTS.put(self.writer(), [id.0, kind, account, number], [&word])
    }

    fn resolved_incidents(
        &self,
        room: AccountId,
        from: Millis,
        before: IncidentPosition,
        limit: usize,
    ) -> Result<Vec<IncidentPosition>, StorageError> {
        if !self.has_archives() {
            return Ok(Vec::new());
        }
        let sql = "SELECT time, message FROM resolved_incidents INDEXED BY incidents_by_time
                   WHERE room = ?1 AND time >= ?2 AND (time, message) < (?3, ?4) ORDER BY time DESC, message DESC LIMIT ?5";
        let rows =
            numbers(&self.conn, sql, [room.0, from.0, before.time.0, before.id.0, limit as u64].map(Num::bound))?;
        Ok(rows.into_iter().map(|[time, id]| IncidentPosition { time: Millis(time), id: MessageId(id) }).collect())
    }
}

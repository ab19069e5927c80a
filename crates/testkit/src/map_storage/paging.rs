//! Keeps in memory the on-call settings, unresolved incidents and job heartbeats.

use std::collections::BTreeMap;

use chat::pager::{
    AlertArrivals, AlertId, Dedup, Duty, Incident, IncidentRecord, JobHeartbeat, JobName, PageRecord, PagingCondition,
    PagingRecordStorage, PagingStorage, RoomPaging, TimerSummary,
};
use chat::{AccountId, Feature, MessageId, Millis, StorageBase as _};

use super::{MapResult, MapStorage};

/// Everything that all rooms store for paging.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Paging {
    rooms: BTreeMap<AccountId, RoomPaging>,
    incidents: BTreeMap<MessageId, Incident>,
    heartbeats: BTreeMap<(AccountId, JobName), JobHeartbeat>,
    records: BTreeMap<MessageId, IncidentRecord>,
    arrivals: BTreeMap<(AccountId, AlertId), AlertArrivals>,
    pages: BTreeMap<(AccountId, u64), PageRecord>,
    duties: BTreeMap<AccountId, Duty>,
    conditions: BTreeMap<AccountId, PagingCondition>,
}

impl Paging {
    pub(super) fn forget_room(&mut self, room: AccountId) {
        self.rooms.remove(&room);
        self.duties.remove(&room);
        self.conditions.remove(&room);
        self.arrivals.retain(|_, arrivals| arrivals.room != room);
        self.pages.retain(|_, record| record.room != room);
        self.records.retain(|_, record| record.room != room);
        self.incidents.retain(|_, incident| incident.room != room);
        self.heartbeats.retain(|_, heartbeat| heartbeat.room != room);
    }

    fn incidents_of(&self, room: AccountId) -> impl Iterator<Item = &Incident> {
        self.incidents.values().filter(move |incident| incident.room == room)
    }

    fn records_of(&self, room: AccountId) -> impl DoubleEndedIterator<Item = &IncidentRecord> {
        self.records.values().filter(move |record| record.room == room)
    }

    fn heartbeats_of(&self, room: AccountId) -> impl Iterator<Item = &JobHeartbeat> {
        self.heartbeats.values().filter(move |heartbeat| heartbeat.room == room)
    }
}

impl PagingStorage for MapStorage {
    fn room_paging(&self, room: AccountId) -> MapResult<Option<RoomPaging>> {
        Ok(self.paging.rooms.get(&room).cloned())
    }

    fn set_room_paging(&mut self, room: AccountId, paging: &RoomPaging) -> MapResult<()> {
        self.paging.rooms.insert(room, paging.clone());
        Ok(())
    }

    fn paging_rooms(&self, after: AccountId, limit: usize) -> MapResult<Vec<AccountId>> {
        Ok(self.paging.rooms.keys().copied().filter(|room| *room > after).take(limit).collect())
    }

    fn incident(&self, id: MessageId) -> MapResult<Option<Incident>> {
        Ok(self.paging.incidents.get(&id).cloned())
    }

    fn incident_with_dedup(&self, room: AccountId, sender: AccountId, dedup: &Dedup) -> MapResult<Option<Incident>> {
        let matches = |incident: &&Incident| incident.sender == sender && incident.dedup.as_ref() == Some(dedup);
        Ok(self.paging.incidents_of(room).find(matches).cloned())
    }

    fn incident_ids(&self, room: AccountId, after: MessageId, limit: usize) -> MapResult<Vec<MessageId>> {
        Ok(self.paging.incidents_of(room).map(|incident| incident.id).filter(|id| *id > after).take(limit).collect())
    }

    fn incidents(&self, room: AccountId) -> MapResult<Vec<Incident>> {
        Ok(self.paging.incidents_of(room).cloned().collect())
    }

    fn triggered_incidents(&self, room: AccountId, limit: usize) -> MapResult<Vec<Incident>> {
        Ok(self
            .paging
            .incidents_of(room)
            .filter(|incident| incident.acknowledged_by.is_none())
            .take(limit)
            .cloned()
            .collect())
    }

    fn most_paged_incident(&self, room: AccountId) -> MapResult<Option<Incident>> {
        let triggered = self.paging.incidents_of(room).filter(|incident| incident.can_be_held());
        Ok(triggered.min_by_key(|incident| std::cmp::Reverse(incident.steps)).cloned())
    }

    fn incidents_count(&self, room: AccountId) -> MapResult<u64> {
        Ok(self.paging.incidents_of(room).count() as u64)
    }

    fn due_incidents(&self, room: AccountId, now: Millis) -> MapResult<Vec<Incident>> {
        let is_due = |incident: &&Incident| incident.timer.is_some_and(|timer| timer.due() <= now);
        Ok(self.paging.incidents_of(room).filter(is_due).cloned().collect())
    }

    fn pending_incident_timers(&self, room: AccountId, now: Millis) -> MapResult<TimerSummary> {
        let pending =
            || self.paging.incidents_of(room).filter_map(|incident| incident.timer).filter(|timer| timer.due() > now);
        Ok(TimerSummary {
            next_due: pending().map(|timer| timer.due()).min(),
            latest_start: pending().map(|timer| timer.since).max(),
        })
    }

    fn set_incident(&mut self, incident: &Incident) -> MapResult<()> {
        self.paging.incidents.insert(incident.id, incident.clone());
        Ok(())
    }

    fn remove_incident(&mut self, id: MessageId) -> MapResult<()> {
        self.paging.incidents.remove(&id);
        Ok(())
    }

    fn job_heartbeat(&self, room: AccountId, name: &JobName) -> MapResult<Option<JobHeartbeat>> {
        Ok(self.paging.heartbeats.get(&(room, name.clone())).cloned())
    }

    fn job_heartbeats(&self, room: AccountId) -> MapResult<Vec<JobHeartbeat>> {
        Ok(self.paging.heartbeats_of(room).cloned().collect())
    }

    fn job_heartbeats_count(&self, room: AccountId) -> MapResult<u64> {
        Ok(self.paging.heartbeats_of(room).count() as u64)
    }

    fn set_job_heartbeat(&mut self, heartbeat: &JobHeartbeat) -> MapResult<()> {
        self.paging.heartbeats.insert((heartbeat.room, heartbeat.name.clone()), heartbeat.clone());
        Ok(())
    }

    fn remove_job_heartbeat(&mut self, room: AccountId, name: &JobName) -> MapResult<()> {
        self.paging.heartbeats.remove(&(room, name.clone()));
        Ok(())
    }
}

impl PagingRecordStorage for MapStorage {
    fn incident_record(&self, id: MessageId) -> MapResult<Option<IncidentRecord>> {
        Ok(self.paging.records.get(&id).cloned())
    }

    fn latest_incident_record(&self, room: AccountId, alert: AlertId) -> MapResult<Option<IncidentRecord>> {
        Ok(self.paging.records_of(room).rfind(|record| record.alert == Some(alert)).cloned())
    }

    fn incident_with_failed_round(&self, room: AccountId) -> MapResult<Option<MessageId>> {
        Ok(self.paging.records_of(room).find(|record| record.has_failed_round).map(|record| record.id))
    }

    fn failed_incidents(&self, room: AccountId, limit: usize) -> MapResult<Vec<IncidentRecord>> {
        let failed = self.paging.records_of(room).filter(|record| record.failures > 0 && record.resolved.is_none());
        Ok(failed.filter(|_| self.has_feature(Feature::PageRetries)).take(limit).cloned().collect())
    }

    fn set_incident_record(&mut self, record: &IncidentRecord) -> MapResult<()> {
        self.paging.records.insert(record.id, record.clone());
        Ok(())
    }

    fn trim_incident_records(&mut self, room: AccountId, keep: usize) -> MapResult<()> {
        let mut resolved: Vec<_> =
            self.paging.records_of(room).filter_map(|record| Some((record.resolved?, record.id))).collect();
        resolved.sort_unstable();
        for (_, id) in resolved.iter().rev().skip(keep) {
            self.paging.records.remove(id);
        }
        Ok(())
    }

    fn alert_arrivals(&self, room: AccountId, alert: AlertId) -> MapResult<Option<AlertArrivals>> {
        Ok(self.paging.arrivals.get(&(room, alert)).cloned())
    }

    fn set_alert_arrivals(&mut self, arrivals: &AlertArrivals) -> MapResult<()> {
        self.paging.arrivals.insert((arrivals.room, arrivals.alert), arrivals.clone());
        Ok(())
    }

    fn trim_alert_arrivals(&mut self, room: AccountId, keep: usize) -> MapResult<()> {
        let of_room = self.paging.arrivals.values().filter(|one| one.room == room);
        let by_version: BTreeMap<u64, AlertId> = of_room.map(|one| (one.version, one.alert)).collect();
        for alert in by_version.into_values().rev().skip(keep) {
            self.paging.arrivals.remove(&(room, alert));
        }
        Ok(())
    }

    fn page_record(&self, room: AccountId, digest: u64) -> MapResult<Option<PageRecord>> {
        Ok(self.paging.pages.get(&(room, digest)).cloned())
    }

    fn set_page_record(&mut self, record: &PageRecord) -> MapResult<()> {
        self.paging.pages.insert((record.room, record.digest), record.clone());
        Ok(())
    }

    fn trim_page_records(&mut self, room: AccountId, now: Millis, keep: usize) -> MapResult<()> {
        let mut of_room = Vec::from_iter(
            self.paging.pages.values().filter(|one| one.room == room).map(|one| (one.expires, one.digest)),
        );
        of_room.sort_unstable();
        for (newer, (expires, digest)) in of_room.into_iter().rev().enumerate() {
            if newer >= keep || expires <= now {
                self.paging.pages.remove(&(room, digest));
            }
        }
        Ok(())
    }

    fn held_rooms(&self, limit: usize) -> MapResult<Vec<AccountId>> {
        Ok(self
            .paging
            .duties
            .iter()
            .filter(|(_, duty)| duty.hold.is_some())
            .map(|(room, _)| *room)
            .take(limit)
            .collect())
    }

    fn duty(&self, room: AccountId) -> MapResult<Duty> {
        Ok(self.paging.duties.get(&room).cloned().unwrap_or_default())
    }

    fn set_duty(&mut self, room: AccountId, duty: &Duty) -> MapResult<()> {
        self.paging.duties.insert(room, duty.clone());
        Ok(())
    }

    fn paging_condition(&self, room: AccountId) -> MapResult<PagingCondition> {
        Ok(self.paging.conditions.get(&room).cloned().unwrap_or_default())
    }

    fn set_paging_condition(&mut self, room: AccountId, condition: &PagingCondition) -> MapResult<()> {
        self.paging.conditions.insert(room, condition.clone());
        Ok(())
    }
}

//! Recognises the copies of a monitor's notification by their fingerprints.

use super::arrival_order::Timing;
use super::{alert_groups, arrival_order};
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::features::Feature;
use crate::grammar::Millis;
use crate::limits::SEEN_NOTIFICATIONS_MAX;
use crate::pager::arguments::IncidentSelector;
use crate::pager::incidents::records;
use crate::pager::intake::monitors::{MonitorDetails, MonitorRequest};
use crate::pager::request::PagingRequest;
use crate::storage::Storage;
use crate::types::pager::{Dedup, IncidentRecord};
use crate::types::{AccountId, Principal};

/// For how long a repeated notification counts as a copy, and not as a reminder.
const COPY_MILLIS: u64 = 60 * 60 * 1_000;
/// For how long copies are still ignored after a person has resolved the incident.
const RESOLVED_COPY_MILLIS: u64 = 2 * 60 * 1_000;

impl MonitorRequest {
    pub(in crate::pager) fn apply_before_format_18<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
        room: AccountId,
    ) -> OrRefused<Outcome, S> {
        let hook = self.details.is_hook.then_some(self.details.fingerprint.unwrap_or_default());
        let timing = Timing { arrival: self.details.arrival, monitor_time: self.details.time, hook };
        arrival_order::apply(storage, me, entry, &self.request, timing, |storage, entry| {
            self.perform(storage, me, entry, room)
        })
    }

    fn perform<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
        room: AccountId,
    ) -> OrRefused<Outcome, S> {
        let outcome = match (&*self.request, self.details.fingerprint) {
            (PagingRequest::Trigger { dedup: Some(dedup), .. }, Some(fingerprint)) => {
                self.trigger(storage, me, entry, (room, dedup), fingerprint)?
            }
            (PagingRequest::Resolve(IncidentSelector::Dedup(_, dedup)), Some(fingerprint)) if !self.details.is_hook => {
                self.resolve(storage, me, entry, (room, dedup), fingerprint)?
            }
            _ => self.apply_with_details(storage, me, entry, room)?,
        };
        self.details.set_timeout(storage, entry, room, &self.request)?;
        Ok(outcome)
    }

    /// Applies the inner request, and gives the severity and the alerts to the incident that it has opened or repeated.
    fn apply_with_details<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
        room: AccountId,
    ) -> OrRefused<Outcome, S> {
        let outcome = self.request.perform(storage, me, entry)?;
        let MonitorDetails { severity, alerts, time, .. } = &self.details;
        if severity.is_none() && alerts.is_none() {
            return Ok(outcome);
        }
        let incident = match (&outcome, &*self.request) {
            (Outcome::Triggered { id, .. }, _) => Some(*id),
            (_, PagingRequest::Heartbeat { name, .. }) => {
                storage.job_heartbeat(room, name)?.and_then(|job| job.incident)
            }
            _ => None,
        };
        let incident = incident.map_or(Ok(None), |id| storage.incident(id))?;
        let Some((incident, room)) = incident.zip(storage.room(room)?) else { return Ok(outcome) };
        if self.details.is_outranked(storage, entry, &incident)? {
            return Ok(outcome);
        }
        if let Some(severity) = severity {
            entry.set_severity(storage, &room.name, &me.name, incident.id, Some(severity))?;
        }
        if let Some(alerts) = alerts.as_ref().filter(|_| storage.has_feature(Feature::Alerts)) {
            alert_groups::receive(storage, entry, &room, incident, alerts, *time)?;
        }
        Ok(outcome)
    }

    /// Applies a firing notification, unless it is a copy. That gets the reply of the original.
    fn trigger<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
        (room, dedup): (AccountId, &Dedup),
        fingerprint: u64,
    ) -> OrRefused<Outcome, S> {
        let age = |time: Millis| entry.time.0.abs_diff(time.0);
        if let Some(record) = latest_record(storage, room, me, dedup)?
            && record.resolved.is_none_or(|time| age(time) < RESOLVED_COPY_MILLIS)
            && let Some(&(_, time, result)) =
                record.seen.triggers.iter().find(|(seen, time, _)| *seen == fingerprint && age(*time) < COPY_MILLIS)
        {
            return Ok(Outcome::Triggered { id: record.id, result, time });
        }
        let outcome = self.apply_with_details(storage, me, entry, room)?;
        if let Outcome::Triggered { result, time, .. } = outcome
            && let Some(incident) = storage.incident_with_dedup(room, me.id, dedup)?
        {
            records::update(storage, &incident, |record| {
                remember(&mut record.seen.triggers, (fingerprint, time, result));
                record.seen.newest = record.seen.newest.max(self.details.time.unwrap_or_default());
            })?;
        }
        Ok(outcome)
    }

    /// Applies a resolve, unless it is a repeat or belongs to an earlier outage.
    fn resolve<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
        (room, dedup): (AccountId, &Dedup),
        fingerprint: u64,
    ) -> OrRefused<Outcome, S> {
        if let Some(mut record) = latest_record(storage, room, me, dedup)? {
            let ended = self.details.time;
            // A monitor that sends no times resolves every outage with the same notification.
            let is_repeat = record.seen.resolves.iter().any(|(seen, time)| {
                *seen == fingerprint && (ended.is_some() || entry.time.0.abs_diff(time.0) < COPY_MILLIS)
            });
            let is_outdated = is_repeat || ended.is_some_and(|ended| ended < record.seen.newest);
            if !is_outdated {
                remember(&mut record.seen.resolves, (fingerprint, entry.time));
                record.seen.newest = record.seen.newest.max(ended.unwrap_or_default());
                storage.set_incident_record(&record)?;
            } else if record.resolved.is_none() {
                return Ok(Outcome::Counted(0));
            }
        }
        self.request.perform(storage, me, entry)
    }
}

fn latest_record<S: Storage>(
    storage: &S,
    room: AccountId,
    me: &Principal,
    dedup: &Dedup,
) -> Result<Option<IncidentRecord>, S::Error> {
    match storage.incident_with_dedup(room, me.id, dedup)? {
        Some(incident) => records::of(storage, &incident).map(Some),
        None => storage.latest_incident_record(room, records::alert_id(me.id, dedup.as_str())),
    }
}

fn remember<T>(seen: &mut Vec<T>, notification: T) {
    if seen.len() >= SEEN_NOTIFICATIONS_MAX {
        seen.remove(0);
    }
    seen.push(notification);
}

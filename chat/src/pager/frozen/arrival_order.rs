//! Keeps a *late* request, which has waited through a stall, from undoing what its sender has said since.
//!
//! | late request | effect |
//! |---|---|
//! | a trigger that a newer trigger or resolve has overtaken | none, if an incident has covered that time |
//! | | otherwise an incident that ends with its first page, or at once if the resolve was late too |
//! | any other trigger, also one whose order is in doubt | the usual one |
//! | a resolve or an acknowledgement that certainly follows the last trigger | the usual one |
//! | any other | none |
//!
//! A request that is not late always has its usual effect, so a wrong clock alone changes nothing. The notifications of a hook are first
//! placed by [`super::hook_order`].

use super::hook_order::Order;
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::core::rights::{Deed, room_for};
use crate::features::Feature;
use crate::grammar::Millis;
use crate::limits::ORDERED_ALERTS_MAX;
use crate::pager::arguments::{AlertText, IncidentSelector, JobAction};
use crate::pager::incidents::records::{alert_id, hash_text};
use crate::pager::request::PagingRequest;
use crate::storage::Storage;
use crate::types::pager::arrival::{PRECISION_MILLIS, as_of_entry, is_in_future};
use crate::types::pager::{
    AlertArrivals, AlertId, Arrival, Dedup, Incident, IncidentRecord, JobName, ResolveCopy, TriggerResult,
};
use crate::types::{MessageId, Principal, Room};

/// What the web port knows about the time of a request.
#[derive(Clone, Copy, Default)]
pub(crate) struct Timing {
    pub arrival: Option<Arrival>,
    /// When the alert began or ended, by the monitor's clock.
    pub monitor_time: Option<Millis>,
    /// The fingerprint of the notification, if it comes from a hook.
    pub hook: Option<u64>,
}

#[derive(Clone, Copy)]
enum Subject<'a> {
    Key(&'a Dedup),
    Job(&'a JobName),
}

#[derive(Clone, Copy)]
enum Kind<'a> {
    Trigger(&'a AlertText),
    Resolve,
    Acknowledge,
}

/// One request about an alert, with what was known before it.
struct Statement<'a> {
    me: &'a Principal,
    room: Room,
    subject: Subject<'a>,
    arrival: Arrival,
    monitor_time: Option<Millis>,
    known: AlertArrivals,
}

/// Calls `perform`, which carries out `request`, unless the request is outdated.
pub(crate) fn apply<S: Storage>(
    storage: &mut S,
    me: &Principal,
    entry: &mut ApplyContext<'_>,
    request: &PagingRequest,
    timing: Timing,
    perform: impl FnOnce(&mut S, &mut ApplyContext<'_>) -> OrRefused<Outcome, S>,
) -> OrRefused<Outcome, S> {
    let (room, subject, kind) = match request {
        _ if !storage.has_feature(Feature::ArrivalOrder) => return perform(storage, entry),
        PagingRequest::Trigger { room, dedup: Some(dedup), alert, .. } => {
            (room, Subject::Key(dedup), Kind::Trigger(alert))
        }
        PagingRequest::Resolve(IncidentSelector::Dedup(room, dedup)) => (room, Subject::Key(dedup), Kind::Resolve),
        PagingRequest::Acknowledge { which: IncidentSelector::Dedup(room, dedup), .. } => {
            (room, Subject::Key(dedup), Kind::Acknowledge)
        }
        PagingRequest::Heartbeat { room, name, action: JobAction::Fail(alert) } => {
            (room, Subject::Job(name), Kind::Trigger(alert))
        }
        PagingRequest::Heartbeat { room, name, .. } => (room, Subject::Job(name), Kind::Resolve),
        _ => return perform(storage, entry),
    };
    let room = room_for(storage, me.id, Deed::Page, room)?;
    let alert = subject.alert_id(me, &room);
    let known = storage.alert_arrivals(room.id, alert)?.unwrap_or_else(|| AlertArrivals::new(room.id, alert));
    let arrival = as_of_entry(timing.arrival, entry.time);
    let mut statement = Statement { me, room, subject, arrival, monitor_time: timing.monitor_time, known };
    let outcome = match kind {
        Kind::Trigger(alert) if timing.hook.is_some() => statement.trigger_by_hook(storage, entry, alert, perform)?,
        Kind::Resolve if let Some(fingerprint) = timing.hook => {
            statement.resolve_by_hook(storage, entry, fingerprint, perform)?
        }
        Kind::Trigger(alert) => statement.trigger(storage, entry, alert, perform)?,
        Kind::Resolve => statement.resolve(storage, entry, perform)?,
        Kind::Acknowledge if arrival.is_late && !statement.follows_last_trigger() => return Ok(Outcome::Counted(0)),
        Kind::Acknowledge => return perform(storage, entry),
    };
    let known = statement.known;
    storage.set_alert_arrivals(&AlertArrivals { version: entry.index, ..known })?;
    if known.version == 0 {
        storage.trim_alert_arrivals(known.room, ORDERED_ALERTS_MAX)?;
    }
    Ok(outcome)
}

impl Subject<'_> {
    fn alert_id(self, me: &Principal, room: &Room) -> AlertId {
        match self {
            Self::Key(dedup) => alert_id(me.id, dedup.as_str()),
            Self::Job(name) => alert_id(room.id, name.as_str()),
        }
    }
}

impl Statement<'_> {
    fn trigger_by_hook<S: Storage>(
        &mut self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        alert: &AlertText,
        perform: impl FnOnce(&mut S, &mut ApplyContext<'_>) -> OrRefused<Outcome, S>,
    ) -> OrRefused<Outcome, S> {
        let is_open = self.incident(storage)?.is_some();
        let mut order = self.known.hook.order_of_trigger(self.monitor_time, is_open, entry.time);
        if order == Order::Outdated {
            match storage.latest_incident_record(self.room.id, self.known.alert)? {
                Some(record) => return Ok(self.without_effect(storage, Some(record.id), entry.time)?),
                // The reply must name an incident.
                None if is_open => order = Order::Unknown,
                None => order = Order::Missed,
            }
        }
        self.arrival.is_late &= order == Order::Unknown;
        let outcome = self.trigger(storage, entry, alert, perform)?;
        let incident = self.incident(storage)?;
        if incident.is_some() || order != Order::Unknown {
            self.known.hook.record_trigger(self.monitor_time, order);
        }
        if let Some(incident) = incident.filter(|_| order == Order::Missed) {
            self.known.is_firing = false;
            entry.resolve_incident(storage, &self.room, &incident, self.me.id)?;
        }
        Ok(outcome)
    }

    fn resolve_by_hook<S: Storage>(
        &mut self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        fingerprint: u64,
        perform: impl FnOnce(&mut S, &mut ApplyContext<'_>) -> OrRefused<Outcome, S>,
    ) -> OrRefused<Outcome, S> {
        let is_open = self.incident(storage)?.is_some();
        let order = self.known.hook.record_resolve(self.monitor_time, is_open, entry.time);
        let delivery = ResolveCopy { fingerprint, receiver: self.arrival.receiver, logged: entry.time };
        let is_copy = self.known.hook.count_delivery(delivery);
        // A host that lags behind the others has opened this incident with its own copy of the trigger.
        let is_own = self.known.trigger.is_some_and(|trigger| trigger.has_same_receiver(self.arrival));
        if order == Order::Outdated || order == Order::Unknown && is_copy && !is_own {
            return Ok(Outcome::Counted(0));
        }
        self.arrival.is_late &= order != Order::Newest;
        self.resolve(storage, entry, perform)
    }

    fn trigger<S: Storage>(
        &mut self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        alert: &AlertText,
        perform: impl FnOnce(&mut S, &mut ApplyContext<'_>) -> OrRefused<Outcome, S>,
    ) -> OrRefused<Outcome, S> {
        let text_hash = hash_text(alert.text.as_str());
        let is_copy = self.known.text_hash == text_hash;
        let resolve = self.overtaking_resolve(is_copy, entry.time);
        if self.arrival.is_late
            && let Some(record) = storage.latest_incident_record(self.room.id, self.known.alert)?
            && self.is_covered_by(&record, is_copy, resolve.is_some(), entry.time)
        {
            return Ok(self.without_effect(storage, Some(record.id), entry.time)?);
        }
        let outcome = perform(storage, entry)?;
        let opened = self.incident(storage)?.filter(|incident| incident.id.0 == entry.index);
        let earlier = self.known.trigger.filter(|_| opened.is_none());
        self.known.trigger = Some(earlier.map_or(self.arrival, |earlier| earlier.merge(self.arrival)));
        self.known.text_hash = text_hash;
        self.known.is_firing = resolve.is_none();
        self.known.ends_after_page = None;
        if let Some((incident, resolve)) = opened.zip(resolve) {
            if resolve.is_late || storage.duty(self.room.id)?.hold.is_some() {
                entry.resolve_incident(storage, &self.room, &incident, self.me.id)?;
            } else {
                self.known.ends_after_page = Some(incident.id);
            }
        }
        Ok(outcome)
    }

    /// Returns the resolve that the sender has sent after this trigger, if there is one.
    fn overtaking_resolve(&self, is_copy: bool, now: Millis) -> Option<Arrival> {
        let resolve =
            self.known.resolve.filter(|resolve| self.arrival.is_late && !is_in_future(resolve.earliest, now))?;
        let arrival = match self.monitor_time.zip(self.known.ended) {
            Some((began, ended)) if began > ended => return None,
            // The monitor's own times remove any doubt.
            Some(_) if is_copy => Arrival { latest: self.arrival.earliest, ..self.arrival },
            _ => self.arrival,
        };
        // No alert fires again, unchanged, within a few milliseconds of its resolve.
        arrival.precedes(resolve, if is_copy { -PRECISION_MILLIS } else { PRECISION_MILLIS }).then_some(resolve)
    }

    /// Returns whether the alert's newest incident has made this late trigger needless.
    fn is_covered_by(&self, record: &IncidentRecord, is_copy: bool, is_overtaken: bool, now: Millis) -> bool {
        let Some(resolved) = record.resolved else {
            let is_newer =
                |other: Arrival| self.arrival.precedes(other, PRECISION_MILLIS) && !is_in_future(other.earliest, now);
            return is_overtaken || self.known.trigger.is_some_and(is_newer);
        };
        if is_overtaken {
            return self.arrival.earliest.0 <= resolved.0.saturating_add_signed(PRECISION_MILLIS);
        }
        // A person has resolved the incident while this copy was waiting.
        is_copy && self.known.is_firing && self.arrival.latest < resolved && resolved <= now
    }

    fn resolve<S: Storage>(
        &mut self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        perform: impl FnOnce(&mut S, &mut ApplyContext<'_>) -> OrRefused<Outcome, S>,
    ) -> OrRefused<Outcome, S> {
        if self.arrival.is_late {
            let is_newer =
                |other: Arrival| self.arrival.precedes(other, 0) && !is_in_future(other.earliest, entry.time);
            let is_newest = !self.known.resolve.is_some_and(is_newer);
            let is_outdated = match self.incident(storage)? {
                Some(_) => !self.follows_last_trigger() || self.is_expired_report(storage, entry.time)?,
                None => !is_newest,
            };
            if is_outdated {
                if is_newest {
                    self.record_resolve();
                }
                return Ok(self.without_effect(storage, None, entry.time)?);
            }
        }
        let outcome = perform(storage, entry)?;
        // Otherwise the monitor's own times have shown that it belongs to an earlier outage.
        if self.incident(storage)?.is_none() {
            self.record_resolve();
            self.known.is_firing = false;
            self.backdate_report(storage, entry)?;
        }
        Ok(outcome)
    }

    fn record_resolve(&mut self) {
        self.known.resolve = Some(self.arrival);
        self.known.ended = self.monitor_time;
    }

    /// Returns whether this late request may end or acknowledge the unresolved incident. A sender that has given up takes the request for
    /// lost, and need not take it back. So it then counts only for an incident that has come through the same stall.
    fn follows_last_trigger(&self) -> bool {
        let Some(trigger) = self.known.trigger else {
            // The incident of a missed heartbeat has no trigger.
            return matches!(self.subject, Subject::Job(_)) && !self.arrival.is_abandoned;
        };
        let is_own = self.known.is_firing && trigger.is_late && trigger.has_same_receiver(self.arrival);
        trigger.precedes(self.arrival, PRECISION_MILLIS) && (is_own || !self.arrival.is_abandoned)
    }

    /// Returns whether this is a job's report that has waited for longer than the job may stay silent.
    fn is_expired_report<S: Storage>(&self, storage: &S, now: Millis) -> Result<bool, S::Error> {
        let Subject::Job(name) = self.subject else { return Ok(false) };
        let heartbeat = storage.job_heartbeat(self.room.id, name)?;
        Ok(heartbeat.is_some_and(|heartbeat| self.arrival.latest.0 + heartbeat.timeout.millis() <= now.0))
    }

    /// Counts the timeout of a late report from its arrival, because the job may have died since.
    fn backdate_report<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> Result<(), S::Error> {
        if let Subject::Job(name) = self.subject
            && self.arrival.is_late
            && let Some(mut heartbeat) = storage.job_heartbeat(self.room.id, name)?
        {
            heartbeat.reported = self.arrival.latest.min(entry.time);
            heartbeat.since = heartbeat.reported;
            storage.set_job_heartbeat(&heartbeat)?;
            entry.announce_timer(self.room.id, 0);
        }
        Ok(())
    }

    fn incident<S: Storage>(&self, storage: &S) -> Result<Option<Incident>, S::Error> {
        match self.subject {
            Subject::Key(dedup) => storage.incident_with_dedup(self.room.id, self.me.id, dedup),
            Subject::Job(name) => {
                let id = storage.job_heartbeat(self.room.id, name)?.and_then(|heartbeat| heartbeat.incident);
                id.map_or(Ok(None), |id| storage.incident(id))
            }
        }
    }

    /// Returns the outcome of an outdated request. A trigger names the incident that has covered it.
    fn without_effect<S: Storage>(
        &self,
        storage: &S,
        covered_by: Option<MessageId>,
        time: Millis,
    ) -> Result<Outcome, S::Error> {
        Ok(match (self.subject, covered_by) {
            (Subject::Job(_), _) => Outcome::Counted(storage.job_heartbeats_count(self.room.id)?),
            (Subject::Key(_), Some(id)) => Outcome::Triggered { id, result: TriggerResult::Same, time },
            (Subject::Key(_), None) => Outcome::Counted(0),
        })
    }
}

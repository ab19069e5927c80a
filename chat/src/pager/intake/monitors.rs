//! The requests that the web port makes for monitors. They wrap a `trigger`, `resolve` or `heartbeat` with what the line protocol cannot say.
//!
//! ```text
//! monitor|7301|1798513200000||35|#ops||db1||FIRING HostDown     fingerprint, time, timeout, and the request
//! monitor||||severity=critical|35|#ops||db1||down               a severity, if there is one, precedes the request
//! monitor||||arrival=7.90.1500.1500.1.0|38|#ops|db1             and so does an `Arrival`
//! monitor||||alerts=19:firing=→title=down→|35|#ops||db1||down   and an `AlertList`, after its length
//! monitor|7301|1798513200000||hook|38|#ops|db1                  a hook's time is that of a change of state
//! ```
//!
//! A monitor sends each notification to several replicas, and repeats it. The state recognises the copies, because only the state knows
//! whether the alert was resolved in between. In doubt, a trigger pages again, and a resolve closes nothing.

use std::fmt::{self, Write};

use super::arrival_order::{self, Timing};
use crate::grammar::number;
use crate::limits::{MESSAGE_ID_MAX, SEEN_NOTIFICATIONS_MAX};
use crate::pager::arguments::{IncidentSelector, JobAction};
use crate::pager::fields::{OrEmpty, optional};
use crate::pager::incidents::{alert_groups, records};
use crate::pager::notices;
use crate::pager::request::PagingRequest;
use crate::requests::integrations::access::{PAGING, room_for};
use crate::rules::context::{ApplyContext, OrRefused};
use crate::rules::rule::Rule;
use crate::{
    AccountId, AlertList, Arrival, Dedup, ErrCode, Feature, Incident, IncidentRecord, Millis, Name, OkLine, Outcome,
    Principal, Quota, Refusal, Severity, Storage, TimeSpan, split_field,
};

/// The op of a [`MonitorRequest`].
pub(crate) const MONITOR: &str = "monitor";
/// For how long a repeated notification counts as a copy, and not as a reminder.
const COPY_MILLIS: u64 = 60 * 60 * 1_000;
/// For how long copies are still ignored after a person has resolved the incident.
const RESOLVED_COPY_MILLIS: u64 = 2 * 60 * 1_000;

/// A request of a monitor. Before format 16, only the inner request is logged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MonitorRequest {
    pub(crate) details: MonitorDetails,
    pub(crate) request: Box<PagingRequest>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MonitorDetails {
    /// A number that is equal for all copies of a notification.
    fingerprint: Option<u64>,
    /// When the newest alert began or, in a resolve, ended, by the monitor's clock.
    time: Option<Millis>,
    /// The timeout that a job's failure gives to its heartbeat.
    timeout: Option<TimeSpan>,
    /// Whether [`super::hook_order`] applies. Alertmanager cannot use that, because an alert that fires again can keep its time.
    pub(crate) is_hook: bool,
    severity: Option<Severity>,
    arrival: Option<Arrival>,
    alerts: Option<AlertList>,
}

impl MonitorDetails {
    /// Parses the fields after the op. Returns them with the request that follows.
    pub(crate) fn split(args: &str) -> Option<(Self, &str)> {
        let storable = |digits: &str| number::parse(digits).filter(|number| *number <= MESSAGE_ID_MAX);
        let (fingerprint, args) = split_field(args)?;
        let (time, args) = split_field(args)?;
        let (timeout, request) = split_field(args)?;
        let (is_hook, request) = request.strip_prefix("hook|").map_or((false, request), |rest| (true, rest));
        let (severity, request) = request.strip_prefix("severity=").map_or(Some(("", request)), split_field)?;
        let (arrival, request) = request.strip_prefix("arrival=").map_or(Some(("", request)), split_field)?;
        let (alerts, request) = match request.strip_prefix("alerts=") {
            Some(rest) => {
                let (bytes, rest) = rest.split_once(':')?;
                let (list, rest) = rest.split_at_checked(usize::try_from(number::parse(bytes)?).ok()?)?;
                (Some(AlertList::parse(list)?), rest.strip_prefix('|')?)
            }
            None => (None, request),
        };
        let details = Self {
            fingerprint: optional(fingerprint, storable)?,
            time: optional(time, storable)?.map(Millis),
            timeout: optional(timeout, TimeSpan::parse)?,
            is_hook,
            severity: optional(severity, Severity::parse)?,
            arrival: optional(arrival, Arrival::parse)?,
            alerts,
        };
        Some((details, request))
    }
}

impl MonitorRequest {
    /// Returns the feature that the log needs for this request.
    pub fn feature(&self) -> Feature {
        if self.details.is_hook {
            Feature::HookOrder
        } else if self.details.alerts.is_some() {
            Feature::Alerts
        } else if self.details.arrival.is_some() {
            Feature::ArrivalOrder
        } else {
            Feature::IncidentRecords
        }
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
        // A failure must page even if its timeout is too short, so that is not a reason to refuse it.
        if let PagingRequest::Heartbeat { name, action: JobAction::Fail(_), .. } = &*self.request
            && let Some(timeout) = self.details.timeout.as_ref().filter(|timeout| entry.allows_duration(timeout))
            && let Some(mut heartbeat) = storage.job_heartbeat(room, name)?
        {
            heartbeat.timeout = timeout.clone();
            storage.set_job_heartbeat(&heartbeat)?;
        }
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
        if self.is_outranked(storage, entry, &incident)? {
            return Ok(outcome);
        }
        if let Some(severity) = severity {
            entry.set_severity(storage, &room.name, &me.name, incident.id, severity)?;
        }
        if let Some(alerts) = alerts.as_ref().filter(|_| storage.has_feature(Feature::Alerts)) {
            alert_groups::receive(storage, entry, &room, incident, alerts, *time)?;
        }
        Ok(outcome)
    }

    /// Returns whether this alert has joined an overflow incident that is still paging for a more severe one.
    fn is_outranked<S: Storage>(
        &self,
        storage: &S,
        entry: &ApplyContext<'_>,
        incident: &Incident,
    ) -> Result<bool, S::Error> {
        let rank = |severity: &Option<Severity>| severity.as_ref().map(Severity::rank);
        Ok(storage.has_feature(Feature::Alerts)
            && incident.version != entry.index
            && storage.paging_condition(incident.room)?.overflow == Some(incident.id)
            && rank(&self.details.severity) < rank(&storage.incident_archive(incident.id)?.severity))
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

impl Rule for Box<MonitorRequest> {
    fn read(op: &str, args: &str) -> Option<Self> {
        let (details, request) = MonitorDetails::split((op == MONITOR).then_some(args)?)?;
        let (op, args) = split_field(request)?;
        Some(Box::new(MonitorRequest { details, request: Rule::read(op, args)? }))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        let MonitorDetails { fingerprint, time, timeout, is_hook, severity, arrival, alerts } = &self.details;
        write!(out, "{MONITOR}|{}|{}|{}|", OrEmpty(fingerprint), OrEmpty(&time.map(|time| time.0)), OrEmpty(timeout))?;
        if *is_hook {
            out.write_str("hook|")?;
        }
        if let Some(severity) = severity {
            write!(out, "severity={severity}|")?;
        }
        if let Some(arrival) = arrival {
            write!(out, "arrival={arrival}|")?;
        }
        if let Some(list) = alerts.as_ref().map(ToString::to_string) {
            write!(out, "alerts={}:{list}|", list.len())?;
        }
        self.request.write(out)
    }

    fn check<S: Storage>(&self, storage: &S, quota: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.request.check(storage, quota, me)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let Some(room) = self.request.room().filter(|_| storage.has_feature(Feature::IncidentRecords)) else {
            return self.request.apply(storage, me, entry);
        };
        let room = room_for(storage, me.id, room, PAGING)?.id;
        self.request.check_duration::<S>(entry)?;
        let hook = self.details.is_hook.then_some(self.details.fingerprint.unwrap_or_default());
        let timing = Timing { arrival: self.details.arrival, monitor_time: self.details.time, hook };
        let outcome = arrival_order::apply(storage, me, entry, &self.request, timing, |storage, entry| {
            self.perform(storage, me, entry, room)
        })?;
        notices::register_monitor(storage, room, me.id)?;
        Ok(outcome)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        self.request.refusal(code)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        self.request.answer(outcome)
    }

    fn concerns(&self, name: &Name) -> bool {
        self.request.concerns(name)
    }

    fn rows(&self) -> u32 {
        self.request.rows() + self.details.alerts.as_ref().map_or(0, |list| list.alerts.len() as u32 / 8)
    }
}

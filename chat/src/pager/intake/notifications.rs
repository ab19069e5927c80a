//! Carries out what [rule 1](super::outages) decides about a request.

use super::monitors::{MonitorDetails, MonitorRequest};
use super::outages::{Decision, KeyHistory, Latest, Notification, Novelty, Original, Says, SenderKind, Statement};
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::core::rights::{Deed, room_for};
use crate::features::Feature;
use crate::grammar::Millis;
use crate::limits::ORDERED_ALERTS_MAX;
use crate::pager::arguments::{IncidentSelector, JobAction};
use crate::pager::conversions;
use crate::pager::incidents::records::{alert_id, hash_text};
use crate::pager::incidents::{interruptions, records};
use crate::pager::request::PagingRequest;
use crate::pager::schedule::held::Holding;
use crate::storage::Storage;
use crate::types::pager::arrival::as_of_entry;
use crate::types::pager::{
    AlertId, AlertList, Dedup, Incident, IncidentRecord, JobHeartbeat, JobName, Timer, TriggerResult,
};
use crate::types::{AccountId, MessageId, Principal, Room};

/// For how long a revocable recovery postpones pages. Alertmanager repeats a failed notification more often.
const POSTPONE_MILLIS: u64 = 60_000;

/// A request, with what the web port knows about it.
struct Intake<'a> {
    me: &'a Principal,
    room: Room,
    request: &'a PagingRequest,
    details: &'a MonitorDetails,
    subject: Option<Subject<'a>>,
}

#[derive(Clone, Copy)]
enum Subject<'a> {
    Key(&'a Dedup),
    Job(&'a JobName),
}

/// Applies any request. Only those about a deduplication key or a job can be outdated.
pub(crate) fn apply<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    request: &PagingRequest,
    details: &MonitorDetails,
) -> OrRefused<Outcome, S> {
    let (room, subject) = match request {
        PagingRequest::Trigger { room, dedup, .. } => (room, dedup.as_ref().map(Subject::Key)),
        PagingRequest::Resolve(IncidentSelector::Dedup(room, dedup))
        | PagingRequest::Acknowledge { which: IncidentSelector::Dedup(room, dedup), .. } => {
            (room, Some(Subject::Key(dedup)))
        }
        PagingRequest::Heartbeat { room, name, .. } => (room, Some(Subject::Job(name))),
        _ => return request.perform(storage, me, entry),
    };
    let intake = Intake { me, room: room_for(storage, me.id, Deed::Page, room)?, request, details, subject };
    match subject {
        Some(Subject::Key(dedup)) => intake.apply(storage, entry, alert_id(me.id, dedup.as_str())),
        Some(Subject::Job(name)) => intake.apply(storage, entry, alert_id(intake.room.id, name.as_str())),
        None => intake.fire(storage, entry, Novelty::Ordinary),
    }
}

/// If a recovery would end a firing incident, lets that page no sooner than [`POSTPONE_MILLIS`] after the arrival, and returns `true`.
pub(crate) fn postpone_pages<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    MonitorRequest { details, request }: &MonitorRequest,
) -> OrRefused<bool, S> {
    let PagingRequest::Resolve(IncidentSelector::Dedup(room, dedup)) = &**request else { return Ok(false) };
    let room = room_for(storage, me.id, Deed::Page, room)?;
    let intake = Intake { me, room, request, details, subject: Some(Subject::Key(dedup)) };
    let Some(incident) = intake.open_incident(storage)? else { return Ok(false) };
    let recovery = intake.notification(storage, Some(&incident), entry.time)?;
    let (history, _) = read_history(storage, incident.room, alert_id(me.id, dedup.as_str()))?;
    if !history.is_firing || history.decide(recovery, Latest::Open).0 != Decision::Accept {
        return Ok(false);
    }
    let timer = Timer { since: recovery.statement.arrival.latest.min(entry.time), millis: POSTPONE_MILLIS };
    if incident.timer.is_some_and(|old| old.due() < timer.due()) {
        // The result of a page that is on its way would start the timer of the next step.
        let version = if incident.acknowledged_by.is_some() { incident.version } else { entry.index };
        storage.set_incident(&Incident { timer: Some(timer), version, ..incident })?;
        entry.announce_timer(intake.room.id, 0);
    }
    Ok(true)
}

/// Resolves an incident that has just paged, if it was opened by a [`Decision::PageOnce`].
pub(crate) fn resolve_if_over<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    record: &IncidentRecord,
) -> Result<(), S::Error> {
    if let Some(key) = record.alert
        && read_history(storage, room.id, key)?.0.ends_after_page == Some(record.id)
        && let Some(incident) = storage.incident(record.id)?
    {
        entry.resolve_incident(storage, room, &incident, incident.sender)?;
    }
    Ok(())
}

/// Returns whether a recovery has arrived between `time` and the incident's trigger, so that anything older belongs to another outage.
pub(crate) fn follows_recovery_after<S: Storage>(
    storage: &S,
    incident: &Incident,
    time: Millis,
) -> Result<bool, S::Error> {
    let Some(key) = records::of(storage, incident)?.alert else { return Ok(false) };
    let history = read_history(storage, incident.room, key)?.0;
    Ok(history.is_firing && history.recovery.is_some_and(|recovery| recovery.arrival.earliest > time))
}

/// Returns the history of a key, and whether it has a row.
fn read_history<S: Storage>(storage: &S, room: AccountId, key: AlertId) -> Result<(KeyHistory, bool), S::Error> {
    match storage.row(room, &key)? {
        Some(history) => Ok((history, true)),
        None => Ok((conversions::key_history(storage, room, key)?, false)),
    }
}

impl Intake<'_> {
    fn apply<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>, key: AlertId) -> OrRefused<Outcome, S> {
        let room = self.room.id;
        let open = self.open_incident(storage)?;
        let (id, latest) = match &open {
            Some(incident) => (incident.id, Latest::Open),
            None => match storage.latest_incident_record(room, key)? {
                Some(IncidentRecord { id, resolved: Some(at), .. }) => (id, Latest::Resolved(at)),
                _ => (MessageId(0), Latest::None),
            },
        };
        let mut notification = self.notification(storage, open.as_ref(), entry.time)?;
        let (history, has_row) = read_history(storage, room, key)?;
        if storage.has_feature(Feature::OvertakenTimes) {
            history.correct_overtaken(&mut notification.statement);
        }
        let (decision, mut history) = history.decide(notification, latest);
        let outcome = match decision {
            Decision::Ignore => match self.request {
                PagingRequest::Trigger { .. } => {
                    Outcome::Triggered { id, result: TriggerResult::Same, time: entry.time }
                }
                PagingRequest::Heartbeat { .. } => Outcome::Counted(storage.job_heartbeats_count(room)?),
                _ => Outcome::Counted(0),
            },
            Decision::Fire(novelty) => {
                let outcome = self.fire(storage, entry, novelty)?;
                if let Outcome::Triggered { result, .. } = outcome
                    && self.open_incident(storage)?.is_some()
                {
                    history.remember_reply(&notification, result);
                }
                outcome
            }
            Decision::Copy(novelty, Original { result, time, .. }) => {
                if let Some(incident) = open {
                    let seen = self.details.observation(storage, novelty, true);
                    interruptions::receive(storage, entry, &self.room, &self.me.name, incident, seen)?;
                }
                Outcome::Triggered { id, result, time }
            }
            Decision::Record | Decision::PageOnce => {
                let outcome = self.fire(storage, entry, Novelty::Ordinary)?;
                if let Some(incident) = self.open_incident(storage)? {
                    if decision == Decision::PageOnce && !Holding::read(storage, room)?.concerns(storage, &incident)? {
                        history.ends_after_page = Some(incident.id);
                    } else {
                        entry.resolve_incident(storage, &self.room, &incident, self.me.id)?;
                    }
                }
                outcome
            }
            Decision::Accept => self.accept(storage, entry, &notification)?,
        };
        storage.set_row(room, &key, entry.index, &history)?;
        if !has_row {
            storage.trim_rows::<KeyHistory>(room, ORDERED_ALERTS_MAX)?;
        }
        Ok(outcome)
    }

    fn notification<S: Storage>(
        &self,
        storage: &S,
        open: Option<&Incident>,
        logged: Millis,
    ) -> Result<Notification, S::Error> {
        let details = self.details;
        let (says, text) = match self.request {
            PagingRequest::Trigger { alert, .. } | PagingRequest::Heartbeat { action: JobAction::Fail(alert), .. } => {
                (if details.is_new { Says::Began } else { Says::Firing }, alert.text.as_str())
            }
            PagingRequest::Acknowledge { .. } => (Says::Acknowledged, ""),
            _ => (Says::Recovered, ""),
        };
        let sender = match (self.subject, details.fingerprint) {
            (Some(Subject::Job(_)), _) => SenderKind::Job,
            (_, None) => SenderKind::Plain,
            _ if details.is_hook => SenderKind::Hook,
            _ => SenderKind::Group,
        };
        let arrival = as_of_entry(details.arrival, logged);
        let statement = Statement {
            fingerprint: details.fingerprint.unwrap_or_else(|| hash_text(text)),
            alerts: details.alerts.as_ref().map_or(0, AlertList::hash_of_firing),
            time: details.time,
            arrival,
        };
        let has_expired = arrival.is_late
            && self.heartbeat(storage)?.is_some_and(|job| arrival.latest.0 + job.timeout.millis() <= logged.0);
        let is_worse = match (open, details.observation(storage, Novelty::Ordinary, false).rating) {
            (Some(incident), Some(rating)) if sender == SenderKind::Hook && says != Says::Recovered => {
                !interruptions::read_coverage(storage, self.room.id, incident.id)?.firing.rating.covers(rating)
            }
            _ => false,
        };
        let MonitorDetails { has_own_key, is_numbered, .. } = *details;
        let counts_if_unseen = storage.has_feature(Feature::UnseenTriggers);
        Ok(Notification {
            sender,
            says,
            statement,
            has_own_key,
            has_expired,
            is_numbered,
            is_worse,
            counts_if_unseen,
            logged,
        })
    }

    /// Opens or joins an incident, and gives it the severity and the alerts.
    fn fire<S: Storage>(
        &self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        novelty: Novelty,
    ) -> OrRefused<Outcome, S> {
        let outcome = self.request.perform(storage, self.me, entry)?;
        self.details.set_timeout(storage, entry, self.room.id, self.request)?;
        let seen = self.details.observation(storage, novelty, false);
        let incident = match outcome {
            _ if seen.rating.is_none() && seen.alerts.is_none() => None,
            Outcome::Triggered { id, .. } => storage.incident(id)?,
            _ => self.open_incident(storage)?,
        };
        if let Some(incident) = incident
            && !self.details.is_outranked(storage, entry, &incident)?
        {
            interruptions::receive(storage, entry, &self.room, &self.me.name, incident, seen)?;
        }
        Ok(outcome)
    }

    /// The timeout of a job's late report counts from its arrival, because the job may have died since.
    fn accept<S: Storage>(
        &self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        notification: &Notification,
    ) -> OrRefused<Outcome, S> {
        let outcome = self.request.perform(storage, self.me, entry)?;
        let arrival = notification.statement.arrival;
        if arrival.is_late
            && let Some(heartbeat) = self.heartbeat(storage)?
        {
            let reported = arrival.latest.min(entry.time);
            storage.set_job_heartbeat(&JobHeartbeat { reported, since: reported, ..heartbeat })?;
            entry.announce_timer(self.room.id, 0);
        }
        Ok(outcome)
    }

    fn heartbeat<S: Storage>(&self, storage: &S) -> Result<Option<JobHeartbeat>, S::Error> {
        let Some(Subject::Job(name)) = self.subject else { return Ok(None) };
        storage.job_heartbeat(self.room.id, name)
    }

    fn open_incident<S: Storage>(&self, storage: &S) -> Result<Option<Incident>, S::Error> {
        match self.subject {
            Some(Subject::Key(dedup)) => storage.incident_with_dedup(self.room.id, self.me.id, dedup),
            _ => self.heartbeat(storage)?.and_then(|job| job.incident).map_or(Ok(None), |id| storage.incident(id)),
        }
    }
}

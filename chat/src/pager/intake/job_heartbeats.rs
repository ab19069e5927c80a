//! The rules of job heartbeats: reports, failures and misses.

use super::monitors::MonitorDetails;
use super::outages::Novelty;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::rights::{Deed, PAGING, has_key, room_for};
use crate::features::Feature;
use crate::grammar::{ErrCode, Millis};
use crate::limits::JOB_HEARTBEATS_MAX;
use crate::pager::arguments::{AlertText, JobAction};
use crate::pager::incidents::events::register_room;
use crate::pager::incidents::lifecycle::Origin;
use crate::pager::incidents::{archives, interruptions, lifecycle};
use crate::pager::notices::register_monitor;
use crate::storage::Storage;
use crate::types::pager::{Incident, JobHeartbeat, JobName, TimeSpan, Timer, Urgency};
use crate::types::{Mentions, Name, Principal, Room, Text};

/// The timeout of a heartbeat whose first report names none. It gives a daily job an hour of slack.
const DEFAULT_TIMEOUT: &str = "25h";
/// The longest time in which an overdue job can still report after an outage of the cluster.
const GRACE_MILLIS: u64 = 5 * 60 * 1_000;

/// Returns the room of a `heartbeat` request, and the heartbeat if it exists. Refuses if the room would exceed a limit.
pub(crate) fn check<S: Storage>(
    storage: &S,
    me: &Principal,
    room: &Name,
    name: &JobName,
    action: &JobAction,
) -> OrRefused<(Room, Option<JobHeartbeat>), S> {
    let room = room_for(storage, me.id, Deed::Page, room)?;
    let heartbeat = storage.job_heartbeat(room.id, name)?;
    let creates = heartbeat.is_none() && *action != JobAction::Remove;
    if creates && storage.job_heartbeats_count(room.id)? >= JOB_HEARTBEATS_MAX as u64 {
        return Err(Refused(ErrCode::TooMany));
    }
    let is_down = heartbeat.as_ref().is_some_and(|heartbeat| heartbeat.incident.is_some());
    if matches!(action, JobAction::Fail(_)) && !is_down {
        lifecycle::overflows(storage, &room)?;
    }
    Ok((room, heartbeat))
}

/// Applies a report, a failure, or the removal of a heartbeat.
pub(crate) fn apply<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Name,
    name: &JobName,
    action: &JobAction,
) -> OrRefused<Outcome, S> {
    let (room, known) = check(storage, me, room, name, action)?;
    let room_id = room.id;
    let incident = unresolved_incident(storage, known.as_ref())?;
    let reported_now = |timeout: Option<&TimeSpan>| JobHeartbeat {
        room: room_id,
        name: name.clone(),
        timeout: timeout.cloned().or_else(|| TimeSpan::parse(DEFAULT_TIMEOUT)).expect("the default is valid"),
        reporter: me.id,
        reported: entry.time,
        since: entry.time,
        version: entry.index,
        incident: None,
    };
    if *action != JobAction::Remove {
        register_monitor(storage, room_id, me.id)?;
    }
    match (action, incident) {
        (JobAction::Report(timeout), incident) => {
            let heartbeat = reported_now(timeout.as_ref().or(known.as_ref().map(|known| &known.timeout)));
            if let Some(incident) = incident {
                entry.resolve_incident(storage, &room, &incident, me.id)?;
            }
            if known.is_none() {
                register_room(storage, room_id)?;
            }
            storage.set_job_heartbeat(&heartbeat)?;
            entry.announce_timer(room_id, heartbeat.timeout.millis());
        }
        (JobAction::Fail(alert), Some(incident)) => {
            if let Some(heartbeat) = known {
                record_failure(storage, entry, heartbeat)?;
            }
            lifecycle::repeat(storage, entry, me, room, incident, alert)?;
        }
        (JobAction::Fail(alert), None) => {
            let heartbeat = known.unwrap_or_else(|| reported_now(None));
            if lifecycle::overflows(storage, &room)? {
                storage.set_job_heartbeat(&heartbeat)?;
                entry.announce_timer(room_id, 0);
                lifecycle::overflow(storage, entry, me, room, alert)?;
            } else {
                let heartbeat = open_incident(storage, entry, me, room, heartbeat, alert)?;
                record_failure(storage, entry, heartbeat)?;
            }
        }
        (JobAction::Remove, incident) => {
            if let Some(incident) = incident {
                entry.resolve_incident(storage, &room, &incident, me.id)?;
            }
            storage.remove_job_heartbeat(room_id, name)?;
            if known.is_some() {
                let line =
                    format!("{} has removed the heartbeat {name}, so nobody is paged if that job stops.", me.name);
                entry.tell_room(storage, room_id, line, [])?;
            }
        }
    }
    Ok(Outcome::Counted(storage.job_heartbeats_count(room_id)?))
}

/// A failure shows that the job still runs, so it restarts the timeout.
fn record_failure<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    heartbeat: JobHeartbeat,
) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::OneScale) {
        return Ok(());
    }
    entry.announce_timer(heartbeat.room, 0);
    storage.set_job_heartbeat(&JobHeartbeat { since: entry.time, version: entry.index, ..heartbeat })
}

/// Returns the timeout of a heartbeat, if it runs. It goes on while the job has only warned, because silence is worse than that.
pub(crate) fn timer<S: Storage>(storage: &S, heartbeat: &JobHeartbeat) -> Result<Option<Timer>, S::Error> {
    let is_running = match heartbeat.incident {
        // The failures of earlier formats have not restarted it.
        Some(id) if heartbeat.version >= id.0 && storage.has_feature(Feature::OneScale) => {
            archives::urgency(storage, id)? < Urgency::Unrated
        }
        Some(_) => false,
        None => true,
    };
    Ok(is_running.then(|| Timer { since: heartbeat.since, millis: heartbeat.timeout.millis() }))
}

/// Returns the room's heartbeat whose timeout has been running since the entry `version`.
fn running_since<S: Storage>(
    storage: &S,
    room: &Room,
    name: &JobName,
    version: u64,
) -> Result<Option<JobHeartbeat>, S::Error> {
    let Some(heartbeat) = storage.job_heartbeat(room.id, name)? else { return Ok(None) };
    Ok((heartbeat.version == version && timer(storage, &heartbeat)?.is_some()).then_some(heartbeat))
}

/// Opens or joins the incident of a heartbeat whose timeout, which began with the entry `version`, has passed.
///
/// The limit of unresolved incidents does not apply, because nobody would see the refusal.
pub(crate) fn miss<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: Room,
    name: &JobName,
    version: u64,
) -> OrRefused<(), S> {
    let Some(mut heartbeat) = running_since(storage, &room, name, version)? else { return Ok(()) };
    let sender = match (storage.member(room.id, heartbeat.reporter)?, room.owner) {
        (None, Some(owner)) => storage.member(room.id, owner)?,
        (reporter, _) => reporter,
    };
    let sender = if has_key(storage, heartbeat.reporter, room.id, PAGING)? {
        storage.name_of(heartbeat.reporter)?.map(|name| Principal { name, id: heartbeat.reporter })
    } else {
        sender.map(|member| Principal { name: member.name, id: member.account })
    };
    let sender = match sender {
        Some(sender) => sender,
        None if storage.has_feature(Feature::PagerNotices) => entry.pager(storage)?,
        None => {
            // The room has no members. Someone may have joined when the timeout has passed again.
            heartbeat.since = entry.time;
            heartbeat.version = entry.index;
            entry.announce_timer(room.id, heartbeat.timeout.millis());
            return Ok(storage.set_job_heartbeat(&heartbeat)?);
        }
    };
    let alert =
        AlertText { text: Text::from_stored(&format!("heartbeat {name} missed")), mentions: Mentions::default() };
    match unresolved_incident(storage, Some(&heartbeat))? {
        Some(incident) => _ = lifecycle::repeat(storage, entry, &sender, room.clone(), incident, &alert)?,
        None => heartbeat = open_incident(storage, entry, &sender, room.clone(), heartbeat, &alert)?,
    }
    if storage.has_feature(Feature::OneScale)
        && let Some(incident) = unresolved_incident(storage, Some(&heartbeat))?
    {
        let details = MonitorDetails::default();
        let seen = details.observation(storage, Novelty::Ordinary, false);
        interruptions::receive(storage, entry, &room, &sender.name, incident, seen)?;
    }
    Ok(())
}

/// Postpones the deadline of a heartbeat, unless it was restarted since `version`.
pub(crate) fn grant_grace<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    name: &JobName,
    version: u64,
) -> Result<(), S::Error> {
    let Some(heartbeat) = running_since(storage, room, name, version)? else { return Ok(()) };
    let spent = heartbeat.timeout.millis().saturating_sub(GRACE_MILLIS);
    entry.announce_timer(room.id, 0);
    storage.set_job_heartbeat(&JobHeartbeat {
        since: Millis(entry.time.0.saturating_sub(spent)),
        version: entry.index,
        ..heartbeat
    })
}

fn open_incident<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    sender: &Principal,
    room: Room,
    mut heartbeat: JobHeartbeat,
    alert: &AlertText,
) -> OrRefused<JobHeartbeat, S> {
    let origin = Origin { job: Some(heartbeat.name.clone()), ..Origin::default() };
    heartbeat.incident = Some(lifecycle::open(storage, entry, sender, room, origin, alert)?);
    storage.set_job_heartbeat(&heartbeat)?;
    Ok(heartbeat)
}

fn unresolved_incident<S: Storage>(
    storage: &S,
    heartbeat: Option<&JobHeartbeat>,
) -> Result<Option<Incident>, S::Error> {
    heartbeat.and_then(|heartbeat| heartbeat.incident).map_or(Ok(None), |id| storage.incident(id))
}

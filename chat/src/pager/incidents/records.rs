//! Keeps the [`IncidentRecord`] of each incident, and carries the escalation of a flapping alert from one incident to the next.

use std::fmt::Write as _;

use super::snoozes;
use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::fnv::Fnv1a;
use crate::grammar::Millis;
use crate::limits::{RESOLVED_RECORDS_MAX, ROUND_ACCOUNTS_MAX};
use crate::storage::Storage;
use crate::types::pager::{AlertId, Flapping, Incident, IncidentRecord};
use crate::types::{AccountId, MessageId};

/// An alert escalates across its incidents from this many unanswered ones in a row.
const FLAPPING_INCIDENTS: u64 = 3;
/// An alert that stays resolved for this long starts afresh.
const QUIET_MILLIS: u64 = 60 * 60 * 1_000;

pub(crate) fn alert_id(owner: AccountId, key: &str) -> AlertId {
    AlertId { owner, hash: hash_text(key) }
}

/// Returns a hash below 2^63.
pub(crate) fn hash_text(text: &str) -> u64 {
    let mut hash = Fnv1a::new();
    hash.write_str(text).expect("writing to a digest cannot fail");
    hash.0 >> 1
}

fn new_record(incident: &Incident) -> IncidentRecord {
    let of_key = incident.dedup.as_ref().map(|dedup| alert_id(incident.sender, dedup.as_str()));
    let of_job = incident.job.as_ref().map(|job| alert_id(incident.room, job.as_str()));
    IncidentRecord {
        id: incident.id,
        room: incident.room,
        alert: of_key.or(of_job),
        is_named: incident.only.is_some(),
        flapping: Flapping { unanswered: u64::from(incident.acknowledged_by.is_none()), ..Flapping::default() },
        ..IncidentRecord::default()
    }
}

/// Returns the record of an unresolved incident, or a new one if the incident is older than format 16.
pub(crate) fn of<S: Storage>(storage: &S, incident: &Incident) -> Result<IncidentRecord, S::Error> {
    Ok(storage.incident_record(incident.id)?.unwrap_or_else(|| new_record(incident)))
}

/// Changes the record of an unresolved incident, if the format has records.
pub(crate) fn update<S: Storage>(
    storage: &mut S,
    incident: &Incident,
    change: impl FnOnce(&mut IncidentRecord),
) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::IncidentRecords) {
        return Ok(());
    }
    let stored = storage.incident_record(incident.id)?;
    let mut record = stored.clone().unwrap_or_else(|| new_record(incident));
    change(&mut record);
    if stored.as_ref() == Some(&record) { Ok(()) } else { storage.set_incident_record(&record) }
}

/// Stores the record of a new incident. If its alert is flapping, the incident takes over the round of the previous one.
pub(crate) fn open<S: Storage>(storage: &mut S, incident: &mut Incident, now: Millis) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::IncidentRecords) {
        return Ok(());
    }
    let mut record = new_record(incident);
    let previous = record.alert.map_or(Ok(None), |alert| storage.latest_incident_record(incident.room, alert))?;
    if record.alert.is_some() {
        snoozes::inherit(
            storage,
            previous.as_ref().filter(|_| !record.is_named).map(|previous| previous.id),
            incident,
            now,
        )?;
    }
    if let Some(previous) = previous {
        record.seen.resolves = previous.seen.resolves;
        if previous.resolved.is_some_and(|time| now.0.abs_diff(time.0) < QUIET_MILLIS) {
            record.seen.newest = previous.seen.newest;
            if previous.flapping.unanswered > 0 && !previous.is_named && !record.is_named {
                record.flapping = Flapping { unanswered: previous.flapping.unanswered + 1, ..previous.flapping };
            }
        }
    }
    if record.flapping.escalates() {
        let escalate = storage.room_paging(incident.room)?.unwrap_or_default().escalate;
        incident.round = record.flapping.resume(escalate.millis(), now);
    }
    storage.set_incident_record(&record)
}

/// Records that somebody has reacted to an incident, which ends its flapping.
pub(crate) fn answer<S: Storage>(storage: &mut S, incident: &Incident) -> Result<(), S::Error> {
    update(storage, incident, |record| {
        record.flapping = Flapping::default();
        record.failures = 0;
        record.has_failed_round = false;
    })
}

/// Returns the record of an incident that has resolved itself unanswered, and so counts towards the flapping of its alert.
pub(crate) fn unanswered_flap<S: Storage>(storage: &S, id: MessageId) -> Result<Option<IncidentRecord>, S::Error> {
    let counts =
        |record: &IncidentRecord| record.resolved.is_some() && record.alert.is_some() && record.flapping.unanswered > 0;
    Ok(storage.incident_record(id)?.filter(|record| counts(record) && storage.has_feature(Feature::Answers)))
}

/// Takes a member's answer to an incident that has just resolved itself. Its alert starts afresh, but no later incident is acknowledged.
pub(crate) fn answer_late<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    by: AccountId,
    id: MessageId,
) -> Result<(), S::Error> {
    let Some(record @ IncidentRecord { room, alert: Some(alert), resolved: Some(resolved), .. }) =
        unanswered_flap(storage, id)?
    else {
        return Ok(());
    };
    if entry.time.0.abs_diff(resolved.0) >= QUIET_MILLIS || storage.member(room, by)?.is_none() {
        return Ok(());
    }
    storage.set_incident_record(&IncidentRecord { flapping: Flapping::default(), ..record })?;
    let Some(mut latest) = storage.latest_incident_record(room, alert)? else { return Ok(()) };
    let inherited = std::mem::take(&mut latest.flapping);
    if let Some(incident) = storage.incident(latest.id)? {
        latest.flapping.unanswered = inherited.unanswered.min(1);
        if inherited.escalates() {
            drop_inherited_round(storage, entry, incident)?;
        }
    }
    storage.set_incident_record(&latest)
}

/// Lets an incident page as the first of its alert would, unless it has gone on to a second person by itself, or was escalated.
fn drop_inherited_round<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    mut incident: Incident,
) -> Result<(), S::Error> {
    match (incident.steps, incident.last_paged, incident.timer) {
        _ if incident.is_escalation_pending => return Ok(()),
        (0, None, _) if !incident.round.is_empty() => incident.round.clear(),
        (1, Some(paged), Some(timer)) if timer.millis > 0 => {
            incident.round = vec![paged];
            incident.timer = Some(entry.timer(timer.millis));
        }
        _ => return Ok(()),
    }
    incident.version = entry.index;
    entry.announce_timer(incident.room, 0);
    storage.set_incident(&incident)
}

/// Records that an incident is resolved, and drops the room's oldest records.
pub(super) fn close<S: Storage>(storage: &mut S, incident: &Incident, now: Millis) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::IncidentRecords) {
        return Ok(());
    }
    update(storage, incident, |record| {
        record.resolved = Some(now);
        // An echo is no flap.
        record.flapping.unanswered = record.flapping.unanswered.saturating_sub(incident.is_echo().into());
        record.has_failed_round = false;
        record.flapping.round.clone_from(&incident.round);
    })?;
    storage.trim_incident_records(incident.room, RESOLVED_RECORDS_MAX)
}

/// Adds a paged account to a round. The leader pages an account again only when all have had their turn, so that begins a new round.
pub(super) fn advance_round(round: &mut Vec<AccountId>, account: AccountId) {
    if round.contains(&account) || round.len() >= ROUND_ACCOUNTS_MAX {
        round.clear();
    }
    round.push(account);
}

impl Flapping {
    fn escalates(&self) -> bool {
        self.unanswered >= FLAPPING_INCIDENTS
    }

    /// Returns the round with which the next incident begins. That pages at once: the same account again, or the next one if the turn is
    /// over.
    fn resume(&mut self, escalate_millis: u64, now: Millis) -> Vec<AccountId> {
        let mut round = std::mem::take(&mut self.round);
        if let Some((account, since)) = self.turn {
            round.retain(|other| *other != account);
            if now.0.abs_diff(since.0) >= escalate_millis {
                advance_round(&mut round, account);
                self.turn = None;
            }
        }
        round
    }

    /// Records a page, and returns the time from which the wait for the next step counts.
    pub(crate) fn record_page(&mut self, account: AccountId, is_first_step: bool, now: Millis) -> Millis {
        let continued = self.turn.filter(|(last, _)| is_first_step && *last == account);
        let since = continued.map_or(now, |(_, since)| since.min(now));
        self.turn = Some((account, since));
        if self.escalates() { since } else { now }
    }
}

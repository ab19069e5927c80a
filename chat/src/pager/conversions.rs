//! Derives what today's rules need from what earlier formats have stored. They ask for it wherever they find no row.

use super::arguments::IncidentSelector;
use super::incidents::coverage::{Coverage, Firing, FlapSnooze, Observation, Rating};
use super::incidents::records;
use super::intake::outages::{KeyHistory, Original, Statement};
use crate::features::Feature;
use crate::grammar::Millis;
use crate::storage::Storage;
use crate::types::pager::{AlertId, Arrival, Incident, Severity, Urgency};
use crate::types::{AccountId, MessageId, Principal};

pub(crate) fn key_history<S: Storage>(storage: &S, room: AccountId, key: AlertId) -> Result<KeyHistory, S::Error> {
    let Some(known) = storage.alert_arrivals(room, key)? else { return Ok(KeyHistory::default()) };
    let record = storage.latest_incident_record(room, key)?.unwrap_or_default();
    let statement = |arrival: Arrival, fingerprint, time| Statement { fingerprint, alerts: 0, time, arrival };
    let fingerprint = record.seen.triggers.last().map_or(known.text_hash, |(fingerprint, ..)| *fingerprint);
    let began = known.hook.began.or(Some(record.seen.newest).filter(|time| *time > Millis(0)));
    let copies = known.hook.resolves.iter().filter(|_| known.hook.ended.is_none()).map(|copy| {
        statement(
            Arrival { receiver: copy.receiver, latest: copy.logged, ..Arrival::default() },
            copy.fingerprint,
            None,
        )
    });
    Ok(KeyHistory {
        // A newer incident shows that the key has had a row, which was dropped.
        trigger: known
            .trigger
            .filter(|_| record.id.0 <= known.version)
            .map(|arrival| statement(arrival, fingerprint, began)),
        recovery: known.resolve.map(|arrival| statement(arrival, 0, known.hook.ended.or(known.ended))),
        is_firing: known.is_firing,
        lacks_trigger: known.hook.lacks_trigger,
        uses_several_hosts: false,
        triggers: Vec::new(),
        recoveries: copies.collect(),
        originals: record
            .seen
            .triggers
            .iter()
            .map(|&(fingerprint, time, result)| Original { fingerprint, time, result })
            .collect(),
        ends_after_page: known.ends_after_page,
    })
}

/// Of a group that is too large for its card, only the alerts that it has ever contained are known.
pub(crate) fn coverage<S: Storage>(storage: &S, id: MessageId) -> Result<Coverage, S::Error> {
    let tracking = storage.alert_tracking(id)?;
    let rating = Rating(storage.incident_archive(id)?.severity.as_ref().map_or(0, Severity::rank));
    let mut firing = Firing { alerts: storage.known_alerts(id)?, unlisted: tracking.unlisted, rating };
    firing.alerts.sort_unstable();
    let snoozes = Vec::from_iter(tracking.snooze.map(|snooze| FlapSnooze { snooze, index: 0, firing: firing.clone() }));
    let shown = storage.alerts(tracking.latest.unwrap_or(id))?;
    if shown.unlisted == 0 && !shown.alerts.is_empty() {
        firing.alerts.retain(|known| shown.firing().any(|alert| alert.identity == Some(*known)));
    }
    Ok(Coverage { firing, snoozes, rating, ..Coverage::default() })
}

/// Earlier releases read no severity from some senders. If their unchanged text has one now, nothing has become worse.
pub(crate) fn adopt_severity(coverage: &mut Coverage, incident: &Incident, index: u64, seen: Observation<'_>) {
    let was_unrated = coverage.firing.rating.urgency().is_none_or(|urgency| urgency == Urgency::Unrated);
    if coverage.observed == 0 && was_unrated && incident.last_message.0 != index {
        coverage.firing.rating = seen.rating.unwrap_or(coverage.firing.rating);
    }
}

/// Gives today's ratings to what was stored as unknown, so that the upgrade ends no answer.
pub(crate) fn adopt_ratings<S: Storage>(storage: &S, id: MessageId, coverage: &mut Coverage) -> Result<(), S::Error> {
    let is_group = !coverage.firing.alerts.is_empty();
    let snoozed = coverage.snoozes.iter_mut().map(|one| &mut one.firing.rating);
    for rating in snoozed.chain([&mut coverage.rating, &mut coverage.firing.rating]) {
        if *rating == Rating::default() && storage.has_feature(Feature::OneScale) {
            let unknown = storage.incident_archive(id)?.severity.filter(|word| word.urgency() == Urgency::Unrated);
            *rating = Rating::of(unknown.as_ref().filter(|_| !is_group));
        }
    }
    Ok(())
}

/// Clears the triggers that an incident's record has from before [`Feature::ThreeRules`], so that [`key_history`] does not find them.
pub(crate) fn forget_triggers<S: Storage>(
    storage: &mut S,
    room: AccountId,
    me: &Principal,
    which: &IncidentSelector,
) -> Result<(), S::Error> {
    // The sender says that the alert has ended, so its next notification is not a copy, even if it is identical.
    if let IncidentSelector::Dedup(_, dedup) = which
        && let Some(mut record) = storage.latest_incident_record(room, records::alert_id(me.id, dedup.as_str()))?
        && !record.seen.triggers.is_empty()
    {
        record.seen.triggers.clear();
        storage.set_incident_record(&record)?;
    }
    Ok(())
}

/// Rates a trigger's severity as the state's format does. Before [`Feature::OneScale`], an unknown severity ranks below all others, and
/// a trigger without one says nothing about it.
pub(crate) fn rate<S: Storage>(storage: &S, severity: Option<&Severity>) -> Option<Rating> {
    if storage.has_feature(Feature::OneScale) {
        Some(Rating::of(severity))
    } else {
        severity.map(|severity| Rating(severity.rank()))
    }
}

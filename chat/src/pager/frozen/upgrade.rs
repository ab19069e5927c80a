//! Derives what today's rules need from what earlier formats have stored. They ask for it wherever they find no row.

use crate::{
    AccountId, AlertId, Arrival, Coverage, Firing, FlapSnooze, Incident, KeyHistory, MessageId, Millis, Observation,
    Original, Rating, Severity, Statement, Storage, Urgency,
};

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

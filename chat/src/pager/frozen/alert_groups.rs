//! Stores the alerts of a notification, and keeps a new outage from hiding in an acknowledged group.
//!
//! An alert that its incident has never contained *interrupts* the acknowledgement. That happens at most once in each `escalate`. A further
//! new alert is *pending*: the acknowledgement then expires when that time is over.

use std::collections::BTreeSet;

use crate::core::context::ApplyContext;
use crate::grammar::Millis;
use crate::limits::KNOWN_ALERTS_MAX;
use crate::pager::incidents::records;
use crate::pager::incidents::tracking::store_alerts;
use crate::storage::Storage;
use crate::types::pager::{Alert, AlertIdentity, AlertList, AlertTracking, Incident, IncidentEvent};
use crate::types::{MessageId, Room};

/// Takes the alerts of a trigger that has just opened or repeated an incident. The newest of them `began` then, by the monitor's clock.
pub(crate) fn receive<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    mut incident: Incident,
    list: &AlertList,
    began: Option<Millis>,
) -> Result<(), S::Error> {
    let id = incident.id;
    let mut tracking = storage.alert_tracking(id)?;
    // The overflow incident has no key, and pages for each alert anyway.
    let unknown = if incident.dedup.is_some() { learn_identities(storage, id, list)? } else { Vec::new() };
    let (news, has_grown) = if id.0 == entry.index && tracking.snooze.is_none() {
        (Vec::new(), false)
    } else if id.0 == entry.index || tracking.latest.is_some() {
        let has_grown = !unknown.is_empty() || list.unlisted > tracking.unlisted;
        (unknown, has_grown)
    } else {
        let news = guess_news(storage, entry, &incident, list, began)?;
        let has_grown = !news.is_empty();
        (news, has_grown)
    };
    tracking.unlisted = tracking.unlisted.max(list.unlisted);
    store_alerts(storage, &incident, &mut tracking, list, news)?;
    if has_grown {
        tracking.grown = entry.index;
        interrupt(storage, entry, room, &mut incident, &mut tracking)?;
    }
    storage.set_alert_tracking(id, &tracking)
}

/// Remembers the firing alerts, and returns those that the incident has never contained.
fn learn_identities<S: Storage>(
    storage: &mut S,
    id: MessageId,
    list: &AlertList,
) -> Result<Vec<AlertIdentity>, S::Error> {
    let firing = || list.firing().filter_map(|alert| alert.identity);
    let mut known = storage.known_alerts(id)?;
    let mut seen = BTreeSet::from_iter(known.iter().copied());
    let unknown = Vec::from_iter(firing().filter(|identity| seen.insert(*identity)));
    if !unknown.is_empty() {
        let current = BTreeSet::from_iter(firing());
        known.retain(|identity| !current.contains(identity));
        known.splice(..0, current);
        known.truncate(KNOWN_ALERTS_MAX);
        storage.set_known_alerts(id, &known)?;
    }
    Ok(unknown)
}

/// Finds the new alerts of an incident from before format 17, of which only the texts and the time of the newest alert are known.
fn guess_news<S: Storage>(
    storage: &S,
    entry: &ApplyContext<'_>,
    incident: &Incident,
    list: &AlertList,
    began: Option<Millis>,
) -> Result<Vec<AlertIdentity>, S::Error> {
    let may_have_grown =
        incident.last_message.0 == entry.index || began > Some(records::of(storage, incident)?.seen.newest);
    let first = storage.message_in_mailbox(incident.room, incident.id)?.filter(|_| may_have_grown);
    let Some(first) = first else { return Ok(Vec::new()) };
    let labels = BTreeSet::from_iter(first.text.as_str().split([' ', ',', '(', ')', '\u{2028}']));
    let is_missing = |(name, value): &(String, String)| {
        format!("{name}={value}").split([' ', ',', '(', ')']).any(|word| !word.is_empty() && !labels.contains(word))
    };
    let is_new = |alert: &&Alert| !first.text.as_str().contains(&alert.name) || alert.labels.iter().any(is_missing);
    Ok(list.firing().filter(is_new).filter_map(|alert| alert.identity).collect())
}

/// Makes an incident page for a new alert, now or as soon as it may. The caller stores `tracking`.
fn interrupt<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    incident: &mut Incident,
    tracking: &mut AlertTracking,
) -> Result<(), S::Error> {
    if tracking.snooze.take().is_some_and(|snooze| entry.time < snooze.until) {
        entry.tell_room(
            storage,
            room.id,
            format!("Incident {} has a new alert, so its snooze across flaps has ended.", incident.id),
            [],
        )?;
        if incident.acknowledged_by.is_none() {
            tracking.interrupted = Some(entry.time);
        }
    }
    if incident.acknowledged_by.is_none() && incident.timer.is_some() {
        return Ok(());
    }
    let escalate = storage.room_paging(room.id)?.unwrap_or_default().escalate.millis();
    let wait = tracking.interrupted.map_or(0, |time| escalate.saturating_sub(entry.time.0.abs_diff(time.0)));
    tracking.is_pending = wait > 0 && incident.acknowledged_by.is_some();
    if tracking.is_pending {
        incident.timer = incident.timer.into_iter().chain([entry.timer(wait)]).min_by_key(|timer| timer.due());
        entry.announce_timer(room.id, wait);
        return storage.set_incident(incident);
    }
    tracking.interrupted = Some(entry.time);
    entry.restart_paging(storage, incident)?;
    entry.record_incident_event(storage, room, incident.id, IncidentEvent::Escalated, incident.sender)?;
    entry.announce_timer(room.id, 0);
    Ok(())
}

/// Limits a new acknowledgement to the alerts that had arrived by the entry `seen`. It does not put off a pending alert either.
pub(crate) fn limit_acknowledgement<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    incident: &mut Incident,
    seen: Option<u64>,
) -> Result<(), S::Error> {
    let mut tracking = storage.alert_tracking(incident.id)?;
    if tracking.is_pending || seen.is_some_and(|seen| seen < tracking.grown) {
        interrupt(storage, entry, room, incident, &mut tracking)?;
    } else if std::mem::take(&mut tracking.news).is_empty() {
        return Ok(());
    }
    storage.set_alert_tracking(incident.id, &tracking)
}

//! Snoozes an alert across its flaps.
//!
//! Each new incident inherits the snooze from the previous one with its key. The leader then logs an acknowledgement in place of its page,
//! so every client shows who has silenced it, and until when. That is an entry of its own, so released clients see an ordinary incident and
//! then an ordinary acknowledgement. A snooze that is lost or in doubt pages.

use std::collections::{BTreeMap, BTreeSet};

use super::steps::incident_at;
use super::{alert_groups, records};
use crate::limits::SNOOZE_MILLIS_MAX;
use crate::pager::intake::arrival_order;
use crate::rules::context::ApplyContext;
use crate::{
    AccountId, MessageId, Millis, Principal, Room, Snooze, Step, Storage, TimeSpan, comma_separated, notice_time,
};

/// Starts a snooze for the alerts of these incidents, which may be resolved, or ends it. Returns how many it has changed.
pub(crate) fn set<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    ids: &[MessageId],
    duration: Option<&TimeSpan>,
) -> Result<u64, S::Error> {
    let timer = duration.map(|duration| entry.timer(duration.millis()));
    let snooze = timer.map(|timer| Snooze { by: me.id, until: timer.due() });
    let mut changed = BTreeSet::new();
    let mut announced = BTreeMap::<AccountId, Vec<MessageId>>::new();
    for id in ids {
        let Some((room, latest, recurs)) = latest_incident(storage, me.id, *id)? else { continue };
        let tracking = storage.alert_tracking(latest)?;
        let applies = if snooze.is_some() {
            latest == *id || has_no_other_alerts(storage, latest, *id)?
        } else {
            tracking.snooze.is_some()
        };
        if !applies || !changed.insert(latest) {
            continue;
        }
        if let Some((incident, timer)) = storage.incident(latest)?.zip(timer) {
            entry.acknowledge_incident(storage, &room, incident, me.id, Some(timer), None)?;
            entry.announce_timer(room.id, timer.millis);
        }
        // A pending alert has yet to page.
        if recurs && !tracking.is_pending {
            alert_groups::update(storage, latest, |tracking| tracking.snooze = snooze)?;
            announced.entry(room.id).or_default().push(*id);
        }
    }
    for (room, ids) in announced {
        let subject = format!(
            "{} {}",
            if ids.len() == 1 { "alert of incident" } else { "alerts of incidents" },
            comma_separated(ids.iter())
        );
        let line = match snooze {
            Some(Snooze { until, .. }) => {
                format!("{} snoozed the {subject} across flaps, until {}.", me.name, notice_time(until))
            }
            None => format!("{} ended the snooze across flaps for the {subject}.", me.name),
        };
        let on_call = storage.duty(room)?.on_call.filter(|account| *account != me.id);
        entry.tell_of_change(storage, room, line, on_call)?;
    }
    Ok(changed.len() as u64)
}

/// Returns the room of a member's incident, the newest incident with its key, and whether it has a key.
fn latest_incident<S: Storage>(
    storage: &S,
    member: AccountId,
    id: MessageId,
) -> Result<Option<(Room, MessageId, bool)>, S::Error> {
    let record = match storage.incident(id)? {
        Some(incident) => Some(records::of(storage, &incident)?),
        None => storage.incident_record(id)?.filter(|record| record.alert.is_some()),
    };
    let Some(record) = record else { return Ok(None) };
    let latest = record
        .alert
        .map_or(Ok(None), |alert| storage.latest_incident_record(record.room, alert))?
        .map_or(id, |latest| latest.id.max(id));
    if storage.member(record.room, member)?.is_none() || storage.message_in_mailbox(record.room, latest)?.is_none() {
        return Ok(None);
    }
    Ok(storage.room(record.room)?.map(|room| (room, latest, record.alert.is_some())))
}

fn has_no_other_alerts<S: Storage>(storage: &S, later: MessageId, seen: MessageId) -> Result<bool, S::Error> {
    let seen = BTreeSet::from_iter(storage.known_alerts(seen)?);
    Ok(storage.known_alerts(later)?.iter().all(|identity| seen.contains(identity)))
}

/// Acknowledges the incidents of these steps for the rest of their snoozes. One whose snooze does not hold any more stays due.
pub(crate) fn acknowledge_flaps<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    steps: &[Step],
) -> Result<(), S::Error> {
    for step in steps {
        let Some(incident) = incident_at(storage, room, *step)? else { continue };
        let Some(Snooze { by, until: Millis(until) }) = storage.alert_tracking(incident.id)?.snooze else { continue };
        let left = until.saturating_sub(entry.time.0);
        // More than the maximum is left only if the clocks were set back.
        if (1..=SNOOZE_MILLIS_MAX).contains(&left)
            && storage.member(room.id, by)?.is_some()
            && !storage.is_suspended(by)?
        {
            let record = records::of(storage, &incident)?;
            entry.acknowledge_incident(storage, room, incident, by, Some(entry.timer(left)), None)?;
            arrival_order::resolve_if_over(storage, entry, room, &record)?;
        } else {
            alert_groups::update(storage, incident.id, |tracking| tracking.snooze = None)?;
        }
    }
    entry.announce_timer(room.id, 0);
    Ok(())
}

//! A key has one snooze across flaps, for all alerts that its incident has ever contained.

use std::collections::BTreeSet;

use crate::core::context::ApplyContext;
use crate::grammar::Millis;
use crate::pager::incidents::snoozes::{SnoozeResult, Target};
use crate::pager::incidents::tracking;
use crate::storage::Storage;
use crate::types::MessageId;
use crate::types::pager::{AlertTracking, Snooze};

pub(crate) fn set<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    &Target { ref room, id, latest, recurs }: &Target,
    snooze: Option<Snooze>,
) -> Result<SnoozeResult, S::Error> {
    let tracking = storage.alert_tracking(latest)?;
    let applies = if snooze.is_some() {
        latest == id || has_no_other_alerts(storage, latest, id)?
    } else {
        tracking.snooze.is_some()
    };
    if !applies {
        return Ok(SnoozeResult::Unchanged);
    }
    if let Some((incident, snooze)) = storage.incident(latest)?.zip(snooze) {
        entry.acknowledge_for(storage, room, incident, snooze)?;
    }
    // A pending alert has yet to page.
    if !recurs || tracking.is_pending {
        return Ok(SnoozeResult::Acknowledged);
    }
    tracking::update(storage, latest, |tracking| tracking.snooze = snooze)?;
    Ok(SnoozeResult::Changed)
}

fn has_no_other_alerts<S: Storage>(storage: &S, later: MessageId, seen: MessageId) -> Result<bool, S::Error> {
    let seen = BTreeSet::from_iter(storage.known_alerts(seen)?);
    Ok(storage.known_alerts(later)?.iter().all(|identity| seen.contains(identity)))
}

/// Passes a snooze on to the next incident, with the alerts that it is meant for.
pub(crate) fn inherit<S: Storage>(
    storage: &mut S,
    previous: MessageId,
    id: MessageId,
    now: Millis,
) -> Result<(), S::Error> {
    let AlertTracking { snooze, unlisted, .. } = storage.alert_tracking(previous)?;
    if snooze.is_some_and(|snooze| now < snooze.until) {
        storage.set_alert_tracking(id, &AlertTracking { snooze, unlisted, ..AlertTracking::default() })?;
        storage.set_known_alerts(id, &storage.known_alerts(previous)?)?;
    }
    Ok(())
}

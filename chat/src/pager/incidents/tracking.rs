//! Keeps the [`AlertTracking`] of each incident, and the alerts that its card shows.

use std::cmp::Reverse;

use super::coverage::Rating;
use crate::features::Feature;
use crate::grammar::Millis;
use crate::limits::{STORED_ALERTS_BYTES_MAX, STORED_ALERTS_MAX};
use crate::pager::conversions;
use crate::storage::Storage;
use crate::types::MessageId;
use crate::types::pager::{Alert, AlertIdentity, AlertList, AlertTracking, Incident};

/// The number of new alerts that are marked as such.
const NEWS_MAX: usize = STORED_ALERTS_MAX - 1;

/// Changes the tracking of an incident, if the format has any.
pub(crate) fn update<S: Storage>(
    storage: &mut S,
    id: MessageId,
    change: impl FnOnce(&mut AlertTracking),
) -> Result<(), S::Error> {
    let before = storage.alert_tracking(id)?;
    let mut after = before.clone();
    change(&mut after);
    if after != before && storage.has_feature(Feature::Alerts) {
        storage.set_alert_tracking(id, &after)
    } else {
        Ok(())
    }
}

impl AlertTracking {
    pub(crate) fn is_new(&self, alert: &Alert) -> bool {
        alert.identity.is_some_and(|identity| self.news.contains(&identity))
    }
}

/// Stores the alerts of an incident's latest notification, and marks the `news` among them. The caller stores `tracking`.
pub(crate) fn store_alerts<S: Storage>(
    storage: &mut S,
    incident: &Incident,
    tracking: &mut AlertTracking,
    list: &AlertList,
    news: Vec<AlertIdentity>,
) -> Result<(), S::Error> {
    tracking.news.splice(..0, news);
    tracking.news.truncate(NEWS_MAX);

    // A late copy of an earlier notification must not take the new alert out of the page that it has caused.
    let awaits_page = tracking.is_pending || incident.acknowledged_by.is_none() && incident.steps == 0;
    if !awaits_page || tracking.news.is_empty() || list.alerts.iter().any(|alert| tracking.is_new(alert)) {
        if let Some(earlier) = tracking.latest.replace(incident.last_message).filter(|earlier| *earlier != incident.id)
        {
            storage.set_alerts(earlier, &AlertList::default())?;
        }
        storage.set_alerts(incident.last_message, &select_stored(storage, list, tracking))?;
    }
    Ok(())
}

/// Chooses the alerts to keep: the most severe one, the new ones, and then the others by severity.
fn select_stored<S: Storage>(storage: &S, list: &AlertList, tracking: &AlertTracking) -> AlertList {
    let mut sorted = Vec::from_iter(list.alerts.iter().filter(|alert| !alert.title.is_empty()));
    let urgency = |alert: &Alert| conversions::rate(storage, alert.severity.as_ref()).and_then(Rating::urgency);
    sorted.sort_by_cached_key(|alert| (alert.is_resolved, Reverse(urgency(alert))));
    if let [_, others @ ..] = &mut sorted[..] {
        others.sort_by_key(|alert| !tracking.is_new(alert));
    }
    let mut stored = AlertList::default();
    let mut bytes = 0;
    for alert in sorted.into_iter().take(STORED_ALERTS_MAX).cloned() {
        let alert = if bytes > STORED_ALERTS_BYTES_MAX { alert.without_details() } else { alert };
        bytes += alert.to_string().len();
        stored.alerts.push(alert);
    }
    stored.unlisted = list.firing_count() - stored.firing_count();
    stored
}

/// Records that an incident pages again, so that it is not snoozed, and no alert is pending.
pub(crate) fn end_silence<S: Storage>(storage: &mut S, id: MessageId, now: Millis) -> Result<(), S::Error> {
    update(storage, id, |tracking| {
        tracking.snooze = None;
        if std::mem::take(&mut tracking.is_pending) {
            tracking.interrupted = Some(now);
        }
    })
}

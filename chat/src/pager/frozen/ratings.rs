//! Before format 19, an unknown severity ranks below all others, and a trigger without one says nothing about it. A handoff names
//! the oldest incidents.

use crate::pager::incidents::cards;
use crate::{AccountId, Coverage, Feature, Incident, MessageId, Rating, Severity, Storage, Urgency};

/// Rates a trigger's severity as the state's format does.
pub(crate) fn rate<S: Storage>(storage: &S, severity: Option<&Severity>) -> Option<Rating> {
    if storage.has_feature(Feature::OneScale) {
        Some(Rating::of(severity))
    } else {
        severity.map(|severity| Rating(severity.rank()))
    }
}

/// Gives today's ratings to what was stored as unknown, so that the upgrade ends no answer.
pub(crate) fn adopt<S: Storage>(storage: &S, id: MessageId, coverage: &mut Coverage) -> Result<(), S::Error> {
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

/// Returns the incidents that a handoff names in the state's format.
pub(crate) fn named_in_handoff<S: Storage>(storage: &S, room: AccountId) -> Result<Vec<Incident>, S::Error> {
    if storage.has_feature(Feature::OneScale) {
        return Ok(cards::for_handoff(storage, room)?.into_iter().map(|(_, incident)| incident).collect());
    }
    let oldest = storage.incident_ids(room, MessageId(0), 20)?;
    oldest.into_iter().filter_map(|id| storage.incident(id).transpose()).collect()
}

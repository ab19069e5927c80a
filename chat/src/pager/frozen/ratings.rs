//! Before format 19, an unknown severity ranks below all others, and a trigger without one says nothing about it.

use crate::{Coverage, Feature, MessageId, Rating, Severity, Storage, Urgency};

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

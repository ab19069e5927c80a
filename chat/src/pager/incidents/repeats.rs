//! Rings again when an unanswered incident becomes more urgent than anything that it has paged for.
//!
//! Its last step is taken back, and so is *repeated*. The following step stays due when it was.

use super::archives;
use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::grammar::Millis;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::pager::{Incident, Urgency};
use crate::types::{AccountId, MessageId};

struct PagedFor {
    urgency: Urgency,
    /// The version of the step that repeats a page, and when the wait that it has interrupted began.
    repeat: Option<(u64, Millis)>,
}

impl Row for PagedFor {
    const TABLE: &'static str = "paged_for";
    type Owner = MessageId;
    type Key = ();
}

encode_fields! { PagedFor { urgency, repeat } }

/// Records that a page of this urgency has ended the incident's step. After a repeat, returns when the wait for the next one began.
pub(super) fn record_page<S: Storage>(
    storage: &mut S,
    index: u64,
    incident: &Incident,
    (account, page): (AccountId, Urgency),
) -> Result<Option<Millis>, S::Error> {
    // The severity of an incident without triggers to come, such as a person's page, cannot rise.
    let is_overflow = || Ok(storage.paging_condition(incident.room)?.overflow == Some(incident.id));
    if !storage.has_feature(Feature::OneScale) || incident.dedup.is_none() && incident.job.is_none() && !is_overflow()?
    {
        return Ok(None);
    }
    let before: Option<PagedFor> = storage.row(incident.id, &())?;
    let urgency = page.min(archives::urgency(storage, incident.id)?);
    let urgency = before.as_ref().map_or(urgency, |before| before.urgency.max(urgency));
    storage.set_row(incident.id, &(), index, &PagedFor { urgency, repeat: None })?;
    let is_repeat = |(version, _): &(u64, Millis)| *version == incident.version && incident.last_paged == Some(account);
    Ok(before.and_then(|before| before.repeat).filter(is_repeat).map(|(_, since)| since))
}

/// Returns whether the incident is more urgent than all its pages so far.
pub(crate) fn has_risen<S: Storage>(storage: &S, id: MessageId) -> Result<bool, S::Error> {
    let Some(PagedFor { urgency, .. }) = storage.row(id, &())? else { return Ok(false) };
    Ok(urgency < archives::urgency(storage, id)?)
}

/// Repeats the last step if the incident has risen, and is waiting for its next one.
pub(super) fn ring_if_risen<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    id: MessageId,
) -> Result<(), S::Error> {
    if has_risen(storage, id)?
        && let Some(mut incident @ Incident { acknowledged_by: None, timer: Some(timer), .. }) = storage.incident(id)?
        && entry.time < timer.due()
        && let Some(paged_for) = storage.row::<PagedFor>(id, &())?
    {
        incident.round.pop();
        incident.steps = incident.steps.saturating_sub(1);
        incident.timer = Some(entry.timer(0));
        incident.version = entry.index;
        storage.set_incident(&incident)?;
        storage.set_row(id, &(), entry.index, &PagedFor { repeat: Some((entry.index, timer.since)), ..paged_for })?;
        entry.announce_timer(incident.room, 0);
    }
    Ok(())
}

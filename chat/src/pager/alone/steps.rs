//! Turns the steps of a draft into names, and such names back into the steps of the state at hand.

use super::names;
use super::names::{AlertName, FIRST_DRAFT_INDEX, KeptPage, KeptTraces, Named};
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::pager::leader_entries::{LeaderEntry, LeaderRecord, expire_acknowledgements};
use crate::storage::Storage;
use crate::types::MessageId;
use crate::types::pager::Step;

impl LeaderEntry {
    /// Returns its steps, if it is the result of a page.
    pub(crate) fn paged_steps(&self) -> Option<&[Step]> {
        match &self.record {
            LeaderRecord::PageResult(_, steps) | LeaderRecord::Retried(.., steps) => Some(steps),
            _ => None,
        }
    }

    fn with_steps(&self, new: Vec<Step>) -> Self {
        let mut entry = self.clone();
        if let LeaderRecord::PageResult(_, steps) | LeaderRecord::Retried(.., steps) = &mut entry.record {
            *steps = new;
        }
        entry
    }
}

/// Returns the steps that this draft has taken for an incident since that was last answered or grew.
pub(crate) fn taken_alone<S: Storage>(storage: &S, id: MessageId) -> Result<u64, S::Error> {
    let since = FIRST_DRAFT_INDEX.max(storage.alert_tracking(id)?.grown);
    Ok(KeptTraces::read(storage, id)?.last_page.filter(|last| last.index >= since).map_or(0, |last| last.steps))
}

fn record_page<S: Storage>(
    storage: &mut S,
    entry: &ApplyContext<'_>,
    result: &LeaderEntry,
    (id, mark): (MessageId, u64),
) -> Result<(), S::Error> {
    let is_step = matches!(result.record, LeaderRecord::PageResult(..));
    let steps = taken_alone(storage, id)? + u64::from(is_step);
    let last_page = Some(KeptPage { index: entry.index, time: entry.time, mark, steps });
    let traces = KeptTraces { last_page, ..KeptTraces::read(storage, id)? };
    storage.set_row(id, &(), entry.index, &traces)
}

/// Records the `result` of a page in a draft, ahead of its ordinary effect. Returns it with names in place of its steps.
pub(crate) fn name<S: Storage>(
    storage: &mut S,
    entry: &ApplyContext<'_>,
    result: &LeaderEntry,
) -> Result<LeaderEntry, S::Error> {
    let mut names = Vec::new();
    for step in result.paged_steps().unwrap_or_default() {
        if let Some(incident) = storage.incident(step.incident)? {
            let name = AlertName::of(storage, &incident)?;
            record_page(storage, entry, result, (incident.id, name.mark))?;
            names.push(name);
        }
    }
    // The room is told of the page even if its incidents have ended meanwhile.
    if names.is_empty() {
        names.push(AlertName::NONE);
    }
    Ok(result.with_steps(names.into_iter().map(|name| Step { incident: name.to_id(), version: 0 }).collect()))
}

/// Lets a kept page end the current step of each incident that it names, unless that has changed, or has had this page or a later one.
pub(crate) fn apply<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    result: &LeaderEntry,
) -> OrRefused<Outcome, S> {
    let Some(room) = storage.room(result.room)? else { return Ok(Outcome::Noted) };
    let names = Vec::from_iter(result.paged_steps().unwrap_or_default().iter().map(|step| step.incident));
    let mut steps = Vec::new();
    for Named { incident, traces, named_mark, mark } in names::find(storage, room.id, &names, entry.time)? {
        if named_mark != mark || traces.last_page.is_some_and(|last| last.time >= entry.time) {
            continue;
        }
        record_page(storage, entry, result, (incident.id, mark))?;
        if incident.timer.is_some_and(|timer| timer.due() <= entry.time) {
            expire_acknowledgements(storage, entry, &room, &[incident.step()])?;
        }
        steps.extend(storage.incident(incident.id)?.map(|incident| incident.step()));
    }
    if steps.is_empty() { Ok(Outcome::Noted) } else { result.with_steps(steps).apply(storage, entry) }
}

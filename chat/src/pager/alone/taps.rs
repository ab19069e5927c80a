//! Decides what the tap on a page acknowledges that a replica has sent alone.
//!
//! The leader can read such a tap before the kept alert is in the log. So it is used up for each incident that it meets, and not as a whole.

use super::names;
use super::names::{KeptPage, KeptTraces, Named};
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::grammar::Millis;
use crate::limits::PHONE_PAGE_MILLIS;
use crate::pager::arguments::IncidentSelector;
use crate::pager::incidents::lifecycle;
use crate::pager::phones::taps::{count_results, covered_incidents};
use crate::storage::Storage;
use crate::types::pager::{Incident, IncidentEvent, PhonePage};
use crate::types::{Fact, Principal};

fn sent_at(page: &PhonePage) -> Millis {
    Millis(page.expires.0.saturating_sub(PHONE_PAGE_MILLIS))
}

/// Returns the incidents of a page for which its tap is unused.
fn find<S: Storage>(storage: &S, page: &PhonePage) -> Result<Vec<Named>, S::Error> {
    let Some((room, names)) = page.room.zip(covered_incidents(storage, page)?) else { return Ok(Vec::new()) };
    let mut found = names::find(storage, room, &names, sent_at(page))?;
    found.retain(|one| one.traces.answered < sent_at(page));
    Ok(found)
}

fn awaits<S: Storage>(storage: &S, incident: &Incident, page: &PhonePage) -> Result<bool, S::Error> {
    let is_later_answer = |fact: &Fact| matches!(fact, Fact::Incident { what: IncidentEvent::Acknowledged, time, .. } if *time >= sent_at(page));
    Ok(incident.acknowledged_by.is_none()
        && incident.only.is_none_or(|only| only == page.account)
        && !storage.facts(incident.id)?.incident_events().any(is_later_answer))
}

/// Returns whether an incident that `rings` still waits for the tap.
pub(in crate::pager) fn is_awaited<S: Storage>(
    storage: &S,
    page: &PhonePage,
    rings: impl Fn(&Incident) -> bool,
) -> Result<bool, S::Error> {
    for Named { incident, .. } in find(storage, page)? {
        if rings(&incident) && awaits(storage, &incident, page)? {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(in crate::pager) fn apply<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    page: &PhonePage,
) -> OrRefused<Outcome, S> {
    let mut covered = Vec::new();
    for Named { incident, traces, named_mark, mark } in find(storage, page)? {
        covered.push(incident.id);
        // The entry of the page tells what has been added since. Without one, the tap counts only if nothing has changed.
        let seen = traces.last_page.filter(|last| last.mark == named_mark).map(|last| last.index);
        if seen.is_none() && mark != named_mark {
            continue;
        }
        if awaits(storage, &incident, page)? {
            lifecycle::acknowledge(storage, entry, me, &IncidentSelector::Id(incident.id), None, seen)?;
        }
        let last_page = traces.last_page.map(|last| KeptPage { steps: 0, ..last });
        storage.set_row(incident.id, &(), entry.index, &KeptTraces { answered: sent_at(page), last_page, ..traces })?;
    }
    Ok(count_results(storage, entry.index, &covered)?)
}

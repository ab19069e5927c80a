//! Finds the earlier incidents that a page lists besides its own.
//!
//! A person answers their newest page. An incident that had paged them before would then go on to wake others, so the page lists it, and its
//! tap covers it. Such an incident takes no step.

use super::confirmation::latest_pages;
use crate::pager::incidents::cards::Card;
use crate::pager::schedule::held::Holding;
use crate::storage::Storage;
use crate::types::AccountId;
use crate::types::pager::{Incident, Urgency};

/// Returns the account's unanswered incidents in the room that are not among the `due` ones of its page, and are no more urgent than that.
pub(super) fn find<S: Storage>(
    storage: &S,
    room: AccountId,
    account: AccountId,
    due: &[Incident],
    urgency: Urgency,
) -> Result<Vec<(Card, Incident)>, S::Error> {
    let holding = Holding::read(storage, room)?;
    let overflow = storage.paging_condition(room)?.overflow;
    let mut waiting = Vec::new();
    for incident in storage.triggered_incidents(room, usize::MAX)? {
        if due.iter().any(|own| own.id == incident.id) || !is_for(storage, &incident, account, due)? {
            continue;
        }
        let card = Card::of(storage, &incident, overflow)?;
        let is_snoozed = card.tracking.snooze.is_some() && incident.last_paged.is_none();
        if card.urgency() <= urgency && !is_snoozed && !holding.holds(storage, &incident)? {
            waiting.push((card, incident));
        }
    }
    Ok(waiting)
}

/// Returns whether an incident has paged the account since it last began to page, or is doing so.
fn is_for<S: Storage>(
    storage: &S,
    incident: &Incident,
    account: AccountId,
    due: &[Incident],
) -> Result<bool, S::Error> {
    if let Some(only) = incident.only {
        return Ok(only == account);
    }
    // After an escalation, the earlier people of the round have passed it on.
    let steps = incident.steps as usize;
    let is_account = |paged: &AccountId| [account, incident.room].contains(paged);
    if incident.round.iter().rev().take(steps).any(is_account) || due.iter().any(|own| precedes(incident, own)) {
        return Ok(true);
    }
    let has_earlier_round = steps > incident.round.len();
    Ok(has_earlier_round && latest_pages(storage, incident.id)?.iter().take(steps).any(|(paged, _)| is_account(paged)))
}

/// Returns whether an incident was due for the same person before `other`. A page is logged only when it has ended, so nothing else tells
/// of one that is on its way.
fn precedes(incident: &Incident, other: &Incident) -> bool {
    let is_due_too = incident.timer.zip(other.timer).is_some_and(|(own, other)| own.due() <= other.due());
    is_due_too && other.only.is_none() && incident.version < other.version && incident.round == other.round
}

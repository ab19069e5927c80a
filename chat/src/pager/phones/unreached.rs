//! Finds the incidents whose last page has reached nobody, so that the leader can retry it.

use std::collections::BTreeMap;

use super::confirmation::latest_pages;
use crate::limits::INCIDENTS_DURING_HOLD_MAX;
use crate::pager::schedule::held::Holding;
use crate::pager::schedule::room_schedule::{Schedule, everyone, schedule};
use crate::pager::schedule::rosters::is_available;
use crate::storage::Storage;
use crate::types::pager::{ContactMethod, PageResult, Step};
use crate::types::{AccountId, Name};

/// What a room has to retry through one service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreached {
    /// The name of the room.
    pub room: Name,
    /// The room's schedule.
    pub schedule: Schedule,
    /// The members that `@all` pages, if the room has no rotation.
    pub everyone: Vec<AccountId>,
    /// Each account that these incidents can page, and whether it has a phone at the service.
    pub has_phone: BTreeMap<AccountId, bool>,
    /// The incidents, oldest first. None is held.
    pub incidents: Vec<UnreachedIncident>,
}

/// A triggered incident whose last page has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreachedIncident {
    /// The step for which it waits.
    pub step: Step,
    /// The only account that it pages, if its trigger named one.
    pub only: Option<AccountId>,
    /// The account and the result of the pages that have failed in a row, newest first.
    pub failed: Vec<(AccountId, PageResult)>,
    /// Whether still more have failed.
    pub has_more: bool,
}

pub(crate) fn find<S: Storage>(
    storage: &S,
    room: AccountId,
    method: ContactMethod,
) -> Result<Option<Unreached>, S::Error> {
    let Some(name) = storage.room(room)?.map(|room| room.name) else { return Ok(None) };
    let schedule = schedule(storage, room)?;
    let holding = Holding::read(storage, room)?;
    let mut incidents = Vec::new();
    for record in storage.failed_incidents(room, INCIDENTS_DURING_HOLD_MAX)? {
        if let Some(incident) = storage.incident(record.id)?
            && incident.can_be_retried(&record)
            && !holding.holds(storage, &incident)?
        {
            let count = record.failures.min(incident.steps) as usize;
            let mut failed = latest_pages(storage, incident.id)?;
            failed.truncate(count);
            incidents.push(UnreachedIncident {
                step: incident.step(),
                only: incident.only,
                has_more: failed.len() < count,
                failed,
            });
        }
    }
    let everyone = if schedule.has_rotation() { Vec::new() } else { everyone(storage, room)? };
    let named = incidents.iter().filter_map(|incident| incident.only.as_ref());
    let mut has_phone = BTreeMap::new();
    for &account in schedule.available.iter().chain(&everyone).chain(named) {
        if !has_phone.contains_key(&account) && is_available(storage, room, account)? {
            has_phone.insert(account, storage.contacts(account)?.phones().any(|phone| phone.method == method));
        }
    }
    Ok(Some(Unreached { room: name, schedule, everyone, has_phone, incidents }))
}

//! Every page starts the same pause, which holds back all others.

use crate::core::context::ApplyContext;
use crate::limits::RECENT_PAGES_MAX;
use crate::pager::incidents::steps::{begin_next_step, triggered_at};
use crate::storage::Storage;
use crate::types::pager::{IncidentEvent, RoomPaging, Step};
use crate::types::{AccountId, Room};

/// Ends steps that have paged an account, or nobody, as entries before format 16 do.
pub(crate) fn end_without_result<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    paging: RoomPaging,
    paged: Option<AccountId>,
    steps: &[Step],
) -> Result<(), S::Error> {
    for step in steps {
        let Some(incident) = triggered_at(storage, room, *step)? else { continue };
        if let Some(account) = paged {
            entry.record_incident_event(storage, room, incident.id, IncidentEvent::Paged, account)?;
        }
        let timer = entry.timer(paging.escalate.millis());
        begin_next_step(storage, entry, room, incident, paged, timer)?;
    }
    start_bundling(storage, entry, room, paging, paged)
}

/// Starts the pause before the room pages this account again, and has the leader look at the room's new timers.
pub(crate) fn start_bundling<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    mut paging: RoomPaging,
    paged: Option<AccountId>,
) -> Result<(), S::Error> {
    entry.announce_timer(room.id, 0);
    let Some(paged) = paged else { return Ok(()) };
    let bundling = paging.bundling_millis();
    paging.recent_pages.retain(|(account, time)| *account != paged && time.0.abs_diff(entry.time.0) < bundling);
    if paging.recent_pages.len() >= RECENT_PAGES_MAX {
        paging.recent_pages.remove(0);
    }
    paging.recent_pages.push((paged, entry.time));
    storage.set_room_paging(room.id, &paging)
}

//! Acknowledges all incidents of a room. That can take several entries, between which the writes of other users are applied.

use super::lifecycle;
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::core::rights::{Deed, room_for};
use crate::features::Feature;
use crate::grammar::Millis;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::pager::TimeSpan;
use crate::types::{AccountId, Name, Principal};

/// Each replica can have one such entry in flight, so another write may wait for several of them.
const INCIDENTS_PER_ENTRY: usize = 40;
/// A request that has not continued for this long was abandoned, and does not count towards the next one.
const CONTINUES_WITHIN_MILLIS: u64 = 60_000;

/// How many incidents a member's unfinished request has acknowledged, and when it last did.
struct Progress {
    count: u64,
    time: Millis,
}

/// The incidents that it has yet to look at: those after the last one that it has acknowledged, up to its first entry.
#[derive(Clone, Copy)]
struct Remaining {
    after: u64,
    began: u64,
}

encode_fields! { Progress { count, time } Remaining { after, began } }

impl Row for Remaining {
    const TABLE: &'static str = "room_acknowledgement_ranges";
    type Owner = AccountId;
    type Key = AccountId;
}

impl Row for Progress {
    const TABLE: &'static str = "room_acknowledgements";
    /// The member.
    type Owner = AccountId;
    /// The room.
    type Key = AccountId;
}

/// Acknowledges the oldest triggered incidents. The entry that leaves none answers with the count of the whole request.
pub(crate) fn acknowledge_some<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Name,
    duration: Option<&TimeSpan>,
) -> OrRefused<Outcome, S> {
    let room = room_for(storage, me.id, Deed::Answer, room)?;
    let earlier = storage
        .row::<Progress>(me.id, &room.id)?
        .filter(|earlier| entry.time.0.abs_diff(earlier.time.0) < CONTINUES_WITHIN_MILLIS);
    let remaining = storage.row(me.id, &room.id)?.filter(|_| earlier.is_some());
    let Remaining { after, began } = remaining.unwrap_or(Remaining { after: 0, began: entry.index });
    let mut incidents = storage.triggered_incidents(room.id, usize::MAX)?;
    incidents.retain(|incident| after < incident.id.0 && incident.id.0 < began);
    let has_more = incidents.len() > INCIDENTS_PER_ENTRY;
    incidents.truncate(INCIDENTS_PER_ENTRY);
    let count = earlier.map_or(0, |earlier| earlier.count) + incidents.len() as u64;
    match incidents.last().filter(|_| has_more && storage.has_feature(Feature::NarrowAnswers)) {
        Some(last) => storage.set_row(me.id, &room.id, entry.index, &Remaining { after: last.id.0, began })?,
        None => storage.remove_row::<Remaining>(me.id, &room.id)?,
    }
    // What has become worse since the request began pages again.
    lifecycle::acknowledge_in_room(storage, entry, me, &room, incidents, duration, remaining.map(|_| began))?;
    if has_more {
        storage.set_row(me.id, &room.id, entry.index, &Progress { count, time: entry.time })?;
        return Ok(Outcome::Unfinished);
    }
    storage.remove_row::<Progress>(me.id, &room.id)?;
    Ok(Outcome::Counted(count))
}

//! Acknowledges all incidents of a room. That can take several entries, between which the writes of other users are applied.

use super::lifecycle;
use crate::requests::rooms::membership::room_and_membership;
use crate::rules::context::{ApplyContext, OrRefused};
use crate::storage::encoding::encode_fields;
use crate::{AccountId, Millis, Name, Outcome, Principal, Row, Storage, TimeSpan};

/// Each replica can have one such entry in flight, so another write may wait for several of them.
const INCIDENTS_PER_ENTRY: usize = 40;
/// A request that has not continued for this long was abandoned, and does not count towards the next one.
const CONTINUES_WITHIN_MILLIS: u64 = 60_000;

/// How many incidents a member's unfinished request has acknowledged, and when it last did.
struct Progress {
    count: u64,
    time: Millis,
}

encode_fields! { Progress { count, time } }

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
    let (room, _) = room_and_membership(storage, me.id, room)?;
    let mut incidents = storage.triggered_incidents(room.id, INCIDENTS_PER_ENTRY + 1)?;
    let has_more = incidents.len() > INCIDENTS_PER_ENTRY;
    incidents.truncate(INCIDENTS_PER_ENTRY);
    let earlier = storage
        .row::<Progress>(me.id, &room.id)?
        .filter(|earlier| entry.time.0.abs_diff(earlier.time.0) < CONTINUES_WITHIN_MILLIS);
    let count = earlier.map_or(0, |earlier| earlier.count) + incidents.len() as u64;
    lifecycle::acknowledge_in_room(storage, entry, me, &room, incidents, duration, None)?;
    if has_more {
        storage.set_row(me.id, &room.id, entry.index, &Progress { count, time: entry.time })?;
        return Ok(Outcome::Unfinished);
    }
    storage.remove_row::<Progress>(me.id, &room.id)?;
    Ok(Outcome::Counted(count))
}

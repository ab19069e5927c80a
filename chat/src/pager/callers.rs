//! The setting with which a room lets people who are no members page it, and what such a *caller* may read. [`super::calls`] has the pages.

use super::incidents::events::register_room;
use super::schedule::room_schedule::{Schedule, schedule_for_list};
use super::schedule::rotations::{check_set, notify_of_change};
use crate::core::callers::{Callers, takes_callers};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::membership;
use crate::core::outcome::Outcome;
use crate::grammar::ErrCode;
use crate::storage::Storage;
use crate::types::{AccountId, Name, Principal, Room};

/// One query looks at this many rooms for one that takes callers.
const EXAMINED_ROOMS_MAX: usize = 128;

pub(super) fn set<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Name,
    callers: Callers,
) -> OrRefused<Outcome, S> {
    let (room, _) = check_set(storage, me, room, &[])?;
    if storage.row::<Callers>(room.id, &())?.unwrap_or_default() == callers {
        return Ok(Outcome::RoomSet);
    }
    register_room(storage, room.id)?;
    entry.review_access(storage, room.id)?;
    storage.set_row(room.id, &(), entry.index, &callers)?;
    let deed = match callers {
        Callers::Anyone => "let anyone page this room, and see who is on call",
        Callers::Members => "let only members page this room",
    };
    entry.tell_of_change(storage, room.id, format!("{} {deed}.", me.name), None)?;
    Ok(notify_of_change(entry, me, &room))
}

/// What a replica needs to name the person on call in a room that takes callers. A caller gets nothing else of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallableRoom {
    /// The name of the room.
    pub name: Name,
    /// Its schedule.
    pub schedule: Schedule,
}

fn read_callable<S: Storage>(storage: &S, room: Room) -> Result<Box<CallableRoom>, S::Error> {
    Ok(Box::new(CallableRoom { schedule: schedule_for_list(storage, room.id)?, name: room.name }))
}

/// Reads a room for a caller. Refuses with `NOT_A_MEMBER` unless it takes callers.
pub(crate) fn callable<S: Storage>(storage: &S, room: &Name) -> OrRefused<Box<CallableRoom>, S> {
    let room = membership::room(storage, room)?;
    if !takes_callers(storage, room.id)? {
        return Err(Refused(ErrCode::NotAMember));
    }
    Ok(read_callable(storage, room)?)
}

/// The first room that takes callers among those examined, and the id after which to go on, unless all are done.
pub type CallableSearch = (Option<Box<CallableRoom>>, Option<AccountId>);

/// Looks at the next few rooms after an id.
pub(crate) fn next_callable<S: Storage>(storage: &S, after: AccountId) -> Result<CallableSearch, S::Error> {
    let ids = storage.paging_rooms(after, EXAMINED_ROOMS_MAX)?;
    for &id in &ids {
        if takes_callers(storage, id)?
            && let Some(room) = storage.room(id)?
        {
            return Ok((Some(read_callable(storage, room)?), Some(id)));
        }
    }
    Ok((None, ids.get(EXAMINED_ROOMS_MAX - 1).copied()))
}

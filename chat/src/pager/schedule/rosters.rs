//! Reads who of a room's schedule can be paged, and when they are absent.

use std::collections::BTreeSet;

use crate::limits::OWN_SCHEDULES_MAX;
use crate::{AccountId, Millis, Name, RoomPaging, Roster, Storage};

/// Returns whether an account is a member of the room, and is not suspended.
pub(crate) fn is_available<S: Storage>(storage: &S, room: AccountId, account: AccountId) -> Result<bool, S::Error> {
    Ok(storage.member(room, account)?.is_some() && !storage.is_suspended(account)?)
}

/// Returns the roster of a room with these settings.
pub(crate) fn read<S: Storage>(storage: &S, room: AccountId, paging: &RoomPaging) -> Result<Roster, S::Error> {
    let mut roster = Roster {
        rotation: paging.rotation.clone(),
        shifts: paging.shifts.clone(),
        overrides: paging.overrides.clone(),
        ..Roster::default()
    };
    for account in BTreeSet::from_iter(paging.accounts()) {
        if is_available(storage, room, account)? {
            roster.available.insert(account);
            let absences = storage.absences(account)?;
            if !absences.is_empty() {
                roster.absences.insert(account, absences);
            }
        }
    }
    Ok(roster)
}

/// Records the room's present schedule as the one that it knows of.
pub(super) fn record_as_announced<S: Storage>(storage: &mut S, room: AccountId) -> Result<(), S::Error> {
    let roster = read(storage, room, &storage.room_paging(room)?.unwrap_or_default())?;
    storage.set_announced_roster(room, &roster)
}

/// Returns the first rooms in which an account is in the rotation, or has an override that ends after `now`.
pub(super) fn scheduled_rooms<S: Storage>(storage: &S, account: AccountId, now: Millis) -> Result<Vec<Name>, S::Error> {
    let mut rooms = Vec::new();
    for (room, _) in storage.rooms_of(account, usize::MAX)? {
        if rooms.len() < OWN_SCHEDULES_MAX
            && storage.room_paging(room)?.is_some_and(|paging| paging.schedules(account, now))
        {
            rooms.extend(storage.name_of(room)?);
        }
    }
    Ok(rooms)
}

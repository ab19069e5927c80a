//! Reads who of a room's schedule can be paged, and when they are absent.

use std::collections::BTreeSet;

use super::absence_notices::has_backlog;
use super::target_setting::is_among_targets;
use crate::grammar::Millis;
use crate::limits::OWN_SCHEDULES_MAX;
use crate::storage::Storage;
use crate::types::pager::{RoomPaging, Roster};
use crate::types::{AccountId, Name};

/// Where a roster is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// The members and their absences, which takes three rows for each person. Pages go by these.
    Members,
    /// The one row with the last announcement, unless the schedule has changed since. It can have overrides that have ended and are
    /// removed, so it serves only lists that begin now.
    Announcement,
}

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
            add_available(storage, &mut roster, account)?;
        }
    }
    Ok(roster)
}

fn add_available<S: Storage>(storage: &S, roster: &mut Roster, account: AccountId) -> Result<(), S::Error> {
    roster.available.insert(account);
    let absences = storage.absences(account)?;
    if !absences.is_empty() {
        roster.absences.insert(account, absences);
    }
    Ok(())
}

/// Returns the roster of a room.
pub(crate) fn of_room<S: Storage>(storage: &S, room: AccountId, source: Source) -> Result<Roster, S::Error> {
    if source == Source::Announcement {
        let duty = storage.duty(room)?;
        let is_announced = duty.announced.version != 0 && duty.announced.version == duty.handoff_version;
        if is_announced
            && !has_backlog(storage)?
            && let Some(roster) = storage.announced_roster(room)?
        {
            return Ok(roster);
        }
    }
    read(storage, room, &storage.room_paging(room)?.unwrap_or_default())
}

/// Returns a roster in which one account is always on call, unless it is suspended.
pub(super) fn of_person<S: Storage>(storage: &S, account: AccountId) -> Result<Roster, S::Error> {
    let mut roster = Roster { rotation: vec![account], ..Roster::default() };
    if !storage.is_suspended(account)? {
        add_available(storage, &mut roster, account)?;
    }
    Ok(roster)
}

/// Records the room's present schedule as the one that it knows of.
pub(super) fn record_as_announced<S: Storage>(storage: &mut S, room: AccountId) -> Result<(), S::Error> {
    let roster = of_room(storage, room, Source::Members)?;
    storage.set_announced_roster(room, &roster)
}

/// Returns the first rooms in which an account is in the rotation or among the targets, or has an override that ends after `now`.
pub(super) fn scheduled_rooms<S: Storage>(storage: &S, account: AccountId, now: Millis) -> Result<Vec<Name>, S::Error> {
    let mut rooms = Vec::new();
    for (room, _) in storage.rooms_of(account, usize::MAX)? {
        if rooms.len() < OWN_SCHEDULES_MAX
            && let Some(paging) = storage.room_paging(room)?
            && (paging.schedules(account, now) || is_among_targets(storage, room, account)?)
        {
            rooms.extend(storage.name_of(room)?);
        }
    }
    Ok(rooms)
}

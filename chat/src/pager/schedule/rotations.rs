//! The rules of a room's on-call settings and overrides.

use super::entries::update_origins;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::rights::{Deed, room_for};
use crate::features::Feature;
use crate::grammar::{ErrCode, Millis, comma_separated, notice_time};
use crate::limits::OVERRIDES_MAX;
use crate::pager::arguments::{PagingSetting, Period};
use crate::pager::incidents::events::named_member;
use crate::storage::Storage;
use crate::types::pager::{Override, RoomPaging, Shifts};
use crate::types::{AccountId, EventKind, Name, Principal, Room};

/// A notice lists this many names of a rotation, and counts the others.
const ANNOUNCED_NAMES_MAX: usize = 8;

/// Returns the room whose settings `me` wants to change, and the ids of the members with these names.
pub(crate) fn check_set<S: Storage>(
    storage: &S,
    me: &Principal,
    room: &Name,
    names: &[Name],
) -> OrRefused<(Room, Vec<AccountId>), S> {
    let room = room_for(storage, me.id, Deed::SetSchedule, room)?;
    let accounts = names.iter().map(|name| named_member(storage, &room, name)).collect::<Result<_, _>>()?;
    Ok((room, accounts))
}

/// Changes one of the settings in a room's [`RoomPaging`].
pub(crate) fn set<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Name,
    setting: &PagingSetting,
) -> OrRefused<Outcome, S> {
    let names = if let PagingSetting::Rotation { names, .. } = setting { &names[..] } else { &[] };
    let (room, accounts) = check_set(storage, me, room, names)?;
    let before = storage.room_paging(room.id)?;
    let mut paging = before.clone().unwrap_or_default();
    match setting {
        PagingSetting::Rotation { shifts, .. } => {
            if paging.rotation != accounts || paging.shifts != *shifts {
                let deed = match shifts {
                    // The leader adds today's order, which only it can work out.
                    Some(shifts) if storage.has_feature(Feature::Schedules) => {
                        let days = shifts.days.map(|days| format!(", which begin on {days}")).unwrap_or_default();
                        format!("set the rotation to shifts of {}{days}", shifts.length.in_words())
                    }
                    _ => describe_rotation(names, shifts.as_ref()),
                };
                announce(storage, entry, me, room.id, &deed)?;
            }
            paging.rotation = accounts;
            paging.shifts.clone_from(shifts);
        }
        PagingSetting::Escalate(duration) => {
            paging.escalate = duration.clone();
            retime_steps(storage, room.id, duration.millis())?;
        }
        PagingSetting::AckTimeout(duration) => paging.ack_timeout.clone_from(duration),
    }
    if before.as_ref() == Some(&paging) && storage.has_feature(Feature::UnchangedSettings) {
        return Ok(Outcome::RoomSet);
    }
    Ok(store(storage, entry, me, &room, &paging)?)
}

fn describe_rotation(names: &[Name], shifts: Option<&Shifts>) -> String {
    let mut list = comma_separated(names.iter().take(ANNOUNCED_NAMES_MAX));
    if names.len() > ANNOUNCED_NAMES_MAX {
        list = format!("{list} and {} more", names.len() - ANNOUNCED_NAMES_MAX);
    }
    match shifts {
        _ if names.is_empty() => "removed the rotation".to_owned(),
        Some(Shifts { length, start, .. }) => format!(
            "set the rotation to shifts of {length}, counted from a first shift at {start} with the order {list}"
        ),
        None => format!("set the rotation to {list}, in a fixed order"),
    }
}

/// Tells the room who has changed its schedule, and how.
pub(super) fn announce<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: AccountId,
    deed: &str,
) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::PagerNotices) {
        return Ok(());
    }
    entry.tell_of_change(storage, room, format!("{} {deed}.", me.name), None)?;
    entry.review_duty(storage, room, Some(me.id))
}

/// Makes the next step of each triggered incident due `millis` after its previous one, unless it is due at once.
fn retime_steps<S: Storage>(storage: &mut S, room: AccountId, millis: u64) -> Result<(), S::Error> {
    for mut incident in storage.incidents(room)? {
        if incident.acknowledged_by.is_none()
            && !incident.is_echo()
            && let Some(timer) = &mut incident.timer
            && ![0, millis].contains(&timer.millis)
        {
            timer.millis = millis;
            storage.set_incident(&incident)?;
        }
    }
    Ok(())
}

/// Returns the room in which `me` wants to change the overrides of the member `name`, and the id of that member.
pub(crate) fn check_override<S: Storage>(
    storage: &S,
    me: &Principal,
    room: &Name,
    name: &Name,
    period: Option<&Period>,
) -> OrRefused<(Room, AccountId), S> {
    let room = room_for(storage, me.id, Deed::Cover, room)?;
    let account = named_member(storage, &room, name)?;
    if period.is_some() && storage.has_feature(Feature::Safeguards) && storage.is_suspended(account)? {
        return Err(Refused(ErrCode::Forbidden));
    }
    Ok((room, account))
}

/// Adds an override for the member `name`, or removes all of that member's overrides if there is no period.
pub(crate) fn change_overrides<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Name,
    name: &Name,
    period: Option<&Period>,
) -> OrRefused<Outcome, S> {
    let (room, account) = check_override(storage, me, room, name, period)?;
    let mut paging = storage.room_paging(room.id)?.unwrap_or_default();
    match period {
        None => {
            if paging.overrides.iter().any(|one| one.account == account && one.until > entry.time) {
                announce(storage, entry, me, room.id, &format!("removed the overrides of {name}"))?;
            }
            paging.overrides.retain(|other| other.account != account);
        }
        Some(period) => {
            let Override { from, until, .. } = add_override(storage, entry, room.id, &mut paging, account, period)?;
            let mut deed = format!("added an override for {name}");
            // From then on, the leader says whose shifts it changes, and when.
            if !storage.has_feature(Feature::Schedules) {
                deed = format!("{deed} from {} until {}", notice_time(from), notice_time(until));
            }
            announce(storage, entry, me, room.id, &deed)?;
        }
    }
    Ok(store(storage, entry, me, &room, &paging)?)
}

/// Adds an override for each of two members, or refuses both.
pub(crate) fn swap<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Name,
    [(first, first_period), (second, second_period)]: &[(Name, Period); 2],
) -> OrRefused<Outcome, S> {
    let (_, first_account) = check_override(storage, me, room, first, Some(first_period))?;
    let (room, second_account) = check_override(storage, me, room, second, Some(second_period))?;
    let mut paging = storage.room_paging(room.id)?.unwrap_or_default();
    add_override(storage, entry, room.id, &mut paging, first_account, first_period)?;
    add_override(storage, entry, room.id, &mut paging, second_account, second_period)?;
    announce(storage, entry, me, room.id, &format!("swapped shifts of {first} and {second}"))?;
    Ok(store(storage, entry, me, &room, &paging)?)
}

/// Returns the room and its settings without the entry `id`, and the names of that entry's people.
pub(crate) fn without_entry<S: Storage>(
    storage: &S,
    me: &Principal,
    room: &Name,
    id: u64,
) -> OrRefused<(Room, RoomPaging, Vec<String>), S> {
    let room = room_for(storage, me.id, Deed::Cover, room)?;
    let mut paging = storage.room_paging(room.id)?.unwrap_or_default();
    let mut names = Vec::new();
    for removed in paging.overrides.extract_if(.., |one| one.entry_id() == id) {
        names.push(storage.name_of(removed.account)?.map(|name| name.to_string()).unwrap_or_default());
    }
    if names.is_empty() { Err(Refused(ErrCode::BadRequest)) } else { Ok((room, paging, names)) }
}

/// Removes one override, or both of a swap.
pub(crate) fn remove_entry<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Name,
    id: u64,
) -> OrRefused<Outcome, S> {
    let (room, paging, names) = without_entry(storage, me, room, id)?;
    let kind = if names.len() > 1 { "a swap" } else { "an override" };
    announce(storage, entry, me, room.id, &format!("removed {kind} of {}", names.join(" and ")))?;
    Ok(store(storage, entry, me, &room, &paging)?)
}

/// Adds an override to `paging`, which the caller stores.
fn add_override<S: Storage>(
    storage: &S,
    entry: &ApplyContext<'_>,
    room: AccountId,
    paging: &mut RoomPaging,
    account: AccountId,
    period: &Period,
) -> OrRefused<Override, S> {
    let period = period.at(entry.time).ok_or(Refused(ErrCode::BadRequest))?;
    make_room_for_override(storage, room, &mut paging.overrides, entry.time)?;
    let id = if storage.has_feature(Feature::Schedules) { entry.index } else { 0 };
    let added = Override { account, from: period.start, until: period.end, id };
    paging.overrides.push(added);
    Ok(added)
}

/// Removes the overrides that may give way to a new one, or refuses if too many remain that have not ended.
fn make_room_for_override<S: Storage>(
    storage: &S,
    room: AccountId,
    overrides: &mut Vec<Override>,
    now: Millis,
) -> OrRefused<(), S> {
    let is_full = |overrides: &[Override]| overrides.iter().filter(|one| one.until > now).count() >= OVERRIDES_MAX;
    if is_full(overrides) {
        // No request can remove the overrides of an account that has left.
        for one in std::mem::take(overrides) {
            if storage.member(room, one.account)?.is_some() {
                overrides.push(one);
            }
        }
    }
    if is_full(overrides) {
        return Err(Refused(ErrCode::TooMany));
    }
    if overrides.len() >= 2 * OVERRIDES_MAX
        && let Some(oldest_ended) = overrides.iter().position(|one| one.until <= now)
    {
        overrides.remove(oldest_ended);
    }
    Ok(())
}

/// Stores a room's settings, and notifies its members.
fn store<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Room,
    paging: &RoomPaging,
) -> Result<Outcome, S::Error> {
    update_origins(storage, entry.index, me.id, room.id, paging)?;
    storage.set_room_paging(room.id, paging)?;
    Ok(notify_of_change(entry, me, room))
}

/// Tells a room's members and the leader that its settings have changed.
pub(in crate::pager) fn notify_of_change(entry: &mut ApplyContext<'_>, me: &Principal, room: &Room) -> Outcome {
    entry.effects.push(Effect::Event(entry.event(&room.name, EventKind::OnCall, &me.name, "")));
    // A step that waits for bundling may now be for another account.
    entry.announce_timer(room.id, 0);
    Outcome::RoomSet
}

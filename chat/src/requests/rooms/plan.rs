//! Decides what a room request will do, or why it is refused, without changing the state.
//!
//! The order of checks is that of the protocol: the room, the membership, the permission, the other account.

use crate::core::context::{OrRefused, Refused, catch_refusal};
use crate::core::membership::{room, room_and_membership};
use crate::core::quota::Quota;
use crate::core::rights::{Deed, has_blocked, may, refuse_program, require};
use crate::features::Feature;
use crate::grammar::ErrCode;
use crate::limits::ADDED_ROOMS_MAX;
use crate::storage::Storage;
use crate::types::room::access_word;
use crate::types::{AccountId, Departure, EventKind, Level, Name, Principal, Room, RoomChange, RoomMember, Text};

/// The plan for a request that is not refused.
pub(super) enum Plan {
    /// Create the room.
    Create(Name),
    /// Add the account to the room. If it is not the requesting account, that one adds it.
    Enter(Room, Principal),
    /// The account is a member already.
    Stay(Room),
    /// Remove the member. If it is not the requesting account, the owner removes it.
    Leave(Room, RoomMember),
    /// Set the topic, the access or the owner.
    Set(Room, EventKind, String),
    /// Record whether all members may set the topic.
    MembersSetTopic(Room, bool),
    /// Let the next member own the room.
    Offer(Room),
    /// Record whether the requesting account can inherit the room.
    Inherit(Room, bool),
    /// Set the default notification level, for members that have not chosen their own.
    Notify(Room, Level),
    End(Room),
}

/// Validates a room request and decides what it will do, without modifying the state.
pub(super) fn plan<S: Storage>(
    storage: &S,
    quota: &Quota,
    me: &Principal,
    name: &Name,
    change: &RoomChange,
) -> OrRefused<Plan, S> {
    if let RoomChange::Join(None) = change {
        return join(storage, quota, me, name);
    }
    let (room, mine) = room_and_membership(storage, me.id, name)?;
    require(storage, me.id, deed_of(change, me), &room)?;
    Ok(match change {
        RoomChange::Join(Some(name)) => add(storage, quota, room, me, name, false)?,
        RoomChange::Readd(name) => {
            let may_readd = !room.open && may(storage, me.id, Deed::RemoveMember, &room)?;
            add(storage, quota, room, me, name, may_readd)?
        }
        RoomChange::Inherit(inherits) => Plan::Inherit(room, *inherits),
        RoomChange::Leave(name) if name.as_ref().is_none_or(|name| *name == me.name) => {
            // No account could enter the room again.
            if !room.open && room.members == 1 {
                return Err(Refused(ErrCode::Forbidden));
            }
            Plan::Leave(room, mine)
        }
        RoomChange::Topic(topic) => {
            let value = topic.as_ref().map_or("", Text::as_str).to_owned();
            Plan::Set(Room { topic: topic.clone(), ..room }, EventKind::Topic, value)
        }
        RoomChange::Join(None) | RoomChange::Leave(None) => unreachable!("handled above"),
        RoomChange::Leave(Some(name)) => other_member(storage, &room, name).map(|member| Plan::Leave(room, member))?,
        RoomChange::MembersSetTopic(members_may) => Plan::MembersSetTopic(room, *members_may),
        RoomChange::Open(open) => Plan::Set(Room { open: *open, ..room }, EventKind::Access, access_word(*open).into()),
        RoomChange::Owner(name) => {
            let owner = Some(other_member(storage, &room, name)?.account);
            Plan::Set(Room { owner, ..room }, EventKind::Owner, name.as_str().to_owned())
        }
        RoomChange::Offer => Plan::Offer(room),
        RoomChange::Notify(level) => Plan::Notify(room, *level),
        RoomChange::End => Plan::End(room),
    })
}

fn deed_of(change: &RoomChange, me: &Principal) -> Deed {
    match change {
        RoomChange::Join(None) => Deed::Join,
        RoomChange::Join(Some(_)) | RoomChange::Readd(_) => Deed::AddMember,
        RoomChange::Leave(Some(name)) if *name != me.name => Deed::RemoveMember,
        RoomChange::Leave(_) | RoomChange::Inherit(_) => Deed::Read,
        RoomChange::Topic(_) => Deed::SetTopic,
        RoomChange::MembersSetTopic(_) | RoomChange::Open(_) | RoomChange::Notify(_) => Deed::ChangeRoom,
        RoomChange::Owner(_) | RoomChange::Offer | RoomChange::End => Deed::GiveUp,
    }
}

fn join<S: Storage>(storage: &S, quota: &Quota, me: &Principal, name: &Name) -> OrRefused<Plan, S> {
    let Ok(room) = catch_refusal(room(storage, name))? else {
        name.check_reserved_characters().map_err(|_| Refused(ErrCode::BadName))?;
        if storage.rooms_count()? >= quota.rooms.unwrap_or(u64::MAX) {
            return Err(Refused(ErrCode::TooMany));
        }
        return check_room_limit(storage, quota, me.id, None).map(|()| Plan::Create(name.clone()));
    };
    if storage.member(room.id, me.id)?.is_some() {
        return Ok(Plan::Stay(room));
    }
    if !may(storage, me.id, Deed::Join, &room)? {
        return Err(Refused(ErrCode::Forbidden));
    }
    enter(storage, quota, room, me.clone(), None)
}

/// Plans that the member `by` adds the account `name`. An account that has left cannot be added again by the member that added it before.
/// One that the owner removed from a private room can be added again only by the owner. `may_readd` lifts the first of these rules.
fn add<S: Storage>(
    storage: &S,
    quota: &Quota,
    room: Room,
    by: &Principal,
    name: &Name,
    may_readd: bool,
) -> OrRefused<Plan, S> {
    let id = storage.account_id(name)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    if storage.member(room.id, id)?.is_some() {
        return Ok(Plan::Stay(room));
    }
    refuse_program(storage, name)?;
    if has_blocked(storage, id, by.id)? {
        return Err(Refused(ErrCode::Forbidden));
    }
    if storage.has_feature(Feature::RoomOrigins) && !may_readd {
        let departure = |added_by| Departure { room: room.id, account: id, added_by };
        let was_removed = !room.open
            && !may(storage, by.id, Deed::RemoveMember, &room)?
            && storage.has_departure(&departure(None))?;
        if was_removed || storage.has_departure(&departure(Some(by.id)))? {
            return Err(Refused(ErrCode::Forbidden));
        }
    }
    enter(storage, quota, room, Principal { name: name.clone(), id }, Some(by.id))
}

/// Plans that `who` enters the room, if the limits of the room and of the account allow it. `by` is the member that adds it, if any.
fn enter<S: Storage>(
    storage: &S,
    quota: &Quota,
    room: Room,
    who: Principal,
    by: Option<AccountId>,
) -> OrRefused<Plan, S> {
    check_limits(storage, quota, &room, who.id, by).map(|()| Plan::Enter(room, who))
}

/// Checks that the room may have one more member, and the account one more room.
pub(crate) fn check_limits<S: Storage>(
    storage: &S,
    quota: &Quota,
    room: &Room,
    account: AccountId,
    added_by: Option<AccountId>,
) -> OrRefused<(), S> {
    if quota.room_members.is_some_and(|max| room.members >= max) {
        return Err(Refused(ErrCode::TooMany));
    }
    check_room_limit(storage, quota, account, added_by)
}

/// Checks that the account may be in one more room. `added_by` is the member that adds it, or `None` if it joins by itself.
///
/// Rooms that it joined and rooms to which it was added are counted separately, so that others cannot keep it from joining. Additions are
/// also limited for each member, so that one member cannot keep others from adding it.
fn check_room_limit<S: Storage>(
    storage: &S,
    quota: &Quota,
    account: AccountId,
    added_by: Option<AccountId>,
) -> OrRefused<(), S> {
    if quota.account_rooms.is_none() && added_by.is_none() {
        return Ok(());
    }
    // Empty rooms that the account created count too: otherwise one account could use up all rooms.
    let counts_empty_rooms = added_by.is_none() && storage.has_feature(Feature::RoomOrigins);
    let empty = if counts_empty_rooms { storage.empty_rooms_of(account, usize::MAX)?.len() } else { 0 };
    let bound = storage.rooms_bound(account)? + empty as u64;
    if quota.account_rooms.is_none_or(|max| bound < max) && (added_by.is_none() || bound < ADDED_ROOMS_MAX as u64) {
        return Ok(());
    }
    let rooms = storage.rooms_of(account, usize::MAX)?;
    let count =
        |counts: &dyn Fn(Option<AccountId>) -> bool| rooms.iter().filter(|(_, member)| counts(member.added_by)).count();
    let by_others = count(&|by| by.is_some());
    let (all, by_this_one) = match added_by {
        _ if !storage.has_feature(Feature::RoomOrigins) => {
            (rooms.len(), if added_by.is_some() { by_others } else { 0 })
        }
        Some(_) => (by_others, count(&|by| by == added_by)),
        None => (rooms.len() - by_others + empty, 0),
    };
    let is_full = quota.account_rooms.is_some_and(|max| all as u64 >= max);
    if is_full || by_this_one >= ADDED_ROOMS_MAX { Err(Refused(ErrCode::TooMany)) } else { Ok(()) }
}

/// Returns the membership of the account `name`, or refuses if there is no such account, or it is not a member.
pub(crate) fn other_member<S: Storage>(storage: &S, room: &Room, name: &Name) -> OrRefused<RoomMember, S> {
    let id = storage.account_id(name)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    storage.member(room.id, id)?.ok_or(Refused(ErrCode::NotAMember))
}

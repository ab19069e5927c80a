//! Who owns a room next: when its owner offers it to the next member, and when its owner leaves.
//!
//! A program that creates a room for its alerts should not end up as its owner. So a member can decline to inherit a room, and
//! an owner that offers a room declines it too. The server cannot simply skip programs, because a program can use any account, and a person
//! may want to own one room but not another.

use crate::features::Feature;
use crate::storage::Storage;
use crate::types::{AccountId, Choice, MemberRecord, Room, RoomMember};

/// Offers a room to the next account that joins it.
pub(super) fn offer<S: Storage>(storage: &mut S, room: AccountId) -> Result<(), S::Error> {
    storage.set_choice(room, room, Choice::Offered, true)
}

/// Withdraws the offer of a room, and returns whether there was one.
pub(super) fn take_offer<S: Storage>(storage: &mut S, room: &Room) -> Result<bool, S::Error> {
    let is_offered =
        storage.has_feature(Feature::RoomOffers) && storage.choices_about(room.id, room.id)?.contains(&Choice::Offered);
    if is_offered {
        storage.set_choice(room.id, room.id, Choice::Offered, false)?;
    }
    Ok(is_offered)
}

/// Records whether a member declines to inherit a room. Does nothing before log format 10.
pub(super) fn set_declines<S: Storage>(
    storage: &mut S,
    room: AccountId,
    member: AccountId,
    declines: bool,
) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::MemberRecords) {
        return Ok(());
    }
    let record = storage.member_record(room, member)?;
    if record.declines == declines {
        return Ok(());
    }
    storage.set_member_record(room, member, &MemberRecord { declines, ..record })
}

/// Returns whether the account can become an owner without being named. A suspended one could not manage the room.
fn is_eligible<S: Storage>(storage: &S, account: AccountId) -> Result<bool, S::Error> {
    Ok(!storage.has_feature(Feature::Safeguards) || !storage.is_suspended(account)?)
}

/// Gives the room to a new member if it is on offer or has no owner. Returns the owner who offered it, if any.
pub(super) fn pass_to_newcomer<S: Storage>(
    storage: &mut S,
    room: &mut Room,
    newcomer: AccountId,
) -> Result<Option<AccountId>, S::Error> {
    // Anybody can join an open room, and an owner can delete its history. An import adds its members before it opens the room.
    let awaits_appointment =
        room.owner.is_none() && room.creator.is_none() && room.open && storage.has_feature(Feature::Safeguards);
    if awaits_appointment || !is_eligible(storage, newcomer)? {
        return Ok(None);
    }
    let giver = if take_offer(storage, room)? { room.owner.take() } else { None };
    room.owner = room.owner.or(Some(newcomer));
    Ok(giver)
}

/// Chooses the owner of a room whose owner has left: the eligible member that joined first, of those that do not decline. If all decline,
/// the first of them keeps the room until the next account joins.
pub(super) fn choose_heir<S: Storage>(storage: &mut S, room: &Room) -> Result<Option<RoomMember>, S::Error> {
    if !storage.has_feature(Feature::MemberRecords) {
        return storage.first_member(room.id);
    }
    let mut heir = match storage.first_heir(room.id)? {
        Some(heir) => Some(heir),
        None => storage.first_member(room.id)?,
    };
    if let Some(first) = &heir
        && !is_eligible(storage, first.account)?
    {
        heir = first_eligible(storage, room.id)?;
    }
    match &heir {
        Some(keeper) if storage.member_record(room.id, keeper.account)?.declines => offer(storage, room.id)?,
        None if !storage.has_feature(Feature::Safeguards) => {}
        _ => {
            take_offer(storage, room)?;
        }
    }
    Ok(heir)
}

/// Returns the first eligible member that does not decline, or else the first that does. It reads all members.
fn first_eligible<S: Storage>(storage: &S, room: AccountId) -> Result<Option<RoomMember>, S::Error> {
    let mut members = storage.members(room, None, usize::MAX)?;
    members.sort_by_key(|member| member.joined);
    let mut keeper = None;
    for member in members {
        if !is_eligible(storage, member.account)? {
            continue;
        }
        if !storage.member_record(room, member.account)?.declines {
            return Ok(Some(member));
        }
        keeper = keeper.or(Some(member));
    }
    Ok(keeper)
}

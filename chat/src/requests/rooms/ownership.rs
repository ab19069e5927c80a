//! Who owns a room next: when its owner offers it to the next member, and when its owner leaves.
//!
//! A program that creates a room for its alerts should not end up as its owner. So a member can decline to inherit a room, and
//! an owner that offers a room declines it too.

use crate::{AccountId, Choice, MemberRecord, Room, RoomMember, Storage};

/// The first log format (version of the replicated log's rules) in which a room can be put on offer, so that the next
/// account that joins it becomes its owner.
pub const ROOM_OFFERS_FORMAT: u64 = 8;

/// The first log format (version of the replicated log's rules) in which a member can decline to become a room's owner
/// when the owner leaves, and an owner can add back an account that has left. Both are stored in [`MemberRecord`]s.
pub const MEMBER_RECORDS_FORMAT: u64 = 10;

/// Offers a room to the next account that joins it.
pub(super) fn offer<S: Storage>(storage: &mut S, room: AccountId) -> Result<(), S::Error> {
    storage.set_choice(room, room, Choice::Offered, true)
}

/// Withdraws the offer of a room, and returns whether there was one.
pub(super) fn take_offer<S: Storage>(storage: &mut S, room: &Room) -> Result<bool, S::Error> {
    let is_offered = storage.format_version() >= ROOM_OFFERS_FORMAT
        && storage.choices_about(room.id, room.id)?.contains(&Choice::Offered);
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
    if storage.format_version() < MEMBER_RECORDS_FORMAT {
        return Ok(());
    }
    let record = storage.member_record(room, member)?;
    if record.declines == declines {
        return Ok(());
    }
    storage.set_member_record(room, member, &MemberRecord { declines, ..record })
}

/// Chooses the owner of a room whose owner has left: the member that joined first, of those that do not decline. If all decline, the
/// first of them keeps the room until the next account joins.
pub(super) fn choose_heir<S: Storage>(storage: &mut S, room: &Room) -> Result<Option<RoomMember>, S::Error> {
    if storage.format_version() < MEMBER_RECORDS_FORMAT {
        return storage.first_member(room.id);
    }
    if let Some(heir) = storage.first_heir(room.id)? {
        take_offer(storage, room)?;
        return Ok(Some(heir));
    }
    let keeper = storage.first_member(room.id)?;
    if keeper.is_some() {
        offer(storage, room.id)?;
    }
    Ok(keeper)
}

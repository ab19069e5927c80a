//! Looks up a room on behalf of an account.

use crate::requests::admin::can_see;
use crate::rules::context::{OrRefused, Refused};
use crate::{AccountId, ErrCode, Name, Room, RoomMember, Storage};

/// Returns the room with this name and the account's membership in it. Refuses if there is no such room, or the account is not a member.
pub(crate) fn room_and_membership<S: Storage>(
    storage: &S,
    account: AccountId,
    name: &Name,
) -> OrRefused<(Room, RoomMember), S> {
    let room = room(storage, name)?;
    storage.member(room.id, account)?.map(|me| (room, me)).ok_or(Refused(ErrCode::NotAMember))
}

/// Returns the room with this name. Refuses if there is no such room, or it is private and the account is not a member.
pub(crate) fn public_or_joined_room<S: Storage>(storage: &S, account: AccountId, name: &Name) -> OrRefused<Room, S> {
    let room = room(storage, name)?;
    if can_see(storage, account, &room)? { Ok(room) } else { Err(Refused(ErrCode::NotAMember)) }
}

/// Returns the room with this name, or refuses with `NO_SUCH_ROOM`.
pub(crate) fn room<S: Storage>(storage: &S, name: &Name) -> OrRefused<Room, S> {
    let id = storage.account_id(name)?.ok_or(Refused(ErrCode::NoSuchRoom))?;
    storage.room(id)?.ok_or(Refused(ErrCode::NoSuchRoom))
}

//! Looks up a room on behalf of an account.

use super::context::{OrRefused, Refused};
use crate::grammar::ErrCode;
use crate::storage::Storage;
use crate::types::{AccountId, Name, Room, RoomMember};

/// Returns the room with this name and the account's membership in it. Refuses as `Deed::Read` does.
pub(crate) fn room_and_membership<S: Storage>(
    storage: &S,
    account: AccountId,
    name: &Name,
) -> OrRefused<(Room, RoomMember), S> {
    let room = room(storage, name)?;
    storage.member(room.id, account)?.map(|me| (room, me)).ok_or(Refused(ErrCode::NotAMember))
}

/// Returns the room with this name, or refuses with `NO_SUCH_ROOM`.
pub(crate) fn room<S: Storage>(storage: &S, name: &Name) -> OrRefused<Room, S> {
    let id = storage.account_id(name)?.ok_or(Refused(ErrCode::NoSuchRoom))?;
    storage.room(id)?.ok_or(Refused(ErrCode::NoSuchRoom))
}

/// Returns whether the account still exists. `None` counts as an account that does not.
pub(crate) fn account_exists<S: Storage>(storage: &S, account: Option<AccountId>) -> Result<bool, S::Error> {
    let Some(account) = account else { return Ok(false) };
    let name = storage.name_of(account)?;
    Ok(name.map(|name| storage.account_id(&name)).transpose()?.flatten() == Some(account))
}

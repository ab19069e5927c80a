//! What an account may do because of its role, and what others have denied it.

use super::context::{OrRefused, Refused};
use crate::features::Feature;
use crate::grammar::ErrCode;
use crate::storage::Storage;
use crate::types::{AccountId, Choice, Room};

/// Returns whether `account` has blocked `other`.
pub(crate) fn has_blocked<S: Storage>(storage: &S, account: AccountId, other: AccountId) -> Result<bool, S::Error> {
    Ok(storage.has_feature(Feature::Choices) && storage.choices_about(account, other)?.contains(&Choice::Blocked))
}

/// Refuses an account that is not an admin.
pub(crate) fn require_admin<S: Storage>(storage: &S, account: AccountId) -> OrRefused<(), S> {
    if storage.profile(account)?.is_admin { Ok(()) } else { Err(Refused(ErrCode::Forbidden)) }
}

/// Returns whether an admin can see the room: it is open, or the admin is a member.
pub(crate) fn can_see<S: Storage>(storage: &S, admin: AccountId, room: &Room) -> Result<bool, S::Error> {
    Ok(room.open || storage.member(room.id, admin)?.is_some())
}

//! Who may manage keys, and what a program account may do.

use super::access::require_admin;
use super::context::{OrRefused, Refused};
use super::membership::{room, room_and_membership};
use crate::grammar::ErrCode;
use crate::storage::{IntegrationFilter, Storage};
use crate::types::{AccountId, KeyPurpose, Name, Room};

/// The keys that can trigger incidents and report heartbeats.
pub(crate) const PAGING: &[KeyPurpose] = &[KeyPurpose::Page];
/// The keys that can store a message. A monitor needs that for the rest of a long alert, and for a recovery.
pub(crate) const POSTING: &[KeyPurpose] = &[KeyPurpose::Page, KeyPurpose::Post];

/// Returns the room with this name, if the account is its owner, or an admin among its members.
pub(crate) fn managed_room<S: Storage>(storage: &S, account: AccountId, name: &Name) -> OrRefused<Room, S> {
    let (room, _) = room_and_membership(storage, account, name)?;
    if room.owner != Some(account) {
        require_admin(storage, account)?;
    }
    Ok(room)
}

/// Returns the room with this name, if the account is a member, or has a key for it with one of the `purposes`.
#[inline]
pub(crate) fn room_for<S: Storage>(
    storage: &S,
    account: AccountId,
    name: &Name,
    purposes: &[KeyPurpose],
) -> OrRefused<Room, S> {
    let room = room(storage, name)?;
    if storage.member(room.id, account)?.is_some() || has_key(storage, account, room.id, purposes)? {
        Ok(room)
    } else {
        Err(Refused(ErrCode::NotAMember))
    }
}

/// Returns whether the account has a key for the room with one of the `purposes`.
pub(crate) fn has_key<S: Storage>(
    storage: &S,
    account: AccountId,
    room: AccountId,
    purposes: &[KeyPurpose],
) -> Result<bool, S::Error> {
    let keys = storage.integrations(IntegrationFilter::Room(room))?;
    Ok(keys.iter().any(|key| key.program == account && purposes.contains(&key.purpose)))
}

/// Refuses with `FORBIDDEN` if `name` is a program account.
pub(crate) fn refuse_program<S: Storage>(storage: &S, name: &Name) -> OrRefused<(), S> {
    match storage.account(name)? {
        Some(account) if account.is_program() => Err(Refused(ErrCode::Forbidden)),
        _ => Ok(()),
    }
}

//! Who may do what. [`Deed`] lists all that needs a right, and [`may`] decides. `docs/reference/security.md` has the table.
//!
//! A right is not the whole rule: a block, a limit or an archive can still refuse the request. Old log entries are judged here too, so a
//! right that was there in a released format cannot be taken away without a new one.

use super::callers::takes_callers;
use super::context::{OrRefused, Refused};
use super::membership::room;
use crate::features::Feature;
use crate::grammar::ErrCode;
use crate::storage::{IntegrationFilter, Storage};
use crate::types::{AccountId, Choice, KeyPurpose, Name, Room};

/// Something that a request does. Each op names its deeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Deed {
    /// Needs no login.
    Connect,
    ManageOwnAccount,
    FindPeople,
    /// Create a room, or join a public one.
    Join,
    /// Search a room, or see its members or single messages.
    LookInto,
    /// Read a chat, and keep marks and settings for it.
    Read,
    Write,
    AddMember,
    SetTopic,
    ChangeRoom,
    RemoveMember,
    EraseOthers,
    /// Hand a room over, or delete it.
    GiveUp,
    Archive,
    ManageKeys,
    /// Open an incident, or report as a monitor or a job.
    Page,
    /// Page a room from outside, or ask who is on call there.
    Call,
    Answer,
    ReadSchedule,
    ReadCalendar,
    /// Enter an override or a swap, or hold pages for up to a day.
    Cover,
    HoldLong,
    SetSchedule,
    /// Erase a message or appoint an owner as an admin.
    Moderate,
    /// Concerns accounts, and no room: see [`require_admin`].
    Administer,
}

/// Returns whether an account may do a deed in a room.
#[inline]
pub(crate) fn may<S: Storage>(storage: &S, account: AccountId, deed: Deed, room: &Room) -> Result<bool, S::Error> {
    let is_owner = room.owner == Some(account);
    let is_member = || storage.member(room.id, account).map(|member| member.is_some());
    let can_see = || Ok(room.open || is_member()?);
    let has_key = |purposes| has_key(storage, account, room.id, purposes);
    Ok(match deed {
        Deed::Connect | Deed::ManageOwnAccount | Deed::FindPeople => true,
        Deed::Join | Deed::LookInto => can_see()?,
        Deed::Read | Deed::AddMember | Deed::Answer | Deed::ReadSchedule | Deed::Cover => is_member()?,
        Deed::Write => is_member()? || has_key(POSTING)?,
        Deed::Page => is_member()? || has_key(PAGING)?,
        Deed::ReadCalendar => is_member()? || has_key(&[KeyPurpose::Calendar])?,
        Deed::Call => takes_callers(storage, room.id)?,
        Deed::SetTopic => is_owner || is_member()? && members_set_topic(storage, room.id)?,
        Deed::ChangeRoom
        | Deed::RemoveMember
        | Deed::EraseOthers
        | Deed::GiveUp
        | Deed::HoldLong
        | Deed::SetSchedule => is_owner,
        Deed::ManageKeys => is_owner || is_member()? && is_admin(storage, account)?,
        Deed::Archive => is_owner || is_admin(storage, account)? && can_see()?,
        Deed::Moderate => is_admin(storage, account)? && can_see()?,
        Deed::Administer => is_admin(storage, account)?,
    })
}

/// Refuses a deed that the account may not do: with `FORBIDDEN` if it is a member, and otherwise with `NOT_A_MEMBER`.
#[inline]
pub(crate) fn require<S: Storage>(storage: &S, account: AccountId, deed: Deed, room: &Room) -> OrRefused<(), S> {
    if may(storage, account, deed, room)? {
        return Ok(());
    }
    Err(Refused(if storage.member(room.id, account)?.is_some() { ErrCode::Forbidden } else { ErrCode::NotAMember }))
}

/// Returns the room with this name, if the account may do the deed there.
#[inline]
pub(crate) fn room_for<S: Storage>(storage: &S, account: AccountId, deed: Deed, name: &Name) -> OrRefused<Room, S> {
    let room = room(storage, name)?;
    require(storage, account, deed, &room).map(|()| room)
}

/// Like [`room_for`], for what admins do. A room that an admin cannot see does not exist.
pub(crate) fn room_for_admin<S: Storage>(
    storage: &S,
    account: AccountId,
    deed: Deed,
    name: &Name,
) -> OrRefused<Room, S> {
    let room = room(storage, name)?;
    if may(storage, account, deed, &room)? {
        return Ok(room);
    }
    require_admin(storage, account).and(Err(Refused(ErrCode::NoSuchRoom)))
}

/// Refuses an account that may not do [`Deed::Administer`].
pub(crate) fn require_admin<S: Storage>(storage: &S, account: AccountId) -> OrRefused<(), S> {
    if is_admin(storage, account)? { Ok(()) } else { Err(Refused(ErrCode::Forbidden)) }
}

fn is_admin<S: Storage>(storage: &S, account: AccountId) -> Result<bool, S::Error> {
    Ok(storage.profile(account)?.is_admin)
}

/// Returns whether the owner of the room lets all its members set the topic.
pub(crate) fn members_set_topic<S: Storage>(storage: &S, room: AccountId) -> Result<bool, S::Error> {
    Ok(storage.has_feature(Feature::MembersSetTopic)
        && storage.choices_about(room, room)?.contains(&Choice::MembersSetTopic))
}

/// The keys that can trigger incidents and report heartbeats.
pub(crate) const PAGING: &[KeyPurpose] = &[KeyPurpose::Page];
/// The keys that can store a message. A monitor needs that for the rest of a long alert, and for a recovery.
pub(crate) const POSTING: &[KeyPurpose] = &[KeyPurpose::Page, KeyPurpose::Post];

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

/// Refuses with `FORBIDDEN` if `name` is a program account, which can have no role in a room.
pub(crate) fn refuse_program<S: Storage>(storage: &S, name: &Name) -> OrRefused<(), S> {
    match storage.account(name)? {
        Some(account) if account.is_program() => Err(Refused(ErrCode::Forbidden)),
        _ => Ok(()),
    }
}

/// Returns whether `account` has blocked `other`.
pub(crate) fn has_blocked<S: Storage>(storage: &S, account: AccountId, other: AccountId) -> Result<bool, S::Error> {
    Ok(storage.has_feature(Feature::Choices) && storage.choices_about(account, other)?.contains(&Choice::Blocked))
}

//! Answers `rooms` and `members`.

use crate::core::archive::is_archived;
use crate::core::context::OrRefused;
use crate::core::rights::{Deed, may, room_for};
use crate::requests::rooms::MemberSummary;
use crate::storage::Storage;
use crate::types::{AccountId, Name, Room, RoomMember};

/// Reads up to `limit` rooms whose names follow `after`. Returns those that the account may see, and the name after which to continue, or
/// `None` if there are no more.
pub(crate) fn rooms<S: Storage>(
    storage: &S,
    account: AccountId,
    after: Option<&Name>,
    limit: usize,
) -> Result<(Vec<Room>, Option<Name>), S::Error> {
    let mut seen = Vec::new();
    storage.rooms(after, &mut |room| {
        seen.push(room);
        seen.len() < limit
    })?;
    let next = if seen.len() < limit { None } else { seen.last().map(|room| room.name.clone()) };
    let mut shown = Vec::new();
    for room in seen {
        if may(storage, account, Deed::LookInto, &room)? {
            shown.push(room);
        }
    }
    Ok((shown, next))
}

/// Like [`rooms`], but returns only the archived ones.
pub(crate) fn archived<S: Storage>(
    storage: &S,
    account: AccountId,
    after: Option<&Name>,
    limit: usize,
) -> Result<(Vec<Room>, Option<Name>), S::Error> {
    let (all, next) = rooms(storage, account, after, limit)?;
    let mut rooms = Vec::new();
    for room in all {
        if is_archived(storage, room.id)? {
            rooms.push(room);
        }
    }
    Ok((rooms, next))
}

/// Answers `members` with a page of the room's members, the owner first, and their total number.
pub(crate) fn members<S: Storage>(
    storage: &S,
    account: AccountId,
    name: &Name,
    after: Option<&Name>,
    limit: usize,
) -> OrRefused<(Vec<MemberSummary>, u64), S> {
    let room = room_for(storage, account, Deed::LookInto, name)?;
    let owner = match room.owner {
        Some(owner) => storage.member(room.id, owner)?,
        None => None,
    };
    let shown = |owner| move |member: RoomMember| MemberSummary { name: member.name, owner, online: false };
    let mut page: Vec<_> = owner.iter().filter(|_| after.is_none()).cloned().map(shown(true)).collect();
    // All others come after the owner, whatever their names.
    let after = after.filter(|after| owner.as_ref().is_none_or(|owner| owner.name != **after));
    // One more than is shown, because the owner is among them.
    let others = storage.members(room.id, after, limit.saturating_add(1))?;
    page.extend(others.into_iter().filter(|member| room.owner != Some(member.account)).map(shown(false)));
    page.truncate(limit);
    Ok((page, room.members))
}

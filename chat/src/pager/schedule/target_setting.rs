//! The setting `then`, which names a room's *targets*: the people and the rooms that it pages after the first people of its own order.

use super::rotations::{announce, check_set, notify_of_change};
use crate::core::callers::takes_callers;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::membership;
use crate::core::outcome::Outcome;
use crate::grammar::{ErrCode, comma_separated};
use crate::limits::TARGETED_BY_MAX;
use crate::pager::arguments::NamedTargets;
use crate::pager::incidents::events::register_room;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::{AccountId, Name, Principal, Room};

/// Exists while a room has targets.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::pager) struct TargetSetting {
    /// The owner who has set it.
    author: AccountId,
    /// The number of the room's own people who come first.
    pub after: u64,
    /// The accounts and the rooms. Some may be deleted.
    pub ids: Vec<AccountId>,
}

/// The rooms that have this one as a target. Some may be deleted.
#[derive(Default)]
struct TargetedBy(Vec<AccountId>);

encode_fields! { TargetSetting { author, after, ids } TargetedBy { 0 } }

impl Row for TargetSetting {
    const TABLE: &'static str = "targets";
    type Owner = AccountId;
    type Key = ();
}

impl Row for TargetedBy {
    const TABLE: &'static str = "targeted_by";
    type Owner = AccountId;
    type Key = ();
}

/// What a room may know about the schedule of a room that is its target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::pager) enum Access {
    /// The target is public, or has the same owner.
    Full,
    /// The target is private and takes callers.
    AsCaller,
}

impl TargetSetting {
    pub fn read<S: Storage>(storage: &S, room: AccountId) -> Result<Option<Self>, S::Error> {
        storage.row(room, &())
    }

    /// Returns by which right a room with this `owner` uses a target, if any. The author counts too, so that a private target stays if
    /// only the room passes to somebody else.
    pub fn access_to<S: Storage>(
        &self,
        storage: &S,
        owner: Option<AccountId>,
        target: &Room,
    ) -> Result<Option<Access>, S::Error> {
        if target.open || target.owner.is_some_and(|its| its == self.author || Some(its) == owner) {
            return Ok(Some(Access::Full));
        }
        Ok(takes_callers(storage, target.id)?.then_some(Access::AsCaller))
    }
}

/// Returns the rooms that have this room as a target.
pub(super) fn targeted_by<S: Storage>(storage: &S, room: AccountId) -> Result<Vec<AccountId>, S::Error> {
    let TargetedBy(ids) = storage.row(room, &())?.unwrap_or_default();
    let mut existing = Vec::new();
    for id in ids {
        existing.extend(storage.room(id)?.map(|room| room.id));
    }
    Ok(existing)
}

/// Returns whether a room names this account itself as a target.
pub(crate) fn is_target<S: Storage>(storage: &S, room: AccountId, account: AccountId) -> Result<bool, S::Error> {
    Ok(TargetSetting::read(storage, room)?.is_some_and(|setting| setting.ids.contains(&account)))
}

/// Returns whether an account is one of a room's targets, or is in the schedule of one.
pub(super) fn is_among_targets<S: Storage>(storage: &S, room: AccountId, account: AccountId) -> Result<bool, S::Error> {
    for id in TargetSetting::read(storage, room)?.into_iter().flat_map(|setting| setting.ids) {
        let is_scheduled = storage.room(id)?.is_some()
            && storage.room_paging(id)?.is_some_and(|paging| paging.accounts().any(|one| one == account));
        if id == account || is_scheduled {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the room whose targets `me` wants to set, and its new setting.
pub(in crate::pager) fn check<S: Storage>(
    storage: &S,
    me: &Principal,
    room: &Name,
    named: Option<&NamedTargets>,
) -> OrRefused<(Room, Option<TargetSetting>), S> {
    let (room, _) = check_set(storage, me, room, &[])?;
    let Some(NamedTargets { after, names }) = named else { return Ok((room, None)) };
    let mut setting = TargetSetting { author: me.id, after: *after, ids: Vec::new() };
    for name in names {
        if !name.is_room() {
            setting.ids.push(storage.account_id(name)?.ok_or(Refused(ErrCode::NoSuchUser))?);
            continue;
        }
        let target = membership::room(storage, name)?;
        if target.id == room.id {
            return Err(Refused(ErrCode::BadRequest));
        }
        setting.access_to(storage, room.owner, &target)?.ok_or(Refused(ErrCode::Forbidden))?;
        if targeted_by(storage, target.id)?.iter().filter(|other| **other != room.id).count() >= TARGETED_BY_MAX {
            return Err(Refused(ErrCode::TooMany));
        }
        setting.ids.push(target.id);
    }
    Ok((room, Some(setting)))
}

/// Replaces or removes a room's targets.
pub(in crate::pager) fn set<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Name,
    named: Option<&NamedTargets>,
) -> OrRefused<Outcome, S> {
    let (room, new) = check(storage, me, room, named)?;
    let old = TargetSetting::read(storage, room.id)?;
    if old == new {
        return Ok(Outcome::RoomSet);
    }
    register_room(storage, room.id)?;
    announce(storage, entry, me, room.id, &describe(named))?;
    let [old_ids, new_ids] = [&old, &new].map(|setting| setting.as_ref().map_or(&[][..], |setting| &setting.ids));
    for &target in old_ids.iter().chain(new_ids) {
        if storage.room(target)?.is_some() {
            let mut rooms = targeted_by(storage, target)?;
            rooms.retain(|other| *other != room.id);
            rooms.extend(new_ids.contains(&target).then_some(room.id));
            storage.set_row(target, &(), entry.index, &TargetedBy(rooms))?;
        }
    }
    match &new {
        Some(setting) => storage.set_row(room.id, &(), entry.index, setting)?,
        None => storage.remove_row::<TargetSetting>(room.id, &())?,
    }
    Ok(notify_of_change(entry, me, &room))
}

fn describe(named: Option<&NamedTargets>) -> String {
    let Some(NamedTargets { after, names }) = named else { return "let only the rotation be paged".to_owned() };
    let first = if *after == 1 { "person".to_owned() } else { format!("{after} people") };
    format!("set who is paged after the first {first}: {}", comma_separated(names))
}

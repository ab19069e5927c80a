//! Reads a room's targets with their schedules, and finds those that it cannot page.

use std::collections::BTreeSet;

use super::held::HoursFor;
use super::room_schedule::{Schedule, schedule};
use super::rosters;
use super::rosters::Source;
use super::target_setting::{Access, TargetSetting};
use crate::grammar::Millis;
use crate::grammar::code::tokens;
use crate::storage::encoding::encode_fields;
use crate::storage::{Encoding, Row, Storage};
use crate::types::AccountId;
use crate::types::pager::{PagingHours, Roster};

/// Whom a room pages after the first people of its own order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Targets {
    /// The number of those first people.
    pub after: usize,
    /// The targets, in the order in which they are paged.
    pub list: Vec<Target>,
}

/// A person, or a room that stands for its one person on call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// The id of the account or the room.
    pub id: AccountId,
    /// What it is now.
    pub kind: TargetKind,
    /// The room's own schedule, without its targets. A person is a rotation of one. It is empty if the target cannot be used.
    pub roster: Roster,
    /// The room's paging hours, if they hold everything. Outside them, its person is off duty.
    pub hours: Option<PagingHours>,
}

/// What a [`Target`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TargetKind {
    /// An account.
    Person,
    /// A room whose people may be named.
    Room,
    /// A private room that takes callers. Of its people, only those who are paged may be named.
    Callable,
    /// A private room that may no longer be used.
    Private,
    /// An account or a room that was deleted.
    Gone,
}

/// A reason for which a target is left out of the order, now or in some shift.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Skip {
    /// The id of the target.
    pub target: AccountId,
    /// The person who is left out, if there is one that may be named.
    pub person: Option<AccountId>,
    /// The reason.
    pub cause: SkipCause,
}

tokens! {
    /// Why a target is skipped. The positions are stored.
    SkipCause {
        /// The person is not in the room that would page them.
        NoMember = "no_member",
        /// The person is suspended.
        Suspended = "suspended",
        /// The target was deleted.
        Gone = "gone",
        /// The target is a private room that may not be used.
        Private = "private",
        /// The target is a room without anybody in its schedule.
        Empty = "empty",
    }
}

/// The skips of which a room was told, and that have lasted since.
#[derive(Default, PartialEq, Eq)]
struct ToldSkips(Vec<Skip>);

encode_fields! { Skip { target, person, cause } ToldSkips { 0 } }

impl Row for ToldSkips {
    const TABLE: &'static str = "told_skips";
    type Owner = AccountId;
    type Key = ();
}

impl Encoding for SkipCause {
    fn encode(&self, out: &mut String) {
        (*self as u64).encode(out);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        Self::ALL.get(usize::try_from(u64::decode(rest)?).ok()?).copied()
    }
}

pub(super) fn read<S: Storage>(storage: &S, room: AccountId, source: Source) -> Result<Targets, S::Error> {
    let Some(setting) = TargetSetting::read(storage, room)? else { return Ok(Targets::default()) };
    let owner = storage.room(room)?.and_then(|room| room.owner);
    let mut list = Vec::new();
    for &id in &setting.ids {
        let (kind, roster) = match storage.room(id)? {
            Some(target) => match setting.access_to(storage, owner, &target)? {
                Some(Access::Full) => (TargetKind::Room, rosters::of_room(storage, id, source)?),
                Some(Access::AsCaller) => (TargetKind::Callable, rosters::of_room(storage, id, source)?),
                None => (TargetKind::Private, Roster::default()),
            },
            None if exists(storage, id)? => (TargetKind::Person, rosters::of_person(storage, id)?),
            None => (TargetKind::Gone, Roster::default()),
        };
        let is_room = matches!(kind, TargetKind::Room | TargetKind::Callable);
        let hours =
            if is_room && HoursFor::read(storage, id)? == HoursFor::All { storage.duty(id)?.hours } else { None };
        list.push(Target { id, kind, roster, hours });
    }
    Ok(Targets { after: setting.after as usize, list })
}

fn exists<S: Storage>(storage: &S, id: AccountId) -> Result<bool, S::Error> {
    Ok(storage.name_of(id)?.map_or(Ok(None), |name| storage.account_id(&name))? == Some(id))
}

impl Targets {
    /// Returns the people of all targets who are not suspended, whether or not they are members.
    pub(super) fn people(&self) -> BTreeSet<AccountId> {
        self.list.iter().flat_map(|target| &target.roster.available).copied().collect()
    }
}

impl Schedule {
    /// Returns why targets are skipped, at the time `now` or later, in the order of the targets.
    pub fn skips(&self, now: Millis) -> Vec<Skip> {
        let mut skips = Vec::new();
        for Target { id, kind, roster, .. } in &self.targets.list {
            let mut add = |person, cause| skips.push(Skip { target: *id, person, cause });
            let coming = roster.overrides.iter().filter(|one| one.until > now).map(|one| one.account);
            let mut people = BTreeSet::from_iter(roster.rotation.iter().copied().chain(coming));
            people.retain(|person| roster.available.contains(person));
            let mut outsiders = people.difference(&self.available);
            match kind {
                TargetKind::Gone => add(None, SkipCause::Gone),
                TargetKind::Private => add(None, SkipCause::Private),
                TargetKind::Person if people.is_empty() => add(Some(*id), SkipCause::Suspended),
                _ if people.is_empty() => add(None, SkipCause::Empty),
                TargetKind::Callable if outsiders.next().is_some() => add(None, SkipCause::NoMember),
                _ => outsiders.for_each(|person| add(Some(*person), SkipCause::NoMember)),
            }
        }
        skips
    }
}

/// Returns the skips of which the room has yet to be told.
pub(in crate::pager) fn untold_skips<S: Storage>(
    storage: &S,
    room: AccountId,
    schedule: &Schedule,
    now: Millis,
) -> Result<Vec<Skip>, S::Error> {
    let mut skips = schedule.skips(now);
    if !skips.is_empty() {
        let ToldSkips(told) = storage.row(room, &())?.unwrap_or_default();
        skips.retain(|skip| !told.contains(skip));
    }
    Ok(skips)
}

/// Records that the announcement in the entry `index` has told the room of all its skips.
pub(super) fn record_skips<S: Storage>(
    storage: &mut S,
    index: u64,
    room: AccountId,
    now: Millis,
) -> Result<(), S::Error> {
    let has_targets = TargetSetting::read(storage, room)?.is_some();
    let skips = ToldSkips(if has_targets { schedule(storage, room)?.skips(now) } else { Vec::new() });
    if storage.row::<ToldSkips>(room, &())?.unwrap_or_default() == skips {
        return Ok(());
    }
    storage.set_row(room, &(), index, &skips)
}

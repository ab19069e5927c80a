//! Reads a room's schedule, and the members that it pages without one.

use std::collections::{BTreeMap, BTreeSet};

use super::held::HoursFor;
use super::rosters::Source;
use super::targets::Targets;
use super::{rosters, targets};
use crate::limits::PAGED_ALL_MAX;
use crate::pager::notices::is_program;
use crate::storage::Storage;
use crate::types::pager::{Absence, Duty, RoomPaging, Roster};
use crate::types::{AccountId, Name};

/// Everything from which a room's on-call order follows at any time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schedule {
    /// The room's settings.
    pub paging: RoomPaging,
    /// The room's holds, and who was last announced as being on call.
    pub duty: Duty,
    /// What its paging hours hold.
    pub hours_for: HoursFor,
    /// Whom it pages after its first people.
    pub targets: Targets,
    /// The name of each account in the rotation, the overrides and the maintenance, and of the targets and their people.
    pub names: BTreeMap<AccountId, Name>,
    /// The scheduled accounts that can be paged, because they are members of the room and are not suspended.
    pub available: BTreeSet<AccountId>,
    /// The absences of those in the rotation and the overrides.
    pub absences: BTreeMap<AccountId, Vec<Absence>>,
}

impl Schedule {
    /// Returns whether somebody is on call even without an override.
    pub(crate) fn has_rotation(&self) -> bool {
        self.paging.rotation.iter().any(|account| self.available.contains(account))
    }

    /// Returns the absences of a person of the room's own schedule, or of a target.
    pub fn absences_of(&self, account: AccountId) -> &[Absence] {
        let of_targets = self.targets.list.iter().map(|target| &target.roster.absences);
        [&self.absences].into_iter().chain(of_targets).find_map(|all| all.get(&account)).map_or(&[], Vec::as_slice)
    }
}

pub(crate) fn schedule<S: Storage>(storage: &S, room: AccountId) -> Result<Schedule, S::Error> {
    schedule_with(storage, room, storage.room_paging(room)?.unwrap_or_default())
}

pub(crate) fn schedule_with<S: Storage>(
    storage: &S,
    room: AccountId,
    paging: RoomPaging,
) -> Result<Schedule, S::Error> {
    let roster = rosters::read(storage, room, &paging)?;
    complete(storage, room, paging, roster, Source::Members)
}

/// Reads a schedule for a list of its coming duties.
pub(crate) fn schedule_for_list<S: Storage>(storage: &S, room: AccountId) -> Result<Schedule, S::Error> {
    let roster = rosters::of_room(storage, room, Source::Announcement)?;
    complete(storage, room, storage.room_paging(room)?.unwrap_or_default(), roster, Source::Announcement)
}

fn complete<S: Storage>(
    storage: &S,
    room: AccountId,
    paging: RoomPaging,
    Roster { mut available, absences, .. }: Roster,
    source: Source,
) -> Result<Schedule, S::Error> {
    let duty = storage.duty(room)?;
    let targets = targets::read(storage, room, source)?;
    let people = targets.people();
    for &person in &people {
        if !available.contains(&person) && storage.member(room, person)?.is_some() {
            available.insert(person);
        }
    }
    let mut names = BTreeMap::new();
    let maintainers = duty.maintenance.iter().chain(&duty.planned).map(|maintenance| maintenance.by);
    add_names(storage, &mut names, paging.accounts().chain(maintainers))?;
    add_names(storage, &mut names, targets.list.iter().map(|target| target.id).chain(people))?;
    Ok(Schedule { paging, duty, hours_for: HoursFor::read(storage, room)?, targets, names, available, absences })
}

pub(crate) fn add_names<S: Storage>(
    storage: &S,
    names: &mut BTreeMap<AccountId, Name>,
    accounts: impl Iterator<Item = AccountId>,
) -> Result<(), S::Error> {
    for account in accounts {
        if !names.contains_key(&account) {
            names.extend(storage.name_of(account)?.map(|name| (account, name)));
        }
    }
    Ok(())
}

/// Returns the members that `@all` pages.
pub(crate) fn everyone<S: Storage>(storage: &S, room: AccountId) -> Result<Vec<AccountId>, S::Error> {
    let mut people = Vec::new();
    let mut after = None;
    while people.len() < PAGED_ALL_MAX {
        let members = storage.members(room, after.as_ref(), PAGED_ALL_MAX)?;
        let Some(last) = members.last() else { break };
        after = Some(last.name.clone());
        for member in members {
            if !storage.is_suspended(member.account)? && !is_program(storage, room, member.account)? {
                people.push(member.account);
            }
        }
    }
    people.truncate(PAGED_ALL_MAX);
    Ok(people)
}

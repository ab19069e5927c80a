//! The setting `then`, and the reviews of a room that follow from changes of its targets.

use super::calendar::Hours;
use super::roster::{DEFAULT_ROSTER, Roster};
use super::{Applying, Expected, Model, OrRefused, number};

/// The person for whom a target stands, and whether they are off duty.
pub type Person = Option<(u64, bool)>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TargetSetting {
    author: u64,
    pub after: usize,
    pub ids: Vec<u64>,
}

/// The schedule of a room without its own targets, or a rotation of one person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TargetRoster {
    pub roster: Roster,
    /// Those of its accounts that can be on call there.
    pub available: Vec<u64>,
    /// The room's paging hours, if they hold everything.
    pub hours: Option<Hours>,
}

impl TargetRoster {
    pub fn person_at(&self, time: u64) -> Person {
        let account = *self.roster.own_order_at(time, &self.available, None).first()?;
        let is_held = self.hours.as_ref().is_some_and(|hours| !hours.contains(time));
        Some((account, is_held || self.roster.is_absent(account, time)))
    }

    /// Returns the first time after `time` at which its person, or their duty, can change.
    pub fn next_change(&self, time: u64) -> Option<u64> {
        let (_, next) = self.roster.changes_around(&self.roster.absence_edges(&self.available), time);
        next.into_iter().chain(self.hours.as_ref().map(|hours| hours.next_change(time))).min()
    }
}

impl Roster {
    /// Inserts the people of the targets into the room's own order, of which `present` are not absent. `@all` is no member, and stays last.
    pub fn with_targets(&self, (own, present): &(Vec<u64>, usize), people: &[Person], members: &[u64]) -> Vec<u64> {
        let Some(then) = self.then.as_ref().filter(|_| !own.is_empty()) else { return own.clone() };
        let rank = |(at, account): (usize, &u64)| match members.contains(account) {
            true => (if at < then.after.min(*present) { 0 } else { 2 }, *account),
            false => (4, *account),
        };
        let mut ranked = Vec::from_iter(own.iter().enumerate().map(rank));
        let people = people.iter().flatten().filter(|(account, _)| members.contains(account));
        ranked.extend(people.map(|(account, is_off_duty)| (if *is_off_duty { 3 } else { 1 }, *account)));
        ranked.sort_by_key(|(rank, _)| *rank);
        let mut order = Vec::new();
        for (_, account) in ranked {
            order.extend(Some(account).filter(|account| !order.contains(account)));
        }
        order
    }

    pub fn has_target(&self, id: u64) -> bool {
        self.then.as_ref().is_some_and(|then| then.ids.contains(&id))
    }
}

impl Model {
    /// Applies `count|names`, or an empty field. No world has enough rooms to reach the limit on those with one target.
    pub(super) fn set_targets(&mut self, entry: Applying, me: u64, room: u64, value: &[&str]) -> OrRefused<Expected> {
        let mut deed = "let only the rotation be paged".to_owned();
        let mut then = None;
        if let [after, names] = *value {
            let mut ids = Vec::new();
            for name in names.split(' ') {
                let id = match name.starts_with('#') {
                    true => self.rooms.living(name).ok_or("NO_SUCH_ROOM")?,
                    false => self.living_account(name)?,
                };
                if id == room {
                    return Err("BAD_REQUEST");
                }
                if name.starts_with('#') && !self.may_use(entry, room, me, id) {
                    return Err("FORBIDDEN");
                }
                ids.push(id);
            }
            let first = if after == "1" { "person".to_owned() } else { format!("{after} people") };
            deed = format!("set who is paged after the first {first}: {}", names.replace(' ', ", "));
            then = Some(TargetSetting { author: me, after: number(after) as usize, ids });
        }
        if then == self.paging.roster(room).then {
            return Ok(Expected::RoomSet);
        }
        self.announce_schedule(entry, room, me, &deed);
        self.count("targets");
        Ok(self.store_roster(entry, room, Roster { then, ..self.paging.roster(room).clone() }))
    }

    fn may_use(&self, entry: Applying, room: u64, author: u64, target: u64) -> bool {
        let owner = self.rooms.owner(target);
        self.rooms.is_open(target, entry.id)
            || owner.is_some() && [Some(author), self.rooms.owner(room)].contains(&owner)
            || self.paging.roster(target).takes_callers
    }

    /// Returns whether an account or a room exists.
    pub(super) fn exists(&self, id: u64) -> bool {
        if self.rooms.is_room(id) { !self.rooms.has_ended(id) } else { self.living().any(|(_, living)| living == id) }
    }

    /// Returns the accounts that are targets of a room, or are in the schedule of one.
    pub fn people_of_targets(&self, room: u64) -> Vec<u64> {
        let ids = self.paging.roster(room).then.iter().flat_map(|then| then.ids.iter().copied());
        let people = |id| match self.rooms.is_room(id) {
            true => self.paging.roster(id).accounts().filter(|_| self.exists(id)).collect(),
            false => vec![id],
        };
        ids.flat_map(people).collect()
    }

    /// Outdates the handoffs of a room, and of those that have it as a target.
    pub(super) fn review(&mut self, entry: Applying, room: u64) {
        self.duty_mut(entry, room).handoff_version = entry.id;
        self.review_targeting(entry, room);
    }

    fn review_targeting(&mut self, entry: Applying, target: u64) {
        for room in Vec::from_iter(self.paging.rosters.keys().copied()) {
            if self.paging.roster(room).has_target(target) {
                self.duty_mut(entry, room).handoff_version = entry.id;
            }
        }
    }

    pub(super) fn review_access(&mut self, entry: Applying, room: u64) {
        if self.paging.roster(room).then.is_some() {
            self.duty_mut(entry, room).handoff_version = entry.id;
        }
        self.review_targeting(entry, room);
    }

    /// Follows what an entry has done to a room's targets.
    pub(super) fn update_targets(&mut self, entry: Applying, room: u64) {
        let then = self.paging.roster(room).then.clone();
        let mut targets = Vec::new();
        if let Some(TargetSetting { author, ids, .. }) = then {
            let has_other_access = |id: &u64| {
                let access = |at| {
                    let has_members = self.rooms.members_at(*id, at).next().is_some();
                    has_members.then(|| (self.rooms.owner_at(*id, at), self.rooms.is_open(*id, at)))
                };
                self.rooms.is_room(*id) && access(entry.id - 1) != access(entry.id)
            };
            let has_changed = |account: &u64| self.rooms.has_changed(room, *account, entry.id);
            if ids.iter().chain([&room]).any(has_other_access) || self.people_of_targets(room).iter().any(has_changed) {
                self.duty_mut(entry, room).handoff_version = entry.id;
            }
            let existing = ids.into_iter().filter(|id| self.exists(*id));
            targets.extend(existing.filter_map(|id| self.roster_of_target(entry, room, author, id)));
        }
        if targets != self.paging.roster(room).targets {
            self.store_roster(entry, room, Roster { targets, ..self.paging.roster(room).clone() });
        }
    }

    fn roster_of_target(&self, entry: Applying, room: u64, author: u64, id: u64) -> Option<TargetRoster> {
        let absences = self.paging.absences.clone();
        if !self.rooms.is_room(id) {
            let roster = Roster { rotation: vec![id], absences, ..DEFAULT_ROSTER.clone() };
            return Some(TargetRoster { roster, available: vec![id], hours: None });
        }
        let roster = Roster { absences, then: None, targets: Vec::new(), ..self.paging.roster(id).clone() };
        let mut available = self.rooms.available_throughout(id, entry.id, entry.id + 1);
        available.retain(|account| roster.accounts().any(|scheduled| scheduled == *account));
        let duty = self.duty(id);
        let hours = duty.hours.filter(|_| !duty.holds_only_warnings);
        self.may_use(entry, room, author, id).then_some(TargetRoster { roster, available, hours })
    }
}

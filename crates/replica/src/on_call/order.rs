//! Works out a room's whole on-call order: its own, with its targets inserted after the first people.
//!
//! A person is *off duty* while they are absent, and the person of a target room also while its paging hours hold everything. They come
//! after everybody else, so a target is on call if all of the room's own people are absent.
//!
//! A target stands for one person, and a room's targets have none of their own. So there are no cycles.

use std::collections::BTreeSet;
use std::iter::{from_fn, successors};

use chat::pager::{Roster, Schedule, Target};
use chat::{AccountId, Millis};

use super::holds::HoursCache;
use super::rotation::Rotation;

/// One list passes over at most this many changes of the order that make no difference to it.
const IGNORED_EDGES_MAX: usize = 200;

/// The time from one handoff, or start or end of an override, to the next. Anything else begins or ends one if it changes who is on call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Period {
    /// The account that is on call, if any.
    pub account: Option<AccountId>,
    /// The first instant of the period.
    pub from: Millis,
    /// The first instant after the period, if it ends.
    pub until: Option<Millis>,
}

/// A time in which the room's own order and the first two of the whole order stay the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stretch {
    /// The first account of the order, if any.
    pub on_call: Option<AccountId>,
    /// The second account of the order, if any.
    pub backup: Option<AccountId>,
    /// The first instant of the stretch.
    pub from: Millis,
    /// The first instant after the stretch, if it ends.
    pub until: Option<Millis>,
}

/// Whom a room pages, over time.
#[derive(Debug)]
pub struct Order<'a> {
    /// The order without the targets.
    pub own: Rotation<'a>,
    /// The number of its people who come before the targets.
    after: usize,
    /// The targets that have a member of the room among their people.
    targets: Vec<TargetOrder<'a>>,
    members: &'a BTreeSet<AccountId>,
}

/// For whom a target stands, over time.
#[derive(Debug)]
struct TargetOrder<'a> {
    rotation: Rotation<'a>,
    hours: Option<HoursCache<'a>>,
}

impl<'a> TargetOrder<'a> {
    fn new(Target { roster, hours, .. }: &'a Target) -> Self {
        Self { rotation: Rotation::of_roster(roster), hours: hours.as_ref().map(HoursCache::new) }
    }

    fn is_off_duty(&self, account: AccountId, at: Millis) -> bool {
        self.rotation.is_absent(account, at) || self.hours.as_ref().is_some_and(|hours| hours.excludes(at))
    }

    fn next_change(&self, at: Millis) -> Option<Millis> {
        let of_hours = self.hours.as_ref().and_then(|hours| hours.changes_around(at).1);
        self.rotation.next_change(at).into_iter().chain(of_hours).min()
    }

    fn last_change(&self, at: Millis) -> Option<Millis> {
        self.rotation.last_change(at).max(self.hours.as_ref().and_then(|hours| hours.changes_around(at).0))
    }
}

impl<'a> Order<'a> {
    /// Prepares the calculations for a room's schedule.
    pub fn new(schedule: &'a Schedule) -> Self {
        let members = &schedule.available;
        let usable = schedule.targets.list.iter().filter(|target| !target.roster.available.is_disjoint(members));
        let targets = usable.map(TargetOrder::new).collect();
        Self { own: Rotation::new(schedule), after: schedule.targets.after, targets, members }
    }

    /// Prepares the calculations for an earlier roster of the room, with its present targets.
    pub fn with_roster(schedule: &'a Schedule, roster: &'a Roster) -> Self {
        Self { own: Rotation::of_roster(roster), ..Self::new(schedule) }
    }

    /// Returns the accounts that an incident pages at the time `at`, first to last.
    pub fn at(&self, at: Millis) -> Vec<AccountId> {
        self.in_order(at).collect()
    }

    /// Returns that order, followed by `fallback` if the room's own consists only of the overrides of people who have become absent.
    pub fn with_fallback(&self, at: Millis, fallback: Option<AccountId>) -> Vec<AccountId> {
        self.in_order(at).chain(fallback.filter(|_| self.own.has_only_voided_overrides(at))).collect()
    }

    /// Returns the first account of the order.
    pub fn on_call(&self, at: Millis) -> Option<AccountId> {
        self.in_order(at).next()
    }

    /// Returns the first time after `at` at which the order can change.
    pub fn next_change(&self, at: Millis) -> Option<Millis> {
        self.next_change_with(&self.targets, at)
    }

    /// Returns the first time after `at` at which another account can be on call.
    pub fn next_handoff(&self, at: Millis) -> Option<Millis> {
        self.next_change_with(self.deciding_targets(1, at), at)
    }

    /// Returns the accounts that are in the order at some time in the two weeks from `at`.
    pub fn on_duty_soon(&self, at: Millis) -> BTreeSet<AccountId> {
        let rotations = self.targets.iter().map(|target| &target.rotation).chain([&self.own]);
        let people = rotations.flat_map(|rotation| rotation.on_duty_soon(at));
        people.filter(|account| self.members.contains(account)).collect()
    }

    /// Returns the period that includes the time `at`, and those after it. With shifts, they never end.
    pub fn periods(&self, at: Millis) -> impl Iterator<Item = Period> {
        let mut next = Some((self.start_of_period(at), at));
        let mut ignored = 0;
        from_fn(move || {
            let (from, at) = next?;
            let (account, shift_end) = (self.on_call(at), self.own.next_shift_change(at));
            let mut until = self.next_handoff(at);
            while ignored < IGNORED_EDGES_MAX
                && let Some(edge) = until.filter(|edge| until != shift_end && self.on_call(*edge) == account)
            {
                ignored += 1;
                until = self.next_handoff(edge);
            }
            next = until.map(|from| (from, from));
            Some(Period { account, from, until })
        })
    }

    /// Returns the stretch that includes the time `at`, and those after it. A target begins a new one only by changing the first two.
    pub fn stretches(&self, at: Millis) -> impl Iterator<Item = Stretch> {
        let first_two = move |at| {
            let mut order = self.in_order(at);
            [order.next(), order.next()]
        };
        let next_edge = move |at| self.next_change_with(self.deciding_targets(2, at), at);
        let mut next = Some((self.last_change_with(self.deciding_targets(2, at), at).unwrap_or(at), at));
        let mut ignored = 0;
        from_fn(move || {
            let (from, at) = next?;
            let ([on_call, backup], own_end) = (first_two(at), self.own.next_change(at));
            let mut until = next_edge(at);
            while ignored < IGNORED_EDGES_MAX
                && let Some(edge) = until.filter(|edge| until != own_end && first_two(*edge) == [on_call, backup])
            {
                ignored += 1;
                until = next_edge(edge);
            }
            next = until.map(|from| (from, from));
            Some(Stretch { on_call, backup, from, until })
        })
    }

    fn in_order(&self, at: Millis) -> impl Iterator<Item = AccountId> {
        let mut own = self.own.in_order(at).peekable();
        // An empty order pages everybody, and no target may take that away.
        let targets = if own.peek().is_some() { &self.targets[..] } else { &[] };
        let first = Vec::from_iter(from_fn(|| own.next_if(|one| !self.own.is_absent(*one, at))).take(self.after));
        let people = move |wanted: bool| {
            let all = targets.iter().filter_map(move |target| self.person(target, at));
            all.filter_map(move |(account, is_off_duty)| (is_off_duty == wanted).then_some(account))
        };
        let mut placed = BTreeSet::new();
        first.into_iter().chain(people(false)).chain(own).chain(people(true)).filter(move |one| placed.insert(*one))
    }

    /// Returns the targets on which the first `places` of the order depend at the time `at`.
    fn deciding_targets(&self, places: usize, at: Millis) -> &[TargetOrder<'a>] {
        let present = self.own.in_order(at).take_while(|account| !self.own.is_absent(*account, at));
        let mut placed = BTreeSet::from_iter(present.take(self.after.min(places)));
        if placed.is_empty() && self.own.on_call(at).is_none() {
            return &[];
        }
        for (count, target) in self.targets.iter().enumerate() {
            if placed.len() == places {
                return &self.targets[..count];
            }
            placed.extend(self.person(target, at).filter(|(_, is_off_duty)| !is_off_duty).map(|(account, _)| account));
        }
        &self.targets
    }

    fn next_change_with(&self, targets: &[TargetOrder<'_>], at: Millis) -> Option<Millis> {
        targets.iter().filter_map(|target| target.next_change(at)).chain(self.own.next_change(at)).min()
    }

    fn last_change_with(&self, targets: &[TargetOrder<'_>], at: Millis) -> Option<Millis> {
        targets.iter().filter_map(|target| target.last_change(at)).chain(self.own.last_change(at)).max()
    }

    /// Returns when the period that includes `at` began, or `at` if nothing has changed until then.
    fn start_of_period(&self, at: Millis) -> Millis {
        let shift_change = self.own.last_shift_change(at);
        let last_edge = |at| self.last_change_with(self.deciding_targets(1, at), at);
        let before = |edge: &Millis| Millis(edge.0.saturating_sub(1));
        let edges = successors(last_edge(at), |edge| last_edge(before(edge))).take(IGNORED_EDGES_MAX);
        let mut edges = edges.take_while(|edge| Some(*edge) > shift_change);
        edges.find(|edge| self.on_call(before(edge)) != self.on_call(*edge)).or(shift_change).unwrap_or(at)
    }

    /// Returns the member for whom a target stands, and whether they are off duty.
    fn person(&self, target: &TargetOrder<'_>, at: Millis) -> Option<(AccountId, bool)> {
        let account = target.rotation.on_call(at).filter(|account| self.members.contains(account))?;
        Some((account, target.is_off_duty(account, at)))
    }
}

#[cfg(test)]
mod tests {
    use chat::pager::{Absence, Override, PagingHours, RoomPaging, Shifts, TargetKind, Targets};

    use super::*;

    const ALL: AccountId = AccountId(99);
    const MANAGER: u64 = 6;
    const HOLIDAY: Absence = Absence { id: 5, from: Millis(0), until: Millis(u64::MAX) };

    fn time(typed: &str) -> Millis {
        Millis::parse_typed(typed).expect(typed)
    }

    fn target(people: &[u64]) -> Target {
        let rotation = Vec::from_iter(people.iter().copied().map(AccountId));
        let shifts = Shifts::parse("1d", "2027-01-04T12:00[UTC]").filter(|_| people.len() > 1);
        let roster = Roster { available: rotation.iter().copied().collect(), rotation, shifts, ..Roster::default() };
        Target { id: AccountId(0), kind: TargetKind::Room, roster, hours: None }
    }

    /// Accounts 1 to 3 take weekly turns. Then comes a lead, who is 4 or 5 on alternate days, and then the manager.
    fn team() -> Schedule {
        let shifts = Shifts::parse("1w", "2027-01-04T09:00[UTC]");
        Schedule {
            paging: RoomPaging { rotation: [1, 2, 3].map(AccountId).into(), shifts, ..RoomPaging::default() },
            targets: Targets { after: 1, list: vec![target(&[4, 5]), target(&[MANAGER])] },
            available: (1..=MANAGER).map(AccountId).collect(),
            ..Schedule::default()
        }
    }

    fn order_after(change: impl FnOnce(&mut Schedule)) -> Vec<u64> {
        let mut schedule = team();
        change(&mut schedule);
        let order = Order::new(&schedule).with_fallback(time("2027-01-05"), Some(ALL));
        order.iter().map(|account| account.0).collect()
    }

    fn send_on_holiday(schedule: &mut Schedule, accounts: &[u64]) {
        for account in accounts.iter().copied().map(AccountId) {
            schedule.absences.insert(account, vec![HOLIDAY]);
            for target in &mut schedule.targets.list {
                target.roster.absences.insert(account, vec![HOLIDAY]);
            }
        }
    }

    fn lasting_override(account: u64, id: u64) -> Override {
        Override { account: AccountId(account), from: HOLIDAY.from, until: HOLIDAY.until, id }
    }

    #[test]
    fn the_targets_follow_the_first_people_and_each_person_keeps_their_earliest_place() {
        assert_eq!(order_after(|_| {}), [1, 4, 6, 2, 3]);
        assert_eq!(order_after(|team| team.targets.after = 2), [1, 2, 4, 6, 3]);
        assert_eq!(order_after(|team| team.targets.after = 9), [1, 2, 3, 4, 6]);
        assert_eq!(order_after(|team| team.targets.list = vec![target(&[3]), target(&[1])]), [1, 3, 2]);
        assert_eq!(order_after(|team| team.paging.overrides.push(lasting_override(4, 1))), [4, 6, 2, 3, 1]);
    }

    #[test]
    fn absent_people_come_after_the_targets_and_an_absent_target_comes_last() {
        assert_eq!(order_after(|team| send_on_holiday(team, &[1])), [2, 4, 6, 3, 1]);
        assert_eq!(order_after(|team| send_on_holiday(team, &[1, 2, 3])), [4, 6, 1, 2, 3]);
        let with_one_of_the_first_two = |team: &mut Schedule| {
            team.targets.after = 2;
            send_on_holiday(team, &[2, 3]);
        };
        assert_eq!(order_after(with_one_of_the_first_two), [1, 4, 6, 2, 3]);
        assert_eq!(order_after(|team| send_on_holiday(team, &[4])), [1, 5, 6, 2, 3]);
        assert_eq!(order_after(|team| send_on_holiday(team, &[4, 5, 2])), [1, 6, 3, 2, 4]);
        let with_later_override = |team: &mut Schedule| {
            send_on_holiday(team, &[5]);
            team.targets.list[0].roster.overrides.push(lasting_override(5, HOLIDAY.id + 1));
        };
        assert_eq!(order_after(with_later_override), [1, 5, 6, 2, 3]);
    }

    #[test]
    fn the_person_of_a_room_comes_last_outside_its_paging_hours() {
        let mut schedule = team();
        schedule.targets.list[0].hours = PagingHours::parse("9-17[UTC]");
        let order = Order::new(&schedule);
        assert_eq!(order.at(time("2027-01-05T08:59Z")), [1, 6, 2, 3, 4].map(AccountId));
        assert_eq!(order.at(time("2027-01-05T09:00Z")), [1, 4, 6, 2, 3].map(AccountId));
        assert_eq!(order.next_change(time("2027-01-05")), Some(time("2027-01-05T09:00Z")));
        let backups = order.stretches(time("2027-01-05")).take(4).map(|one| (one.backup.map(|id| id.0), one.from));
        let expected = [(6, "04T17"), (4, "05T09"), (5, "05T12"), (6, "05T17")];
        assert_eq!(
            Vec::from_iter(backups),
            expected.map(|(id, from)| (Some(id), time(&format!("2027-01-{from}:00Z"))))
        );
    }

    #[test]
    fn a_target_has_the_shifts_in_which_all_others_are_absent() {
        let mut schedule = team();
        let absence = Absence { id: 5, from: time("2027-01-05"), until: time("2027-01-07") };
        schedule.absences = [1, 2, 3].map(|account| (AccountId(account), vec![absence])).into();
        let order = Order::new(&schedule);
        let shifts = order.periods(time("2027-01-06")).take(3).map(|one| (one.account.map(|id| id.0), one.from));
        let expected = [(5, "2027-01-05T12:00Z"), (4, "2027-01-06T12:00Z"), (1, "2027-01-07")];
        assert_eq!(Vec::from_iter(shifts), expected.map(|(id, from)| (Some(id), time(from))));
    }

    #[test]
    fn a_room_whose_person_is_no_member_is_skipped_and_not_replaced_by_its_backup() {
        assert_eq!(order_after(|team| _ = team.available.remove(&AccountId(4))), [1, 6, 2, 3]);
    }

    #[test]
    fn the_people_of_a_target_are_on_duty_only_if_they_are_members() {
        let mut schedule = team();
        schedule.available.remove(&AccountId(4));
        assert_eq!(Order::new(&schedule).on_duty_soon(time("2027-01-05")), [1, 2, 3, 5, 6].map(AccountId).into());
    }

    #[test]
    fn targets_do_not_keep_everybody_from_being_paged() {
        assert_eq!(order_after(|team| team.paging.rotation.clear()), [0; 0]);
        let with_absent_guest = |team: &mut Schedule| {
            team.paging.rotation.clear();
            team.paging.overrides.push(lasting_override(2, 1));
            team.targets.after = 2;
            send_on_holiday(team, &[2]);
        };
        assert_eq!(order_after(with_absent_guest), [4, 6, 2, ALL.0]);
    }

    #[test]
    fn only_a_target_that_changes_the_backup_splits_a_stretch() {
        let ends = |schedule: &Schedule| {
            Vec::from_iter(Order::new(schedule).stretches(time("2027-01-05")).take(2).filter_map(|one| one.until))
        };
        let mut schedule = team();
        assert_eq!(ends(&schedule), ["2027-01-05T12:00Z", "2027-01-06T12:00Z"].map(time));
        let weekly = ["2027-01-11T09:00Z", "2027-01-18T09:00Z"].map(time);
        schedule.targets.list.reverse();
        assert_eq!(ends(&schedule), weekly);
        schedule.targets.list = vec![target(&[4, 7]), target(&[4])];
        assert_eq!(ends(&schedule), weekly);
    }

    #[test]
    fn a_target_without_a_member_never_changes_the_order() {
        let mut schedule = team();
        schedule.available.retain(|account| ![4, 5].contains(&account.0));
        assert_eq!(Order::new(&schedule).next_change(time("2027-01-05")), Some(time("2027-01-11T09:00Z")));
    }

    #[test]
    fn the_current_stretch_has_begun_with_the_last_change_of_its_backup() {
        let first = Order::new(&team()).stretches(time("2027-01-07")).next();
        assert_eq!(first.map(|stretch| stretch.from), Some(time("2027-01-06T12:00Z")));
    }

    #[test]
    fn the_override_of_somebody_else_does_not_end_the_absence_of_a_target() {
        let with_older_override = |team: &mut Schedule| {
            send_on_holiday(team, &[4, 5]);
            let roster = &mut team.targets.list[0].roster;
            roster.available.insert(AccountId(7));
            roster.absences.insert(AccountId(7), vec![Absence { id: HOLIDAY.id + 2, ..HOLIDAY }]);
            roster.overrides.push(lasting_override(7, HOLIDAY.id + 1));
        };
        assert_eq!(order_after(with_older_override), [1, 6, 2, 3, 4]);
    }
}

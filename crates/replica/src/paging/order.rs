//! Works out a room's whole on-call order: its own, with its targets inserted after the first people.
//!
//! A target stands for one person, and a room's targets have none of their own. So there are no cycles.

use std::collections::BTreeSet;

use chat::{AccountId, Millis, Schedule};

use super::rotation::{IGNORED_EDGES_MAX, Rotation, Stretch};

/// Whom a room pages, over time.
#[derive(Debug)]
pub struct Order<'a> {
    /// The order without the targets. It has the same first person.
    pub own: Rotation<'a>,
    /// The number of its people who come before the targets.
    after: usize,
    /// The targets that have a member of the room among their people.
    targets: Vec<Rotation<'a>>,
    members: &'a BTreeSet<AccountId>,
}

impl<'a> Order<'a> {
    /// Prepares the calculations for a room's schedule.
    pub fn new(schedule: &'a Schedule) -> Self {
        let members = &schedule.available;
        let rosters = schedule.targets.list.iter().map(|target| &target.roster);
        let targets =
            rosters.filter(|roster| !roster.available.is_disjoint(members)).map(Rotation::of_roster).collect();
        Self { own: Rotation::new(schedule), after: schedule.targets.after, targets, members }
    }

    /// Returns the accounts that an incident pages at the time `at`, first to last.
    pub fn at(&self, at: Millis) -> Vec<AccountId> {
        self.with_fallback(at, None)
    }

    /// Returns that order, followed by `fallback` if the room's own consists only of the overrides of people who have become absent.
    pub fn with_fallback(&self, at: Millis, fallback: Option<AccountId>) -> Vec<AccountId> {
        let mut own = Vec::from_iter(self.own.in_order(at, fallback));
        if own.is_empty() || self.targets.is_empty() {
            return own;
        }
        let fallback = own.pop_if(|last| Some(*last) == fallback);
        let (first, rest) = own.split_at(self.after.min(own.len()));
        let (absent, present): (Vec<_>, Vec<_>) =
            self.targets.iter().filter_map(|target| self.person(target, at)).partition(|(_, is_absent)| *is_absent);
        let [present, absent] = [&present, &absent].map(|people| people.iter().map(|(account, _)| account));
        let mut placed = BTreeSet::new();
        let all = first.iter().chain(present).chain(rest).chain(absent).chain(&fallback);
        all.copied().filter(|account| placed.insert(*account)).collect()
    }

    /// Returns the first time after `at` at which the order can change.
    pub fn next_change(&self, at: Millis) -> Option<Millis> {
        self.targets.iter().chain([&self.own]).filter_map(|rotation| rotation.next_change(at)).min()
    }

    /// Returns the accounts that are in the order at some time in the two weeks from `at`.
    pub fn on_duty_soon(&self, at: Millis) -> BTreeSet<AccountId> {
        let people = self.targets.iter().chain([&self.own]).flat_map(|rotation| rotation.on_duty_soon(at));
        people.filter(|account| self.members.contains(account)).collect()
    }

    /// Returns the stretch that includes the time `at`, and those after it. A target begins a new one only by changing the backup.
    pub fn stretches(&self, at: Millis) -> impl Iterator<Item = Stretch> {
        let pieces_of = move |own: Stretch| {
            let next = move |last: &Stretch| {
                let from = last.until.filter(|until| Some(*until) != own.until)?;
                Some(self.piece(Stretch { from, ..own }, from))
            };
            std::iter::successors(Some(self.piece(own, own.from.max(at))), next).map(move |piece| (piece, own.until))
        };
        let mut pieces = self.own.stretches(at).flat_map(pieces_of).peekable();
        let mut ignored = 0;
        std::iter::from_fn(move || {
            let (mut stretch, own_end) = pieces.next()?;
            while stretch.until != own_end
                && ignored < IGNORED_EDGES_MAX
                && let Some((next, _)) = pieces.next_if(|(next, _)| next.backup == stretch.backup)
            {
                ignored += 1;
                stretch.until = next.until;
            }
            Some(stretch)
        })
    }

    /// Returns the part of one of the room's own stretches around `at` in which no target changes that has a say in the backup.
    fn piece(&self, mut stretch: Stretch, at: Millis) -> Stretch {
        if stretch.on_call.is_none() || stretch.backup.is_some() && self.after > 1 {
            return stretch;
        }
        for target in &self.targets {
            stretch.until = stretch.until.into_iter().chain(target.next_change(at)).min();
            if stretch.from < at {
                stretch.from = stretch.from.max(target.last_change(at).unwrap_or(stretch.from));
            }
            match self.person(target, at).filter(|(account, _)| Some(*account) != stretch.on_call) {
                Some((account, false)) => return Stretch { backup: Some(account), ..stretch },
                Some((account, true)) => stretch.backup = stretch.backup.or(Some(account)),
                None => {}
            }
        }
        stretch
    }

    /// Returns the member for whom a target stands, and whether they are absent.
    fn person(&self, target: &Rotation<'_>, at: Millis) -> Option<(AccountId, bool)> {
        let account = target.on_call(at).filter(|account| self.members.contains(account))?;
        Some((account, target.is_absent(account, at)))
    }
}

#[cfg(test)]
mod tests {
    use chat::{Absence, Override, RoomPaging, Roster, Shifts, Target, TargetKind, Targets};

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
        Target { id: AccountId(0), kind: TargetKind::Room, roster }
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
    fn a_holiday_never_makes_a_target_the_first_and_an_absent_target_comes_last() {
        assert_eq!(order_after(|team| send_on_holiday(team, &[1])), [2, 4, 6, 3, 1]);
        assert_eq!(order_after(|team| send_on_holiday(team, &[1, 2, 3])), [1, 4, 6, 2, 3]);
        assert_eq!(order_after(|team| send_on_holiday(team, &[4])), [1, 5, 6, 2, 3]);
        assert_eq!(order_after(|team| send_on_holiday(team, &[4, 5, 2])), [1, 6, 3, 2, 4]);
        let with_later_override = |team: &mut Schedule| {
            send_on_holiday(team, &[5]);
            team.targets.list[0].roster.overrides.push(lasting_override(5, HOLIDAY.id + 1));
        };
        assert_eq!(order_after(with_later_override), [1, 5, 6, 2, 3]);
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
        assert_eq!(order_after(with_absent_guest), [2, 4, 6, ALL.0]);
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

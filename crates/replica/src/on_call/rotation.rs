//! Works out who is on call in a room at a given time, from its rotation, its overrides and its people's absences. [`super::order`] adds
//! the room's targets.
//!
//! This depends on the time zone database, so the rules that apply log entries never call this module: the leader writes the account
//! that it paged to the log.

use std::collections::{BTreeMap, BTreeSet};

use chat::pager::{Absence, Override, Roster, Schedule, Shifts};
use chat::{AccountId, Millis};

use super::handoffs::Handoffs;

/// An override is compared with two rotations at so many of their handoffs.
const COMPARED_TURNS_MAX: usize = 16;
const SOON_MILLIS: u64 = 14 * 24 * 60 * 60 * 1_000;

/// A room's own on-call order over time.
#[derive(Debug)]
pub struct Rotation<'a> {
    /// The turns that the overrides and absences change.
    pub turns: Turns<'a>,
    overrides: &'a [Override],
    available: &'a BTreeSet<AccountId>,
    absences: &'a BTreeMap<AccountId, Vec<Absence>>,
    /// The starts and ends of those absences, in ascending order.
    absence_edges: Vec<Millis>,
}

impl<'a> Rotation<'a> {
    /// Prepares the calculations for a room's schedule.
    pub fn new(Schedule { paging, available, absences, .. }: &'a Schedule) -> Self {
        Self::of_parts(&paging.rotation, paging.shifts.as_ref(), &paging.overrides, available, absences)
    }

    /// Prepares the calculations for an earlier schedule, or for that of a target.
    pub fn of_roster(Roster { rotation, shifts, overrides, available, absences }: &'a Roster) -> Self {
        Self::of_parts(rotation, shifts.as_ref(), overrides, available, absences)
    }

    fn of_parts(
        accounts: &'a [AccountId],
        shifts: Option<&Shifts>,
        overrides: &'a [Override],
        available: &'a BTreeSet<AccountId>,
        absences: &'a BTreeMap<AccountId, Vec<Absence>>,
    ) -> Self {
        let mut absence_edges = Vec::from_iter(absences.values().flatten().flat_map(|one| [one.from, one.until]));
        absence_edges.sort_unstable();
        Self { turns: Turns::new(accounts, shifts), overrides, available, absences, absence_edges }
    }

    /// Returns the position in the rotation of the account whose shift includes the time `at`.
    pub fn turn(&self, at: Millis) -> usize {
        self.turns.position(at)
    }

    /// Returns the accounts that are in the on-call order at some time in the two weeks from `at`.
    pub(super) fn on_duty_soon(&self, at: Millis) -> BTreeSet<AccountId> {
        let soon = self.overrides.iter().filter(|one| at < one.until && one.from.0 < at.0.saturating_add(SOON_MILLIS));
        let accounts = self.turns.accounts.iter().copied().chain(soon.map(|one| one.account));
        accounts.filter(|account| self.available.contains(account)).collect()
    }

    /// Returns the first account of the order.
    pub(super) fn on_call(&self, at: Millis) -> Option<AccountId> {
        self.in_order(at).next()
    }

    /// Returns whether an account is absent, and no later override puts it on call all the same.
    pub(super) fn is_absent(&self, account: AccountId, at: Millis) -> bool {
        self.is_absent_despite(account, at, || self.in_force(at))
    }

    /// A whole order looks up the override that is `in_force` only once.
    fn is_absent_despite(&self, account: AccountId, at: Millis, in_force: impl FnOnce() -> Option<AccountId>) -> bool {
        self.absences_of(account).iter().any(|absence| absence.includes(at)) && in_force() != Some(account)
    }

    /// Returns whether the order consists only of the overrides of people who have since become absent.
    pub(super) fn has_only_voided_overrides(&self, at: Millis) -> bool {
        !self.turns.accounts.iter().any(|account| self.available.contains(account))
            && self.on_call(at).is_some_and(|account| self.is_absent(account, at))
    }

    /// Returns the order, in which the absent come last. It is lazy, because a list of shifts needs only the first one or two of a hundred
    /// people, many times.
    pub(super) fn in_order(&self, at: Millis) -> impl Iterator<Item = AccountId> {
        let (earlier, coming) = self.turns.accounts.split_at(self.turn(at));
        let turns = coming.iter().chain(earlier).copied().filter(|account| self.available.contains(account));
        // An absence makes no order empty, not even one that consists of an override.
        let mut absent_guests = Vec::new();
        for one in self.overrides_at(at).take_while(|one| self.is_voided(one, at)) {
            if !self.turns.accounts.contains(&one.account) && !absent_guests.contains(&one.account) {
                absent_guests.push(one.account);
            }
        }
        let usual = turns.chain(absent_guests);
        let in_force = self.in_force(at);
        // The person whom an override replaces goes to the end.
        let stand_in = in_force.filter(|account| usual.clone().next() != Some(*account));
        let replaced = usize::from(stand_in.is_some());
        let others = usual.clone().skip(replaced).chain(usual.take(replaced));
        let order = stand_in.into_iter().chain(others.filter(move |account| stand_in != Some(*account)));
        let is_absent = move |account: &AccountId| self.is_absent_despite(*account, at, || in_force);
        order.clone().filter(move |account| !is_absent(account)).chain(order.filter(is_absent))
    }

    /// Returns the account of the override that counts.
    fn in_force(&self, at: Millis) -> Option<AccountId> {
        self.overrides_at(at).find(|one| !self.is_voided(one, at)).map(|one| one.account)
    }

    /// Returns the overrides of available people that include the time `at`, the newest first.
    fn overrides_at(&self, at: Millis) -> impl Iterator<Item = &Override> {
        let applies =
            move |one: &&Override| (one.from..one.until).contains(&at) && self.available.contains(&one.account);
        self.overrides.iter().rev().filter(applies)
    }

    fn is_voided(&self, one: &Override, at: Millis) -> bool {
        one.voided_by(self.absences_of(one.account), at).any(|part| part.contains(&at))
    }

    fn absences_of(&self, account: AccountId) -> &[Absence] {
        self.absences.get(&account).map_or(&[], Vec::as_slice)
    }

    /// Returns the first handoff after `at`, or the first start or end of an override or an absence.
    pub fn next_change(&self, at: Millis) -> Option<Millis> {
        let absence_edge = self.absence_edges.get(self.absence_edges_until(at).len()).copied();
        self.next_shift_change(at).into_iter().chain(absence_edge).min()
    }

    /// Returns the last such change up to `at`.
    pub(super) fn last_change(&self, at: Millis) -> Option<Millis> {
        self.last_shift_change(at).max(self.absence_edges_until(at).last().copied())
    }

    /// Returns the first handoff after `at`, or the first start or end of an override.
    pub(super) fn next_shift_change(&self, at: Millis) -> Option<Millis> {
        let handoff = self.turns.next_handoff(at);
        self.override_changes().chain(handoff).filter(|time| *time > at).min()
    }

    /// Returns the last handoff, start of an override or end of an override up to `at`.
    pub(super) fn last_shift_change(&self, at: Millis) -> Option<Millis> {
        let handoff = self.turns.handoffs.as_ref().map(|handoffs| handoffs.time_of(handoffs.count_until(at)));
        self.override_changes().chain(handoff).filter(|time| *time <= at).max()
    }

    fn override_changes(&self) -> impl Iterator<Item = Millis> {
        self.overrides.iter().flat_map(|one| [one.from, one.until])
    }

    fn absence_edges_until(&self, at: Millis) -> &[Millis] {
        &self.absence_edges[..self.absence_edges.partition_point(|edge| *edge <= at)]
    }
}

/// Whose turn it is by a rotation alone, without overrides and absences.
#[derive(Debug)]
pub struct Turns<'a> {
    accounts: &'a [AccountId],
    handoffs: Option<Handoffs>,
}

impl<'a> Turns<'a> {
    /// Without `shifts`, it is always the turn of the first account.
    pub fn new(accounts: &'a [AccountId], shifts: Option<&Shifts>) -> Self {
        Self { accounts, handoffs: shifts.map(Handoffs::new) }
    }

    fn position(&self, at: Millis) -> usize {
        let handoffs = self.handoffs.as_ref().map_or(0, |handoffs| handoffs.count_until(at));
        handoffs.checked_rem(self.accounts.len() as i64).unwrap_or(0) as usize
    }

    /// Returns `None` if the rotation is empty.
    pub fn account(&self, at: Millis) -> Option<AccountId> {
        self.accounts.get(self.position(at)).copied()
    }

    fn next_handoff(&self, at: Millis) -> Option<Millis> {
        self.handoffs.as_ref().map(|handoffs| handoffs.time_of(handoffs.count_until(at) + 1))
    }

    /// Returns whether the rest of an override takes the time of other people than it did with the `earlier` turns.
    pub fn outdates(&self, one: &Override, earlier: &Turns<'_>, now: Millis) -> bool {
        let next = |at: &Millis| self.next_handoff(*at).into_iter().chain(earlier.next_handoff(*at)).min();
        let mut times = std::iter::successors(Some(one.from.max(now)), next)
            .take(COMPARED_TURNS_MAX)
            .take_while(|at| *at < one.until);
        times.any(|at| self.account(at).zip(earlier.account(at)).is_some_and(|(present, former)| present != former))
    }
}

#[cfg(test)]
mod tests {
    use chat::pager::RoomPaging;
    use proptest::prelude::*;

    use super::*;
    use crate::on_call::order::{Order, Period};
    use crate::time_zones::find_zone;

    fn time(typed: &str) -> Millis {
        Millis::parse_typed(typed).expect(typed)
    }

    /// Returns a schedule in which accounts 1, 2 and 3 take turns, and account 4 is available too.
    fn schedule(length: &str, start: &str) -> Schedule {
        let shifts = Shifts::parse(length, start).expect(length);
        let paging =
            RoomPaging { rotation: [1, 2, 3].map(AccountId).into(), shifts: Some(shifts), ..RoomPaging::default() };
        Schedule { paging, available: [1, 2, 3, 4].map(AccountId).into(), ..Schedule::default() }
    }

    fn order(schedule: &Schedule, at: &str) -> Vec<u64> {
        Rotation::new(schedule).in_order(time(at)).map(|account| account.0).collect()
    }

    fn add_override(schedule: &mut Schedule, account: u64, from: &str, until: &str) {
        let id = next_id(schedule);
        schedule.paging.overrides.push(Override {
            account: AccountId(account),
            from: time(from),
            until: time(until),
            id,
        });
    }

    fn add_absence(schedule: &mut Schedule, account: u64, from: &str, until: &str) {
        let absence = Absence { id: next_id(schedule), from: time(from), until: time(until) };
        schedule.absences.entry(AccountId(account)).or_default().push(absence);
    }

    fn next_id(schedule: &Schedule) -> u64 {
        (1 + schedule.paging.overrides.len() + schedule.absences.values().flatten().count()) as u64
    }

    #[test]
    fn an_absent_account_comes_last_and_moves_nobody_elses_shift() {
        let mut daily = schedule("1d", "2027-01-01T00:00[UTC]");
        add_absence(&mut daily, 2, "2027-01-01T12:00Z", "2027-01-04");
        let days = ["2027-01-01", "2027-01-01T12:00Z", "2027-01-02", "2027-01-03", "2027-01-05"];
        assert_eq!(days.map(|at| order(&daily, at)), [[1, 2, 3], [1, 3, 2], [3, 1, 2], [3, 1, 2], [2, 3, 1]]);
        let first = Order::new(&daily).periods(time("2027-01-01T06:00Z")).next();
        assert_eq!(
            first,
            Some(Period { account: Some(AccountId(1)), from: time("2027-01-01"), until: Some(time("2027-01-02")) })
        );
        for account in [1, 3] {
            add_absence(&mut daily, account, "2027-01-02", "2027-01-03");
        }
        assert_eq!(order(&daily, "2027-01-02"), [2, 3, 1]);
    }

    #[test]
    fn the_later_of_an_override_and_an_absence_wins() {
        let mut fixed = schedule("52w", "2027-01-01T00:00[UTC]");
        add_override(&mut fixed, 4, "2027-02-01", "2027-02-10");
        add_absence(&mut fixed, 4, "2027-02-03", "2027-02-08");
        add_override(&mut fixed, 4, "2027-02-05", "2027-02-06");
        add_absence(&mut fixed, 1, "2027-02-09", "2027-02-11");
        let days = ["2027-02-02", "2027-02-04", "2027-02-05", "2027-02-09"];
        assert_eq!(days.map(|at| order(&fixed, at)), [[4, 2, 3, 1], [1, 2, 3, 4], [4, 2, 3, 1], [4, 2, 3, 1]]);
        fixed.paging.rotation.clear();
        assert_eq!(order(&fixed, "2027-02-04"), [4]);
    }

    #[test]
    fn the_first_handoff_is_one_shift_after_the_start() {
        let weekly = schedule("1w", "2027-01-04T09:00[Europe/Berlin]");
        assert_eq!(order(&weekly, "2020-01-01"), [1, 2, 3]);
        assert_eq!(order(&weekly, "2027-01-11T07:59:59.999Z"), [1, 2, 3]);
        assert_eq!(order(&weekly, "2027-01-11T08:00:00Z"), [2, 3, 1]);
        assert_eq!(Rotation::new(&weekly).next_change(time("2020-01-01")), Some(time("2027-01-11T08:00:00Z")));
    }

    #[test]
    fn whole_hours_keep_their_local_time_and_other_shifts_do_not() {
        for (length, start, at, next) in [
            ("1d", "2027-01-01T02:30[Europe/Berlin]", "2027-03-28", "2027-03-28T01:30:00Z"),
            ("1d", "2027-01-01T02:30[Europe/Berlin]", "2027-03-29", "2027-03-29T00:30:00Z"),
            ("1d", "2027-01-01T02:30[Europe/Berlin]", "2027-10-31", "2027-10-31T00:30:00Z"),
            ("1d", "2027-01-01T02:30[Europe/Berlin]", "2027-10-31T00:30:00Z", "2027-11-01T01:30:00Z"),
            ("1440m", "2027-01-01T09:00[Europe/Berlin]", "2027-07-01", "2027-07-01T07:00:00Z"),
            ("90m", "2027-03-28T00:00[Europe/Berlin]", "2027-03-28T00:30:00Z", "2027-03-28T02:00:00Z"),
            ("1w", "2027-01-04T09:00[America/New_York]", "2127-07-01", "2127-07-07T13:00:00Z"),
        ] {
            assert_eq!(
                Rotation::new(&schedule(length, start)).next_change(time(at)),
                Some(time(next)),
                "{length} {at}"
            );
        }
    }

    #[test]
    fn an_account_that_has_left_moves_nobody_elses_shift() {
        let mut daily = schedule("1d", "2027-01-01T00:00[UTC]");
        daily.available.remove(&AccountId(2));
        assert_eq!(["2027-01-02", "2027-01-03", "2027-01-04"].map(|at| order(&daily, at)), [[3, 1], [3, 1], [1, 3]]);
    }

    #[test]
    fn only_the_newest_override_applies_and_sends_the_replaced_account_to_the_end() {
        let mut weekly = schedule("52w", "2027-01-01T00:00[UTC]");
        add_override(&mut weekly, 3, "2027-02-01", "2027-02-10");
        add_override(&mut weekly, 4, "2027-02-03", "2027-02-05");
        add_override(&mut weekly, 1, "2027-02-06", "2027-02-07");
        add_override(&mut weekly, 9, "2027-02-01", "2027-02-10");
        assert_eq!(order(&weekly, "2027-02-01"), [3, 2, 1]);
        assert_eq!(order(&weekly, "2027-02-03"), [4, 2, 3, 1]);
        assert_eq!(order(&weekly, "2027-02-06"), [1, 2, 3]);
        assert_eq!(order(&weekly, "2027-02-10"), [1, 2, 3]);
        let rotation = Rotation::new(&weekly);
        assert_eq!(rotation.next_change(time("2027-02-03")), Some(time("2027-02-05")));
        let period = Order::new(&weekly).periods(time("2027-02-04")).next();
        assert_eq!(period.map(|period| period.from), Some(time("2027-02-03")));
    }

    #[test]
    fn zones_are_looked_up_in_the_built_in_database() {
        assert_eq!(
            ["UTC", "Asia/Kolkata", "Mars/Olympus", "Etc/Unknown"].map(|name| find_zone(name).is_some()),
            [true, true, false, false]
        );
    }

    proptest! {
        /// Samoa skipped a whole day in 2011, and Lord Howe Island changes its clocks by half an hour.
        #[test]
        fn the_order_stays_the_same_until_the_next_change(
            zone in prop::sample::select(&["Europe/Berlin", "Pacific/Apia", "Australia/Lord_Howe", "UTC"][..]),
            length in prop::sample::select(&["1h", "8h", "1d", "1d mon-fri", "1d sun", "90m", "7s"][..]),
            at in prop_oneof![0..253_402_300_799_999_u64, 1_325_000_000_000..1_325_400_000_000_u64],
        ) {
            let schedule = schedule(length, &format!("2011-01-01T02:30[{zone}]"));
            let rotation = Rotation::new(&schedule);
            let next = rotation.next_change(Millis(at)).expect("a rotation with shifts never ends");
            let is_skipped_day = zone == "Pacific/Apia" && at / 1_000_000_000 == 1_325;
            prop_assert!(is_skipped_day || rotation.in_order(Millis(at)).eq(rotation.in_order(Millis(next.0 - 1))));
        }
    }
}

//! The times at which a rotation advances.

use std::cell::Cell;

use chat::Millis;
use chat::pager::Shifts;
use jiff::tz::TimeZone;

use crate::time_zones::{find_zone, signed, to_unix};

const HOUR_MILLIS: i64 = 60 * 60 * 1_000;
const WEEK_DAYS: i64 = 7;
/// The most hours by which two offsets of a time zone can differ. It bounds the search for the current shift.
const OFFSET_CHANGE_HOURS_MAX: usize = 52;

/// The handoffs of a rotation. Number 0 is the start of the first shift. All times and lengths are in milliseconds.
#[derive(Debug)]
pub(super) struct Handoffs {
    zone: TimeZone,
    /// The start of the first shift in local time.
    local_start: i64,
    /// The start of the first shift in Unix time.
    start: i64,
    length: i64,
    /// If only some days have a handoff: how many days after the start those of the first week come.
    first_week: Option<Vec<i64>>,
    /// The numbers and times of recent handoffs. A walk through the shifts asks for each of them several times.
    recent: [Cell<Option<(i64, Millis)>>; 2],
}

impl Handoffs {
    pub fn new(Shifts { length, start, days }: &Shifts) -> Self {
        // A replica with a newer database may have accepted the zone. Paging at the wrong hour is better than not paging.
        let zone = find_zone(start.zone()).unwrap_or(TimeZone::UTC);
        let local_start = signed(start.local());
        let length = length.millis().cast_signed();
        let first_week =
            days.map(|days| (1..=WEEK_DAYS).filter(|later| days.includes(local_start / length + later)).collect());
        Self { start: to_unix(&zone, local_start), zone, local_start, length, first_week, recent: Default::default() }
    }

    pub fn time_of(&self, number: i64) -> Millis {
        let slot = &self.recent[usize::from(number % 2 == 0)];
        if let Some((_, time)) = slot.get().filter(|(known, _)| *known == number) {
            return time;
        }
        let elapsed = self.lengths_until(number).saturating_mul(self.length);
        let time = if self.length % HOUR_MILLIS == 0 {
            to_unix(&self.zone, self.local_start.saturating_add(elapsed))
        } else {
            self.start.saturating_add(elapsed)
        };
        let time = Millis(time.max(0).cast_unsigned());
        slot.set(Some((number, time)));
        time
    }

    /// Returns the number of handoffs up to and including the time `at`.
    pub fn count_until(&self, at: Millis) -> i64 {
        // The elapsed time gives the answer, unless the zone's offset has changed since the start.
        let mut count = self.count_within((signed(at).saturating_sub(self.start) / self.length).max(0));
        for _ in 0..OFFSET_CHANGE_HOURS_MAX {
            if self.time_of(count + 1) <= at {
                count += 1;
            } else if count > 0 && self.time_of(count) > at {
                count -= 1;
            } else {
                break;
            }
        }
        count
    }

    /// Returns how many lengths of a shift lie between the start and a handoff.
    fn lengths_until(&self, number: i64) -> i64 {
        let Some(week) = self.first_week.as_ref().filter(|_| number > 0) else { return number };
        let per_week = week.len() as i64;
        (number - 1) / per_week * WEEK_DAYS + week[((number - 1) % per_week) as usize]
    }

    /// The inverse of [`Self::lengths_until`].
    fn count_within(&self, lengths: i64) -> i64 {
        let Some(week) = &self.first_week else { return lengths };
        lengths / WEEK_DAYS * week.len() as i64 + week.partition_point(|day| *day <= lengths % WEEK_DAYS) as i64
    }
}

#[cfg(test)]
mod tests {
    use chat::AccountId;
    use jiff::ToSpan as _;
    use jiff::civil::date;
    use proptest::prelude::*;

    use super::*;
    use crate::on_call::rotation::Turns;

    const DAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

    proptest! {
        /// The comparison walks through the calendar. At 02:30, the clocks of Berlin and New York skip or repeat some handoffs.
        #[test]
        fn working_days_are_shared_evenly_and_the_last_person_keeps_the_days_off(
            zone in prop::sample::select(&["Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "UTC"][..]),
            clock in prop::sample::select(&[(0, 0), (2, 30), (9, 0), (23, 59)][..]),
            days in prop_oneof![Just(DAYS[..5].to_vec()), prop::sample::subsequence(&DAYS[..], 1..=7)],
            first_day in 1..=14_i8,
            people in 1..=8_usize,
        ) {
            let start = date(2027, 1, first_day).at(clock.0, clock.1, 0, 0);
            let shifts = Shifts::parse(&format!("1d {}", days.join(",")), &format!("{start}[{zone}]")).expect("they are valid");
            let accounts = Vec::from_iter((0..people as u64).map(AccountId));
            let turns = Turns::new(&accounts, Some(&shifts));
            let zone = find_zone(zone).expect("it is known");
            let mut turn = 0;
            let mut working_days = vec![0_usize; people];
            for day in start.series(1.day()).skip(1).take(400) {
                let handoff = Millis(zone.to_timestamp(day).expect("it exists").as_millisecond().cast_unsigned());
                prop_assert_eq!(turns.account(Millis(handoff.0 - 1)), Some(accounts[turn]), "before {}", day);
                let is_working_day = days.contains(&DAYS[day.weekday().to_monday_zero_offset() as usize]);
                turn = (turn + usize::from(is_working_day)) % people;
                let on_call = turns.account(handoff);
                prop_assert_eq!(on_call, Some(accounts[turn]), "at {}", day);
                working_days[on_call.expect("somebody is on call").0 as usize] += usize::from(is_working_day);
            }
            working_days.sort_unstable();
            prop_assert!(working_days[people - 1] - working_days[0] <= 1, "{working_days:?}");
        }
    }
}

//! Works out whether a room's pages are held at a given time, and until when.
//!
//! A hold that cannot be evaluated does not apply: hours in a zone that this replica does not know, and maintenance that seems to begin in
//! the future because the clocks were set back.

use std::cell::RefCell;
use std::ops::Range;

use chat::Millis;
use chat::pager::{Duty, Hold, HoldReason, HoursFor, PagingHours, Schedule};

use crate::time_zones::{find_zone, signed, to_local, to_unix};

const MINUTE_MILLIS: i64 = 60 * 1_000;
const DAY_MILLIS: i64 = 24 * 60 * MINUTE_MILLIS;
/// The number of days in which the next period is sought. A change of the clock can swallow that of one week.
const DAYS_AHEAD: i64 = 15;

/// The next start or end of a room's paging hours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Edge {
    Start(Millis),
    End(Millis),
}

/// Paging hours for a walk through many times. Converting them to Unix time is slow, so it keeps a week of them.
#[derive(Debug)]
pub(super) struct HoursCache<'a> {
    hours: &'a PagingHours,
    /// That week, and the periods in and around it.
    known: RefCell<(Range<Millis>, Vec<Range<Millis>>)>,
}

impl<'a> HoursCache<'a> {
    pub fn new(hours: &'a PagingHours) -> Self {
        Self { hours, known: RefCell::default() }
    }

    /// Returns whether the time `at` is outside the hours.
    pub fn excludes(&self, at: Millis) -> bool {
        self.with_periods(at, |periods| !periods.is_empty() && !periods.iter().any(|period| period.contains(&at)))
    }

    /// Returns the last start or end of the hours up to `at`, and the first one after it.
    pub fn changes_around(&self, at: Millis) -> (Option<Millis>, Option<Millis>) {
        self.with_periods(at, |periods| {
            // A single period is one around the clock.
            let edges = || periods.iter().filter(|_| periods.len() > 1).flat_map(|period| [period.start, period.end]);
            (edges().rfind(|edge| *edge <= at), edges().find(|edge| *edge > at))
        })
    }

    fn with_periods<T>(&self, at: Millis, read: impl FnOnce(&[Range<Millis>]) -> T) -> T {
        let (week, periods) = &mut *self.known.borrow_mut();
        if !week.contains(&at) {
            *week = at..Millis(at.0.saturating_add(7 * DAY_MILLIS.cast_unsigned()));
            *periods = paging_periods(self.hours, week, DAYS_AHEAD);
        }
        read(periods)
    }
}

/// Returns the hold that applies at the time `at`.
pub fn hold_at(duty: &Duty, at: Millis) -> Option<Hold> {
    if let Some(maintenance) = duty.maintenance_at(at) {
        return Some(Hold { reason: HoldReason::Maintenance, until: maintenance.until });
    }
    match next_edge(duty.hours.as_ref()?, at)? {
        Edge::Start(until) => Some(Hold { reason: HoldReason::Hours, until }),
        Edge::End(_) => None,
    }
}

/// Returns when paging resumes after a hold. Maintenance can end outside paging hours that hold everything.
pub fn resumes_after(schedule: &Schedule, hold: Hold) -> Millis {
    let holds_everything = |next: &Hold| next.reason == HoldReason::Maintenance || schedule.hours_for == HoursFor::All;
    hold_at(&schedule.duty, hold.until).filter(holds_everything).unwrap_or(hold).until
}

/// Returns when the paging hours next begin or end after `at`.
pub fn next_change(hours: &PagingHours, at: Millis) -> Option<Millis> {
    next_edge(hours, at).map(|(Edge::Start(time) | Edge::End(time))| time)
}

/// Returns the times outside paging hours that hold everything, as far as they reach into a period.
pub fn held_by_hours(schedule: &Schedule, during: Range<Millis>) -> Vec<Range<Millis>> {
    let Some(hours) = schedule.duty.hours.as_ref().filter(|_| schedule.hours_for == HoursFor::All) else {
        return Vec::new();
    };
    let periods = paging_periods(hours, &during, DAYS_AHEAD);
    let gaps = periods.windows(2).map(|pair| pair[0].end..pair[1].start);
    gaps.filter(|gap| gap.end > during.start && gap.start < during.end).collect()
}

fn next_edge(hours: &PagingHours, at: Millis) -> Option<Edge> {
    let mut periods = paging_periods(hours, &(at..at), 1).into_iter().filter(|period| period.end > at);
    let current = periods.next()?;
    if current.start > at { Some(Edge::Start(current.start)) } else { periods.next().map(|_| Edge::End(current.end)) }
}

/// Returns the paging hours from `days_back` before a period until [`DAYS_AHEAD`] after it. They are sorted, and no two touch.
fn paging_periods(hours: &PagingHours, around: &Range<Millis>, days_back: i64) -> Vec<Range<Millis>> {
    let Some(zone) = find_zone(&hours.zone) else { return Vec::new() };
    let [first_day, last_day] = [around.start, around.end].map(|time| to_local(&zone, signed(time)) / DAY_MILLIS);
    let time = |day: i64, minute: u16| {
        let local = day.saturating_mul(DAY_MILLIS).saturating_add(i64::from(minute) * MINUTE_MILLIS);
        Millis(to_unix(&zone, local).max(0).cast_unsigned())
    };
    let mut periods = Vec::new();
    for day in first_day - days_back..=last_day + DAYS_AHEAD {
        for period in hours.periods.iter().filter(|period| period.days.includes(day)) {
            periods.push(time(day, period.from)..time(day + i64::from(period.until < period.from), period.until));
        }
    }
    periods.retain(|period| !period.is_empty());
    periods.sort_by_key(|period| period.start);
    periods.dedup_by(|next, kept| {
        let touches = next.start <= kept.end;
        if touches {
            kept.end = kept.end.max(next.end);
        }
        touches
    });
    periods
}

#[cfg(test)]
mod tests {
    use chat::AccountId;
    use chat::pager::Maintenance;

    use super::*;

    const OFFICE: &str = "mon-fri 9-17[Europe/Berlin]";
    const NIGHTS: &str = "mon-fri 18-8; sat-sun 0-24[UTC]";

    fn time(typed: &str) -> Millis {
        Millis::parse_typed(typed).expect(typed)
    }

    #[test]
    fn paging_hours_follow_the_local_clock() {
        let start = |typed| Some(Edge::Start(time(typed)));
        let end = |typed| Some(Edge::End(time(typed)));
        for (hours, at, edge) in [
            (OFFICE, "2027-01-04T07:59:59Z", start("2027-01-04T08:00Z")),
            (OFFICE, "2027-01-04T08:00Z", end("2027-01-04T16:00Z")),
            (OFFICE, "2027-01-04T16:00Z", start("2027-01-05T08:00Z")),
            // The clocks change on these two weekends.
            (OFFICE, "2027-03-26T16:00Z", start("2027-03-29T07:00Z")),
            (OFFICE, "2027-10-29T15:00Z", start("2027-11-01T08:00Z")),
            ("sun 2-3[Europe/Berlin]", "2027-03-21T02:00Z", start("2027-04-04T00:00Z")),
            ("fri 22-6[UTC]", "2027-01-09T05:00Z", end("2027-01-09T06:00Z")),
            ("fri 22-6[UTC]", "2027-01-08T05:00Z", start("2027-01-08T22:00Z")),
            ("mon 9-17[Pacific/Auckland]", "2027-01-03T21:00Z", end("2027-01-04T04:00Z")),
            ("mon-fri 0-24[UTC]", "2027-01-04T12:00Z", end("2027-01-09")),
            ("0-24[Europe/Berlin]", "2027-03-27", None),
            (NIGHTS, "2027-01-08T12:00Z", start("2027-01-08T18:00Z")),
            (NIGHTS, "2027-01-08T18:00Z", end("2027-01-11")),
            (NIGHTS, "2027-01-12T07:00Z", end("2027-01-12T08:00Z")),
            ("mon 13-14; mon 9-17[UTC]", "2027-01-04T10:00Z", end("2027-01-04T17:00Z")),
        ] {
            let parsed = PagingHours::parse(hours).expect(hours);
            assert_eq!(next_edge(&parsed, time(at)), edge, "{hours} at {at}");
            let cache = HoursCache::new(&parsed);
            let cached =
                cache.changes_around(time(at)).1.map(if cache.excludes(time(at)) { Edge::Start } else { Edge::End });
            assert_eq!(cached, edge, "{hours} at {at}");
        }
    }

    fn with_maintenance(hours: &str) -> Duty {
        let maintenance =
            Maintenance { by: AccountId(1), since: time("2027-01-04T15:00Z"), until: time("2027-01-04T17:00Z") };
        Duty { maintenance: Some(maintenance), hours: Some(PagingHours::parse(hours).expect(hours)), ..Duty::default() }
    }

    #[test]
    fn maintenance_that_ends_at_night_holds_until_the_morning() {
        let duty = with_maintenance(OFFICE);
        let hold = hold_at(&duty, time("2027-01-04T15:30Z")).expect("a hold");
        let schedule = Schedule { duty, ..Schedule::default() };
        assert_eq!((hold.reason, resumes_after(&schedule, hold)), (HoldReason::Maintenance, time("2027-01-05T08:00Z")));
        assert_eq!(resumes_after(&Schedule { hours_for: HoursFor::Warnings, ..schedule }, hold), hold.until);
    }

    #[test]
    fn the_held_times_are_the_gaps_between_hours_that_hold_everything() {
        let schedule = Schedule { duty: with_maintenance(OFFICE), ..Schedule::default() };
        let during = time("2027-03-27")..time("2027-03-30");
        let expected = [("2027-03-26T16:00Z", "2027-03-29T07:00Z"), ("2027-03-29T15:00Z", "2027-03-30T07:00Z")];
        assert_eq!(held_by_hours(&schedule, during.clone()), expected.map(|(from, until)| time(from)..time(until)));
        assert_eq!(held_by_hours(&Schedule { hours_for: HoursFor::Warnings, ..schedule }, during), []);
    }

    #[test]
    fn an_unknown_zone_and_a_clock_that_was_set_back_hold_nothing() {
        assert_eq!(hold_at(&with_maintenance("mon 9-10[Mars/Olympus]"), time("2027-01-02")), None);
    }
}

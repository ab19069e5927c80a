//! Works out whether a room's pages are held at a given time, and until when.
//!
//! A hold that cannot be evaluated does not apply: hours in a zone that this replica does not know, and maintenance that seems to begin in
//! the future because the clocks were set back.

use chat::{Duty, Hold, HoldReason, HoursFor, Millis, PagingHours, Schedule};

use crate::time_zones::{find_zone, signed, to_local, to_unix};

const MINUTE_MILLIS: i64 = 60 * 1_000;
const DAY_MILLIS: i64 = 24 * 60 * MINUTE_MILLIS;
/// The number of days in which the next period is sought. A change of the clock can swallow that of one week.
const DAYS_AHEAD: i64 = 15;
/// 1970-01-01 was a Thursday.
const EPOCH_WEEKDAY: i64 = 3;

/// The next start or end of a room's paging hours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Edge {
    Start(Millis),
    End(Millis),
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

fn next_edge(hours: &PagingHours, at: Millis) -> Option<Edge> {
    let zone = find_zone(&hours.zone)?;
    let today = to_local(&zone, signed(at)) / DAY_MILLIS;
    let time = |day: i64, minute: u16| {
        let local = day.saturating_mul(DAY_MILLIS).saturating_add(i64::from(minute) * MINUTE_MILLIS);
        Millis(to_unix(&zone, local).max(0).cast_unsigned())
    };
    let mut periods = Vec::new();
    for day in today - 1..=today + DAYS_AHEAD {
        let of_day = hours.periods.iter().filter(|period| period.days[(day + EPOCH_WEEKDAY).rem_euclid(7) as usize]);
        periods.extend(
            of_day
                .map(|period| time(day, period.from)..time(day + i64::from(period.until < period.from), period.until)),
        );
    }
    periods.sort_by_key(|period| period.start);
    let mut periods = periods.into_iter().filter(|period| !period.is_empty() && period.end > at);
    let mut current = periods.next()?;
    if current.start > at {
        return Some(Edge::Start(current.start));
    }
    for next in periods {
        if next.start > current.end {
            return Some(Edge::End(current.end));
        }
        current.end = current.end.max(next.end);
    }
    None
}

#[cfg(test)]
mod tests {
    use chat::{AccountId, Maintenance};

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
            assert_eq!(next_edge(&PagingHours::parse(hours).expect(hours), time(at)), edge, "{hours} at {at}");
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
    fn an_unknown_zone_and_a_clock_that_was_set_back_hold_nothing() {
        assert_eq!(hold_at(&with_maintenance("mon 9-10[Mars/Olympus]"), time("2027-01-02")), None);
    }
}

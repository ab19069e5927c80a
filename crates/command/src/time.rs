//! Parses times on the command line: timestamps as the program prints them, local dates and times, and durations before now.

use chat::Millis;
use jiff::civil::DateTime;
use jiff::{Span, Timestamp, ZonedDateTime};

/// Parses a time in the past: a timestamp, a local date or time, or a duration ago such as `2h`.
pub fn past(typed: &str) -> Result<Millis, String> {
    read(typed.trim(), &ZonedDateTime::now()).ok_or_else(|| {
        "expected a time such as 2026-11-21T09:30:00Z, '2026-11-21 09:30' (local time), 2026-11-21 (midnight) or 2h (two hours \
         ago)".to_owned()
    })
}

/// Parses a time as `history` does: RFC 3339 or a date, in UTC unless it has an offset.
pub fn utc(typed: &str) -> Result<Millis, &'static str> {
    Millis::parse_typed(typed).ok_or("expected a time such as 2026-11-21T09:30:00Z, or a date such as 2026-11-21")
}

fn read(typed: &str, now: &ZonedDateTime) -> Option<Millis> {
    let exact = typed.parse::<Timestamp>().ok();
    let local = || typed.parse::<DateTime>().ok()?.to_zoned_datetime(now.time_zone().clone()).ok();
    let ago = || now.checked_sub(typed.parse::<Span>().ok()?.abs()).ok();
    let time = exact.or_else(|| local().or_else(ago).map(|time| time.timestamp()))?;
    u64::try_from(time.as_millisecond()).ok().map(Millis)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn absolute_local_and_relative_times_are_parsed() {
        let now: ZonedDateTime = "2026-11-21T12:00:00+01:00[Europe/Berlin]".parse().expect("a time");
        for (typed, time) in [
            ("2026-11-21T09:30:00Z", "2026-11-21T09:30:00.000Z"),
            ("2026-11-21T09:30:00.125Z", "2026-11-21T09:30:00.125Z"),
            ("2026-11-21 09:30:00+02:00", "2026-11-21T07:30:00.000Z"),
            ("2026-11-21T09:30:00", "2026-11-21T08:30:00.000Z"),
            ("2026-11-21 09:30", "2026-11-21T08:30:00.000Z"),
            ("2026-07-01", "2026-06-30T22:00:00.000Z"),
            ("2h", "2026-11-21T09:00:00.000Z"),
            ("90 minutes", "2026-11-21T09:30:00.000Z"),
            ("1h30m ago", "2026-11-21T09:30:00.000Z"),
            ("3d", "2026-11-18T11:00:00.000Z"),
        ] {
            assert_eq!(read(typed, &now).map(|time| time.to_string()).as_deref(), Some(time), "{typed}");
        }
        for typed in ["", "2", "soon", "21.11.2026", "2026-11-31", "1969-01-01", "99999y"] {
            assert_eq!(read(typed, &now), None, "{typed}");
        }
        let message = past("yesterday").expect_err("no time");
        assert!(message.contains("2026-11-21T09:30:00Z") && message.contains("2h"), "{message}");
    }
}

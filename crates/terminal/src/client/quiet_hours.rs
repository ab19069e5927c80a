//! Translates `/pause` and `/quiet` into the protocol's terms, and decides whether notifications are paused. This module is pure.

use chat::pager::{LocalStart, TimeSpan};
use chat::{Millis, QuietHours};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};

/// The local hour at which a pause "until tomorrow" ends.
const MORNING_HOUR: i8 = 9;
/// Before this local hour, people have not slept yet, and "tomorrow" means the same date.
const NIGHT_END_HOUR: i8 = 5;

const PAUSE_USAGE: &str =
    "usage: /pause 30m, /pause 2h or /pause tomorrow pauses notifications, and /resume ends the pause";

const QUIET_USAGE: &str = "usage: /quiet 22:00-07:00 sets daily quiet hours in this machine's time zone, \
                           /quiet 22:00-07:00 Europe/Berlin in another one, and /quiet off removes them";

/// Converts the argument of `/pause` into the value for `profile|pause`, or returns the notice that explains it.
pub(super) fn pause_value(typed: &str, now: &ZonedDateTime) -> Result<String, &'static str> {
    match typed.to_lowercase().as_str() {
        "off" => Ok(String::new()),
        "tomorrow" | "until tomorrow" => {
            let date = if now.hour() < NIGHT_END_HOUR { Ok(now.date()) } else { now.date().tomorrow() };
            let morning = date.map_err(|_| PAUSE_USAGE)?.at(MORNING_HOUR, 0, 0, 0);
            let morning = morning.to_zoned_datetime(now.time_zone().clone()).map_err(|_| PAUSE_USAGE)?;
            Ok(morning.timestamp().strftime("%Y-%m-%dT%H:%M:%SZ").to_string())
        }
        _ => parse_duration(typed)
            .map(|duration| duration.to_string())
            .or_else(|| parse_time(typed, now.time_zone()))
            .ok_or(PAUSE_USAGE),
    }
}

/// Converts the arguments of `/quiet` into the value for `profile|quiet`, or returns the notice that explains them. The replica checks a
/// time zone that was typed.
pub(super) fn quiet_value(typed: &str, local: &TimeZone) -> Result<String, &'static str> {
    if typed.eq_ignore_ascii_case("off") {
        return Ok(String::new());
    }
    QuietHours::new(&with_zone(typed, local)?).map(|hours| hours.to_string()).map_err(|_| QUIET_USAGE)
}

/// Converts hours such as `22-7` or `22-7 Asia/Tokyo` to the form with a zone in brackets.
pub(super) fn with_zone(typed: &str, local: &TimeZone) -> Result<String, &'static str> {
    let (hours, zone) = typed.split_once([' ', '[']).unwrap_or((typed, ""));
    let zone = match zone.trim_matches([' ', '[', ']']) {
        "" => local
            .iana_name()
            .ok_or("this machine's time zone has no name; add one after the hours, such as Europe/Berlin")?,
        zone => zone,
    };
    Ok(format!("{hours}[{zone}]"))
}

/// Parses the duration of a command, in upper or lower case.
pub(super) fn parse_duration(typed: &str) -> Option<TimeSpan> {
    TimeSpan::parse_typed(&typed.to_ascii_lowercase())
}

/// Converts a typed date or time for the protocol, in which one without a zone would be UTC.
pub(super) fn parse_time(typed: &str, zone: &TimeZone) -> Option<String> {
    if LocalStart::parse(typed).is_some() {
        return Some(typed.to_owned());
    }
    Millis::parse_typed(typed)?;
    let (date, clock) = typed.split_once(['T', 't']).unwrap_or((typed, "00:00"));
    if clock.contains(['Z', 'z', '+', '-']) {
        return Some(typed.to_owned());
    }
    let local = format!("{date}T{clock}");
    match zone.iana_name() {
        Some(name) => Some(format!("{local}[{name}]")),
        None => Some(zone.to_timestamp(local.parse().ok()?).ok()?.to_string()),
    }
}

/// Returns whether `now` is within daily quiet hours such as `22:00-07:00[Europe/Berlin]`. An empty setting has no such hours.
pub(super) fn is_within(quiet_hours: &str, now: Timestamp) -> bool {
    let Some(QuietHours { from, until, zone }) = QuietHours::parse(quiet_hours) else { return false };
    let Ok(zone) = TimeZone::get(&zone) else { return false };
    let local = now.to_zoned_datetime(zone);
    let minute = 60 * u16::from(local.hour().unsigned_abs()) + u16::from(local.minute().unsigned_abs());
    if from < until { (from..until).contains(&minute) } else { minute >= from || minute < until }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn berlin() -> TimeZone {
        TimeZone::get("Europe/Berlin").expect("a known zone")
    }

    fn at(time: &str) -> Timestamp {
        time.parse().expect("a time")
    }

    #[test]
    fn a_pause_until_tomorrow_ends_in_the_local_morning_also_when_the_clocks_change() {
        let now = at("2027-03-27T20:00:00Z").to_zoned_datetime(berlin());
        for (typed, value) in [("tomorrow", "2027-03-28T07:00:00Z"), ("2H", "2h"), ("off", "")] {
            assert_eq!(pause_value(typed, &now).as_deref(), Ok(value));
        }
        assert_eq!(["2", "soon", "1h|x"].map(|typed| pause_value(typed, &now).is_err()), [true; 3]);
    }

    #[test]
    fn quiet_hours_are_in_the_local_zone_unless_one_is_given() {
        for (typed, value) in [
            ("22-7", "22:00-07:00[Europe/Berlin]"),
            ("9:30-12:00 Asia/Tokyo", "09:30-12:00[Asia/Tokyo]"),
            ("22:00-07:00[UTC]", "22:00-07:00[UTC]"),
            ("off", ""),
        ] {
            assert_eq!(quiet_value(typed, &berlin()).as_deref(), Ok(value));
        }
        for typed in ["22", "25-7", "22:61-7", "22-7 a b", "22-7 a|b"] {
            assert_eq!(quiet_value(typed, &berlin()), Err(QUIET_USAGE), "{typed}");
        }
        assert!(quiet_value("22-7", &TimeZone::fixed(jiff::tz::offset(2))).is_err_and(|why| why.contains("no name")));
    }

    #[test]
    fn quiet_hours_include_their_start_but_not_their_end() {
        for (hours, time, is_quiet) in [
            ("22:00-07:00[Europe/Berlin]", "2026-12-17T20:59:59Z", false),
            ("22:00-07:00[Europe/Berlin]", "2026-12-17T21:00:00Z", true),
            ("22:00-07:00[Europe/Berlin]", "2026-12-18T05:59:59Z", true),
            ("22:00-07:00[Europe/Berlin]", "2026-12-18T06:00:00Z", false),
            ("12:00-13:00[UTC]", "2026-12-17T12:30:00Z", true),
            ("12:00-13:00[UTC]", "2026-12-17T13:00:00Z", false),
            ("", "2026-12-17T12:30:00Z", false),
        ] {
            assert_eq!(is_within(hours, at(time)), is_quiet, "{hours} at {time}");
        }
    }
}

//! Works out whether an account's notifications are paused at a given time, and until when.

use chat::{Millis, Pause, QuietHours};
use jiff::tz::TimeZone;

use crate::time_zones::{find_zone, signed, to_local, to_unix};

const MINUTE_MILLIS: i64 = 60 * 1_000;
const DAY_MILLIS: i64 = 24 * 60 * MINUTE_MILLIS;

/// Returns the time at which notifications resume, or `None` if they are not paused at the time `now`. A single pause that ends within
/// the quiet hours lasts until those end.
pub fn paused_until(pause: &Pause, now: Millis) -> Option<Millis> {
    let after_pause = pause.until.map_or(now, |until| until.max(now));
    let end =
        pause.quiet_hours.as_ref().and_then(|hours| end_of_quiet_hours(hours, after_pause)).unwrap_or(after_pause);
    (end > now).then_some(end)
}

/// Returns the end of the quiet hours that include the time `at`, or `None` if it is outside of them.
fn end_of_quiet_hours(hours: &QuietHours, at: Millis) -> Option<Millis> {
    // A replica with a newer database may have accepted the zone.
    let zone = find_zone(&hours.zone).unwrap_or(TimeZone::UTC);
    let local = to_local(&zone, signed(at));
    let [from, until] = [hours.from, hours.until].map(|minute| i64::from(minute) * MINUTE_MILLIS);
    let elapsed = local.saturating_sub(from).rem_euclid(DAY_MILLIS);
    let left = (until - from).rem_euclid(DAY_MILLIS) - elapsed;
    if left <= 0 {
        return None;
    }
    let end = Millis(to_unix(&zone, local.saturating_add(left)).max(0).cast_unsigned());
    // In an hour that occurs twice, the quiet hours may have ended the first time.
    (end > at).then_some(end)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn time(typed: &str) -> Millis {
        Millis::parse_typed(typed).expect(typed)
    }

    fn pause(until: Option<&str>, hours: Option<&str>) -> Pause {
        Pause { until: until.map(time), quiet_hours: hours.map(|hours| QuietHours::parse(hours).expect(hours)) }
    }

    #[test]
    fn quiet_hours_follow_the_local_clock() {
        const NIGHT: &str = "22:00-07:00[Europe/Berlin]";
        for (hours, now, end) in [
            (NIGHT, "2027-01-04T20:59:59Z", None),
            (NIGHT, "2027-01-04T21:00:00Z", Some("2027-01-05T06:00:00Z")),
            (NIGHT, "2027-01-05T05:59:59Z", Some("2027-01-05T06:00:00Z")),
            (NIGHT, "2027-01-05T06:00:00Z", None),
            // These two nights are an hour shorter and an hour longer.
            (NIGHT, "2027-03-27T22:00:00Z", Some("2027-03-28T05:00:00Z")),
            (NIGHT, "2027-10-30T21:00:00Z", Some("2027-10-31T06:00:00Z")),
            ("22:00-02:30[Europe/Berlin]", "2027-10-31T00:15:00Z", Some("2027-10-31T00:30:00Z")),
            ("22:00-02:30[Europe/Berlin]", "2027-10-31T01:15:00Z", None),
            ("12:00-13:00[Asia/Kolkata]", "2027-01-04T06:45:00Z", Some("2027-01-04T07:30:00Z")),
            ("12:00-13:00[Asia/Kolkata]", "2027-01-04T12:30:00Z", None),
        ] {
            assert_eq!(paused_until(&pause(None, Some(hours)), time(now)), end.map(time), "{hours} at {now}");
        }
    }

    #[test]
    fn a_pause_ends_at_its_time_or_with_the_quiet_hours_that_follow() {
        let now = time("2027-01-04T20:00:00Z");
        for (until, hours, end) in [
            (None, None, None),
            (Some("2027-01-04T20:00:00Z"), None, None),
            (Some("2027-01-04T21:00:00Z"), Some("22:00-07:00[UTC]"), Some("2027-01-04T21:00:00Z")),
            (Some("2027-01-04T23:00:00Z"), Some("22:00-07:00[UTC]"), Some("2027-01-05T07:00:00Z")),
            (Some("2027-01-04T10:00:00Z"), Some("19:00-21:00[UTC]"), Some("2027-01-04T21:00:00Z")),
        ] {
            assert_eq!(paused_until(&pause(until, hours), now), end.map(time), "{until:?} {hours:?}");
        }
    }
}

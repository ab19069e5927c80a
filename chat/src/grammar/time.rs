//! Points in time, as messages contain them. This module reads no clock: times are arguments.

use std::fmt;
use std::time::{SystemTime, UNIX_EPOCH};

use super::number;

/// Milliseconds since 1970-01-01T00:00:00Z. Printed as RFC 3339 in UTC, always with three decimals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct Millis(pub u64);

/// The latest time that can be printed, 9999-12-31T23:59:59.999Z, because RFC 3339 has four digits for the year.
const PRINTED_MILLIS_MAX: u64 = 253_402_300_799_999;

const DAY_MILLIS: u64 = 24 * 60 * 60 * 1_000;

impl Millis {
    /// Parses the RFC 3339 form that `Display` prints. Fractions of a millisecond are dropped.
    pub fn parse(text: &str) -> Option<Self> {
        let time = humantime::parse_rfc3339(text).ok()?;
        let since = time.duration_since(UNIX_EPOCH).ok()?;
        u64::try_from(since.as_millis()).ok().map(Self)
    }

    /// Parses a time that a user typed: any form of RFC 3339, also with a space for the `T` or without seconds. A time without an offset is
    /// UTC, like all times of the protocol. A date alone means midnight at its start.
    pub fn parse_typed(typed: &str) -> Option<Self> {
        let (date, rest) = typed.split_at_checked("2026-11-21".len())?;
        if rest.is_empty() {
            return Self::parse(&format!("{date}T00:00:00Z"));
        }
        let clock = rest.strip_prefix(['T', 't', ' '])?;
        let (clock, offset) = clock.split_at(clock.find(['Z', 'z', '+', '-']).unwrap_or(clock.len()));
        let seconds = if clock.len() == "09:30".len() { ":00" } else { "" };
        let Self(there) = Self::parse(&format!("{date}T{clock}{seconds}Z"))?;
        there.checked_add_signed(-offset_millis(offset)?).map(Self)
    }

    /// Formats the time as RFC 3339. This avoids the slower `fmt`, because each message and each answer to a `send` has a time.
    pub(crate) fn text(self) -> [u8; 24] {
        let millis = self.0.min(PRINTED_MILLIS_MAX);
        let days = millis / DAY_MILLIS;
        let of_day = millis % DAY_MILLIS;
        // Howard Hinnant's `civil_from_days`: eras of 400 years, and years that begin in March, so that a leap day is
        // the last.
        let era = (days + 719_468) / 146_097;
        let day = (days + 719_468) % 146_097;
        let year = (day - day / 1_460 + day / 36_524 - day / 146_096) / 365;
        let day = day - (365 * year + year / 4 - year / 100);
        let month = (5 * day + 2) / 153;
        let day = day - (153 * month + 2) / 5 + 1;
        let year = 400 * era + year + month / 10;
        let month = (month + 2) % 12 + 1;
        let mut text = *b"0000-00-00T00:00:00.000Z";
        let mut put = |at: usize, number: u64| {
            text[at..at + 2].copy_from_slice(&[b'0' + (number / 10) as u8, b'0' + (number % 10) as u8]);
        };
        let seconds = of_day / 1_000;
        put(0, year / 100);
        put(2, year % 100);
        put(5, month);
        put(8, day);
        put(11, seconds / 3_600);
        put(14, seconds / 60 % 60);
        put(17, seconds % 60);
        put(20, of_day % 1_000 / 10);
        text[22] += (of_day % 10) as u8;
        text
    }

    /// Converts a system time, rounding down to the millisecond. A time before the epoch becomes the epoch.
    pub fn from_system_time(time: SystemTime) -> Self {
        let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
        Self(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }
}

/// Parses a zone offset such as `Z`, `+01:00` or `+0100` into milliseconds ahead of UTC.
fn offset_millis(offset: &str) -> Option<i64> {
    let sign = match offset {
        "" | "Z" | "z" => return Some(0),
        _ if offset.starts_with('-') => -1,
        _ => 1,
    };
    let (hours, minutes) = offset.get(1..)?.split_at_checked(2)?;
    let number = |digits: &str, max| number::parse(digits).filter(|number| digits.len() == 2 && *number <= max);
    let hours = number(hours, 23)?;
    let minutes = number(minutes.strip_prefix(':').unwrap_or(minutes), 59)?;
    Some(sign * i64::try_from((hours * 60 + minutes) * 60_000).ok()?)
}

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(str::from_utf8(&self.text()).expect("digits are UTF-8"))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn every_time_is_printed_as_the_library_prints_it(millis in 0..=PRINTED_MILLIS_MAX) {
            let time = UNIX_EPOCH + Duration::from_millis(millis);
            prop_assert_eq!(Millis(millis).to_string(), humantime::format_rfc3339_millis(time).to_string());
        }
    }

    #[test]
    fn times_are_printed_as_rfc_3339_with_milliseconds() {
        for (millis, printed) in [
            (0, "1970-01-01T00:00:00.000Z"),
            (1, "1970-01-01T00:00:00.001Z"),
            (1_767_323_045_678, "2026-01-02T03:04:05.678Z"),
            (1_709_164_800_000, "2024-02-29T00:00:00.000Z"),
            (PRINTED_MILLIS_MAX, "9999-12-31T23:59:59.999Z"),
        ] {
            assert_eq!(Millis(millis).to_string(), printed);
            assert_eq!(Millis::parse(printed), Some(Millis(millis)));
        }
    }

    #[test]
    fn a_typed_time_has_any_form_of_rfc_3339_or_is_a_date() {
        let half_past_nine = Millis::parse("2026-11-21T09:30:00Z");
        for typed in [
            "2026-11-21T09:30:00.000Z",
            "2026-11-21t09:30:00z",
            "2026-11-21 09:30:00Z",
            "2026-11-21 09:30:00",
            "2026-11-21 09:30",
            "2026-11-21T10:30:00+01:00",
            "2026-11-21T10:30:00+0100",
            "2026-11-20T23:00:00.000-10:30",
            "2026-11-21T09:30:00-00:00",
        ] {
            assert_eq!(Millis::parse_typed(typed), half_past_nine, "{typed}");
        }
        assert_eq!(Millis::parse_typed("2026-11-21"), Millis::parse("2026-11-21T00:00:00Z"));
        assert_eq!(Millis::parse_typed("2026-11-21T09:30:00.125+00:00").map(|time| time.0 % 1_000), Some(125));
        assert!(Millis::parse_typed("2016-12-31T23:59:60Z").is_some(), "a leap second");
        for typed in [
            "",
            "2h",
            "21.11.2026",
            "2026-11-31",
            "2026-11-21T",
            "2026-11-21T9:30",
            "2026-11-21T25:00:00Z",
            "2026-11-21T09:30:00+1",
            "2026-11-21T09:30:00+24:00",
            "2026-11-21T09:30:00+01:00:00",
            "2026-11-21T09:30:00Zulu",
            "2026-11-2é",
            "1970-01-01T00:30:00+01:00",
        ] {
            assert_eq!(Millis::parse_typed(typed), None, "{typed}");
        }
    }

    #[test]
    fn a_time_beyond_the_calendar_does_not_panic() {
        assert_eq!(Millis(u64::MAX).to_string(), "9999-12-31T23:59:59.999Z");
    }

    #[test]
    fn invalid_times_are_rejected() {
        for text in ["", "now", "2026-01-02", "2026-13-01T00:00:00Z", "1969-12-31T23:59:59.999Z"] {
            assert_eq!(Millis::parse(text), None, "{text}");
        }
    }
}

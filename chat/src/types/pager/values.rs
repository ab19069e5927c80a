//! The validated fields of on-call requests: durations, the start of a rotation, deduplication keys and the names of jobs.

use std::fmt;

use smol_str::SmolStr;

use crate::grammar::control::{Quoted, has_control};
use crate::grammar::{Millis, Refusal, number};
use crate::limits::{DEDUP_BYTES_MAX, JOB_NAME_BYTES_MAX, PAGING_DURATION_MILLIS_MAX};
use crate::types::daily_period::is_zone_name;

/// The maximum length of a duration's text, which leaves room for leading zeros.
const DURATION_BYTES_MAX: usize = 16;
/// A duration from one second to 366 days, such as `90s` or `2w`. It prints exactly as it was typed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimeSpan {
    text: SmolStr,
    millis: u64,
}

impl TimeSpan {
    /// Parses a number with one of the units `s`, `m`, `h`, `d` and `w`.
    pub fn parse(text: &str) -> Option<Self> {
        let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
        let millis = number::parse(digits)?.checked_mul(unit_seconds(unit)? * 1_000)?;
        let is_valid = text.len() <= DURATION_BYTES_MAX && (1..=PAGING_DURATION_MILLIS_MAX).contains(&millis);
        is_valid.then(|| Self { text: text.into(), millis })
    }

    /// Also accepts several units, the largest first. `1h30m` becomes `90m`, because earlier releases read only one unit.
    pub fn parse_typed(typed: &str) -> Option<Self> {
        Self::parse(typed).or_else(|| {
            let mut seconds = 0_u64;
            let mut smallest = ("", u64::MAX);
            for part in typed.split_inclusive(|char: char| !char.is_ascii_digit()) {
                let (digits, unit) = part.split_at_checked(part.len() - 1)?;
                smallest = (unit, unit_seconds(unit).filter(|length| *length < smallest.1)?);
                seconds = seconds.checked_add(number::parse(digits)?.checked_mul(smallest.1)?)?;
            }
            Self::parse(&format!("{}{}", seconds / smallest.1, smallest.0))
        })
    }

    /// Parses a duration that a user typed, or explains what is wrong with it.
    pub fn new(typed: &str) -> Result<Self, Refusal> {
        Self::parse_typed(typed).ok_or_else(|| {
            Refusal::bad_request(format!(
                "{} is not a duration; write a whole number with a unit, such as 90s, 5m, 8h, 1d or 2w, from 1s to 366d",
                Quoted(typed)
            ))
        })
    }

    /// Returns the duration in milliseconds.
    pub fn millis(&self) -> u64 {
        self.millis
    }

    /// Spells the duration out, as in `2 weeks`.
    pub fn in_words(&self) -> String {
        let letter = &self.text[self.text.len() - 1..];
        let count = self.millis / 1_000 / unit_seconds(letter).expect("the text was validated");
        let unit = ["second", "minute", "hour", "day", "week"].into_iter().find(|unit| unit.starts_with(letter));
        format!("{count} {}{}", unit.expect("each unit has a name"), if count == 1 { "" } else { "s" })
    }

    /// Returns the duration as it was typed.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

fn unit_seconds(unit: &str) -> Option<u64> {
    match unit {
        "s" => Some(1),
        "m" => Some(60),
        "h" => Some(60 * 60),
        "d" => Some(24 * 60 * 60),
        "w" => Some(7 * 24 * 60 * 60),
        _ => None,
    }
}

/// The start of a rotation: a local time and a time zone, such as `2027-01-04T09:00[Europe/Berlin]`. It prints exactly as it was typed.
///
/// This crate has no time zone database, so only the form of the zone's name is checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalStart {
    text: Box<str>,
    local: Millis,
}

impl LocalStart {
    /// Parses a local time, with or without seconds, that is followed by a time zone in brackets.
    pub fn parse(text: &str) -> Option<Self> {
        let (local, zone) = text.strip_suffix(']')?.split_once('[')?;
        if !is_zone_name(zone) {
            return None;
        }
        let clock = local.get("2027-01-04T".len()..)?;
        let has_form = matches!(clock.as_bytes(), [_, _, b':', _, _] | [_, _, b':', _, _, b':', _, _]);
        let local = Millis::parse_typed(local).filter(|_| has_form)?;
        Some(Self { text: text.into(), local })
    }

    /// Returns the local date and time as if they were in UTC, without applying the offset of the time zone.
    pub fn local(&self) -> Millis {
        self.local
    }

    /// Returns the name of the time zone.
    pub fn zone(&self) -> &str {
        let (_, zone) = self.text.split_once('[').expect("the text was validated");
        zone.trim_end_matches(']')
    }

    /// Returns the start as it was typed.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

/// A deduplication key: the string with which a monitoring system identifies a problem.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dedup(Box<str>);

impl Dedup {
    /// Validates a deduplication key, which must fit one field of a request.
    pub fn new(typed: &str) -> Result<Self, Refusal> {
        if !(1..=DEDUP_BYTES_MAX).contains(&typed.len()) || typed.contains('|') || has_control(typed) {
            let text =
                format!("a deduplication key has 1 to {DEDUP_BYTES_MAX} bytes, without '|' and control characters");
            return Err(Refusal::bad_request(text));
        }
        Ok(Self(typed.into()))
    }

    /// Returns the key as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The name of a job heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct JobName(SmolStr);

impl JobName {
    /// Validates the name of a job heartbeat.
    pub fn new(typed: &str) -> Result<Self, Refusal> {
        let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-');
        if !(1..=JOB_NAME_BYTES_MAX).contains(&typed.len()) || !typed.bytes().all(is_allowed) {
            let text =
                format!("the name of a heartbeat has 1 to {JOB_NAME_BYTES_MAX} characters from a-z, 0-9, _ and -");
            return Err(Refusal::bad_request(text));
        }
        Ok(Self(typed.into()))
    }

    /// Returns the name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

macro_rules! display_as_str {
    ($($type:ty),*) => {$(
        impl fmt::Display for $type {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.as_str())
            }
        }
    )*};
}

display_as_str!(TimeSpan, LocalStart, Dedup, JobName);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_needs_a_unit_and_keeps_its_text() {
        for (text, seconds) in
            [("1s", 1), ("090s", 90), ("5m", 300), ("8h", 28_800), ("366d", 31_622_400), ("2w", 1_209_600)]
        {
            let duration = TimeSpan::parse(text).expect(text);
            assert_eq!((duration.as_str(), duration.millis()), (text, seconds * 1_000));
        }
        for text in
            ["", "5", "m", "0s", "367d", "53w", "1.5h", "-1h", "1h30m", "5 m", "5M", "5é", "99999999999999999999w"]
        {
            assert_eq!(TimeSpan::parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_start_is_a_local_time_with_a_zone() {
        for text in ["2027-01-04T09:00[Europe/Berlin]", "2027-01-04T09:00:00[Etc/GMT+1]"] {
            let start = LocalStart::parse(text).expect(text);
            assert_eq!(Some(start.local()), Millis::parse("2027-01-04T09:00:00Z"));
            assert!(text.ends_with(&format!("[{}]", start.zone())));
        }
        for text in [
            "2027-01-04T09:00",
            "2027-01-04[UTC]",
            "2027-01-04T09:00Z[UTC]",
            "2027-01-04T09:00+01[UTC]",
            "2027-01-04T09:00:00+01:00[Europe/Berlin]",
            "2027-02-30T09:00[UTC]",
            "2027-01-04T09:00[]",
            "2027-01-04T09:00[../etc]",
            "2027-01-04T09:00[UTC]]",
        ] {
            assert_eq!(LocalStart::parse(text), None, "{text}");
        }
    }
}

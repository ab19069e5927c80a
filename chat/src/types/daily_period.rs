//! Parses the times of day and the time zones of quiet hours and paging hours.

use crate::grammar::number;

/// The maximum length of a time zone's name. The longest in the IANA database has half as many bytes.
const ZONE_BYTES_MAX: usize = 64;
pub(crate) const DAY_MINUTES: u16 = 24 * 60;

/// Returns whether `zone` has the form of a time zone's name, such as `Europe/Berlin`.
pub(crate) fn is_zone_name(zone: &str) -> bool {
    let is_zone_char = |char: char| char.is_ascii_alphanumeric() || "/_+-".contains(char);
    (1..=ZONE_BYTES_MAX).contains(&zone.len()) && zone.chars().all(is_zone_char)
}

/// Parses a period such as `9-17:30[UTC]` into two different minutes of the day and a zone. Midnight is 0 at the start, and 1440 at the end.
pub(crate) fn parse_daily_period(text: &str) -> Option<(u16, u16, &str)> {
    let (times, zone) = split_zone(text)?;
    let (from, until) = parse_times(times)?;
    Some((from, until, zone))
}

pub(crate) fn split_zone(text: &str) -> Option<(&str, &str)> {
    text.strip_suffix(']')?.split_once('[').filter(|(_, zone)| is_zone_name(zone))
}

pub(crate) fn parse_times(times: &str) -> Option<(u16, u16)> {
    let (from, until) = times.split_once('-')?;
    let (from, until) = (parse_clock(from)?, parse_clock(until)?);
    (from != until).then_some((from % DAY_MINUTES, if until == 0 { DAY_MINUTES } else { until }))
}

fn parse_clock(clock: &str) -> Option<u16> {
    let (hour, minute) = clock.split_once(':').unwrap_or((clock, "00"));
    let hour = number::parse(hour).filter(|_| hour.len() <= 2)?;
    let minute = number::parse(minute).filter(|number| minute.len() == 2 && *number < 60)?;
    u16::try_from(60 * hour + minute).ok().filter(|minutes| *minutes <= DAY_MINUTES)
}

//! Reads the periods of the commands for schedules and holds. This module is pure.

use jiff::civil::Date;
use jiff::tz::TimeZone;

use super::quiet_hours::{parse_duration, parse_time};

/// A typed period, as two fields of the protocol and in words.
#[derive(Debug)]
pub(super) struct Period {
    /// Empty for now.
    pub(super) from: String,
    /// A time or a duration.
    pub(super) until: String,
    pub(super) words: String,
}

/// Splits a date without a time of day into that date and its zone, which may be empty.
fn split_day(typed: &str) -> Option<(Date, &str)> {
    let (date, zone) = typed.split_at(typed.find('[').unwrap_or(typed.len()));
    date.parse().ok().filter(|day: &Date| day.to_string() == date).map(|day| (day, zone))
}

/// Converts a time for the protocol. A date means its midnight.
pub(super) fn parse_start(typed: &str, local: &TimeZone) -> Option<String> {
    match split_day(typed) {
        Some((day, zone)) => parse_time(&format!("{day}T00:00{zone}"), local),
        None => parse_time(typed, local),
    }
}

fn describe_time(typed: &str) -> String {
    let weekday = typed.get(.."2027-01-12".len()).and_then(split_day).map(|(day, _)| day.strftime("%a ").to_string());
    weekday.unwrap_or_default() + typed
}

/// Parses `[from] until`. A date as the end includes that day, and alone it means just that day.
pub(super) fn parse_period(words: &[&str], local: &TimeZone) -> Option<Period> {
    let (first, last) = match *words {
        [last] => (None, last),
        [first, last] => (Some(first), last),
        _ => return None,
    };
    let start = first.map(|first| format!("from {} ", describe_time(first)));
    let end = describe_time(last);
    let (first, until, words) = if let Some(duration) = parse_duration(last) {
        let words = start.map_or(format!("for the next {duration}"), |start| format!("{start}for {duration}"));
        (first, duration.to_string(), words)
    } else if let Some((day, zone)) = split_day(last) {
        let words = start.map_or(format!("for all of {end}"), |start| format!("{start}to the end of {end}"));
        (first.or(Some(last)), parse_start(&format!("{}{zone}", day.tomorrow().ok()?), local)?, words)
    } else {
        (first, parse_time(last, local)?, format!("{}until {end}", start.as_deref().unwrap_or("from now ")))
    };
    let from = first.map_or(Some(String::new()), |first| parse_start(first, local))?;
    Some(Period { from, until, words })
}

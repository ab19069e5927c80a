//! Dates, the two time zones that terminals use, and paging hours. The model has no time zone database, so it cannot share a mistake
//! in the use of one. Times are Unix milliseconds.

use super::number;

pub const MINUTE: u64 = 60_000;
pub const HOUR: u64 = 60 * MINUTE;
pub const DAY: u64 = 24 * HOUR;
/// The days of the week, beginning with that of 1970-01-01.
const WEEKDAYS: [&str; 7] = ["thu", "fri", "sat", "sun", "mon", "tue", "wed"];

/// Returns the start of a month before the year 2100.
fn start_of(year: u64, month: usize) -> u64 {
    let lengths = [31, 28 + u64::from(year.is_multiple_of(4)), 31, 30, 31, 30, 31, 31, 30, 31, 30];
    ((year - 1970) * 365 + (year - 1969) / 4 + lengths[..month - 1].iter().sum::<u64>()) * DAY
}

fn year_of(time: u64) -> u64 {
    1970 + (time / DAY * 4 + 2) / 1_461
}

pub fn is_weekend(local: u64) -> bool {
    ["sat", "sun"].contains(&WEEKDAYS[(local / DAY % 7) as usize])
}

/// Prints a time as replies do.
pub fn format_time(time: u64) -> String {
    let year = year_of(time);
    let month = (1..=12).rfind(|month| start_of(year, *month) <= time).expect("January has begun");
    let day = (time - start_of(year, month)) / DAY + 1;
    let clock = format!("{:02}:{:02}:{:02}", time / HOUR % 24, time / MINUTE % 60, time / 1_000 % 60);
    format!("{year}-{month:02}-{day:02}T{clock}.{:03}Z", time % 1_000)
}

/// Prints a time as notices do.
pub fn format_minute(time: u64) -> String {
    format!("{} UTC", format_time(time)[..16].replace('T', " "))
}

/// Parses a time in UTC, or one with a zone in brackets.
pub fn parse_time(text: &str) -> u64 {
    let (local, zone) = parse_local(text);
    zone.to_unix(local)
}

pub fn parse_local(text: &str) -> (u64, Zone) {
    let (time, zone) = Zone::split(text);
    let fields: Vec<u64> = time.split_terminator(['-', 'T', ':', '.', 'Z']).map(number).collect();
    let rest: u64 = fields[2..].iter().zip([DAY, HOUR, MINUTE, 1_000, 1]).map(|(field, unit)| field * unit).sum();
    (start_of(fields[0], fields[1] as usize) + rest - DAY, zone)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Zone {
    Utc,
    Berlin,
}

impl Zone {
    fn split(text: &str) -> (&str, Self) {
        match text.split_once('[') {
            None => (text, Self::Utc),
            Some((rest, "UTC]")) => (rest, Self::Utc),
            Some((rest, "Europe/Berlin]")) => (rest, Self::Berlin),
            Some(_) => panic!("terminals do not use the time zone of {text}"),
        }
    }

    /// Berlin had no summer time in the 1970s. No world takes place between then and 1996, when today's rule began.
    fn offset(self, time: u64) -> u64 {
        let year = year_of(time);
        let change_before = |month| {
            let last_day = start_of(year, month) / DAY - 1;
            (last_day - (last_day + 4) % 7) * DAY + HOUR
        };
        match self {
            Self::Utc => 0,
            Self::Berlin if year >= 1996 && (change_before(4)..change_before(11)).contains(&time) => 2 * HOUR,
            Self::Berlin => HOUR,
        }
    }

    /// A local time that occurs twice means the first occurrence, and one that is skipped is moved forward.
    pub fn to_unix(self, local: u64) -> u64 {
        local - self.offset(local.saturating_sub(2 * HOUR))
    }
}

/// Paging hours with one range of days, and a period that ends on the day on which it begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hours {
    pub text: String,
    days: [u64; 2],
    period: [u64; 2],
    zone: Zone,
}

impl Hours {
    pub fn parse(text: &str) -> Self {
        let (rest, zone) = Zone::split(text);
        let (days, period) = rest.split_once(' ').expect("days and a period");
        let day = |name| WEEKDAYS.iter().position(|day| *day == name).expect("a day") as u64;
        let clock = |clock: &str| number(&clock[..2]) * HOUR + number(&clock[3..]) * MINUTE;
        let days = [&days[..3], &days[days.len() - 3..]].map(day);
        Self { text: text.to_owned(), days, period: [&period[..5], &period[6..]].map(clock), zone }
    }

    pub fn contains(&self, time: u64) -> bool {
        let local = time + self.zone.offset(time);
        let since_first = |day: u64| (day + 7 - self.days[0]) % 7;
        since_first(local / DAY) <= since_first(self.days[1])
            && (self.period[0]..self.period[1]).contains(&(local % DAY))
    }

    /// Returns when the hours next begin or end.
    pub fn next_change(&self, time: u64) -> u64 {
        let contains = self.contains(time);
        minutes_after(time).find(|minute| self.contains(*minute) != contains).expect("they do so every week")
    }
}

/// Returns the whole minutes of the next eight days.
pub fn minutes_after(time: u64) -> impl Iterator<Item = u64> {
    (1..=8 * DAY / MINUTE).map(move |count| (time / MINUTE + count) * MINUTE)
}

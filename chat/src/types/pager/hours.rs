//! The weekly hours in which a room pages.

use std::fmt;

use super::Weekdays;
use crate::grammar::Refusal;
use crate::grammar::control::Quoted;
use crate::limits::PAGING_PERIODS_MAX;
use crate::types::daily_period::{parse_times, split_zone};

/// One or more weekly periods, such as `mon-fri 18:00-08:00; sat-sun 00:00-24:00[Europe/Berlin]`. Only the form of the zone's name is
/// checked here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PagingHours {
    /// The periods, which may overlap. More than one require [`crate::Feature::Schedules`].
    pub periods: Vec<WeeklyPeriod>,
    /// The name of the time zone.
    pub zone: Box<str>,
}

/// A period on some days of the week.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WeeklyPeriod {
    /// The days on which it begins.
    pub days: Weekdays,
    /// Its first minute, counted from local midnight.
    pub from: u16,
    /// The first minute after it. If that is less than `from`, the period ends on the next day.
    pub until: u16,
}

impl PagingHours {
    /// Parses the form that `Display` prints. The days and the minutes are optional.
    pub fn parse(text: &str) -> Option<Self> {
        let (list, zone) = split_zone(text)?;
        let mut periods = Vec::new();
        for (number, period) in list.split(';').enumerate() {
            let period = if number == 0 { period } else { period.trim_start() };
            let (days, times) = period.split_once([' ', '|']).unwrap_or(("mon-sun", period));
            let (from, until) = parse_times(times).filter(|_| number < PAGING_PERIODS_MAX)?;
            periods.push(WeeklyPeriod { days: Weekdays::parse(days)?, from, until });
        }
        Some(Self { periods, zone: zone.into() })
    }

    /// Parses hours that a user typed, or explains what is wrong with them.
    pub fn new(typed: &str) -> Result<Self, Refusal> {
        Self::parse(typed).ok_or_else(|| {
            let form = "write days, two different times and a time zone, such as mon-fri 09:00-17:00[Europe/Berlin]";
            let several = format!("semicolons separate up to {PAGING_PERIODS_MAX} periods");
            Refusal::bad_request(format!("{} are not paging hours; {form}; {several}", Quoted(typed)))
        })
    }
}

impl fmt::Display for PagingHours {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let periods: Vec<String> = self.periods.iter().map(ToString::to_string).collect();
        write!(f, "{}[{}]", periods.join("; "), self.zone)
    }
}

impl fmt::Display for WeeklyPeriod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { days, from, until } = self;
        write!(f, "{days} {:02}:{:02}-{:02}:{:02}", from / 60, from % 60, until / 60, until % 60)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_hours_are_printed_in_one_form_and_read_back() {
        for (typed, printed) in [
            ("Monday-Fri 9-17[Europe/Berlin]", "mon-fri 09:00-17:00[Europe/Berlin]"),
            ("fri-mon,wed 22:30-6[UTC]", "mon,wed,fri-sun 22:30-06:00[UTC]"),
            ("sat|0-24[UTC]", "sat 00:00-24:00[UTC]"),
            ("mon-fri 18-8;sat,sun 0-24[UTC]", "mon-fri 18:00-08:00; sat-sun 00:00-24:00[UTC]"),
            ("7-0[UTC]", "mon-sun 07:00-24:00[UTC]"),
        ] {
            let hours = PagingHours::parse(typed).expect(typed);
            assert_eq!(hours.to_string(), printed);
            assert_eq!(PagingHours::parse(printed), Some(hours));
        }
        for wrong in ["", "mon 9-17", "mon 9-9[UTC]", "mon 9-24:01[UTC]", "t 9-17[UTC]", "mon, 9-17[UTC]", " 9-17[UTC]"]
        {
            assert_eq!(PagingHours::parse(wrong), None, "{wrong}");
        }
        assert_eq!(PagingHours::parse("9-17;[UTC]"), None);
        assert_eq!(PagingHours::parse(&format!("{}1-2[UTC]", "1-2;".repeat(PAGING_PERIODS_MAX))), None);
    }
}

//! A set of days of the week, as paging hours and daily shifts name it.

use std::fmt;

const DAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
/// 1970-01-01 was a Thursday.
const EPOCH_WEEKDAY: i64 = 3;

/// One or more days of the week, such as `mon-fri` or `mon,wed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Weekdays([bool; 7]);

impl Weekdays {
    /// Parses days and ranges of days, with commas between them. A day has at least three letters, in any case.
    pub fn parse(list: &str) -> Option<Self> {
        let position = |typed: &str| DAYS.iter().position(|day| typed.len() >= 3 && day.starts_with(typed));
        let mut days = [false; 7];
        for range in list.to_ascii_lowercase().split(',') {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let (first, last) = (position(first)?, position(last)?);
            for offset in 0..=(7 + last - first) % 7 {
                days[(first + offset) % 7] = true;
            }
        }
        Some(Self(days))
    }

    /// Returns whether the set has the day with this number, counted from 1970-01-01.
    pub fn includes(self, day: i64) -> bool {
        self.0[(day + EPOCH_WEEKDAY).rem_euclid(7) as usize]
    }
}

impl fmt::Display for Weekdays {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let chosen: Vec<usize> = (0..7).filter(|day| self.0[*day]).collect();
        for (number, run) in chosen.chunk_by(|one, next| one + 1 == *next).enumerate() {
            write!(f, "{}{:.3}", if number == 0 { "" } else { "," }, DAYS[run[0]])?;
            if let [_, .., last] = run {
                write!(f, "-{:.3}", DAYS[*last])?;
            }
        }
        Ok(())
    }
}

//! Times a fault that may come and go, such as that of a replica in a crash loop.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::{Duration, Instant};

/// A fault is over when it has been gone for this long, and for twice as long as it has lately stayed away.
const ABSENCE_MIN: Duration = Duration::from_secs(5);
const PERIODS_MAX: usize = 1_000;

#[derive(Debug, Default)]
pub(super) struct Trouble {
    /// When it was present, oldest first. A period is kept until a delay after its end.
    periods: VecDeque<Range<Instant>>,
    /// When it began. An absence of a whole delay lets it begin again.
    since: Option<Instant>,
    is_present: bool,
}

impl Trouble {
    pub fn record(&mut self, is_present: bool, now: Instant, delay: Duration) {
        if let Some(current) = self.periods.back_mut().filter(|_| self.is_present) {
            current.end = now;
        }
        while self.periods.front().is_some_and(|old| old.end + delay < now || self.periods.len() > PERIODS_MAX) {
            self.periods.pop_front();
        }
        if is_present && !self.is_present {
            self.since = self.since.filter(|_| !self.periods.is_empty()).or(Some(now));
            self.periods.push_back(now..now);
        }
        self.is_present = is_present;
    }

    /// Returns whether it is present, has begun at least `delay` ago, and has taken up most of that time.
    pub fn is_lasting(&self, delay: Duration) -> bool {
        let Some((since, last)) = self.since.zip(self.periods.back()).filter(|_| self.is_present) else { return false };
        let Some(start) = last.end.checked_sub(delay).filter(|start| since <= *start) else { return false };
        2 * self.periods.iter().map(|period| period.end - period.start.max(start)).sum::<Duration>() > delay
    }

    pub fn is_over(&self, now: Instant) -> bool {
        let absences = self.periods.iter().zip(self.periods.iter().skip(1)).map(|(one, next)| next.start - one.end);
        let wait = absences.fold(ABSENCE_MIN, |wait, absence| wait.max(2 * absence));
        !self.is_present && self.periods.back().is_none_or(|last| last.end + wait <= now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DELAY: Duration = Duration::from_secs(60);

    /// Plays seconds with and without the fault in turn. Returns when it first counts as lasting, and when it is next over.
    fn play(turns: &[u64]) -> (Option<u64>, Option<u64>) {
        let start = Instant::now();
        let mut trouble = Trouble::default();
        let (mut lasting, mut over) = (None, None);
        let seconds = turns.iter().enumerate().flat_map(|(turn, seconds)| (0..*seconds).map(move |_| turn % 2 == 0));
        for (second, is_present) in (0..).zip(seconds) {
            let now = start + Duration::from_secs(second);
            trouble.record(is_present, now, DELAY);
            lasting = lasting.or(trouble.is_lasting(DELAY).then_some(second));
            over = over.or((lasting.is_some() && trouble.is_over(now)).then_some(second));
        }
        (lasting, over)
    }

    #[test]
    fn a_fault_counts_once_it_has_taken_up_most_of_a_delay_and_ends_when_it_stays_away() {
        assert_eq!(play(&[100, 100]), (Some(60), Some(105)));
        assert_eq!(play(&[59, 100]), (None, None), "it is over by then");
        assert_eq!(play(&[59, 61, 59, 1]), (None, None), "it begins again");
        assert_eq!(play(&[10, 20].repeat(9)), (None, None));
        assert_eq!(play(&[[20, 10].repeat(9), vec![0, 30]].concat()), (Some(60), Some(280)));
    }
}

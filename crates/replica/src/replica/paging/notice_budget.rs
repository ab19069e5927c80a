//! Limits the notices that one room sends to phones.

use chat::Millis;

/// A room sends this many notices at once to the person on call, and then one in each interval.
const ON_CALL_BURST: u64 = 10;
/// It sends this many to all other people together. One change of the schedule can concern a whole team.
const OTHERS_BURST: u64 = 30;
const NOTICE_INTERVAL_MILLIS: u64 = 15 * 60 * 1_000;

/// Keeps notices from using up the quota that pages need at ntfy and Pushover. Each field is the time at which that part is full again.
#[derive(Debug, Default)]
pub(super) struct NoticeBudget {
    on_call: u64,
    others: u64,
}

impl NoticeBudget {
    /// Counts a notice for the person on call, or returns when it may be sent.
    pub fn take_for_on_call(&mut self, now: Millis) -> Result<(), Millis> {
        take(&mut self.on_call, 1, ON_CALL_BURST, now)
    }

    /// Counts a notice for this many other people, or returns when it may be sent.
    pub fn take_for_others(&mut self, people: usize, now: Millis) -> Result<(), Millis> {
        take(&mut self.others, OTHERS_BURST.min(people as u64), OTHERS_BURST, now)
    }
}

fn take(full_at: &mut u64, count: u64, burst: u64, Millis(now): Millis) -> Result<(), Millis> {
    *full_at = (*full_at).clamp(now, now + burst * NOTICE_INTERVAL_MILLIS);
    let earliest = full_at.saturating_sub((burst - count) * NOTICE_INTERVAL_MILLIS);
    if earliest > now {
        return Err(Millis(earliest));
    }
    *full_at += count * NOTICE_INTERVAL_MILLIS;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notices_beyond_a_burst_wait_for_their_interval() {
        let time = |typed| Millis::parse_typed(typed).expect("a time");
        let mut budget = NoticeBudget::default();
        assert_eq!((0..20).filter(|_| budget.take_for_on_call(time("2027-01-04")).is_ok()).count(), 10);
        let later = time("2027-01-04T00:15Z");
        assert_eq!(
            [budget.take_for_on_call(later), budget.take_for_on_call(later)],
            [Ok(()), Err(time("2027-01-04T00:30Z"))]
        );
        assert_eq!(
            [28, 4].map(|people| budget.take_for_others(people, later)),
            [Ok(()), Err(time("2027-01-04T00:45Z"))]
        );
    }
}

//! Limits the notices that one room sends to phones.

use chat::Millis;

/// A room sends this many notices to phones at once, and then one in each interval.
const NOTICE_BURST: u64 = 10;
const NOTICE_INTERVAL_MILLIS: u64 = 15 * 60 * 1_000;

/// Keeps notices from using up the quota that pages need at ntfy and Pushover.
#[derive(Debug, Default)]
pub(super) struct NoticeBudget {
    full_at: u64,
}

impl NoticeBudget {
    /// Counts a notice, or returns when the next may be sent.
    pub fn take(&mut self, Millis(now): Millis) -> Result<(), Millis> {
        self.full_at = self.full_at.clamp(now, now + NOTICE_BURST * NOTICE_INTERVAL_MILLIS);
        let earliest = self.full_at.saturating_sub((NOTICE_BURST - 1) * NOTICE_INTERVAL_MILLIS);
        if earliest > now {
            return Err(Millis(earliest));
        }
        self.full_at += NOTICE_INTERVAL_MILLIS;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notices_beyond_a_burst_wait_for_their_interval() {
        let time = |typed| Millis::parse_typed(typed).expect("a time");
        let mut budget = NoticeBudget::default();
        assert_eq!((0..20).filter(|_| budget.take(time("2027-01-04")).is_ok()).count(), 10);
        let later = time("2027-01-04T00:15Z");
        assert_eq!([budget.take(later), budget.take(later)], [Ok(()), Err(time("2027-01-04T00:30Z"))]);
    }
}

//! Proposals that wait at the leader for a moment, so that they share a round of fsyncs and packets with those that come next.
//!
//! A round costs the replicas as much as six messages in it. So while the log is not committed, proposals gather for the next round.
//! After a round with many, their senders are answered, and are likely to send more at once: the next round waits for most of them.
//! One or two clients never wait for that. With distant replicas or slow disks, rounds overlap again after [`IN_ROUND`]. The more
//! proposals the last round had, the longer the waits: hundreds of clients need longer to answer, and a round takes longer anyway.

use std::time::{Duration, Instant};

use bytes::Bytes;
use plainsong_consensus::Term;

/// The longest wait for the end of a round, as a minimum and an amount for each proposal of the last round. `AFTER_ROUND` is the longest
/// wait after the round's end, in the same form.
const IN_ROUND: (Duration, Duration) = (Duration::from_millis(2), Duration::from_micros(100));
const AFTER_ROUND: (Duration, Duration) = (Duration::from_millis(1), Duration::from_micros(40));
/// The upper limit for each of the two waits for more proposals.
const WAIT_MAX: Duration = Duration::from_millis(8);
/// The longest that proposals wait for a state that is behind.
const HOLD_MAX: Duration = Duration::from_millis(50);
/// Proposals of this many bytes go at once: while the disks write them, the processors can work on the next round. With less, the
/// state is rarely idle under load, and each of the queries of a `find` waits for it.
const BYTES_MAX: usize = 64 << 10;

#[derive(Debug, Default)]
pub struct ProposalBatcher {
    /// The term for which the gathered proposals were sent.
    term: Term,
    payloads: Vec<Bytes>,
    bytes: usize,
    /// When the gathered proposals must be appended, or `None` if there are none.
    pub due: Option<Instant>,
    held_until: Option<Instant>,
    /// The number of gathered proposals that [`ProposalBatcher::take_unexamined`] has returned.
    examined: usize,
    /// The number of proposals in the last round.
    last: usize,
    /// After a round has ended: how many proposals the next one waits for, and until when.
    awaited: Option<(usize, Instant)>,
}

impl ProposalBatcher {
    /// Adds proposals for `term`. Gathered ones of another term are dropped, because each replica resends its proposals to a new leader.
    pub fn add(&mut self, term: Term, payloads: Vec<Bytes>, now: Instant) {
        if term != self.term {
            *self = Self { term, ..Self::default() };
        }
        self.bytes += payloads.iter().map(Bytes::len).sum::<usize>();
        self.payloads.extend(payloads);
        self.due = self.due.or(Some(now + self.wait(IN_ROUND)));
    }

    /// Holds the gathered proposals back. Returns `false` if there are none, or they have been held for long enough.
    pub fn try_hold(&mut self, now: Instant) -> bool {
        self.due = self.due.map(|_| *self.held_until.get_or_insert(now + HOLD_MAX));
        self.due.is_some_and(|due| now < due)
    }

    /// Returns the gathered proposals that no earlier call has returned. They stay gathered.
    pub fn take_unexamined(&mut self) -> &[Bytes] {
        let first = std::mem::replace(&mut self.examined, self.payloads.len());
        &self.payloads[first..]
    }

    /// Takes the gathered proposals, unless they should wait for more or are not for `term`. `is_in_round` says whether the log has
    /// uncommitted entries. Call it after each batch of events, so that it notices when those are committed.
    pub fn take(&mut self, term: Term, is_in_round: bool, now: Instant) -> Option<Vec<Bytes>> {
        let mut are_few = true;
        if !is_in_round {
            let most = (self.last + self.payloads.len()) * 3 / 4;
            let awaited = (most, now + self.wait(AFTER_ROUND));
            let (count, until) = *self.awaited.get_or_insert(awaited);
            are_few = self.payloads.len() < count;
            self.due = self.due.and(Some(until));
        }
        if now < self.due? && are_few && self.bytes < BYTES_MAX && self.held_until.is_none() {
            return None;
        }
        let gathered = std::mem::replace(self, Self { term: self.term, last: self.payloads.len(), ..Self::default() });
        (gathered.term == term).then_some(gathered.payloads)
    }

    fn wait(&self, (least, each): (Duration, Duration)) -> Duration {
        each.saturating_mul(u32::try_from(self.last).unwrap_or(u32::MAX)).clamp(least, WAIT_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gathered(sizes: &[usize], now: Instant) -> ProposalBatcher {
        let mut batcher = ProposalBatcher::default();
        for size in sizes {
            batcher.add(Term(1), vec![vec![0; *size].into()], now);
        }
        batcher
    }

    fn sizes(payloads: Option<Vec<Bytes>>) -> Vec<usize> {
        payloads.iter().flatten().map(Bytes::len).collect()
    }

    #[test]
    fn proposals_wait_only_during_a_round_and_not_for_long() {
        let now = Instant::now();
        let mut batcher = gathered(&[1, 2], now);
        assert_eq!(batcher.take(Term(1), true, now), None);
        assert_eq!(sizes(batcher.take(Term(1), false, now)), [1, 2]);
        assert_eq!(batcher.due, None);
        assert_eq!(sizes(gathered(&[1], now).take(Term(1), true, now + IN_ROUND.0)), [1]);
        assert_eq!(sizes(gathered(&[1, BYTES_MAX], now).take(Term(1), true, now)), [1, BYTES_MAX]);
    }

    #[test]
    fn a_batch_waits_for_more_proposals_only_after_a_large_round() {
        let now = Instant::now();
        let after = |last: usize, next: usize, later: Duration| {
            let mut batcher = gathered(&vec![1; last], now);
            assert!(batcher.take(Term(1), false, now).is_some());
            assert_eq!(batcher.take(Term(1), false, now), None, "the round has ended");
            batcher.add(Term(1), vec![Bytes::from("a"); next], now + later);
            batcher.take(Term(1), false, now + later).is_some()
        };
        assert!(after(1, 1, Duration::ZERO) && after(2, 1, Duration::ZERO));
        assert!(!after(16, 11, Duration::ZERO) && after(16, 12, Duration::ZERO));
        assert!(after(16, 1, AFTER_ROUND.0) && !after(100, 1, AFTER_ROUND.0));
        assert!(after(100, 1, 100 * AFTER_ROUND.1) && after(10_000, 1, WAIT_MAX));
    }

    #[test]
    fn proposals_of_an_earlier_term_are_dropped() {
        let now = Instant::now();
        assert_eq!(gathered(&[1], now).take(Term(2), false, now), None);
        let mut batcher = gathered(&[1], now);
        batcher.add(Term(2), vec![Bytes::from("ab")], now);
        assert_eq!(sizes(batcher.take(Term(2), false, now)), [2]);
    }

    #[test]
    fn proposals_are_held_for_a_limited_time_and_then_wait_for_nothing_else() {
        let now = Instant::now();
        let mut batcher = gathered(&[1], now);
        assert!(batcher.try_hold(now) && batcher.try_hold(now + HOLD_MAX / 2));
        assert_eq!(batcher.due, Some(now + HOLD_MAX));
        assert!(!batcher.try_hold(now + HOLD_MAX));
        assert_eq!(sizes(batcher.take(Term(1), true, now + HOLD_MAX)), [1]);
        assert!(!batcher.try_hold(now + HOLD_MAX) && batcher.due.is_none());
    }

    #[test]
    fn held_proposals_go_as_soon_as_the_state_has_caught_up() {
        let now = Instant::now();
        let mut batcher = gathered(&[1], now);
        assert!(batcher.try_hold(now));
        assert_eq!(sizes(batcher.take(Term(1), true, now)), [1]);
    }
}

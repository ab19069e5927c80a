//! Decides when the leader holds proposals back, because the state of some replica has fallen behind a flood of writes.
//!
//! Each replica paces its writes by its own state. Without backpressure, the fastest replica writes more than a slower one can apply, and
//! the clients of that one wait ever longer. Pages and acknowledgements are not held ([`super::urgent`]).

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use plainsong_consensus::{Index, ReplicaId};

/// A state is behind once an entry has waited this long for it.
const LAG_MIN: Duration = Duration::from_millis(40);
/// Fewer waiting entries are no flood, so holding others back would not help.
const ENTRIES_MIN: u64 = 32;
/// Beyond either limit, a follower is stuck or catching up, and the cluster does not wait for it.
const FOLLOWER_LAG_MAX: Duration = Duration::from_millis(500);
const FOLLOWER_ENTRIES_MAX: u64 = 20_000;
/// A follower repeats its report this often, and the leader forgets one that is not repeated.
const REPORT_INTERVAL: Duration = Duration::from_millis(40);
const REPORT_LIFETIME: Duration = Duration::from_millis(120);

/// How far this replica's state is behind, and which followers have reported that theirs is.
#[derive(Debug, Default)]
pub struct Backpressure {
    /// The number of entries that wait for the state.
    waiting: u64,
    /// One of those entries, and since when it has waited.
    timed: Option<(Index, Instant)>,
    reported_at: Option<Instant>,
    /// When the report of each follower expires.
    followers: BTreeMap<ReplicaId, Instant>,
}

impl Backpressure {
    /// Records the last entries that the state has received and applied. Call it in every turn.
    pub fn observe(&mut self, submitted: Index, applied: Index, now: Instant) {
        self.waiting = submitted.0.saturating_sub(applied.0);
        self.timed.take_if(|(timed, _)| *timed <= applied);
        if self.waiting >= ENTRIES_MIN {
            self.timed.get_or_insert((submitted, now));
        }
    }

    /// Returns how long the timed entry has waited, if the state is behind.
    fn lag(&self, now: Instant) -> Option<Duration> {
        let lag = now.saturating_duration_since(self.timed?.1);
        (lag >= LAG_MIN && self.waiting >= ENTRIES_MIN).then_some(lag)
    }

    /// Returns what a follower must tell its leader now, if anything: whether it is behind.
    pub fn take_report(&mut self, has_waiting_clients: bool, now: Instant) -> Option<bool> {
        let is_behind = has_waiting_clients
            && self.waiting <= FOLLOWER_ENTRIES_MAX
            && self.lag(now).is_some_and(|lag| lag <= FOLLOWER_LAG_MAX);
        if !is_behind {
            return self.reported_at.take().map(|_| false);
        }
        if self.reported_at.is_some_and(|at| now < at + REPORT_INTERVAL) {
            return None;
        }
        self.reported_at = Some(now);
        Some(true)
    }

    pub fn on_report(&mut self, from: ReplicaId, is_behind: bool, now: Instant) {
        if is_behind {
            self.followers.insert(from, now + REPORT_LIFETIME);
        } else {
            self.followers.remove(&from);
        }
    }

    /// Returns whether this replica's state or a follower's is behind.
    pub fn should_hold(&self, now: Instant) -> bool {
        self.lag(now).is_some() || self.followers.values().any(|expires| now < *expires)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_is_behind_while_many_entries_have_waited_for_long() {
        let start = Instant::now();
        let mut leader = Backpressure::default();
        let steps =
            [(0, 9, 0, false), (99, 9, 0, false), (100, 200, 0, false), (140, 400, 199, true), (141, 400, 200, false)];
        for (millis, submitted, applied, is_behind) in steps {
            let now = start + Duration::from_millis(millis);
            leader.observe(Index(submitted), Index(applied), now);
            assert_eq!(leader.should_hold(now), is_behind, "after {millis} ms");
        }
    }

    #[test]
    fn a_follower_reports_only_while_its_clients_wait_and_it_can_soon_catch_up() {
        let start = Instant::now();
        let mut follower = Backpressure::default();
        let steps = [
            (0, 200, true, None),
            (40, 200, false, None),
            (41, 200, true, Some(true)),
            (80, 200, true, None),
            (81, 200, true, Some(true)),
            (82, FOLLOWER_ENTRIES_MAX + 1, true, Some(false)),
            (83, 200, true, Some(true)),
            (501, 200, true, Some(false)),
            (9_000, 200, true, None),
        ];
        for (millis, waiting, has_clients, report) in steps {
            let now = start + Duration::from_millis(millis);
            follower.observe(Index(waiting), Index(0), now);
            assert_eq!(follower.take_report(has_clients, now), report, "after {millis} ms");
        }
    }

    #[test]
    fn the_leader_holds_until_every_report_has_ended_or_expired() {
        let now = Instant::now();
        let mut leader = Backpressure::default();
        leader.on_report(ReplicaId(2), true, now);
        leader.on_report(ReplicaId(3), true, now);
        leader.on_report(ReplicaId(2), false, now);
        assert!(leader.should_hold(now) && !leader.should_hold(now + REPORT_LIFETIME));
        leader.on_report(ReplicaId(3), false, now);
        assert!(!leader.should_hold(now));
    }
}

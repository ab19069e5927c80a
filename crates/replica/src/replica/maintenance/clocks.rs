//! Determines the time from the clocks of several machines. Pure.
//!
//! Each replica sends its clock to all others, when a link comes up and every second. A clock is stored as its
//! difference from this process's *monotonic* clock. So if the own wall clock jumps, the others do not.
//!
//! There are two questions with different answers:
//! - [`Clocks::agreed`] stamps entries. It is the own clock, unless that is far from the median of all known ones. A
//!   wrong stamp does no lasting harm: times may go back along the log, so later entries are right as soon as the clock
//!   is.
//! - [`Clocks::majority`] decides what is deleted. It is a time on which the clocks of more than half of all voters
//!   agree, or none.
//!
//! If only two replicas are linked, the last clock that was heard from a third still decides between them. Otherwise, in a cluster of three
//! with one wrong clock, every restart would make the time jump, and on-call timers would end early. If no third was ever heard, nothing
//! shows which is right. Then entries get the own time, and nothing is deleted. A leader whose clock disagrees does not step down, because
//! odd times are better than no service.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use plainsong_consensus::{Member, ReplicaId};

/// How often each replica sends its clock to the others.
pub const BROADCAST_INTERVAL: Duration = Duration::from_secs(1);
/// A clock that is further than this from the median, in milliseconds, is not used. A busy link can delay a clock's report by as much.
const SKEW_MS_MAX: u64 = 2_000;

/// Two clocks that differ by at most this many milliseconds count as agreeing, which is enough for periods that are measured in days.
pub const AGREE_MS: u64 = 60_000;
/// A replica that has not sent its clock for this long agrees with no other.
const SAMPLE_AGE_MAX: Duration = Duration::from_secs(10);

/// The time on which the clocks of a majority of the voters agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockMajority {
    /// The earliest of the agreeing clocks, in Unix milliseconds.
    pub time: u64,
    /// Whether there is only one voter, so that no other clock can contradict it.
    pub alone: bool,
}

/// Tracks the wall clocks of the peers, to find a trustworthy time for timestamps and for deleting expired messages.
#[derive(Debug)]
pub struct Clocks {
    start: Instant,
    /// The difference of each peer's clock from this process's monotonic one, in milliseconds, and when it was
    /// received.
    peers: BTreeMap<ReplicaId, (i64, Instant)>,
    /// The last differences of the peers whose links are down.
    lost: BTreeMap<ReplicaId, (i64, Instant)>,
    /// The differences from which the median is taken, in ascending order.
    sorted: Vec<i64>,
    broadcast_at: Option<Instant>,
    is_off: bool,
}

impl Clocks {
    /// Creates a tracker that knows no peer's clock.
    pub fn new(now: Instant) -> Self {
        Self {
            start: now,
            peers: BTreeMap::new(),
            lost: BTreeMap::new(),
            sorted: Vec::new(),
            broadcast_at: None,
            is_off: false,
        }
    }

    /// Records that a peer's clock showed `theirs`, in Unix milliseconds, in a message that arrived at `now`.
    pub fn on_peer_clock(&mut self, id: ReplicaId, theirs: u64, now: Instant) {
        self.peers.insert(id, (self.ahead(theirs, now), now));
        self.lost.remove(&id);
        self.sort();
    }

    /// Stops counting the clock of a peer that has disconnected. Its last reading is kept only to break a tie between
    /// two other clocks.
    pub fn on_link_down(&mut self, id: ReplicaId) {
        self.lost.extend(self.peers.remove_entry(&id));
        self.sort();
    }

    /// Returns whether it is time to send this replica's clock to the others, and if so, records it as sent.
    pub fn take_broadcast_due(&mut self, now: Instant) -> bool {
        let due = self.broadcast_at.is_none_or(|broadcast_at| now.duration_since(broadcast_at) >= BROADCAST_INTERVAL);
        if due {
            self.broadcast_at = Some(now);
        }
        due
    }

    /// Returns the time for timestamps, in Unix milliseconds: `own`, this replica's clock, or the median if `own` is far from it.
    pub fn agreed(&self, own: u64, now: Instant) -> u64 {
        let off = self.offset_from_median(own, now);
        if off.unsigned_abs() <= SKEW_MS_MAX { own } else { own.saturating_add_signed(off.saturating_neg()) }
    }

    /// Returns the time on which the clocks of more than half of `voters` agree, or `None` if there is none. A voter
    /// that is down or silent agrees with no other. `me` is this replica, whose clock shows `own`.
    pub fn majority(&self, me: ReplicaId, voters: &[Member], own: u64, now: Instant) -> Option<ClockMajority> {
        let heard = |id: &ReplicaId| {
            let (ahead, at) = self.peers.get(id)?;
            (now.saturating_duration_since(*at) <= SAMPLE_AGE_MAX).then_some(*ahead)
        };
        let clock = |id: ReplicaId| if id == me { Some(self.ahead(own, now)) } else { heard(&id) };
        let mut clocks: Vec<i64> = voters.iter().filter_map(|voter| clock(voter.id)).collect();
        clocks.sort_unstable();
        let needed = voters.len() / 2 + 1;
        let agree = |clocks: &&[i64]| clocks[needed - 1].abs_diff(clocks[0]) <= AGREE_MS;
        // Two majorities share a voter, and the earlier time deletes less.
        let earliest = clocks.windows(needed).find(agree)?[0];
        let time = u64::try_from(earliest.saturating_add(self.since_start(now))).ok()?;
        Some(ClockMajority { time, alone: voters.len() == 1 })
    }

    /// Returns this clock's error in milliseconds when it has just become wrong, 0 when it has just become right, and otherwise `None`.
    pub fn take_skew_change(&mut self, own: u64, now: Instant) -> Option<i64> {
        let off = self.offset_from_median(own, now);
        let is_off = off.unsigned_abs() > SKEW_MS_MAX;
        let was_off = std::mem::replace(&mut self.is_off, is_off);
        (is_off != was_off).then_some(if is_off { off } else { 0 })
    }

    /// Returns how far this replica's clock is ahead of the others, in milliseconds, or `None` if no other clock is known.
    pub fn offset(&self, own: u64, now: Instant) -> Option<i64> {
        let known = self.sorted.first().copied();
        // Of two clocks, nothing shows which is right.
        known.map(
            |other| {
                if self.sorted.len() > 1 { self.offset_from_median(own, now) } else { self.ahead(own, now) - other }
            },
        )
    }

    /// The difference of the own clock from the median of all. With an even number, the median is the earlier of the
    /// two in the middle.
    fn offset_from_median(&self, own: u64, now: Instant) -> i64 {
        if self.sorted.len() < 2 {
            return 0;
        }
        let own = self.ahead(own, now);
        let position = self.sorted.partition_point(|peer| *peer < own);
        let middle = self.sorted.len() / 2;
        let median = match middle.cmp(&position) {
            std::cmp::Ordering::Less => self.sorted[middle],
            std::cmp::Ordering::Equal => own,
            std::cmp::Ordering::Greater => self.sorted[middle - 1],
        };
        own.saturating_sub(median)
    }

    fn ahead(&self, clock: u64, now: Instant) -> i64 {
        i64::try_from(clock).unwrap_or(i64::MAX).saturating_sub(self.since_start(now))
    }

    fn since_start(&self, now: Instant) -> i64 {
        i64::try_from(now.saturating_duration_since(self.start).as_millis()).unwrap_or(i64::MAX)
    }

    fn sort(&mut self) {
        self.sorted = self.peers.values().map(|(ahead, _)| *ahead).collect();
        if self.peers.len() == 1
            && let Some((ahead, _)) = self.lost.values().max_by_key(|(_, heard_at)| *heard_at)
        {
            self.sorted.push(*ahead);
        }
        self.sorted.sort_unstable();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::Incarnation;

    const NOON: u64 = 1_800_000_000_000;
    const DAY: u64 = 86_400_000;

    fn clocks(start: Instant, peers: &[u64]) -> Clocks {
        let mut clocks = Clocks::new(start);
        for (id, clock) in (2..).zip(peers) {
            clocks.on_peer_clock(ReplicaId(id), *clock, start);
        }
        clocks
    }

    #[test]
    fn a_clock_is_followed_unless_most_others_are_far_from_it() {
        let start = Instant::now();
        for (own, peers, agreed, why) in [
            (NOON + 3_000, &[NOON + 1_500, NOON - 800][..], NOON + 3_000, "it is near the others"),
            (NOON + DAY, &[NOON, NOON + 10], NOON + 10, "it is ahead"),
            (NOON - DAY, &[NOON, NOON + 10], NOON, "it is behind"),
            (NOON + 7, &[NOON + DAY, NOON], NOON + 7, "one of the others is off"),
            (NOON, &[NOON + DAY, NOON + DAY, NOON, NOON + 1], NOON, "two of four are"),
            (NOON + DAY, &[NOON + DAY, NOON + DAY, NOON, NOON + 1], NOON + DAY, "three of five say so"),
            (NOON + DAY, &[NOON], NOON + DAY, "two clocks cannot outvote each other"),
        ] {
            assert_eq!(clocks(start, peers).agreed(own, start), agreed, "{why}");
        }
    }

    #[test]
    fn a_wrong_clock_stays_outvoted_while_one_of_three_replicas_is_down() {
        let start = Instant::now();
        let mut clocks = clocks(start, &[NOON, NOON]);
        clocks.on_link_down(ReplicaId(3));
        assert_eq!(clocks.agreed(NOON + DAY, start), NOON);
        clocks.on_peer_clock(ReplicaId(2), NOON + DAY, start);
        assert_eq!(clocks.agreed(NOON + DAY, start), NOON + DAY, "two clocks that agree outvote the one that was lost");
    }

    #[test]
    fn a_jump_of_the_local_clock_is_reported_and_does_not_move_the_agreed_time() {
        let start = Instant::now();
        let mut clocks = clocks(start, &[NOON, NOON]);
        let later = start + Duration::from_millis(900);
        assert_eq!(clocks.take_skew_change(NOON + 900, later), None);
        assert_eq!(clocks.agreed(NOON + DAY, later), NOON + 900);
        assert_eq!(clocks.take_skew_change(NOON + DAY, later), Some(DAY as i64 - 900));
        assert_eq!(clocks.take_skew_change(NOON + DAY, later), None, "told once");
        assert_eq!(clocks.take_skew_change(NOON + 900, later), Some(0));
    }

    /// The time on which most of so many voters agree. The others sent their clocks `ms` ago.
    fn majority(count: u16, own: u64, peers: &[u64], ms: u64) -> Option<ClockMajority> {
        let start = Instant::now();
        let voters: Vec<_> =
            (1..=count).map(|id| Member { id: ReplicaId(id), incarnation: Incarnation(id.into()) }).collect();
        clocks(start, peers).majority(ReplicaId(1), &voters, own, start + Duration::from_millis(ms))
    }

    #[test]
    fn the_time_for_deletion_needs_a_majority_of_all_voters() {
        for (count, own, peers, agreed, why) in [
            (3, NOON + 31 * DAY, &[NOON + 7, NOON][..], Some(NOON), "the leader is ahead, and the others agree"),
            (3, NOON, &[NOON - 31 * DAY, NOON + 9], Some(NOON), "one is behind"),
            (3, NOON + 31 * DAY, &[NOON], None, "one is down, and one is ahead"),
            (3, NOON, &[NOON], Some(NOON), "one is down"),
            (5, NOON, &[NOON], None, "three of five are down"),
            (2, NOON + DAY, &[NOON], None, "they differ"),
            (2, NOON, &[], None, "one of two is down"),
            (5, NOON, &[NOON + DAY, NOON + DAY, NOON, NOON - AGREE_MS], Some(NOON - AGREE_MS), "the earliest counts"),
            (5, NOON, &[NOON + DAY, NOON + DAY, NOON, NOON - AGREE_MS - 1], None, "too far apart"),
            (0, NOON, &[NOON, NOON], None, "it is founded by none yet"),
        ] {
            assert_eq!(majority(count, own, peers, 0).map(|majority| majority.time), agreed, "{why}");
        }
        let alone = Some(ClockMajority { time: NOON, alone: true });
        assert_eq!(majority(1, NOON, &[], 60_000), alone, "a cluster of one has its own clock");
    }

    #[test]
    fn the_offset_is_the_distance_from_the_other_clocks() {
        let start = Instant::now();
        assert_eq!(clocks(start, &[]).offset(NOON, start), None);
        assert_eq!(clocks(start, &[NOON]).offset(NOON - 700, start), Some(-700));
        assert_eq!(clocks(start, &[NOON, NOON + 10]).offset(NOON + 910, start), Some(900));
    }

    #[test]
    fn the_own_clock_is_sent_once_in_each_interval() {
        let start = Instant::now();
        let mut clocks = Clocks::new(start);
        let times = [start, start + BROADCAST_INTERVAL / 2, start + BROADCAST_INTERVAL];
        assert_eq!(times.map(|now| clocks.take_broadcast_due(now)), [true, false, true]);
    }

    #[test]
    fn a_replica_that_is_silent_agrees_with_none() {
        let at = |ms| majority(3, NOON + ms, &[NOON, NOON], ms).map(|majority| majority.time);
        assert_eq!((at(10_000), at(10_001)), (Some(NOON + 10_000), None));
    }

    #[test]
    fn extreme_clock_values_do_not_overflow() {
        for own in [0, NOON, u64::MAX] {
            clocks(Instant::now(), &[u64::MAX, 0]).agreed(own, Instant::now());
            let _ = majority(3, own, &[u64::MAX, 0], 1_000);
        }
    }
}

//! Decides when the leader proposes a step of the retention, and which time the step contains. Pure.
//!
//! A step deletes messages, so it must not depend on a single clock. It contains a time on which the clocks of a
//! majority of all voters agree ([`Clocks::majority`](super::clocks::Clocks::majority)). They must have agreed for a
//! while, without a jump, with this replica as the leader. So nothing is deleted right after a start or an election,
//! when clocks are being set. A cluster of one has no other clock to compare with, and waits for a day.
//!
//! If a step reached its limit, the next one follows at once. So expired messages are removed as fast as steps commit,
//! one at a time. Otherwise there is a pause, also after a step that was refused or has an unknown outcome: repeating a
//! step does no harm.

use std::time::Instant;

use chat::{AgreedTime, Command, Millis, Outcome};

use super::clocks::{AGREE_MS, ClockMajority};
use crate::replica::settings::ExpiryPace;
use crate::replica::tasks::{LeaderTask, TaskContext, TaskReply};

/// Schedules the leader's commands that delete expired messages, once a majority's clocks have agreed for long enough.
#[derive(Debug)]
pub struct Expiry {
    pace: ExpiryPace,
    /// Since when the clocks agree, and their time then.
    steady: Option<(Instant, u64)>,
    next: Option<Instant>,
    in_progress: bool,
}

impl Expiry {
    /// Creates a scheduler that has not seen any clock yet.
    pub fn new(pace: ExpiryPace) -> Self {
        Self { pace, steady: None, next: None, in_progress: false }
    }

    /// Returns the time to put into a deletion step if one is due, and marks that step as in progress. Call it regularly: with the time of
    /// a majority's clocks if a retention is set and this replica leads, and otherwise with `None`.
    fn begin_step_if_due(&mut self, clocks: Option<ClockMajority>, now: Instant) -> Option<Millis> {
        let Some(ClockMajority { time, alone }) = clocks else {
            self.steady = None;
            return None;
        };
        let goes_on = |(since, then): &(Instant, u64)| {
            let passed = u64::try_from(now.duration_since(*since).as_millis()).unwrap_or(u64::MAX);
            time.abs_diff(then.saturating_add(passed)) <= AGREE_MS
        };
        self.steady = self.steady.filter(goes_on);
        let (since, _) = *self.steady.get_or_insert((now, time));
        let wait = if alone { self.pace.steady_alone } else { self.pace.steady };
        if self.in_progress || now.duration_since(since) < wait || self.next.is_some_and(|next| now < next) {
            return None;
        }
        self.in_progress = true;
        Some(Millis(time))
    }

    /// Records the result of the step in progress. `outcome` is `None` if the step was refused for now, or its outcome is unknown.
    fn on_step_ended(&mut self, now: Instant, outcome: Option<&Outcome>) {
        self.in_progress = false;
        let more = matches!(outcome, Some(Outcome::Expired { more: true, .. }));
        self.next = if more { None } else { now.checked_add(self.pace.pause) };
    }
}

impl LeaderTask for Expiry {
    type Tag = ();

    fn tick(&mut self, cx: &mut TaskContext<'_, ()>) {
        let is_enabled = cx.is_leader() && cx.settings.quota.retention.is_some();
        let voters = cx.node.log().voters();
        let clocks = if is_enabled { cx.clocks.majority(cx.id(), voters, cx.now.wall, cx.now.at) } else { None };
        if let Some(time) = self.begin_step_if_due(clocks, cx.now.at) {
            let upto = cx.node.id_at(cx.node.applied());
            cx.write((), &Command::Expire(AgreedTime { time, upto }));
        }
    }

    fn on_reply(&mut self, cx: &mut TaskContext<'_, ()>, (): (), reply: TaskReply) {
        if let TaskReply::Outcome(outcome) = reply {
            self.on_step_ended(cx.now.at, Some(&outcome));
            // If there is more to delete, the next step is due at once.
            self.tick(cx);
        } else {
            self.on_step_ended(cx.now.at, None);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::machine::Formats;
    use crate::replica::tasks::TaskRunner;
    use crate::replica::testkit::{leader, run_until_idle};

    const NOON: u64 = 1_800_000_000_000;
    const MINUTE: Duration = Duration::from_secs(60);

    /// An expiry, a monotonic clock, and the wall clocks of three voters, which agree.
    struct World {
        expiry: Expiry,
        start: Instant,
        now: Instant,
        ahead: u64,
        alone: bool,
    }

    impl World {
        fn new() -> Self {
            let start = Instant::now();
            Self { expiry: Expiry::new(ExpiryPace::USUAL), start, now: start, ahead: 0, alone: false }
        }

        fn time(&self) -> u64 {
            NOON + self.ahead + self.now.duration_since(self.start).as_millis() as u64
        }

        fn is_due(&mut self) -> bool {
            let time = self.time();
            let alone = self.alone;
            let due = self.expiry.begin_step_if_due(Some(ClockMajority { time, alone }), self.now);
            assert!(due.is_none_or(|due| due == Millis(time)), "{due:?}");
            due.is_some()
        }

        /// After how many minutes from now a step is due.
        fn due_after(&mut self) -> u32 {
            for minutes in 0..10_000 {
                if self.is_due() {
                    return minutes;
                }
                self.now += MINUTE;
            }
            panic!("it is never due");
        }

        fn ends(&mut self, outcome: Option<(u64, bool)>) {
            let outcome = outcome.map(|(messages, more)| Outcome::Expired { messages, more });
            self.expiry.on_step_ended(self.now, outcome.as_ref());
        }
    }

    #[test]
    fn steps_run_one_at_a_time_and_pause_when_nothing_is_left() {
        let mut world = World::new();
        world.due_after();
        world.now += 20 * MINUTE;
        assert!(!world.is_due(), "one is under way");
        world.ends(Some((9, true)));
        assert_eq!(world.due_after(), 0, "there is more");
        world.ends(Some((9, false)));
        assert_eq!(world.due_after(), 10);
        world.ends(None);
        assert_eq!(world.due_after(), 10, "what is refused is not tried again at once");
    }

    #[test]
    fn the_reply_to_a_step_starts_the_next_one_if_there_is_more_to_delete() {
        for (more, steps) in [(false, 1), (true, 2)] {
            let (mut replica, now) = leader(Formats::RELEASED);
            replica.cx.settings.quota.retention = Some(60);
            let expiry = Expiry::new(ExpiryPace { steady_alone: Duration::ZERO, ..ExpiryPace::USUAL });
            TaskRunner::new(expiry).run(
                &mut replica.cx,
                &mut replica.requests,
                &replica.clients.online,
                |expiry, cx| {
                    expiry.tick(cx);
                    expiry.on_reply(cx, (), TaskReply::Outcome(Outcome::Expired { messages: 9, more }));
                },
            );
            assert_eq!(run_until_idle(&mut replica, now).0.len(), steps, "more: {more}");
        }
    }

    #[test]
    fn nothing_is_deleted_right_after_a_start_or_an_election() {
        let mut world = World::new();
        assert_eq!(world.due_after(), 10);
        world.ends(Some((0, false)));
        world.now += 60 * MINUTE;
        assert_eq!(
            world.expiry.begin_step_if_due(None, world.now),
            None,
            "another replica leads, or no majority agrees"
        );
        assert_eq!(world.due_after(), 10);
    }

    #[test]
    fn a_cluster_of_one_follows_its_clock_after_a_day_without_a_jump() {
        let mut world = World { alone: true, ..World::new() };
        assert_eq!(world.due_after(), 24 * 60);
        world.ends(Some((0, false)));
        world.now += 11 * MINUTE;
        // Ahead for a moment, and set right: neither is followed.
        world.ahead = 31 * 24 * 3_600_000;
        assert!(!world.is_due());
        world.now += MINUTE / 60;
        world.ahead = 0;
        assert_eq!(world.due_after(), 24 * 60);
    }
}

//! Decides which replicas are asked to carry out one request of a monitor, when, and which of their replies the monitor gets.
//!
//! Many monitors send an alert only once, so a replica that cannot serve passes it on. The next replica is asked as soon as one refuses,
//! or has been silent for [`NEXT_AFTER`]. Attempts can therefore overlap, which is safe because they have the same idempotency key.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use chat::RetryCode;
use plainsong_consensus::ReplicaId;
use plainsong_replica::replica::cluster::health::LinkHealth;

use super::reply::{PostReply, RefusalCode, RefusedPost};

/// How long an attempt may stay unanswered before another one starts beside it.
const NEXT_AFTER: Duration = Duration::from_secs(1);
/// The pause before replicas are asked again.
const AGAIN_PAUSE: Duration = Duration::from_millis(200);
/// The time limit for all attempts together. Monitors commonly give up after ten seconds.
pub const FAILOVER_MAX: Duration = Duration::from_secs(8);
/// How much longer a read waits for silent replicas once one has reported that it lacks a majority.
const WITHOUT_QUORUM_MAX: Duration = Duration::from_secs(3);

/// A replica that can be asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target {
    /// The replica that has received the HTTP request.
    Local,
    /// Another replica.
    Peer(ReplicaId),
}

/// Returns the replicas in the order in which to ask them. This one is first if it is healthy, and otherwise last. Among the peers whose
/// links work, the `proven` one precedes the nearest.
pub fn order_targets(is_healthy: bool, links: &[(ReplicaId, LinkHealth)], proven: Option<ReplicaId>) -> Vec<Target> {
    let mut peers = Vec::new();
    for (id, link) in links {
        if let LinkHealth::Up(round_trip) = link {
            peers.push((*id, round_trip.unwrap_or(Duration::MAX)));
        }
    }
    peers.sort_by_key(|(id, round_trip)| (Some(*id) != proven, *round_trip));
    let mut targets: Vec<_> = peers.into_iter().map(|(id, _)| Target::Peer(id)).collect();
    targets.insert(if is_healthy { 0 } else { targets.len() }, Target::Local);
    targets
}

/// Whether a request changes the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// A login or another read.
    Read,
    /// A change under an idempotency key.
    Write,
}

/// When each replica last settled a read and a write, for any monitor.
pub type LastSettled = BTreeMap<(Target, Effect), Instant>;

/// Why an attempt ended without a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoReply {
    /// The request did not reach the replica.
    NotSent,
    /// The request may have been carried out.
    Lost,
}

/// What the caller of [`Failover::next_step`] does.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// Start an attempt.
    Ask(Target),
    /// Wait until an attempt ends, but no longer than this.
    Wait(Instant),
    /// Abandon all attempts, and answer with this `retry` line.
    GiveUp(RefusedPost),
}

/// The attempts to carry out one request.
#[derive(Debug)]
pub struct Failover {
    effect: Effect,
    waiting: VecDeque<Target>,
    running: Vec<Target>,
    failed: Vec<Target>,
    /// Whether an attempt that has ended may have taken effect.
    is_unknown: bool,
    /// Whether a replica had no time for the request, as happens in a storm of alerts.
    was_busy: bool,
    refusal: Option<RefusedPost>,
    next_at: Instant,
    deadline: Instant,
}

impl Failover {
    /// Plans to ask `targets` in their order.
    pub fn new(targets: Vec<Target>, effect: Effect, now: Instant) -> Self {
        Self {
            effect,
            waiting: targets.into(),
            running: Vec::new(),
            failed: Vec::new(),
            is_unknown: false,
            was_busy: false,
            refusal: None,
            next_at: now,
            deadline: now + FAILOVER_MAX,
        }
    }

    /// Returns what to do now. An attempt counts as running from then on.
    pub fn next_step(&mut self, settled: &LastSettled, now: Instant) -> Step {
        if (self.is_unknown || self.was_busy) && self.waiting.is_empty() && !self.failed.is_empty() {
            self.waiting.extend(self.failed.drain(..));
            self.next_at = self.next_at.max(now + AGAIN_PAUSE);
        }
        if now >= self.deadline || self.waiting.is_empty() && self.running.is_empty() {
            let may_be_stored = self.is_unknown || self.effect == Effect::Write && !self.running.is_empty();
            let refused = if may_be_stored { Some(RefusedPost::unknown()) } else { self.refusal.take() };
            return Step::GiveUp(refused.unwrap_or_else(RefusedPost::busy));
        }
        // A replica that settles other requests is only busy, and a second attempt would add to the cluster's load.
        if let Some(last) = self.running.iter().filter_map(|target| settled.get(&(*target, self.effect))).max() {
            self.next_at = self.next_at.max(*last + NEXT_AFTER);
        }
        if now >= self.next_at
            && let Some(target) = self.waiting.pop_front()
        {
            self.running.push(target);
            self.next_at = now + NEXT_AFTER;
            return Step::Ask(target);
        }
        Step::Wait(if self.waiting.is_empty() { self.deadline } else { self.next_at.min(self.deadline) })
    }

    /// Records an attempt's reply. Returns whether that settles the request, and so is the monitor's answer.
    pub fn record_reply(&mut self, target: Target, reply: &PostReply, now: Instant) -> bool {
        let Err(refused @ RefusedPost { code: RefusalCode::Retry(code), .. }) = reply else { return true };
        if *code == Some(RetryCode::Unknown) {
            self.record_failure(target, NoReply::Lost, now);
            return false;
        }
        self.record_failure(target, NoReply::NotSent, now);
        self.was_busy |= matches!(code, Some(RetryCode::Busy));
        // Another replica must not lift a throttle, and would wait for the same upgrade.
        let applies_everywhere = matches!(code, Some(RetryCode::SlowDown | RetryCode::Upgrading));
        if applies_everywhere {
            self.failed.extend(self.waiting.drain(..));
        }
        if matches!(code, Some(RetryCode::NoQuorum)) && self.effect == Effect::Read {
            self.deadline = self.deadline.min(now + WITHOUT_QUORUM_MAX);
        }
        // Refusals speak of "this replica", so the local one is the clearest.
        if applies_everywhere || target == Target::Local || self.refusal.is_none() {
            self.refusal = Some(refused.clone());
        }
        false
    }

    /// Records that an attempt has ended without a reply.
    pub fn record_failure(&mut self, target: Target, why: NoReply, now: Instant) {
        self.running.retain(|other| *other != target);
        self.failed.push(target);
        self.is_unknown |= why == NoReply::Lost && self.effect == Effect::Write;
        self.next_at = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::posts::reply;

    const TARGETS: [Target; 3] = [Target::Local, Target::Peer(ReplicaId(2)), Target::Peer(ReplicaId(3))];
    const OK: &str = "ok|resolve|1";
    const SILENT: &str = "silent";
    const UNREACHABLE: &str = "unreachable";
    const NO_QUORUM: &str = "retry|NO_QUORUM|x";

    /// Plays a request against replicas that always behave alike. Returns the answer, its milliseconds, and the number of attempts.
    fn play(effect: Effect, replicas: [&str; 3]) -> (String, u128, usize) {
        let start = Instant::now();
        let mut now = start;
        let mut failover = Failover::new(TARGETS.to_vec(), effect, now);
        let mut attempts = 0;
        for _ in 0..1_000 {
            match failover.next_step(&LastSettled::new(), now) {
                Step::Wait(until) => now = until,
                Step::GiveUp(refused) => return (refused.line, (now - start).as_millis(), attempts),
                Step::Ask(target) => {
                    attempts += 1;
                    let line = replicas[TARGETS.iter().position(|known| *known == target).expect("it is listed")];
                    if line == UNREACHABLE {
                        failover.record_failure(target, NoReply::NotSent, now);
                    } else if let Some(reply) = reply::parse(line)
                        && failover.record_reply(target, &reply, now)
                    {
                        return (line.to_owned(), (now - start).as_millis(), attempts);
                    }
                }
            }
        }
        panic!("{replicas:?} never ends");
    }

    #[test]
    fn a_refusal_costs_no_time_and_silence_costs_a_second() {
        for (replicas, millis, attempts) in [
            ([OK, OK, OK], 0, 1),
            (["retry|NOT_READY|x", OK, OK], 0, 2),
            (["retry|UNKNOWN|x", UNREACHABLE, OK], 0, 3),
            (["retry|DRAINING|x", SILENT, OK], 1_000, 3),
            ([SILENT, SILENT, OK], 2_000, 3),
        ] {
            assert_eq!(play(Effect::Write, replicas), (OK.to_owned(), millis, attempts), "{replicas:?}");
        }
    }

    #[test]
    fn a_busy_replica_is_waited_for_and_asked_again() {
        let start = Instant::now();
        let mut failover = Failover::new(TARGETS.to_vec(), Effect::Write, start);
        assert_eq!(failover.next_step(&LastSettled::new(), start), Step::Ask(Target::Local));
        let settled = LastSettled::from([((Target::Local, Effect::Write), start + NEXT_AFTER)]);
        assert_eq!(failover.next_step(&settled, start + NEXT_AFTER), Step::Wait(start + 2 * NEXT_AFTER));
        assert_eq!(failover.next_step(&settled, start + 2 * NEXT_AFTER), Step::Ask(TARGETS[1]));

        let line = "retry|BUSY|x";
        assert_eq!(play(Effect::Write, [line; 3]), (line.to_owned(), 8_000, 120));
        assert_eq!(play(Effect::Read, [line; 3]), (line.to_owned(), 8_000, 120));
    }

    #[test]
    fn errors_and_throttles_are_not_passed_on() {
        for line in ["err|WRONG_PASSWORD|x", "retry|SLOW_DOWN|x", "retry|UPGRADING|x"] {
            assert_eq!(play(Effect::Read, [line, OK, OK]), (line.to_owned(), 0, 1));
        }
    }

    #[test]
    fn a_refusal_denies_an_effect_only_if_no_attempt_can_have_one() {
        assert_eq!(play(Effect::Write, [NO_QUORUM, "retry|NO_LEADER|x", UNREACHABLE]), (NO_QUORUM.to_owned(), 0, 3));
        assert_eq!(play(Effect::Read, [NO_QUORUM, SILENT, SILENT]), (NO_QUORUM.to_owned(), 3_000, 3));
        assert_eq!(play(Effect::Read, [SILENT; 3]), (RefusedPost::busy().line, 8_000, 3));
        assert_eq!(play(Effect::Write, [NO_QUORUM, SILENT, NO_QUORUM]), (RefusedPost::unknown().line, 8_000, 3));
        assert_eq!(
            play(Effect::Write, ["retry|UNKNOWN|x", NO_QUORUM, NO_QUORUM]),
            (RefusedPost::unknown().line, 8_000, 120)
        );
    }

    #[test]
    fn unreachable_peers_are_skipped_and_an_unhealthy_replica_asks_itself_last() {
        let up = |millis| LinkHealth::Up(Some(Duration::from_millis(millis)));
        let links = [(ReplicaId(2), up(90)), (ReplicaId(3), up(10)), (ReplicaId(4), LinkHealth::Down)];
        let [local, far, near] = TARGETS;
        assert_eq!(order_targets(true, &links, Some(ReplicaId(4))), [local, near, far]);
        assert_eq!(order_targets(false, &links, Some(ReplicaId(2))), [far, near, local]);
    }
}

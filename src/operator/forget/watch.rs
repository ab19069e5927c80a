//! Decides what `plainsong forget` prints while it waits, and when it stops waiting. Pure: the time is an argument.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use plainsong_consensus::{Index, ReplicaId};
use plainsong_replica::wire::forget::ForgetStatus;

/// A replica that has been silent for this long counts as down. It is also silent for a moment before and after its turn.
const DOWN_AFTER: Duration = Duration::from_secs(5);
/// While a replica is down or blocked, the others may still be able to take their turns. If none begins within this time, none can.
const TURN_EXPECTED_WITHIN: Duration = Duration::from_secs(5);
/// How long to wait for the next turn while all replicas are up. One of them may have to catch up first.
const IDLE_MAX: Duration = Duration::from_secs(120);
/// How often a line is printed while nothing changes.
const REMINDER_INTERVAL: Duration = Duration::from_secs(10);

/// What one replica answered in one round.
#[derive(Clone, Debug)]
pub(super) enum Observation {
    Serving(ForgetStatus),
    /// The replica is rewriting its files, and is at the step with this description.
    InTurn(String),
    /// The cluster cannot purge deleted content at all, for this reason.
    Impossible(String),
    Silent,
}

/// What the command does after one round of polling.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Wait,
    Done,
    /// Some replicas cannot rewrite their files at present, for these reasons.
    Unfinished(String),
}

/// The progress of all replicas towards one `forget` entry.
#[derive(Debug)]
pub(super) struct Watch {
    entry: Index,
    replicas: BTreeMap<ReplicaId, Progress>,
    began: Instant,
    /// When a turn was last seen to run or end.
    active_at: Instant,
    printed_at: Instant,
}

#[derive(Debug, Default)]
struct Progress {
    is_done: bool,
    silent_since: Option<Instant>,
    /// The step that was printed last.
    step: String,
}

impl Watch {
    pub fn new(entry: Index, now: Instant) -> Self {
        Self { entry, replicas: BTreeMap::new(), began: now, active_at: now, printed_at: now }
    }

    /// Records the observations of one round. Returns the lines to print, and whether to go on waiting.
    pub fn update(&mut self, observations: &BTreeMap<ReplicaId, Observation>, now: Instant) -> (Vec<String>, Verdict) {
        let mut lines = Vec::new();
        let mut obstacles = Vec::new();
        let mut waiting = Vec::new();
        for (id, observation) in observations {
            let progress = self.replicas.entry(*id).or_default();
            let is_silent = matches!(observation, Observation::Silent);
            progress.silent_since = if is_silent { progress.silent_since.or(Some(now)) } else { None };
            match observation {
                Observation::Serving(status) if status.done >= self.entry => {
                    if !std::mem::replace(&mut progress.is_done, true) {
                        self.active_at = now;
                        lines.push(format!("replica {id} has forgotten"));
                    }
                }
                Observation::Serving(status) => {
                    // A replica that was wiped has to take another turn.
                    progress.is_done = false;
                    let failure = Some(status.failure.clone()).filter(|failure| !failure.is_empty());
                    match status.space.shortage().or(failure) {
                        Some(why) => {
                            obstacles.push(format!("replica {id} cannot forget now, and will try again: {why}"))
                        }
                        None => waiting.push(*id),
                    }
                }
                Observation::InTurn(step) => {
                    self.active_at = now;
                    waiting.push(*id);
                    if progress.step != *step {
                        progress.step.clone_from(step);
                        lines.push(format!("replica {id} is {step}"));
                    }
                }
                Observation::Impossible(why) => obstacles.push(why.clone()),
                Observation::Silent if progress.is_done => {}
                Observation::Silent if progress.silent_since.is_some_and(|since| since + DOWN_AFTER <= now) => {
                    obstacles.push(format!("replica {id} is down; it will forget when it is back"));
                }
                Observation::Silent => waiting.push(*id),
            }
        }
        let verdict = self.verdict(obstacles, &waiting, now);
        if verdict == Verdict::Wait && lines.is_empty() && self.printed_at + REMINDER_INTERVAL <= now {
            let seconds = now.duration_since(self.began).as_secs();
            lines.push(format!("after {seconds} s, still waiting for {}", name_all(&waiting)));
        }
        if !lines.is_empty() {
            self.printed_at = now;
        }
        (lines, verdict)
    }

    fn verdict(&self, mut obstacles: Vec<String>, waiting: &[ReplicaId], now: Instant) -> Verdict {
        if waiting.is_empty() && obstacles.is_empty() {
            return Verdict::Done;
        }
        if !waiting.is_empty() {
            let patience = if obstacles.is_empty() { IDLE_MAX } else { TURN_EXPECTED_WITHIN };
            if now < self.active_at + patience {
                return Verdict::Wait;
            }
            obstacles.push(
                "the remaining turns follow when the cluster can spare a replica: see `plainsong status`".to_owned(),
            );
        }
        Verdict::Unfinished(obstacles.join("\n"))
    }
}

fn name_all(ids: &[ReplicaId]) -> String {
    format!("{} {}", if ids.len() == 1 { "replica" } else { "replicas" }, chat::comma_separated(ids.iter()))
}

#[cfg(test)]
mod tests {
    use plainsong_replica::wire::forget::FreeSpace;

    use super::*;

    fn serving(done: u64, failure: &str) -> Observation {
        let failure = failure.to_owned();
        Observation::Serving(ForgetStatus { id: ReplicaId(0), done: Index(done), space: FreeSpace::default(), failure })
    }

    /// Passes rounds to a watch for entry 9, each at its second, and returns the result of the last.
    fn after(rounds: &[(u64, [Observation; 2])]) -> (Vec<String>, Verdict) {
        let start = Instant::now();
        let mut watch = Watch::new(Index(9), start);
        let results = rounds.iter().map(|(second, observations)| {
            let observations = (1..).map(ReplicaId).zip(observations.clone()).collect();
            watch.update(&observations, start + Duration::from_secs(*second))
        });
        results.collect::<Vec<_>>().pop().expect("there is a round")
    }

    #[test]
    fn an_earlier_turn_does_not_count() {
        assert_eq!(
            after(&[(0, [serving(9, ""), serving(8, "")])]),
            (vec!["replica 1 has forgotten".into()], Verdict::Wait)
        );
        assert_eq!(after(&[(0, [serving(9, ""), serving(12, "")])]).1, Verdict::Done);
    }

    #[test]
    fn a_long_turn_is_awaited_and_a_silent_replica_is_not() {
        let turn = || [serving(0, ""), Observation::InTurn("rewriting the state".into())];
        let reminder = "after 900 s, still waiting for replicas 1, 2".to_owned();
        assert_eq!(after(&[(0, turn()), (900, turn())]), (vec![reminder], Verdict::Wait));
        let silent = || [serving(9, ""), Observation::Silent];
        assert_eq!(after(&[(0, silent()), (4, silent())]).1, Verdict::Wait);
        let down = Verdict::Unfinished("replica 2 is down; it will forget when it is back".into());
        assert_eq!(after(&[(0, silent()), (5, silent())]).1, down);
    }

    #[test]
    fn a_failed_turn_is_reported_after_the_others_have_had_theirs() {
        assert_eq!(after(&[(1, [serving(0, ""), serving(0, "a reader")])]).1, Verdict::Wait);
        let failed = Verdict::Unfinished("replica 2 cannot forget now, and will try again: a reader".into());
        assert_eq!(after(&[(1, [serving(9, ""), serving(0, "a reader")])]).1, failed);
    }
}

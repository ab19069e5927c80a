//! Kills and freezes replicas and ntfy, one fault after the other.

use std::ops::Range;
use std::time::Duration;

use drill::{Cluster, pass};
use fastrand::Rng;
use rustix::process::Signal;

use super::programs::Program;
use super::{REPLICAS, now};

#[derive(Clone, Copy, Debug)]
enum Victim {
    Follower,
    Ntfy,
    Leader,
    Majority,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Harm {
    Frozen,
    Killed,
}

pub struct Fault {
    victim: Victim,
    harm: Harm,
    /// The quiet time before it.
    pub pause: Duration,
    pub length: Duration,
}

/// Plans each kind of fault equally often, in random order.
pub fn plan(count: u32, rng: &mut Rng) -> Vec<Fault> {
    let victims = [Victim::Follower, Victim::Ntfy, Victim::Leader, Victim::Majority];
    let kinds = victims.into_iter().flat_map(|victim| [Harm::Frozen, Harm::Killed].map(|harm| (victim, harm)));
    let mut faults = Vec::new();
    for (victim, harm) in kinds.cycle().take(count as usize) {
        let seconds = match (victim, harm) {
            // An alert can end and fire again in this time.
            (Victim::Follower | Victim::Leader, Harm::Frozen) => 25..=40,
            (Victim::Ntfy, _) => 1..=30,
            // Every second time, the last replica pages alone.
            (Victim::Majority, _) if (faults.len() / 8).is_multiple_of(2) => 50..=80,
            _ => 1..=12,
        };
        let [pause, length] = [5..=15, seconds].map(|range| Duration::from_secs(rng.u64(range)));
        faults.push(Fault { victim, harm, pause, length });
    }
    rng.shuffle(&mut faults);
    faults
}

/// The times at which something was missing.
#[derive(Default)]
pub struct Outages {
    /// Those without ntfy or the majority.
    pub all: Vec<Range<u64>>,
    pub of_ntfy: Vec<Range<u64>>,
    pub of_majority: Vec<Range<u64>>,
}

pub fn inject(plan: &[Fault], cluster: &mut Cluster, ntfy: &mut Program) -> anyhow::Result<Outages> {
    let mut outages = Outages::default();
    for (number, &Fault { victim, harm, pause, length }) in (1..).zip(plan) {
        pass(pause);
        let leader = cluster.await_leader()?;
        let follower = (leader + number % 2) % REPLICAS + 1;
        let began = now();
        println!("{}: fault {number} of {}: {victim:?} {harm:?} for {length:?}", chat::Millis(began), plan.len());
        match (victim, harm) {
            (Victim::Follower, _) => harm_replicas(cluster, &[follower], harm, length)?,
            (Victim::Leader, _) => harm_replicas(cluster, &[leader], harm, length)?,
            (Victim::Majority, _) => harm_replicas(cluster, &[leader, follower], harm, length)?,
            (Victim::Ntfy, Harm::Frozen) => {
                ntfy.signal(Signal::STOP)?;
                pass(length);
                ntfy.signal(Signal::CONT)?;
            }
            (Victim::Ntfy, Harm::Killed) => {
                ntfy.kill();
                pass(length);
                ntfy.start()?;
            }
        }
        let own = match victim {
            Victim::Ntfy => &mut outages.of_ntfy,
            Victim::Majority => &mut outages.of_majority,
            Victim::Follower | Victim::Leader => continue,
        };
        let outage = began..now();
        own.push(outage.clone());
        outages.all.push(outage);
    }
    Ok(outages)
}

fn harm_replicas(cluster: &mut Cluster, ids: &[u16], harm: Harm, length: Duration) -> anyhow::Result<()> {
    let [begin, end] =
        if harm == Harm::Frozen { [Cluster::pause, Cluster::resume] } else { [Cluster::kill, Cluster::restart] };
    ids.iter().try_for_each(|id| begin(cluster, *id))?;
    pass(length);
    Ok(ids.iter().try_for_each(|id| end(cluster, *id))?)
}

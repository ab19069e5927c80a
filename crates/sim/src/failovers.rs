//! How long a failover between distant sites takes, and how rarely a bad network causes one. `--nocapture` shows the figures.

use chat::Quota;
use fastrand::Rng;
use plainsong_consensus::{NodeRole, NodeStatus};

use super::clients::{Kind, name};
use super::networks::{PROVIDERS, UNTIL_HEALED};
use super::scenario::Scenario;
use super::sites::Sites;
use super::trace::Trace;
use super::world::{MS, SECOND, Time, World};

/// How the leader, host 0, fails.
#[derive(Clone, Copy, Debug)]
enum Failure {
    Killed,
    /// It falls silent. What it has sent still arrives.
    Dark,
    /// It falls silent, and what it has sent is lost. So the far site lacks its last entries.
    CutOff,
}

/// Starts a cluster that host 0 leads, and in which nobody writes.
fn idle_cluster(seed: u64, sites: Sites) -> World {
    let hosts = sites.round_trips.len();
    let scenario = Scenario { hosts, sites: Some(sites), think_max: 10 * SECOND, ..Scenario::plain(SECOND) };
    let mut world = World::new(seed, Some(scenario), Trace::off());
    world.clients_enabled = false;
    for host in &mut world.hosts {
        host.quota = Quota::NONE;
    }
    world.run_until(6 * SECOND);
    world.move_leader(0);
    world.run_for(2 * SECOND + seed * 37 % 250 * MS);
    assert_eq!(world.leader(), Some(0), "seed {seed}");
    world
}

impl World {
    fn has_survivor(&self, matches: impl Fn(NodeStatus) -> bool) -> bool {
        self.hosts[1..].iter().filter_map(|host| host.replica.as_ref()).any(|it| matches(it.node().status()))
    }

    fn has_unanswered_write(&self) -> bool {
        self.clients[0].pending.iter().any(|pending| matches!(pending.kind, Kind::Create { .. }))
    }

    /// Runs until a condition holds, and returns the milliseconds since `began`.
    #[track_caller]
    fn millis_until(&mut self, began: Time, holds: impl Fn(&World) -> bool) -> u64 {
        while !holds(self) {
            assert!(self.now < began + 5 * SECOND, "it has not happened in five seconds");
            self.run_for(MS);
        }
        (self.now - began) / MS
    }

    /// Lets the leader fail between two writes at host 1. Returns the milliseconds until the first pre-vote, the new term, its leader, and
    /// the answer to the second write.
    fn fail_over(&mut self, failure: Failure) -> [u64; 4] {
        self.connect_to(0, 1);
        self.create(0, name("before"), true);
        self.millis_until(self.now, |world| !world.has_unanswered_write());
        let term = self.term();
        let began = self.now;
        match failure {
            Failure::Killed => self.crash(0),
            Failure::Dark | Failure::CutOff => self.hosts[0].paused_until = began + UNTIL_HEALED,
        }
        if let Failure::CutOff = failure {
            self.blocked[0].fill(began + UNTIL_HEALED);
        }
        self.create(0, name("after"), false);
        [
            self.millis_until(began, |world| world.has_survivor(|status| status.role == NodeRole::Candidate)),
            self.millis_until(began, |world| world.term() > term),
            self.millis_until(began, |world| world.has_survivor(|status| status.role == NodeRole::Leader)),
            self.millis_until(began, |world| !world.has_unanswered_write()),
        ]
    }
}

#[test]
#[ignore = "slow"]
fn a_write_waits_for_the_timeout_and_three_round_trips_when_the_leaders_site_goes_dark() {
    for (failure, median_max, worst_max) in
        [(Failure::Killed, 350, 400), (Failure::Dark, 650, 750), (Failure::CutOff, 650, 750)]
    {
        let runs = Vec::from_iter((0..21).map(|seed| {
            let mut world = idle_cluster(seed, Sites::three(PROVIDERS));
            let term = world.term();
            let times = world.fail_over(failure);
            assert_eq!(world.term(), term.next(), "seed {seed}, {failure:?}");
            times
        }));
        let [pre_vote, term, leader, answer] = [0, 1, 2, 3].map(|step| {
            let mut times = Vec::from_iter(runs.iter().map(|times| times[step]));
            times.sort_unstable();
            (times[times.len() / 2], times[times.len() - 1])
        });
        println!(
            "{failure:?}, (median, worst) in ms: pre-vote {pre_vote:?}, term {term:?}, leader {leader:?}, answer {answer:?}"
        );
        assert!(answer.0 <= median_max && answer.1 <= worst_max);
    }
}

#[test]
#[ignore = "slow"]
fn five_distant_replicas_rarely_split_their_votes() {
    let mut terms = 0;
    for seed in 0..20 {
        let sites = Sites { lost_per_mille: 0, ..Sites::draw(5, &mut Rng::with_seed(seed)) };
        let mut world = idle_cluster(seed, sites);
        let term = world.term();
        world.hosts[0].paused_until = world.now + UNTIL_HEALED;
        world.millis_until(world.now, |world| world.has_survivor(|status| status.role == NodeRole::Leader));
        world.run_for(2 * SECOND);
        terms += world.term().0 - term.0;
    }
    assert!(terms <= 22, "{terms} terms for 20 failovers");
}

/// An idle cluster is the worst case, because appends are signs of the leader, too. A link that loses this much sometimes counts as broken,
/// and the hand-overs for that reason are not counted.
#[test]
#[ignore = "slow"]
fn jitter_and_lost_packets_rarely_cause_an_election() {
    let mut world = idle_cluster(1, Sites { is_unsteady: true, ..Sites::three(PROVIDERS) });
    world.scenario.sites.as_mut().expect("there are sites").lost_per_mille = 70;
    let mut elections = 0;
    while world.now < 300 * SECOND {
        let before = world.term();
        world.run_for(100 * MS);
        let term = world.term();
        let is_planned = world.traffic.iter().flatten().any(|traffic| traffic.handed_over == Some(term));
        elections += u32::from(term > before && !is_planned);
    }
    assert!(elections <= 1, "{elections} elections in five minutes");
}

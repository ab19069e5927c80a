//! The cluster on real networks: distant sites, thin links and partial partitions.
//!
//! Holds: A replica that catches up is sent each entry once.
//! Holds: A broken link between two replicas stops no client.

use fastrand::Rng;
use plainsong_consensus::Term;
use plainsong_replica::machine::MachineStorage as _;

use super::clients::name;
use super::scenario::Scenario;
use super::sites::Sites;
use super::trace::Trace;
use super::world::{MS, SECOND, Time, World, id};

/// Three providers: the round trips between hosts 0 and 1, 1 and 2, and 0 and 2.
pub const PROVIDERS: [Time; 3] = [20, 90, 160];
/// The length of a cut that only `World::heal` ends.
pub const UNTIL_HEALED: Time = 3_600 * SECOND;

/// A running cluster that host 0 leads.
fn cluster(seed: u64, sites: Sites, scenario: Scenario) -> World {
    let scenario = Scenario { hosts: sites.round_trips.len(), sites: Some(sites), ..scenario };
    let mut world = World::new(seed, Some(scenario), Trace::off());
    world.run_until(10 * SECOND);
    world.move_leader(0);
    world.run_for(5 * SECOND);
    assert_eq!(world.leader(), Some(0), "seed {seed}");
    world
}

fn three_providers(seed: u64) -> World {
    cluster(seed, Sites::three(PROVIDERS), Scenario::plain(SECOND))
}

impl World {
    pub fn term(&self) -> Term {
        let replicas = self.hosts.iter().filter_map(|host| host.replica.as_ref());
        replicas.map(|process| process.node().status().term).max().expect("one runs")
    }

    /// Returns a host's view of the cluster: how many more failures it survives, whether the host serves, and the number of broken
    /// links.
    fn health(&self, host: usize) -> (u16, bool, usize) {
        let condition = self.hosts[host].replica.as_ref().expect("it runs").replica.health(self.instant());
        let cuts = condition.status.details.iter().filter(|detail| detail.what == "cut").count();
        (condition.status.spare, condition.unhealthy_reason.is_none(), cuts)
    }

    fn cut_between(&mut self, one: usize, other: usize) {
        self.cut(self.now + UNTIL_HEALED, |a, b| (a, b) == (one, other) || (b, a) == (one, other));
    }

    /// Whether a client creates an account within the time. Like the library, it goes to its next address when it is told to move, or
    /// refused.
    fn try_write(&mut self, addresses: &[usize], within: Time) -> bool {
        self.clients_enabled = false;
        for it in self.hosts.iter_mut().filter_map(|host| host.replica.as_mut()) {
            it.replica.allow_accounts();
        }
        let deadline = self.now + within;
        let account = name(&format!("n{}", self.now));
        for host in addresses.iter().cycle() {
            self.hang_up(0);
            self.connect_to(0, *host);
            self.look_up(0, account.clone());
            loop {
                self.run_for(10 * MS);
                let client = &self.clients[0];
                if client.principal.is_some() || self.now >= deadline {
                    return client.principal.is_some();
                }
                if client.pending.is_empty() || client.was_told_to_move && addresses.len() > 1 {
                    break;
                }
            }
        }
        false
    }
}

#[test]
#[ignore = "slow"]
fn a_replica_that_catches_up_over_a_slow_link_gets_each_entry_once_and_is_not_a_spare_meanwhile() {
    // After a restart of the others, the entries come from the leader's disk.
    for others_restart in [false, true] {
        let mut world = cluster(1, Sites::three(PROVIDERS), Scenario { think_max: 20 * MS, ..Scenario::plain(SECOND) });
        world.crash(2);
        world.run_for(20 * SECOND);
        world.clients_enabled = false;
        for host in (0..2).filter(|_| others_restart) {
            world.crash(host);
            world.start(host);
        }
        world.run_for(5 * SECOND);
        let committed = world.checkers.ledger.committed();
        let leader = world.leader().expect("two are a majority");
        let missed = committed.0 - world.hosts[2].disk.last().0;
        let sent_before = world.traffic[leader][2].entries;
        assert!(missed > 500, "{missed}");
        let term = world.term();
        let deadline = world.now + 30 * SECOND;
        world.scenario.sites.as_mut().expect("there are sites").bytes_per_second = 10_000;
        world.start(2);
        world.run_for(2 * SECOND);
        assert_eq!((world.health(leader).0, world.health(2).1), (0, false), "it lacks {missed} entries");
        while world.hosts[2].stores.state.applied() < committed {
            assert!(world.now < deadline, "it has {} of {committed}", world.hosts[2].disk.last());
            world.run_for(100 * MS);
        }
        world.run_for(2 * SECOND);
        let sent = world.traffic[leader][2].entries - sent_before;
        assert!(sent <= missed + missed / 20, "{sent} entries were sent for {missed}");
        assert_eq!((world.term(), world.health(leader).0, world.health(2).1), (term, 1, true));
    }
}

#[test]
#[ignore = "slow"]
fn with_any_single_link_cut_every_replica_serves_and_the_leader_returns_after_the_repair() {
    for (one, other, leader) in [(0, 1, 2), (0, 2, 1), (1, 2, 0)] {
        for both_ways in [true, false] {
            let mut world = three_providers(2);
            if both_ways {
                world.cut_between(one, other);
            } else {
                world.cut(world.now + UNTIL_HEALED, |a, b| (a, b) == (one, other));
            }
            world.run_for(3 * SECOND);
            assert_eq!(world.leader(), Some(leader), "{one} to {other} is cut");
            for host in 0..3 {
                assert!(world.try_write(&[host], 3 * SECOND), "{one} to {other} is cut; a webhook at {host}");
                assert_eq!(world.health(host), (0, true, 1), "{one} to {other} is cut; the view of {host}");
            }
            let term = world.term();
            world.run_for(30 * SECOND);
            assert_eq!(world.term(), term, "the leader stays while the link is cut");
            world.heal();
            world.run_for(15 * SECOND);
            assert_eq!((world.leader(), world.health(0)), (Some(0), (1, true, 0)));
        }
    }
}

/// The leader has no stand-in, and sees only one other disk, which is no majority.
#[test]
fn a_leader_with_a_broken_link_is_replaced_when_its_disk_hangs() {
    let mut world = cluster(3, Sites::three(PROVIDERS), Scenario { avoided: vec![id(2)], ..Scenario::plain(SECOND) });
    world.cut_between(0, 1);
    world.run_for(5 * SECOND);
    world.hosts[0].hung_disk_until = world.now + UNTIL_HEALED;
    world.run_for(4 * SECOND);
    assert!(world.try_write(&[1, 2], 3 * SECOND));
}

#[test]
fn an_avoided_replica_does_not_stand_in_and_clients_are_told_to_move_within_two_seconds() {
    let mut world = cluster(3, Sites::three(PROVIDERS), Scenario { avoided: vec![id(2)], ..Scenario::plain(SECOND) });
    world.clients_enabled = false;
    world.hang_up(0);
    world.connect_to(0, 1);
    world.cut_between(0, 1);
    world.run_for(2 * SECOND);
    assert!(world.clients[0].was_told_to_move, "it only listens");
    assert!(world.try_write(&[1, 0, 2], SECOND), "a new connection is told at once");
    world.run_for(20 * SECOND);
    assert_eq!(world.leader(), Some(0));
}

#[test]
#[ignore = "slow"]
fn a_follower_that_crashes_or_goes_dark_and_comes_back_moves_no_leader() {
    for (host, is_dark) in [(1, false), (2, false), (1, true), (2, true)] {
        let mut world = three_providers(4);
        let term = world.term();
        if is_dark {
            world.cut(world.now + UNTIL_HEALED, |a, b| a == host || b == host);
        } else {
            world.crash(host);
        }
        world.run_for(10 * SECOND);
        assert_eq!(world.health(0), (0, true, 0), "no link is at fault");
        world.heal();
        world.run_for(15 * SECOND);
        assert_eq!((world.term(), world.health(0)), (term, (1, true, 0)), "host {host}, dark: {is_dark}");
    }
}

#[test]
#[ignore = "slow"]
fn a_client_with_all_addresses_writes_whenever_some_majority_is_connected() {
    let mut checked_count = 0;
    for seed in 0..120 {
        let mut rng = Rng::with_seed(seed);
        let hosts = [3, 5][rng.usize(..2)];
        let mut world = cluster(seed, Sites::draw(hosts, &mut rng), Scenario::plain(SECOND));
        let cuts: Vec<_> =
            (0..rng.usize(1..=2 * hosts - 3)).map(|_| (rng.usize(..hosts), rng.usize(..hosts))).collect();
        for &(from, to) in &cuts {
            let both_ways = rng.bool();
            world.cut(world.now + UNTIL_HEALED, |a, b| (a, b) == (from, to) || both_ways && (b, a) == (from, to));
        }
        let members = |set: u32| (0..hosts).filter(move |host| set >> host & 1 == 1);
        let is_connected = |set| members(set).all(|a| members(set).all(|b| !world.is_blocked(a, b)));
        if !(0..1 << hosts).any(|set: u32| set.count_ones() as usize > hosts / 2 && is_connected(set)) {
            continue;
        }
        checked_count += 1;
        let mut addresses: Vec<usize> = (0..hosts).collect();
        // At once, and again after all hand-overs. The client needs three requests, each of two round trips.
        for _ in 0..2 {
            rng.shuffle(&mut addresses);
            let within = 5 * SECOND + world.round_trips(20);
            assert!(world.try_write(&addresses, within), "seed {seed}: {cuts:?} are cut, {:?}", world.scenario.sites);
            world.run_for(10 * SECOND);
        }
    }
    assert!(checked_count >= 60, "{checked_count}");
}

#[test]
#[ignore = "slow"]
fn a_failover_between_distant_sites_takes_one_term_and_a_few_round_trips() {
    for round_trips in [PROVIDERS, [160, 90, 20], [400, 400, 400]] {
        for (seed, crashes) in (0..10).flat_map(|seed| [(seed, true), (seed, false)]) {
            let mut world = cluster(seed, Sites::three(round_trips), Scenario::plain(SECOND));
            world.run_for(seed * 37 * MS);
            let term = world.term();
            let began = world.now;
            if crashes {
                world.crash(0);
            } else {
                world.hosts[0].paused_until = began + UNTIL_HEALED;
            }
            let timeout = if crashes { 100 * MS } else { 600 * MS };
            let deadline = began + timeout + world.round_trips(if crashes { 4 } else { 5 });
            while world.leader().is_none_or(|leader| leader == 0) {
                assert!(world.now < deadline, "seed {seed}, {round_trips:?}, crashes: {crashes}");
                world.run_for(MS);
            }
            world.run_for(3 * SECOND);
            assert_eq!(world.term(), term.next(), "seed {seed}, {round_trips:?}, crashes: {crashes}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn lost_packets_change_neither_the_leader_nor_the_number_of_spares() {
    let mut world = cluster(5, Sites { lost_per_mille: 10, ..Sites::three(PROVIDERS) }, Scenario::plain(SECOND));
    let term = world.term();
    let mut alarms = 0;
    for _ in 0..2_000 {
        world.run_for(100 * MS);
        alarms += u32::from(world.health(0) != (1, true, 0));
    }
    assert_eq!((world.term(), alarms), (term, 0));
}

#[test]
#[ignore = "slow"]
fn a_move_of_the_leader_to_a_replica_that_hangs_is_refused_or_given_up() {
    // Writes wait during a hand-over. If the target has only just stopped, the leader cannot know that it will fail.
    for (hung_for, writes_within) in [(5 * SECOND, 100 * MS), (0, 3 * SECOND)] {
        let mut world = cluster(1, Sites::three([1, 1, 1]), Scenario::plain(SECOND));
        let term = world.term();
        let until = world.now + UNTIL_HEALED;
        world.hosts[2].paused_until = until;
        world.hosts[2].disturbed_at = until;
        world.run_for(hung_for);
        world.move_leader(2);
        assert!(world.try_write(&[0], writes_within), "it has hung for {hung_for}");
        assert_eq!((world.leader(), world.term()), (Some(0), term));
    }
}

//! Tests the table in docs/reference/guarantees.md: which failures a cluster of 1, 3, 5 or 7 replicas survives, in both modes.
//!
//! Holds: The cluster survives the failures in the table above.

use plainsong_consensus::{Mode, NodeRole};

use super::hosts::Host;
use super::scenario::Scenario;
use super::trace::Trace;
use super::world::{MS, SECOND, Time, World};

const SIZES: [usize; 4] = [1, 3, 5, 7];
const MODES: [Mode; 2] = [Mode::Quorum, Mode::PrimaryBackup];
/// The time within which all packets arrive, and clients find a replica that serves.
const SETTLED: Time = 2 * SECOND;
/// The time within which a cluster that can serve commits an entry.
const SERVED: Time = 6 * SECOND;
/// The time within which a wiped replica becomes a member again.
const REFILLED: Time = 15 * SECOND;

/// Returns how many replicas may fail while the others keep serving.
fn tolerated_failures(size: usize, mode: Mode) -> usize {
    match mode {
        Mode::Quorum => (size - 1) / 2,
        Mode::PrimaryBackup => size - 1,
    }
}

fn cases() -> impl Iterator<Item = (usize, Mode)> {
    SIZES.into_iter().flat_map(|size| MODES.map(|mode| (size, mode)))
}

/// Starts a cluster, and checks that it serves.
fn start_cluster(size: usize, mode: Mode) -> World {
    let scenario = Scenario { hosts: size, mode, ..Scenario::plain(SECOND) };
    let mut world = World::new(size as u64, Some(scenario), Trace::off());
    assert!(makes_progress(&mut world), "{size} replicas, {mode:?}");
    world
}

/// Runs the world for some seconds, and returns whether a new entry was committed.
fn makes_progress(world: &mut World) -> bool {
    world.run_until(world.now + SETTLED);
    let before = world.checkers.ledger.committed();
    world.run_until(world.now + SERVED);
    world.checkers.ledger.committed() > before
}

#[test]
#[ignore = "slow"]
fn cluster_survives_the_documented_number_of_successive_crashes() {
    for (size, mode) in cases() {
        // From the lowest id on, which leads most often, and from the highest on.
        let orders: [Vec<usize>; 2] = [(0..size).collect(), (0..size).rev().collect()];
        for order in orders {
            let mut world = start_cluster(size, mode);
            for (died, host) in order.into_iter().enumerate().take(tolerated_failures(size, mode) + 1) {
                world.crash(host);
                let lives = died < tolerated_failures(size, mode);
                assert_eq!(makes_progress(&mut world), lives, "{} of {size} died, {mode:?}", died + 1);
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn cluster_survives_the_documented_number_of_simultaneous_crashes() {
    for (size, mode) in cases() {
        let mut world = start_cluster(size, mode);
        for host in 0..tolerated_failures(size, mode) {
            world.crash(host);
        }
        assert!(makes_progress(&mut world), "{} of {size} died at once, {mode:?}", tolerated_failures(size, mode));
    }
}

/// Each replica is the first to return in one of the runs.
#[test]
#[ignore = "slow"]
fn cluster_resumes_after_a_total_crash_once_enough_replicas_are_back() {
    for (size, mode) in cases() {
        let needed = if mode == Mode::Quorum { size / 2 + 1 } else { size };
        for first in 0..size {
            let mut world = start_cluster(size, mode);
            for host in 0..size {
                world.crash(host);
            }
            for back in 1..needed {
                world.start((first + back) % size);
            }
            assert!(!makes_progress(&mut world), "{} of {size} are back, {mode:?}", needed - 1);
            world.start((first + needed) % size);
            assert!(makes_progress(&mut world), "{needed} of {size} are back, {mode:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_hung_replica_stops_the_cluster_only_in_primary_backup_mode() {
    for (size, mode) in cases() {
        let mut world = start_cluster(size, mode);
        let until = world.now + SETTLED + SERVED + MS;
        world.hosts[size - 1].paused_until = until;
        world.hosts[size - 1].disturbed_at = until;
        let goes_on = tolerated_failures(size, mode) > 0 && mode == Mode::Quorum;
        assert_eq!(makes_progress(&mut world), goes_on, "one of {size} hangs, {mode:?}");
        assert!(makes_progress(&mut world), "it goes on, {mode:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_replica_that_lost_its_disk_is_refilled_in_both_modes() {
    for (size, mode) in cases().filter(|(size, _)| *size > 1) {
        let mut world = start_cluster(size, mode);
        world.crash(size - 1);
        assert!(makes_progress(&mut world), "{mode:?}");
        world.replace_disk(size - 1);
        world.start(size - 1);
        world.run_until(world.now + REFILLED);
        let me = world.hosts[size - 1].disk.me;
        let others = world.hosts.iter().filter_map(|h| h.replica.as_ref());
        let knows = others.filter(|replica| replica.node().voters().contains(&me)).count();
        assert_eq!(knows, size, "of {size} know that it counts again, {mode:?}");
    }
}

/// Some or all of the surviving replicas have slow disks. A tie between candidates may occasionally take longer.
#[test]
#[ignore = "slow"]
fn an_election_takes_six_fsyncs_of_the_fastest_majority_and_a_second() {
    let mut late = Vec::new();
    for seed in 0..60 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let size = [3, 5][rng.usize(..2)];
        let scenario = Scenario { hosts: size, ..Scenario::plain(SECOND) };
        let mut world = World::new(seed, Some(scenario), Trace::off());
        world.run_until(SETTLED);
        let fsyncs: Vec<Time> = (0..size).map(|_| [0, 0, 200, 800, 2_000, 2_000, 7_000][rng.usize(..7)] * MS).collect();
        for (machine, fsync) in world.hosts.iter_mut().zip(&fsyncs).filter(|(_, fsync)| **fsync > 0) {
            machine.slow_disk_until = Time::MAX;
            machine.slow_fsync = *fsync..=*fsync;
        }
        // The leader dies at once, or when the disks are known.
        world.run_until(world.now + rng.u64(..2) * rng.u64(30 * SECOND..40 * SECOND));
        let dead = leader(&world).unwrap_or_else(|| panic!("seed {seed}: no leader with {fsyncs:?}"));
        world.crash(dead);
        let mut others: Vec<Time> = (0..size).filter(|host| *host != dead).map(|host| fsyncs[host]).collect();
        others.sort_unstable();
        let [usual, deadline] = [6, 9].map(|fsyncs| world.now + fsyncs * others[size / 2] + SECOND);
        while leader(&world).is_none() {
            assert!(world.now < deadline, "seed {seed}: host {dead} died, and the fsyncs take {fsyncs:?}");
            world.run_until(world.now + 10 * MS);
        }
        if world.now > usual {
            late.push(seed);
        }
    }
    assert!(late.len() <= 2, "one in a hundred is late, not the seeds {late:?}");
}

fn leader(world: &World) -> Option<usize> {
    let leads = |machine: &Host| machine.replica.as_ref().is_some_and(|it| it.node().status().role == NodeRole::Leader);
    world.hosts.iter().position(leads)
}

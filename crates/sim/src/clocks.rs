//! Tests wrong clocks with a retention of 30 days. No delivered message may be deleted, whichever replica leads, and timestamps
//! must be correct again as soon as the clock is.
//!
//! Holds: An undelivered message never expires.

use plainsong_replica::machine::MachineStorage as _;

use chat::Quota;
use chat::prelude::*;

use super::run::run_scenario;
use super::scenario::Scenario;
use super::trace::Trace;
use super::world::{MS, SECOND, Time, World};

const DAY_MS: i64 = 24 * 60 * 60 * 1_000;
/// Clock errors that exceed the retention period. The negative one stands for a clock that starts at 1970.
const WRONG_MS: [i64; 2] = [31 * DAY_MS, -31 * DAY_MS];
const MONTH: Quota = Quota { retention: Some(30 * 24 * 60 * 60), ..Quota::NONE };
/// The normal difference between the simulated clocks, plus the difference that replicas tolerate.
const USUAL_MS: i64 = 5_000 + 2_000;
/// The time within which a leader proposes retention steps.
const STEPS: Time = 6 * SECOND;

fn world(hosts: usize) -> World {
    let mut world = World::new(7, Some(Scenario { hosts, ..Scenario::plain(SECOND) }), Trace::off());
    for host in world.hosts.iter_mut() {
        host.quota = MONTH;
    }
    world.run_until(2 * SECOND);
    world
}

/// Crashes one leader after another until `host` leads. Each stays down while the next one leads, so its log is too short to win again.
fn force_leader(world: &mut World, host: usize) {
    let mut down = None;
    for _ in 0..100 {
        let leader = world.leader();
        if let Some(crashed) = down.take() {
            world.start_after(crashed, 500 * MS);
        } else if leader == Some(host) {
            return;
        }
        if let Some(other) = leader.filter(|leader| *leader != host) {
            world.crash(other);
            down = Some(other);
        }
        world.run_until(world.now + SECOND);
    }
    panic!("host {host} never leads");
}

/// Stops host 2 and restarts host 0 as the leader, which then knows only two clocks and cannot tell which of them is right.
fn lead_without_a_third_clock(world: &mut World) {
    world.crash(2);
    world.crash(0);
    world.start_after(0, 500 * MS);
    world.run_until(world.now + SECOND);
    force_leader(world, 0);
}

/// Runs until retention steps have been taken, and asserts that they deleted no message.
fn assert_nothing_expires(world: &mut World, host: usize) {
    world.run_until(world.now + STEPS);
    let Ok(dates) = world.hosts[host].stores.state.chat().dates();
    assert!(!dates.is_empty() && world.checkers.retention.delivered_count() > 20, "nothing could have gone");
    assert_eq!(world.checkers.model.expired, 0);
}

/// Returns whether the timestamp of the newest entry is close to the true time.
fn has_correct_timestamps(world: &World) -> bool {
    world.stamped_ahead_ms().abs() < USUAL_MS
}

#[test]
#[ignore = "slow"]
fn a_leader_whose_clock_is_31_days_wrong_deletes_nothing() {
    for (host, wrong) in (0..3).flat_map(|host| WRONG_MS.map(|wrong| (host, wrong))) {
        let mut world = world(3);
        world.hosts[host].clock_jump = wrong;
        force_leader(&mut world, host);
        assert_nothing_expires(&mut world, host);
        assert!(has_correct_timestamps(&world), "{wrong}");
    }
}

/// The two wrong hosts and the dead one would form a majority, but a dead host confirms no time.
#[test]
#[ignore = "slow"]
fn two_of_five_clocks_with_the_same_error_of_31_days_delete_nothing() {
    for wrong in WRONG_MS {
        let mut world = world(5);
        world.run_until(world.now + STEPS);
        force_leader(&mut world, 0);
        world.crash(4);
        world.hosts[0].clock_jump = wrong;
        world.hosts[1].clock_jump = wrong;
        assert_nothing_expires(&mut world, 0);
    }
}

/// Replicas on one machine share a clock, so they all agree on the wrong time.
#[test]
#[ignore = "slow"]
fn replicas_on_one_machine_whose_clock_is_31_days_wrong_delete_nothing() {
    for wrong in WRONG_MS {
        let mut world = world(3);
        world.run_until(world.now + STEPS);
        for jump in [wrong, 0] {
            for host in world.hosts.iter_mut() {
                host.clock_jump = jump;
            }
            let leader = world.leader().expect("nothing is wrong with the replicas");
            assert_nothing_expires(&mut world, leader);
        }
    }
}

/// The cluster follows the wrong clock until that machine dies and a replica with a correct clock leads.
#[test]
#[ignore = "slow"]
fn the_successor_of_a_leader_that_was_a_day_ahead_uses_correct_timestamps() {
    let mut world = world(3);
    lead_without_a_third_clock(&mut world);
    world.hosts[0].clock_jump = DAY_MS;
    world.run_until(world.now + 2 * SECOND);
    assert!(!has_correct_timestamps(&world), "its clock is followed");
    world.crash(0);
    world.start_after(2, MS);
    world.run_until(world.now + 5 * SECOND);
    assert!(world.leader().is_some_and(|leader| leader != 0) && has_correct_timestamps(&world));
}

#[test]
#[ignore = "slow"]
fn the_last_clock_of_a_replica_that_is_down_still_outvotes_a_wrong_one() {
    let mut world = world(3);
    force_leader(&mut world, 0);
    world.run_until(world.now + STEPS);
    world.crash(2);
    world.hosts[0].clock_jump = DAY_MS;
    world.run_until(world.now + 2 * SECOND);
    assert!(has_correct_timestamps(&world));
}

/// All replicas stop with tomorrow's timestamps in their logs, and restart with correct clocks.
#[test]
#[ignore = "slow"]
fn replicas_that_restart_after_being_a_day_ahead_use_correct_timestamps() {
    let mut world = world(3);
    for host in world.hosts.iter_mut() {
        host.clock_jump = DAY_MS;
    }
    world.run_until(world.now + 2 * SECOND);
    assert!(!has_correct_timestamps(&world), "their clocks are followed");
    for host in 0..3 {
        world.crash(host);
        world.hosts[host].clock_jump = 0;
        world.start_after(host, 500 * MS);
    }
    world.run_until(world.now + 5 * SECOND);
    assert!(world.leader().is_some() && has_correct_timestamps(&world));
}

/// If the leader has never heard the third replica, nothing shows which of the other two clocks is right.
#[test]
#[ignore = "slow"]
fn a_corrected_clock_jump_deletes_nothing_and_affects_no_later_timestamp() {
    for (hosts, wrong) in [1, 3].into_iter().flat_map(|hosts| WRONG_MS.map(|wrong| (hosts, wrong))) {
        let mut world = world(hosts);
        if hosts == 3 {
            lead_without_a_third_clock(&mut world);
        }
        world.run_until(world.now + STEPS);
        world.hosts[0].clock_jump = wrong;
        world.run_until(world.now + SECOND);
        assert!(!has_correct_timestamps(&world), "its clock is followed");
        world.hosts[0].clock_jump = 0;
        assert_nothing_expires(&mut world, 0);
        assert!(has_correct_timestamps(&world), "{hosts} hosts, {wrong}");
    }
}

#[test]
#[ignore = "slow"]
fn a_leader_with_a_wrong_clock_takes_timestamps_from_the_other_clocks() {
    const HOUR_MS: i64 = 3_600_000;
    for clock_off in [HOUR_MS, -HOUR_MS] {
        let scenario = Scenario { clock_off, ..Scenario::plain(20 * SECOND) };
        let (summary, _) = run_scenario(7, Some(scenario), Trace::off());
        assert!(
            summary["acknowledged"] > 300 && summary["wrong_ms"] < USUAL_MS.unsigned_abs(),
            "{clock_off}: {summary:?}"
        );
    }
}

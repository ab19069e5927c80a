//! Directed tests of the order of the turns, of replicas that are down or full, and of the schedule.

use std::time::Duration;

use plainsong_consensus::Index;

use super::super::scenario::Scenario;
use super::super::sites::Sites;
use super::super::trace::Trace;
use super::super::world::{SECOND, World};

fn start(scenario: Scenario) -> World {
    let mut world = World::new(7, Some(scenario), Trace::off());
    world.run_for(3 * SECOND);
    world
}

fn cluster_of(hosts: usize) -> World {
    start(Scenario { hosts, ..Scenario::plain(SECOND) })
}

fn forget(world: &mut World) {
    world.request_forget(world.leader().expect("there is a leader"));
    world.run_for(SECOND);
}

fn follower(world: &World) -> usize {
    (world.leader().expect("there is a leader") + 1) % world.scenario.hosts
}

#[test]
#[ignore = "slow"]
fn replicas_take_their_turns_one_at_a_time_and_the_leader_last() {
    let distant = Some(Sites::draw(3, &mut fastrand::Rng::with_seed(1)));
    for (hosts, sites) in [(2, None), (3, None), (5, None), (3, distant)] {
        let mut world = start(Scenario { hosts, sites, ..Scenario::plain(SECOND) });
        world.run_for(5 * SECOND);
        let leader = world.leader();
        forget(&mut world);
        world.await_all_forgotten();
        assert_eq!(world.turns.len(), hosts, "{:?}", world.turns);
        assert!(world.turns.iter().all(|turn| turn.others_absent == 0), "{:?}", world.turns);
        // Without a spare replica, each turn causes an election.
        assert!(hosts == 2 || world.turns.last().map(|turn| turn.host) == leader, "{:?}", world.turns);
        assert!(hosts == 2 || world.turns[..hosts - 1].iter().all(|turn| !turn.led), "{:?}", world.turns);
    }
}

#[test]
#[ignore = "slow"]
fn turns_wait_for_a_replica_that_is_down_unless_another_can_be_spared() {
    for (hosts, turns_meanwhile) in [(3, 0), (5, 4)] {
        let mut world = cluster_of(hosts);
        let down = follower(&world);
        world.crash(down);
        world.run_for(2 * SECOND);
        forget(&mut world);
        world.run_for(25 * SECOND);
        assert_eq!(world.turns.len(), turns_meanwhile, "{hosts} replicas: {:?}", world.turns);
        world.start(down);
        let back_at = world.now;
        world.await_all_forgotten();
        assert_eq!(world.turns.len(), hosts);
        assert!(world.now - back_at < 30 * SECOND, "the turns follow promptly");
    }
}

#[test]
#[ignore = "slow"]
fn a_replica_without_room_takes_its_turn_when_it_has_some() {
    let mut world = cluster_of(5);
    let full = follower(&world);
    world.request_forget(full);
    world.hosts[full].full_disk_until = world.now + 30 * SECOND;
    world.run_for(29 * SECOND);
    assert_eq!(world.hosts[full].disk.forgotten, Index(0));
    assert_eq!(world.turns.len(), 4, "the others do not wait for it");
    world.await_all_forgotten();
    assert_eq!(world.turns.len(), 5);
}

#[test]
fn the_leader_appends_an_entry_after_each_interval_even_across_restarts() {
    let mut world = start(Scenario { forget_interval: Some(Duration::from_secs(40)), ..Scenario::plain(SECOND) });
    world.clients_enabled = false;
    // The clocks of the hosts differ by up to five seconds.
    world.run_until(20 * SECOND);
    for host in 0..3 {
        world.restart(host, SECOND);
    }
    for (seconds, turns) in [(34, 0), (65, 3), (72, 3), (108, 6)] {
        world.run_until(seconds * SECOND);
        assert_eq!(world.turns.len(), turns, "after {seconds} s");
    }
}

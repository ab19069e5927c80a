//! A page whose command fails goes out from another replica, or to the next person.

use super::*;
use crate::net::{Kind, Wire};
use crate::oncall::CommandState::{Fails, Hangs, Missing, Works};
use crate::sites::Sites;

/// The time within which a failed page is followed by one that goes out.
const RESCUE_MAX: Time = 30 * SECOND;

/// Returns a scenario on one LAN, and one across three continents.
fn networks() -> impl Iterator<Item = Scenario> {
    let all = [None, Some(Sites::three([80, 150, 230]))].into_iter().take(runs(1, 2));
    all.map(|sites| Scenario { sites, encodes_lines: true, ..scenario() })
}

impl World {
    /// Runs until the leader has asked another host to send a page, and returns that host.
    fn await_attempt(&mut self) -> usize {
        self.await_condition(RESCUE_MAX, |world| !world.checkers.paging.attempts.is_empty());
        self.checkers.paging.attempts[0].host
    }
}

#[test]
fn a_page_that_fails_on_the_leader_goes_out_within_30_seconds_whatever_the_second_replica_does() {
    let faults: [fn(&mut World, usize); 6] = [
        |_, _| {},
        |world, host| world.set_command(host, Fails),
        |world, host| world.set_command(host, Hangs),
        |world, host| world.cut(world.now + MINUTE, |from, to| from == host || to == host),
        |world, host| world.pause(host, world.now + MINUTE),
        |world, host| world.crash(host),
    ];
    for scenario in networks() {
        for (seed, fault) in (0..).zip(faults) {
            let mut world = start_slow_team(seed, scenario.clone());
            let leader = world.current_leader();
            world.set_command(leader, Fails);
            let deadline = world.now + RESCUE_MAX;
            world.trigger();
            // A slow state keeps the second replica from starting its command before the fault.
            world.scenario.apply_max = 100 * MS;
            let second = world.await_attempt();
            fault(&mut world, second);
            assert_eq!(world.await_results(1, deadline - world.now), ["anna accepted"], "fault {seed}");
            assert_eq!(world.checkers.paging.attempts.len(), if seed == 0 { 1 } else { 2 }, "fault {seed}");
            assert_eq!(world.current_leader(), leader);
        }
    }
}

#[test]
fn a_page_that_fails_everywhere_is_tried_on_three_of_five_replicas_for_each_person() {
    let mut world = start_slow_team(1, Scenario { hosts: 5, ..scenario() });
    world.set_all_commands(Fails);
    world.trigger();
    world.run_for(RESCUE_MAX);
    assert_eq!(world.results(), ["anna failed", "bob failed", "carol failed"], "the second round keeps its pace");
    assert_eq!(world.checkers.paging.attempts.len(), 2 * TEAM.len());
}

#[test]
fn the_next_person_is_paged_within_30_seconds_even_if_bundling_would_wait_and_a_replica_is_dark() {
    for scenario in networks() {
        let mut world = start_slow_team(2, scenario);
        world.set_without_contact("anna");
        world.log_terminal_in(0, world.current_leader(), "carol");
        world.request("trigger|#ops|bob||a test");
        world.await_results(1, RESCUE_MAX);
        let deadline = world.now + RESCUE_MAX;
        world.trigger();
        let dark = world.await_attempt();
        world.cut(world.now + MINUTE, |from, to| from == dark || to == dark);
        assert_eq!(world.await_results(3, deadline - world.now)[1..], ["anna unreachable", "bob accepted"]);
    }
}

#[test]
fn a_replica_that_hangs_does_not_keep_a_failed_page_from_the_next_person_for_30_seconds() {
    for (scenario, is_frozen) in networks().flat_map(|scenario| [(scenario.clone(), false), (scenario, true)]) {
        let mut world = start_slow_team(3, scenario);
        world.set_all_commands(Fails);
        world.trigger();
        world.scenario.apply_max = 100 * MS;
        let second = world.await_attempt();
        if is_frozen {
            world.pause(second, world.now + MINUTE);
        } else {
            // This command can still succeed, so the page has not failed until it has timed out.
            world.set_command(second, Hangs);
            world.await_condition(MINUTE, |world| !world.checkers.paging.attempts[0].outcomes.is_empty());
        }
        world.await_page(2, RESCUE_MAX);
        assert_eq!(world.paged_names(), ["anna", "bob"]);
    }
}

#[test]
fn a_replica_that_stalls_for_a_moment_is_asked_if_all_others_fail() {
    let mut world = start_slow_team(7, scenario());
    let stalled = world.follower();
    world.set_all_commands(Fails);
    world.set_command(stalled, Works);
    world.pause(stalled, world.now + 3 * SECOND);
    world.run_for(SECOND);
    world.trigger();
    assert_eq!(world.await_results(1, RESCUE_MAX), ["anna accepted"]);
}

/// The link breaks while the request is on its way, while the command runs, or while the answer is on its way.
#[test]
fn an_attempt_outlasts_a_broken_link() {
    for (delay, commands) in [(0, 1), (200 * MS, 1), (2 * SECOND, 2)] {
        let mut world = start_slow_team(8, Scenario { sites: Some(Sites::three([20; 3])), ..scenario() });
        world.scenario.on_call.as_mut().expect("the world has paging").delivery_time = SECOND..SECOND + 1;
        world.set_all_commands(Fails);
        world.trigger();
        let helper = world.await_attempt();
        world.set_command(helper, Works);
        let until = world.now + delay;
        world.await_condition(MINUTE, |world| {
            world.now >= until || !world.checkers.paging.attempts[0].answers.is_empty()
        });
        let wire = Wire::between(Kind::Data, world.current_leader(), helper);
        world.break_link(wire, world.net.intact_generation(wire).expect("the link is up"));
        assert_eq!(world.await_results(1, 5 * SECOND), ["anna accepted"], "after {delay} us");
        world.run_for(2 * SECOND);
        assert_eq!(world.checkers.paging.attempts[0].outcomes.len(), commands, "after {delay} us");
    }
}

#[test]
fn a_person_who_is_online_without_a_contact_keeps_the_turn() {
    let mut world = start_slow_team(4, scenario());
    world.set_without_contact("anna");
    world.trigger();
    world.run_for(RESCUE_MAX);
    assert_eq!(world.results(), ["anna unreachable"]);
}

/// A host that loses its network loses both the paging service and its peers.
#[test]
fn a_leader_that_is_cut_off_for_a_moment_does_not_give_up_a_page_alone() {
    for seed in 0..runs(4, 12) {
        let mut world = start_slow_team(seed, scenario());
        let leader = world.current_leader();
        world.set_command(leader, Fails);
        world.trigger();
        world.await_page(1, LATENESS_MAX);
        world.cut(world.now + DELIVERY_TIME + (1 + seed) * 50 * MS, |from, to| from == leader || to == leader);
        assert_eq!(world.await_results(1, RESCUE_MAX), ["anna accepted"], "seed {seed}");
    }
}

/// The helper's state lags, so that it still shows the incident as triggered.
#[test]
fn another_replica_does_not_send_a_page_that_was_acknowledged_meanwhile() {
    let mut world = start_slow_team(5, Scenario { hosts: 5, ..scenario() });
    let leader = world.current_leader();
    let helper = world.follower();
    world.set_all_commands(Missing);
    world.set_command(leader, Fails);
    world.set_command(helper, Fails);
    let id = world.trigger();
    world.await_page(1, LATENESS_MAX);
    world.run_for(DELIVERY_TIME / 2);
    world.hosts[helper].hung_disk_until = world.now + SECOND;
    world.request(&format!("acknowledge|{id}"));
    assert_eq!(world.await_attempt(), helper);
    assert_eq!(world.await_results(1, RESCUE_MAX), ["anna failed"]);
    assert!(world.checkers.paging.attempts.iter().all(|attempt| attempt.outcomes.is_empty()));
}

#[test]
fn a_command_that_is_killed_with_its_replica_is_not_logged_as_the_page() {
    // A single replica has no peer that could hide the mistake.
    for (hosts, lead) in [(1, 0), (1, 300 * MS), (3, 0), (3, 300 * MS)] {
        let mut world = start_slow_team(6, Scenario { hosts, ..scenario() });
        let leader = world.current_leader();
        world.trigger();
        world.await_page(1, LATENESS_MAX);
        world.kill_page_commands(leader);
        world.run_for(lead);
        world.stop(leader, chat::ByeCode::Draining);
        assert_eq!(world.await_results(1, RESCUE_MAX), ["anna accepted"], "{hosts} hosts, {lead} us");
    }
}

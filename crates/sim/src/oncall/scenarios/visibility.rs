//! What the room, `status` and the watchdog learn when paging breaks.

use chat::AccountChange;

use super::*;
use crate::oncall::CommandState::{Fails, Hangs, Missing, Works};
use crate::oncall::WATCHDOG_INTERVAL;

impl World {
    /// Asserts that the `status` of each replica has one line for each of these phrases, and no other.
    #[track_caller]
    pub(super) fn assert_status(&mut self, phrases: &[&str]) {
        self.run_for(LATENESS_MAX);
        for host in 0..self.scenario.hosts {
            let lines = self.paging_status(host);
            let has_all = phrases.iter().all(|phrase| lines.iter().any(|line| line.contains(phrase)));
            assert!(has_all && lines.len() == phrases.len(), "host {host} shows {lines:?}");
        }
    }

    /// Runs for three of the watchdog's intervals, and returns whether it was requested in the last two.
    pub(super) fn observe_watchdog(&mut self) -> bool {
        self.run_for(3 * WATCHDOG_INTERVAL);
        self.watchdog_requests_since(self.now - 2 * WATCHDOG_INTERVAL) > 0
    }
}

#[test]
fn a_failed_round_stops_the_watchdog_until_an_answer_and_fails_status_until_a_test_page() {
    let mut world = start_slow_team(1, scenario());
    // Web Push works, and must not hide the failure.
    for line in world.draw_subscription() {
        world.request(&line);
    }
    world.set_all_commands(Fails);
    let id = world.trigger();
    assert_eq!(world.await_results(3, MINUTE), ["anna failed", "bob failed", "carol failed"]);
    world.replace_leader();
    assert!(!world.observe_watchdog());
    world.assert_status(&["the last page in #ops failed", "a whole round"]);

    world.request(&format!("acknowledge|{id}"));
    assert!(world.observe_watchdog());
    world.assert_status(&["the command exited with status 7"]);

    world.set_all_commands(Works);
    world.request("trigger|#ops|bob||a test");
    world.await_results(4, 30 * SECOND);
    world.assert_status(&[]);
}

#[test]
fn failed_pages_to_a_name_or_in_an_unlisted_room_show_only_in_the_room() {
    let mut world = start_slow_team(2, scenario());
    world.set_all_commands(Fails);
    world.request("join|#lab");
    world.request("trigger|#lab|||nobody has subscribed");
    world.request("trigger|#ops|bob||a test");
    assert_eq!(world.await_results(2, MINUTE), ["@all unreachable", "bob failed"]);
    assert!(world.observe_watchdog());
    world.assert_status(&[]);
    assert_eq!(world.notices_with("The page to bob").len(), 1);
}

#[test]
fn an_overdue_step_stops_the_watchdog_until_it_is_logged() {
    let mut world = start_team(3, scenario());
    world.set_all_commands(Hangs);
    world.trigger();
    world.run_for(55 * SECOND);
    assert!(world.observe_watchdog());
    world.run_for(6 * SECOND);
    assert!(!world.observe_watchdog());
    world.assert_status(&["overdue"]);
    world.set_all_commands(Works);
    assert_eq!(world.await_results(2, MINUTE), ["anna failed", "bob accepted"]);
    assert!(world.observe_watchdog());
    world.assert_status(&[]);
}

/// The links are cut just before a request is due, so the leader has not stepped down yet.
#[test]
fn the_watchdog_is_not_requested_without_a_majority() {
    for seed in 0..runs(2, 8) {
        let mut world = start_team(seed, scenario());
        assert!(world.observe_watchdog());
        let requested = world.now;
        world.await_condition(MINUTE, |world| world.watchdog_requests_since(requested) > 0);
        world.run_for(WATCHDOG_INTERVAL - 50 * MS);
        let since = world.now;
        world.cut(since + 5 * SECOND, |_, _| true);
        world.run_for(5 * SECOND - MS);
        assert_eq!(world.watchdog_requests_since(since), 0, "seed {seed}");
        world.await_condition(10 * SECOND, |world| world.watchdog_requests_since(since) > 0);
    }
}

#[test]
fn every_replica_reports_a_missing_command_until_it_is_back() {
    let mut world = start_team(4, scenario());
    world.set_command(2, Missing);
    world.assert_status(&["replica 3 cannot run"]);
    world.set_command(2, Works);
    world.assert_status(&[]);
}

#[test]
#[ignore = "slow"]
fn a_leader_without_the_oncall_section_pages_through_a_peer_and_is_reported_after_ten_minutes() {
    let on_call = scenario().on_call.map(|on_call| OnCall { unconfigured: vec![1], ..on_call });
    let mut world = start_slow_team(5, Scenario { on_call, ..scenario() });
    world.move_leader(1);
    world.await_condition(MINUTE, |world| world.leader() == Some(1));
    world.trigger();
    assert_eq!(world.await_results(1, 30 * SECOND), ["anna accepted"]);
    // Broken links do not restart the ten minutes.
    world.run_until(5 * MINUTE);
    world.cut(world.now + 10 * SECOND, |from, to| from == 1 || to == 1);
    world.run_until(10 * MINUTE - SECOND);
    world.assert_status(&[]);
    world.run_until(10 * MINUTE + SECOND);
    world.assert_status(&["settings differ"]);

    world.scenario.on_call = scenario().on_call;
    world.restart(1, 100 * MS);
    world.run_for(2 * SECOND);
    world.assert_status(&[]);
}

#[test]
fn an_incident_for_a_suspended_person_pages_the_rotation_and_the_room_is_told() {
    let mut world = start_slow_team(6, scenario());
    world.change_account(0, "bob", AccountChange::Suspend);
    world.await_notice("bob is suspended, and is skipped", SECOND);
    assert!(world.ask(0, "override|#ops|bob||1h").starts_with("err|FORBIDDEN|"));
    world.request("trigger|#ops|bob||disk 3 is full");
    assert_eq!(world.await_results(1, 2 * SECOND), ["anna accepted"]);
    assert_eq!(world.notices_with("bob is suspended, so incident").len(), 1);
}

#[test]
fn a_phone_outlasts_twenty_tickets_and_the_room_is_told_when_a_new_password_disconnects_it() {
    let mut world = start_slow_team(7, scenario());
    let lines = [world.draw_subscription(), vec!["ticket".to_owned(); 25]].concat();
    world.ask_all(0, lines);
    world.take_first_step();
    assert_eq!(world.checkers.paging.counts["oncall_pushes"], 1);
    world.request("passwd|pw");
    world.await_notice("has no device", SECOND);
}

#[test]
#[ignore = "slow"]
fn a_full_room_pages_for_further_alerts_even_after_an_acknowledgement() {
    let mut world = start_team(8, scenario());
    for _ in 0..20 {
        world.ask_all(0, vec!["trigger|#ops|||an old alert".to_owned(); 50]);
        world.request("acknowledge|#ops");
    }
    world.run_for(ESCALATE);
    let mut paged = Vec::new();
    for alert in
        ["trigger|#ops||db1|db1 is down", "trigger|#ops|bob||db2 is down", "heartbeat|#ops|backup|fail|no space"]
    {
        let count = world.results().len();
        world.request(alert);
        world.replace_leader();
        assert_eq!(world.await_results(count + 1, ESCALATE)[count], "anna accepted", "{alert}");
        paged.extend(world.checkers.paging.pages.last().map(|page| page.incident));
        assert_eq!(world.request("acknowledge|#ops"), "ok|acknowledge|1");
    }
    assert_eq!(paged, [paged[0]; 3]);
    assert_eq!(world.request("incidents|#ops"), "ok|incidents|1001");
}

#[test]
fn an_alert_that_flaps_unanswered_reaches_the_whole_team() {
    let mut world = start_team(9, scenario());
    for _ in 0..7 {
        world.request("trigger|#ops||shop|the shop is down");
        world.run_for(SECOND);
        world.request("resolve|#ops|shop");
        world.run_for(SECOND);
    }
    assert_eq!(world.paged_names(), ["anna", "anna", "anna", "bob", "bob", "bob", "carol"]);
}

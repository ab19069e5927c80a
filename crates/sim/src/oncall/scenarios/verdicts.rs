//! Whether a room is said to be able to page, before any alert has needed it.

use chat::pager::ContactMethod::{Ntfy, Pushover};
use chat::pager::ServiceFailure::{Certificate, InvalidToken, NoAnswer, Refused};
use plainsong_replica::replica::events::Event;

use super::outages::start_with_all_phones;
use super::phones::start_with_phones;
use super::*;
use crate::oncall::SERVICES;
use crate::oncall::services::ServiceState::{Fails, Hangs, Works};

impl World {
    /// Returns the word for `#ops` that its members get.
    fn verdict(&mut self) -> String {
        self.run_for(1_500 * MS);
        self.request("contact|#ops|verdict").replace("ok|contact|verdict|#ops|", "")
    }
}

#[test]
#[ignore = "slow"]
fn the_verdict_follows_each_kind_of_outage_and_its_repair() {
    for method in SERVICES {
        let mut world = start_with_all_phones(1, method, false);
        world.run_for(SECOND);
        for state in [Hangs, Fails(NoAnswer), Fails(Certificate), Fails(InvalidToken)] {
            world.assert_status(&[]);
            world.check_verdicts_during([state; 2]);
        }
        world.assert_status(&[]);
    }
}

#[test]
#[ignore = "slow"]
fn a_blip_one_replicas_route_and_one_of_two_methods_are_only_warnings() {
    let mut world = start_with_all_phones(2, Ntfy, false);
    world.page_phones();
    world.tap(0);
    let observe = |world: &mut World, seconds: u64| {
        let words = Vec::from_iter((0..seconds * 2 / 3).map(|_| world.verdict()));
        assert!(!words.iter().any(|word| word == "problem"));
        words[words.len() - 1].clone()
    };
    world.set_service_everywhere(Ntfy, Fails(NoAnswer));
    assert_eq!(observe(&mut world, 30), "warning");
    let findings = world.paging_findings(world.current_leader(), Some("#ops"));
    assert_eq!(Vec::from_iter(findings.iter().map(|finding| finding.is_failed_probe)), [true]);
    world.set_service_everywhere(Ntfy, Works);
    assert_eq!(observe(&mut world, 30), "ready");
    world.set_service(world.current_leader(), Ntfy, Hangs);
    assert_eq!(observe(&mut world, 120), "warning");
    world.request(&format!("contact|pushover|{}", "u".repeat(30)));
    world.set_service_everywhere(Ntfy, Fails(Refused));
    assert_eq!(observe(&mut world, 120), "warning");
    world.request("override|#ops|bob||1h");
    world.await_notice("Warning: #ops: taps cannot be read", SECOND);
}

#[test]
#[ignore = "slow"]
fn the_watchdog_falls_silent_when_every_channel_has_failed_for_five_minutes_whoever_leads() {
    for has_command in [false, true] {
        let mut world = start_with_phones(3, &SERVICES, has_command);
        for method in SERVICES {
            world.set_service_everywhere(method, Fails(NoAnswer));
        }
        for _ in 0..4 {
            world.run_for(65 * SECOND);
            world.replace_leader();
        }
        assert!(world.observe_watchdog());
        world.run_for(70 * SECOND);
        assert_eq!(world.observe_watchdog(), has_command);
        world.set_service_everywhere(Pushover, Works);
        world.run_for(15 * SECOND);
        assert!(world.observe_watchdog());
    }
}

#[test]
fn a_room_needs_to_exist_and_to_have_an_available_person_with_a_phone() {
    let mut world = start_with_phones(4, &[], false);
    assert_eq!(world.notices_with("Warning: #ops cannot page: no phone is set up for anna, bob, carol;").len(), 1);
    assert_eq!(world.verdict(), "problem");
    let public = world.hosts[0].replica.as_ref().expect("it runs").replica.health(world.instant());
    assert_eq!(Vec::from_iter(public.paging_problems()), ["2 rooms cannot page"]);
    world.request("contact|ntfy");
    assert_eq!(world.verdict(), "warning");
    world.change("suspend|anna");
    world.run_for(SECOND);
    world.assert_status(&["no phone is set up for bob, carol"]);
    world.change("resume|anna");
    world.log_terminal_in(0, world.follower(), "anna");
    world.request("end|#ops");
    world.assert_status(&["does not exist"]);
}

#[test]
#[ignore = "slow"]
fn an_invalid_pushover_key_is_found_without_a_page() {
    let mut world = start_with_phones(5, &[], false);
    world.request(&format!("contact|pushover|{}", "x".repeat(30)));
    world.run_for(MINUTE);
    world.assert_status(&["the Pushover user key of anna is invalid"]);
    world.request(&format!("contact|pushover|{}", "u".repeat(30)));
    assert_eq!(world.verdict(), "warning");
}

#[test]
fn three_unanswered_rounds_are_a_problem_unless_they_are_held_or_name_a_person() {
    let mut world = start_team(6, scenario());
    world.request("set|#ops|escalate|1s");
    world.request("trigger|#ops|bob||a test");
    world.await_events("paged", 10, MINUTE);
    world.assert_status(&[]);
    world.request("acknowledge|#ops");
    world.trigger();
    world.await_events("paged", 19, MINUTE);
    world.assert_status(&[]);
    world.await_events("paged", 20, MINUTE);
    world.assert_status(&["unanswered for 3 rounds"]);
    world.request("maintenance|#ops|1h");
    world.assert_status(&[]);
}

#[test]
fn a_failed_page_fails_no_check_once_its_service_is_back() {
    // No probe sees the shorter outage.
    for (outage, recovery) in [(0, 46), (10, 12)] {
        let mut world = start_with_all_phones(7, Ntfy, false);
        world.set_service_everywhere(Ntfy, Fails(NoAnswer));
        let id = world.trigger();
        world.await_results(3, MINUTE);
        world.request(&format!("resolve|{id}"));
        world.assert_status(&["the last page"]);
        world.run_for(outage * SECOND);
        world.set_service_everywhere(Ntfy, Works);
        world.run_for(recovery * SECOND);
        world.assert_status(&[]);
    }
}

#[test]
fn every_replica_reports_a_watchdog_that_refuses_its_url() {
    let mut world = start_team(8, scenario());
    for (failure, expected) in [(Some(NoAnswer), &[][..]), (Some(InvalidToken), &["the watchdog refuses"]), (None, &[])]
    {
        world.post_to_current(world.current_leader(), Event::WatchdogAnswered(failure));
        world.assert_status(expected);
    }
}

#[test]
#[ignore = "slow"]
fn probes_go_on_slowly_after_pushover_has_refused_one() {
    let mut world = start_with_all_phones(9, Pushover, false);
    world.set_service_everywhere(Pushover, Fails(Refused));
    world.run_for(2 * MINUTE);
    assert_eq!(world.verdict(), "problem");
    world.set_service_everywhere(Pushover, Works);
    world.run_for(4 * MINUTE);
    world.assert_status(&[]);
}

#[test]
fn a_step_to_a_backup_without_a_phone_is_a_problem_only_while_its_incident_pages() {
    for answer in ["resolve|ID", "acknowledge|ID", "maintenance|#ops|1h"] {
        let mut world = start_with_phones(10, &[Ntfy], false);
        let id = world.page_phones();
        world.request(&format!("escalate|{id}"));
        world.await_results(3, MINUTE);
        world.assert_status(&["the last page"]);
        world.request(&answer.replace("ID", &id.to_string()));
        world.assert_status(&[]);
    }
}

#[test]
fn a_failed_round_does_not_silence_the_watchdog_during_a_hold() {
    let mut world = start_with_phones(11, &[], false);
    world.request("set|#ops|rotation|bob");
    world.trigger();
    world.await_results(1, MINUTE);
    assert!(!world.observe_watchdog());
    world.request("maintenance|#ops|1h");
    assert!(world.observe_watchdog());
}

#[test]
fn somebody_without_a_phone_is_a_warning_from_two_weeks_before_their_override() {
    let mut world = start_with_phones(12, &[Ntfy], false);
    world.request("set|#ops|rotation|anna");
    world.page_phones();
    world.tap(0);
    world.request("override|#ops|bob|1970-01-16T00:00:00Z|8h");
    assert_eq!(world.verdict(), "ready");
    world.request("override|#ops|carol|1970-01-14T00:00:00Z|8h");
    assert_eq!(world.verdict(), "warning");
}

#[test]
fn a_backup_without_a_contact_for_the_command_is_a_problem_only_while_its_incident_pages() {
    for (rotation, stays) in [("anna,bob", false), ("bob", true)] {
        let mut world = start_slow_team(13, scenario());
        world.request(&format!("set|#ops|rotation|{rotation}"));
        world.set_without_contact("bob");
        let id = world.trigger();
        world.await_results(1, MINUTE);
        world.request(&format!("escalate|{id}"));
        world.await_results(2, MINUTE);
        assert_eq!(world.verdict(), "problem");
        world.request(&format!("resolve|{id}"));
        assert_eq!(world.verdict() == "problem", stays, "{rotation}");
    }
}

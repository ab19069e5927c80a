//! Pages through ntfy and Pushover, and their acknowledgements.

use chat::pager::ContactMethod::{self, Ntfy, Pushover};
use chat::pager::ServiceFailure;
use plainsong_replica::replica::paging::channels::{Call, Content};

use super::*;
use crate::oncall::services::ServiceState::{Fails, Hangs, LosesAnswers};
use crate::oncall::services::{CALL_TIMEOUT, PUSHOVER_PAUSE};
use crate::oncall::{CommandState, SERVICES};

/// The time within which a tap must count, even if the leader dies.
const TAP_MAX: Time = 15 * SECOND;
/// The time within which the ringing stops, if the leader stays the same.
const SILENCED_MAX: Time = 2 * SECOND;

/// Starts the team with these phones for anna, and with five minutes between steps.
pub(super) fn start_with_phones(seed: u64, methods: &[ContactMethod], has_command: bool) -> World {
    let on_call = scenario().on_call.map(|on_call| OnCall { has_command, has_phones: true, ..on_call });
    let mut world = start_team(seed, Scenario { on_call, encodes_lines: true, ..scenario() });
    world.request("set|#ops|escalate|5m");
    world.await_notice("anna is now on call", SECOND);
    for method in methods {
        world.request(&if *method == Ntfy {
            "contact|ntfy".to_owned()
        } else {
            format!("contact|pushover|{}", "u".repeat(30))
        });
    }
    world
}

impl World {
    /// Triggers an incident, and runs until its step and its receipt are logged.
    pub(super) fn page_phones(&mut self) -> u64 {
        let id = self.trigger();
        assert_eq!(self.await_results(1, TAP_MAX), ["anna accepted"]);
        self.run_for(100 * MS);
        id
    }

    pub(super) fn is_ringing(&self) -> bool {
        self.services.notifications.iter().any(|one| one.is_ringing(self.now))
    }

    pub(super) fn times_of_calls(&self, is_meant: impl Fn(&Call) -> bool) -> Vec<Time> {
        self.services.calls.iter().filter(|(_, call)| is_meant(call)).map(|(time, _)| *time).collect()
    }
}

#[test]
#[ignore = "slow"]
fn a_tap_acknowledges_whatever_happens_to_the_leader() {
    let faults: [fn(&mut World, usize); 4] = [
        |world, host| world.crash(host),
        |world, host| world.cut(world.now + MINUTE, |from, to| from == host || to == host),
        |world, host| world.move_leader((host + 1) % 3),
        |world, _| (0..3).for_each(|host| world.restart(host, SECOND)),
    ];
    for (seed, fault) in (0..).zip(faults) {
        for (method, delay) in SERVICES.into_iter().flat_map(|method| [(method, 0), (method, 3 * SECOND)]) {
            let mut world = start_with_phones(seed, &[method], false);
            world.page_phones();
            let leader = world.current_leader();
            fault(&mut world, leader);
            world.run_for(delay);
            world.tap(0);
            world.await_events("acknowledged", 1, TAP_MAX);
            assert_eq!(
                [world.names_in_events("acknowledged"), world.paged_names()],
                [["anna"]; 2],
                "{method}, fault {seed}"
            );
        }
    }
}

#[test]
fn a_tap_acknowledges_although_the_leader_cannot_reach_the_service() {
    for method in SERVICES {
        let mut world = start_with_phones(1, &[method], false);
        world.set_service(world.current_leader(), method, Hangs);
        world.page_phones();
        world.tap(0);
        world.await_events("acknowledged", 1, TAP_MAX);
    }
}

#[test]
fn forged_and_repeated_taps_change_nothing() {
    let mut world = start_with_phones(2, &[Ntfy], false);
    let id = world.page_phones();
    let unseen = world.trigger();
    world.forge_taps(0, unseen);
    world.run_for(2 * SECOND);
    assert!(world.checkers.model.contacts.taps.is_empty());

    world.tap(0);
    world.await_events("acknowledged", 1, SECOND);
    world.request(&format!("escalate|{id}"));
    world.tap(0);
    // The next leader reads both copies of the token.
    world.replace_leader();
    world.await_condition(TAP_MAX, |world| world.checkers.model.contacts.taps.len() > 1);
    world.run_for(SECOND);
    assert_eq!(world.names_in_events("acknowledged"), ["anna"]);
}

#[test]
#[ignore = "slow"]
fn a_tap_counts_for_an_hour_and_only_while_its_phone_is_trusted() {
    let changes: [fn(&mut World); 7] = [
        |world| world.set_all_clocks(HOUR_MS - 60_000),
        |world| world.set_all_clocks(HOUR_MS),
        |world| _ = world.request("passwd|pw"),
        |world| _ = world.request("leave|#ops"),
        |world| _ = SERVICES.map(|method| world.request(&format!("contact|remove|{method}"))),
        |world| world.change("suspend|anna"),
        |world| world.change("13|anna|$sim$x"),
    ];
    for (number, change) in changes.into_iter().enumerate() {
        for method in SERVICES {
            let mut world = start_with_phones(3, &[method], false);
            world.page_phones();
            change(&mut world);
            world.run_for(2 * SECOND);
            world.tap(0);
            world.run_for(2 * PUSHOVER_PAUSE);
            assert_eq!(
                world.names_in_events("acknowledged").len(),
                usize::from(number == 0),
                "{method}, change {number}"
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn pushover_stops_ringing_after_any_acknowledgement() {
    let answers: [fn(&mut World, u64); 5] = [
        |world, _| world.tap(0),
        |world, id| _ = world.request(&format!("acknowledge|{id}")),
        |world, id| _ = world.request(&format!("acknowledge|1,{id}|30m")),
        |world, _| _ = world.request("acknowledge|#ops"),
        |world, id| _ = world.request(&format!("resolve|{id}")),
    ];
    for (answer, loses_sender) in answers.into_iter().flat_map(|answer| [(answer, false), (answer, true)]) {
        let mut world = start_with_phones(4, &SERVICES, false);
        let id = world.page_phones();
        if loses_sender {
            world.crash(world.current_leader());
        }
        world.run_for(3 * SECOND);
        assert!(world.is_ringing());
        answer(&mut world, id);
        world.await_condition(SILENCED_MAX, |world| !world.is_ringing());
    }
}

#[test]
fn a_page_whose_receipt_never_arrived_is_cancelled_by_the_next_leader() {
    let mut world = start_with_phones(5, &[Pushover], false);
    let leader = world.current_leader();
    world.set_service(leader, Pushover, LosesAnswers);
    let id = world.trigger();
    world.run_for(100 * MS);
    world.request(&format!("acknowledge|{id}"));
    world.crash(leader);
    assert!(world.is_ringing());
    world.await_condition(ELECTION_LATENESS_MAX + SILENCED_MAX, |world| !world.is_ringing());
}

#[test]
fn pushover_is_tried_again_after_a_pause_but_never_after_a_refusal() {
    use ServiceFailure::{Broken, InvalidKey, Quota};
    for (at_leader, elsewhere, count, cause) in [
        (Quota, Quota, 1, "quota is exhausted"),
        (Broken, InvalidKey, 2, "key is invalid"),
        (Broken, Broken, 3, "an error"),
    ] {
        let mut world = start_with_phones(6, &[Pushover], false);
        world.set_service_everywhere(Pushover, Fails(elsewhere));
        world.set_service(world.current_leader(), Pushover, Fails(at_leader));
        world.request("trigger|#ops|anna||disk 3 is full");
        world.await_notice(cause, TAP_MAX);
        let times = world.times_of_calls(|call| matches!(call, Call::Send { tag: Some(_), .. }));
        assert!(
            times.len() == count && times.is_sorted_by(|one, next| one + PUSHOVER_PAUSE <= *next),
            "{cause}: {times:?}"
        );
    }
}

#[test]
fn a_refused_poll_is_not_repeated_by_the_next_leader() {
    let mut world = start_with_phones(7, &[Pushover], false);
    world.page_phones();
    world.set_service_everywhere(Pushover, Fails(ServiceFailure::InvalidToken));
    world.run_for(2 * PUSHOVER_PAUSE);
    world.crash(world.current_leader());
    world.run_for(2 * PUSHOVER_PAUSE);
    assert_eq!(world.times_of_calls(|call| matches!(call, Call::Poll { .. })).len(), 1);
}

/// The third page finds both connections to a hanging Pushover in use.
#[test]
fn a_channel_that_hangs_delays_neither_the_others_nor_the_next_page() {
    for hanging in [Some(Ntfy), Some(Pushover), None] {
        let mut world = start_with_phones(8, &SERVICES, true);
        world.request("set|#ops|escalate|5s");
        match hanging {
            Some(method) => world.set_service_everywhere(method, Hangs),
            None => world.set_all_commands(CommandState::Hangs),
        }
        for number in 1..=3 {
            let id = world.trigger();
            world.run_for(50 * MS);
            let reached = world.services.notifications.iter().filter(|one| one.incidents() == [id]).count();
            assert_eq!(reached, 2 - usize::from(hanging.is_some()), "page {number} while {hanging:?} hangs");
            assert_eq!(world.await_results(number, CALL_TIMEOUT / 3)[number - 1], "anna accepted");
            world.request(&format!("resolve|{id}"));
            world.run_for(ESCALATE / 5 + 100 * MS);
        }
    }
}

#[test]
fn a_handoff_reaches_the_phone_once_and_does_not_ring() {
    let mut world = start_with_phones(9, &SERVICES, false);
    world.request("override|#ops|bob||3s");
    world.await_notice("bob cannot be reached", SECOND);
    for _ in 0..2 {
        world.replace_leader();
        world.run_for(4 * SECOND);
    }
    let is_handoff =
        |content: &Content| matches!(content, Content::Notice { text, .. } if text.contains("taking over from bob"));
    // Anna has made the override herself, so she is only told when her shift resumes, by each service.
    let notifications = Vec::from_iter(world.services.notifications.iter().map(|one| is_handoff(&one.content)));
    assert_eq!(notifications, [true, true]);
    assert!(!world.is_ringing());
}

#[test]
#[ignore = "slow"]
fn a_page_that_newer_ones_displace_from_the_state_is_still_polled_and_cancelled() {
    let mut world = start_with_phones(10, &[Pushover], false);
    world.scenario.on_call.as_mut().expect("the world has paging").delivery_time = MS..2 * MS;
    world.request("set|#ops|escalate|1s");
    world.request("trigger|#ops|anna||disk 3 is full");
    world.await_page(chat::limits::RINGING_PAGES_MAX + 10, 10 * MINUTE);
    world.tap(0);
    world.await_events("acknowledged", 1, TAP_MAX);
    world.await_condition(TAP_MAX, |world| !world.is_ringing());
}

#[test]
#[ignore = "slow"]
fn eight_hanging_commands_delay_no_phone_and_the_waiting_command_runs_unless_it_is_needless() {
    for is_acknowledged in [false, true] {
        let mut world = start_with_phones(12, &[Ntfy], true);
        for member in 0..20 {
            world.log_terminal_in(0, world.follower(), &format!("member{member}"));
            world.request("join|#dev");
        }
        world.set_all_commands(CommandState::Hangs);
        world.request("trigger|#dev|||everybody");
        world.await_page(8, SECOND);
        world.set_all_commands(CommandState::Works);
        world.log_terminal_in(0, world.follower(), "anna");
        let id = world.trigger();
        world.await_condition(50 * MS, |world| !world.services.notifications.is_empty());
        assert_eq!(world.await_results(1, 3 * SECOND), ["anna accepted"]);
        if is_acknowledged {
            world.request(&format!("acknowledge|{id}"));
        }
        world.run_for(31 * SECOND);
        let page = world.checkers.paging.pages.iter().find(|page| page.incident == id).expect("it has begun");
        assert_eq!(page.outcome(crate::checkers::Channel::Command).is_none(), is_acknowledged);
    }
}

#[test]
#[ignore = "slow"]
fn a_tap_on_a_large_page_never_reaches_an_incident_in_between() {
    for (method, loses_leader_first) in SERVICES.into_iter().flat_map(|method| [(method, false), (method, true)]) {
        let mut world = start_with_phones(1, &[method], false);
        world.request("maintenance|#ops|1h");
        let ids = Vec::from_iter((0..41).map(|_| world.trigger()));
        world.request(&format!("acknowledge|{}", ids[20]));
        world.request("maintenance|#ops|0");
        world.await_results(40, TAP_MAX);
        world.request(&format!("escalate|{}", ids[20]));
        if loses_leader_first {
            world.replace_leader();
        }
        let page = world.services.notifications.iter().position(|one| one.incidents().len() == 40);
        world.tap(page.expect("one page has them all"));
        world.await_events("acknowledged", 41, TAP_MAX);
        if !loses_leader_first {
            world.replace_leader();
        }
        world.run_for(TAP_MAX);
        assert_eq!(world.request("acknowledge|#ops"), "ok|acknowledge|1", "{method}");
    }
}

#[test]
#[ignore = "slow"]
fn a_tap_just_after_a_flap_has_ended_keeps_the_others_asleep() {
    for (method, is_tapped) in SERVICES.into_iter().flat_map(|method| [(method, false), (method, true)]) {
        let mut world = start_with_phones(1, &[method], false);
        world.request("set|#ops|escalate|20s");
        for flap in 1..=3 {
            world.request("trigger|#ops||db1|down");
            world.await_results(flap, TAP_MAX);
            world.request("resolve|#ops|db1");
            if is_tapped {
                world.tap(world.services.notifications.len() - 1);
            }
            world.run_for(TAP_MAX);
        }
        assert_eq!(world.names_in_events("paged")[2] == "anna", is_tapped, "{method}");
        assert_eq!(world.names_in_events("acknowledged"), [""; 0]);
    }
}

#[test]
fn an_unconfirmed_phone_gets_no_notice_and_is_a_warning() {
    let mut world = start_with_phones(10, &SERVICES, false);
    let has_warning = |world: &mut World| {
        world.run_for(2 * SECOND);
        world.paging_findings(0, None).iter().any(|finding| finding.cause.contains("a phone of anna is unconfirmed"))
    };
    assert!(!has_warning(&mut world));
    world.request("passwd|pw");
    world.request("override|#ops|bob||3s");
    world.run_for(8 * SECOND);
    assert!(has_warning(&mut world));
    let contents = Vec::from_iter(world.services.notifications.iter().map(|one| &one.content));
    assert_eq!(contents, [&Content::Withheld; 2]);
    for method in SERVICES {
        world.request(&format!("contact|confirm|{method}"));
    }
    assert!(!has_warning(&mut world));
}

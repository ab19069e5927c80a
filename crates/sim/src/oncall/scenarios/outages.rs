//! Pages and taps while ntfy or Pushover fails for a while.
//!
//! Holds: After an outage of ntfy or Pushover of up to 30 seconds, a phone rings within 15 seconds.

use chat::pager::ContactMethod::{self, Ntfy, Pushover};
use chat::pager::ServiceFailure::{Broken, InvalidToken, NoAnswer, Quota, RateLimit, Terms};
use plainsong_replica::replica::paging::channels::{Call, Content};

use super::phones::start_with_phones;
use super::*;
use crate::oncall::services::ServiceState::{Buffers, Fails, Hangs, Unreachable, Works};
use crate::oncall::{CommandState, SERVICES};

const RECOVERY_MAX: Time = 15 * SECOND;

/// Starts the team with a phone for each member.
pub(super) fn start_with_all_phones(seed: u64, method: ContactMethod, has_command: bool) -> World {
    let mut world = start_with_phones(seed, &[], has_command);
    for name in TEAM.iter().rev() {
        world.log_terminal_in(0, world.follower(), name);
        world.request(&if method == Ntfy {
            "contact|ntfy".to_owned()
        } else {
            format!("contact|pushover|{name:u<30}")
        });
    }
    world
}

impl World {
    /// Returns whose phones have got a page.
    fn rung_names(&self) -> Vec<&str> {
        let contents = self.services.notifications.iter().map(|one| &one.content);
        contents
            .filter_map(
                |content| if let Content::Page { page, .. } = content { Some(page.account.as_str()) } else { None },
            )
            .collect()
    }

    #[track_caller]
    fn await_rings(&mut self, count: usize, limit: Time) -> Vec<&str> {
        self.await_condition(limit, |world| world.rung_names().len() >= count);
        self.rung_names()
    }

    /// Triggers an incident during an outage of ntfy, which lasts until all three pages have failed.
    fn trigger_in_outage(&mut self) -> u64 {
        self.set_service_everywhere(Ntfy, Fails(NoAnswer));
        let id = self.trigger();
        self.run_for(5 * SECOND);
        self.set_service_everywhere(Ntfy, Works);
        id
    }
}

#[test]
#[ignore = "slow"]
fn a_phone_rings_soon_after_an_outage_whatever_its_kind_and_length() {
    let faults =
        SERVICES.into_iter().flat_map(|method| [Fails(NoAnswer), Fails(Broken), Hangs].map(|state| (method, state)));
    for (method, state) in faults.chain([(Ntfy, Fails(RateLimit))]) {
        for seconds in [1, 9, 19, 30, 150] {
            let mut world = start_with_all_phones(seconds, method, false);
            world.set_service_everywhere(method, state);
            world.trigger();
            world.run_for(seconds * SECOND);
            world.set_service_everywhere(method, Works);
            world.run_for(if seconds <= 30 { RECOVERY_MAX } else { 2 * RECOVERY_MAX });
            assert!(!world.rung_names().is_empty(), "{method} {state:?} for {seconds} s");
            assert!(world.results().len() <= TEAM.len() + 1, "{:?}", world.results());
        }
    }
}

#[test]
fn a_retry_rings_the_person_on_call_and_the_others_keep_their_turns_also_with_a_new_leader() {
    for replaces_leader in [false, true] {
        let mut world = start_with_all_phones(1, Ntfy, true);
        world.set_all_commands(CommandState::Fails);
        world.request("set|#ops|escalate|20s");
        world.trigger_in_outage();
        if replaces_leader {
            world.replace_leader();
        }
        assert_eq!(
            world.await_results(4, RECOVERY_MAX),
            ["anna failed", "bob failed", "carol failed", "anna accepted"]
        );
        assert_eq!([world.names_in_events("paged"), world.paged_names()], [TEAM; 2], "no step or command is repeated");
        world.assert_status(&[]);
        world.run_for(19 * SECOND);
        assert_eq!(world.rung_names(), ["anna"]);
        assert_eq!(world.await_rings(2, 2 * SECOND), ["anna", "bob"]);
    }
}

#[test]
fn a_later_step_that_fails_is_retried_for_its_own_person() {
    let mut world = start_with_all_phones(2, Ntfy, false);
    let id = world.page_phones();
    world.set_service_everywhere(Ntfy, Fails(NoAnswer));
    world.request(&format!("escalate|{id}"));
    world.run_for(5 * SECOND);
    world.set_service_everywhere(Ntfy, Works);
    assert_eq!(world.await_rings(2, RECOVERY_MAX), ["anna", "bob"]);
}

#[test]
fn a_retry_for_all_rings_everybody_and_has_one_result() {
    let mut world = start_with_all_phones(3, Ntfy, false);
    world.request("set|#ops|rotation|");
    world.trigger_in_outage();
    assert_eq!(world.await_results(2, RECOVERY_MAX), ["@all failed", "@all accepted"]);
    let mut names = world.rung_names();
    names.sort_unstable();
    assert_eq!(names, TEAM);
}

#[test]
fn a_retry_does_not_wait_for_a_command_that_hangs() {
    let mut world = start_with_all_phones(4, Ntfy, true);
    world.set_all_commands(CommandState::Hangs);
    world.trigger_in_outage();
    assert_eq!(world.await_results(1, RECOVERY_MAX), ["anna accepted"]);
    assert_eq!(world.rung_names(), ["anna"]);
}

#[test]
#[ignore = "slow"]
fn a_retry_spares_those_who_need_no_page_any_more() {
    type Change = fn(&mut World);
    let changes: [(Change, &[&str]); 4] = [
        (|world| _ = world.request("acknowledge|#ops"), &[]),
        (|world| _ = world.request("maintenance|#ops|1h"), &[]),
        (|world| world.change("suspend|anna"), &["bob"]),
        (|world| _ = world.request("delete"), &["bob"]),
    ];
    for (change, expected) in changes {
        let mut world = start_with_all_phones(5, Ntfy, false);
        world.trigger_in_outage();
        world.set_service_everywhere(Ntfy, Fails(NoAnswer));
        change(&mut world);
        world.run_for(SECOND);
        world.set_service_everywhere(Ntfy, Works);
        world.run_for(2 * RECOVERY_MAX);
        assert_eq!(world.rung_names(), expected);
    }
}

#[test]
#[ignore = "slow"]
fn a_refusal_by_pushover_is_not_retried_by_any_leader() {
    let mut world = start_with_all_phones(6, Pushover, false);
    world.set_service_everywhere(Pushover, Fails(Quota));
    world.trigger();
    for _ in 0..2 {
        world.run_for(MINUTE);
        world.replace_leader();
    }
    assert_eq!(world.times_of_calls(|call| matches!(call, Call::Send { .. })).len(), TEAM.len());
}

#[test]
#[ignore = "slow"]
fn a_revoked_token_does_not_lock_the_address_out_and_a_new_one_pages_at_once() {
    let mut world = start_with_all_phones(7, Ntfy, false);
    world.request("set|#ops|escalate|20s");
    world.set_service_everywhere(Ntfy, Fails(InvalidToken));
    world.services.calls.clear();
    world.trigger();
    world.run_for(10 * MINUTE);
    assert!(world.services.calls.len() < 20, "{:?}", world.times_of_calls(|_| true));
    world.request("set|#ops|escalate|1h");
    world.set_service_everywhere(Ntfy, Works);
    assert_eq!(world.await_rings(1, 3 * SECOND), ["anna"]);
}

#[test]
fn unaccepted_terms_have_their_own_remedy_and_accepting_them_pages() {
    let mut world = start_with_all_phones(7, Ntfy, false);
    world.set_service_everywhere(Ntfy, Fails(Terms));
    world.trigger();
    world.await_condition(MINUTE, |world| {
        let findings = world.paging_findings(world.current_leader(), Some("#ops"));
        findings.iter().any(|finding| finding.is_problem() && finding.remedy.starts_with("sign in to ntfy's web app"))
    });
    world.set_service_everywhere(Ntfy, Works);
    assert_eq!(world.await_rings(1, 30 * SECOND), ["anna"]);
}

#[test]
fn a_tap_that_the_subscription_misses_wakes_nobody_else() {
    for is_buffered in [true, false] {
        let mut world = start_with_all_phones(8, Ntfy, false);
        world.request("set|#ops|escalate|8s");
        world.page_phones();
        world.run_for(7 * SECOND);
        if is_buffered {
            world.set_service_everywhere(Ntfy, Buffers);
        } else {
            world.set_service(world.current_leader(), Ntfy, Unreachable);
        }
        world.tap(0);
        world.run_for(4 * SECOND);
        assert_eq!([world.names_in_events("acknowledged"), world.paged_names()], [["anna"]; 2]);
    }
}

#[test]
#[ignore = "slow"]
fn a_tap_that_the_subscription_misses_counts_within_a_minute() {
    for state in [Buffers, Unreachable] {
        let mut world = start_with_all_phones(9, Ntfy, false);
        world.page_phones();
        world.run_for(7 * SECOND);
        world.set_service(world.current_leader(), Ntfy, state);
        world.tap(0);
        world.await_events("acknowledged", 1, MINUTE);
    }
}

#[test]
fn a_poll_that_hangs_delays_a_step_by_less_than_two_seconds() {
    let mut world = start_with_all_phones(10, Ntfy, true);
    world.request("set|#ops|escalate|5s");
    world.take_first_step();
    world.set_service_everywhere(Ntfy, Hangs);
    world.await_page(2, ESCALATE + 2 * SECOND);
}

#[test]
fn maintenance_silences_pushover_unless_the_page_names_a_person() {
    for name in ["", "anna"] {
        let mut world = start_with_phones(11, &[Pushover], false);
        world.request(&format!("trigger|#ops|{name}||disk 3 is full"));
        world.await_results(1, SECOND);
        world.request("maintenance|#ops|1h");
        world.run_for(3 * SECOND);
        assert_eq!(world.is_ringing(), !name.is_empty());
    }
}

#[test]
#[ignore = "slow"]
fn an_overdue_job_gets_more_time_after_an_outage_of_the_cluster_but_not_after_a_short_one() {
    for (timeout, outage, hosts, grace) in [(20, 70, 2, 20), (310, 320, 3, 300), (20, 30, 2, 0)] {
        let mut world = start_team(1, scenario());
        world.request(&format!("heartbeat|#ops|backup|{timeout}s"));
        world.run_for(SECOND);
        (0..hosts).for_each(|host| world.crash(host));
        // A survivor that ran would open a draft, which ends the model.
        (hosts..3).for_each(|host| world.pause(host, world.now + outage * SECOND));
        world.run_for(outage * SECOND);
        (0..hosts).for_each(|host| world.start(host));
        world.run_for(grace * SECOND);
        assert!(!world.names_in_events("triggered").contains(&"anna"));
        world.await_condition(5 * SECOND, |world| world.names_in_events("triggered").contains(&"anna"));
    }
}

//! Directed tests of paging alone. All invariants are checked in them too.

use chat::pager::ContactMethod;

use super::plan::{Keying, Monitor};
use super::*;

fn monitor(keying: Keying, fires: Time) -> Monitor {
    Monitor { keying, host: 0, retry_pause: None, roams: false, fires, worsens: None, recovers: None }
}

/// Returns a plan in which two of three replicas are down from the first second to this one, and one alert is sent once.
fn plan(seconds: Time) -> Plan {
    Plan { monitors: vec![monitor(Keying::Dedup, 4 * SECOND)], ..Plan::plain(SECOND..seconds * SECOND) }
}

/// Returns who is paged for the first alert. A page that is sent alone is marked with `!`.
fn paged(plan: Plan) -> Vec<String> {
    let world = follow(1, plan, Trace::off());
    let rings = world.checkers.alone.rings.iter().filter(|ring| ring.alerts.contains(&0));
    let paged = rings.map(|ring| format!("{}{}", ring.account, if ring.is_alone { "!" } else { "" })).collect();
    finish_without_model(world);
    paged
}

#[test]
fn a_tap_on_the_last_hosts_page_spares_the_backup() {
    for phone in SERVICES {
        let retries = Monitor { retry_pause: Some(5 * SECOND), ..monitor(Keying::Group, 4 * SECOND) };
        let plan = Plan { phones: [phone; 3], tap_percent: 100, monitors: vec![retries], ..plan(60) };
        assert_eq!(paged(plan), ["anna!"], "{phone}");
    }
}

#[test]
fn the_leader_goes_on_with_the_step_after_the_last_that_was_taken_alone() {
    assert_eq!(paged(plan(45)), ["anna!", "bob"]);
}

#[test]
#[ignore = "slow"]
fn a_replica_makes_three_rounds_even_if_it_restarts() {
    let paged = paged(Plan { escalate: 3 * SECOND, restart: Some(45 * SECOND..46 * SECOND), ..plan(90) });
    assert_eq!(paged[..10], [["anna!", "bob!", "carol!"].repeat(3), vec!["anna"]].concat());
}

#[test]
#[ignore = "slow"]
fn one_tap_through_ntfy_stops_both_of_the_last_two_hosts() {
    // Its retry reaches the second host.
    let monitors = vec![Monitor { retry_pause: Some(SECOND), roams: true, ..monitor(Keying::Dedup, 4 * SECOND) }];
    let plan = Plan {
        hosts: 5,
        minority: vec![0, 1],
        phones: [ContactMethod::Ntfy; 3],
        tap_percent: 100,
        monitors,
        ..plan(80)
    };
    let paged = paged(plan);
    assert!(matches!(paged.len(), 1 | 2) && paged.iter().all(|name| name == "anna!"), "{paged:?}");
}

#[test]
#[ignore = "slow"]
fn a_cut_of_the_internal_links_and_a_short_restart_cause_no_extra_page() {
    for (loss, seconds) in [(Loss::CutLinks, 50), (Loss::RestartAll, 29)] {
        let monitors = vec![Monitor { retry_pause: Some(2 * SECOND), ..monitor(Keying::Dedup, 4 * SECOND) }];
        assert_eq!(paged(Plan { loss, escalate: 300 * SECOND, monitors, ..plan(seconds) }), ["anna"], "{loss:?}");
    }
}

#[test]
#[ignore = "slow"]
fn an_alert_rings_although_all_disks_are_full_or_hang() {
    for loss in [Loss::FullDisks, Loss::HungDisks] {
        let monitors = vec![monitor(Keying::None, 10 * SECOND)];
        let plan = Plan { loss, fails_all_disks: true, escalate: 300 * SECOND, monitors, ..plan(60) };
        assert_eq!(paged(plan), ["anna!"], "{loss:?}");
    }
}

/// The leader's page is tapped after the majority has gone. In the second world, the entry of that tap then waits for the disks.
#[test]
#[ignore = "slow"]
fn a_tap_from_the_beginning_of_an_outage_counts_before_the_next_step() {
    for loss in [Loss::Kill, Loss::HungDisks] {
        for host in 0..3 {
            let plan = Plan {
                loss,
                minority: vec![host],
                fails_all_disks: true,
                phones: [ContactMethod::Pushover; 3],
                tap_percent: 100,
                monitors: vec![monitor(Keying::Dedup, 500 * MS)],
                ..plan(40)
            };
            assert_eq!(paged(plan), ["anna"], "{loss:?}, host {host}");
        }
    }
}

#[test]
fn a_tap_that_the_log_already_has_is_not_kept() {
    let plan = Plan {
        tap_percent: 100,
        monitors: vec![monitor(Keying::Dedup, SECOND)],
        ..Plan::plain(20 * SECOND..60 * SECOND)
    };
    let world = follow(1, plan, Trace::off());
    assert!(world.checkers.alone.rings[0].tapped.is_some());
    assert_eq!(world.checkers.alone.kept_entries, 0);
}

//! The cluster reports its own margin and disk space.

use plainsong_replica::replica::events::Event;
use plainsong_replica::wire::{FileLine, PeerLine};

use super::*;

#[test]
#[ignore = "slow"]
fn a_lost_replica_pages_once_returns_after_a_persons_resolve_and_resolves_when_it_is_back() {
    for fault in ["killed", "frozen", "cut off"] {
        let mut world = start_slow_team(1, scenario());
        let lost = world.follower();
        let back = world.now + 150 * SECOND;
        match fault {
            "killed" => world.crash(lost),
            "frozen" => world.pause(lost, back),
            _ => world.cut(back, |from, to| from == lost || to == lost),
        }
        for pages in 0..2 {
            if let Some(page) = world.checkers.paging.pages.last() {
                world.request(&format!("resolve|{}", page.incident));
            }
            world.run_for(59 * SECOND);
            assert_eq!(world.names_in_events("triggered").len(), pages, "{fault}");
            world.await_events("paged", pages + 1, 5 * SECOND);
        }
        world.run_until(back);
        if fault == "killed" {
            world.start(lost);
        }
        assert!(world.await_events("resolved", 2, MINUTE) > back);
        assert_eq!((world.paged_names(), world.names_in_events("resolved")), (vec!["anna"; 2], vec!["anna", "@pager"]));
    }
}

#[test]
#[ignore = "slow"]
fn one_of_five_is_a_notice_even_during_restarts_and_two_are_an_incident() {
    let mut world = start_slow_team(2, Scenario { hosts: 5, ..scenario() });
    world.crash(0);
    for host in 1..5 {
        world.crash(host);
        world.run_for(10 * SECOND);
        world.start(host);
        world.run_for(20 * SECOND);
    }
    assert_eq!((world.notices_with("replica 1 is out of service").len(), world.paged_names().len()), (1, 0));
    world.crash(1);
    world.await_page(1, 65 * SECOND);
    world.start(0);
    world.await_events("resolved", 1, MINUTE);
}

#[test]
#[ignore = "slow"]
fn a_healthy_cluster_of_one_or_two_pages_nobody() {
    for hosts in [1, 2] {
        let mut world = start_team(3, Scenario { hosts, ..scenario() });
        world.run_for(70 * SECOND);
        assert!(world.paged_names().is_empty());
    }
}

#[test]
#[ignore = "slow"]
fn a_crash_loop_a_flapping_link_and_a_link_between_followers_are_one_incident_each() {
    for (fault, down, up) in [("crash", 3, 2), ("crash", 15, 8), ("flap", 15, 8), ("followers", 115, 0)] {
        let mut world = start_slow_team(4, scenario());
        let leader = world.current_leader();
        let failing = world.follower();
        for _ in 0..115 / (down + up) {
            let back = world.now + down * SECOND;
            match fault {
                "crash" => world.crash(failing),
                "flap" => world.cut(back, |from, to| from == failing || to == failing),
                _ => world.cut(back, |from, to| from != leader && to != leader),
            }
            world.run_until(back);
            if fault == "crash" {
                world.start(failing);
            }
            world.run_for(up * SECOND);
        }
        assert_eq!(["triggered", "resolved"].map(|event| world.names_in_events(event).len()), [1, 0], "{fault}");
        world.await_events("resolved", 1, 20 * SECOND);
    }
}

#[test]
#[ignore = "slow"]
fn restarts_that_go_well_page_nobody() {
    let mut world = start_slow_team(5, scenario());
    for host in [0, 1, 2].repeat(5) {
        world.crash(host);
        world.run_for(3 * SECOND);
        world.start(host);
        world.run_for(7 * SECOND);
    }
    assert!(world.names_in_events("triggered").is_empty());
}

#[test]
#[ignore = "slow"]
fn a_replica_that_is_catching_up_counts_only_after_twelve_delays() {
    let mut world = start_slow_team(7, scenario());
    let (leader, behind) = (world.current_leader(), world.follower());
    let member = world.hosts[behind].replica.as_ref().expect("it runs").me;
    let line = PeerLine::File(FileLine::Behind(true));
    world.post(leader, world.hosts[leader].life, Event::Lines(member, vec![line]));
    world.run_for(12 * MINUTE);
    assert!(world.names_in_events("triggered").is_empty());
    world.await_events("paged", 1, 65 * SECOND);
}

#[test]
#[ignore = "slow"]
fn low_space_has_its_own_incident_and_both_pass_paging_hours_but_not_maintenance() {
    let mut world = start_slow_team(6, scenario());
    world.request("set|#ops|hours|sat 02:00-03:00[UTC]");
    world.request("maintenance|#ops|80s");
    let low = world.follower();
    let set_low = |world: &mut World, is_low| world.post(low, world.hosts[low].life, Event::LowSpace(is_low));
    set_low(&mut world, true);
    world.await_events("triggered", 1, 65 * SECOND);
    world.run_for(10 * SECOND);
    assert!(world.paged_names().is_empty());
    world.await_events("paged", 1, 15 * SECOND);
    world.request("acknowledge|#ops");
    world.crash((low + 1) % 3);
    world.await_events("paged", 2, 65 * SECOND);
    set_low(&mut world, false);
    world.await_events("resolved", 1, 10 * SECOND);
    assert_eq!(world.names_in_events("triggered").len(), 2);
}

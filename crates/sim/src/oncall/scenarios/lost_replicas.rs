//! The cluster reports its own lost replicas.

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
        world.run_for(20 * SECOND);
        world.start(host);
        world.run_for(10 * SECOND);
    }
    assert_eq!((world.notices_with("replica 1 is out of service").len(), world.paged_names().len()), (1, 0));
    world.crash(1);
    world.await_page(1, 65 * SECOND);
    world.start(0);
    world.await_events("resolved", 1, 10 * SECOND);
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
fn a_replica_that_crashes_after_each_start_is_one_incident() {
    let mut world = start_slow_team(4, scenario());
    let failing = world.follower();
    for _ in 0..25 {
        world.crash(failing);
        world.run_for(2 * SECOND);
        world.start(failing);
        world.run_for(2 * SECOND);
    }
    assert_eq!(["triggered", "resolved"].map(|event| world.names_in_events(event).len()), [1, 0]);
    world.await_events("resolved", 1, 10 * SECOND);
}

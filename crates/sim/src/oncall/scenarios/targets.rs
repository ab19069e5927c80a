//! Targets and callers, across changes of the leader.

use super::*;

/// Starts a team in which anna and bob take turns. Then comes carol, who is on call in `#dev`, and then dave.
fn start_with_targets(seed: u64) -> World {
    let mut world = start_cluster(seed, scenario(), &["anna", "bob", "carol", "dave"]);
    for name in ["anna", "bob", "carol", "anna"] {
        world.log_terminal_in(0, world.follower(), name);
        world.request("join|#dev");
    }
    for request in
        ["set|#dev|rotation|carol", "set|#ops|rotation|anna,bob", "set|#ops|escalate|5s", "set|#ops|then|1|#dev,dave"]
    {
        world.request(request);
    }
    world
}

#[test]
fn the_targets_are_paged_after_the_first_person_whichever_replica_leads() {
    let mut world = start_with_targets(1);
    world.take_first_step();
    world.replace_leader();
    world.await_events("paged", 5, MINUTE);
    assert_eq!(world.names_in_events("paged"), ["anna", "carol", "dave", "bob", "anna"]);
}

#[test]
fn the_backup_follows_an_override_in_a_target_and_its_end() {
    let mut world = start_with_targets(2);
    world.await_notice("carol is the backup now", MINUTE);
    world.request("override|#dev|bob||5s");
    world.await_notice("bob is the backup now", LATENESS_MAX);
    world.replace_leader();
    world.await_condition(MINUTE, |world| world.notices_with("carol is the backup now").len() == 2);
}

#[test]
fn a_target_is_on_call_while_the_rotation_is_absent_and_its_room_is_within_its_hours() {
    let mut world = start_with_targets(5);
    for name in ["bob", "anna"] {
        world.log_terminal_in(0, world.follower(), name);
        world.request("absence||1h");
    }
    world.await_notice("carol is now on call", MINUTE);
    // These hours begin 20 seconds into the world.
    world.request("set|#dev|hours|mon-fri 03:47-17:00[Europe/Berlin]");
    world.await_notice("dave is now on call", LATENESS_MAX);
    world.request("shifts|#ops");
    world.take_first_step();
    assert_eq!(world.paged_names(), ["dave"]);
    world.replace_leader();
    world.await_condition(MINUTE, |world| world.notices_with("taking over from dave").len() == 1);
}

#[test]
fn the_room_and_its_verdict_say_that_a_target_is_skipped() {
    let mut world = start_with_targets(3);
    world.log_terminal_in(0, world.follower(), "carol");
    world.request("leave|#ops");
    let cause = "#dev can be skipped in the on-call order, because it has people on call who are no members of this room (carol)";
    world.await_notice(cause, LATENESS_MAX);
    world.replace_leader();
    world.request("set|#ops|rotation|bob,anna");
    world.await_condition(MINUTE, |world| {
        world
            .paging_findings(0, Some("#ops"))
            .iter()
            .any(|finding| !finding.is_problem() && finding.cause.contains(cause))
    });
    assert_eq!(world.notices_with(cause).len(), 1);
}

#[test]
fn a_caller_hears_once_that_nobody_was_reached_and_once_who_has_answered() {
    let mut world = start_team(4, scenario());
    world.request("set|#ops|callers|anyone");
    world.log_terminal_in(0, world.follower(), "dave");
    let (id, _) = world.take_first_step();
    world.replace_leader();
    world.await_events("paged", 3, MINUTE);
    world.request(&format!("acknowledge|{id}"));
    world.replace_leader();
    world.run_for(ESCALATE);
    let expected = ["nobody was reached yet. You get a message when somebody answers", "anna has acknowledged it"];
    let sent = Vec::from_iter(world.checkers.model.later.sent.values().map(|(_, text)| text.clone()));
    assert_eq!(sent, expected.map(|news| format!("Your page {id} to #ops: {news}.")));
}

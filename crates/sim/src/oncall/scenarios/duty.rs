//! Holds and handoffs, across changes of the leader and of daylight saving time.

use super::*;
use crate::checkers::calendar::parse_time;
use crate::world::true_clock_at;

/// The simulated time at which the clocks show the moment that a test is about.
const MOMENT: Time = 8 * SECOND;

fn start_before(seed: u64, moment: &str) -> World {
    let clock_off = parse_time(moment).cast_signed() - true_clock_at(MOMENT);
    start_team(seed, Scenario { clock_off, ..scenario() })
}

impl World {
    fn page_sizes(&self) -> Vec<usize> {
        self.checkers.paging.pages.iter().map(|page| page.count).collect()
    }
}

#[test]
fn maintenance_outlasts_its_leader_lets_a_named_page_through_and_ends_with_one_bundle() {
    for mode in [Mode::Quorum, Mode::PrimaryBackup] {
        let mut world = start_team(1, Scenario { mode, ..scenario() });
        let (earlier, _) = world.take_first_step();
        world.request("maintenance|#ops|12s");
        let end = world.now + 12 * SECOND;
        let held = [(); 4].map(|()| world.trigger());
        world.request(&format!("escalate|{earlier}"));
        world.request(&format!("acknowledge|{}", held[0]));
        world.request(&format!("resolve|{}", held[1]));
        world.replace_leader();
        world.request("trigger|#ops|carol|named|are you there?");
        world.await_events("paged", 2, SECOND);
        world.request("resolve|#ops|named");
        world.replace_leader();
        assert_on_time(world.await_page(3, MINUTE), end);
        world.run_for(ESCALATE - SECOND);
        assert_eq!((world.paged_names(), world.page_sizes()), (vec!["anna", "carol", "anna"], vec![1, 1, 3]));
        assert_eq!(world.notices_with("Maintenance has ended").len(), 1);
    }
}

#[test]
fn a_long_hold_fails_neither_the_watchdog_nor_status() {
    let mut world = start_team(2, scenario());
    world.request("maintenance|#ops|2h");
    world.trigger();
    world.run_for(65 * SECOND);
    assert!(world.observe_watchdog());
    world.assert_status(&[]);
    assert!(world.paged_names().is_empty());
    world.request("maintenance|#ops|0");
    world.await_page(1, LATENESS_MAX);
}

/// The followers commit the maintenance while the leader's disk hangs. So the leader plans a bundle, and then finds half of it held.
#[test]
fn an_incident_that_a_hold_takes_out_of_its_bundle_is_not_logged_as_paged() {
    for rotation in ["anna", ""] {
        let mut world = start_cluster(5, scenario(), &["anna"]);
        world.request(&format!("set|#ops|rotation|{rotation}"));
        world.request("set|#ops|escalate|5s");
        let (_, logged) = world.take_first_step();
        world.trigger();
        world.request("trigger|#ops|anna||are you there?");
        world.run_until(logged + ESCALATE / 5 - 30 * MS);
        let leader = world.current_leader();
        world.hosts[leader].hung_disk_until = world.now + 150 * MS;
        world.request("maintenance|#ops|1h");
        world.run_for(2 * SECOND);
        assert_eq!((world.page_sizes(), world.results().len()), (vec![1, 1], 2), "the rotation is {rotation:?}");
    }
}

#[test]
fn paging_hours_begin_by_the_local_clock_when_it_changes() {
    for (hours, start) in [
        ("sun 03:00-09:00", "2027-03-28T01:00Z"),
        ("mon-fri 09:00-17:00", "2027-03-29T07:00Z"),
        ("sun 03:00-09:00", "2027-10-31T02:00Z"),
    ] {
        let mut world = start_before(3, start);
        world.request(&format!("set|#ops|hours|{hours}[Europe/Berlin]"));
        world.trigger();
        world.replace_leader();
        world.trigger();
        assert_on_time(world.await_page(1, MINUTE), MOMENT);
        world.run_for(2 * SECOND);
        assert_eq!(world.page_sizes(), [2], "{start}");
    }
}

#[test]
fn a_hold_from_friday_evening_lasts_an_hour_longer_when_the_clocks_go_back() {
    let mut world = start_before(4, "2027-10-29T15:00Z");
    world.request("set|#ops|hours|mon-fri 09:00-17:00[Europe/Berlin]");
    world.run_until(MOMENT - SECOND);
    world.take_first_step();
    world.run_until(MOMENT - MS);
    world.replace_leader();
    world.trigger();
    world.request("oncall|#ops|2027-10-30T12:00[Europe/Berlin]");
    for (hours, sizes) in [(0, &[1][..]), (64, &[1]), (65, &[1, 2])] {
        world.set_all_clocks(world.scenario.clock_off + hours * HOUR_MS);
        world.run_for(ESCALATE);
        assert_eq!(world.page_sizes(), sizes, "after {hours} hours");
    }
}

#[test]
fn a_handoff_keeps_its_local_time_after_a_shift_of_23_or_25_hours() {
    for (start, handoff, next) in [
        ("2027-03-27", "2027-03-28T07:00Z", "2027-03-29 07:00"),
        ("2027-10-30", "2027-10-31T08:00Z", "2027-11-01 08:00"),
    ] {
        let mut world = start_before(6, handoff);
        world.request(&format!("set|#ops|rotation|anna,bob,carol|1d|{start}T09:00[Europe/Berlin]"));
        world.request("shifts|#ops");
        world.replace_leader();
        assert_on_time(world.await_notice("taking over", MINUTE), MOMENT);
        world.replace_leader();
        world.take_first_step();
        let told = format!("bob is now on call until {next} UTC, taking over from anna, and carol is the backup.");
        assert_eq!((world.notices_with("taking over"), world.paged_names()), (vec![told.as_str()], vec!["bob"]));
    }
}

#[test]
fn a_question_is_linked_by_the_handoff_that_ends_its_shift() {
    let mut world = start_before(6, "2027-01-05T09:00Z");
    world.request("set|#ops|rotation|bob,carol|1d|2027-01-04T09:00[UTC]");
    let sent = world.request("send|#ops|@oncall is the disk full?");
    world.replace_leader();
    world.await_notice("taking over from bob", MINUTE);
    let id = sent.split('|').nth(3).expect("an id");
    assert_eq!(world.notices_with("questions"), [format!("Unanswered questions: /#ops/{id}.")]);
}

#[test]
fn a_person_on_call_gets_the_link_to_a_question_in_another_room_once() {
    let mut world = start_before(6, "2027-01-05T09:00Z");
    world.request("set|#ops|rotation|bob");
    world.request("join|#help");
    let sent = world.request("send|#help|@oncall-ops is the disk full?");
    world.replace_leader();
    world.run_for(5 * SECOND);
    let id = sent.split('|').nth(3).expect("an id");
    let model = &world.checkers.model;
    let told = Vec::from_iter(model.later.sent.values().map(|(to, text)| format!("{}: {text}", model.name_of(*to))));
    assert_eq!(told, [format!("bob: anna mentioned you as @oncall-ops in #help: /#help/{id}")]);
}

/// A leader that is cut off proposes the handoff too, and forwards it to its successor later.
#[test]
#[ignore = "slow"]
fn a_handoff_is_told_once_whenever_its_leader_dies_or_is_cut_off() {
    let start = || {
        let mut world = start_before(7, "2027-01-05T09:00Z");
        world.request("set|#ops|rotation|anna,bob,carol|1d|2027-01-04T09:00[UTC]");
        world
    };
    let told = start().await_notice("taking over", MINUTE);
    let mut was_logged_twice = false;
    for (lead, is_killed) in [0, 1, 2, 3, 5, 100].into_iter().flat_map(|lead| [(lead, true), (lead, false)]) {
        let mut world = start();
        world.run_until(told - lead * MS);
        let old = world.current_leader();
        if is_killed {
            world.replace_leader();
        } else {
            world.cut(world.now + 1_500 * MS, |from, to| from == old || to == old);
        }
        world.run_for(4 * SECOND);
        assert_eq!(world.notices_with("taking over").len(), 1, "{lead} ms before");
        was_logged_twice |= world.checkers.paging.counts.contains_key("oncall_outdated_handoffs");
    }
    assert!(was_logged_twice);
}

#[test]
fn a_handoff_is_not_undone_by_clocks_that_are_a_little_behind() {
    let mut world = start_before(8, "2027-01-05T09:00Z");
    world.request("set|#ops|rotation|anna,bob,carol|1d|2027-01-04T09:00[UTC]");
    world.await_notice("taking over", MINUTE);
    world.set_all_clocks(world.scenario.clock_off - 5_000);
    world.replace_leader();
    world.run_for(7 * SECOND);
    assert_eq!(world.notices_with("taking over").len(), 1);
}

#[test]
fn an_absence_outlasts_its_leader_and_is_paged_last() {
    let mut world = start_team(9, scenario());
    world.request("absence||1h");
    world.replace_leader();
    world.await_notice("bob is now on call", MINUTE);
    world.trigger();
    world.await_events("paged", 3, MINUTE);
    assert_eq!(world.paged_names(), ["bob", "carol", "anna"]);
    assert_eq!(world.notices_with("carol is the backup.").len(), 1);
}

#[test]
fn planned_maintenance_begins_under_another_leader_and_ends_with_one_page() {
    let mut world = start_before(10, "2027-01-05T09:00Z");
    world.request("maintenance|#ops|2027-01-05T09:00:00.000Z|6s");
    world.replace_leader();
    world.run_until(MOMENT);
    world.trigger();
    world.trigger();
    assert_on_time(world.await_page(1, MINUTE), MOMENT + 6 * SECOND);
    assert_eq!((world.page_sizes(), world.notices_with("Planned maintenance has begun").len()), (vec![2], 1));
}

#[test]
fn everybody_follows_an_absent_persons_override_in_a_room_without_a_rotation() {
    let mut world = start_cluster(1, scenario(), &TEAM);
    for request in ["set|#ops|escalate|5s", "override|#ops|anna||1h", "absence||1h"] {
        world.request(request);
    }
    world.trigger();
    world.await_events("paged", 3, MINUTE);
    assert_eq!(world.names_in_events("paged"), ["anna", "@all", "anna"]);
}

#[test]
fn fridays_person_keeps_a_weekend_in_which_the_clocks_change() {
    let mut world = start_before(11, "2027-03-29T07:00Z");
    world.request("set|#ops|rotation|anna,bob,carol|1d mon-fri|2027-03-25T09:00[Europe/Berlin]");
    world.request("shifts|#ops");
    world.replace_leader();
    assert_on_time(
        world.await_notice("carol is now on call until 2027-03-30 07:00 UTC, taking over from bob", MINUTE),
        MOMENT,
    );
}

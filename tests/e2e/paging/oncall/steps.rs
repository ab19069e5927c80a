//! Whom an incident pages, and when: rounds, named incidents, `@all`, bundling, escalation and expiry.

use std::time::Duration;

use super::team::{MEMBERS, Team, assert_lines, field, start_cluster};
use crate::support::harness::together;

#[test]
#[ignore = "slow"]
fn failed_steps_are_one_escalation_time_apart_after_the_first_round() {
    let mut team = Team::new(&["rotation|anna,bob,carol", "escalate|1s"]);
    let id = team.trigger("||the command fails");
    team.expect_event("triggered|alerts", &id);
    let order = ["anna", "bob", "carol", "anna", "bob"];
    let times = order.map(|name| team.expect_event(&format!("paged|{name}"), &id));
    assert!(times[2..].windows(2).all(|pair| pair[1] - pair[0] >= 1000), "{times:?}");
    team.by("dave").expect(&format!("resolve|{id}"), "ok|resolve|1");
    // Each replica tries each page.
    let attempts = order.map(|name| vec![format!("{name}|#ops|{id}|1|*|the command fails"); 3]).concat();
    assert_lines(&team.pages()[..attempts.len()], &attempts);
}

#[test]
fn a_page_ignores_notification_levels_and_pauses_and_is_not_a_mention() {
    let mut team = Team::new(&["rotation|anna,bob", "escalate|1h"]);
    team.by("anna").expect("notify|#ops|nothing", "ok|notify|#ops|nothing");
    team.by("bob").expect("profile|pause|1h", "ok|profile|pause");
    let text = "$(id) `id` | -rf; ask @carol";
    let id = team.trigger(&format!("||{text}"));
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|anna", &id);
    let pages = team.pages();
    assert_lines(&pages, &[format!("anna|#ops|{id}|1|*|{text}")]);
    let link = field(&pages[0], 4);
    assert!(link.starts_with("http://127.0.0.1:") && link.ends_with(&format!("/#ops/{id}")), "{link}");

    team.by("bob").expect(&format!("read|#ops|{id}"), "ok|read|#ops|*");
    team.by("anna").expect(&format!("escalate|{id}"), "ok|escalate|1");
    team.expect_event("escalated|anna", &id);
    team.expect_event("paged|bob", &id);
    assert_lines(&team.by("anna").request("notify"), &["notify|#ops|nothing|0|*", "ok|notify|1"]);
    assert_lines(&team.by("carol").request("notify"), &[&format!("notify|#ops|mentioned|1|{id}"), "ok|notify|1"]);
}

#[test]
fn each_step_takes_the_first_account_of_the_current_order_that_the_round_has_not_paged() {
    let mut team = Team::new(&["rotation|anna,bob,carol", "escalate|1h"]);
    let id = team.trigger("||disk 3 is full");
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|anna", &id);
    team.set("rotation|anna,dave,carol,bob");
    team.expect_event("oncall|anna", "");
    team.by("dave").expect("leave|#ops", "ok|leave|#ops");
    for name in ["carol", "bob"] {
        team.by("anna").expect(&format!("37|{id}"), "ok|escalate|1");
        team.expect_event("escalated|anna", &id);
        team.expect_event(&format!("paged|{name}"), &id);
    }
}

#[test]
fn a_named_incident_pages_only_that_member() {
    let mut team = Team::new(&["rotation|anna,bob", "escalate|1s"]);
    let id = team.trigger("alerts||a test page");
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|alerts", &id);
    team.expect_event("paged|alerts", &id);
    team.by("alerts").expect(&format!("resolve|{id}"), "ok|resolve|1");
    assert!(team.pages().iter().all(|page| page.starts_with("alerts|")), "{:?}", team.pages());
}

#[test]
#[ignore = "slow"]
fn without_an_order_a_step_pages_the_first_hundred_members_and_is_logged_once() {
    let _turn = together();
    let cluster = start_cluster(1);
    let mut team = Team::on(&cluster, &["escalate|1h"]);
    let mut others = team.log_in(&cluster, 1, "dave");
    others.request_all((0..100).flat_map(|n| [format!("create|extra{n:03}"), "join|#ops".to_owned()]));
    let id = team.trigger("||disk 3 is full");
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|@all", &id);
    team.assert_no_event();
    let mut paged: Vec<String> = team.pages().iter().map(|page| field(page, 0).to_owned()).collect();
    paged.sort();
    let mut expected: Vec<String> = (0..95).map(|n| format!("extra{n:03}")).chain(MEMBERS.map(str::to_owned)).collect();
    expected.sort();
    assert_eq!(paged, expected);
    let listed = team.by("bob").request("incidents|#ops");
    assert_lines(&listed, &[&format!("incident|{id}|#ops|triggered|@all|disk 3 is full"), "ok|incidents|1"]);
}

#[test]
#[ignore = "slow"]
fn steps_that_fall_due_during_the_pause_go_out_as_one_page() {
    let mut team = Team::new(&["rotation|anna", "escalate|1h"]);
    let first = team.trigger("||first");
    team.expect_event("triggered|alerts", &first);
    team.expect_event("paged|anna", &first);
    team.by("anna").expect(&format!("resolve|{first}"), "ok|resolve|1");
    let [acknowledged, resolved, oldest, newest] = ["a", "b", "c", "d"].map(|text| team.trigger(&format!("||{text}")));
    team.by("anna").expect(&format!("acknowledge|{acknowledged}"), "ok|acknowledge|1");
    team.by("anna").expect(&format!("resolve|{resolved}"), "ok|resolve|1");
    assert!(!team.take_pushed().iter().any(|line| line.contains("|paged|")));

    // The pause is anna's alone.
    let other = team.trigger("bob||e");
    team.expect_event("triggered|alerts", &other);
    team.expect_event("paged|bob", &other);
    team.by("bob").expect(&format!("resolve|{other}"), "ok|resolve|1");
    team.expect_event("resolved|bob", &other);
    assert_lines(
        &team.by("anna").request("incidents|#ops"),
        &[
            &format!("incident|{acknowledged}|#ops|acknowledged|anna|a"),
            &format!("incident|{oldest}|#ops|triggered||c"),
            &format!("incident|{newest}|#ops|triggered||d"),
            "ok|incidents|3",
        ],
    );

    // This shortens the pause from twelve minutes to two seconds.
    team.set("escalate|10s");
    team.expect_event("oncall|anna", "");
    team.expect_event("paged|anna", &oldest);
    team.expect_event("paged|anna", &newest);
    team.by("anna").expect("acknowledge|#ops", "ok|acknowledge|2");
    let pages = team.pages();
    assert_lines(&pages[2..3], &[format!("anna|#ops|{oldest}|2|*|c")]);
}

#[test]
fn a_room_pages_an_account_at_most_once_in_a_fifth_of_the_escalation_time() {
    let mut team = Team::new(&["rotation|anna", "escalate|5s"]);
    let mut times = Vec::new();
    for text in ["first", "second"] {
        let id = team.trigger(&format!("||{text}"));
        let triggered = team.expect_event("triggered|alerts", &id);
        times.push((triggered, team.expect_event("paged|anna", &id)));
        team.by("anna").expect(&format!("resolve|{id}"), "ok|resolve|1");
        team.expect_event_after_pages("resolved|anna", &id);
    }
    // The first page went out after its trigger, and the second before its `paged` event.
    assert!(times[1].1 - times[0].0 >= 1000, "{times:?}");
}

#[test]
fn another_room_has_its_own_pause_and_logs_steps_without_the_command() {
    let mut team = Team::new(&["rotation|anna", "escalate|1h"]);
    let id = team.trigger("||disk 3 is full");
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|anna", &id);
    team.by("anna").expect("join|#dev", "ok|join|#dev|1");
    let reply = team.by("anna").expect("trigger|#dev|anna||the build is red", "ok|trigger|*|new|*");
    let other = field(&reply, 2);
    let events = [team.next_event(), team.next_event()];
    assert_lines(&events, &["triggered", "paged"].map(|what| format!("event|#dev|*|{what}|anna|{other}")));
    assert_eq!(team.pages().len(), 1);

    let in_ops = format!("incident|{id}|#ops|triggered|anna|disk 3 is full");
    let in_dev = format!("incident|{other}|#dev|triggered|anna|the build is red");
    assert_lines(&team.by("anna").request("39"), &[&in_ops, &in_dev, "ok|incidents|2"]);
    assert_lines(&team.by("anna").request("incidents|#dev"), &[&in_dev, "ok|incidents|1"]);
    assert_lines(&team.by("bob").request("incidents"), &[&in_ops, "ok|incidents|1"]);
    team.by("anna").expect("end|#dev", "ok|end|#dev");
    assert_lines(&team.by("anna").request("incidents"), &[&in_ops, "ok|incidents|1"]);
}

#[test]
fn escalating_ends_the_acknowledgement_and_continues_the_round() {
    let mut team = Team::new(&["rotation|anna,bob,carol", "escalate|1h", "ack_timeout|0"]);
    let id = team.trigger("||disk 3 is full");
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|anna", &id);
    team.by("anna").expect(&format!("acknowledge|{id}"), "ok|acknowledge|1");
    team.expect_event("acknowledged|anna", &id);
    team.by("anna").expect(&format!("escalate|{id}"), "ok|escalate|1");
    team.expect_event("escalated|anna", &id);
    team.expect_event("paged|bob", &id);
    let listed = team.by("anna").request("incidents|#ops");
    assert_lines(&listed, &[&format!("incident|{id}|#ops|triggered|bob|disk 3 is full"), "ok|incidents|1"]);
}

#[test]
#[ignore = "slow"]
fn an_acknowledgement_stops_the_steps_until_it_expires_and_a_new_round_begins() {
    let mut team = Team::new(&["rotation|anna,bob,carol", "escalate|1h", "ack_timeout|1s"]);
    let id = team.trigger("||disk 3 is full");
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|anna", &id);
    team.by("bob").expect(&format!("acknowledge|{id}|1d"), "ok|acknowledge|1");
    team.expect_event("acknowledged|bob", &id);
    team.set("escalate|1s");
    team.expect_event("oncall|anna", "");

    // The newer acknowledgement replaces the one for a day. The first lasts longer than a step, and the second for `ack_timeout`.
    for (duration, least) in [("|2s", 2000), ("", 1000)] {
        team.by("carol").expect(&format!("36|{id}{duration}"), "ok|acknowledge|1");
        let acknowledged = team.expect_event_after_pages("acknowledged|carol", &id);
        let expired = team.expect_event("expired|carol", &id);
        assert!(expired - acknowledged >= least, "it lasted {} ms", expired - acknowledged);
        team.expect_event("paged|anna", &id);
    }
    team.by("anna").expect(&format!("resolve|{id}"), "ok|resolve|1");
}

#[test]
#[ignore = "nightly: it takes five minutes"]
fn an_incident_takes_three_hundred_steps_and_more_only_after_an_escalation() {
    let mut team = Team::new(&["rotation|anna", "escalate|1s"]);
    let id = team.trigger("||nobody answers");
    team.expect_event("triggered|alerts", &id);
    for _ in 0..300 {
        team.expect_event("paged|anna", &id);
    }
    drill::pass(Duration::from_secs(3));
    team.by("bob").expect(&format!("escalate|{id}"), "ok|escalate|1");
    team.expect_event("escalated|bob", &id);
    team.expect_event("paged|anna", &id);
    team.expect_event("paged|anna", &id);
    team.by("bob").expect(&format!("resolve|{id}"), "ok|resolve|1");
}

//! What requests do to incidents: deduplication, counts, removal, listing, history and idempotency keys.

use super::team::{Team, assert_lines, field, shared_cluster};

/// With these settings, anna is paged for the first incident, and nobody after that.
const ONE_PAGE: [&str; 2] = ["rotation|anna", "escalate|1d"];

/// Opens the first incident of a room with [`ONE_PAGE`], and waits for its page.
fn trigger_and_await_page(team: &mut Team, fields: &str) -> String {
    let id = team.trigger(fields);
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|anna", &id);
    team.await_pushed(&format!("event|#ops|*|page_result|*|{id}|accepted|"));
    id
}

#[test]
fn members_see_an_incident_from_its_trigger_to_its_end() {
    let mut team = Team::new(&ONE_PAGE);
    let mut bob = team.log_in(shared_cluster(), 2, "bob");
    let reply = team.by("alerts").expect("35|#ops||db1/disk|disk 3 is full", "ok|trigger|*|new|*");
    let (id, time) = (field(&reply, 2), field(&reply, 4));
    assert_eq!(bob.next_pushed(), format!("event|#ops|{time}|triggered|alerts|{id}"));
    assert_eq!(bob.next_pushed(), format!("msg|{id}|alerts|#ops|{time}|disk 3 is full"));
    assert_lines(&[bob.next_pushed()], &[format!("event|#ops|*|paged|anna|{id}")]);
    assert_lines(&[bob.next_pushed()], &[format!("event|#ops|*|page_result|anna|{id}|accepted|")]);
    bob.expect(&format!("acknowledge|{id}"), "ok|acknowledge|1");
    let listed = bob.request("incidents|#ops");
    assert_lines(&listed, &[&format!("incident|{id}|#ops|acknowledged|bob|disk 3 is full"), "ok|incidents|1"]);
    team.by("alerts").expect("38|#ops|db1/disk", "ok|resolve|1");
    assert_lines(&[bob.next_pushed()], &[format!("event|#ops|*|resolved|alerts|{id}")]);
    assert_lines(&bob.request("incidents|#ops"), &["ok|incidents|0"]);

    team.take_pushed();
    for request in ["acknowledge", "escalate", "resolve"] {
        bob.expect(&format!("{request}|{id}"), &format!("ok|{request}|0"));
    }
    team.assert_no_event();
    assert_eq!(team.messages(), ["alerts|disk 3 is full"]);
}

#[test]
fn words_reactions_and_receipts_neither_open_nor_change_an_incident() {
    let mut team = Team::new(&ONE_PAGE);
    let id = trigger_and_await_page(&mut team, "||disk 3 is full");
    for request in [
        "send|#ops|@oncall help".to_owned(),
        format!("react|{id}|mine"),
        format!("ack|{id}"),
        format!("reply|{id}|ack"),
    ] {
        team.by("anna").expect(&request, "ok|*");
    }
    team.assert_no_event();
    let listed = team.by("anna").request("incidents");
    assert_lines(&listed, &[&format!("incident|{id}|#ops|triggered|anna|disk 3 is full"), "ok|incidents|1"]);
}

#[test]
fn a_repeated_trigger_is_stored_only_if_its_text_has_changed() {
    let mut team = Team::new(&ONE_PAGE);
    let id = trigger_and_await_page(&mut team, "|disk|91 %");
    for (text, outcome) in [("91 %", "same"), ("95 %", "changed"), ("95 %", "same"), ("91 %", "changed")] {
        team.by("alerts").expect(&format!("trigger|#ops|bob|disk|{text}"), &format!("ok|trigger|{id}|{outcome}|*"));
    }
    let replied = format!("event|#ops|*|replied|alerts|*|{id}");
    assert_lines(&team.take_pushed(), &[&replied, "msg|*|alerts|#ops|*|95 %", &replied, "msg|*|alerts|#ops|*|91 %"]);

    // A change mentions only the account that acknowledged last.
    team.by("bob").expect(&format!("acknowledge|{id}"), "ok|acknowledge|1");
    team.by("carol").expect(&format!("acknowledge|{id}"), "ok|acknowledge|1");
    team.by("alerts").expect("trigger|#ops||disk|99 %", &format!("ok|trigger|{id}|changed|*"));
    assert_lines(&team.by("carol").request("notify"), &["notify|#ops|mentioned|1|*", "ok|notify|1"]);
    assert_lines(&team.by("bob").request("notify"), &["ok|notify|0"]);
    let listed = team.by("bob").request("incidents");
    assert_lines(&listed, &[&format!("incident|{id}|#ops|acknowledged|carol|91 %"), "ok|incidents|1"]);
    assert_eq!(team.messages(), ["alerts|91 %", "alerts|95 %", "alerts|91 %", "alerts|99 %"]);
    assert_eq!(team.pages().len(), 1);

    team.by("alerts").expect("resolve|#ops|disk", "ok|resolve|1");
    assert_ne!(team.trigger("|disk|99 %"), id);
}

#[test]
fn a_deduplication_key_belongs_to_one_sender_in_one_room() {
    let mut team = Team::new(&ONE_PAGE);
    let id = team.trigger("|disk|full");
    team.by("bob").expect("acknowledge|#ops|disk", "ok|acknowledge|0");
    team.by("bob").expect("resolve|#ops|disk", "ok|resolve|0");
    team.by("bob").expect("trigger|#ops||disk|full", "ok|trigger|*|new|*");
    team.by("bob").expect("resolve|#ops|disk", "ok|resolve|1");
    let alerts = team.by("alerts");
    alerts.expect("join|#dev", "ok|join|#dev|1");
    alerts.expect("trigger|#dev||disk|full", "ok|trigger|*|new|*");
    alerts.expect("resolve|#dev|disk", "ok|resolve|1");
    alerts.expect("resolve|#ops|unknown", "ok|resolve|0");
    alerts.expect("acknowledge|#ops|disk", "ok|acknowledge|1");
    alerts.expect("acknowledge|#ops|disk", "ok|acknowledge|1");
    let listed = alerts.request("incidents");
    assert_lines(&listed, &[&format!("incident|{id}|#ops|acknowledged|alerts|full"), "ok|incidents|1"]);
    assert_ne!(team.trigger("||no dedup"), team.trigger("||no dedup"));
}

#[test]
fn acknowledging_a_room_leaves_earlier_acknowledgements_alone() {
    let mut team = Team::new(&ONE_PAGE);
    let ids = ["a", "b", "c"].map(|text| team.trigger(&format!("||{text}")));
    team.by("bob").expect(&format!("acknowledge|{}", ids[1]), "ok|acknowledge|1");
    team.by("carol").expect("acknowledge|#ops", "ok|acknowledge|2");
    team.by("dave").expect("acknowledge|#ops", "ok|acknowledge|0");
    assert_lines(
        &team.by("dave").request("incidents|#ops"),
        &[
            &format!("incident|{}|#ops|acknowledged|carol|a", ids[0]),
            &format!("incident|{}|#ops|acknowledged|bob|b", ids[1]),
            &format!("incident|{}|#ops|acknowledged|carol|c", ids[2]),
            "ok|incidents|3",
        ],
    );
}

#[test]
fn removing_the_message_resolves_the_incident() {
    let mut team = Team::new(&ONE_PAGE);
    for (name, request) in [("anna", "erase"), ("alerts", "unsend")] {
        let id = team.trigger("|disk|full");
        team.by(name).expect(&format!("{request}|{id}"), "ok|*");
        assert_lines(&team.by("bob").request("incidents"), &["ok|incidents|0"]);
        team.by("bob").expect(&format!("acknowledge|{id}"), "err|NO_SUCH_MESSAGE|*");
        team.by("alerts").expect("resolve|#ops|disk", "ok|resolve|0");
    }
}

#[test]
fn lists_and_pages_have_at_most_three_hundred_characters_of_a_text() {
    let mut team = Team::new(&ONE_PAGE);
    let text = "é".repeat(400);
    trigger_and_await_page(&mut team, &format!("||{text}"));
    let listed = team.by("bob").request("incidents");
    for shown in [field(&listed[0], 5), field(&team.pages()[0], 5)] {
        assert!(shown.chars().count() <= 300 && shown.starts_with(&"é".repeat(299)), "{shown}");
    }
    assert_eq!(team.messages(), [format!("alerts|{text}")]);
}

#[test]
#[ignore = "slow"]
fn history_has_the_first_event_of_an_incident_and_the_newest_twenty() {
    let mut team = Team::new(&ONE_PAGE);
    let id = team.trigger("||disk 3 is full");
    let mut live = vec![team.next_event(), team.next_event()];
    for name in ["bob", "carol", "dave"].into_iter().cycle().take(24) {
        team.by(name).expect(&format!("acknowledge|{id}"), "ok|acknowledge|1");
        live.push(team.next_event());
    }
    team.by("anna").expect(&format!("resolve|{id}"), "ok|resolve|1");
    live.push(team.next_event());
    live.drain(1..live.len() - 20);
    for replica in 1..=3 {
        let mut reader = team.log_in(shared_cluster(), replica, "dave");
        assert_lines(
            &reader.request("history|#ops"),
            &[&format!("past|{id}|alerts|#ops|*|disk 3 is full"), "ok|history|1"],
        );
        assert_eq!(Vec::from(reader.pushed), live);
    }
}

#[test]
fn a_change_that_is_repeated_with_its_key_is_done_once() {
    let mut team = Team::new(&ONE_PAGE);
    // This page begins anna's pause, so that no other page follows during the test.
    let id = trigger_and_await_page(&mut team, "||first");
    let requests = [
        "set|#ops|ack_timeout|2h".to_owned(),
        "override|#ops|bob|2055-01-01|1d".to_owned(),
        "trigger|#ops|||second".to_owned(),
        "trigger|#ops||disk|third".to_owned(),
        format!("acknowledge|{id}"),
        format!("escalate|{id}"),
        "acknowledge|#ops".to_owned(),
        format!("resolve|{id}"),
        "heartbeat|#ops|backup|2h".to_owned(),
        "heartbeat|#ops|backup|fail".to_owned(),
        "heartbeat|#ops|backup|0".to_owned(),
    ];
    let mut answers = Vec::new();
    for (key, request) in requests.iter().enumerate() {
        answers.push(team.by("anna").expect(&format!("@k{key}|{request}"), &format!("@k{key}|ok|*")));
        if request.starts_with("override|") {
            team.await_pushed("msg|*|@pager|*");
        }
    }
    team.await_pushed(
        "msg|*|@pager|#ops|*|anna has removed the heartbeat backup, so nobody is paged if that job stops.",
    );
    let mut again = team.log_in(shared_cluster(), 2, "anna");
    for (key, request) in requests.iter().enumerate().rev() {
        again.expect(&format!("@k{key}|{request}"), &answers[key]);
    }
    again.expect("@k2|trigger|#ops|||another text", "@k2|err|KEY_REUSED|*");
    assert_eq!(team.take_pushed(), [""; 0]);
    assert_lines(&again.request("heartbeat|#ops"), &["ok|heartbeat|#ops|0"]);
}

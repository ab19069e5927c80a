//! Heartbeats of scheduled jobs: reports, failures, missed reports and removal.

use super::team::{Team, assert_lines, field, millis};

const SETTINGS: [&str; 2] = ["rotation|anna", "escalate|1d"];

/// Waits for an incident of this sender, and returns its id and its time in milliseconds.
#[track_caller]
fn await_incident(team: &mut Team, sender: &str) -> (String, i64) {
    let event = team.next_event();
    assert_lines(std::slice::from_ref(&event), &[format!("event|#ops|*|triggered|{sender}|*")]);
    (field(&event, 5).to_owned(), millis(field(&event, 2)))
}

#[test]
fn reports_create_a_heartbeat_keep_its_timeout_and_store_no_message() {
    let mut team = Team::new(&SETTINGS);
    assert_lines(&team.by("bob").request("heartbeat|#ops"), &["ok|heartbeat|#ops|0"]);
    let mut last_report = 0;
    for (name, timeout, printed) in [("alerts", "", "25h"), ("bob", "|120m", "120m"), ("carol", "", "120m")] {
        team.by(name).expect(&format!("40|#ops|backup{timeout}"), "ok|heartbeat|#ops|1");
        let listed = team.by("dave").request("heartbeat|#ops");
        assert_lines(&listed, &[&format!("heartbeat|backup|{printed}|*|up"), "ok|heartbeat|#ops|1"]);
        assert!(millis(field(&listed[0], 3)) >= last_report);
        last_report = millis(field(&listed[0], 3));
    }
    team.by("bob").expect(&format!("heartbeat|#ops|{}", "a-_9".repeat(16)), "ok|heartbeat|#ops|2");
    assert_eq!(team.take_pushed(), [""; 0]);
    team.by("dave").expect("heartbeat|#ops|backup|0", "ok|heartbeat|#ops|1");
    team.await_pushed(
        "msg|*|@pager|#ops|*|dave has removed the heartbeat backup, so nobody is paged if that job stops.",
    );
    team.by("dave").expect("heartbeat|#ops|backup|0", "ok|heartbeat|#ops|1");
    assert_eq!(team.take_pushed(), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn a_silent_job_has_one_incident_at_a_time() {
    let mut team = Team::new(&SETTINGS);
    team.by("bob").expect("heartbeat|#ops|backup|1h", "ok|heartbeat|#ops|1");
    team.by("alerts").expect("heartbeat|#ops|backup|1s", "ok|heartbeat|#ops|1");
    let (first, missed) = await_incident(&mut team, "alerts");
    team.expect_event("paged|anna", &first);
    team.by("anna").expect(&format!("acknowledge|{first}"), "ok|acknowledge|1");
    team.expect_event("acknowledged|anna", &first);
    let listed = team.by("bob").request("heartbeat|#ops");
    assert_lines(&listed, &["heartbeat|backup|1s|*|down", "ok|heartbeat|#ops|1"]);
    assert!(missed - millis(field(&listed[0], 3)) >= 1000, "{listed:?}, missed at {missed}");

    // A second heartbeat shows that two more timeouts of the first have passed without a new incident.
    team.by("carol").expect("heartbeat|#ops|timer|2s", "ok|heartbeat|#ops|2");
    let (timer, _) = await_incident(&mut team, "carol");
    team.by("dave").expect("heartbeat|#ops|timer|0", "ok|heartbeat|#ops|1");
    team.expect_event("resolved|dave", &timer);
    team.await_pushed("msg|*|@pager|*");

    team.by("anna").expect(&format!("resolve|{first}"), "ok|resolve|1");
    let resolved = team.expect_event("resolved|anna", &first);
    let (second, missed_again) = await_incident(&mut team, "alerts");
    assert!(missed_again - resolved >= 1000, "after {} ms", missed_again - resolved);
    team.by("bob").expect("heartbeat|#ops|backup|1h", "ok|heartbeat|#ops|1");
    team.expect_event("resolved|bob", &second);
    assert_lines(&team.by("bob").request("heartbeat|#ops"), &["heartbeat|backup|1h|*|up", "ok|heartbeat|#ops|1"]);
    let missed = "alerts|heartbeat backup missed";
    assert_lines(&team.messages(), &[missed, "carol|heartbeat timer missed", "@pager|*", missed]);
}

#[test]
#[ignore = "slow"]
fn a_failure_is_an_incident_that_the_next_report_resolves() {
    let mut team = Team::new(&SETTINGS);
    team.by("alerts").expect("heartbeat|#ops|backup|fail|no space | exit 2", "ok|heartbeat|#ops|1");
    let (id, _) = await_incident(&mut team, "alerts");
    team.expect_event("paged|anna", &id);
    team.by("bob").expect("heartbeat|#ops|backup|fail|no space | exit 2", "ok|heartbeat|#ops|1");
    team.by("alerts").expect("heartbeat|#ops|backup|fail", "ok|heartbeat|#ops|1");
    team.assert_no_event();
    assert_lines(&team.by("bob").request("heartbeat|#ops"), &["heartbeat|backup|25h|*|down", "ok|heartbeat|#ops|1"]);
    team.by("carol").expect("heartbeat|#ops|backup", "ok|heartbeat|#ops|1");
    team.expect_event("resolved|carol", &id);
    assert_eq!(
        team.messages(),
        ["alerts|heartbeat backup failed: no space | exit 2", "alerts|heartbeat backup failed"]
    );

    team.by("alerts").expect("heartbeat|#ops|backup|fail", "ok|heartbeat|#ops|1");
    let (id, _) = await_incident(&mut team, "alerts");
    team.by("anna").expect(&format!("erase|{id}"), "ok|erase|1");
    assert_lines(&team.by("bob").request("heartbeat|#ops"), &["heartbeat|backup|25h|*|up", "ok|heartbeat|#ops|1"]);
}

#[test]
#[ignore = "slow"]
fn the_owner_sends_the_incident_if_the_reporting_account_is_gone() {
    let mut team = Team::new(&SETTINGS);
    team.by("alerts").expect("heartbeat|#ops|backup|1s", "ok|heartbeat|#ops|1");
    let (id, _) = await_incident(&mut team, "alerts");
    team.expect_event("paged|anna", &id);
    team.by("alerts").expect("delete", "ok|delete|alerts");
    team.by("bob").expect(&format!("resolve|{id}"), "ok|resolve|1");
    team.expect_event("resolved|bob", &id);
    await_incident(&mut team, "anna");
}

//! The errors and limits of paging. A refused request changes nothing.

use drill::Cluster;

use super::team::{Team, assert_lines, field, shared_cluster, start_cluster};
use crate::support::harness::{shared, together};
use crate::support::person::Person;

/// Returns everything that a member can read about the paging of `#ops`.
fn read_state(team: &mut Team) -> Vec<String> {
    ["oncall|#ops", "incidents", "heartbeat|#ops", "history|#ops"].map(|read| team.by("anna").request(read)).concat()
}

/// Asserts that each `(account, request, code)` is refused with its code, and that together they change nothing.
#[track_caller]
fn assert_refused(team: &mut Team, cases: &[(&str, String, &str)]) {
    team.take_pushed();
    let before = read_state(team);
    let mut wrong = Vec::new();
    for (name, request, code) in cases {
        let reply = team.by(name).request(request).join("\n");
        if !reply.starts_with(&format!("err|{code}|")) {
            wrong.push(format!("{name}: {request:?} should get {code}, not {reply:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert_eq!(team.take_pushed(), [""; 0]);
    assert_eq!(read_state(team), before);
}

/// Returns a team with a heartbeat and an incident, and the id of that incident. Nobody is paged again during a test.
fn team_with_incident(cluster: &Cluster) -> (Team, String) {
    let mut team = Team::on(cluster, &["rotation|anna", "escalate|1d"]);
    team.by("alerts").expect("heartbeat|#ops|backup", "ok|heartbeat|#ops|1");
    let id = team.trigger("|disk|disk 3 is full");
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|anna", &id);
    (team, id)
}

#[test]
fn malformed_requests_are_refused() {
    let _turn = together();
    let (mut team, id) = team_with_incident(shared_cluster());
    let mut requests = Vec::new();
    for duration in ["5", "m", "0s", "-5m", "+5m", "1.5h", "5x", "5 m", "30m1h", "367d", "53w", "99999999999999999999s"]
    {
        requests.extend([
            format!("set|#ops|escalate|{duration}"),
            format!("set|#ops|ack_timeout|{duration}"),
            format!("set|#ops|rotation|anna,bob|{duration}|2055-01-04T09:00[UTC]"),
            format!("override|#ops|bob||{duration}"),
            format!("acknowledge|{id}|{duration}"),
            format!("heartbeat|#ops|backup|{duration}"),
        ]);
    }
    for start in [
        "",
        "2055-01-04T09:00",
        "2055-01-04T09:00Z",
        "2055-01-04T09:00[Mars/Olympus]",
        "2055-02-30T09:00[UTC]",
        "2055-01-04T25:00[UTC]",
        "2055-01-04T09:00[]",
        "[UTC]",
    ] {
        requests.push(format!("set|#ops|rotation|anna,bob|1w|{start}"));
    }
    for job in ["Backup", "back up", "back.up", "bäckup", "|2h", &"a".repeat(65)] {
        requests.push(format!("heartbeat|#ops|{job}"));
    }
    let long_dedup = "é".repeat(128);
    requests.extend([
        format!("trigger|#ops||{long_dedup}|text"),
        format!("acknowledge|#ops|{long_dedup}"),
        format!("resolve|#ops|{long_dedup}"),
        format!("acknowledge|{id}|0"),
    ]);
    let others = [
        "set|#ops|escalate|0",
        "set|#ops|escalate|",
        "set|#ops|rotation|anna,bob,anna",
        "set|#ops|rotation|anna,bob|1w",
        "set|#ops|rotation|anna,bob||2055-01-04T09:00[UTC]",
        "oncall|#ops|tomorrow",
        "override|#ops",
        "override|#ops|bob|soon|8h",
        "override|#ops|bob|2055-01-02|2055-01-02",
        "override|#ops|bob|2055-01-02|2055-01-01",
        "override|#ops|bob|2020-01-01|2020-01-02",
        "override|#ops|bob|2020-01-01|8h",
        "override|#ops|bob||2020-01-02",
        "override|#ops|bob|2055-01-02",
        "trigger|#ops|text",
        "acknowledge",
        "escalate",
        "escalate|#ops",
        "resolve",
        "resolve|#ops",
        "resolve|#ops|",
        "heartbeat",
    ];
    requests.extend(others.map(str::to_owned));
    let cases: Vec<_> = requests.into_iter().map(|request| ("anna", request, "BAD_REQUEST")).collect();
    assert_refused(&mut team, &cases);
    team.trigger(&format!("|{}|the longest dedup", "d".repeat(255)));
}

#[test]
#[ignore = "slow"]
fn requests_need_membership_and_must_name_members_and_incidents() {
    let _turn = together();
    let (mut team, id) = team_with_incident(shared_cluster());
    team.add_account(shared_cluster(), "erin");
    let sent = team.by("bob").expect("send|#ops|an ordinary message", "ok|sent|#ops|*");
    let mut cases = Vec::new();
    for setting in ["rotation|bob", "rotation|", "escalate|1m", "ack_timeout|0"] {
        cases.push(("bob", format!("set|#ops|{setting}"), "FORBIDDEN"));
        cases.push(("erin", format!("set|#ops|{setting}"), "NOT_A_MEMBER"));
    }
    for request in [
        "oncall|#ops",
        "override|#ops|bob||8h",
        "override|#ops|bob",
        "trigger|#ops|||text",
        "acknowledge|#ops",
        "resolve|#ops|disk",
        "incidents|#ops",
        "heartbeat|#ops",
        "heartbeat|#ops|backup",
        "heartbeat|#ops|backup|fail",
        "heartbeat|#ops|backup|0",
    ] {
        cases.push(("erin", request.to_owned(), "NOT_A_MEMBER"));
        cases.push(("anna", request.replace("#ops", "#dev"), "NO_SUCH_ROOM"));
    }
    for (name, code) in [("erin", "NOT_A_MEMBER"), ("extra", "NO_SUCH_USER")] {
        cases.push(("anna", format!("set|#ops|rotation|bob,{name}"), code));
        cases.push(("anna", format!("override|#ops|{name}||8h"), code));
        cases.push(("anna", format!("trigger|#ops|{name}||text"), code));
    }
    for request in ["acknowledge", "escalate", "resolve"] {
        cases.push(("erin", format!("{request}|{id}"), "NOT_A_MEMBER"));
        cases.push(("bob", format!("{request}|{}", field(&sent, 3)), "NO_SUCH_MESSAGE"));
        cases.push(("bob", format!("{request}|999999999"), "NO_SUCH_MESSAGE"));
    }
    cases.push(("bob", "trigger|#ops|||a bell \u{7}".to_owned(), "BAD_TEXT"));
    assert_refused(&mut team, &cases);
    assert_lines(&team.by("erin").request("incidents"), &["ok|incidents|0"]);
}

#[test]
#[ignore = "slow"]
fn a_room_has_at_most_a_hundred_names_overrides_and_heartbeats() {
    let _turn = together();
    let cluster = start_cluster(1);
    let (mut team, _) = team_with_incident(&cluster);
    let names: Vec<String> = (0..100).map(|n| format!("extra{n}")).collect();
    let mut others = team.log_in(&cluster, 1, "dave");
    others.request_all(names.iter().flat_map(|name| [format!("create|{name}"), "join|#ops".to_owned()]));
    team.set(&format!("rotation|{}", names.join(",")));
    team.by("bob").request_all((1..=100).map(|hours| format!("override|#ops|bob|2055-01-01|{hours}h")));
    team.by("bob").request_all((1..100).map(|n| format!("heartbeat|#ops|job{n}")));
    let cases = [
        format!("set|#ops|rotation|anna,{}", names.join(",")),
        "override|#ops|carol||8h".to_owned(),
        "heartbeat|#ops|one-more".to_owned(),
        "heartbeat|#ops|one-more|fail".to_owned(),
    ];
    assert_refused(&mut team, &cases.map(|request| ("anna", request, "TOO_MANY")));
    let bob = team.by("bob");
    assert_eq!(bob.request("oncall|#ops").len(), 202);
    bob.expect("heartbeat|#ops|job1|2h", "ok|heartbeat|#ops|100");
    bob.expect("override|#ops|bob", "ok|override|#ops");
    bob.expect("override|#ops|carol||8h", "ok|override|#ops");
}

#[test]
#[ignore = "slow"]
fn a_room_has_at_most_a_thousand_unresolved_incidents_and_one_for_the_overflow() {
    let _turn = together();
    let cluster = start_cluster(1);
    let (mut team, id) = team_with_incident(&cluster);
    team.by("alerts").request_all((1..1000).map(|n| format!("trigger|#ops|||alert {n}")));
    team.by("anna").expect("acknowledge|#ops", "ok|acknowledge|1000");
    // So many events can overflow a connection's buffer, and the test needs one that has missed none.
    team.reconnect(&cluster, 1);
    let overflow = team.trigger("||one more");
    team.by("anna").expect("acknowledge|#ops", "ok|acknowledge|1");
    team.by("alerts").expect("heartbeat|#ops|backup|fail", "ok|heartbeat|#ops|1");
    let alerts = team.by("alerts");
    alerts.expect("trigger|#ops||disk|disk 3 is still full", &format!("ok|trigger|{id}|changed|*"));
    alerts.expect("join|#dev", "ok|join|#dev|1");
    alerts.expect("trigger|#dev|||in another room", "ok|trigger|*|new|*");
    let listed = alerts.request("incidents");
    assert_eq!((listed.len(), field(&listed[0], 1)), (1002, id.as_str()));
    let last = format!("incident|{overflow}|#ops|triggered|*");
    assert_lines(&listed[999..], &["incident|*|#ops|acknowledged|anna|alert 999", &last, "ok|incidents|1001"]);
    alerts.request_all([id, overflow].map(|id| format!("resolve|{id}")));
    team.trigger("||one more");
    assert_eq!(team.messages().pop().as_deref(), Some("alerts|one more"));
}

#[test]
fn without_an_oncall_section_paging_works_and_durations_begin_at_a_minute() {
    let cluster = shared();
    Person::at(&cluster, 1).expect("incidents", "err|NOT_LOGGED_IN|*");
    let mut owner = Person::new(&cluster, 1, "unconfigured");
    owner.expect("join|#unconfigured", "ok|join|#unconfigured|1");
    owner.expect("set|#unconfigured|escalate|60s", "ok|set|#unconfigured");
    let reply = owner.insists("trigger|#unconfigured|||disk 3 is full");
    let id = field(&reply, 2);
    assert_lines(&[owner.client().event().expect("it is paged")], &[format!("event|#unconfigured|*|paged|@all|{id}")]);
    for request in [
        "set|#unconfigured|escalate|59s",
        "set|#unconfigured|ack_timeout|59s",
        "set|#unconfigured|rotation|unconfigured|59s|2055-01-04T09:00[UTC]",
        "override|#unconfigured|unconfigured||59s",
        "heartbeat|#unconfigured|backup|59s",
        &format!("acknowledge|{id}|59s"),
    ] {
        owner.expect(request, "err|BAD_REQUEST|*");
    }
    owner.expect(&format!("resolve|{id}"), "ok|resolve|1");
}

//! Sequences of Alertmanager's notifications, with copies and late arrivals, and the incidents that they must leave open.

use drill::Cluster;
use serde_json::{Value, json};

use crate::messaging::web::{basic, web};
use crate::paging::http::{Team, post, triggered};
use crate::support::harness::{says, shared};

/// Returns a notification about a host that went down at this minute. If it is resolved, the host came back four minutes later.
fn notification(status: &str, alertmanager: &str, host: &str, minute: u8) -> Value {
    let time = |minute| format!("2026-12-29T03:{minute:02}:00Z");
    json!({
        "receiver": "oncall",
        "status": status,
        "groupKey": r#"{}:{alertname="HostDown"}"#,
        "externalURL": format!("http://{alertmanager}.example:9093"),
        "alerts": [{
            "status": status,
            "labels": { "alertname": "HostDown", "instance": host },
            "startsAt": time(minute),
            "endsAt": if status == "firing" { "0001-01-01T00:00:00Z".to_owned() } else { time(minute + 4) },
        }],
    })
}

fn firing(alertmanager: &str, minute: u8) -> Value {
    notification("firing", alertmanager, "db1", minute)
}

fn resolved(alertmanager: &str, minute: u8) -> Value {
    notification("resolved", alertmanager, "db1", minute)
}

/// Returns a function that posts each notification to the next replica.
fn sender(cluster: &Cluster, room: &str, login: String) -> impl FnMut(&Value) -> (u16, String) {
    let path = format!("/rooms/{room}/incidents/?alertmanager");
    let mut replicas = (1..=3).cycle();
    move |body| post(web(cluster, replicas.next().expect("it cycles")), &path, &login, body.to_string())
}

fn closed(count: u8) -> (u16, String) {
    (200, format!("ok|resolve|{count}\n"))
}

#[test]
fn an_alert_that_fires_again_after_its_resolve_pages_again() {
    let cluster = shared();
    for (room, again_from) in [("am-again", "am-0"), ("am-late-peer", "am-1")] {
        let mut team = Team::new(&cluster, room);
        let mut send = sender(&cluster, room, team.login());
        let first = send(&firing("am-0", 0));
        assert_eq!(send(&firing(again_from, 0)), first);
        assert_eq!(send(&resolved("am-0", 0)), closed(1));
        let second = triggered(&send(&firing(again_from, 0)), "new");
        assert_ne!(second, triggered(&first, "new"));
        assert_eq!(team.incidents(), [format!("{second} triggered")]);
    }
}

#[test]
fn a_repeated_resolve_counts_and_ends_the_window_after_a_persons_resolve() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "am-person");
    let mut send = sender(&cluster, "am-person", team.login());
    triggered(&send(&firing("am-0", 0)), "new");
    assert_eq!(send(&resolved("am-0", 0)), closed(1));
    triggered(&send(&firing("am-0", 0)), "new");
    assert_eq!(send(&resolved("am-0", 0)), closed(1));
    let second = send(&firing("am-0", 0));
    team.owner.expect(&format!("@r|resolve|{}", triggered(&second, "new")), "@r|ok|resolve|1");
    assert_eq!(send(&firing("am-0", 0)), second);
    assert_eq!(team.incidents(), [""; 0]);
    assert_eq!(send(&resolved("am-0", 0)), closed(0));
    let third = triggered(&send(&firing("am-0", 0)), "new");
    assert_eq!(team.incidents(), [format!("{third} triggered")]);
}

#[test]
fn a_late_resolve_of_an_earlier_outage_closes_nothing() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "am-stale");
    let mut send = sender(&cluster, "am-stale", team.login());
    triggered(&send(&firing("am-0", 0)), "new");
    assert_eq!(send(&resolved("am-0", 0)), closed(1));
    let second = triggered(&send(&firing("am-0", 5)), "new");
    assert_eq!(send(&resolved("am-1", 0)), closed(0));
    assert_eq!(send(&notification("resolved", "am-1", "db2", 0)), closed(0));
    assert_eq!(team.incidents(), [format!("{second} triggered")]);
    assert_eq!(send(&resolved("am-1", 5)), closed(1));
}

#[test]
fn an_incident_stays_open_while_its_firing_alerts_are_left_out() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "am-truncated");
    let mut send = sender(&cluster, "am-truncated", team.login());
    let truncated = |mut body: Value| {
        body["status"] = json!("firing");
        body["truncatedAlerts"] = json!(2);
        body
    };
    let id = triggered(&send(&truncated(firing("am-0", 0))), "new");
    assert_eq!(triggered(&send(&truncated(resolved("am-0", 0))), "changed"), id);
    assert_eq!(team.incidents(), [format!("{id} triggered")]);
}

#[test]
fn installations_with_their_own_accounts_share_no_incident() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "am-sites");
    let printed = says(&cluster, 0, &["account", "create", "am-us", "--ticket", "--join", "#am-sites"]);
    let ticket = printed.lines().find(|line| line.starts_with("ticket-")).expect("it is printed");
    let mut eu = sender(&cluster, "am-sites", team.login());
    let mut us = sender(&cluster, "am-sites", basic(&format!("am-us:{ticket}")));
    triggered(&eu(&notification("firing", "eu", "eu-db1", 0)), "new");
    let id = triggered(&us(&notification("firing", "us", "us-db7", 1)), "new");
    assert_eq!(eu(&notification("resolved", "eu", "eu-db1", 0)), closed(1));
    assert_eq!(team.incidents(), [format!("{id} triggered")]);
}

#[test]
fn copies_without_a_group_key_make_one_incident() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "am-keyless");
    let mut send = sender(&cluster, "am-keyless", team.login());
    let ids = [firing("am-0", 0), firing("am-1", 0), firing("am-0", 5)].map(|mut body| {
        body["groupKey"].take();
        triggered(&send(&body), "new")
    });
    assert_eq!(ids[0], ids[1]);
    assert_eq!(team.incidents(), [ids[0], ids[2]].map(|id| format!("{id} triggered")));
}

#[test]
fn copies_of_a_long_notification_double_none_of_its_parts() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "am-long");
    let mut send = sender(&cluster, "am-long", team.login());
    for (hosts, result) in [(0..300, "new"), (1..300, "changed")] {
        for alertmanager in ["am-0", "am-0", "am-1"] {
            let alert = |host| notification("firing", alertmanager, &format!("db{host}"), 0)["alerts"][0].take();
            let mut body = firing(alertmanager, 0);
            body["alerts"] = hosts.clone().map(alert).collect();
            triggered(&send(&body), result);
        }
        let text = team.owner.hears().text + &team.owner.hears().text;
        assert!(text.matches("FIRING").count() == hosts.len() && text.ends_with("am-0.example:9093"), "{text}");
        team.assert_no_new_message(&cluster);
    }
}

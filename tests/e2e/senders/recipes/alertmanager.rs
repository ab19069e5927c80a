//! The further cases of Alertmanager's recipe: a silence, an inhibition, an alert that goes nowhere, and a storm.

use std::collections::BTreeSet;
use std::time::SystemTime;

use chat::Millis;
use drill::{recipes, wait_until};
use serde_json::{Value, json};

use super::{Room, start_cluster};
use crate::messaging::web::{get, http, post};
use crate::senders::alerts::Alertmanager;
use crate::support::harness::{PATIENCE, together};

const JSON: &str = "Content-Type: application/json\r\n";
const FAR_FUTURE: &str = "2200-01-01T00:00:00Z";

/// Starts Alertmanager with shorter intervals.
fn start(room: &Room, config: &str) -> Alertmanager {
    let config = config.replace("group_interval: 10s", "group_interval: 1s");
    Alertmanager::start(&room.fill_in(&config.replace("repeat_interval: 5m", "repeat_interval: 5s")))
}

fn now() -> String {
    Millis::from_system_time(SystemTime::now()).to_string()
}

/// Returns an alert that begins now, and the same alert for the time when it has ended.
fn outage(labels: &Value) -> (String, impl Fn() -> String + use<>) {
    let alert = json!({ "labels": labels, "startsAt": now(), "endsAt": FAR_FUTURE }).to_string();
    (alert.clone(), move || alert.replace(FAR_FUTURE, &now()))
}

fn send(alertmanager: &Alertmanager, alerts: &[String]) {
    alertmanager.receive(&format!("[{}]", alerts.join(",")));
}

/// Waits until Alertmanager has dropped every group but `kept`, which it does once it has dealt with their ends.
fn await_groups(alertmanager: &Alertmanager, kept: u64) {
    let has_dropped = || (alertmanager.count("alertmanager_dispatcher_aggregation_groups") == kept).then_some(());
    wait_until("Alertmanager drops its empty groups", PATIENCE, has_dropped).expect("it does every 30 s");
}

#[test]
#[ignore = "needs Alertmanager"]
fn the_next_outage_pages_after_a_silence_has_hidden_the_end_of_the_last() {
    let _turn = together();
    let cluster = start_cluster(&["ops"]);
    let mut room = Room::create(&cluster, "ops");
    let alertmanager = start(&room, recipes::ALERTMANAGER.text());
    let labels = json!({ "alertname": "DiskFull" });
    let (first, ended) = outage(&labels);
    send(&alertmanager, &[first]);
    room.await_page("the first outage");

    let matchers = [json!({ "name": "alertname", "value": "DiskFull", "isRegex": false })];
    let silence =
        json!({ "matchers": matchers, "startsAt": now(), "endsAt": FAR_FUTURE, "createdBy": "ann", "comment": "work" });
    let created = post(alertmanager.address, "/api/v2/silences", JSON, &silence.to_string()).2;
    let created: Value = serde_json::from_str(&created).expect("it is JSON");
    room.resolve_by_hand();
    send(&alertmanager, &[ended()]);
    await_groups(&alertmanager, 0);
    let expiry = format!("DELETE /api/v2/silence/{}", created["silenceID"].as_str().expect("it has an id"));
    assert_eq!(http::send(alertmanager.address, &expiry, "", b"").0, 200);

    let (second, ended) = outage(&labels);
    send(&alertmanager, &[second]);
    room.await_page("the outage after the silence");
    send(&alertmanager, &[ended()]);
    room.await_incidents(0, "its recovery");
}

#[test]
#[ignore = "needs Alertmanager"]
fn a_warning_that_ends_while_it_is_inhibited_leaves_no_incident_and_info_inhibitor_opens_none() {
    let _turn = together();
    let cluster = start_cluster(&["ops"]);
    let mut room = Room::create(&cluster, "ops");
    let rule = "{ source_matchers: [severity = critical], target_matchers: [severity = warning], equal: [alertname] }";
    let config = format!("{}inhibit_rules: [{rule}]", recipes::alertmanager_with_warnings_as_messages());
    let alertmanager = start(&room, &config);
    let (warning, warning_ended) = outage(&json!({ "alertname": "QueueLong", "severity": "warning" }));
    send(&alertmanager, &[outage(&json!({ "alertname": "InfoInhibitor", "severity": "none" })).0, warning]);
    let is_posted = || room.team.owner.hears().text.starts_with("FIRING QueueLong").then_some(());
    wait_until("the warning is posted", PATIENCE, is_posted).expect("it is");

    let (critical, critical_ended) = outage(&json!({ "alertname": "QueueLong", "severity": "critical" }));
    send(&alertmanager, &[critical]);
    room.await_page("the critical alert");
    assert!(get(alertmanager.address, "/api/v2/alerts", "").2.contains("suppressed"));
    send(&alertmanager, &[warning_ended()]);
    await_groups(&alertmanager, 2);
    send(&alertmanager, &[critical_ended()]);
    room.await_incidents(0, "both recoveries");
}

#[test]
#[ignore = "needs Alertmanager"]
fn each_alert_of_a_storm_has_an_incident_with_its_own_title_and_all_resolve() {
    const ALERTS: usize = 200;
    let _turn = together();
    let cluster = start_cluster(&["ops"]);
    let mut room = Room::create(&cluster, "ops");
    let alertmanager = Alertmanager::start(&room.fill_in(recipes::ALERTMANAGER.text()));
    let labels =
        |n| json!({ "alertname": "DiskFull", "instance": format!("db{}", n / 4), "mountpoint": format!("/{}", n % 4) });
    let (alerts, ends): (Vec<_>, Vec<_>) = (0..ALERTS).map(|n| outage(&labels(n))).unzip();
    send(&alertmanager, &alerts);
    let mut titles = BTreeSet::new();
    for ids in room.await_incidents(ALERTS, "the storm").chunks(100) {
        let cards = room.team.owner.reply_to(&format!("incidents|{}|cards", ids.join(",")));
        titles.extend(cards.data.into_iter().filter(|line| line.starts_with("alert|")));
    }
    assert_eq!(titles.len(), ALERTS, "{titles:?}");
    send(&alertmanager, &Vec::from_iter(ends.iter().map(|ended| ended())));
    room.await_incidents(0, "the end of the storm");
}

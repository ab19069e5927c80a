//! What the web port must read from each sender for the pager's three rules. `chat/src/pager/tests/three_rules.rs` has the rules' cases.

use serde_json::{Value, json};

use crate::messaging::web::web;
use crate::paging::http::{Team, post};
use crate::support::harness::shared;

fn event(action: &str, severity: &str) -> Value {
    let payload = json!({ "summary": "disk 3 is full", "source": "db1", "severity": severity });
    json!({ "routing_key": "KEY", "event_action": action, "dedup_key": "disk", "payload": payload })
}

#[test]
#[ignore = "slow"]
fn an_alert_that_gets_worse_or_begins_again_interrupts_and_a_reminder_does_not() {
    let datadog = |state| json!({ "alert_uid": "cycle", "state": state, "title": "Disk", "severity": "P1" });
    let slack = |color| json!({ "attachments": [{ "title": "Disk", "color": color }] });
    let alert = json!({ "id": "4", "title": "Errors", "date_started": "2026-01-02T03:10:00Z" });
    let sentry = |action| json!({ "action": action, "data": { "description_title": "Errors", "metric_alert": alert } });
    let cloudwatch = |(old, day)| {
        let time = format!("2026-01-{day}T08:00:00.000+0000");
        let alarm = json!({ "AlarmName": "queue", "AlarmArn": "queue", "OldStateValue": old, "NewStateValue": "ALARM", "StateChangeTime": time });
        json!({ "Type": "Notification", "Message": alarm.to_string() })
    };
    let own =
        |(state, severity)| json!({ "alert_uid": "db1", "title": "db1 disk", "state": state, "severity": severity });
    let no_data = |(state, minute)| {
        let time = format!("2026-01-04T03:{minute}:00Z");
        let alarm =
            json!({ "AlarmName": "errors", "AlarmArn": "errors", "NewStateValue": state, "StateChangeTime": time });
        json!({ "Type": "Notification", "Message": alarm.to_string() })
    };
    let cases = [
        ("/hooks/json/KEY", ["warning", "info", "urgent"].map(|severity| own(("alerting", severity)))),
        ("/hooks/json/KEY", ["warning", "warning", ""].map(|severity| own(("alerting", severity)))),
        ("/hooks/json/KEY", ["WARNING", "Warning", "CRITICAL"].map(|state| own((state, "")))),
        ("/hooks/json/KEY?severity=/level", ["WARNING", "Warning", "CRITICAL"].map(|state| own((state, "")))),
        ("/hooks/json/KEY", ["No Data", "Re-No Data", "Triggered"].map(|state| own((state, "")))),
        ("/hooks/sns/KEY", [("INSUFFICIENT_DATA", 10), ("INSUFFICIENT_DATA", 11), ("ALARM", 12)].map(no_data)),
        ("/v2/enqueue", ["warning", "warning", "critical"].map(|severity| event("trigger", severity))),
        ("/hooks/json/KEY", ["Warn", "Renotify", "Triggered"].map(datadog)),
        ("/hooks/slack/KEY", ["warning", "#daa038", "danger"].map(slack)),
        ("/hooks/sentry/KEY", ["warning", "warning", "critical"].map(sentry)),
        ("/hooks/sns/KEY", [("OK", 10), ("INSUFFICIENT_DATA", 11), ("OK", 12)].map(cloudwatch)),
    ];
    let cluster = shared();
    for (at, (path, bodies)) in cases.into_iter().enumerate() {
        let mut team = Team::new(&cluster, &format!("worse{at}"));
        let key = team.create_page_key("worse-monitor");
        for (body, expected) in bodies.iter().zip(["triggered", "acknowledged", "triggered"]) {
            for host in 1..=3 {
                post(web(&cluster, host), &path.replace("KEY", &key), "", body.to_string().replace("KEY", &key));
            }
            let incidents = team.incidents();
            assert!(incidents.len() == 1 && incidents[0].ends_with(expected), "{incidents:?} after {body}");
            team.list("acknowledge");
        }
    }
}

#[test]
#[ignore = "slow"]
fn an_alert_without_a_severity_ranks_its_group_above_a_warning() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "unrated");
    let key = team.create_page_key("unrated-monitor");
    let alert = |labels| json!({ "status": "firing", "labels": labels });
    let alerts = [json!({ "alertname": "Slow", "severity": "warning" }), json!({ "alertname": "Down" })].map(alert);
    let body = json!({ "status": "firing", "groupKey": "all", "alerts": alerts });
    post(web(&cluster, 1), &format!("/rooms/unrated/incidents?alertmanager&key={key}"), "", body.to_string());
    let id = team.incidents()[0].split(' ').next().expect("an id").to_owned();
    let card =
        team.owner.client().request_with_retries(&format!("incidents|{id}|cards")).expect("it serves").data.join("\n");
    assert!(card.contains("||0|2|") && card.find("Down") < card.find("Slow"), "{card}");
}

#[test]
#[ignore = "slow"]
fn each_recovery_through_a_failover_proxy_or_from_alertmanager_counts() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "proxied");
    let key = team.create_page_key("proxied-monitor");
    let hook = ["alerting", "ok"].map(|state| json!({ "alert_uid": "disk", "state": state }));
    let events = ["trigger", "resolve"].map(|action| event(action, "error"));
    for (path, [firing, ok], header) in [
        (format!("/hooks/json/{key}"), &hook, "Idempotency-Key: request-"),
        ("/v2/enqueue".to_owned(), &events, "Idempotency-Key: request-"),
        ("/v2/enqueue".to_owned(), &events, "User-Agent: Alertmanager/"),
    ] {
        let requests = [(&firing, 1, 1), (&firing, 2, 1), (&ok, 2, 0), (&firing, 1, 1), (&ok, 3, 0)];
        for (at, (body, host, unresolved)) in requests.into_iter().enumerate() {
            let header = format!("{header}{at}\r\n");
            post(web(&cluster, host), &path, &header, body.to_string().replace("KEY", &key));
            assert_eq!(team.incidents().len(), unresolved, "request {at} to {path}");
        }
    }
}

//! Tests of what a notification says about its group: its status, its fingerprint and its time.

use serde_json::{Value, json};

use super::alerts::{AlertGroup, read};

const START: u64 = 1_798_513_200_000;

fn alert(status: &str) -> Value {
    let labels = json!({ "instance": "db1" });
    json!({ "status": status, "labels": labels, "startsAt": "2026-12-29T03:00:00Z", "endsAt": "2026-12-29T03:04:00Z" })
}

fn with(mut alert: Value, field: &str, value: impl Into<Value>) -> Value {
    alert[field] = value.into();
    alert
}

fn group(alerts: &[Value]) -> AlertGroup {
    read(json!({ "alerts": alerts }).to_string().as_bytes(), 8_000).expect("it is a notification").1
}

#[test]
fn fingerprints_never_change() {
    assert_eq!(group(&[alert("firing")]).fingerprint.to_string(), "6665559765845776743");
    assert_eq!(group(&[alert("resolved")]).fingerprint.to_string(), "5699131887097889398");
}

#[test]
fn only_some_fields_distinguish_notifications() {
    for (field, value, expected) in [
        ("labels", json!({ "instance": "db2" }), [true, true]),
        ("startsAt", json!("2026-12-29T03:01:00Z"), [true, true]),
        ("startsAt", json!("2026-12-29T04:00:00.000+01:00"), [false, false]),
        ("endsAt", json!("2026-12-29T03:05:00Z"), [false, true]),
        ("annotations", json!({ "summary": "worse" }), [true, false]),
        ("values", json!({ "A": 7 }), [true, false]),
        ("generatorURL", json!("http://other.example"), [false, false]),
    ] {
        let differs = |status| {
            group(&[alert(status)]).fingerprint != group(&[with(alert(status), field, value.clone())]).fingerprint
        };
        assert_eq!(["firing", "resolved"].map(differs), expected, "{field}");
    }
    assert_eq!(group(&[alert("firing"), alert("resolved")]), group(&[alert("resolved"), alert("firing")]));
}

#[test]
fn the_time_is_the_newest_start_or_the_last_real_end() {
    let time = |alerts: &[Value]| group(alerts).time.map(|time| time.0);
    let later = || with(alert("resolved"), "startsAt", "2026-12-29T03:05:00Z");
    assert_eq!(time(&[alert("firing"), later()]), Some(START));
    assert_eq!(time(&[alert("resolved")]), Some(START + 240_000));
    assert_eq!(time(&[alert("resolved"), later()]), Some(START + 300_000));
    for end in [json!("0001-01-01T00:00:00Z"), json!("1970-01-01T00:00:00Z"), json!("soon"), json!(7), json!(null)] {
        assert_eq!(time(&[with(alert("resolved"), "endsAt", end)]), None);
    }
}

#[test]
fn a_group_fires_unless_all_its_alerts_are_known_to_be_resolved() {
    for (of_group, of_alert, left_out, start) in [
        ("firing", "resolved", 2, "FIRING"),
        ("resolved", "firing", 0, "FIRING"),
        ("resolved", "resolved", 2, "POSSIBLY FIRING"),
        ("resolved", "resolved", 0, "RESOLVED"),
    ] {
        let body = json!({ "status": of_group, "truncatedAlerts": left_out, "alerts": [alert(of_alert)] });
        let (text, group) = read(body.to_string().as_bytes(), 8_000).expect("it is a notification");
        assert!(text.starts_with(start), "{text}");
        assert_eq!(group.is_firing, start != "RESOLVED", "{body}");
    }
}

#[test]
fn a_title_has_the_name_the_summary_and_what_tells_the_alert_apart() {
    let host = |name: &str, summary: &str| {
        let labels = json!({ "alertname": "HostDown", "instance": name, "job": "node" });
        json!({ "status": "firing", "labels": labels, "annotations": { "summary": summary } })
    };
    for (alerts, title) in [
        (vec![host("db1:9100", "")], "HostDown (db1:9100)"),
        (vec![host("db1:9100", "db1 is down.")], "HostDown: db1 is down"),
        (vec![host("db1", "No answer"), host("db2", "No answer")], "HostDown: No answer (db1)"),
        (vec![host("db1", "HostDown on db1\nsince noon")], "HostDown on db1"),
    ] {
        assert_eq!(group(&alerts).alerts.alerts[0].title, title);
    }
}

#[test]
fn an_alert_that_is_not_grouped_also_names_its_part_of_the_host() {
    let labels = json!({ "alertname": "DiskFull", "instance": "db1", "job": "node", "mountpoint": "/var" });
    for (grouped_by, title) in
        [(&labels, "DiskFull (/var, db1)"), (&json!({ "alertname": "DiskFull" }), "DiskFull (db1)")]
    {
        let body = json!({ "groupLabels": grouped_by, "alerts": [{ "status": "firing", "labels": labels }] });
        let (_, group) = read(body.to_string().as_bytes(), 8_000).expect("it is a notification");
        assert_eq!(group.alerts.alerts[0].title, title);
    }
}

#[test]
fn only_the_labels_make_an_identity() {
    let identity = |alert: Value| group(&[alert]).alerts.alerts[0].identity;
    let changed =
        with(with(alert("firing"), "annotations", json!({ "summary": "95 %" })), "startsAt", "2026-12-30T03:00:00Z");
    assert_eq!(identity(changed), identity(alert("firing")));
    assert_ne!(identity(with(alert("firing"), "labels", json!({ "instance": "db2" }))), identity(alert("firing")));
}

//! How the bodies of each sender are read.

mod lists;
mod orders;

use std::collections::BTreeSet;
use std::fs;

use chat::limits::LINE_BYTES_DEFAULT;
use chat::{Key, Name, Reading};
use serde_json::json;

use super::*;
use crate::text::LINE_SEPARATOR;

const KEY: &str = "0123456789abcdef0123456789abcdef";
const SAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/hooks/samples");

/// A firing and a recovered body. In them, `4711` names the alert, `outage1` its outage, and `HOST` the subscription.
struct Sample {
    /// The sender's name, and perhaps a hyphen and a variant.
    name: String,
    bodies: [String; 2],
}

impl Sample {
    fn all() -> Vec<Self> {
        let files = fs::read_dir(SAMPLES).expect("it exists").map(|entry| entry.expect("a file").file_name());
        files.map(|file| Self::named(file.to_string_lossy().trim_end_matches(".txt"))).collect()
    }

    fn named(name: &str) -> Self {
        let text = fs::read_to_string(format!("{SAMPLES}/{name}.txt")).expect("it exists");
        let bodies = Vec::from_iter(text.lines().map(str::to_owned)).try_into().expect("it has two lines");
        Self { name: name.to_owned(), bodies }
    }

    fn sender(&self) -> &str {
        self.name.split('-').next().expect("a name")
    }

    /// Reads the firing body and the recovered one, after a replacement.
    fn read_with(&self, old: &str, new: &str) -> [Notification; 2] {
        self.bodies.each_ref().map(|body| read(self.sender(), &body.replace(old, new)))
    }

    fn read(&self) -> [Notification; 2] {
        self.read_with("HOST", "1")
    }
}

/// Parses a `target`, which is a sender's name and perhaps a query.
fn hook(target: &str) -> Hook {
    let (sender, query) = target.split_once('?').map_or((target, None), |(sender, query)| (sender, Some(query)));
    Hook::parse(&format!("/hooks/{sender}/{KEY}"), query, &HeaderMap::new()).expect("it is valid").0
}

fn read(target: &str, body: &str) -> Notification {
    let events = hook(target).read(body.as_bytes(), KeyPurpose::Page).expect("a page key refuses nothing");
    let [only] = events.try_into().expect("it has one event");
    only
}

fn room() -> Name {
    Name::from_stored("#ops")
}

/// Returns the fields of the request with which a page key changes an incident: the op, the deduplication key and the text.
fn change(notification: &Notification) -> Option<[String; 3]> {
    let line = notification.change(KeyPurpose::Page, &room(), LINE_BYTES_DEFAULT)?.request;
    match line.replace(LINE_SEPARATOR, "\n").splitn(5, '|').collect::<Vec<_>>()[..] {
        [op, _, "", dedup, text] => Some([op, dedup, text].map(str::to_owned)),
        [op, _, dedup] => Some([op, dedup, ""].map(str::to_owned)),
        _ => panic!("{line}"),
    }
}

fn messages(notification: &Notification, purpose: KeyPurpose) -> String {
    notification.messages(purpose, LINE_BYTES_DEFAULT).join("\n\n").replace(LINE_SEPARATOR, "\n")
}

#[test]
fn every_monitor_has_a_sample() {
    let monitors = SENDERS.iter().filter(|sender| hook(sender.name).purposes().contains(&KeyPurpose::Page));
    let samples = Sample::all();
    assert_eq!(
        BTreeSet::from_iter(monitors.map(|sender| sender.name)),
        BTreeSet::from_iter(samples.iter().map(Sample::sender))
    );
}

#[test]
fn a_recovery_resolves_only_its_own_alert_and_copies_are_equal() {
    let mut dedups = BTreeSet::new();
    for sample in Sample::all() {
        for alert in ["4711", "4712"] {
            let [trigger, resolve] = sample.read_with("4711", alert).map(|one| change(&one).expect("it pages"));
            assert_eq!([&*trigger[0], &resolve[0], &resolve[1]], ["trigger", "resolve", &trigger[1]]);
            // The two samples of `json` have the same ids.
            assert!(dedups.insert(trigger[1].clone()) || sample.sender() == "json", "{}", sample.name);
        }
        assert_eq!(sample.read(), sample.read_with("HOST", "2"), "{}", sample.name);
    }
}

#[test]
fn an_alert_has_a_title_in_plain_words_a_severity_and_links() {
    for (name, expected) in [
        ("sns", "queue-4711//Runbook"),
        ("google", "Disk space (db-4711)/critical/Source"),
        ("azure", "gateway-errors (gateway-4711)/sev2/"),
        ("azure-resource", "The machine has stopped (vm-4711)/critical/"),
        ("azure-service", "Requests fail (Storage 4711)/warning/"),
        ("azure-older", "load (app-4711)/sev1/"),
        ("sentry", "Slow search 4711/critical/Source"),
        ("sentry-issue", "KeyError: 4711/error/Source"),
        ("pingdom", "Login 4711/high/"),
        ("uptimerobot", "Blog 4711//"),
        ("json", "Load on web-4711//Source"),
        ("slack", "Mirror 4711 is DOWN/critical/"),
        ("slack-gatus", "An alert for web/4711 fires after 3 failures:/critical/"),
        ("slack-healthchecks", "“export 4711” is DOWN./critical/Source"),
        ("slack-netdata", "web1 needs attention, ram_4711/warning/netdata.example"),
    ] {
        let [Notification { alert, .. }, _] = Sample::named(name).read();
        let severity = alert.severity.map(|word| word.to_string()).unwrap_or_default();
        let links = Vec::from_iter(alert.links.iter().map(chat::pager::AlertLink::name)).join(" ");
        assert_eq!(format!("{}/{severity}/{links}", alert.title), expected);
    }
}

#[test]
fn a_page_key_posts_no_recovery_and_a_post_key_posts_both_states() {
    let [firing, recovered] = Sample::named("sns").read();
    let text = "queue-4711\nMail is piling up. Runbook: https://wiki.example/mail\n812 messages wait\n\
                QueueName: mail\nregion: EU (Ireland)\naccount: 000000000000";
    assert_eq!(change(&firing).expect("it pages")[2], text);
    assert_eq!(messages(&firing, KeyPurpose::Page) + &messages(&recovered, KeyPurpose::Page), "");
    assert_eq!(messages(&firing, KeyPurpose::Post), format!("FIRING {text}"));
    assert!(messages(&recovered, KeyPurpose::Post).starts_with("RESOLVED queue-4711\n"));
    assert!(firing.change(KeyPurpose::Post, &room(), 1_000).is_none());
}

#[test]
fn only_a_listed_state_resolves() {
    for (name, old, new, reading) in [
        ("sns", r#"\"OK\""#, r#"\"INSUFFICIENT_DATA\""#, Reading::Alert),
        ("google", "closed", "CLOSED", Reading::Recovery),
        ("google", "closed", "", Reading::Alert),
        ("azure", "Resolved", "Suppressed", Reading::Alert),
        ("pingdom", r#""current_state":"UP""#, r#""current_state":"SUCCESS""#, Reading::Recovery),
        ("pingdom", r#""current_state":"UP""#, r#""current_state":"PAUSED""#, Reading::Alert),
        ("uptimerobot", "alertType=2", "alertType=3", Reading::Message),
        ("uptimerobot", "alertType=2", "alertType=9", Reading::Alert),
        ("sentry-issue", "resolved", "assigned", Reading::Ignored),
        ("json", r#""ok""#, r#""not ok""#, Reading::Alert),
        ("json", r#""ok""#, r#""Recovered""#, Reading::Recovery),
    ] {
        assert_eq!(Sample::named(name).read_with(old, new)[1].reading, reading, "{name} {new}");
    }
    let [unusual, _] = Sample::named("sns").read_with(r#"\"ALARM\""#, r#"\"INSUFFICIENT_DATA\""#);
    assert!(change(&unusual).expect("it pages")[2].contains("\nstate: INSUFFICIENT_DATA\n"));
}

#[test]
fn sns_has_confirmations_other_notifications_and_raw_alarms() {
    let link = "https://sns.example/?Action=ConfirmSubscription&Token=1";
    for (kind, reading) in
        [("SubscriptionConfirmation", Reading::Confirmation), ("UnsubscribeConfirmation", Reading::Message)]
    {
        let notice = read("sns", &json!({ "Type": kind, "Message": "secret", "SubscribeURL": link }).to_string());
        let text = messages(&notice, KeyPurpose::Page);
        assert_eq!((notice.reading, change(&notice)), (reading, None));
        assert!(text.ends_with(&format!("\n{link}")) && !text.contains("secret"), "{text}");
    }
    let other = json!({ "Type": "Notification", "MessageId": "7", "Message": "The export failed.\nSee its log." });
    let expected = ["trigger", "sns:7", "The export failed.\nSee its log."].map(str::to_owned);
    assert_eq!(change(&read("sns", &other.to_string())), Some(expected));

    let raw = json!({ "AlarmName": "a", "AlarmArn": "arn", "AlarmContributorId": "c", "NewStateValue": "ALARM", "OKActions": [] });
    let [_, dedup, text] = change(&read("sns", &raw.to_string())).expect("it pages");
    assert!(dedup == "sns:arn/c" && text.ends_with("no recovery will come."), "{dedup} {text}");
}

#[test]
fn uptimerobot_may_send_a_query_a_form_or_json() {
    let sample = Sample::named("uptimerobot");
    for (form, expected) in sample.bodies.iter().zip(sample.read()) {
        assert_eq!(read(&format!("uptimerobot?{form}"), ""), expected);
        assert_eq!(read("uptimerobot", &values::merge_fields(form, "").to_string()), expected);
    }
}

#[test]
fn the_query_says_where_the_fields_of_json_are() {
    let target = "json?id=/check/id&state=status&ok=up,fine&title=/check/name&severity=/level";
    let body = |status| json!({ "check": { "id": 7, "name": "DNS" }, "status": status, "level": "high" }).to_string();
    let firing = read(target, &body("down"));
    assert_eq!(change(&firing), Some(["trigger", "json:7", "DNS"].map(str::to_owned)));
    assert_eq!(firing.alert.severity, chat::pager::Severity::new("high"));
    assert_eq!(["FINE", "ok"].map(|status| read(target, &body(status)).reading), [Reading::Recovery, Reading::Alert]);
    assert_eq!(read("json?severity=low", r#"{"title":"a"}"#).alert.severity, chat::pager::Severity::new("low"));
}

#[test]
fn alerts_without_an_id_share_no_incident_and_resolve_none() {
    let apprise = |title, kind| {
        read("json", &json!({ "version": "1.0", "title": title, "message": "Köln\nBonn", "type": kind }).to_string())
    };
    let [first, second] = ["a", "b"].map(|title| change(&apprise(title, "failure")).expect("it pages"));
    assert_ne!(first[1], second[1]);
    assert_eq!(read("json", "version=1.0&title=a&message=K%C3%B6ln%0ABonn&type=failure"), apprise("a", "failure"));
    assert_eq!(messages(&apprise("a", "failure"), KeyPurpose::Post), "a\nKöln\nBonn");
    for calm in [apprise("a", "success"), read("json", r#"{"title":"a","state":"ok"}"#)] {
        assert!(change(&calm).is_none() && !messages(&calm, KeyPurpose::Page).is_empty());
    }
}

#[test]
fn a_green_message_never_pages_and_matches_only_the_same_check() {
    let slack = |colors: &[&str], title: &str| {
        let attachments = Vec::from_iter(colors.iter().map(|color| json!({ "color": color, "title": title })));
        read("slack", &json!({ "text": "Monitor", "attachments": attachments }).to_string())
    };
    for color in ["good", "#36A64F", "2eb886", "#0f0"] {
        let green = slack(&[color], "deployed");
        assert_eq!((green.reading, &*messages(&green, KeyPurpose::Page)), (Reading::Recovery, "Monitor\ndeployed"));
    }
    for colors in [&[][..], &[""], &["warning"], &["#ffff00"], &["#888"], &["#00c0c0"], &["good", "danger"]] {
        assert_eq!(slack(colors, "x").reading, Reading::Alert, "{colors:?}");
    }
    for (red, green, is_same) in [
        ("[FIRING] db1", "[RESOLVED] db1", true),
        ("db1 is down", "db2 is up", false),
        ("db1 is down", "db1 is up after 5 minutes", false),
        ("scale down is down", "scale up is up", false),
    ] {
        assert_eq!(slack(&["danger"], red).id == slack(&["good"], green).id, is_same, "{red}");
    }
    let gatus = Sample::named("slack-gatus");
    assert_ne!(gatus.read()[0].id, gatus.read_with("the shop", "its certificate")[1].id);
}

#[test]
fn an_unreadable_body_pages_with_a_page_key_and_is_refused_with_a_post_key() {
    let deep = "[".repeat(100_000);
    for sample in Sample::all() {
        let mut dedups = BTreeSet::new();
        for body in [&b""[..], b"<html>", b"{}", b"[1]", b"{\"a\":\"\xff", b"\xff\xfe{", deep.as_bytes()] {
            let hook = hook(sample.sender());
            let [op, dedup, text] =
                change(&hook.read(body, KeyPurpose::Page).expect("it pages")[0]).expect("a trigger");
            assert!(op == "trigger" && text.contains(" could not be read\n") && dedups.insert(dedup), "{text}");
            assert!(hook.read(body, KeyPurpose::Post).is_err_and(|refusal| refusal.code == ErrCode::BadRequest));
        }
    }
}

#[test]
fn no_body_shows_the_key_or_the_link_that_unsubscribes() {
    let [body, _] = Sample::named("sns").bodies;
    let short = format!(r#"{{"key":"{KEY}",{}"#, &body[body.find(r#""Signature""#).expect("it has one")..]);
    for sender in ["sns", "json", "slack", "uptimerobot"] {
        let cut = (0..short.len()).map(|end| &short[..end]).skip(KEY.len() + 9);
        for body in
            cut.chain([&*body, &short, &json!(short).to_string(), "https://a.example/?Action=Unsubscribe&x=HOST"])
        {
            let shown = format!("{:?}", read(sender, body));
            assert!(
                ["HOST", "Action=Unsubscribe", "c2Vj", KEY].iter().all(|secret| !shown.contains(secret)),
                "{shown}"
            );
        }
    }
}

#[test]
fn a_bad_path_is_refused_without_being_quoted() {
    for path in [format!("/hooks/{KEY}"), format!("/hooks/{KEY}/sns"), format!("/hooks/sns/{KEY}/x")] {
        assert!(
            Hook::parse(&path, None, &HeaderMap::new()).is_err_and(|refusal| !refusal.text.contains(KEY)),
            "{path}"
        );
    }
    assert!(Hook::parse(&format!("/hooks/SNS/{KEY}/"), None, &HeaderMap::new()).is_ok());
}

#[test]
fn neither_a_preview_nor_a_visit_is_an_alert() {
    let get = |target, agent: &str| {
        let headers = HeaderMap::from_iter([(hyper::header::USER_AGENT, agent.parse().expect("a header"))]);
        hook(target).check_method(&Method::GET, &headers).map_err(|refusal| refusal.code)
    };
    assert_eq!(get("uptimerobot?monitorID=1&alertType=2", "UptimeRobot/2.0"), Ok(()));
    assert_eq!(get("uptimerobot?monitorID=1&alertType=2", "Slackbot 1.0"), Err(ErrCode::Forbidden));
    assert_eq!(get("uptimerobot?severity=high", "Mozilla/5.0"), Err(ErrCode::BadRequest));
}

#[test]
fn an_unknown_body_shows_its_telling_fields_and_the_remedy() {
    let body = json!({ "a_id": 1, "auth": { "token": "t" }, "data": { "error": "no route", "RuleName": "vpn" }, "state": { "value": "ok" } });
    let [op, _, text] = change(&read("azure", &body.to_string())).expect("it pages");
    assert_eq!(op, "trigger");
    assert!(
        text.contains("read\nrule name: vpn\nstate: ok\nerror: no route\na id: 1\nEnable the common alert schema"),
        "{text}"
    );
    let misdirected = read("azure", &Sample::named("google").bodies[1]);
    assert!(misdirected.reading == Reading::Unreadable && misdirected.alert.description.contains("/hooks/google/"));
}

#[test]
fn any_event_of_aws_names_its_cause() {
    let detail =
        json!({ "attempt": 2, "jobId": "7", "jobName": "export", "status": "FAILED", "statusReason": "Out of memory" });
    let event = json!({ "detail-type": "Batch Job State Change", "detail": detail });
    let wrap = |message: &Value| json!({ "Type": "Notification", "MessageId": "7", "Message": message.to_string() });
    for body in [wrap(&detail), wrap(&event), event] {
        let [_, _, text] = change(&read("sns", &body.to_string())).expect("it pages");
        assert!(text.contains("job name: export\nstatus: FAILED\nstatus reason: Out of memory\n"), "{text}");
    }
}

#[test]
fn news_that_is_no_outage_is_only_posted_and_similar_states_page() {
    let sentry = |kind| {
        let issue = json!({ "id": "7", "title": "Timeout", "status": "resolved" });
        json!({ "action": "triggered", "data": { "issue": issue, "activity": { "type": kind } } })
    };
    let azure = |properties| {
        let essentials = json!({ "alertId": "a7", "monitorCondition": "Fired", "alertTargetIDs": ["/vms/batch"] });
        json!({ "data": { "essentials": essentials, "alertContext": { "properties": properties } } })
    };
    let machine = |status, cause| azure(json!({ "title": "Starting", "currentHealthStatus": status, "cause": cause }));
    let service = |stage| azure(json!({ "trackingId": "t7", "title": "Maintenance", "stage": stage }));
    let health = |status| {
        let detail = json!({ "eventArn": "arn:7", "eventTypeCode": "AWS_RDS_LIFECYCLE", "statusCode": status });
        json!({ "detail-type": "AWS Health Event", "source": "aws.health", "detail": detail })
    };
    let alarm = |change: &str, state| {
        let detail = json!({ "alarmName": "cpu", "operation": "create", "state": { "value": state } });
        json!({ "detail-type": format!("CloudWatch Alarm {change} Change"), "resources": ["arn:7"], "detail": detail })
    };
    let created = "The configuration of an alarm has changed: cpu\noperation: create";
    for (sender, body, text) in [
        ("sentry", sentry("seer_pr_created"), "Sentry's assistant has news about: Timeout\nactivity: seer_pr_created"),
        ("azure", machine("Unknown", "UserInitiated"), "Starting (batch)\nstate: Unknown\ncause: UserInitiated"),
        ("azure", service("Planned"), "Maintenance\nstate: Planned\ntracking id: t7"),
        ("sns", health("upcoming"), "AWS_RDS_LIFECYCLE\nstate: upcoming"),
        ("sns", alarm("Configuration", "INSUFFICIENT_DATA"), created),
        ("sns", alarm("Configuration", "OK"), created),
    ] {
        let notice = read(sender, &body.to_string());
        assert_eq!((change(&notice), &*messages(&notice, KeyPurpose::Page)), (None, text));
    }
    for (sender, body) in [
        ("sentry", sentry("set_regression")),
        ("azure", machine("Unknown", "PlatformInitiated")),
        ("azure", machine("Unavailable", "UserInitiated")),
        ("azure", service("InProgress")),
        ("sns", health("postponed")),
        ("sns", alarm("State", "INSUFFICIENT_DATA")),
    ] {
        assert_eq!(read(sender, &body.to_string()).reading, Reading::Alert, "{body}");
    }
}

const BODY_BYTES: usize = 1 << 20;

/// Returns an alert for the sender `json`, which has `item` in a list as often as it fits.
fn filled_with(item: &str) -> String {
    let items = vec![item; BODY_BYTES / (item.len() + 1) - 100].join(",");
    format!(r#"{{"title":"Disk full","alert_uid":"1","password":"hunter2","list":[{items}]}}"#)
}

#[test]
fn a_body_with_too_many_values_pages_as_unreadable() {
    let many = filled_with(r#"{"a":1}"#);
    let form = format!("payload={}", String::from_iter(form_urlencoded::byte_serialize(&many.as_bytes()[..300_000])));
    let repairable = many.replacen("Disk full", "Disk\nfull", 1);
    for (sender, body) in [("json", &many), ("json", &filled_with("0")), ("json", &repairable), ("slack", &form)] {
        let Notification { reading, alert, .. } = read(sender, body);
        assert_eq!(reading, Reading::Unreadable, "{sender}");
        assert!(alert.description.contains("it has too many values"), "{}", alert.description);
        let shows_title = sender == "slack" || alert.description.contains("Disk");
        assert!(shows_title && !alert.description.contains("hunter2"), "{}", alert.description);
    }
    assert!(hook("json").read(many.as_bytes(), KeyPurpose::Post).is_err());
}

#[test]
fn a_megabyte_of_alerts_or_of_text_is_not_too_much() {
    let alert = json!({
        "status": "firing", "labels": { "alertname": "A" }, "annotations": {}, "startsAt": "2027-01-15T08:00:00Z",
        "endsAt": "0001-01-01T00:00:00Z", "generatorURL": "", "fingerprint": "0123456789abcdef"
    });
    for item in [alert.to_string(), format!(r#""\"{}\\""#, "[{,".repeat(100))] {
        assert_eq!(read("json", &filled_with(&item)).reading, Reading::Alert, "{item}");
    }
}

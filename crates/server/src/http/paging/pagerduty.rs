//! Translates an event of PagerDuty's Events API v2 into a request of the line protocol, and its reply into that API's response.
//!
//! ```text
//! disk 3 is full
//! source: db1
//! used: 94 %
//! Runbook https://runbooks.example/disk
//! https://monitor.example/alerts/7
//! ```
//!
//! The body is parsed in two passes. The first finds only the routing key, and allocates nothing for the other fields, because anyone can
//! send it. The second runs after the login.

use std::collections::BTreeMap;

use bytes::Bytes;
use chat::limits::ALERT_TITLE_BYTES_MAX;
use chat::pager::{Alert, AlertLink, AlertList, Arrival, Dedup, Severity};
use chat::{ErrCode, Key, Name, Reading, Refusal, Reply, RetryCode};
use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use hyper::{Response, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::routing_key::RoutingKey;
use crate::http::posts::dedup::fit_dedup;
use crate::http::posts::layout::{clean, fit_parts, join_lines, shown};
use crate::http::posts::monitor::MonitorPrefix;
use crate::http::posts::submission::trigger_line;
use crate::text::{LINE_SEPARATOR, to_utf8};

/// The maximum size of an event's body.
pub const BODY_BYTES_MAX: usize = 512 << 10;

/// A validated event, which triggers, acknowledges or resolves an incident.
#[derive(Debug)]
pub struct Event {
    action: Action,
    dedup: Dedup,
    /// The `dedup_key` as the caller sent it, or the generated one.
    dedup_key: Value,
    /// Whether its request [`is_in_order`].
    pub has_own_key: bool,
}

#[derive(Debug)]
enum Action {
    Trigger { text: String, severity: Option<Severity>, alerts: AlertList },
    Acknowledge,
    Resolve,
}

/// Checks that the body of an event is JSON, and parses its `routing_key`.
pub fn routing_key(body: &[u8]) -> Result<RoutingKey, Refusal> {
    #[derive(Deserialize)]
    #[serde(expecting = "an object")]
    struct Addressed {
        routing_key: Option<String>,
    }
    let Addressed { routing_key } = parse_json(body)?;
    RoutingKey::parse(&routing_key.ok_or_else(|| Refusal::new(ErrCode::BadRequest, "the event has no routing_key"))?)
}

/// Returns whether an event cannot be a copy that a newer one has overtaken. With an `Idempotency-Key`, it goes to one host only.
/// Alertmanager and Grafana finish with all hosts before they send a group's next event.
pub fn is_in_order(headers: &HeaderMap) -> bool {
    headers.contains_key("idempotency-key") || crate::http::posts::is_from_alertmanager_or_grafana(headers)
}

fn parse_json<T: DeserializeOwned>(body: &[u8]) -> Result<T, Refusal> {
    let invalid = |why: String| Refusal::new(ErrCode::BadRequest, format!("the body is not an event in JSON: {why}"));
    let json = to_utf8(body).map_err(|error| invalid(error.to_string()))?;
    serde_json::from_slice(&json).map_err(|error| invalid(error.to_string()))
}

impl Event {
    /// Parses an event. The text of a trigger is limited to `text_bytes` bytes, and `random` becomes its `dedup_key` if it has none.
    pub fn parse(body: &[u8], text_bytes: usize, random: &Key) -> Result<Self, Refusal> {
        let event: Value = parse_json(body)?;
        let action = match event["event_action"].as_str() {
            Some("trigger") => Action::Trigger {
                text: trigger_text(&event, text_bytes)?,
                severity: event["payload"]["severity"].as_str().and_then(Severity::new),
                alerts: AlertList::new([read_alert(&event)], 0),
            },
            Some("acknowledge") => Action::Acknowledge,
            Some("resolve") => Action::Resolve,
            _ => return Err(Refusal::new(ErrCode::BadRequest, "event_action must be trigger, acknowledge or resolve")),
        };
        let mut dedup_key = event["dedup_key"].clone();
        if matches!(action, Action::Trigger { .. }) && (dedup_key.is_null() || dedup_key == "") {
            dedup_key = random.as_str().into();
        }
        let dedup = match &dedup_key {
            Value::Null => None,
            Value::String(given) => fit_dedup(given),
            // A template may insert the id of an alert without quotes.
            Value::Number(given) => fit_dedup(&given.to_string()),
            _ => return Err(Refusal::new(ErrCode::BadRequest, "dedup_key must be a string")),
        };
        let dedup =
            dedup.ok_or_else(|| Refusal::new(ErrCode::BadRequest, "acknowledge and resolve need a dedup_key"))?;
        Ok(Self { action, dedup, dedup_key, has_own_key: false })
    }

    /// Returns the request that carries out the event in `room`.
    pub fn request(&self, key: &Key, room: &Name, arrival: Option<Arrival>) -> String {
        let dedup = &self.dedup;
        let prefix = MonitorPrefix { arrival, ..MonitorPrefix::default() };
        match &self.action {
            Action::Trigger { text, severity, alerts } => {
                let prefix = MonitorPrefix { severity: severity.clone(), alerts: Some(alerts.clone()), ..prefix };
                trigger_line(key, &prefix, room, Some(dedup), text)
            }
            Action::Acknowledge => format!("@{key}|{prefix}|acknowledge|{room}|{dedup}"),
            Action::Resolve => {
                format!("@{key}|{}|resolve|{room}|{dedup}", MonitorPrefix { has_own_key: self.has_own_key, ..prefix })
            }
        }
    }

    /// Returns how the event was understood, unless it is an acknowledgement.
    pub fn reading(&self) -> Option<Reading> {
        match self.action {
            Action::Trigger { .. } => Some(Reading::Alert),
            Action::Acknowledge => None,
            Action::Resolve => Some(Reading::Recovery),
        }
    }

    /// Builds the `202 Accepted` response for an event that was carried out.
    pub fn success(&self) -> Response<Bytes> {
        let body = format!(r#"{{"status":"success","message":"Event processed","dedup_key":{}}}"#, self.dedup_key);
        json_response(StatusCode::ACCEPTED, body)
    }
}

/// Builds the response for a refused event. `line` is the protocol's final line.
pub fn refusal(status: StatusCode, line: &str) -> Response<Bytes> {
    let line = Value::from(line);
    json_response(
        status,
        format!(r#"{{"status":"invalid event","message":"Event object is invalid","errors":[{line}]}}"#),
    )
}

/// Builds the response for a request that is refused before its body is read. There is no final line yet, so one is made from `status` and
/// `why`.
pub fn early_refusal(status: StatusCode, why: &str) -> Response<Bytes> {
    let reply = match status {
        StatusCode::SERVICE_UNAVAILABLE => Reply::retry(RetryCode::Busy, why),
        StatusCode::FORBIDDEN => Refusal::new(ErrCode::Forbidden, why.to_owned()).into(),
        _ => Refusal::new(ErrCode::BadRequest, why.to_owned()).into(),
    };
    refusal(status, &reply.to_string())
}

fn json_response(status: StatusCode, body: String) -> Response<Bytes> {
    let mut response = Response::new(Bytes::from(body));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// Returns the text of a trigger. It leaves out the fields that vary between repeats, such as `timestamp`.
fn trigger_text(event: &Value, bytes_max: usize) -> Result<String, Refusal> {
    let payload = &event["payload"];
    let summary = payload["summary"].as_str().map(clean).filter(|summary| !summary.is_empty());
    let summary =
        summary.ok_or_else(|| Refusal::new(ErrCode::BadRequest, "a trigger needs a text in payload.summary"))?;
    let source = labelled("source", &payload["source"]);
    let details = match &payload["custom_details"] {
        Value::Object(details) => {
            let sorted: BTreeMap<_, _> = details.iter().collect();
            join_lines(sorted.into_iter().map(|(name, value)| labelled(name, value)))
        }
        other => shown(other),
    };
    let link = |link: &Value| match shown(&link["href"]) {
        href if href.is_empty() => href,
        href => clean(&format!("{} {href}", shown(&link["text"]))),
    };
    let links = join_lines(event["links"].as_array().into_iter().flatten().map(link));
    Ok(fit_parts(vec![summary, source, details, links, shown(&event["client_url"])], bytes_max))
}

/// Reads the alert of a trigger. Short details become labels, and long ones the description.
fn read_alert(event: &Value) -> Alert {
    let payload = &event["payload"];
    let mut alert = Alert::from_text(&shown(&payload["summary"]));
    alert.severity = payload["severity"].as_str().and_then(Severity::new);
    let links = event["links"].as_array().into_iter().flatten();
    alert.links.extend(links.filter_map(|link| AlertLink::new(&shown(&link["text"]), &shown(&link["href"]))));
    let mut fields = Vec::from(["source", "component", "group", "class"].map(|name| (name, &payload[name])));
    match &payload["custom_details"] {
        Value::Object(details) => fields.extend(details.iter().map(|(name, value)| (name.as_str(), value))),
        other => fields.push(("details", other)),
    }
    for (name, value) in fields {
        let line = labelled(name, value);
        alert.links.extend(AlertLink::find_all(&line));
        if line.len() > ALERT_TITLE_BYTES_MAX || line.contains(LINE_SEPARATOR) {
            alert.description += &format!("\n{line}");
        } else if !line.is_empty() {
            alert.labels.push((name.to_owned(), shown(value)));
        }
    }
    alert.links.splice(..0, AlertLink::new(AlertLink::SOURCE, &shown(&event["client_url"])));
    alert
}

/// Returns `name: value`, or an empty string if the value is empty.
fn labelled(name: &str, value: &Value) -> String {
    let value = shown(value);
    if value.is_empty() { value } else { format!("{}: {value}", clean(name)) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    fn parse(body: &str, text_bytes: usize) -> Result<Event, Refusal> {
        Event::parse(body.as_bytes(), text_bytes, &Key::new("random").expect("a key"))
    }

    /// Returns the event's request without its list of alerts, and with line feeds for its line breaks.
    fn request(event: &Value) -> String {
        let event = parse(&event.to_string(), 1_000).expect("it is valid");
        let room = Name::fold_room("#ops").expect("a name");
        let line = event.request(&Key::new("k").expect("a key"), &room, None);
        let alerts = match &event.action {
            Action::Trigger { alerts, .. } => alerts.to_string(),
            Action::Acknowledge | Action::Resolve => String::new(),
        };
        line.replace(&format!("|alerts={}:{alerts}", alerts.len()), "").replace(LINE_SEPARATOR, "\n")
    }

    #[test]
    fn a_trigger_shows_its_fields_in_a_fixed_order() {
        let event = json!({
            "client_url": "https://monitor.example/7",
            "links": [{ "href": "https://runbooks.example/disk", "text": "Runbook" }, { "text": "no link" }, { "href": "http://b" }],
            "event_action": "trigger",
            "dedup_key": "db1",
            "payload": {
                "custom_details": { "used": 94.5, "resolved": "", "firing": "Labels:\n - a = b\n", "disks": [3, { "a": null }] },
                "timestamp": "2027-01-05T03:10:00Z",
                "severity": "info",
                "source": "db1",
                "summary": "disk 3 | full ",
            },
        });
        let text = "disk 3 | full\nsource: db1\ndisks: [3,{\"a\":null}]\nfiring: Labels:\n - a = b\nused: 94.5\n\
                    Runbook https://runbooks.example/disk\nhttp://b\nhttps://monitor.example/7";
        assert_eq!(request(&event), format!("@k|monitor||||severity=info|trigger|#ops||db1|{text}"));
    }

    #[test]
    fn optional_fields_may_be_missing_or_null_or_of_another_type() {
        for other in [json!(null), json!("")] {
            let payload = json!({ "summary": "down", "source": other, "custom_details": other, "severity": 5 });
            let event = json!({ "event_action": "trigger", "payload": payload, "dedup_key": other, "links": other });
            assert_eq!(request(&event), "@k|monitor||||trigger|#ops||random|down");
        }
        let payload = json!({ "summary": "down", "custom_details": "since noon" });
        let event = json!({ "event_action": "trigger", "payload": payload, "dedup_key": 7, "links": [5, null] });
        assert_eq!(request(&event), "@k|monitor||||trigger|#ops||7|down\nsince noon");
        assert_eq!(
            request(&json!({ "event_action": "resolve", "dedup_key": "a", "payload": 5 })),
            "@k|monitor||||resolve|#ops|a"
        );
    }

    #[test]
    fn all_actions_hash_a_key_alike_and_answer_with_the_original() {
        let hash = fit_dedup("a|\"b").expect("it is not empty");
        for action in ["trigger", "acknowledge", "resolve"] {
            let event = json!({ "event_action": action, "dedup_key": "a|\"b", "payload": { "summary": "down" } });
            assert!(request(&event).contains(&format!("|{hash}")), "{action}");
            let response = parse(&event.to_string(), 1_000).expect("it is valid").success();
            assert_eq!(response.body(), r#"{"status":"success","message":"Event processed","dedup_key":"a|\"b"}"#);
        }
    }

    #[test]
    fn an_invalid_event_is_a_bad_request_that_names_the_cause() {
        let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
        for (body, cause) in [
            ("", "JSON"),
            ("{", "JSON"),
            (&deep, "JSON"),
            ("[]", "event_action"),
            (r#"{"event_action":"0","dedup_key":"a"}"#, "event_action"),
            (r#"{"event_action":"trigger"}"#, "summary"),
            (r#"{"event_action":"trigger","payload":{"summary":" \n\u0007"}}"#, "summary"),
            (r#"{"event_action":"trigger","payload":{"summary":"a"},"dedup_key":{}}"#, "dedup_key"),
            (r#"{"event_action":"acknowledge"}"#, "dedup_key"),
            (r#"{"event_action":"acknowledge","dedup_key":""}"#, "dedup_key"),
            (r#"{"event_action":"resolve","dedup_key":null}"#, "dedup_key"),
        ] {
            let refusal = parse(body, 1_000).expect_err(cause);
            assert!(refusal.code == ErrCode::BadRequest && refusal.text.contains(cause), "{refusal}");
        }
        for body in
            [&b"{}"[..], b"[]", b"null", br#"{"routing_key":5}"#, br#"{"routing_key":"a:b:ticket-1"} x"#, b"\xff\xfe{"]
        {
            assert!(routing_key(body).is_err_and(|refusal| refusal.code == ErrCode::BadRequest), "{body:?}");
        }
    }

    #[test]
    fn long_details_displace_neither_the_summary_nor_the_links() {
        let payload = json!({ "summary": "down", "source": "db1", "custom_details": { "log": "é".repeat(100_000) } });
        let event = json!({ "event_action": "trigger", "payload": payload, "client_url": "http://a.example" });
        let text = trigger_text(&event, 1_000).expect("it has a summary").replace(LINE_SEPARATOR, "\n");
        assert!(text.starts_with("down\nsource: db1\nlog: éé") && text.ends_with("é…\nhttp://a.example"), "{text}");
        assert!(text.len() > 990, "{}", text.len());
    }

    proptest! {
        #[test]
        fn any_trigger_fits_into_one_message(texts in prop::array::uniform6("(?s).{0,80}"), bytes_max in 100..400_usize) {
            let [summary, source, name, value, href, client_url] = texts;
            let payload = json!({ "summary": format!("x{summary}"), "source": source, "custom_details": { name: value } });
            let event = json!({ "payload": payload, "links": [{ "href": href }], "client_url": client_url });
            let text = trigger_text(&event, bytes_max).expect("it has a summary");
            prop_assert!(text.len() <= bytes_max && chat::Text::new(&text).is_ok(), "{text:?}");
        }
    }
}

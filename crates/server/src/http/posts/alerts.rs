//! Formats a notification of Prometheus' Alertmanager as readable text, with one line for each alert.
//!
//! ```text
//! FIRING DiskFull: disk 3 is full; 94 % used (instance=db1) http://prometheus.example/graph?…
//! RESOLVED DiskFull: disk 2 is full (instance=db7) http://prometheus.example/graph?…
//! all: cluster=eu1, severity=page
//! ```
//!
//! Promises
//! - Every firing alert has its line, in as many messages as that takes, up to [`REPORT_BYTES_MAX`].
//! - Long words of an alert are cut, never left out.
//! - Others are listed if they fit into the first message, else counted.
//!
//! Grafana sends the same form, with the measured values, links to a panel and a screenshot, a title and a message.

mod parts;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use chat::pager::{AlertList, Severity, Urgency};
use chat::{ErrCode, Millis, Refusal};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::grafana;
use super::monitor::Fingerprint;
use crate::text::REPORT_BYTES_MAX;

const FIRING: &str = "firing";
const RUNBOOK: &str = "runbook_url";

/// The bytes that are reserved for the closing lines: the count of omitted alerts, the shared labels and the link.
const END_BYTES: usize = 2_000;

/// The maximum length of a URL that is shown.
const LINK_BYTES_MAX: usize = 500;

/// The most characters that are shown of Grafana's title, and of its message.
const HEADING_CHARS_MAX: usize = 2_000;

/// The size of a line break in a message, where it is U+2028.
const BREAK_BYTES: usize = 3;

/// The JSON that Alertmanager's `webhook_configs` posts. Unknown fields are ignored.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Notification {
    alerts: Vec<SentAlert>,
    /// The number of alerts that Alertmanager itself left out.
    #[serde(default)]
    truncated_alerts: usize,
    /// The URL of Alertmanager's web interface.
    #[serde(default, rename = "externalURL", deserialize_with = "or_null")]
    external_url: String,
    /// Grafana's title. Other senders may use the name for something that is not a string.
    #[serde(default)]
    title: Value,
    /// Grafana's message.
    #[serde(default)]
    message: Value,
    /// The identifier of the alerts' group. Other senders may use the name for something that is not a string.
    #[serde(default)]
    group_key: Value,
    /// The labels by which the alerts are grouped.
    #[serde(default)]
    group_labels: Value,
    /// The status of the group. Alertmanager computes it only from the alerts that it has not left out.
    #[serde(default)]
    status: Value,
}

/// What a notification says about its group of alerts as a whole.
#[derive(Debug, PartialEq, Eq)]
pub struct AlertGroup {
    /// The `groupKey`, which all notifications of the group share. It is empty if the sender gives none.
    pub key: String,
    /// Whether the group or any of its alerts is firing. Alerts that were left out count as firing, because their status is unknown.
    pub is_firing: bool,
    /// Identifies what the text says. It leaves out the links, in which the copies from two Alertmanagers differ.
    pub content: Fingerprint,
    /// Identifies the notification: by its content and the alerts' starts while it fires, and else by their labels, starts and ends.
    pub fingerprint: Fingerprint,
    /// When the newest firing alert began, or when the last alert of a resolved group ended.
    pub time: Option<Millis>,
    /// The label `severity` of the most urgent firing alert, if that has one.
    pub severity: Option<Severity>,
    /// The alerts, for the card of an incident.
    pub alerts: AlertList,
}

#[derive(Deserialize)]
struct SentAlert {
    status: String,
    #[serde(default, deserialize_with = "or_null")]
    labels: BTreeMap<String, String>,
    #[serde(default, deserialize_with = "or_null")]
    annotations: BTreeMap<String, String>,
    /// The URL of the rule that fires.
    #[serde(default, rename = "generatorURL", deserialize_with = "or_null")]
    source: String,
    /// The measured values, which only Grafana sends.
    #[serde(default, deserialize_with = "or_null")]
    values: BTreeMap<String, serde_json::Number>,
    #[serde(default, rename = "panelURL", deserialize_with = "or_null")]
    panel: String,
    #[serde(default, rename = "dashboardURL", deserialize_with = "or_null")]
    dashboard: String,
    /// The URL of a screenshot of Grafana's panel.
    #[serde(default, rename = "imageURL", deserialize_with = "or_null")]
    image: String,
    #[serde(default, rename = "startsAt")]
    starts_at: Value,
    #[serde(default, rename = "endsAt")]
    ends_at: Value,
}

/// The fields by which a body is recognized as a notification when the request does not declare its format.
#[derive(Deserialize)]
struct NotificationShape {
    #[serde(rename = "receiver")]
    _receiver: String,
    #[serde(rename = "alerts")]
    _alerts: Vec<SentAlert>,
}

fn or_null<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(value: D) -> Result<T, D::Error> {
    Option::deserialize(value).map(Option::unwrap_or_default)
}

/// How much detail of an alert is shown.
#[derive(Clone, Copy)]
struct DetailLevel {
    /// The maximum number of characters of the alert's description.
    summary_text: usize,
    /// The maximum number of characters of the alert's labels.
    labels: usize,
    /// Whether the alert's line ends with a link to its rule.
    has_link: bool,
}

/// The highest level of detail. It is used if everything then fits into one message.
const FULL: DetailLevel = DetailLevel { summary_text: 1_000, labels: 500, has_link: true };
const SHORT: DetailLevel = DetailLevel { summary_text: 160, labels: 100, has_link: false };

/// Returns whether a body has the JSON shape of an Alertmanager notification.
pub fn is_notification(body: &[u8]) -> bool {
    body.trim_ascii_start().starts_with(b"{") && serde_json::from_slice::<NotificationShape>(body).is_ok()
}

/// Formats the JSON of an Alertmanager notification as readable text, and returns it with the notification's group. `message_bytes` is the
/// maximum size of one message.
pub fn read(body: &[u8], message_bytes: usize) -> Result<(String, AlertGroup), Refusal> {
    let notification: Notification = serde_json::from_slice(body).map_err(|error| {
        Refusal::new(ErrCode::BadRequest, format!("this is not an Alertmanager notification: {error}"))
    })?;
    let full = notification.text(FULL, usize::MAX);
    let text = if in_message(&full) <= message_bytes { full } else { notification.text(SHORT, message_bytes) };
    Ok((text, notification.group()))
}

fn in_message(text: &str) -> usize {
    text.len() + text.matches('\n').count() * (BREAK_BYTES - 1)
}

/// Parses the time of an alert. Alertmanager writes the year 1 for none.
fn parse_time(time: &Value) -> Option<Millis> {
    let time: jiff::Timestamp = time.as_str()?.parse().ok()?;
    u64::try_from(time.as_millisecond()).ok().filter(|millis| *millis > 0).map(Millis)
}

/// Returns a text that is equal for equal times, whatever their time zones.
fn canonical_time(time: &Value) -> String {
    parse_time(time).map_or_else(|| time.to_string(), |time| time.0.to_string())
}

fn hash_fields<'a>(fields: impl IntoIterator<Item = (&'a String, impl ToString)>) -> String {
    Fingerprint::of(fields.into_iter().flat_map(|(name, value)| [name.clone(), value.to_string()])).to_string()
}

impl Notification {
    fn firing_alerts(&self) -> impl Iterator<Item = &SentAlert> {
        self.alerts.iter().filter(|alert| alert.status == FIRING)
    }

    fn group(&self) -> AlertGroup {
        let is_firing = self.status == FIRING || self.truncated_alerts > 0 || self.firing_alerts().next().is_some();
        let alerts = Fingerprint::of_set(self.alerts.iter().map(SentAlert::content));
        let content = Fingerprint::of([self.heading(), self.truncated_alerts.to_string(), alerts.to_string()]);
        let outages = self.alerts.iter().map(|alert| {
            // The end of a firing alert moves with each evaluation of its rule.
            let end = if is_firing { String::new() } else { canonical_time(&alert.ends_at) };
            Fingerprint::of([hash_fields(&alert.labels), canonical_time(&alert.starts_at), end])
        });
        let fingerprint = Fingerprint::of_set(outages.chain(is_firing.then_some(content)));
        let start = |alert: &SentAlert| parse_time(&alert.starts_at);
        let time = if is_firing {
            self.firing_alerts().filter_map(start).max()
        } else {
            let end = self.alerts.iter().filter_map(|alert| parse_time(&alert.ends_at)).max();
            end.map(|end| self.alerts.iter().filter_map(start).fold(end, Millis::max))
        };
        let key = self.group_key.as_str().unwrap_or_default().to_owned();
        let severities = self.firing_alerts().map(SentAlert::severity);
        let severity = severities.max_by_key(|word| (Urgency::of_alert(word.as_ref()), word.is_some())).flatten();
        AlertGroup { key, is_firing, content, fingerprint, time, severity, alerts: self.alert_list() }
    }

    fn text(&self, detail: DetailLevel, message_bytes: usize) -> String {
        let shared = self.shared_labels();
        let shared_runbook = self.shared_runbook();
        let mut text = self.heading();
        if self.truncated_alerts > 0 && self.firing_alerts().next().is_none() {
            // Otherwise a page would begin with RESOLVED.
            text.push_str(if self.status == FIRING { "FIRING" } else { "POSSIBLY FIRING" });
            text.push_str(" alerts that are not listed here\n");
        }
        let mut bytes = END_BYTES + in_message(&text);
        let mut left_out = BTreeMap::new();
        let (firing, others): (Vec<_>, Vec<_>) = self.alerts.iter().partition(|alert| alert.status == FIRING);
        for alert in firing.into_iter().chain(others) {
            let mut line = alert.line(&shared, detail);
            if shared_runbook.is_none()
                && let Some(link) = alert.runbook()
            {
                line += &format!(" runbook: {link}");
            }
            let room = if alert.status == FIRING { REPORT_BYTES_MAX } else { message_bytes };
            if left_out.contains_key(&alert.status) || bytes.saturating_add(line.len() + BREAK_BYTES) > room {
                *left_out.entry(&alert.status).or_insert(0) += 1;
                continue;
            }
            bytes += line.len() + BREAK_BYTES;
            text.push_str(&line);
            text.push('\n');
        }
        let mut end = |line: String| writeln!(text, "{line}").expect("a string takes everything");
        for (status, count) in left_out {
            end(format!("and {count} more {}", cut(status, SHORT.summary_text)));
        }
        if self.truncated_alerts > 0 {
            end(format!("and {} more alerts, which Alertmanager left out", self.truncated_alerts));
        }
        if !shared.is_empty() {
            end(format!("all: {}", cut(&listed(shared.into_iter()), FULL.labels)));
        }
        if let Some(link) = shared_runbook {
            end(format!("runbook: {link}"));
        }
        if !detail.has_link && is_link(&self.external_url) && self.external_url.len() <= LINK_BYTES_MAX {
            end(self.external_url.clone());
        }
        text.truncate(text.trim_end().len());
        text
    }

    /// The lines that an operator wrote as Grafana's title and message. Each ends with a line feed.
    fn heading(&self) -> String {
        let title = self.title.as_str().unwrap_or_default().trim();
        // The default title has only labels that all alerts share.
        let labels = self.alerts.iter().take(1).flat_map(|alert| alert.labels.values()).map(String::as_str);
        let title = if grafana::is_default_title(title, labels) { "" } else { title };
        let [before, after] = grafana::strip_default_message(self.message.as_str().unwrap_or_default());
        let mut parts = vec![title, before.trim(), after.trim()];
        parts.dedup();
        let mut heading = String::new();
        for part in parts.into_iter().filter(|part| !part.is_empty()) {
            let mut letters = part.chars();
            heading.extend(letters.by_ref().take(HEADING_CHARS_MAX));
            if letters.next().is_some() {
                heading.push('…');
            }
            heading.push('\n');
        }
        heading
    }

    /// Labels that are the same in all of several alerts, in their order. The name stays with each alert.
    fn shared_labels(&self) -> Vec<(&str, &str)> {
        let [first, others @ ..] = &self.alerts[..] else { return Vec::new() };
        let labels = first.labels().filter(|(key, value)| {
            !others.is_empty() && others.iter().all(|alert| alert.labels.get(*key).is_some_and(|other| other == value))
        });
        labels.collect()
    }

    fn shared_runbook(&self) -> Option<&str> {
        let [first, others @ ..] = &self.alerts[..] else { return None };
        first.runbook().filter(|link| !others.is_empty() && others.iter().all(|alert| alert.runbook() == Some(link)))
    }
}

impl SentAlert {
    fn content(&self) -> Fingerprint {
        let annotations = hash_fields(self.annotations.iter().filter(|(name, _)| !name.starts_with("__")));
        Fingerprint::of([self.status.clone(), hash_fields(&self.labels), annotations, hash_fields(&self.values)])
    }

    /// Returns the alert's runbook link, which is never cut or left out. A value that is not a usable link gives `None`, and is shown like
    /// any other annotation.
    fn runbook(&self) -> Option<&str> {
        self.annotations
            .get(RUNBOOK)
            .map(|link| link.trim())
            .filter(|link| is_link(link) && link.len() <= LINK_BYTES_MAX)
    }

    fn labels(&self) -> impl Iterator<Item = (&str, &str)> {
        self.labels.iter().map(|(key, value)| (key.as_str(), value.as_str())).filter(|(key, _)| *key != "alertname")
    }

    fn line(&self, shared: &[(&str, &str)], detail: DetailLevel) -> String {
        let name = self.labels.get("alertname").map_or("alert", String::as_str);
        let mut line =
            format!("{} {}", cut(&self.status, SHORT.summary_text).to_uppercase(), cut(name, SHORT.summary_text));
        let summary_text = self.summary_text();
        if !summary_text.is_empty() {
            line = format!("{line}: {}", cut(&summary_text, detail.summary_text));
        }
        let own = listed(self.labels().filter(|label| shared.binary_search(label).is_err()));
        if !own.is_empty() {
            line = format!("{line} ({})", cut(&own, detail.labels));
        }
        if !self.values.is_empty() {
            let values: Vec<_> = self.values.iter().map(|(name, value)| format!("{name}={value}")).collect();
            line = format!("{line} [{}]", cut(&values.join(", "), SHORT.labels));
        }
        let picture = if self.panel.is_empty() { &self.dashboard } else { &self.panel };
        for link in [&self.source, picture, &self.image].into_iter().filter(|link| detail.has_link && is_link(link)) {
            line = format!("{line} {link}");
        }
        line
    }

    /// Returns the summary and the description, unless one has all words of the other. Then the other annotations, with their names.
    fn summary_text(&self) -> String {
        let tidy = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
        let annotation = |key: &str| tidy(self.annotations.get(key).map_or("", String::as_str));
        let long = if annotation("description").is_empty() { "message" } else { "description" };
        let summary = annotation("summary");
        let description = annotation(long);
        let first = if repeats(&description, &summary) {
            description
        } else if repeats(&summary, &description) {
            summary
        } else {
            format!("{}; {description}", summary.trim_end_matches('.'))
        };
        let has_runbook = self.runbook().is_some();
        // Grafana's internal annotations begin with two underscores.
        let is_shown =
            |key: &str| ["summary", long].contains(&key) || key.starts_with("__") || has_runbook && key == RUNBOOK;
        let others = self.annotations.iter().filter(|(key, text)| !is_shown(key) && !text.trim().is_empty());
        let others = others.map(|(key, text)| format!("{key}: {}", tidy(text)));
        Some(first).filter(|first| !first.is_empty()).into_iter().chain(others).collect::<Vec<_>>().join("; ")
    }
}

/// Whether a text has the other in it, as whole words: `db10` does not repeat `db1`.
fn repeats(text: &str, other: &str) -> bool {
    let words = |text: &str| -> String {
        text.split_whitespace().flat_map(|word| [" ", word.trim_end_matches(['.', ',', ':', ';', '!']), " "]).collect()
    };
    words(text).to_lowercase().contains(&words(other).to_lowercase())
}

fn listed<'l>(labels: impl Iterator<Item = (&'l str, &'l str)>) -> String {
    labels.map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(", ")
}

/// Returns whether `url` is a link that the web client can open.
fn is_link(url: &str) -> bool {
    let ends_it = |letter: char| letter.is_whitespace() || letter.is_control();
    (url.starts_with("http://") || url.starts_with("https://")) && !url.contains(ends_it)
}

/// Returns `text` as one line of at most `characters` characters.
fn cut(text: &str, characters: usize) -> String {
    let is_break = |letter: char| letter.is_control() || matches!(letter, '\u{2028}' | '\u{2029}');
    let mut letters = text.chars().map(|letter| if is_break(letter) { ' ' } else { letter });
    let mut cut: String = letters.by_ref().take(characters).collect();
    if letters.next().is_some() {
        cut.push('…');
    }
    cut
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(body: &[u8], message_bytes: usize) -> Result<String, Refusal> {
        read(body, message_bytes).map(|(text, _)| text)
    }

    fn notification(alerts: &str) -> Vec<u8> {
        format!(
            r##"{{"version":"delete","receiver":"ops","status":"firing","groupLabels":{{}},"alerts":[{alerts}],
            "externalURL":"http://am.example:9093"}}"##
        )
        .into_bytes()
    }

    fn lines(alerts: &str, message_bytes: usize) -> Vec<String> {
        let text = text(&notification(alerts), message_bytes).expect("it is one");
        text.lines().map(str::to_owned).collect()
    }

    fn alert(status: &str, instance: &str, summary: &str) -> String {
        format!(
            r##"{{"status":"{status}","labels":{{"alertname":"DiskFull","instance":"{instance}","severity":"page"}},
            "annotations":{{"summary":"{summary}"}},"generatorURL":"http://prometheus.example/graph?g0.expr=up+%3D%3D+0"}}"##
        )
    }

    #[test]
    fn each_alert_is_one_line_and_firing_alerts_come_first() {
        let full = r##"{"status":"firing","labels":{"severity":"page","alertname":"DiskFull","instance":"db1"},
            "annotations":{"description":"94 % used","summary":"disk 3\nis full"},"startsAt":"2026-12-20T09:30:00Z"}"##;
        let bare = r##"{"status":"resolved","labels":{"alertname":"Down"},"annotations":null}"##;
        assert_eq!(
            lines(&format!("{bare},{full}"), 8_000),
            ["FIRING DiskFull: disk 3 is full; 94 % used (instance=db1, severity=page)", "RESOLVED Down"]
        );
        assert_eq!(
            lines(&[alert("resolved", "db1", "full"), alert("firing", "db2", "full")].join(","), 8_000),
            [
                "FIRING DiskFull: full (instance=db2) http://prometheus.example/graph?g0.expr=up+%3D%3D+0",
                "RESOLVED DiskFull: full (instance=db1) http://prometheus.example/graph?g0.expr=up+%3D%3D+0",
                "all: severity=page",
            ]
        );
    }

    #[test]
    fn the_description_is_shown_where_it_adds_something() {
        let summary_text = |annotations: &str| {
            let alert = format!(r##"{{"status":"firing","labels":{{}},"annotations":{annotations}}}"##);
            lines(&alert, 8_000).remove(0)
        };
        for (annotations, line) in [
            (r##"{"summary":"","description":"db1 does not answer"}"##, "FIRING alert: db1 does not answer"),
            (r##"{"summary":"db1 is down.","description":"db1 is down"}"##, "FIRING alert: db1 is down"),
            (r##"{"summary":"Disk full","description":"disk full: 94 %"}"##, "FIRING alert: disk full: 94 %"),
            (r##"{"message":"old"}"##, "FIRING alert: old"),
            (r##"{"summary":"db1","description":"db10 is fine"}"##, "FIRING alert: db1; db10 is fine"),
            (r##"{"Error":"connection refused","__orgId__":"1"}"##, "FIRING alert: Error: connection refused"),
            (
                r##"{"summary":"down","runbook_url":"http://r.example"}"##,
                "FIRING alert: down runbook: http://r.example",
            ),
            ("{}", "FIRING alert"),
        ] {
            assert_eq!(summary_text(annotations), line);
        }
    }

    #[test]
    fn firing_alerts_are_listed_and_the_rest_are_counted() {
        let many: Vec<_> = (0..160)
            .map(|at| alert(if at % 4 == 0 { "resolved" } else { "firing" }, &format!("db{at}"), &"long ".repeat(400)))
            .collect();
        let lines = lines(&many.join(","), 8_000);
        for at in (0..160).filter(|at| at % 4 != 0) {
            assert_eq!(lines.iter().filter(|line| line.contains(&format!("instance=db{at})"))).count(), 1, "{at}");
        }
        assert_eq!(lines[120..], ["and 40 more resolved", "all: severity=page", "http://am.example:9093"]);
        assert!(in_message(&lines.join("\n")) <= REPORT_BYTES_MAX);
    }

    #[test]
    fn long_alerts_and_long_lists_of_alerts_are_truncated() {
        let huge = alert("firing", &"x".repeat(100_000), &"y".repeat(100_000));
        let one = lines(&huge, 1_000).remove(0);
        assert!(one.starts_with("FIRING DiskFull: yyy") && one.len() < 1_000, "{one}");
        let many = lines(&vec![alert("firing", "db1", "down"); 5_000].join(","), 8_000);
        assert!(many.iter().any(|line| line.starts_with("and ") && line.ends_with(" more firing")), "{many:?}");
        assert!(in_message(&many.join("\n")) <= REPORT_BYTES_MAX);
        let truncated = text(br##"{"truncatedAlerts":7,"alerts":[{"status":"firing"}]}"##, 1_000).expect("it is one");
        assert_eq!(truncated, "FIRING alert\nand 7 more alerts, which Alertmanager left out");
    }

    #[test]
    fn grafanas_title_and_message_are_shown_unless_they_are_the_defaults() {
        let alert = serde_json::json!({
            "status": "firing",
            "labels": { "alertname": "High CPU", "zone": "eu-1" },
            "imageURL": "http://g.example/1.png",
        });
        let default = "**Firing**\n\nValue: B=44\nLabels:\n - alertname = High CPU\n - zone = eu-1\nAnnotations:\n\
            Silence: http://g.example/silence\n";
        let around = format!("@anna look\n{default}Call 555 if it lasts.");
        let steps = format!("{default}Panel: http://g.example/p\nSteps:\n - call @anna\nDashboard: ask @bob");
        let long = "é".repeat(HEADING_CHARS_MAX + 1);
        let cut = format!("{}…\n", "é".repeat(HEADING_CHARS_MAX));
        for (title, message, heading) in [
            ("[FIRING:1] High CPU (eu-1)", default, ""),
            ("[RESOLVED]  (High CPU eu-1)", "", ""),
            ("[FIRING:1] Checkout is slow", "one\ntwo\n", "[FIRING:1] Checkout is slow\none\ntwo\n"),
            ("", &around, "@anna look\nCall 555 if it lasts.\n"),
            ("", &steps, "Steps:\n - call @anna\nDashboard: ask @bob\n"),
            ("", "**Firing**\n\nValue: B=44\nLabels:\nAnnotations:\n - summary = hot\nCall 555.", "Call 555.\n"),
            ("same", "same", "same\n"),
            ("", &long, &cut),
        ] {
            let body = serde_json::json!({ "title": title, "message": message, "alerts": [alert] }).to_string();
            let expected = format!("{heading}FIRING High CPU (zone=eu-1) http://g.example/1.png");
            assert_eq!(text(body.as_bytes(), 8_000).ok(), Some(expected));
        }
    }

    #[test]
    fn a_notification_is_recognized_by_its_fields() {
        assert!(is_notification(&notification(&alert("firing", "db1", "full"))));
        for body in ["", "disk 3 is full", "{}", r##"{"alerts":[{}]}"##, "[1]", r##"{"text":"hi"}"##] {
            assert!(!is_notification(body.as_bytes()), "{body}");
            assert!(text(body.as_bytes(), 1_000).is_err_and(|refusal| refusal.code == ErrCode::BadRequest), "{body}");
        }
    }

    #[test]
    fn no_field_of_an_alert_begins_a_line_that_looks_like_another_alert() {
        for end in ["\\u2028", "\\u2029", "\\u0085", "\\n", "\\r"] {
            let false_one = format!("a{end}FIRING Other");
            let alert = format!(
                r##"{{"status":"{false_one}","labels":{{"alertname":"{false_one}","{false_one}":"{false_one}"}},
                "annotations":{{"summary":"{false_one}"}},"values":{{"{false_one}":1}},"generatorURL":"http://{false_one}"}}"##
            );
            let summary_text = crate::text::one_line(&text(&notification(&alert), 8_000).expect("it is one"));
            assert!(!summary_text.contains(['\u{2028}', '…']), "{summary_text}");
        }
    }
}

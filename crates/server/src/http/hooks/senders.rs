//! The senders, and the rules that describe their bodies.
//!
//! To add a monitor, write its rules, list it in [`SENDERS`], and put a firing and a recovered body into `samples/NAME.txt`. The ids
//! become deduplication keys, so those of a released sender must not change.

mod azure;
mod sentry;
mod sns;

use std::collections::BTreeMap;
use std::convert::identity;

use chat::Reading;
use chat::pager::{Severity, Urgency};
use serde_json::Value;

use super::notification::Notification;
use super::rules::Condition::{Has, Is};
use super::rules::{self, ALERT, Rule, Times};
use super::values::text_at;

/// A kind of program that can call a hook.
pub struct HookSender {
    /// Its word in the URL.
    pub name: &'static str,
    /// What people call it.
    pub label: &'static str,
    pub dialect: Dialect,
    /// The setting that is probably wrong if a body cannot be read.
    pub remedy: &'static str,
}

/// How the requests of a sender are read.
#[derive(Clone, Copy)]
pub enum Dialect {
    /// The body is JSON, which the function prepares for the rules.
    Json(fn(Value) -> Value, &'static [Rule<'static>]),
    /// The fields are in the query, in a form, or in a JSON object.
    Form(&'static [Rule<'static>]),
    /// The body is JSON, and the query may say where its fields are.
    Custom,
    /// The body is a message for a Slack webhook.
    Slack,
    /// The body is an event of a repository, which never pages.
    GitHub,
}

/// All senders.
pub const SENDERS: &[HookSender] = &[
    HookSender {
        name: "sns",
        label: "Amazon SNS",
        dialect: Dialect::Json(sns::prepare, sns::RULES),
        remedy: "Turn off raw message delivery in the subscription.",
    },
    HookSender {
        name: "google",
        label: "Google Cloud Monitoring",
        dialect: Dialect::Json(identity, GOOGLE),
        remedy: "Use a notification channel of type Webhook.",
    },
    HookSender {
        name: "azure",
        label: "Azure Monitor",
        dialect: Dialect::Json(azure::prepare, azure::RULES),
        remedy: "Enable the common alert schema in the action.",
    },
    HookSender {
        name: "sentry",
        label: "Sentry",
        dialect: Dialect::Json(identity, sentry::RULES),
        remedy: "Use an internal integration with Alert Rule Action.",
    },
    HookSender {
        name: "pingdom",
        label: "Pingdom",
        dialect: Dialect::Json(identity, PINGDOM),
        remedy: "Use an integration of type Webhook.",
    },
    HookSender {
        name: "uptimerobot",
        label: "UptimeRobot",
        dialect: Dialect::Form(UPTIMEROBOT),
        remedy: "Have the webhook send its default variables.",
    },
    HookSender { name: "slack", label: "a Slack-style webhook", dialect: Dialect::Slack, remedy: "" },
    HookSender {
        name: "json",
        label: "a JSON webhook",
        dialect: Dialect::Custom,
        remedy: "Name its fields in the URL, as in ?id=/check/id&title=/check/name&state=status&ok=up.",
    },
    HookSender { name: "github", label: "GitHub", dialect: Dialect::GitHub, remedy: "" },
];

const GOOGLE: &[Rule] = &[Rule {
    when: &[Has("/incident/incident_id")],
    id: &["/incident/incident_id"],
    state: "/incident/state",
    firing: &["open"],
    resolved: &["closed"],
    times: Times::Outage { began: "/incident/started_at", ended: "/incident/ended_at" },
    title: &["/incident/policy_name", "/incident/condition_name"],
    subject: &["/incident/resource_display_name"],
    description: &["/incident/summary", "/incident/documentation/content"],
    labels: &[("condition", "/incident/condition_name"), ("project", "/incident/scoping_project_id")],
    severity: "/incident/severity",
    link: "/incident/url",
    ..ALERT
}];

const PINGDOM: &[Rule] = &[Rule {
    when: &[Has("/check_id")],
    id: &["/check_id"],
    state: "/current_state",
    firing: &["DOWN", "FAILING"],
    resolved: &["UP", "SUCCESS"],
    previous_state: "/previous_state",
    times: Times::Change("/state_changed_timestamp"),
    title: &["/check_name"],
    description: &["/description", "/long_description", "/custom_message"],
    labels: &[("host", "/check_params/hostname"), ("url", "/check_params/full_url")],
    severity: "/importance_level",
    ..ALERT
}];

const UPTIMEROBOT_MONITOR: Rule = Rule {
    when: &[Has("/monitorID")],
    id: &["/monitorID"],
    state: "/alertType",
    firing: &["1"],
    resolved: &["2"],
    times: Times::Change("/alertDateTime"),
    title: &["/monitorFriendlyName", "/monitorURL"],
    description: &["/alertDetails"],
    labels: &[("url", "/monitorURL")],
    link: "/dashboardUrl",
    ..ALERT
};

const UPTIMEROBOT: &[Rule] = &[
    Rule {
        when: &[Is("/alertType", "3")],
        reading: Reading::Message,
        state: "",
        heading: "A certificate or a domain expires soon: ",
        labels: &[("url", "/monitorURL"), ("days left", "/sslExpiryDaysLeft")],
        ..UPTIMEROBOT_MONITOR
    },
    UPTIMEROBOT_MONITOR,
];

/// Where the sender `json` has the fields of an alert.
pub struct CustomFields {
    /// The JSON pointers of the id, the state, the time, the title, the message, the severity and the link.
    pub places: [String; 7],
    /// The states of a recovery, with commas between them.
    pub resolved: String,
}

impl CustomFields {
    /// Takes the places that the query names, and otherwise the usual ones.
    pub fn of_query(query: &str) -> Self {
        let parameters = BTreeMap::from_iter(form_urlencoded::parse(query.as_bytes()));
        let place = |(parameter, usual): (&str, &str)| match parameters.get(parameter) {
            Some(pointer) if pointer.starts_with('/') => pointer.to_string(),
            // As at the other routes, a word is the severity itself.
            Some(field) if parameter != "severity" => format!("/{field}"),
            _ => usual.to_owned(),
        };
        let usual = [
            ("id", "/alert_uid"),
            ("state", "/state"),
            ("time", "/time"),
            ("title", "/title"),
            ("message", "/message"),
            ("severity", "/severity"),
            ("link", "/link_to_upstream_details"),
        ];
        let resolved = parameters.get("ok").map_or("ok,resolved,recovered", |words| words).to_owned();
        Self { places: usual.map(place), resolved }
    }
}

/// Reads the body of the sender `json`. Its fields have the names of Grafana OnCall's formatted webhook, unless the query names others.
pub fn read_custom(CustomFields { places, resolved }: &CustomFields, body: &Value) -> Result<Notification, String> {
    let [id, state, time, title, message, severity, link] = places.each_ref().map(String::as_str);
    let alert = Rule {
        id: &[id],
        state,
        firing: &["alerting", "firing", "triggered", "down"],
        resolved: &Vec::from_iter(resolved.split(',')),
        times: Times::Change(time),
        title: &[title],
        description: &[message],
        severity,
        link,
        ..ALERT
    };
    // Apprise has a type in place of a state, and no id.
    let is_success = [Has("/version"), Is("/type", "success"), Is(alert.state, "")];
    let mut notification =
        rules::apply("json", &[Rule { when: &is_success, reading: Reading::Message, ..alert }, alert], body)?;
    adapt_to_datadog(&text_at(body, alert.state), &mut notification);
    Ok(notification)
}

/// A Datadog monitor has one priority for both of its thresholds, so its state must set them apart. Other senders spell their states
/// differently.
fn adapt_to_datadog(state: &str, notification: &mut Notification) {
    let priority = notification.alert.severity.take();
    let state = state.trim_start_matches("Re-");
    notification.is_reminder = state == "Renotify";
    notification.alert.severity = match (state, Urgency::of_alert(priority.as_ref())) {
        ("Warn", urgency) if urgency > Urgency::Warning => Severity::new("warning"),
        ("Triggered", Urgency::Unrated) => Severity::new("critical"),
        ("Triggered", urgency) if urgency < Urgency::Error => Severity::new("error"),
        ("Renotify", _) => None,
        _ => priority,
    };
    // `Re-No Data` is no changed word.
    notification.implied_severity = notification.implied_severity.take().and(Severity::new(state));
}

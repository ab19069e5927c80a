//! The senders, and the rules that describe their bodies.
//!
//! To add a monitor, write its rules, list it in [`SENDERS`], and put a firing and a recovered body into `samples/NAME.txt`. The ids
//! become deduplication keys, so those of a released sender must not change.

use std::collections::BTreeMap;
use std::convert::identity;

use chat::{Reading, Severity};
use serde_json::{Value, json};

use super::notification::Notification;
use super::rules::Condition::{Has, HasNoItems, Is};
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
        dialect: Dialect::Json(unwrap_sns, SNS),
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
        dialect: Dialect::Json(identity, AZURE),
        remedy: "Enable the common alert schema in the action.",
    },
    HookSender {
        name: "sentry",
        label: "Sentry",
        dialect: Dialect::Json(identity, SENTRY),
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

const CLOUDWATCH: Rule = Rule {
    when: &[Has("/Alarm/AlarmArn")],
    // An alarm over several time series notifies for each of them.
    id: &["/Alarm/AlarmArn", "/Alarm/AlarmContributorId"],
    state: "/Alarm/NewStateValue",
    firing: &["ALARM"],
    resolved: &["OK"],
    previous_state: "/Alarm/OldStateValue",
    times: Times::Change("/Alarm/StateChangeTime"),
    title: &["/Alarm/AlarmName", "/Subject"],
    description: &["/Alarm/AlarmDescription", "/Alarm/NewStateReason"],
    notes: &[(HasNoItems("/Alarm/OKActions"), "This alarm has no action for the state OK, so no recovery will come.")],
    labels: &[
        ("", "/Alarm/AlarmContributorAttributes"),
        ("", "/Alarm/Trigger/Dimensions"),
        ("region", "/Alarm/Region"),
        ("account", "/Alarm/AWSAccountId"),
    ],
    ..ALERT
};

/// No rule shows `UnsubscribeURL` or a subscription's ARN, with which anyone could end the subscription.
const SNS: &[Rule] = &[
    Rule {
        when: &[Is("/Type", "SubscriptionConfirmation"), Has("/SubscribeURL")],
        reading: Reading::Confirmation,
        heading: "Amazon SNS sends nothing to this subscription until you open its link.",
        labels: &[("topic", "/TopicArn")],
        link: "/SubscribeURL",
        occurrence: &["/MessageId"],
        ..ALERT
    },
    Rule {
        when: &[Is("/Type", "UnsubscribeConfirmation")],
        reading: Reading::Message,
        heading: "A subscription at Amazon SNS has ended, so its alarms no longer arrive. To restore it, open its link.",
        labels: &[("topic", "/TopicArn")],
        link: "/SubscribeURL",
        occurrence: &["/MessageId"],
        ..ALERT
    },
    CLOUDWATCH,
    Rule {
        when: &[Has("/Alarm/AlarmName"), Has("/Alarm/NewStateValue")],
        id: &["/Alarm/AWSAccountId", "/Alarm/Region", "/Alarm/AlarmName"],
        ..CLOUDWATCH
    },
    Rule {
        when: &[Is("/Type", "Notification")],
        id: &["/MessageId"],
        occurrence: &["/MessageId"],
        title: &["/Subject", "/Alarm/detail-type"],
        description: &["/Message"],
        labels: &[("topic", "/TopicArn")],
        ..ALERT
    },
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

/// This is Azure's common alert schema.
const AZURE: &[Rule] = &[Rule {
    when: &[Has("/data/essentials/alertId")],
    id: &["/data/essentials/alertId"],
    state: "/data/essentials/monitorCondition",
    firing: &["Fired"],
    resolved: &["Resolved"],
    times: Times::Outage { began: "/data/essentials/firedDateTime", ended: "/data/essentials/resolvedDateTime" },
    title: &["/data/essentials/alertRule"],
    subject: &["/data/essentials/configurationItems"],
    description: &["/data/essentials/description"],
    labels: &[
        ("metric", "/data/alertContext/condition/allOf/0/metricName"),
        ("value", "/data/alertContext/condition/allOf/0/metricValue"),
        ("threshold", "/data/alertContext/condition/allOf/0/threshold"),
        ("", "/data/alertContext/condition/allOf/0/dimensions"),
    ],
    severity: "/data/essentials/severity",
    link: "/data/essentials/investigationLink",
    ..ALERT
}];

/// The fields tell the resources apart, so the header `Sentry-Hook-Resource` is not needed. The time of an issue's event comes from the
/// device that had the error, and so orders nothing.
const SENTRY: &[Rule] = &[
    Rule {
        when: &[Has("/data/metric_alert/id")],
        id_prefix: "metric/",
        id: &["/data/metric_alert/id"],
        state: "/action",
        firing: &["critical", "warning"],
        resolved: &["resolved"],
        times: Times::Outage { began: "/data/metric_alert/date_started", ended: "/data/metric_alert/date_closed" },
        title: &["/data/metric_alert/title", "/data/metric_alert/alert_rule/name", "/data/description_title"],
        description: &["/data/description_text"],
        labels: &[("project", "/data/metric_alert/projects")],
        severity: "/action",
        link: "/data/web_url",
        ..ALERT
    },
    Rule {
        when: &[Has("/data/event/issue_id")],
        id: &["/data/event/issue_id"],
        state: "/action",
        firing: &["triggered"],
        occurrence: &["/data/event/event_id"],
        title: &["/data/event/title"],
        description: &["/data/event/culprit"],
        labels: &[("rule", "/data/triggered_rule")],
        severity: "/data/event/level",
        link: "/data/event/web_url",
        ..ALERT
    },
    Rule {
        when: &[Has("/data/issue/id"), Is("/action", "resolved")],
        id: &["/data/issue/id"],
        state: "/action",
        resolved: &["resolved"],
        occurrence: &["/data/issue/lastSeen"],
        title: &["/data/issue/title"],
        link: "/data/issue/web_url",
        ..ALERT
    },
    // Somebody has set up an alert rule for this, so it must not be ignored. Without a title, it is unreadable.
    Rule {
        when: &[Is("/action", "triggered")],
        id: &["/data/issue/id"],
        title: &["/data/issue/title", "/data/event/title"],
        link: "/data/issue/web_url",
        ..ALERT
    },
    Rule { when: &[Is("/action", "critical")], title: &["/data/description_title"], ..ALERT },
    Rule { when: &[Is("/action", "warning")], title: &["/data/description_title"], ..ALERT },
    Rule { when: &[Has("/action"), Has("/data")], reading: Reading::Ignored, ..ALERT },
];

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

/// Adds the object `Alarm` to an envelope of SNS, whose `Message` is JSON inside a string. A raw message has no envelope.
pub fn unwrap_sns(mut body: Value) -> Value {
    let Some(message) = body["Message"].as_str() else {
        return if body["AlarmName"].is_string() { json!({ "Alarm": body }) } else { body };
    };
    body["Alarm"] = serde_json::from_str(message).unwrap_or_default();
    body
}

/// Reads the body of the sender `json`. Its fields have the names of Grafana OnCall's formatted webhook, unless the query names others.
pub fn read_custom(query: &str, body: &Value) -> Result<Notification, String> {
    let parameters = BTreeMap::from_iter(form_urlencoded::parse(query.as_bytes()));
    let place = |parameter: &str, usual: &str| match parameters.get(parameter) {
        Some(pointer) if pointer.starts_with('/') => pointer.to_string(),
        // As at the other routes, a word is the severity itself.
        Some(field) if parameter != "severity" => format!("/{field}"),
        _ => usual.to_owned(),
    };
    let resolved = Vec::from_iter(parameters.get("ok").map_or("ok,resolved,recovered", |words| words).split(','));
    let alert = Rule {
        id: &[&place("id", "/alert_uid")],
        state: &place("state", "/state"),
        firing: &["alerting", "firing", "triggered", "down"],
        resolved: &resolved,
        times: Times::Change(&place("time", "/time")),
        title: &[&place("title", "/title")],
        description: &[&place("message", "/message")],
        severity: &place("severity", "/severity"),
        link: &place("link", "/link_to_upstream_details"),
        ..ALERT
    };
    // Apprise has a type in place of a state, and no id.
    let is_success = [Has("/version"), Is("/type", "success"), Is(alert.state, "")];
    let mut notification =
        rules::apply("json", &[Rule { when: &is_success, reading: Reading::Message, ..alert }, alert], body)?;
    notification.alert.severity = severity_in_datadog(&text_at(body, alert.state), notification.alert.severity);
    Ok(notification)
}

/// A Datadog monitor has one priority for both of its thresholds, so its state must set them apart. Other senders spell their states
/// differently.
fn severity_in_datadog(state: &str, priority: Option<Severity>) -> Option<Severity> {
    match (state.trim_start_matches("Re-"), priority.as_ref().map_or(0, Severity::rank)) {
        ("Warn", 0 | 3..) => Severity::new("warning"),
        ("Triggered", 0) => Severity::new("critical"),
        ("Triggered", 1 | 2) => Severity::new("error"),
        // This reminder does not say which threshold it is about.
        ("Renotify", _) => None,
        _ => priority,
    }
}

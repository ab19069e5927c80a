//! Azure Monitor, in its common alert schema and in the older ones.
//!
//! Each update of a health event is a new alert, which is always `Fired` and `Sev4`. So those rules read the event inside it.

use chat::Reading;
use serde_json::Value;

use crate::http::hooks::rules::Condition::{Has, Is};
use crate::http::hooks::rules::{ALERT, Rule, Times};

const COMMON: Rule = Rule {
    when: &[Has("/essentials/alertId")],
    id: &["/essentials/alertId"],
    state: "/essentials/monitorCondition",
    firing: &["Fired"],
    resolved: &["Resolved"],
    times: Times::Outage { began: "/essentials/firedDateTime", ended: "/essentials/resolvedDateTime" },
    title: &["/essentials/alertRule"],
    subject: &["/essentials/configurationItems"],
    description: &["/context/annotations/summary", "/essentials/description", "/context/annotations/description"],
    // A page shows only the first ones.
    labels: &[
        ("", "/context/condition/allOf/0/dimensions"),
        ("instance", "/context/labels/instance"),
        ("pod", "/context/labels/pod"),
        ("namespace", "/context/labels/namespace"),
        ("", "/context/labels"),
        ("metric", "/context/condition/allOf/0/metricName"),
        ("value", "/context/condition/allOf/0/metricValue"),
        ("threshold", "/context/condition/allOf/0/threshold"),
    ],
    severity: "/essentials/severity",
    link: "/essentials/investigationLink",
    ..ALERT
};

const RESOURCE_HEALTH: Rule = Rule {
    when: &[Has("/context/properties/currentHealthStatus")],
    id_prefix: "health/",
    id: &["/essentials/alertTargetIDs", "/essentials/configurationItems", "/context/resourceId"],
    state: "/context/properties/currentHealthStatus",
    firing: &["Unavailable"],
    resolved: &["Available"],
    times: Times::Change("/time"),
    title: &["/context/properties/title", "/essentials/alertRule"],
    subject: &["/essentials/configurationItems", "/resource"],
    description: &["/context/properties/details", "/essentials/description"],
    labels: &[("rule", "/essentials/alertRule"), ("cause", "/context/properties/cause")],
    severity: "/context/level",
    numbered_severities: &["", "critical", "error", "warning", "info"],
    ..COMMON
};

const SERVICE_HEALTH: Rule = Rule {
    when: &[Has("/context/properties/trackingId"), Has("/context/properties/title")],
    id: &["/context/properties/trackingId"],
    state: "/context/properties/stage",
    firing: &["Active"],
    resolved: &["Resolved", "RCA", "Complete", "Canceled"],
    subject: &["/context/properties/service"],
    labels: &[
        ("region", "/context/properties/region"),
        ("type", "/context/properties/incidentType"),
        ("tracking id", "/context/properties/trackingId"),
    ],
    ..RESOURCE_HEALTH
};

pub const RULES: &[Rule] = &[
    // A machine's health is unknown while it starts. A user who stops it makes it `Unavailable`, which pages.
    Rule {
        when: &[
            Is("/context/properties/currentHealthStatus", "Unknown"),
            Is("/context/properties/cause", "UserInitiated"),
        ],
        reading: Reading::Message,
        ..RESOURCE_HEALTH
    },
    RESOURCE_HEALTH,
    Rule {
        when: &[Has("/context/properties/trackingId"), Is("/context/status", "Resolved")],
        reading: Reading::Recovery,
        state: "/context/status",
        ..SERVICE_HEALTH
    },
    Rule {
        when: &[Has("/context/properties/trackingId"), Is("/context/properties/stage", "Planned")],
        reading: Reading::Message,
        ..SERVICE_HEALTH
    },
    SERVICE_HEALTH,
    COMMON,
    // In the older schemas of metrics, the id is that of the rule, which may watch many time series.
    Rule {
        when: &[Has("/context/id"), Has("/status")],
        id: &["/context/id", "/context/resourceId", "/context/resourceName", "/context/condition/allOf/0/dimensions"],
        state: "/status",
        firing: &["Activated"],
        resolved: &["Deactivated", "Resolved"],
        times: Times::Change("/context/timestamp"),
        title: &["/context/name"],
        subject: &["/context/resourceName"],
        description: &["/context/description"],
        severity: "/context/severity",
        numbered_severities: &["sev0", "sev1", "sev2", "sev3", "sev4"],
        link: "/context/portalLink",
        ..COMMON
    },
];

/// Moves the parts of all schemas to the same places.
pub fn prepare(mut body: Value) -> Value {
    let mut data = body.get_mut("data").map(Value::take).unwrap_or(body);
    let mut take = |places: &[&str]| places.iter().find_map(|place| data.pointer_mut(place).map(Value::take));
    let [essentials, context, status] =
        [&["/essentials"][..], &["/alertContext", "/context/activityLog", "/context"], &["/status"]]
            .map(|places| take(places).unwrap_or_default());
    let time = context.get("eventTimestamp").unwrap_or(&essentials["firedDateTime"]).clone();
    let resource = context["resourceId"]
        .as_str()
        .or(essentials["alertTargetIDs"][0].as_str())
        .and_then(|id| id.rsplit('/').next())
        .into();
    Value::from_iter([
        ("essentials", essentials),
        ("context", context),
        ("status", status),
        ("time", time),
        ("resource", resource),
    ])
}

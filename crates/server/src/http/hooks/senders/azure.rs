//! Azure Monitor.

use crate::http::hooks::rules::Condition::Has;
use crate::http::hooks::rules::{ALERT, Rule, Times};

/// This is Azure's common alert schema.
pub const RULES: &[Rule] = &[Rule {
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

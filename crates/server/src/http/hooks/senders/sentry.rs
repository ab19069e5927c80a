//! Sentry.

use chat::Reading;

use crate::http::hooks::rules::Condition::{Begins, Has, Is};
use crate::http::hooks::rules::{ALERT, Rule, Times};

/// Somebody has resolved or archived an issue.
const CLOSED_ISSUE: Rule = Rule {
    when: &[Has("/data/issue/id"), Begins("/action", &["resolved", "archived", "ignored"])],
    reading: Reading::Recovery,
    id: &["/data/issue/id"],
    state: "/action",
    occurrence: &["/data/issue/lastSeen"],
    title: &["/data/issue/title"],
    link: "/data/issue/web_url",
    ..ALERT
};

/// The fields tell the resources apart, so the header `Sentry-Hook-Resource` is not needed. The time of an issue's event comes from the
/// device that had the error, and so orders nothing.
pub const RULES: &[Rule] = &[
    Rule {
        when: &[Has("/data/issue/id"), Begins("/data/activity/type", &["seer_"])],
        reading: Reading::Message,
        state: "",
        heading: "Sentry's assistant has news about: ",
        labels: &[("activity", "/data/activity/type")],
        ..CLOSED_ISSUE
    },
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
    CLOSED_ISSUE,
    // By default, an alert is also triggered when its issue is resolved.
    Rule {
        when: &[Has("/data/issue/id"), Begins("/data/activity/type", &["status_resolved", "status_ignored"])],
        ..CLOSED_ISSUE
    },
    // Somebody has set up an alert rule for this, so it must not be ignored. Without a title, it is unreadable.
    Rule {
        when: &[Is("/action", "triggered")],
        id: &["/data/issue/id"],
        title: &["/data/issue/title", "/data/event/title"],
        severity: "/data/issue/level",
        link: "/data/issue/web_url",
        ..ALERT
    },
    Rule { when: &[Is("/action", "critical")], title: &["/data/description_title"], ..ALERT },
    Rule { when: &[Is("/action", "warning")], title: &["/data/description_title"], ..ALERT },
    Rule { when: &[Has("/action"), Has("/data")], reading: Reading::Ignored, ..ALERT },
    // This is the plugin WebHooks, which sends no recoveries.
    Rule {
        when: &[Has("/id"), Has("/url"), Has("/event")],
        id: &["/id"],
        occurrence: &["/event/event_id"],
        title: &["/event/title", "/message"],
        description: &["/culprit"],
        labels: &[("project", "/project_name"), ("rule", "/triggering_rules")],
        severity: "/level",
        link: "/url",
        ..ALERT
    },
];

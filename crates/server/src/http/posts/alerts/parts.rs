//! Reads the alerts of a notification into the type that all senders share.

use std::cmp::Reverse;

use chat::limits::{ALERT_NAME_BYTES_MAX, ALERT_TITLE_BYTES_MAX, GROUP_ALERTS_MAX};
use chat::pager::{Alert, AlertLink, AlertList, Severity, Urgency, contains_words, shorten};

use super::{FIRING, Notification, SentAlert, parse_time, repeats};
use crate::http::posts::monitor::Fingerprint;
use crate::text::one_line;

/// The labels that usually say what an alert is about, the most telling first.
const SUBJECT_LABELS: [&str; 6] = ["pod", "host", "hostname", "node", "instance", "service"];
/// The number of labels whose values can tell alerts apart in a title.
const TITLE_LABELS_MAX: usize = 2;

impl Notification {
    /// Only the state knows which alerts are new to their incident, so the newest keep their details, after the most severe one.
    pub(super) fn alert_list(&self) -> AlertList {
        let mut sorted = Vec::from_iter(&self.alerts);
        sorted.sort_by_cached_key(|alert| (alert.status != FIRING, Reverse(parse_time(&alert.starts_at))));
        let firing = sorted.iter().enumerate().filter(|(_, alert)| alert.status == FIRING);
        if let Some((worst, _)) = firing.min_by_key(|(_, alert)| Reverse(Urgency::of_alert(alert.severity().as_ref())))
        {
            sorted[..=worst].rotate_right(1);
        }
        let unlisted = sorted
            .iter()
            .skip(GROUP_ALERTS_MAX)
            .filter(|alert| alert.status == FIRING)
            .count()
            .saturating_add(self.truncated_alerts);
        sorted.truncate(GROUP_ALERTS_MAX);
        let shared = self.shared_labels();
        let heading = self.heading();
        let read = |alert: &SentAlert| alert.read(&heading, &self.subjects_of(alert, &shared));
        AlertList::new(sorted.into_iter().map(read), unlisted as u64)
    }

    /// Returns the values of the labels that tell an alert from others with its name. `shared` has the labels of the whole group.
    fn subjects_of<'a>(&self, alert: &'a SentAlert, shared: &[(&str, &str)]) -> Vec<&'a str> {
        if self.alerts.len() > 1 {
            let position = |name: &str| SUBJECT_LABELS.iter().position(|subject| *subject == name);
            let mut own = Vec::from_iter(
                alert.labels().filter(|label| shared.binary_search(label).is_err() && label.0 != "severity"),
            );
            own.sort_by_key(|(name, _)| position(name).unwrap_or(usize::MAX));
            return own.into_iter().take(TITLE_LABELS_MAX).map(|(_, value)| value).collect();
        }
        let first_of = |names: &[&str]| names.iter().find_map(|name| alert.labels.get(*name)).map(String::as_str);
        // With `group_by: ['...']`, the other alerts come in notifications of their own.
        let is_ungrouped = alert.labels().all(|(name, _)| self.group_labels.get(name).is_some());
        let part = first_of(&Alert::PART_LABELS).filter(|_| is_ungrouped);
        part.into_iter().chain(first_of(&SUBJECT_LABELS)).collect()
    }
}

impl SentAlert {
    pub(super) fn severity(&self) -> Option<Severity> {
        let labels = self.labels().filter(|(name, _)| name.eq_ignore_ascii_case("severity"));
        labels.filter_map(|(_, value)| Severity::new(value)).max_by_key(Severity::urgency)
    }

    /// `heading` is what an operator wrote in Grafana, and `subjects` end the title.
    fn read(&self, heading: &str, subjects: &[&str]) -> Alert {
        let annotation = |key: &str| self.annotations.get(key).map_or("", |text| text.trim());
        let name = self.labels.get("alertname").map_or("", String::as_str);
        let texts = [
            annotation("summary"),
            annotation("title"),
            heading.trim(),
            annotation("description"),
            annotation("message"),
        ];
        let summary = texts.iter().find_map(|text| text.lines().next()).unwrap_or_default();
        let title = Self::title(name, summary.trim_end_matches('.'), subjects);
        let lines = texts
            .iter()
            .flat_map(|text| text.lines())
            .filter(|line| !contains_words(&title, line.trim_end_matches('.')));
        let mut alert = Alert {
            identity: Some(Fingerprint::of(self.labels.iter().flat_map(|(name, value)| [name, value])).into()),
            is_resolved: self.status != FIRING,
            name: name.to_owned(),
            description: one_line(&Vec::from_iter(lines).join("\n")),
            title,
            severity: self.severity(),
            labels: self.labels().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            links: Vec::new(),
        };
        let dashboard = if self.panel.is_empty() { &self.dashboard } else { &self.panel };
        for (name, url) in [(AlertLink::SOURCE, &self.source), ("Dashboard", dashboard), ("Screenshot", &self.image)] {
            alert.links.extend(AlertLink::new(name, url));
        }
        // Grafana's internal annotations begin with two underscores.
        let is_other =
            |key: &str| !key.starts_with("__") && !["summary", "title", "description", "message"].contains(&key);
        for (key, text) in self.annotations.iter().filter(|(key, text)| is_other(key) && !text.trim().is_empty()) {
            match AlertLink::new(&link_name(key), text).filter(|_| !text.trim().contains(' ')) {
                Some(link) => alert.links.push(link),
                None => alert.description += &format!("\n{key}: {}", one_line(text)),
            }
        }
        for (name, value) in &self.values {
            alert.description += &format!("\n{name} = {value}");
        }
        alert.links.extend(
            AlertLink::find_all(&alert.description).into_iter().filter(|link| link.name() == AlertLink::RUNBOOK),
        );
        alert
    }

    /// Returns `Name: summary (subject)`, without the parts that the summary has already.
    fn title(name: &str, summary: &str, subjects: &[&str]) -> String {
        let title = match summary {
            "" => name.to_owned(),
            _ if name.is_empty() || repeats(summary, name) => summary.to_owned(),
            _ => format!("{name}: {summary}"),
        };
        let title = one_line(&title);
        let beginning = shorten(&title, ALERT_TITLE_BYTES_MAX - ALERT_NAME_BYTES_MAX - " ()".len());
        let is_named = |value: &&str| {
            let host = value.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
            contains_words(&beginning, host.map_or(*value, |(host, _)| host))
        };
        let subject = Vec::from_iter(subjects.iter().copied().filter(|value| !is_named(value))).join(", ");
        if subject.is_empty() {
            shorten(&title, ALERT_TITLE_BYTES_MAX)
        } else {
            format!("{beginning} ({})", shorten(&subject, ALERT_NAME_BYTES_MAX))
        }
    }
}

/// Turns the name of an annotation, such as `dashboard_url`, into the words for a button.
fn link_name(annotation: &str) -> String {
    let mut name = annotation.trim_end_matches("_url").replace('_', " ");
    if let Some(first) = name.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    name
}

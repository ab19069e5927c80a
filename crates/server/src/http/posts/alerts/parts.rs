//! Reads the alerts of a notification into the type that all senders share.

use std::cmp::Reverse;

use chat::limits::{ALERT_NAME_BYTES_MAX, ALERT_TITLE_BYTES_MAX, GROUP_ALERTS_MAX};
use chat::{Alert, AlertLink, AlertList, Severity, shorten};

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
        if let Some((worst, _)) =
            firing.min_by_key(|(_, alert)| Reverse(alert.severity().map(|severity| severity.rank())))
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
        let shared = (self.alerts.len() > 1).then_some(&shared[..]);
        AlertList::new(sorted.into_iter().map(|alert| alert.read(&heading, shared)), unlisted as u64)
    }
}

impl SentAlert {
    pub(super) fn severity(&self) -> Option<Severity> {
        let labels = self.labels().filter(|(name, _)| name.eq_ignore_ascii_case("severity"));
        labels.filter_map(|(_, value)| Severity::new(value)).max_by_key(Severity::rank)
    }

    /// `heading` is what an operator wrote in Grafana, and `shared` has the labels of the whole group, if there are other alerts.
    fn read(&self, heading: &str, shared: Option<&[(&str, &str)]>) -> Alert {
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
        let title = self.title(name, summary.trim_end_matches('.'), shared);
        let lines =
            texts.iter().flat_map(|text| text.lines()).filter(|line| !title.contains(line.trim_end_matches('.')));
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
    fn title(&self, name: &str, summary: &str, shared: Option<&[(&str, &str)]>) -> String {
        let title = match summary {
            "" => name.to_owned(),
            _ if name.is_empty() || repeats(summary, name) => summary.to_owned(),
            _ => format!("{name}: {summary}"),
        };
        let position = |name: &str| SUBJECT_LABELS.iter().position(|subject| *subject == name);
        let mut subjects = Vec::from_iter(self.labels().filter(|label| match shared {
            Some(shared) => shared.binary_search(label).is_err() && label.0 != "severity",
            None => position(label.0).is_some(),
        }));
        subjects.sort_by_key(|(name, _)| position(name).unwrap_or(usize::MAX));
        subjects.truncate(if shared.is_some() { TITLE_LABELS_MAX } else { 1 });
        let title = one_line(&title);
        let beginning = shorten(&title, ALERT_TITLE_BYTES_MAX - ALERT_NAME_BYTES_MAX - " ()".len());
        let is_named = |value: &&str| {
            let host = value.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
            beginning.contains(host.map_or(*value, |(host, _)| host))
        };
        let subject =
            Vec::from_iter(subjects.iter().map(|(_, value)| *value).filter(|value| !is_named(value))).join(", ");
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

//! Describes the resolved incidents of a period, and the timeline of one. This module is pure. Callers escape its lines for the terminal.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chat::pager::Urgency;
use chat::{DataLine, Millis, OkLine};
use plainsong_client::{Message, Reply};

use super::cards::{severity_label, title_of_text};
use super::oncall::{on_one_line, urgency_of};
use super::render::{INDENT, MessageFormatter, counted};

const LISTED_MAX: usize = 100;
const FREQUENT_ALERTS_MAX: usize = 5;
const BAR_COLUMNS: usize = 40;

/// The alerts that wait if paging hours hold only warnings.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct WaitingAlerts {
    counts: BTreeMap<String, usize>,
    /// The number of incidents that have been looked at.
    pub(super) read: usize,
}

impl WaitingAlerts {
    /// Takes a list of resolved or unresolved incidents.
    pub(super) fn add(&mut self, list: &Reply) {
        let open = list.incidents_with_details().map(|(one, details)| (title_of_text(&one.text), details.severity));
        let resolved = list.data_lines().filter_map(|line| match line {
            DataLine::IncidentSummary { alert, severity, .. } => Some((alert.to_owned(), severity.to_owned())),
            _ => None,
        });
        for (alert, severity) in open.chain(resolved) {
            self.read += 1;
            if urgency_of(&severity) <= Urgency::Warning {
                *self.counts.entry(alert).or_default() += 1;
            }
        }
    }

    /// The rarest come first, because an outage is rare. `is_cut` says that the period has further incidents.
    pub(super) fn into_lines(self, is_cut: bool) -> Vec<String> {
        if self.counts.is_empty() && !is_cut {
            return vec!["no alert of the last 30 days would have waited".to_owned()];
        }
        let mut counts = Vec::from_iter(self.counts);
        counts.sort_by_key(|(_, count)| *count);
        let mut lines =
            vec!["outside the paging hours, these alerts of the last 30 days would have waited:".to_owned()];
        lines.extend(counts.iter().take(LISTED_MAX).map(|(alert, count)| format!("  {count:>5}  {alert}")));
        if is_cut || counts.len() > LISTED_MAX {
            lines.push("there are more, which /review 30d shows".to_owned());
        }
        lines.push("if one of them is an outage, raise its severity in the monitor".to_owned());
        lines
    }
}

/// The figures of a period, collected from the pages of its list.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Review {
    /// The lines of the newest incidents, newest first.
    listed: Vec<[String; 2]>,
    per_day: BTreeMap<String, usize>,
    per_alert: BTreeMap<String, usize>,
    millis_to_acknowledge: Vec<u64>,
}

impl Review {
    pub(super) fn count(&self) -> usize {
        self.per_day.values().sum()
    }

    pub(super) fn add(&mut self, page: &Reply, formatter: &MessageFormatter) {
        for line in page.data_lines() {
            // It follows the summary of an acknowledged incident.
            if let (DataLine::IncidentHeld { millis, .. }, Some(wait)) = (&line, self.millis_to_acknowledge.last_mut())
            {
                *wait = wait.saturating_sub(*millis);
            }
            let DataLine::IncidentSummary { triggered, acknowledged, alert, .. } = line else { continue };
            *self.per_day.entry(formatter.local(triggered).strftime("%Y-%m-%d %a").to_string()).or_default() += 1;
            *self.per_alert.entry(alert.to_owned()).or_default() += 1;
            self.millis_to_acknowledge.extend(acknowledged.map(|time| time.0.saturating_sub(triggered.0)));
            if self.listed.len() < LISTED_MAX {
                self.listed.extend(describe_summary(&line, formatter));
            }
        }
    }

    /// The figures come last, so that they stay on the screen.
    pub(super) fn into_lines(self) -> Vec<String> {
        let count = self.count();
        let Some(&highest) = self.per_day.values().max() else {
            return vec!["no resolved incidents in this period".to_owned()];
        };
        let mut lines = Vec::from_iter(self.listed.into_iter().rev().flatten());
        let cut =
            if count > LISTED_MAX { format!(", of which the newest {LISTED_MAX} are listed") } else { String::new() };
        lines.push(format!("{}{cut}; /timeline ID shows one", counted(count as u64, "resolved incident")));
        for (day, count) in self.per_day {
            lines.push(format!(
                "  {day} {count:>5}  {}",
                "#".repeat((count * BAR_COLUMNS).div_ceil(highest.max(BAR_COLUMNS)))
            ));
        }
        let mut waits = self.millis_to_acknowledge;
        waits.sort_unstable();
        lines.push(match waits.len() {
            0 => "none has a recorded acknowledgement".to_owned(),
            n => format!(
                "median time to acknowledge: {} ({n} of {count})",
                describe_wait(waits[(n - 1) / 2].midpoint(waits[n / 2]))
            ),
        });
        let mut alerts = Vec::from_iter(self.per_alert);
        alerts.sort_by_key(|(_, count)| Reverse(*count));
        lines.push("most frequent alerts:".to_owned());
        lines.extend(alerts.iter().take(FREQUENT_ALERTS_MAX).map(|(alert, count)| format!("  {count:>5}  {alert}")));
        lines
    }
}

fn describe_wait(millis: u64) -> String {
    match millis.saturating_add(500) / 1_000 {
        seconds @ ..60 => format!("{seconds}s"),
        seconds @ 60..3_600 => format!("{}m{:02}s", seconds / 60, seconds % 60),
        seconds => format!("{}h{:02}m", seconds / 3_600, seconds / 60 % 60),
    }
}

fn describe_summary(line: &DataLine<'_>, formatter: &MessageFormatter) -> Option<[String; 2]> {
    let DataLine::IncidentSummary {
        id,
        severity,
        triggered,
        acknowledged,
        acknowledged_by,
        resolved,
        resolved_by,
        text,
        ..
    } = *line
    else {
        return None;
    };
    let answer =
        |what, by, time: Millis| format!("{what} by {by} after {}", describe_wait(time.0.saturating_sub(triggered.0)));
    let acknowledged = acknowledged
        .map_or("no acknowledgement recorded".to_owned(), |time| answer("acknowledged", acknowledged_by, time));
    let resolved = resolved.map_or("not resolved yet".to_owned(), |time| answer("resolved", resolved_by, time));
    Some([
        format!("  {id}  {}  {}{}", formatter.day_and_time(triggered), severity_label(severity), on_one_line(text)),
        format!("{INDENT}{acknowledged}, {resolved}"),
    ])
}

/// Formats the reply to `incidents|id|timeline`, with the incident's replies among its events.
pub(super) fn describe_timeline(timeline: &Reply, replies: &[Message], formatter: &MessageFormatter) -> Vec<String> {
    let mut lines = Vec::new();
    let mut entries: Vec<(Millis, String)> = Vec::new();
    let mut last_account = "";
    for line in timeline.data_lines() {
        lines.extend(describe_summary(&line, formatter).into_iter().flatten());
        match (&line, entries.last_mut()) {
            (DataLine::IncidentSnooze { until }, Some((_, words))) => {
                *words = format!("{last_account} snoozed it until {}", formatter.day_and_time(*until));
            }
            (DataLine::IncidentHandOver { to }, Some((_, words))) => {
                *words =
                    format!("{last_account} handed it to {}", if to.is_empty() { "a deleted account" } else { to });
            }
            _ => {}
        }
        let DataLine::IncidentEvent { time, what, account, page } = line else { continue };
        last_account = account;
        let words = match (what, page.outcome) {
            ("paged", "") => format!("paged {account}"),
            ("expired", _) => format!("the acknowledgement by {account} expired"),
            (_, "") => format!("{account} {what}"),
            (_, "accepted") => format!("page sent to {account}"),
            (_, "unreachable") => format!("no way to reach {account}"),
            _ => format!("page to {account} failed"),
        };
        entries.push((time, if page.reason.is_empty() { words } else { format!("{words}: {}", page.reason) }));
    }
    entries.extend(
        replies.iter().map(|reply| (reply.time, format!("{} replied: {}", reply.from, on_one_line(&reply.text)))),
    );
    entries.sort_by_key(|(time, _)| *time);
    for (time, words) in entries {
        lines.push(format!("  {}  {words}", formatter.local(time).strftime("%Y-%m-%d %H:%M:%S")));
    }
    if let Some(OkLine::Timeline { omitted, is_complete, .. }) = timeline.final_line.ok_line() {
        if !is_complete {
            lines.push("early events may be missing, because an earlier release kept only the newest 20".to_owned());
        }
        if omitted > 0 {
            lines.push(format!("{} from the middle of this incident could not be kept", counted(omitted, "event")));
        }
    }
    lines
}

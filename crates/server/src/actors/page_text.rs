//! Puts a page into words, for all channels. Pure.
//!
//! ```text
//! DatabaseDown: db1 does not answer (+40 more)
//!
//! [critical] DatabaseDown: db1 does not answer
//! [warning] 38 × DiskFilling
//! and 2 more: 1 warning, 1 info
//! 41 incidents in #ops
//! Also waiting for you:
//! [warning] BackupLate
//! ```

use chat::pager::{LonePage, PageLine, Severity, WaitingIncidents, contains_words, shorten};
use plainsong_replica::replica::paging::{Page, logged_id};

use crate::text::{LINE_SEPARATOR, without_markup};

/// The maximum length of the body, which leaves room for a remark within Pushover's 1,024 characters.
const BODY_BYTES_MAX: usize = 900;
const DESCRIPTION_BYTES_MAX: usize = 300;
/// The number of a group's other alerts that are named, and the length of each.
const OTHER_ALERTS_MAX: usize = 3;
const OTHER_TITLE_BYTES_MAX: usize = 70;
const LABELS_MAX: usize = 3;
const LABEL_BYTES_MAX: usize = 70;

#[derive(Debug, Default)]
pub(super) struct PageText {
    pub title: String,
    /// It repeats the title, of which a phone shows only the beginning.
    pub body: String,
    /// The runbook of the first incident.
    pub runbook: Option<String>,
}

impl PageText {
    pub fn new(page: &Page) -> Self {
        let text = Self::of_incidents(page);
        match page.summary.alone {
            None => text,
            Some(_) if page.summary.lines.is_empty() => Self {
                title: "An alert needs you".to_owned(),
                body: format!("{} It shows no text, because it has been cut off for a day.", LonePage::REMARK),
                runbook: None,
            },
            Some(_) => Self { body: format!("{}\n{}", text.body, LonePage::REMARK), ..text },
        }
    }

    fn of_incidents(Page { summary, count, room, .. }: &Page) -> Self {
        let (Some(first), [alert, others @ ..]) = (summary.lines.first(), &summary.alerts.alerts[..]) else {
            return Self::default();
        };
        let mut title = if first.count > 1 { describe(first) } else { plain(first, &alert.title) };
        let mut lines = Vec::new();
        if *count == 1 {
            lines.push(with_prefix(first, &title));
            let description = plain(first, &alert.description).replace(LINE_SEPARATOR, "\n");
            lines.extend(Some(shorten(description.trim(), DESCRIPTION_BYTES_MAX)).filter(|text| !text.is_empty()));
            lines.extend(describe_labels(&alert.labels, &lines.join("\n")));
            let named = Vec::from_iter(others.iter().filter(|other| !other.is_resolved).take(OTHER_ALERTS_MAX));
            lines.extend(named.iter().map(|other| format!("Also: {}", shorten(&other.title, OTHER_TITLE_BYTES_MAX))));
            let alerts = if first.firing > 1 { format!(", with {} alerts", first.firing) } else { String::new() };
            let id = logged_id(summary.lead).map(|id| format!(" {id}")).unwrap_or_default();
            lines.push(format!("Incident{id} in {room}{alerts}"));
        } else {
            lines.extend(summary.lines.iter().map(|line| with_prefix(line, &describe(line))));
            lines.extend(describe_counted(&summary.counted));
            lines.push(format!("{count} incidents in {room}"));
        }
        if *count > first.count {
            title += &format!(" (+{} more)", count - first.count);
        }
        let waiting = describe_waiting(&summary.waiting);
        let mut body = shorten(&lines.join("\n"), BODY_BYTES_MAX.saturating_sub(waiting.len())) + &waiting;
        let runbook = alert.runbook().filter(|url| !body.contains(url)).map(|url| format!("\nRunbook: {url}"));
        body.extend(runbook.filter(|line| body.len() + line.len() <= BODY_BYTES_MAX));
        Self { title, body, runbook: alert.runbook().map(str::to_owned) }
    }
}

fn plain(line: &PageLine, text: &str) -> String {
    if line.has_markup { without_markup("", text).trim().to_owned() } else { text.to_owned() }
}

fn describe(line: &PageLine) -> String {
    match (line.count, line.firing) {
        (1, ..=1) => plain(line, &line.title),
        (1, firing) => format!("{} (1 of {firing} alerts)", plain(line, &line.title)),
        (count, _) => format!("{count} × {}", plain(line, &line.name)),
    }
}

/// Lists the first labels whose values are not `shown` yet, because many senders name what is affected only there.
fn describe_labels(labels: &[(String, String)], shown: &str) -> Option<String> {
    let new = labels.iter().filter(|(_, value)| !contains_words(shown, value) && !value.contains("://"));
    let listed =
        Vec::from_iter(new.take(LABELS_MAX).map(|(name, value)| shorten(&format!("{name}: {value}"), LABEL_BYTES_MAX)));
    (!listed.is_empty()).then(|| listed.join(", "))
}

fn with_prefix(line: &PageLine, words: &str) -> String {
    let severity = line.severity.as_ref().map(|severity| format!("[{severity}] ")).unwrap_or_default();
    let sender = line.handed_over_by.as_ref().map(|name| format!("Handed to you by {name}: ")).unwrap_or_default();
    format!("{sender}{severity}{words}")
}

/// Returns the lines that follow the page's own incidents, each after a line break.
fn describe_waiting(WaitingIncidents { steps, lines }: &WaitingIncidents) -> String {
    let listed = String::from_iter(lines.iter().map(|line| format!("\n{}", with_prefix(line, &describe(line)))));
    match steps.len() - lines.iter().map(|line| line.count).sum::<usize>() {
        0 if lines.is_empty() => String::new(),
        0 => format!("\nAlso waiting for you:{listed}"),
        more if lines.is_empty() => format!("\nAlso waiting for you: {more} more"),
        more => format!("\nAlso waiting for you:{listed}\nand {more} more"),
    }
}

fn describe_counted(counted: &[(Option<Severity>, usize)]) -> Option<String> {
    let sum: usize = counted.iter().map(|(_, count)| count).sum();
    let parts = counted
        .iter()
        .map(|(severity, count)| format!("{count} {}", severity.as_ref().map_or("other", Severity::as_str)));
    match counted {
        [] => None,
        [(None, _)] => Some(format!("and {sum} more")),
        _ => Some(format!("and {sum} more: {}", Vec::from_iter(parts).join(", "))),
    }
}

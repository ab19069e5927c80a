//! Puts an incident into one line, or shows all of its card. This module is pure. Callers escape its lines for the terminal.

use std::collections::BTreeMap;

use chat::pager::Alert;
use chat::{DataLine, MessageId};
use plainsong_client::{ChatEvent, PageOutcome, PageResult, Reply};
use plainsong_server::text::LINE_SEPARATOR;

use super::render::{INDENT, MessageFormatter, counted};

/// Returns what precedes the title of an incident with this severity, which may be empty.
pub(super) fn severity_label(severity: &str) -> String {
    if severity.is_empty() { String::new() } else { format!("[{severity}] ") }
}

/// Returns the severity and the title of each incident in the reply to `incidents|ids|cards`.
pub(super) fn titles(cards: &Reply) -> BTreeMap<MessageId, String> {
    let mut titles = BTreeMap::new();
    let mut card = None;
    for line in cards.data_lines() {
        if let DataLine::Card { id, severity, firing, .. } = line {
            card = Some((id, severity, firing));
        } else if let DataLine::Alert { title, .. } = line
            && let Some((id, severity, firing)) = card.take()
        {
            titles.insert(id, format!("{}{title}{}", severity_label(severity), others(firing)));
        }
    }
    titles
}

fn others(alerts: u64) -> String {
    if alerts > 1 { format!(" (1 of {alerts} alerts)") } else { String::new() }
}

/// Returns the title of an incident whose card is not known.
pub(super) fn title_of_text(text: &str) -> String {
    let alerts = text.split(LINE_SEPARATOR).filter(|line| line.starts_with("FIRING ")).count();
    Alert::from_text(text).title + &others(alerts as u64)
}

/// Sums up a later notification of Alertmanager in one line. Returns `None` for any other text.
pub(super) fn summarize_notification(text: &str) -> Option<String> {
    match text.split_once(' ')? {
        ("FIRING", _) => Some(format!("update: {}", title_of_text(text))),
        ("RESOLVED", _) => Some(format!("recovered: {}", title_of_text(&text.replace("RESOLVED ", "FIRING ")))),
        _ => None,
    }
}

/// Says what to do about a failed page.
pub(super) fn remedy(result: &PageResult, me: &str) -> &'static str {
    match result.outcome {
        PageOutcome::Unreachable if result.account == me || result.account == "@all" => "/phone sets up your phone",
        PageOutcome::Unreachable => "reach them in another way, and ask them to set up their phone",
        _ => "tell the operator, who finds the cause with `plainsong status` or in the log",
    }
}

/// Returns the state in which its events have left an incident.
pub(super) fn describe_state(events: &[&ChatEvent], me: &str) -> String {
    let Some(ChatEvent { what, by, .. }) = events.iter().rfind(|event| event.incident().is_some()) else {
        return String::new();
    };
    let who = if by == me { "you" } else { by };
    match (what.as_str(), events.last().and_then(|event| event.page_result())) {
        ("acknowledged" | "resolved", _) => format!("{what} by {who}"),
        (_, Some(result)) if result.is_failure() => format!("{}; {}", result.describe(me), remedy(&result, me)),
        ("paged", _) => format!("paged {who}"),
        _ => "not acknowledged".to_owned(),
    }
}

/// Formats the whole reply to `incidents|ids|cards`.
pub(super) fn describe_cards(cards: &Reply, formatter: &MessageFormatter) -> Vec<String> {
    let mut lines = Vec::new();
    for line in cards.data_lines() {
        match line {
            DataLine::Card { id, room, from, triggered, firing, .. } => {
                let time = formatter.day_and_time(triggered);
                lines
                    .push(format!("incident {id} in {room}, from {from} on {time}, with {}", counted(firing, "alert")));
            }
            DataLine::CardSnooze { by, until } => {
                lines.push(format!("  snoozed across flaps by {by} until {}", formatter.day_and_time(until)))
            }
            DataLine::Alert { state: "firing", severity, title, .. } => {
                lines.push(format!("  {}{title}", severity_label(severity)))
            }
            DataLine::Alert { state, severity, title, .. } => {
                lines.push(format!("  {state}: {}{title}", severity_label(severity)))
            }
            DataLine::AlertDescription { text } => {
                lines.extend(text.split(LINE_SEPARATOR).map(|line| format!("{INDENT}{line}")))
            }
            DataLine::AlertLabel { name, value } | DataLine::AlertLink { name, url: value } => {
                lines.push(format!("{INDENT}{name}: {value}"))
            }
            _ => {}
        }
    }
    lines
}

//! Reads an alert from a text, and shortens texts without breaking their links. No rule depends on this, so a release may improve it.

use crate::limits::ALERT_TITLE_BYTES_MAX;
use crate::types::pager::{Alert, AlertLink};

/// The maximum number of characters in the name of a recurring alert.
const ALERT_NAME_CHARS_MAX: usize = 80;
/// A text is searched for this many links.
const FOUND_LINKS_MAX: usize = 20;
const LINE_BREAKS: [char; 2] = ['\n', '\u{2028}'];

impl Alert {
    /// The labels that usually tell apart the alerts of one host or exporter, the most telling first.
    pub const PART_LABELS: [&str; 11] = [
        "mountpoint",
        "device",
        "persistentvolumeclaim",
        "deployment",
        "statefulset",
        "daemonset",
        "job_name",
        "queue",
        "topic",
        "datname",
        "name",
    ];

    /// Makes the first line of a text the title, and the rest the description.
    pub fn from_text(text: &str) -> Self {
        let text = text.trim();
        let prose = text.trim_start_matches("```").trim_start();
        let (first, rest) = prose.split_once(LINE_BREAKS).unwrap_or((prose, ""));
        // The templates of Alertmanager and Grafana begin with the state, which the incident outlives.
        let after_state = first.strip_prefix("[FIRING").and_then(|rest| rest.split_once("] "));
        let title = after_state.map_or(first, |(_, title)| title);
        let mut alert = Self {
            name: recurring_name(&shorten(title, ALERT_TITLE_BYTES_MAX)),
            title: title.to_owned(),
            description: if title.len() > ALERT_TITLE_BYTES_MAX { text } else { rest }.to_owned(),
            links: AlertLink::find_all(text),
            ..Self::default()
        };
        if let Some(line) = first.strip_prefix("FIRING ") {
            alert.read_notification_line(line);
        } else if after_state.is_some() {
            title.split(' ').next().unwrap_or_default().clone_into(&mut alert.name);
        }
        alert.bounded()
    }

    /// Reads `Name: summary; description (labels) link`, as which the web port prints an alert of Alertmanager.
    fn read_notification_line(&mut self, line: &str) {
        let mut words = line;
        while let Some((before, last)) = words.rsplit_once(' ')
            && (last == "runbook:" || AlertLink::new("", last).is_some())
        {
            words = before;
        }
        let source = line[words.len()..].split_whitespace().next();
        self.links.extend(source.and_then(|url| AlertLink::new(AlertLink::SOURCE, url)));
        if let Some((before, labels)) = words.rsplit_once(" (").filter(|(_, labels)| labels.contains('=')) {
            let labels = labels.rsplit_once(')').map_or(labels, |(labels, _)| labels).split(", ");
            self.labels = labels
                .filter_map(|label| label.split_once('='))
                .map(|(name, value)| (name.into(), value.into()))
                .collect();
            words = before;
        }
        let (title, description) = words.split_once("; ").unwrap_or((words, ""));
        description.clone_into(&mut self.description);
        let value_of =
            |wanted: &&str| self.labels.iter().find(|(name, _)| name == wanted).map(|(_, value)| value.as_str());
        let subjects = [Self::PART_LABELS.iter().find_map(value_of), value_of(&"instance")];
        let subject =
            Vec::from_iter(subjects.into_iter().flatten().filter(|value| !contains_words(title, value))).join(", ");
        self.title = if subject.is_empty() { title.to_owned() } else { format!("{title} ({subject})") };
    }
}

impl AlertLink {
    /// Finds the links in a text. The words just before a link, or the link itself, show whether it is the runbook or the source.
    pub fn find_all(text: &str) -> Vec<Self> {
        let mut links = Vec::new();
        let mut end = 0;
        let starts = text.match_indices("http").map(|(start, _)| start);
        for start in starts
            .filter(|start| ["http://", "https://"].iter().any(|web| text[*start..].starts_with(web)))
            .take(FOUND_LINKS_MAX)
        {
            let Some(before) = text.get(end..start) else { continue };
            let word = text[start..]
                .split(|char: char| char.is_whitespace() || "<>\"`".contains(char))
                .next()
                .unwrap_or_default();
            end = start + word.len();
            let is_in_brackets = !word.contains(['(', '[']);
            let url = word.trim_end_matches(|char| ".,;:!?'*".contains(char) || is_in_brackets && ")]".contains(char));
            let label = before.trim_end_matches([' ', ':', '=', '(', '<']).rsplit(char::is_whitespace).next();
            let name = match label.unwrap_or_default().to_lowercase() {
                label if label.contains("runbook") || url.contains("runbook") => Self::RUNBOOK,
                label if label == "source" => Self::SOURCE,
                _ => "",
            };
            links.extend(Self::new(name, url));
        }
        links
    }
}

/// Returns whether `text` has `words`, other than within a longer word or path: `db10` lacks `db1`, and `/var/log` lacks `/var`.
pub fn contains_words(text: &str, words: &str) -> bool {
    fn continues(mut beside: impl Iterator<Item = char>) -> bool {
        // A full stop joins only if more follows.
        let next = beside.next().and_then(|char| if char == '.' { beside.next() } else { Some(char) });
        next.is_some_and(|char| char.is_alphanumeric() || "/_-".contains(char))
    }
    let is_whole = |at| !continues(text[..at].chars().rev()) && !continues(text[at + words.len()..].chars());
    words.is_empty() || text.match_indices(words).map(|(at, _)| at).any(is_whole)
}

/// Cuts a text to at most `bytes_max` bytes, and marks the cut. A link is whole or absent.
pub fn shorten(text: &str, bytes_max: usize) -> String {
    const MARK: &str = " …";
    if text.len() <= bytes_max {
        return text.to_owned();
    }
    let end = text.floor_char_boundary(bytes_max.saturating_sub(MARK.len()));
    let start = text[..end].trim_end_matches(|char: char| !char.is_whitespace()).len();
    let word = text[start..].split(char::is_whitespace).next().unwrap_or_default();
    let end = match word.split_once("://") {
        Some((before, _)) if start + word.len() > end => {
            end.min(start + before.trim_end_matches(|char: char| char.is_ascii_alphabetic()).len())
        }
        _ => end,
    };
    // Without the space, a phone would take the mark for a part of the link before it.
    format!("{}{MARK}", text[..end].trim_end()).trim_start().to_owned()
}

/// Returns what the incidents of a recurring alert have in common: the name of Alertmanager's rule, or else the first line without its
/// measurements. A deduplication key would not do, because many senders make up a new one for each outage.
pub(crate) fn recurring_name(text: &str) -> String {
    let first_line = text.split('\u{2028}').find(|line| !line.trim().is_empty()).unwrap_or_default();
    let mut name = first_line.strip_prefix("FIRING ").unwrap_or(first_line);
    if first_line.starts_with("FIRING ") || first_line.starts_with("heartbeat ") {
        for details in [": ", " (", " [", " http://", " https://"] {
            name = name.split_once(details).map_or(name, |(name, _)| name);
        }
    }
    let words = name.split([' ', '|']).filter(|word| !word.is_empty()).map(|word| {
        let rest = word.trim_start_matches(|char: char| char.is_ascii_digit() || char == '.');
        // An IP address names a host.
        let is_number = word.starts_with(|char: char| char.is_ascii_digit()) && word.matches('.').count() < 3;
        if is_number { format!("…{rest}") } else { word.to_owned() }
    });
    Vec::from_iter(words).join(" ").chars().take(ALERT_NAME_CHARS_MAX).collect()
}

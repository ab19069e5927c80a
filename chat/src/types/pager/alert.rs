//! One type for the alerts of all senders. The web port reads each sender's format into it, and the state keeps it beside the message.

mod list;
#[cfg(test)]
mod tests;
mod text;

use super::Severity;
use crate::limits::{
    ALERT_DESCRIPTION_BYTES_MAX, ALERT_LABELS_BYTES_MAX, ALERT_LINK_BYTES_MAX, ALERT_LINKS_MAX, ALERT_NAME_BYTES_MAX,
    ALERT_TITLE_BYTES_MAX,
};
pub use list::AlertList;
pub(crate) use text::recurring_name;
pub use text::{contains_words, shorten};

/// What a sender says about one problem. All its texts are plain, and mention nobody.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Alert {
    /// What tells it from the other alerts of its group. Without groups, the incident's deduplication key is all the identity that it has.
    pub identity: Option<AlertIdentity>,
    /// Whether the problem is over.
    pub is_resolved: bool,
    /// What the alerts of one rule have in common, such as `DiskFilling`.
    pub name: String,
    /// One line that says what is wrong.
    pub title: String,
    /// How serious the sender says that it is.
    pub severity: Option<Severity>,
    /// Further lines, with U+2028 between them.
    pub description: String,
    /// Names with their values.
    pub labels: Vec<(String, String)>,
    /// The runbook and the source come first.
    pub links: Vec<AlertLink>,
}

/// A hash of an alert's labels, below 2^63.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AlertIdentity(pub u64);

/// A whole `http` or `https` address, with the words for its button.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlertLink {
    name: String,
    url: String,
}

impl AlertLink {
    /// The name of a link to instructions.
    pub const RUNBOOK: &'static str = "Runbook";
    /// The name of a link to the alert in its monitor.
    pub const SOURCE: &'static str = "Source";

    /// Returns `None` unless `url` is a web address within the limit. A link without a name gets that of its host.
    pub fn new(name: &str, url: &str) -> Option<Self> {
        let url = url.trim().replace(' ', "%20");
        let (scheme, rest) = url.split_once("://")?;
        let host = rest.split(['/', '\\', '?', '#']).next()?.rsplit('@').next()?;
        let is_web = ["http", "https"].iter().any(|web| scheme.eq_ignore_ascii_case(web)) && !host.is_empty();
        // A sender marks a text that it has cut with an ellipsis.
        let is_broken = url.contains(|char: char| char.is_whitespace() || char.is_control() || char == '…');
        if !is_web || is_broken || url.len() > ALERT_LINK_BYTES_MAX {
            return None;
        }
        let name = match clean_name(name) {
            name if name.to_lowercase().contains("runbook") => Self::RUNBOOK.to_owned(),
            name if name.is_empty() => clean_name(host),
            name => name,
        };
        Some(Self { name, url })
    }

    /// Returns the words for the button, which contain no `|`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the address.
    pub fn url(&self) -> &str {
        &self.url
    }
}

impl Alert {
    /// Returns the address of the runbook.
    pub fn runbook(&self) -> Option<&str> {
        self.links.iter().find(|link| link.name == AlertLink::RUNBOOK).map(AlertLink::url)
    }

    /// Fits the alert to the limits, because no alert may be refused for its size or its characters.
    fn bounded(mut self) -> Self {
        self.title = clean_line(&self.title, ALERT_TITLE_BYTES_MAX);
        if self.title.trim_matches('…').is_empty() {
            "Incident".clone_into(&mut self.title);
        }
        self.name = clean_name(if self.name.trim().is_empty() { &self.title } else { &self.name });
        let description = shorten(self.description.trim(), ALERT_DESCRIPTION_BYTES_MAX).replace('\n', "\u{2028}");
        self.description = shorten(&description.replace(char::is_control, " "), ALERT_DESCRIPTION_BYTES_MAX);

        let mut bytes = 0;
        let labels =
            self.labels.iter().map(|(name, value)| (clean_name(name), clean_line(value, ALERT_TITLE_BYTES_MAX)));
        let fitting = labels.take_while(|(name, value)| {
            bytes += "label=|\t".len() + name.len() + value.len();
            bytes <= ALERT_LABELS_BYTES_MAX
        });
        self.labels = fitting.collect();

        let mut links = std::mem::take(&mut self.links);
        links.sort_by_key(|link| (link.name != AlertLink::RUNBOOK, link.name != AlertLink::SOURCE));
        for link in links {
            if self.links.len() < ALERT_LINKS_MAX
                && self.links.iter().all(|other| other.url != link.url && other.name != link.name)
            {
                self.links.push(link);
            }
        }
        self
    }
}

fn clean_line(text: &str, bytes_max: usize) -> String {
    let text = shorten(text.trim(), 2 * bytes_max);
    let words = text.split(|char: char| char.is_whitespace() || char.is_control()).filter(|word| !word.is_empty());
    shorten(&Vec::from_iter(words).join(" "), bytes_max)
}

fn clean_name(name: &str) -> String {
    clean_line(name, ALERT_NAME_BYTES_MAX).replace('|', "/")
}

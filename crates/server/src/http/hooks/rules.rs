//! Applies a sender's rules to a body. The first rule whose conditions hold describes it.
//!
//! Places in a body are JSON pointers, such as `/incident/state`. Words are compared without case, and a number counts as its digits.

use chat::pager::{Alert, AlertLink, Severity, contains_words};
use chat::{Millis, Reading};
use serde_json::Value;

use super::fields::telling_fields;
use super::notification::Notification;
use super::values::{first_text, parse_time, text_at};
use crate::http::posts::layout::{clean, join_lines, shown};
use crate::http::posts::monitor::Fingerprint;
use crate::text::LINE_SEPARATOR;

/// The number of labels that are taken from one place.
const LABELS_MAX: usize = 20;

/// A test of a body.
#[derive(Clone, Copy)]
pub enum Condition<'a> {
    /// The place has a value that is not empty.
    Has(&'a str),
    /// The place has this word.
    Is(&'a str, &'a str),
    /// The text at the place begins with one of these.
    Begins(&'a str, &'a [&'a str]),
    /// The place has a list without items.
    HasNoItems(&'a str),
}

/// Where a sender says when the state of an alert changed.
#[derive(Clone, Copy)]
pub enum Times<'a> {
    /// It does not say.
    None,
    /// One place has the time of the change.
    Change(&'a str),
    /// Each outage has an id of its own, a beginning, and perhaps an end.
    Outage { began: &'a str, ended: &'a str },
}

/// Describes one kind of body.
#[derive(Clone, Copy)]
pub struct Rule<'a> {
    /// What must all hold for the rule to apply.
    pub when: &'a [Condition<'a>],
    /// What the body means. An alert becomes a recovery by its state.
    pub reading: Reading,
    /// Keeps the ids of this rule apart from those of the sender's other rules.
    pub id_prefix: &'a str,
    /// The places that together identify the alert.
    pub id: &'a [&'a str],
    /// The place of the state.
    pub state: &'a str,
    /// The usual states of a firing alert. Any other state fires too, is shown, and stands in for a missing severity.
    pub firing: &'a [&'a str],
    /// The states that resolve the alert.
    pub resolved: &'a [&'a str],
    /// The place of the state before this change. If that is a resolved one, the outage is new.
    pub previous_state: &'a str,
    pub times: Times<'a>,
    /// Places that differ between two notifications with the same text, but not between their copies.
    pub occurrence: &'a [&'a str],
    /// A fixed title.
    pub heading: &'a str,
    /// The first of these places that has a text gives the title. Without one, the description's first line does.
    pub title: &'a [&'a str],
    /// The first of these places that has a text names what is affected.
    pub subject: &'a [&'a str],
    /// The places of the description's paragraphs.
    pub description: &'a [&'a str],
    /// The place of an object of unknown layout, whose most telling fields follow them.
    pub details: &'a str,
    /// Sentences that follow the description if their condition holds.
    pub notes: &'a [(Condition<'a>, &'a str)],
    /// Names with their places. A place without a name has labels of its own.
    pub labels: &'a [(&'a str, &'a str)],
    pub severity: &'a str,
    /// The words for a severity that is a number, from 0 on.
    pub numbered_severities: &'a [&'a str],
    /// The place of the alert's address.
    pub link: &'a str,
}

/// A rule for an alert of which nothing is known, to fill the fields that another rule does not need.
pub const ALERT: Rule = Rule {
    when: &[],
    reading: Reading::Alert,
    id_prefix: "",
    id: &[],
    state: "",
    firing: &[],
    resolved: &[],
    previous_state: "",
    times: Times::None,
    occurrence: &[],
    heading: "",
    title: &[],
    subject: &[],
    description: &[],
    details: "",
    notes: &[],
    labels: &[],
    severity: "",
    numbered_severities: &[],
    link: "",
};

/// Reads a body by the rules of the sender with this name, or says why it cannot be read.
pub fn apply(sender: &str, rules: &[Rule<'_>], body: &Value) -> Result<Notification, String> {
    let rule = rules.iter().find(|rule| rule.when.iter().all(|condition| condition.holds(body)));
    rule.and_then(|rule| rule.read(sender, body)).ok_or_else(|| "it lacks the fields of an alert".to_owned())
}

impl Condition<'_> {
    fn holds(self, body: &Value) -> bool {
        match self {
            Self::Has(place) => !text_at(body, place).is_empty(),
            Self::Is(place, word) => text_at(body, place).eq_ignore_ascii_case(word),
            Self::Begins(place, starts) => starts.iter().any(|start| text_at(body, place).starts_with(start)),
            Self::HasNoItems(place) => body.pointer(place).and_then(Value::as_array).is_some_and(Vec::is_empty),
        }
    }
}

impl Rule<'_> {
    fn read(&self, sender: &str, body: &Value) -> Option<Notification> {
        if self.reading == Reading::Ignored {
            return Some(Notification::ignored());
        }
        let texts = |places: &[&str]| Vec::from_iter(places.iter().map(|place| text_at(body, place)));
        let id = texts(self.id).join("/").trim_end_matches('/').to_owned();
        let state = text_at(body, self.state);
        let is_among = |words: &[&str]| !state.is_empty() && words.iter().any(|word| word.eq_ignore_ascii_case(&state));
        let is_resolved = self.reading == Reading::Recovery || is_among(self.resolved);

        let mut alert = self.read_alert(body, &id)?;
        let has_own_state = !state.is_empty() && !is_resolved && !is_among(self.firing);
        if has_own_state {
            alert.labels.insert(0, ("state".to_owned(), state.clone()));
        }
        let labels = join_lines(alert.labels.iter().map(|(name, value)| format!("{name}: {value}")));
        let link = text_at(body, self.link);
        let parts = vec![alert.title.clone(), alert.description.clone(), labels, link];

        let time = self.read_time(body, is_resolved);
        let occurrence = texts(self.occurrence).concat() + &time.map(|time| time.0.to_string()).unwrap_or_default();
        let identifying = [sender, &id, &state, &occurrence].into_iter().chain(parts.iter().map(String::as_str));
        Some(Notification {
            reading: if is_resolved { Reading::Recovery } else { self.reading },
            id: (!id.is_empty()).then(|| format!("{sender}:{}{id}", self.id_prefix)),
            time,
            implied_severity: Severity::new(&state).filter(|_| has_own_state),
            is_reminder: false,
            is_new: self
                .resolved
                .iter()
                .any(|word| !word.is_empty() && Condition::Is(self.previous_state, word).holds(body)),
            fingerprint: Fingerprint::of(identifying),
            is_unique: !occurrence.is_empty(),
            shows_state: !state.is_empty(),
            posts_recovery: false,
            parts,
            alert,
        })
    }

    /// Returns `None` if the body has neither a text nor an id.
    fn read_alert(&self, body: &Value, id: &str) -> Option<Alert> {
        let notes =
            self.notes.iter().filter(|(condition, _)| condition.holds(body)).map(|(_, note)| (*note).to_owned());
        let details =
            body.pointer(self.details).filter(|_| !self.details.is_empty()).map(telling_fields).unwrap_or_default();
        let mut description =
            join_lines(self.description.iter().map(|place| text_at(body, place)).chain(details).chain(notes));
        let mut name = format!("{}{}", self.heading, first_text(body, self.title)).replace(LINE_SEPARATOR, " ");
        if name.is_empty() {
            let (first, rest) = description.split_once(LINE_SEPARATOR).unwrap_or((&description, ""));
            name = if first.is_empty() { id } else { first }.to_owned();
            description = rest.trim().to_owned();
        }
        if name.is_empty() {
            return None;
        }
        let subject = first_text(body, self.subject).replace(LINE_SEPARATOR, " ");
        let mut links = Vec::from_iter(AlertLink::new(AlertLink::SOURCE, &text_at(body, self.link)));
        links.extend(AlertLink::find_all(&description));
        let severity = text_at(body, self.severity);
        let numbered = severity.parse().ok().and_then(|number: usize| self.numbered_severities.get(number));
        let mut labels = Vec::new();
        for label in self.labels.iter().flat_map(|(name, place)| read_labels(body, name, place)) {
            if !labels.contains(&label) {
                labels.push(label);
            }
        }
        Some(Alert {
            title: if contains_words(&name, &subject) { name.clone() } else { format!("{name} ({subject})") },
            name,
            // Google has a word for the lack of one.
            severity: Severity::new(numbered.copied().unwrap_or(&severity))
                .filter(|word| word.as_str() != "no-severity"),
            description,
            labels,
            links,
            ..Alert::default()
        })
    }

    fn read_time(&self, body: &Value, is_resolved: bool) -> Option<Millis> {
        let time = |place| parse_time(&text_at(body, place));
        match self.times {
            Times::None => None,
            Times::Change(place) => time(place),
            // Even a recovery without a time of its own is newer than its outage.
            Times::Outage { began, ended } if is_resolved => {
                time(ended).max(time(began).map(|time| Millis(time.0 + 1)))
            }
            Times::Outage { began, .. } => time(began),
        }
    }
}

/// Reads one label or, without a `name`, those of an object or of a list of names and values.
fn read_labels(body: &Value, name: &str, place: &str) -> Vec<(String, String)> {
    let mut labels = match body.pointer(place) {
        _ if !name.is_empty() => vec![(name.to_owned(), text_at(body, place))],
        Some(Value::Object(fields)) => {
            fields.iter().take(LABELS_MAX).map(|(name, value)| (clean(name), shown(value))).collect()
        }
        Some(Value::Array(items)) => {
            items.iter().take(LABELS_MAX).map(|item| (shown(&item["name"]), shown(&item["value"]))).collect()
        }
        _ => Vec::new(),
    };
    labels.retain(|(name, value)| !name.is_empty() && !value.is_empty());
    labels
}

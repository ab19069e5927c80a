//! What a hook has read, and the requests of the line protocol that carry it out.

use chat::pager::{Alert, AlertList, Arrival, Dedup, Severity};
use chat::requests::numbers::SEND;
use chat::{Key, KeyPurpose, Millis, Name, Reading};

use crate::http::posts::dedup::fit_dedup;
use crate::http::posts::layout::{fit_parts, join_lines};
use crate::http::posts::monitor::{Fingerprint, MonitorPrefix};
use crate::http::posts::reminders::Likeness;
use crate::text::{key_of, shortened, split_message};

/// The meaning of one request for a hook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notification {
    /// How the request was understood.
    pub reading: Reading,
    /// What identifies the alert among those of all senders.
    pub(super) id: Option<String>,
    /// When the state of the alert changed, by the sender's clock.
    pub(super) time: Option<Millis>,
    /// Whether the alert was well just before.
    pub(super) is_new: bool,
    /// Whether it only repeats that the alert fires, without saying how bad it is.
    pub(super) is_reminder: bool,
    /// Is equal for all copies. Bodies are not, because they name their subscription.
    pub(super) fingerprint: Fingerprint,
    /// Whether the fingerprint differs for each event, even if the text is the same.
    pub(super) is_unique: bool,
    /// Whether a message must begin with the state, because its text does not say it.
    pub(super) shows_state: bool,
    /// Whether a recovery is also posted in a room that it pages, because it may match no incident.
    pub(super) posts_recovery: bool,
    /// The parts of the text, each of which is valid in a message.
    pub(super) parts: Vec<String>,
    pub(super) alert: Alert,
    /// The severity if neither the body nor the URL names one.
    pub(super) implied_severity: Option<Severity>,
}

/// A `trigger` or a `resolve`.
#[derive(Debug)]
pub struct IncidentChange {
    prefix: MonitorPrefix,
    /// The request without its key and its prefix.
    pub request: String,
}

impl IncidentChange {
    /// Returns the request line.
    pub fn line(&self, key: &Key, has_own_key: bool, arrival: Option<Arrival>) -> String {
        let prefix = MonitorPrefix { has_own_key, arrival, ..self.prefix.clone() };
        format!("@{key}|{prefix}|{}", self.request)
    }
}

impl Notification {
    /// Creates a notification that has only a text.
    pub(super) fn of_text(reading: Reading, text: String) -> Self {
        Self {
            reading,
            id: None,
            time: None,
            is_new: false,
            is_reminder: false,
            implied_severity: None,
            fingerprint: Fingerprint::of([reading.as_str(), &text]),
            is_unique: false,
            shows_state: false,
            posts_recovery: false,
            parts: vec![text],
            alert: Alert::default(),
        }
    }

    /// Creates a notification that has no effect.
    pub(super) fn ignored() -> Self {
        Self::of_text(Reading::Ignored, String::new())
    }

    /// Returns what a key of this purpose does to an incident in `room`. The text of a trigger has at most `text_bytes`.
    pub fn change(&self, purpose: KeyPurpose, room: &Name, text_bytes: usize) -> Option<IncidentChange> {
        let prefix = MonitorPrefix {
            fingerprint: Some(self.fingerprint),
            time: self.time,
            is_hook: true,
            is_new: self.is_new,
            is_reminder: self.is_reminder,
            ..MonitorPrefix::default()
        };
        match self.reading {
            _ if purpose != KeyPurpose::Page => None,
            Reading::Alert | Reading::Unreadable => {
                // Without an id, only the copies of this notification share its incident.
                let dedup = self.dedup().or_else(|| fit_dedup(&format!("hook:{}", self.fingerprint)))?;
                let alerts = Some(AlertList::new([self.alert.clone()], 0));
                let is_numbered = self.is_unique && self.time.is_none();
                Some(IncidentChange {
                    prefix: MonitorPrefix { severity: self.alert.severity.clone(), alerts, is_numbered, ..prefix },
                    request: format!("trigger|{room}||{dedup}|{}", fit_parts(self.parts.clone(), text_bytes)),
                })
            }
            Reading::Recovery => Some(IncidentChange { prefix, request: format!("resolve|{room}|{}", self.dedup()?) }),
            Reading::Report | Reading::Message | Reading::Confirmation | Reading::Ignored => None,
        }
    }

    fn dedup(&self) -> Option<Dedup> {
        fit_dedup(self.id.as_ref()?)
    }

    /// Returns the texts of the messages that a key of this purpose sends, each of at most `text_bytes`.
    pub fn messages(&self, purpose: KeyPurpose, text_bytes: usize) -> Vec<String> {
        let pages = purpose == KeyPurpose::Page;
        let state = match self.reading {
            Reading::Ignored => return Vec::new(),
            Reading::Alert | Reading::Unreadable if pages => return Vec::new(),
            Reading::Recovery if pages && self.id.is_some() && !self.posts_recovery => return Vec::new(),
            Reading::Alert if self.shows_state => "FIRING ",
            Reading::Recovery if self.shows_state => "RESOLVED ",
            _ => "",
        };
        split_message(&shortened(&format!("{state}{}", join_lines(self.parts.clone()))), text_bytes)
    }

    /// Returns the idempotency key of the first message that `from` sends, which every replica computes alike, and what another
    /// notification with that key has in common with it.
    pub fn message_key(&self, from: &Name, room: &Name) -> (Key, Likeness) {
        let key = key_of(&[&"hook", &from.as_str(), &room.as_str(), &self.fingerprint.to_string()]);
        (key, if self.is_unique { Likeness::SameEvent } else { Likeness::SameText })
    }
}

/// Returns the request that sends part number `at` of a notification's text. The prefix keeps it from mentioning anyone.
pub fn message_line(first_key: &Key, at: usize, room: &Name, text: &str) -> String {
    let key = if at == 0 { first_key.clone() } else { key_of(&[&first_key.as_str(), &at.to_string()]) };
    format!("@{key}|{}|{SEND}|{room}|{text}", MonitorPrefix::default())
}

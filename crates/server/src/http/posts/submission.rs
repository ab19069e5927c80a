//! Decides which requests of the line protocol carry out a `POST` of text.
//!
//! The first request stores the beginning of the text. The keys of the later ones are derived from its key and its reply. So a sender's
//! retry completes a `POST` that was interrupted, and a repeat of a completed one changes nothing.
//!
//! The state recognizes copies of a notification's trigger and resolve by their fingerprint. Each
//! copy must reach it, so their keys are not derived from the body.

use chat::limits::{DEDUP_BYTES_MAX, KEY_BYTES_MAX, NAME_BYTES_MAX};
use chat::pager::{AlertList, Arrival, Dedup};
use chat::requests::numbers::SEND;
use chat::{ErrCode, Key, MessageId, Name, Reading};
use plainsong_replica::session::messages::PostedReply;

use super::PostContent;
use super::dedup::fit_dedup;
use super::monitor::MonitorPrefix;
use super::reply::{RefusedPost, Stored};
use crate::text::{key_of, parts, parts_after, split_message};

/// The maximum bytes of a `send` line besides the message's text: the key, the recipient and the separators.
const ENVELOPE_BYTES_MAX: usize = KEY_BYTES_MAX + NAME_BYTES_MAX + 10;

/// The number of bytes by which a `trigger` line can be longer than a `send` line with the same text.
pub const TRIGGER_EXTRA_BYTES: usize = MonitorPrefix::BYTES_MAX + "trigger||".len() + DEDUP_BYTES_MAX;

/// Returns the size of the longest text that fits into a request line of `line_bytes`, whatever its idempotency key and its recipient.
pub fn text_bytes_max(line_bytes: usize) -> usize {
    line_bytes.saturating_sub(ENVELOPE_BYTES_MAX)
}

/// Returns the request line that triggers an incident in `room`. `text` must be a valid message text.
pub fn trigger_line(key: &Key, prefix: &MonitorPrefix, room: &Name, dedup: Option<&Dedup>, text: &str) -> String {
    let dedup = dedup.map_or("", Dedup::as_str);
    format!("@{key}|{prefix}|trigger|{room}||{dedup}|{text}")
}

/// What the path of a `POST` asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PostKind {
    /// `/rooms/ops` or `/users/bob`: the text is an ordinary message.
    Message,
    /// `/rooms/ops/incidents`: the text triggers an incident, or says that its alerts are resolved.
    Incident,
}

/// A posted text with its recipient and its effect on an incident, if any. It produces the requests that carry out the `POST`.
#[derive(Debug)]
pub struct Submission {
    to: Name,
    content: PostContent,
    action: Action,
    line_bytes: usize,
    /// The alerts of a trigger.
    alerts: Option<AlertList>,
    /// When a monitor's `POST` arrived.
    pub arrival: Option<Arrival>,
    /// Where the parts of an ordinary message go, if they are replies.
    pub thread: Option<Thread>,
}

/// The parameters `reply` and `broadcast`.
#[derive(Clone, Copy, Debug)]
pub struct Thread {
    /// The message that is replied to.
    pub original: MessageId,
    /// Whether the reply is also shown in the room.
    pub is_broadcast: bool,
}

#[derive(Debug)]
enum Action {
    Send,
    Trigger(Option<Dedup>),
    SendAndResolve(Dedup),
}

impl Submission {
    /// Creates the submission for a `POST`. `dedup` is the incident's deduplication key from the URL's query; the group
    /// key of an alert notification takes precedence over it.
    pub fn new(kind: PostKind, to: Name, content: PostContent, dedup: Option<&str>, line_bytes: usize) -> Self {
        let group = content.alert_group.as_ref();
        let dedup = || group.and_then(|group| fit_dedup(&group.key)).or_else(|| fit_dedup(dedup?));
        let action = match kind {
            PostKind::Message => Action::Send,
            PostKind::Incident if group.is_none_or(|group| group.is_firing) => {
                // The state looks for copies only among the notifications with one dedup.
                let derived = group.map(|group| format!("alert:{}", group.fingerprint));
                Action::Trigger(dedup().or_else(|| fit_dedup(&derived?)))
            }
            PostKind::Incident => dedup().map_or(Action::Send, Action::SendAndResolve),
        };
        let alerts = matches!(action, Action::Trigger(_)).then(|| content.alerts());
        Self { to, content, action, line_bytes, alerts, arrival: None, thread: None }
    }

    /// Returns whether the state recognizes copies of the first request.
    fn is_recognized_trigger(&self) -> bool {
        matches!(self.action, Action::Trigger(_)) && self.is_notification()
    }

    fn prefix(&self) -> MonitorPrefix {
        let group = self.content.alert_group.as_ref();
        MonitorPrefix {
            fingerprint: group.map(|group| group.fingerprint),
            time: group.and_then(|group| group.time),
            arrival: self.arrival,
            alerts: self.alerts.clone(),
            severity: self.content.severity.clone().filter(|_| matches!(self.action, Action::Trigger(_))),
            ..MonitorPrefix::default()
        }
    }

    /// Returns whether only [`Self::notification_key`] keeps copies from repeating the first request.
    pub fn needs_notification_key(&self) -> bool {
        self.is_notification() && !self.is_recognized_trigger()
    }

    /// Returns how the `POST` was understood.
    pub fn reading(&self) -> Reading {
        match self.action {
            Action::Send => Reading::Message,
            Action::Trigger(_) => Reading::Alert,
            Action::SendAndResolve(_) => Reading::Recovery,
        }
    }

    /// Returns whether the body was an alert notification.
    pub fn is_notification(&self) -> bool {
        self.content.alert_group.is_some()
    }

    /// Derives the first idempotency key of a notification from its body, so that every replica computes the same one.
    pub fn notification_key(&self, from: &Name, body: &[u8]) -> Key {
        let key = key_of(&[&from.as_str(), &self.to.as_str(), &self.content.text.as_str(), &body]);
        // The same notification may also be posted as an ordinary message, and a key belongs to one request.
        match &self.action {
            Action::Send => match self.reply_head() {
                Some(head) => key_of(&[&key.as_str(), &head]),
                None => key,
            },
            Action::Trigger(None) => key_of(&[&key.as_str(), &"trigger"]),
            Action::Trigger(Some(dedup)) | Action::SendAndResolve(dedup) => {
                key_of(&[&key.as_str(), &"incident", &dedup.as_str()])
            }
        }
    }

    /// Returns the request that stores the text, or its first part if it is split into several messages.
    pub fn first_request(&self, key: &Key) -> String {
        match &self.action {
            Action::Trigger(dedup) => {
                trigger_line(key, &self.prefix(), &self.to, dedup.as_ref(), &self.incident_texts()[0])
            }
            Action::Send | Action::SendAndResolve(_) => self.send_lines(key).swap_remove(0),
        }
    }

    /// Returns the requests that complete the `POST` after its first request. They send the remaining parts of a long text, and possibly
    /// resolve an incident. The first request had the idempotency key `key` and the result `first`. `is_own_key` says whether the sender
    /// chose that key. `fresh` is a random key.
    pub fn later_requests(&self, key: &Key, is_own_key: bool, fresh: &Key, first: &Stored) -> Vec<String> {
        let id = first.id.0.to_be_bytes();
        match &self.action {
            Action::Send => self.send_lines(key).split_off(1),
            Action::SendAndResolve(_) => {
                let mut lines = self.send_lines(key).split_off(1);
                let key = if self.is_notification() && !is_own_key { fresh } else { key };
                let key = key_of(&[&key.as_str(), &"resolve", &id]);
                lines.extend(self.resolve_request(&key, is_own_key));
                lines
            }
            Action::Trigger(_) => {
                // A monitor that repeats a long text must not fill the room with copies of its later parts.
                let key = if let Some(group) = &self.content.alert_group {
                    // A copy has the reply of its original, including the time.
                    let changed_at = if first.is_changed { first.time.0 } else { 0 };
                    key_of(&[&id, &group.content.to_string(), &changed_at.to_be_bytes()])
                } else if is_own_key || first.is_changed {
                    key.clone()
                } else {
                    key_of(&[&id, &self.content.text.as_str()])
                };
                let line = |(at, text): (usize, String)| {
                    format!("@{}|{SEND}|{}|{text}", key_of(&[&key.as_str(), &at.to_string()]), self.to)
                };
                self.incident_texts().into_iter().enumerate().skip(1).map(line).collect()
            }
        }
    }

    /// Returns the request that resolves the incident, if the `POST` is a recovery.
    pub fn resolve_request(&self, key: &Key, has_own_key: bool) -> Option<String> {
        let Action::SendAndResolve(dedup) = &self.action else { return None };
        Some(format!("@{key}|{}|resolve|{}|{dedup}", MonitorPrefix { has_own_key, ..self.prefix() }, self.to))
    }

    /// Returns whether one of the [`Self::later_requests`] is done although it was refused: a copy with other links has stored its part.
    pub fn is_done_by_copy(&self, refused: &RefusedPost) -> bool {
        refused.is_err(ErrCode::KeyReused) && self.is_recognized_trigger()
    }

    /// Returns whether a successful `POST` is answered with the reply to its first request, rather than to its last. That is so if it
    /// triggers an incident.
    pub fn answers_with_first_reply(&self) -> bool {
        matches!(self.action, Action::Trigger(_))
    }

    fn send_lines(&self, key: &Key) -> Vec<String> {
        let text = self.content.text.as_str();
        match self.reply_head() {
            Some(head) => parts_after(&head, text, key, self.line_bytes),
            None => parts(text, &self.to, key, self.line_bytes),
        }
    }

    fn reply_head(&self) -> Option<String> {
        self.thread.map(|thread| PostedReply::head(thread.original, thread.is_broadcast, &self.to))
    }

    /// Splits the text independently of the key, because a repeat with another key must have the same first message.
    fn incident_texts(&self) -> Vec<String> {
        split_message(self.content.text.as_str(), text_bytes_max(self.line_bytes))
    }
}

#[cfg(test)]
mod tests {
    use chat::Millis;

    use super::*;
    use crate::http::posts::post_content;
    use crate::http::posts::query::BodyFormat;

    const LINE_BYTES: usize = 1_000;

    fn submission(kind: PostKind, body: &str, dedup: Option<&str>) -> Submission {
        let content = post_content(body.as_bytes(), BodyFormat::Text, text_bytes_max(LINE_BYTES)).expect("a text");
        Submission::new(kind, Name::fold_room("#ops").expect("a name"), content, dedup, LINE_BYTES)
    }

    fn notification(group_key: &str, statuses: &[&str]) -> String {
        let alerts: Vec<_> = statuses.iter().map(|status| serde_json::json!({ "status": status })).collect();
        serde_json::json!({ "receiver": "ops", "groupKey": group_key, "alerts": alerts }).to_string()
    }

    fn key(typed: &str) -> Key {
        Key::new(typed).expect("a key")
    }

    fn stored(id: u64, change: &str) -> Stored {
        Stored { id: MessageId(id), time: Millis(1), is_changed: change == "changed" }
    }

    /// Returns all requests of a submission without their keys and prefixes.
    fn requests(submission: &Submission) -> Vec<String> {
        let mut lines = vec![submission.first_request(&key("k"))];
        lines.extend(submission.later_requests(&key("k"), false, &key("fresh"), &stored(52, "new")));
        let prefix = format!("{}|", submission.prefix());
        lines.iter().map(|line| line.split_once('|').expect("it has a key").1.replace(&prefix, "")).collect()
    }

    #[test]
    fn a_notification_triggers_while_any_alert_fires_and_resolves_afterwards() {
        for (body, dedup, expected) in [
            ("a|b".to_owned(), None, &["trigger|#ops|||a|b"][..]),
            ("a|b".to_owned(), Some("db1"), &["trigger|#ops||db1|a|b"]),
            (
                notification("g", &["resolved", "firing"]),
                Some("db1"),
                &["trigger|#ops||g|FIRING alert\u{2028}RESOLVED alert"],
            ),
            (notification("g", &["resolved"]), None, &["5|#ops|RESOLVED alert", "resolve|#ops|g"]),
            (notification("", &["resolved"]), Some("db1"), &["5|#ops|RESOLVED alert", "resolve|#ops|db1"]),
            (notification("", &["resolved"]), None, &["5|#ops|RESOLVED alert"]),
        ] {
            assert_eq!(requests(&submission(PostKind::Incident, &body, dedup)), expected);
        }
        let message = submission(PostKind::Message, &notification("g", &["resolved"]), Some("db1"));
        assert_eq!(requests(&message), ["5|#ops|RESOLVED alert"]);
    }

    #[test]
    fn a_notification_has_different_keys_as_a_message_and_as_an_incident() {
        let from = Name::fold("alerts").expect("a name");
        for body in [notification("g", &["firing"]), notification("", &["firing"]), notification("g", &["resolved"])] {
            let key = |kind| submission(kind, &body, None).notification_key(&from, body.as_bytes());
            assert_ne!(key(PostKind::Message), key(PostKind::Incident), "{body}");
        }
    }

    #[test]
    fn a_notification_has_another_key_in_each_thread() {
        let from = Name::fold("alerts").expect("a name");
        let body = notification("g", &["firing"]);
        let [none, one, other] = [None, Some(5), Some(6)].map(|id| {
            let thread = id.map(|id| Thread { original: MessageId(id), is_broadcast: false });
            Submission { thread, ..submission(PostKind::Message, &body, None) }.notification_key(&from, body.as_bytes())
        });
        assert!(none != one && one != other);
    }

    #[test]
    fn copies_of_a_notification_reach_the_state() {
        let firing = submission(PostKind::Incident, &notification("", &["firing"]), None);
        assert!(!firing.needs_notification_key());
        assert!(requests(&firing)[0].starts_with("trigger|#ops||alert:"));
        let resolved = submission(PostKind::Incident, &notification("g", &["resolved"]), None);
        let resolve = |is_own, fresh, id| resolved.later_requests(&key("k"), is_own, &key(fresh), &stored(id, "new"));
        assert_ne!(resolve(false, "a", 52), resolve(false, "b", 52));
        assert_eq!(resolve(true, "a", 52), resolve(true, "b", 52));
        assert_ne!(resolve(true, "a", 52), resolve(true, "a", 53));
        let message = submission(PostKind::Message, &notification("g", &["firing"]), None);
        assert!(resolved.needs_notification_key() && message.needs_notification_key());
    }

    #[test]
    fn the_later_parts_of_a_long_trigger_are_stored_again_only_after_a_change() {
        let long = submission(PostKind::Incident, &"disk 3 is full\n".repeat(150), Some("db1"));
        let later = |typed, id, change| long.later_requests(&key(typed), false, &key("fresh"), &stored(id, change));
        assert_eq!(later("a", 52, "new").len(), 2);
        assert_eq!(later("a", 52, "new"), later("b", 52, "same"));
        assert_ne!(later("a", 52, "new"), later("b", 52, "changed"));
        assert_ne!(later("a", 52, "new"), later("b", 53, "new"));
        let text = |typed: &str| long.first_request(&key(typed)).split_off(typed.len() + 1);
        assert_eq!(text("a"), text(&"k".repeat(KEY_BYTES_MAX)));
    }

    #[test]
    fn the_longest_trigger_fits_into_a_line() {
        let room = Name::fold_known_room(&"r".repeat(NAME_BYTES_MAX - 1)).expect("a name");
        let dedup = fit_dedup(&"d".repeat(DEDUP_BYTES_MAX));
        let text = "x".repeat(text_bytes_max(LINE_BYTES));
        let mut prefix = submission(PostKind::Incident, &notification("g", &["firing"]), None).prefix();
        prefix.time = Some(Millis(u64::MAX >> 1));
        let line = trigger_line(&key(&"k".repeat(KEY_BYTES_MAX)), &prefix, &room, dedup.as_ref(), &text);
        assert!(line.len() < LINE_BYTES + TRIGGER_EXTRA_BYTES);
    }
}

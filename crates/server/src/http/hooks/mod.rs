//! The pure logic of `POST /hooks/<sender>/<key>`, which reads the webhooks of hosted services in their own formats.
//!
//! | file | decides |
//! |---|---|
//! | [`senders`] | where each monitor puts an alert's id, state, time and text |
//! | [`rules`] | how such a description is applied to a body |
//! | [`event_lists`] | whether a body has several events, and where each has its fields |
//! | [`repair`] | what invalid JSON was meant to be |
//! | [`size`] | whether a body has too many values to be parsed |
//! | [`values`] | how a JSON value is read as a text or a time |
//! | [`slack`] | whether a message in Slack's format is a recovery, and of which check |
//! | [`github`] | which events of GitHub, Gitea and Forgejo are posted, and in which words |
//! | [`notification`] | which requests carry out what was read |
//! | [`unreadable`] | what is shown of a body that is not in its sender's format |
//! | [`fields`] | which fields of an unknown body say the most |

mod event_lists;
mod fields;
mod github;
pub mod notification;
mod repair;
mod rules;
mod senders;
mod size;
mod slack;
#[cfg(test)]
mod tests;
mod unreadable;
mod values;

use chat::{ErrCode, KeyPurpose, Refusal};
use hyper::{HeaderMap, Method};
use serde_json::Value;

use super::paging::previews::refuse_preview;
use super::paging::routing_key::RoutingKey;
use super::posts::query::{BodyFormat, PostParameters};
use crate::text::to_utf8;
use event_lists::Events;
use notification::Notification;
use senders::{CustomFields, Dialect, HookSender, SENDERS};

/// A request for a hook, without its body. It does not implement `Debug`, because it contains the key.
#[derive(Clone)]
pub struct Hook {
    sender: &'static HookSender,
    /// The key as the path has it.
    secret: String,
    query: String,
    /// The header that names the kind of GitHub's event.
    event: String,
}

impl Hook {
    /// Parses the head of a request. Returns the hook and its routing key.
    pub fn parse(path: &str, query: Option<&str>, headers: &HeaderMap) -> Result<(Self, RoutingKey), Refusal> {
        let ["", "hooks", name, secret] = path.trim_end_matches('/').splitn(5, '/').collect::<Vec<_>>()[..] else {
            return Err(Refusal::new(ErrCode::BadRequest, "a hook names a sender and a key: /hooks/sns/KEY"));
        };
        let Some(sender) = SENDERS.iter().find(|sender| sender.name.eq_ignore_ascii_case(name)) else {
            let names = Vec::from_iter(SENDERS.iter().map(|sender| sender.name)).join(", ");
            return Err(Refusal::new(ErrCode::BadRequest, format!("the sender in the URL must be one of {names}")));
        };
        let event = headers.get("x-github-event").and_then(|event| event.to_str().ok()).unwrap_or_default().to_owned();
        let hook = Self { sender, secret: secret.to_owned(), query: query.unwrap_or_default().to_owned(), event };
        Ok((hook, RoutingKey::parse(secret)?))
    }

    /// Refuses a `GET` that no monitor has sent: a link preview, or a person who opens the bare URL.
    pub fn check_method(&self, method: &Method, headers: &HeaderMap) -> Result<(), Refusal> {
        refuse_preview(method, headers)?;
        if method == Method::GET && !self.query.contains("monitor") && !self.query.contains("alert") {
            return Err(Refusal::new(ErrCode::BadRequest, "a GET needs the monitor's default variables in its query"));
        }
        Ok(())
    }

    /// Returns the purposes that a key may have, the likeliest first. An account acts like a key of the first one.
    pub fn purposes(&self) -> &'static [KeyPurpose] {
        match self.sender.dialect {
            Dialect::GitHub => &[KeyPurpose::Post],
            _ => &[KeyPurpose::Page, KeyPurpose::Post],
        }
    }

    /// Returns the format whose responses the sender expects.
    pub fn response_format(&self) -> BodyFormat {
        if matches!(self.sender.dialect, Dialect::Slack) { BodyFormat::Slack } else { BodyFormat::Text }
    }

    /// Reads the events of a body that has come with a key of this purpose, in their order. With a page key, it refuses none.
    pub fn read(&self, body: &[u8], purpose: KeyPurpose) -> Result<Vec<Notification>, Refusal> {
        let decoded = to_utf8(body).unwrap_or(body.into());
        // A byte in an older encoding must not cost the whole alert.
        let text = String::from_utf8_lossy(&decoded);
        let read = self.read_text(&text).or_else(|why| self.read_text(&repair::repair(&text).ok_or(why)?));
        let Events { read: mut notifications, unread } = match read {
            Ok(events) => events,
            Err(why) if purpose == KeyPurpose::Page => {
                self.unreadable(&why, if text.trim().is_empty() { &self.query } else { &text }).into()
            }
            Err(why) => {
                return Err(Refusal::new(
                    ErrCode::BadRequest,
                    format!("this is not from {}: {why}", self.sender.label),
                ));
            }
        };
        notifications.extend(unread.map(|(why, events)| self.unreadable(&why, &events)));
        let in_url = PostParameters::parse(Some(&self.query)).severity.filter(|_| !self.query.contains("severity=/"));
        for notification in &mut notifications {
            if notification.alert.severity.is_none() && !notification.is_reminder {
                notification.alert.severity = in_url.clone().or(notification.implied_severity.take());
            }
        }
        Ok(notifications)
    }

    /// Returns the notification that pages for a body which cannot be read or received. `why` gives the reason.
    pub fn unreadable(&self, why: &str, body: &str) -> Notification {
        unreadable::describe(self.sender, why, body, &self.secret)
    }

    fn read_text(&self, text: &str) -> Result<Events, String> {
        if size::has_too_many_values(text) {
            return Err("it has too many values".to_owned());
        }
        let json = || serde_json::from_str::<Value>(text).map_err(|error| format!("it is not JSON ({error})"));
        let name = self.sender.name;
        let only = match self.sender.dialect {
            Dialect::Json(prepare, rules) => rules::apply(name, rules, &prepare(json()?)),
            Dialect::Form(rules) => rules::apply(name, rules, &values::merge_fields(&self.query, text)),
            Dialect::Custom => {
                let body = if values::is_form(text) { values::merge_fields("", text) } else { json()? };
                return event_lists::read(&CustomFields::of_query(&self.query), &body);
            }
            Dialect::Slack => slack::read(text),
            Dialect::GitHub => github::read(&self.event, &self.query, text),
        };
        only.map(Events::from)
    }
}

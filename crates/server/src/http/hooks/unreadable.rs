//! Describes a body that is not in its sender's format. It may be the only sign of an outage, so it pages, and shows what it says.

use chat::Reading;
use chat::pager::{Alert, shorten};
use serde_json::Value;

use super::fields::{before_secrets, telling_fields};
use super::notification::Notification;
use super::repair::repair;
use super::rules;
use super::senders::{Dialect, HookSender, SENDERS};
use super::size::{WEIGHT_MAX, has_too_many_values, weigh};
use super::values::{is_form, merge_fields};
use crate::http::posts::layout::{clean, join_lines};
use crate::http::posts::monitor::Fingerprint;

/// How much is shown of a body without fields.
const EXCERPT_BYTES_MAX: usize = 600;
/// A body of a greater weight is described without parsing it, because that needs several copies.
const PARSED_WEIGHT_MAX: usize = WEIGHT_MAX / 8;
/// The fields of Amazon SNS that are never shown, in lower case.
const HIDDEN_FIELDS: [&str; 2] = ["unsubscribeurl", "signature"];
const OMITTED: &str = "…";

/// Returns the notification for a `body` that cannot be read. `secret` is the key, which a misconfigured sender may repeat there.
pub fn describe(sender: &HookSender, why: &str, body: &str, secret: &str) -> Notification {
    let fields = parse(&without_secrets(body, secret));
    let body = without_secrets(&clean(body), secret);
    let title = format!("A request from {} could not be read", sender.label);
    let mut excerpt = join_lines(fields.iter().flat_map(telling_fields));
    if excerpt.is_empty() {
        excerpt = shorten(&body, EXCERPT_BYTES_MAX);
    }
    if fields.is_none() {
        excerpt.truncate(before_secrets(&excerpt).len());
    }
    let reason = format!("It may report an outage, and no recovery will resolve it. The cause: {}.", clean(why));
    let advice = join_lines([remedy(sender, &fields.unwrap_or_default()), reason]);
    let description = join_lines([excerpt.clone(), advice.clone()]);
    Notification {
        fingerprint: Fingerprint::of([sender.name, &body]),
        parts: vec![title.clone(), excerpt, advice],
        alert: Alert { title, description, ..Alert::default() },
        ..Notification::of_text(Reading::Unreadable, String::new())
    }
}

/// Returns what can be read of a body, or `None` if it has too many values.
fn parse(body: &str) -> Option<Value> {
    let json = |text: &str| (weigh(text) <= PARSED_WEIGHT_MAX).then(|| serde_json::from_str::<Value>(text));
    if is_form(body) {
        return (!has_too_many_values(body)).then(|| merge_fields("", body));
    }
    match json(body)? {
        Ok(value) => Some(value),
        Err(_) => Some(json(&repair(body).unwrap_or_default())?.unwrap_or_default()),
    }
}

/// Names the setting with which the body could be read, if there is one.
fn remedy(sender: &HookSender, body: &Value) -> String {
    let can_read = |other: &&HookSender| match other.dialect {
        Dialect::Json(prepare, rules) => {
            rules::apply(other.name, rules, &prepare(body.clone())).is_ok_and(|read| read.id.is_some())
        }
        _ => false,
    };
    match SENDERS.iter().find(can_read) {
        Some(other) => format!("It seems to be from {}, whose URL has /hooks/{}/.", other.label, other.name),
        None => sender.remedy.to_owned(),
    }
}

/// Removes the key, and what would let a reader end a subscription at Amazon SNS. The text need not be valid JSON.
fn without_secrets(text: &str, secret: &str) -> String {
    let mut kept = String::with_capacity(text.len());
    // Whether each of the last two pieces was the name of a hidden field. A colon and the value follow the name.
    let mut after_name = [false; 2];
    for piece in text.split('"') {
        let word = piece.trim_end_matches('\\').to_ascii_lowercase();
        let is_value = after_name[0];
        let is_name = !is_value && HIDDEN_FIELDS.contains(&word.as_str());
        after_name = [after_name[1], is_name];
        let is_hidden = is_name || is_value || word.contains("=unsubscribe") || word.contains("subscriptionarn");
        kept.extend([if is_hidden { OMITTED } else { piece }, "\""]);
    }
    kept.pop();
    kept.replace(secret, OMITTED)
}

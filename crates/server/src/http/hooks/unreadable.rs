//! Describes a body that is not in its sender's format. It may be the only sign of an outage, so it pages, and shows what it says.

use chat::{Alert, Reading, shorten};
use serde_json::Value;

use super::fields::telling_fields;
use super::notification::Notification;
use super::repair::repair;
use super::rules;
use super::senders::{Dialect, HookSender, SENDERS};
use super::values::{is_form, merge_fields};
use crate::http::posts::layout::{clean, join_lines};
use crate::http::posts::monitor::Fingerprint;

/// How much is shown of a body without fields.
const EXCERPT_BYTES_MAX: usize = 600;
/// The fields of Amazon SNS that are never shown, in lower case.
const HIDDEN_FIELDS: [&str; 2] = ["unsubscribeurl", "signature"];
const OMITTED: &str = "…";

/// Returns the notification for a `body` that cannot be read. `secret` is the key, which a misconfigured sender may repeat there.
pub fn describe(sender: &HookSender, why: &str, body: &str, secret: &str) -> Notification {
    let fields = parse(&without_secrets(body, secret));
    let body = without_secrets(&clean(body), secret);
    let title = format!("A request from {} could not be read", sender.label);
    let mut excerpt = join_lines(telling_fields(&fields));
    if excerpt.is_empty() {
        excerpt = shorten(&body, EXCERPT_BYTES_MAX);
    }
    let reason = format!("It may report an outage, and no recovery will resolve it. The cause: {}.", clean(why));
    let advice = join_lines([remedy(sender, &fields), reason]);
    let description = join_lines([excerpt.clone(), advice.clone()]);
    Notification {
        fingerprint: Fingerprint::of([sender.name, &body]),
        parts: vec![title.clone(), excerpt, advice],
        alert: Alert { title, description, ..Alert::default() },
        ..Notification::of_text(Reading::Unreadable, String::new())
    }
}

fn parse(body: &str) -> Value {
    if is_form(body) {
        return merge_fields("", body);
    }
    serde_json::from_str(body).or_else(|_| serde_json::from_str(&repair(body).unwrap_or_default())).unwrap_or_default()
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
    let mut pieces = Vec::from_iter(text.split('"'));
    for at in 0..pieces.len() {
        let piece = pieces[at].trim_end_matches('\\').to_ascii_lowercase();
        if HIDDEN_FIELDS.contains(&piece.as_str()) {
            // A colon and the value follow the name.
            for hidden in pieces.iter_mut().skip(at).step_by(2).take(2) {
                *hidden = OMITTED;
            }
        } else if piece.contains("=unsubscribe") || piece.contains("subscriptionarn") {
            pieces[at] = OMITTED;
        }
    }
    pieces.join("\"").replace(secret, OMITTED)
}

//! Describes a body that is not in its sender's format. It may be the only sign of an outage, so it pages, and shows how it begins.

use chat::{Alert, Reading, shorten};

use super::notification::Notification;
use super::senders::HookSender;
use crate::http::posts::layout::clean;
use crate::http::posts::monitor::Fingerprint;
use crate::text::LINE_SEPARATOR;

/// How much of the body is shown.
const EXCERPT_BYTES_MAX: usize = 600;
/// The fields of Amazon SNS that are never shown, in lower case.
const HIDDEN_FIELDS: [&str; 2] = ["unsubscribeurl", "signature"];
const OMITTED: &str = "…";

/// Returns the notification for a `body` that cannot be read. `secret` is the key, which a misconfigured sender may repeat there.
pub fn describe(sender: &HookSender, why: &str, body: &str, secret: &str) -> Notification {
    let body = without_secrets(&clean(body), secret);
    let title = format!("A request from {} could not be read", sender.label);
    let reason = format!("It may report an outage, and no recovery will resolve it. The cause: {}.", clean(why));
    let excerpt = shorten(&body, EXCERPT_BYTES_MAX);
    let description = format!("{reason}{LINE_SEPARATOR}{excerpt}");
    Notification {
        fingerprint: Fingerprint::of([sender.name, &body]),
        parts: vec![title.clone(), reason, excerpt],
        alert: Alert { title, description, ..Alert::default() },
        ..Notification::of_text(Reading::Unreadable, String::new())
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

//! Builds the request that a push service gets, and the JSON in it for the web client's service worker.

use std::time::Duration;

use bytes::Bytes;
use chat::limits::INCIDENT_IDS_MAX;
use chat::{Device, Endpoint, Name, PushKey};
use http_body_util::Full;
use hyper::header::{AUTHORIZATION, CONNECTION, CONTENT_ENCODING, HOST};
use hyper::{Request, Uri};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use plainsong_replica::replica::notifications::pushes::{AGE_MAX, OutgoingPush, PushContent};
use plainsong_replica::replica::paging::{Page, PagePush};
use serde_json::json;

use super::keys::{self, PLAIN_BYTES_MAX};
use crate::actors::page_text::PageText;
use crate::text::without_markup;

/// The maximum number of characters of a message in a push. More would not fit in a notification.
const TEXT_CHARS_MAX: usize = 300;
/// The push services that get no `Topic` header. Google delays pushes that have one: after 20, a device gets one every three minutes.
const DOMAINS_WITHOUT_TOPIC: [&str; 2] = [".googleapis.com", ".google.com"];
/// The characters to percent-encode, because an endpoint may contain them but the target of an HTTP request may not.
const NOT_IN_TARGET: &AsciiSet = &CONTROLS.add(b'"').add(b'<').add(b'>').add(b'`');

/// A push about a message or a page, before it is encrypted.
pub(super) struct PlainPush<'a> {
    pub device: &'a Device,
    pub key: &'a PushKey,
    /// The name from which the `Topic` is derived. A push replaces a waiting one with the same name.
    topic: String,
    /// How long the push service keeps the push for a device that is offline.
    ttl: Duration,
    payload: Vec<u8>,
}

impl<'a> PlainPush<'a> {
    pub(super) fn ordinary(OutgoingPush { subscription, key, chat, content }: &'a OutgoingPush) -> Self {
        let payload = payload(chat, content);
        Self { device: &subscription.device, key, topic: chat.to_string(), ttl: AGE_MAX, payload }
    }

    pub(super) fn page(PagePush { page, subscription, key }: &'a PagePush) -> Self {
        // The name of a chat contains no space, so no ordinary push can replace a page.
        let topic = format!("page {}", page.room);
        Self { device: &subscription.device, key, topic, ttl: page.escalate, payload: page_payload(page) }
    }
}

/// Builds the encrypted HTTP request for a push. Returns `None` if a stored key is not valid.
pub(super) fn build(push: PlainPush<'_>, endpoint: &Endpoint<'_>, token: &str) -> Option<Request<Full<Bytes>>> {
    let device = push.device;
    let escaped = || utf8_percent_encode(endpoint.path, NOT_IN_TARGET).to_string().parse();
    let mut request = Request::post(endpoint.path.parse::<Uri>().or_else(|_| escaped()).ok()?)
        .header(HOST, endpoint.authority())
        .header(AUTHORIZATION, format!("vapid t={token}, k={}", push.key.public()))
        .header(CONTENT_ENCODING, "aes128gcm")
        .header("ttl", push.ttl.as_secs())
        // A dozing Android phone holds back pushes of any lower urgency.
        .header("urgency", "high")
        .header(CONNECTION, "close");
    if takes_topic(&endpoint.host) {
        request = request.header("topic", keys::topic(device, &push.topic));
    }
    request.body(keys::encrypt(device, push.payload)?.into()).ok()
}

fn takes_topic(host: &str) -> bool {
    !DOMAINS_WITHOUT_TOPIC.iter().any(|domain| host.trim_end_matches('.').ends_with(domain))
}

/// Builds the JSON for the service worker. Workers of earlier releases stay installed, so each kind of push has all fields that they need.
fn payload(chat: &Name, content: &PushContent) -> Vec<u8> {
    let (mut fields, unread) = match content {
        PushContent::Message(message, unread) => {
            let from = message.from.as_str();
            let text = notification_text(from, message.text.as_str());
            (json!({ "id": message.id.0, "from": from, "text": text }), Some(unread))
        }
        PushContent::TakenBack { id, from, unread } => {
            (json!({ "id": id.0, "from": from.as_str(), "text": "", "unsent": true }), Some(unread))
        }
        PushContent::Test { is_page: true } => {
            let text = "This is a test page. Tap it to finish the test.";
            (json!({ "id": 0, "from": "plainsong", "text": text, "count": 1, "test": true, "testPage": true }), None)
        }
        PushContent::Test { is_page: false } => {
            let text = "This is a test notification.";
            (json!({ "id": 0, "from": "plainsong", "text": text, "count": 1, "test": true }), None)
        }
    };
    fields["chat"] = chat.as_str().into();
    let Some(unread) = unread else { return fields.to_string().into_bytes() };
    fields["count"] = unread.count.into();
    fields["badge"] = unread.badge.into();
    let without_chats = fields.to_string();
    fields["chats"] = unread.chats.iter().map(Name::as_str).collect();
    Some(fields.to_string()).filter(|whole| whole.len() <= PLAIN_BYTES_MAX).unwrap_or(without_chats).into_bytes()
}

/// Builds the JSON of a page for the service worker. A worker of an earlier release shows it like a message.
fn page_payload(page: &Page) -> Vec<u8> {
    let Page { room, incident, from, text, incidents, summary, .. } = page;
    let count = incidents.len();
    let from = from.as_str();
    let text = notification_text(from, text);
    let mut fields =
        json!({ "chat": room.as_str(), "id": incident.0, "from": from, "text": text, "count": count, "page": true });
    let mut named = 1;
    let is_alone = summary.alone.is_some();
    if count > 1 && !is_alone {
        let free_bytes = PLAIN_BYTES_MAX.saturating_sub(fields.to_string().len() + r#","ids":[]"#.len());
        let id_bytes = incidents.last().unwrap_or(incident).to_string().len() + 1;
        named = (free_bytes / id_bytes).min(INCIDENT_IDS_MAX);
        fields["ids"] = incidents.iter().take(named).map(|id| id.0).collect();
    }
    let PageText { title, body, .. } = PageText::new(page);
    let mut additions = vec![
        ("seen", json!(summary.as_of)),
        ("lead", json!(summary.lead.0)),
        ("title", json!(title)),
        ("body", json!(body)),
    ];
    if is_alone {
        // Without an id, the page has no button. A browser could not log in to answer.
        fields["id"] = 0.into();
        additions.retain(|(name, _)| ["title", "body"].contains(name));
    } else if incidents.len() > named {
        additions.push(("gaps", incidents.windows(2).skip(named - 1).map(|pair| pair[1].0 - pair[0].0).collect()));
    }
    for (name, value) in additions {
        if fields.to_string().len() + json!({ name: value }).to_string().len() <= PLAIN_BYTES_MAX {
            fields[name] = value;
        }
    }
    fields.to_string().into_bytes()
}

/// Returns the beginning of a message's text, as a notification shows it.
fn notification_text(from: &str, text: &str) -> String {
    without_markup(from, text).chars().take(TEXT_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use chat::limits::NAME_BYTES_MAX;
    use chat::{Message, MessageId, Millis, Text};

    use super::*;
    use plainsong_replica::replica::notifications::pushes::UnreadCounts;
    use plainsong_replica::replica::paging::PageId;

    #[test]
    fn the_longest_names_and_text_fit_and_chats_are_left_out_if_they_do_not() {
        let name = Name::from_stored(&"\"".repeat(NAME_BYTES_MAX));
        let id = MessageId(u64::MAX);
        let time = Millis(0);
        let text = Text::from_stored(&format!("\u{2028}{}", "😀".repeat(1000)));
        let message = Message { id, from: name.clone(), to: name.clone(), time, text };
        for (chats, has_chats) in [(0, true), (100, false)] {
            let unread = UnreadCounts { count: u64::MAX, badge: u64::MAX, chats: vec![name.clone(); chats] };
            let plain = payload(&name, &PushContent::Message(message.clone(), unread));
            let fields: serde_json::Value = serde_json::from_slice(&plain).expect("it is JSON");
            assert!(plain.len() <= PLAIN_BYTES_MAX);
            assert_eq!(fields.get("chats").is_some(), has_chats);
            assert_eq!(fields["text"], format!("\n{}", "😀".repeat(299)));
        }
    }

    #[test]
    fn the_longest_page_fits() {
        let name = Name::from_stored(&"\"".repeat(NAME_BYTES_MAX));
        // JSON needs six bytes for a control character, which is the most for any character.
        for letter in ["😀", "\"", "\\", "\u{1}"] {
            let page = Page {
                id: PageId(1),
                account: name.clone(),
                room: name.clone(),
                incident: MessageId(u64::MAX),
                from: name.clone(),
                text: letter.repeat(TEXT_CHARS_MAX),
                count: usize::MAX,
                incidents: vec![MessageId(u64::MAX); INCIDENT_IDS_MAX],
                escalate: Duration::from_secs(300),
                is_retry: false,
                summary: chat::pager::PageSummary::default(),
            };
            let plain = page_payload(&page);
            assert!(plain.len() <= PLAIN_BYTES_MAX, "{letter:?} takes {} bytes", plain.len());
            let fields: serde_json::Value = serde_json::from_slice(&plain).expect("it is JSON");
            assert_eq!(fields["text"], page.text);
            assert_eq!(fields["ids"][20], u64::MAX);
        }
    }

    #[test]
    fn only_the_hosts_of_google_get_no_topic() {
        for host in ["fcm.googleapis.com", "fcm.googleapis.com.", "android.googleapis.com", "jmt17.google.com"] {
            assert!(!takes_topic(host), "{host}");
        }
        for host in ["web.push.apple.com", "notgoogle.com", "fcm.googleapis.com.example"] {
            assert!(takes_topic(host), "{host}");
        }
    }
}

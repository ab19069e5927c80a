//! The request that a push service gets, and the JSON in it for the worker of the page.

use chat::{Endpoint, FreshChat, Name, Unpushed};
use serde_json::json;

use super::keys::{self, BODY_BYTES, PLAIN_BYTES_MAX};
use crate::replica::people::pushes::AGE_MAX;

/// More does not fit a notification.
const TEXT_CHARS_MAX: usize = 300;

/// `None`: a key is not valid.
pub(super) fn bytes(push: &Unpushed, endpoint: &Endpoint<'_>, token: &str) -> Option<Vec<u8>> {
    let (path, host, key, ttl) = (endpoint.path, endpoint.authority(), push.key.public(), AGE_MAX.as_secs());
    let (device, about) = (&push.subscription.device, push.fresh.first()?);
    let urgency = if about.is_urgent { "high" } else { "normal" };
    let topic = keys::topic(device, about.name.as_str());
    let head = format!(
        "POST {path} HTTP/1.1\r\nHost: {host}\r\nAuthorization: vapid t={token}, k={key}\r\nContent-Encoding: aes128gcm\r\n\
         Content-Length: {BODY_BYTES}\r\nTTL: {ttl}\r\nUrgency: {urgency}\r\nTopic: {topic}\r\nConnection: close\r\n\r\n"
    );
    Some([head.into_bytes(), keys::encrypt(device, plain(about, &push.chats, push.badge))?].concat())
}

fn plain(FreshChat { name, newest, count, .. }: &FreshChat, chats: &[Name], badge: u64) -> Vec<u8> {
    let text = newest.text.as_str().chars().take(TEXT_CHARS_MAX).collect::<String>().replace('\u{2028}', "\n");
    let (chat, id, from) = (name.as_str(), newest.id.0, newest.from.as_str());
    let mut said = json!({ "chat": chat, "id": id, "from": from, "text": text, "count": count, "badge": badge });
    let without_chats = said.to_string();
    said["chats"] = chats.iter().map(Name::as_str).collect();
    Some(said.to_string()).filter(|whole| whole.len() <= PLAIN_BYTES_MAX).unwrap_or(without_chats).into_bytes()
}

#[cfg(test)]
mod tests {
    use chat::limits::NAME_BYTES_MAX;
    use chat::{AccountId, Message, MessageId, Millis, Text};

    use super::*;

    #[test]
    fn the_longest_names_and_text_fit_and_chats_are_left_out_if_they_do_not() {
        let (name, id, time) = (Name::from_stored(&"\"".repeat(NAME_BYTES_MAX)), MessageId(u64::MAX), Millis(0));
        let text = Text::from_stored(&format!("\u{2028}{}", "😀".repeat(1000)));
        let newest = Message { id, from: name.clone(), to: name.clone(), time, text };
        let (chat, count, oldest) = (AccountId(1), u64::MAX, (id, time));
        let about = FreshChat { chat, name: name.clone(), read: id, count, oldest, newest, is_urgent: true };
        for (chats, has_chats) in [(0, true), (100, false)] {
            let plain = plain(&about, &vec![name.clone(); chats], u64::MAX);
            let said: serde_json::Value = serde_json::from_slice(&plain).expect("it is JSON");
            assert!(plain.len() <= PLAIN_BYTES_MAX);
            assert_eq!(said.get("chats").is_some(), has_chats);
            assert_eq!(said["text"], format!("\n{}", "😀".repeat(299)));
        }
    }
}

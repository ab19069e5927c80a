//! All human-readable text of a webhook reaches the room. `tests/senders` has a sample payload for each of ten programs.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;

/// Fields for layout, routing and bookkeeping, and those that repeat others for clients that show less.
const UNREAD: &str = "type style short color mrkdwn_in channel username icon_url author_icon footer_icon thumb_url ts fallback \
    receiver version orgId groupKey truncatedAlerts externalURL silenceURL fingerprint startsAt endsAt";

fn in_room(payload: &Value, form: BodyFormat) -> String {
    post_content(payload.to_string().as_bytes(), form, 8_000).expect("it has words").text.as_str().to_lowercase()
}

/// The texts and numbers for people. The value of a button is for its program.
fn leaves(value: &Value) -> Vec<String> {
    let is_read =
        |name: &str| !(UNREAD.split(' ').any(|unread| unread == name) || name == "value" && value["type"] == "button");
    match value {
        Value::Object(fields) => {
            fields.iter().filter(|(name, _)| is_read(name)).flat_map(|(_, part)| leaves(part)).collect()
        }
        Value::Array(parts) => parts.iter().flat_map(leaves).collect(),
        Value::String(text) => text.split(['\n', '<', '|', '>']).map(str::to_lowercase).collect(),
        Value::Null => Vec::new(),
        other => vec![other.to_string()],
    }
}

#[test]
fn the_texts_of_ten_programs_arrive_completely() {
    let files =
        std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/senders")).expect("the folder is there");
    let files: Vec<_> = files.map(|file| file.expect("it is listed").path()).collect();
    assert_eq!(files.len(), 10);
    for file in files {
        let payload: Value = serde_json::from_slice(&std::fs::read(&file).expect("it is read")).expect("JSON");
        let room = in_room(&payload, if payload["alerts"].is_null() { BodyFormat::Slack } else { BodyFormat::Text });
        for leaf in leaves(&payload) {
            assert!(room.contains(&leaf), "{}: {leaf:?} is not in {room:?}", file.display());
        }
    }
}

/// A text at each place where a sender can put one.
fn placed(place: usize, text: &str) -> (&'static str, Value) {
    let mrkdwn = json!({ "type": "mrkdwn", "text": text });
    let rich =
        |piece| json!({ "type": "rich_text", "elements": [{ "type": "rich_text_section", "elements": [piece] }] });
    let alert = |part: &str, name: &str| json!({ "status": "firing", part: { name: text } });
    match place {
        0..5 => ("attachments", json!({ ["title", "text", "pretext", "footer", "author_name"][place]: text })),
        5 => ("attachments", json!({ "fields": [{ "title": "State", "value": text }] })),
        6 => ("attachments", json!({ "actions": [{ "type": "button", "text": text, "url": "http://a.example" }] })),
        7 => ("blocks", json!({ "type": "section", "text": mrkdwn })),
        8 => ("blocks", json!({ "type": "context", "elements": [mrkdwn] })),
        9 => ("blocks", rich(json!({ "type": "link", "text": text, "url": "http://a.example" }))),
        10..15 => {
            ("alerts", alert("annotations", ["summary", "description", "message", "Error", "runbook_url"][place - 10]))
        }
        _ => ("alerts", alert("labels", "alertname")),
    }
}

proptest! {
    /// The texts repeat, and some are substrings of others.
    #[test]
    fn each_text_arrives_as_often_as_it_was_sent(texts in prop::collection::vec((0..16_usize, "db1{0,2}0?"), 1..12)) {
        for (form, lists) in [(BodyFormat::Slack, &["blocks", "attachments"][..]), (BodyFormat::Alertmanager, &["alerts"])] {
            let mut payload = json!({ "blocks": [], "attachments": [], "alerts": [] });
let mut expected = Vec::new();
            for (place, text) in &texts {
                let (list, part) = placed(*place, text);
                payload[list].as_array_mut().expect("a list").push(part);
                if lists.contains(&list) { expected.push(text.as_str()); }
            }
            let room = if expected.is_empty() { String::new() } else { in_room(&payload, form) };
            let mut found: Vec<&str> = room.split([' ', '\u{2028}']).filter(|word| word.starts_with("db")).collect();
            found.sort_unstable();
            expected.sort_unstable();
            prop_assert_eq!(found, expected, "{}", payload);
        }
    }
}

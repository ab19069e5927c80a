//! Selects the blocks and attachments of a message that add to its text, and counts those that are left out. Pure.

use plainsong_server::http::posts::slack::message_text;
use serde_json::{Value, json};

use crate::import::team::Team;

/// Returns a JSON object with the `blocks` and `attachments` to convert, if there are any. If a person has typed the text, Slack has added
/// a formatted copy of it and previews of its links, which are dropped.
pub(in crate::import) fn select(blocks: &Value, attachments: &Value, is_typed: bool, team: &mut Team) -> Option<Value> {
    let blocks: Vec<&Value> = items(blocks).iter().filter(|block| !is_typed || block["type"] != "rich_text").collect();
    let (previews, attachments): (Vec<&Value>, Vec<&Value>) =
        items(attachments).iter().partition(|attachment| is_typed && is_link_preview(attachment));
    team.leave_out("link-preview", previews.len() as u64);
    for block in blocks.iter().copied().chain(attachments.iter().flat_map(|attachment| items(&attachment["blocks"]))) {
        if block["type"] != "divider" && message_text(&json!({ "blocks": block })).is_none() {
            team.leave_out(&format!("block:{}", block["type"].as_str().unwrap_or_default()), 1);
        }
    }
    for attachment in &attachments {
        team.leave_out("file", items(&attachment["files"]).len() as u64);
        if attachment["blocks"].is_null() && message_text(&json!({ "attachments": attachment })).is_none() {
            team.leave_out("attachment", 1);
        }
    }
    (!blocks.is_empty() || !attachments.is_empty()).then(|| json!({ "blocks": blocks, "attachments": attachments }))
}

fn is_link_preview(attachment: &Value) -> bool {
    let is_forwarded = attachment["is_share"] == true || attachment["is_msg_unfurl"] == true;
    !is_forwarded && ["from_url", "original_url", "app_unfurl_url"].iter().any(|field| attachment[field].is_string())
}

/// Returns the items of a list. `null` counts as an empty list, and any other value as a list of one.
pub(super) fn items(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(items) => items,
        one => std::slice::from_ref(one),
    }
}

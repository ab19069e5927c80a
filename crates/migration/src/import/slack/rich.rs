//! Selects the blocks and attachments of a message that add to its text, and counts those that are left out. Pure.

use plainsong_server::http::posts::slack::message_text;
use serde_json::{Value, json};

use crate::import::team::Team;

/// Returns a JSON object with the `blocks` and `attachments` to convert, if there are any. It drops what Slack has added: the formatted copy
/// of a text that a person has typed, and the previews of links, unless the message has nothing else.
pub(in crate::import) fn select(
    blocks: &Value,
    attachments: &Value,
    has_text: bool,
    is_from_bot: bool,
    team: &mut Team,
) -> Option<Value> {
    let is_typed = has_text && !is_from_bot;
    let blocks: Vec<&Value> = items(blocks).iter().filter(|block| !is_typed || block["type"] != "rich_text").collect();
    let has_more = has_text || !blocks.is_empty() || !items(attachments).iter().all(is_link_preview);
    let (previews, attachments): (Vec<&Value>, Vec<&Value>) =
        items(attachments).iter().partition(|attachment| has_more && is_link_preview(attachment));
    team.leave_out("link-preview", previews.len() as u64);
    for block in blocks.iter().copied().chain(attachments.iter().flat_map(|attachment| items(&attachment["blocks"]))) {
        if !is_only_layout(block) && message_text(&json!({ "blocks": block })).is_none() {
            team.leave_out(&format!("block:{}", block["type"].as_str().unwrap_or_default()), 1);
        }
    }
    for attachment in &attachments {
        let has_parts = !attachment["blocks"].is_null() || !items(&attachment["files"]).is_empty();
        if !has_parts && message_text(&json!({ "attachments": attachment })).is_none() {
            team.leave_out("attachment", 1);
        }
    }
    (!blocks.is_empty() || !attachments.is_empty()).then(|| json!({ "blocks": blocks, "attachments": attachments }))
}

/// Returns whether nothing is lost if a block has no words. Slack gives a message that has only a file an empty `rich_text`.
fn is_only_layout(block: &Value) -> bool {
    match block["type"].as_str().unwrap_or_default() {
        "divider" | "text" => true,
        "rich_text" | "rich_text_section" => items(&block["elements"]).iter().all(is_only_layout),
        _ => false,
    }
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

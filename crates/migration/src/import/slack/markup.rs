//! Converts the text of a Slack message as the webhook does, after it has put the imported names into its mentions. Pure.

use chat::Name;
use plainsong_server::http::posts::slack::copies::is_repeated_in;
use plainsong_server::http::posts::slack::message_text;
use serde_json::{Value, json};

/// Returns the imported name for the sign of a mention, `@` or `#`, and the id that follows it.
pub(in crate::import) type FindName<'a> = &'a dyn Fn(char, &str) -> Option<&'a Name>;

/// Converts a text. `rich` is a JSON object with the `blocks` and `attachments` that belong to it.
pub(in crate::import) fn convert(text: &str, rich: Option<&str>, find: FindName<'_>) -> String {
    let mut payload: Value = rich.and_then(|rich| serde_json::from_str(rich).ok()).unwrap_or_else(|| json!({}));
    payload["text"] = text.into();
    name_mentions(&mut payload, find);
    super::links::restore(&mut payload, false);
    if only_repeats_text(&payload) {
        payload["blocks"] = Value::Null;
    }
    message_text(&payload).unwrap_or_default()
}

/// Returns whether the blocks are the formatted copy of the text that Slack adds by itself, and have no list or quote that it lacks.
fn only_repeats_text(payload: &Value) -> bool {
    if payload["blocks"][0]["type"] != "rich_text" || payload["text"] == "" {
        return false;
    }
    let [blocks, text] =
        ["blocks", "text"].map(|part| message_text(&json!({ part: payload[part] })).unwrap_or_default());
    let count_marked =
        |text: &str| text.lines().filter(|line| line.trim_start().starts_with(['•', '◦', '▪', '>'])).count();
    is_repeated_in(&blocks, &text) && count_marked(&blocks) <= count_marked(&text)
}

/// Puts the imported names into all mentions within a JSON value. The JSON parser limits the depth of the recursion.
fn name_mentions(value: &mut Value, find: FindName<'_>) {
    match value {
        Value::String(text) if text.contains('<') => *text = with_labels(text, find),
        Value::Array(items) => items.iter_mut().for_each(|item| name_mentions(item, find)),
        Value::Object(fields) => {
            for (field, value) in fields {
                let sign = [("user_id", '@'), ("channel_id", '#')].into_iter().find(|(known, _)| known == field);
                match sign.and_then(|(_, sign)| find(sign, value.as_str()?)) {
                    Some(name) => *value = name.as_str().trim_start_matches('#').into(),
                    None => name_mentions(value, find),
                }
            }
        }
        _ => {}
    }
}

/// Rewrites each `<@U1>` or `<#C1|old>` whose id is known, so that its label is the imported name.
fn with_labels(text: &str, find: FindName<'_>) -> String {
    let relabel = |piece: &str| {
        let (before, inside) = piece.strip_suffix('>')?.rsplit_once('<')?;
        let target = inside.split('|').next()?;
        let sign = target.chars().next().filter(|sign| matches!(sign, '@' | '#'))?;
        let label = find(sign, &target[1..])?.as_str().replace('&', "&amp;").replace('<', "&lt;");
        Some(format!("{before}<{target}|{label}>"))
    };
    text.split_inclusive('>').map(|piece| relabel(piece).unwrap_or_else(|| piece.to_owned())).collect()
}

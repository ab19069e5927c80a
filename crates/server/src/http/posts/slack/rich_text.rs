//! Converts the parts of a `rich_text` block, which is what Slack's editor produces, into the markup of a message. Pure.

use std::collections::{HashMap, VecDeque};

use serde_json::Value;

use super::values::{each, literal};
use crate::http::posts::mrkdwn::{self, Labels, Paragraph, format_link};
use crate::text::{emoji, emoji_names};

/// The deepest level of a nested list, as in Slack.
const INDENT_MAX: u64 = 8;
/// What each level of a list is indented by.
const INDENT: &str = "    ";

/// Returns the text of a paragraph.
pub(super) fn paragraph(block: &Value, labels: &Labels<'_>) -> String {
    let mut paragraph = Paragraph::default();
    for piece in each(&block["elements"]) {
        let field = |name: &str| literal(&piece[name]);
        let styled = |text: String| apply_style(text, &piece["style"]);
        let named = |sign: char, id: String| format!("{sign}{}", labels.get(id.as_str()).copied().unwrap_or(&id));
        match piece["type"].as_str().unwrap_or_default() {
            "link" => paragraph.push_reference(&styled(format_link(&field("text"), &field("url")))),
            "broadcast" => paragraph.push_reference(mrkdwn::EVERYBODY),
            "user" => paragraph.push_reference(&named('@', field("user_id"))),
            "usergroup" => paragraph.push_reference(&named('@', field("usergroup_id"))),
            "channel" => paragraph.push_reference(&named('#', field("channel_id"))),
            "emoji" => paragraph.push_text(&emoji_of(piece).unwrap_or_else(|| format!(":{}:", field("name")))),
            "date" if piece["fallback"].is_null() => paragraph.push_text(&field("timestamp")),
            _ => paragraph.push_text(&styled(field("text") + &field("fallback") + &field("value"))),
        }
    }
    paragraph.finish()
}

/// Marks the styles that change the meaning: code mentions no one, and struck text is no longer true.
fn apply_style(mut text: String, style: &Value) -> String {
    for (name, mark) in [("code", "`"), ("strike", "~~")] {
        if style[name] == true && !text.trim().is_empty() {
            text.insert_str(text.trim_end().len(), mark);
            text.insert_str(text.len() - text.trim_start().len(), mark);
        }
    }
    text
}

/// Returns the lines of a list. Slack sends each level as a list of its own, whose `offset` continues the numbers of an earlier one.
pub(super) fn list(block: &Value, labels: &Labels<'_>) -> Vec<String> {
    let number_in = |field: &str| block[field].as_u64().unwrap_or(0);
    let level = number_in("indent").min(INDENT_MAX) as usize;
    let margin = format!("{}{}", if number_in("border") > 0 { "> " } else { "" }, INDENT.repeat(level));
    let mut lines = Vec::new();
    for (item, position) in each(&block["elements"]).zip(1..) {
        let mut mark = match level {
            _ if block["style"] == "ordered" => format!("{}.", number_in("offset").saturating_add(position)),
            0 => "•".to_owned(),
            _ => "◦".to_owned(),
        };
        for line in paragraph(item, labels).trim().split('\n') {
            lines.push(format!("{margin}{mark} {line}").trim_end().to_owned());
            mark = " ".repeat(mark.chars().count());
        }
    }
    lines
}

/// Returns the lines of a quote.
pub(super) fn quote(block: &Value, labels: &Labels<'_>) -> Vec<String> {
    paragraph(block, labels).trim().lines().map(|line| format!("> {line}").trim_end().to_owned()).collect()
}

/// Returns a block of code, in fences that are longer than any in it.
pub(super) fn code(block: &Value, labels: &Labels<'_>) -> String {
    let code = paragraph(block, labels);
    let backticks = code.split(|char| char != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(backticks.max(2) + 1);
    format!("{fence}\n{code}\n{fence}")
}

/// Returns the emoji of an `emoji` element, unless it is a custom one.
fn emoji_of(piece: &Value) -> Option<String> {
    let code_point = |hex| char::from_u32(u32::from_str_radix(hex, 16).ok()?);
    let spelled =
        piece["unicode"].as_str().and_then(|points| points.split('-').map(code_point).collect::<Option<String>>());
    spelled.filter(|emoji| emojis::get(emoji).is_some()).or_else(|| emoji_names::find(piece["name"].as_str()?))
}

/// Takes a message's `text`, and the `blocks` that Slack has made of it. Replaces each name that the blocks call an emoji, unless the
/// clients would show it as one. They cannot tell `thanks:pray:` from `root:x:0`, but the blocks can.
pub fn restore_emoji(text: &str, blocks: &Value) -> String {
    if !text.contains(':') {
        return text.to_owned();
    }
    let mut occurrences = Occurrences::new();
    collect_occurrences(blocks, &mut occurrences);
    let mut restored = String::new();
    let mut copied = 0;
    for (range, name) in emoji_names::candidates(text) {
        let Some(Some(piece)) = occurrences.get_mut(name).and_then(VecDeque::pop_front) else { continue };
        let is_apart = !text[..range.start].ends_with(|last: char| last.is_alphanumeric() || last == ':');
        let is_shown = is_apart && emoji::by_name(name).is_some() && name.parse::<i64>().is_err();
        if !is_shown
            && range.start >= copied
            && let Some(emoji) = emoji_names::find(name).or_else(|| emoji_of(piece))
        {
            restored.extend([&text[copied..range.start], &emoji]);
            copied = range.end;
        }
    }
    restored + &text[copied..]
}

/// For each name, its occurrences in order: an `emoji` element, or `None` where it is only a part of a text or a link.
type Occurrences<'a> = HashMap<&'a str, VecDeque<Option<&'a Value>>>;

/// The JSON parser limits the depth of the recursion.
fn collect_occurrences<'a>(pieces: &'a Value, found: &mut Occurrences<'a>) {
    for piece in each(pieces) {
        if let Some(name) = piece["name"].as_str().filter(|_| piece["type"] == "emoji") {
            found.entry(name).or_default().push_back(Some(piece));
            continue;
        }
        let texts = ["url", "text"].into_iter().filter_map(|field| piece[field].as_str());
        for (_, name) in texts.flat_map(emoji_names::candidates) {
            found.entry(name).or_default().push_back(None);
        }
        collect_occurrences(&piece["elements"], found);
    }
}

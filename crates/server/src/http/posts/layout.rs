//! Lays out the fields of a JSON body as the text of one message.

use serde_json::Value;

use crate::text::{LINE_SEPARATOR, one_line};

/// The mark at the end of a part of the text that was cut.
const ELLIPSIS: &str = "…";

/// Returns a value as text for a message: a string as it is, and anything else as JSON.
pub fn shown(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => clean(text),
        other => clean(&other.to_string()),
    }
}

/// Makes a text valid in a message, and trims it.
pub fn clean(text: &str) -> String {
    one_line(text).trim().to_owned()
}

/// Joins the lines that are not empty.
pub fn join_lines(lines: impl IntoIterator<Item = String>) -> String {
    let lines: Vec<String> = lines.into_iter().filter(|line| !line.is_empty()).collect();
    lines.join(LINE_SEPARATOR.encode_utf8(&mut [0; 4]))
}

/// Joins the parts of a text within `bytes_max`. Short parts stay whole and long ones share the rest, so long details displace no link.
pub fn fit_parts(mut parts: Vec<String>, bytes_max: usize) -> String {
    parts.retain(|part| !part.is_empty());
    let mut left = bytes_max.saturating_sub(parts.len().saturating_sub(1) * LINE_SEPARATOR.len_utf8());
    let mut shortest_first: Vec<&mut String> = parts.iter_mut().collect();
    shortest_first.sort_by_key(|part| part.len());
    let count = shortest_first.len();
    for (done, part) in shortest_first.into_iter().enumerate() {
        let share = left / (count - done);
        if part.len() > share {
            part.truncate(part.floor_char_boundary(share.saturating_sub(ELLIPSIS.len())));
            part.push_str(ELLIPSIS);
        }
        left = left.saturating_sub(part.len());
    }
    join_lines(parts)
}

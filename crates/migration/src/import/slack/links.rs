//! Restores what was typed where Slack has made a link of it: in code, and for mail addresses, phone numbers and words such as
//! `setup.py`. Pure.

use plainsong_server::text::code::rewrite_outside_code;
use serde_json::{Value, json};

/// Replaces such links in all texts and blocks of a JSON value. The JSON parser limits the depth of the recursion.
pub(super) fn restore(value: &mut Value, is_code: bool) {
    let is_code = is_code || value["type"] == "rich_text_preformatted" || value["style"]["code"] == true;
    let field = |name: &str| value[name].as_str().unwrap_or_default();
    match field("type") {
        // These have no markup.
        "text" | "raw_text" | "plain_text" => {}
        "link" => {
            if let Some(text) = as_typed(field("url"), field("text"), is_code) {
                *value = json!({ "type": "text", "text": text, "style": value["style"] });
            }
        }
        _ => match value {
            Value::String(text) if text.contains('<') => *text = restore_in_text(text),
            Value::Array(items) => items.iter_mut().for_each(|item| restore(item, is_code)),
            Value::Object(fields) => fields.values_mut().for_each(|field| restore(field, is_code)),
            _ => {}
        },
    }
}

fn restore_in_text(text: &str) -> String {
    let only_code = rewrite_outside_code(text, |prose| " ".repeat(prose.len()));
    let mut restored = String::new();
    let mut start = 0;
    for piece in text.split_inclusive('>') {
        let link = piece.strip_suffix('>').and_then(|piece| piece.rsplit_once('<')).and_then(|(before, inside)| {
            let (target, label) = inside.split_once('|').unwrap_or((inside, ""));
            let is_code = only_code.as_bytes().get(start + before.len()) == Some(&b'<');
            Some(before.to_owned() + &as_typed(target, label, is_code)?)
        });
        restored += link.as_deref().unwrap_or(piece);
        start += piece.len();
    }
    restored
}

/// Returns the text for a link, or `None` if it is to remain a link.
fn as_typed(target: &str, label: &str, is_code: bool) -> Option<String> {
    let letters = |text: &str| text.chars().filter(|char| char.is_alphanumeric()).collect::<String>().to_lowercase();
    // Slack adds the scheme to any word that looks like a host's name.
    let word = target.strip_prefix("http://").map(|word| word.trim_end_matches('/'));
    if !label.is_empty() && word.is_some_and(|word| word.eq_ignore_ascii_case(label.trim_end_matches('/'))) {
        return Some(label.to_owned());
    }
    let (whole, bare) = match target.strip_prefix("mailto:").or_else(|| target.strip_prefix("tel:")) {
        Some(address) => (address, address),
        None => (target, target.split_once("://").filter(|_| is_code)?.1),
    };
    Some(if label.is_empty() {
        whole.to_owned()
    } else if [target, bare].map(letters).contains(&letters(label)) {
        label.to_owned()
    } else {
        format!("{label} {whole}")
    })
}

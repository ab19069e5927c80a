//! Repairs the JSON that templates and people produce: raw line feeds and quotes in a string, unknown escapes, and trailing commas.

use serde::de::IgnoredAny;
use serde_json::Value;

/// Returns the object that `text` was probably meant to be, as valid JSON. A text that is cut off is never completed.
pub fn repair(text: &str) -> Option<String> {
    let mut json = String::new();
    let mut rest = text.trim();
    let mut depth = 0;
    while let Some(char) = rest.chars().next() {
        rest = &rest[char.len_utf8()..];
        if char == '"' {
            let end = string_end(rest, json.trim_end().ends_with(':'), depth > 1)?;
            json += &quote(&rest[..end]);
            rest = &rest[end + 1..];
        } else if char != ',' || !rest.trim_start().starts_with(['}', ']']) {
            depth += i32::from(char == '{') - i32::from(char == '}');
            json.push(char);
        }
    }
    (json.starts_with('{') && serde_json::from_str::<IgnoredAny>(&json).is_ok()).then_some(json)
}

/// Finds the quote that ends a string. A template inserts any text into a field's value, so what follows the quote decides there.
fn string_end(text: &str, is_value: bool, is_nested: bool) -> Option<usize> {
    text.match_indices('"').map(|(at, _)| at).find(|at| {
        let is_escaped = text[..*at].bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1;
        let after = text[at + 1..].trim_start();
        let has_next_field = after.strip_prefix(',').is_some_and(|next| next.trim_start().starts_with(['"', '}']));
        let ends_object = after == "}" || is_nested && !is_escaped && after.starts_with('}');
        if is_value { has_next_field || ends_object } else { !is_escaped }
    })
}

/// Makes a valid string of `content`. If one of its escapes is unknown, none was meant as such: `C:\data\new` has no line feed.
fn quote(content: &str) -> String {
    let strict = format!("\"{}\"", content.replace('\n', "\\n").replace('\r', "\\r").replace('\t', "\\t"));
    if serde_json::from_str::<String>(&strict).is_ok() {
        strict
    } else {
        Value::from(content.replace("\\\"", "\"")).to_string()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn any_ordinary_text_survives_a_template() {
        for text in [
            "a\nb\r\n\tc",
            r"C:\data\new",
            r"C:\users\",
            r#"Get "http://a": "\x15", or so"#,
            "\u{1b}[0m",
            r"\ud83d",
            "a,}",
            r#"[BODY] ({"status":"DOWN"}) == {"status":"UP"}"#,
        ] {
            let repaired = repair(&format!(
                r#"{{"a": "{text}", "b": [1, "\u00e4",], "c": {{"d": "1"}}, "f": {{"d": 1,}}, "e": "{text}"}}"#
            ));
            let value: Value = serde_json::from_str(&repaired.expect(text)).expect("it is valid");
            assert_eq!(value, json!({ "a": text, "b": [1, "ä"], "c": { "d": "1" }, "f": { "d": 1 }, "e": text }));
        }
    }

    #[test]
    fn a_body_that_is_cut_off_stays_unreadable() {
        let whole = r#"{"state": "ok", "alert_uid": "db12"}"#;
        assert!((0..whole.len()).all(|end| repair(&whole[..end]).is_none()));
    }
}

//! Puts the most telling fields of an unknown body into words.
//!
//! ```text
//! job name: nightly-orders
//! state: FAILED
//! message: The table orders is missing
//! ```

use std::cell::OnceCell;
use std::collections::VecDeque;

use chat::pager::shorten;
use serde_json::Value;

use crate::http::posts::layout::shown;
use crate::text::LINE_SEPARATOR;

/// The words in the names of fields that say what is affected, how it is, why, and where.
const TELLING: [&[&str]; 4] = [
    &["title", "subject", "summary", "name", "alertname"],
    &["state", "status"],
    &["message", "msg", "reason", "cause", "error", "description", "text", "body"],
    &["host", "hostname", "instance", "service", "resource", "pipeline", "identifier"],
];
/// The words in the names of fields that come last.
const DULL: [&str; 8] = ["id", "uuid", "arn", "version", "time", "timestamp", "date", "url"];
/// A field whose name contains one of these is never shown.
const SECRET: [&str; 8] = ["token", "secret", "password", "api key", "signature", "authorization", "cookie", "subscri"];

const VALUES_READ_MAX: usize = 500;
/// The most bytes of JSON inside strings that are parsed. Further such strings are not shown.
const NESTED_BYTES_MAX: usize = 32 << 10;
const FIELDS_SHOWN_MAX: usize = 8;
/// So many fields of one kind come before those of the next.
const LEADING_MAX: usize = 2;
const NAME_CHARS_MAX: usize = 60;
const VALUE_BYTES_MAX: usize = 300;

/// Returns lines of the form `name: value`, the most telling first.
pub fn telling_fields(body: &Value) -> Vec<String> {
    let mut counts = [0; TELLING.len() + 2];
    let mut ranked = Vec::new();
    for (name, text) in leaves(body) {
        let has_any = |words: &[&str]| name.split(' ').any(|word| words.contains(&word));
        // The last word decides first, because a `status reason` is a reason.
        let telling = name.rsplit(' ').find_map(|word| TELLING.iter().position(|words| words.contains(&word)));
        let kind = telling.unwrap_or(TELLING.len() + usize::from(has_any(&DULL)));
        counts[kind] += 1;
        let is_later = telling.is_none() || counts[kind] > LEADING_MAX;
        ranked.push(((is_later, kind), format!("{name}: {text}")));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().take(FIELDS_SHOWN_MAX).map(|(_, line)| line).collect()
}

/// Returns a text that was not parsed, up to the first word that may name a secret.
pub fn before_secrets(text: &str) -> &str {
    let words = text.to_ascii_lowercase().replace(['_', '-'], " ");
    &text[..SECRET.iter().chain(&["apikey"]).filter_map(|secret| words.find(secret)).min().unwrap_or(text.len())]
}

/// Returns the names and texts of the simple values, the outer ones first.
fn leaves(body: &Value) -> Vec<(String, String)> {
    let mut leaves = Vec::new();
    let parsed = vec![OnceCell::new(); VALUES_READ_MAX];
    let mut nested_bytes = 0;
    let mut waiting = VecDeque::from([(String::new(), body)]);
    for place in &parsed {
        let Some((name, mut value)) = waiting.pop_front() else { break };
        let room = VALUES_READ_MAX - waiting.len();
        if let Some(text) = value.as_str().filter(|text| text.trim_start().starts_with('{')) {
            if nested_bytes + text.len() > NESTED_BYTES_MAX {
                continue;
            }
            nested_bytes += text.len();
            if let Ok(nested) = serde_json::from_str(text) {
                value = place.get_or_init(|| Value::Object(nested));
            }
        }
        match value {
            _ if SECRET.iter().any(|secret| name.contains(secret)) => {}
            Value::Object(fields) => {
                let named = |key: &str| if key == "value" && !name.is_empty() { name.clone() } else { in_words(key) };
                waiting.extend(fields.iter().take(room).map(|(key, field)| (named(key), field)));
            }
            Value::Array(items) => waiting.extend(items.iter().take(room).map(|item| (name.clone(), item))),
            simple => {
                let leaf = (name, shorten(&shown(simple), VALUE_BYTES_MAX).replace(LINE_SEPARATOR, " "));
                if !leaf.0.is_empty() && !leaf.1.is_empty() && !leaves.contains(&leaf) {
                    leaves.push(leaf);
                }
            }
        }
    }
    leaves
}

/// Turns `jobName` and `job_name` into `job name`.
fn in_words(key: &str) -> String {
    let mut words = String::new();
    let mut previous = ' ';
    for char in key.chars().take(NAME_CHARS_MAX) {
        if char.is_uppercase() && previous.is_lowercase() {
            words.push(' ');
        }
        words.push(if char.is_alphanumeric() { char } else { ' ' });
        previous = char;
    }
    words.trim().to_lowercase()
}

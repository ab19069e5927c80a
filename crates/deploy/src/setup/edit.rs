//! Replaces one top-level setting in the text of a config, and keeps the comments and the layout of the others. Pure.
//!
//! The YAML library drops comments, so the lines are spliced. The result is parsed again, and if an unusual layout has misled the
//! splice, the library writes the whole file instead.

use chat::comma_separated;
use plainsong_server::text::without_mark;
use serde_yaml::{Mapping, Value};

/// Returns `text` with `key` set to `value`, or without `key` if the value is null.
pub(super) fn set(text: &str, key: &str, value: &Value) -> Result<String, serde_yaml::Error> {
    let text = without_mark(text);
    let mut wanted: Mapping = serde_yaml::from_str(text)?;
    let before = if value.is_null() { wanted.shift_remove(key) } else { wanted.insert(key.into(), value.clone()) };
    if before.unwrap_or_default() == *value {
        return Ok(text.to_owned());
    }
    let spliced = splice(text, key, &section(key, value));
    if serde_yaml::from_str::<Mapping>(&spliced).is_ok_and(|found| found == wanted) {
        return Ok(spliced);
    }
    serde_yaml::to_string(&wanted)
}

fn splice(text: &str, key: &str, section: &str) -> String {
    let lines: Vec<String> = text.lines().map(|line| format!("{line}\n")).collect();
    let Some(first) = lines.iter().position(|line| line.starts_with(&format!("{key}:"))) else {
        return format!("{}\n{section}", lines.concat());
    };
    let mut end = first + 1;
    for (at, line) in lines.iter().enumerate().skip(first + 1) {
        if line.starts_with([' ', '-', ']', '}']) {
            end = at + 1;
        } else if !line.starts_with(['#', '\n']) {
            break;
        }
    }
    lines[..first].concat() + section + &lines[end..].concat()
}

/// Formats a setting with one line for each of its items.
fn section(key: &str, value: &Value) -> String {
    let items: Vec<String> = match value {
        Value::Null => return String::new(),
        Value::Sequence(items) => items.iter().map(|item| format!("- {}", flow(item))).collect(),
        Value::Mapping(entries) => entries.iter().map(entry).collect(),
        _ => return format!("{key}: {}\n", flow(value)),
    };
    format!("{key}:\n  {}\n", items.join("\n  "))
}

fn entry((key, value): (&Value, &Value)) -> String {
    format!("{}: {}", flow(key), flow(value))
}

fn flow(value: &Value) -> String {
    let is_plain =
        |text: &str| text.split("://").flat_map(str::chars).all(|char| char.is_alphanumeric() || "._-/".contains(char));
    match value {
        Value::Sequence(items) => format!("[{}]", comma_separated(items.iter().map(flow))),
        Value::Mapping(entries) => format!("{{ {} }}", comma_separated(entries.iter().map(entry))),
        Value::String(text) if !text.is_empty() && is_plain(text) => text.clone(),
        // JSON is also YAML.
        other => serde_json::to_string(other).unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_setting_changes_and_the_comments_of_the_others_stay() {
        for (text, value, expected) in [
            (
                "# A\nb:\n- 1\n\n- 2\n\n# C\nc: 1 # D",
                "[{x: '::', y: a.b}]",
                "# A\nb:\n  - { x: \"::\", y: a.b }\n\n# C\nc: 1 # D\n",
            ),
            ("\u{feff}b: [\r\n 1\r\n]\r\nbb: 2 # B\r\n", "null", "bb: 2 # B\n"),
            ("a: 1 # A", "{x: [y]}", "a: 1 # A\n\nb:\n  x: [y]\n"),
            ("b: [1] # B", "[1]", "b: [1] # B"),
            ("{a: 1, b: 2}", "3", "a: 1\nb: 3\n"),
            ("b: 2", "'true'", "b: 'true'\n"),
        ] {
            assert_eq!(set(text, "b", &serde_yaml::from_str(value).expect("YAML")).expect("YAML"), expected);
        }
    }
}

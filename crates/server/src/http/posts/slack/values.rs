//! Reads the JSON values of a payload, which programs do not always give the right type.

use serde_json::Value;

/// Iterates over the items of a JSON array. `null` counts as an empty list, and any other value as a list of one.
pub(super) fn each(value: &Value) -> std::slice::Iter<'_, Value> {
    match value {
        Value::Null => [].iter(),
        Value::Array(items) => items.iter(),
        one => std::slice::from_ref(one).iter(),
    }
}

/// Returns a JSON string or number as text, because some programs send numbers where a text is expected.
pub(super) fn literal(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

//! Judges, without parsing it, whether a JSON text has too many values. A parsed object takes over 600 bytes, however short its text is.

/// An object counts as this many simple values, and an array as two, in proportion to the memory that they take.
const OBJECT_WEIGHT: usize = 6;
const ARRAY_WEIGHT: usize = 2;
/// A little more than the weight of 1 MiB of Alertmanager's shortest alerts. Parsed, that takes up to 17 MiB.
pub const WEIGHT_MAX: usize = 150_000;

/// Returns the number of values in a JSON text, each with its weight. If the text is invalid, that covers the part before the error.
pub fn weigh(json: &str) -> usize {
    let mut weight = 1;
    let mut is_in_string = false;
    let mut bytes = json.bytes();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => _ = bytes.next(),
            _ if is_in_string => {}
            b',' => weight += 1,
            b'[' => weight += ARRAY_WEIGHT,
            b'{' => weight += OBJECT_WEIGHT,
            _ => {}
        }
    }
    weight
}

/// Returns whether a body has too many values to be parsed, itself or in the field `payload` of a form.
pub fn has_too_many_values(body: &str) -> bool {
    let is_json = body.trim_start().starts_with('{');
    let form = if is_json { None } else { form_urlencoded::parse(body.as_bytes()).find(|(name, _)| name == "payload") };
    weigh(body) > WEIGHT_MAX || form.is_some_and(|(_, payload)| weigh(&payload) > WEIGHT_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_field_payload_counts_in_a_form_but_not_in_a_json_string() {
        let fields = format!("a=b&payload={}", "%2C".repeat(WEIGHT_MAX));
        assert!(has_too_many_values(&fields));
        assert!(!has_too_many_values(&format!(r#"{{"url": "{fields}"}}"#)));
    }
}

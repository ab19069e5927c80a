//! Reads JSON values as texts and times, whichever type a sender has chosen for them.

use chat::Millis;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use serde_json::{Map, Value};

use crate::http::posts::layout::shown;

/// The times that are believed, in milliseconds: the years 2001 to 2286. A smaller number is more likely a duration.
const TIMES: std::ops::Range<f64> = 1e12..1e13;
/// The most fields of a form that are read.
const FORM_FIELDS_MAX: usize = 10_000;

/// Returns the text at a JSON pointer, or an empty one. The items of a list are separated by commas.
pub fn text_at(body: &Value, pointer: &str) -> String {
    match body.pointer(pointer).filter(|_| !pointer.is_empty()) {
        None => String::new(),
        Some(Value::Array(items)) => Vec::from_iter(items.iter().map(shown)).join(", "),
        Some(value) => shown(value),
    }
}

/// Returns the first text at these pointers that is not empty.
pub fn first_text(body: &Value, pointers: &[&str]) -> String {
    pointers.iter().map(|pointer| text_at(body, pointer)).find(|text| !text.is_empty()).unwrap_or_default()
}

/// Reads a time in ISO 8601, which is in UTC unless it has an offset, or a Unix time in seconds or their thousandth parts.
pub fn parse_time(text: &str) -> Option<Millis> {
    let millis = match text.parse::<f64>() {
        Ok(number) => [1e3, 1.0, 1e-3, 1e-6].map(|unit| number * unit).into_iter().find(|time| TIMES.contains(time))?,
        Err(_) => {
            let in_utc = || Offset::UTC.to_timestamp(text.parse::<DateTime>().ok()?).ok();
            text.parse::<Timestamp>().ok().or_else(in_utc)?.as_millisecond() as f64
        }
    };
    TIMES.contains(&millis).then_some(Millis(millis as u64))
}

/// Returns whether a body begins like a form.
pub fn is_form(body: &str) -> bool {
    body.split_once('=')
        .is_some_and(|(name, _)| name.chars().all(|char| char.is_alphanumeric() || "_-.".contains(char)))
}

/// Collects the fields of a query, and of a body that is a form or a JSON object. Those of the body take precedence.
pub fn merge_fields(query: &str, body: &str) -> Value {
    let form = |text: &str| {
        Map::from_iter(
            form_urlencoded::parse(text.as_bytes())
                .take(FORM_FIELDS_MAX)
                .map(|(name, value)| (name.into(), value.into())),
        )
    };
    let mut fields = form(query);
    fields.extend(serde_json::from_str(body).unwrap_or_else(|_| form(body.trim())));
    fields.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_read_in_every_usual_form() {
        for text in [
            "1800000000",
            "1800000000.0",
            "1800000000000",
            "1800000000000000",
            "2027-01-15T08:00:00Z",
            "2027-01-15T08:00:00.000+0000",
            "2027-01-15T09:00:00.0001234+01:00",
            "2027-01-15 08:00:00",
        ] {
            assert_eq!(parse_time(text), Some(Millis(1_800_000_000_000)), "{text}");
        }
        for text in ["", "0", "250", "-1800000000", "NaN", "inf", "1e300", "$DATE", "0001-01-01T00:00:00Z"] {
            assert_eq!(parse_time(text), None, "{text}");
        }
    }
}

//! Times in the messages of `@pager`. They are stored in UTC and in one form, so that each client can show them in its reader's zone.

use super::Millis;

const SUFFIX: &str = " UTC";
const MINUTE_BYTES: usize = "2027-01-04 09:00".len();

/// Prints a time for a notice, as in `2027-01-04 09:00 UTC`.
pub fn notice_time(time: Millis) -> String {
    format!("{}{SUFFIX}", to_the_minute(time))
}

pub(crate) fn to_the_minute(time: Millis) -> String {
    time.to_string()[..MINUTE_BYTES].replace('T', " ")
}

/// Replaces each [`notice_time`] in a text with what `print` makes of it.
pub fn convert_notice_times(text: &str, print: impl Fn(Millis) -> String) -> String {
    let mut converted = String::new();
    for piece in text.split_inclusive(SUFFIX) {
        let split =
            piece.strip_suffix(SUFFIX).and_then(|rest| rest.split_at_checked(rest.len().checked_sub(MINUTE_BYTES)?));
        match split.and_then(|(before, minute)| Some((before, Millis::parse_typed(minute)?))) {
            Some((before, time)) => converted.extend([before, &print(time)]),
            None => converted.push_str(piece),
        }
    }
    converted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_times_are_converted() {
        let text = format!(
            "é from {} until {}. 09:00 UTC, ééééééééé. UTC",
            notice_time(Millis(0)),
            notice_time(Millis(60_999))
        );
        assert_eq!(
            convert_notice_times(&text, |time| time.0.to_string()),
            "é from 0 until 60000. 09:00 UTC, ééééééééé. UTC"
        );
    }
}

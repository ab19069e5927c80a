//! Converts the local times in a request, such as `2027-01-12T22:00[Europe/Berlin]`, to UTC. The parser has no time zone database, and the
//! log must not depend on one.

use chat::pager::LocalStart;
use chat::requests::{self, numbers};
use chat::{Millis, Parsed, Refusal};

use super::allowed::time_zone;
use crate::time_zones::{signed, to_unix};

/// Parses a line like [`requests::parse`], but also accepts local times.
pub(super) fn parse(line: &str, is_logged_in: bool) -> Parsed {
    let parsed = requests::parse(line, is_logged_in);
    if parsed.request.is_ok() || !line.contains('[') {
        return parsed;
    }
    match in_utc(line) {
        Ok(Some(line)) => requests::parse(&line, is_logged_in),
        Ok(None) => parsed,
        Err(refusal) => Parsed { request: Err(refusal), ..parsed },
    }
}

/// Returns the line with its times in UTC, or `None` if its request takes no times.
fn in_utc(line: &str) -> Result<Option<String>, Refusal> {
    let op_at = usize::from(line.starts_with('@'));
    // The longest of these requests has a key, an op and seven arguments.
    let mut fields: Vec<String> = line.splitn(9, '|').map(str::to_owned).collect();
    let first_time = match fields.get(op_at).and_then(|op| requests::classify(op, "")) {
        Some((numbers::OVERRIDE | numbers::SWAP | numbers::SCHEDULE, _)) => 3,
        Some((numbers::ONCALL | numbers::PROFILE | numbers::MAINTENANCE | numbers::LATER, _)) => 2,
        Some((numbers::ABSENCE, _)) => 1,
        _ => return Ok(None),
    };
    // The end of a status is followed by a text, which stays as it is.
    let is_status = fields.get(op_at + 1).is_some_and(|setting| setting.eq_ignore_ascii_case("status"));
    let times = if is_status && first_time == 2 { 1 } else { usize::MAX };
    for field in fields.iter_mut().skip(op_at + first_time).take(times) {
        if let Some(local) = LocalStart::parse(field) {
            let time = to_unix(&time_zone(local.zone())?, signed(local.local()));
            *field = Millis(time.max(0).cast_unsigned()).to_string();
        }
    }
    Ok(Some(fields.join("|")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_times_mean_the_same_as_their_plain_forms() {
        for (typed, plain) in [
            ("override|#ops|dave|2027-01-12T22:00[Europe/Berlin]|8h", "override|#ops|dave|2027-01-12T21:00Z|8h"),
            ("@k|34|#ops|dave||2027-07-12T22:00[Europe/Berlin]", "@k|34|#ops|dave||2027-07-12T20:00Z"),
            ("override|#ops|dave||1d12h", "override|#ops|dave||36h"),
            ("oncall|#ops|2027-01-12T09:00[Asia/Tokyo]", "oncall|#ops|2027-01-12"),
            ("profile|pause|2027-01-12T09:00[Asia/Tokyo]", "profile|pause|2027-01-12"),
            ("absence|2027-01-12T09:00[Asia/Tokyo]|2027-01-13T09:00[Asia/Tokyo]", "absence|2027-01-12|2027-01-13"),
            ("maintenance|#ops|2027-01-12T09:00[Asia/Tokyo]|2h", "maintenance|#ops|2027-01-12|2h"),
            ("@k|swap|#ops|a||1h|b||2027-01-12T09:00[Asia/Tokyo]", "@k|swap|#ops|a||1h|b||2027-01-12"),
            ("later|7|2027-01-12T09:00[Asia/Tokyo]", "later|7|2027-01-12"),
            (
                "profile|status|2027-01-12T09:00[Asia/Tokyo]|2027-01-12T09:00[Asia/Tokyo]",
                "profile|status|2027-01-12|2027-01-12T09:00[Asia/Tokyo]",
            ),
            ("profile|pause|1h30m", "profile|pause|90m"),
            ("profile|quiet|22-24[UTC]", "profile|quiet|22:00-00:00[UTC]"),
            ("set|#ops|escalate|1h30m", "set|#ops|escalate|90m"),
            ("heartbeat|#ops|backup|1w1d1h1m1s", "heartbeat|#ops|backup|694861s"),
            ("send|bob|2027-01-12T09:00[Asia/Tokyo]", "send|bob|2027-01-12T09:00[Asia/Tokyo]"),
        ] {
            let parsed = parse(typed, true);
            assert!(parsed.request.is_ok(), "{typed}: {parsed:?}");
            assert_eq!(parsed, requests::parse(plain, true));
        }
    }

    #[test]
    fn wrong_times_are_refused_with_their_cause() {
        for (line, cause) in [
            ("override|#ops|dave|2027-01-12T22:00[Mars/Olympus]|8h", "is not a time zone"),
            ("set|#ops|escalate|30m1h", "is not a duration"),
            ("set|#ops|escalate|1h30", "is not a duration"),
            ("set|#ops|escalate|366d1s", "is not a duration"),
            ("profile|quiet|0-24[UTC]", "are not quiet hours"),
        ] {
            let refusal = parse(line, true).request.expect_err(line);
            assert!(format!("{refusal:?}").contains(cause), "{refusal:?}");
        }
    }
}

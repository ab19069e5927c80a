//! Reads the answer of a push service. Pure.

use std::time::{Duration, SystemTime};

use crate::replica::people::pushes::PushEnd;

/// No more of an answer is read.
pub(super) const HEAD_BYTES_MAX: u64 = 8 << 10;

/// The status, and what follows from it. `None`: more bytes are needed. When no more come, a head counts as far as its lines are whole.
pub(super) fn parse(bytes: &[u8], has_ended: bool, now: SystemTime) -> Option<(u16, PushEnd)> {
    let text = String::from_utf8_lossy(bytes);
    let (mut lines, mut status, mut retry_after, mut is_whole) = (text[..=text.rfind('\n')?].lines(), 0, None, false);
    // `100 Continue` and its like come before the answer.
    while status < 200 {
        status = lines.next()?.strip_prefix("HTTP/1.")?.split(' ').nth(1)?.parse().ok()?;
        is_whole = lines.any(|line| {
            let header = line.split_once(':').filter(|(name, _)| name.eq_ignore_ascii_case("retry-after"));
            retry_after = header.map(|(_, value)| value.trim()).or(retry_after);
            line.is_empty()
        });
    }
    let pause = |value: &str| match value.bytes().all(|byte| byte.is_ascii_digit()) && !value.is_empty() {
        true => Some(Duration::from_secs(value.parse().unwrap_or(u64::MAX))),
        false => Some(httpdate::parse_http_date(value).ok()?.duration_since(now).unwrap_or_default()),
    };
    let end = match status {
        200..300 => PushEnd::Done,
        404 | 410 => PushEnd::Gone,
        429 | 500..600 => PushEnd::Failed(retry_after.and_then(pause)),
        _ => PushEnd::Refused,
    };
    (is_whole || has_ended).then_some((status, end))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn end(answer: &str, has_ended: bool) -> Option<PushEnd> {
        parse(answer.as_bytes(), has_ended, SystemTime::UNIX_EPOCH).map(|(_, end)| end)
    }

    #[test]
    fn the_status_says_what_follows() {
        let later = |seconds| PushEnd::Failed(Some(Duration::from_secs(seconds)));
        for (head, expected) in [
            ("201 Created", PushEnd::Done),
            ("100 Continue\r\n\r\nHTTP/1.1 410", PushEnd::Gone),
            ("307 There\r\nLocation: https://a/", PushEnd::Refused),
            ("403 No\r\nRetry-After: 7", PushEnd::Refused),
            ("429 Slow\r\nretry-after:7 ", later(7)),
            ("429 Slow\r\nRetry-After: 99999999999999999999999", later(u64::MAX)),
            ("503 Down\r\nRetry-After: Thu, 01 Jan 1970 00:01:00 GMT", later(60)),
            ("503 Down\r\nRetry-After: -1", PushEnd::Failed(None)),
            ("500 Down\r\n\r\nRetry-After: 7", PushEnd::Failed(None)),
        ] {
            assert_eq!(end(&format!("HTTP/1.1 {head}\r\n\r\n"), false), Some(expected), "{head}");
        }
    }

    #[test]
    fn a_head_without_end_counts_when_no_more_is_read() {
        let long = "HTTP/1.1 429 Slow\r\nA: b\r\nRetry-After: 1";
        assert_eq!((end(long, false), end(long, true)), (None, Some(PushEnd::Failed(None))));
        for other in ["", "HTTP/1.1 20", "SSH-2.0 200\r\n\r\n", "HTTP/1.1 100 Continue\r\n\r\n"] {
            assert_eq!(end(other, true), None, "{other}");
        }
    }
}

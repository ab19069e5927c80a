//! Interprets the answer of a push service. Pure.

use std::time::{Duration, SystemTime};

use hyper::StatusCode;
use hyper::header::{HeaderMap, RETRY_AFTER};
use plainsong_replica::replica::notifications::pushes::PushEnd;

/// The maximum length of a push service's reason that is logged.
const REASON_CHARS_MAX: usize = 300;
/// Microsoft gives its reason in this header, and sends no body.
const REASON_HEADER: &str = "x-wns-error-description";
/// The length from which a part of an endpoint is hidden in the log. A shorter part is a word such as `send`, and not a secret.
const SECRET_BYTES_MIN: usize = 12;

/// The HTTP response of a push service, as far as it was read.
#[derive(Debug, Default)]
pub(super) struct ServiceAnswer {
    pub status: StatusCode,
    pub headers: HeaderMap,
    /// The beginning of the body. It is not read after a success.
    pub body: Vec<u8>,
}

impl ServiceAnswer {
    /// Parses the status from HTTP response headers that were too long or incomplete, because a push that was accepted
    /// must not be repeated. Returns `None` if `head` has no final status.
    pub(super) fn from_partial_head(head: &[u8]) -> Option<Self> {
        let line = &head[..memchr::memchr(b'\n', head)?];
        let code = line.strip_prefix(b"HTTP/1.")?.split(u8::is_ascii_whitespace).nth(1)?;
        let status = StatusCode::from_bytes(code).ok().filter(|status| !status.is_informational())?;
        Some(Self { status, ..Self::default() })
    }

    /// Returns the outcome of the push, based on the response's status. `now` is needed for a date in `Retry-After`.
    pub(super) fn end(&self, now: SystemTime) -> PushEnd {
        match self.status.as_u16() {
            200..300 => PushEnd::Done,
            404 | 410 => PushEnd::Gone,
            // Microsoft throttles with 406.
            406 | 429 | 500..600 => PushEnd::Failed(self.retry_after(now)),
            _ => PushEnd::Refused,
        }
    }

    fn retry_after(&self, now: SystemTime) -> Option<Duration> {
        let value = self.headers.get(RETRY_AFTER)?.to_str().ok()?;
        if !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_digit()) {
            return Some(Duration::from_secs(value.parse().unwrap_or(u64::MAX)));
        }
        Some(httpdate::parse_http_date(value).ok()?.duration_since(now).unwrap_or_default())
    }

    /// Returns the reason that the push service gives, as one short line for the log. A service may quote the request,
    /// so each of `secrets`, and each long part of one, is hidden.
    pub(super) fn reason(&self, secrets: &[&str]) -> String {
        let header = self.headers.get(REASON_HEADER).map(|value| value.as_bytes()).unwrap_or_default();
        let text = String::from_utf8_lossy(&[header, b" ", &self.body].concat()).into_owned();
        let words = text.split(|letter: char| !letter.is_ascii_graphic()).filter(|word| !word.is_empty());
        let mut reason = words.collect::<Vec<_>>().join(" ");
        let parts = secrets.iter().flat_map(|secret| secret.split(['/', '?', '&', '=']).chain([*secret]));
        for part in parts.filter(|part| part.len() >= SECRET_BYTES_MIN) {
            reason = reason.replace(part, "(hidden)");
        }
        reason.truncate(REASON_CHARS_MAX);
        reason
    }
}

#[cfg(test)]
mod tests {
    use hyper::header::HeaderValue;

    use super::*;

    #[test]
    fn the_status_decides_the_outcome() {
        let later = |seconds| PushEnd::Failed(Some(Duration::from_secs(seconds)));
        for (status, retry_after, expected) in [
            (201, "", PushEnd::Done),
            (410, "", PushEnd::Gone),
            (307, "", PushEnd::Refused),
            (403, "7", PushEnd::Refused),
            (406, "", PushEnd::Failed(None)),
            (406, "7", later(7)),
            (429, "7", later(7)),
            (429, "99999999999999999999999", later(u64::MAX)),
            (503, "Thu, 01 Jan 1970 00:01:00 GMT", later(60)),
            (503, "-1", PushEnd::Failed(None)),
        ] {
            let headers = HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from_static(retry_after))]);
            let answer = ServiceAnswer { status: StatusCode::from_u16(status).expect("valid"), headers, body: vec![] };
            assert_eq!(answer.end(SystemTime::UNIX_EPOCH), expected, "{status} {retry_after}");
        }
    }

    #[test]
    fn an_unterminated_response_head_is_judged_by_its_status_line() {
        let status = |head: &str| ServiceAnswer::from_partial_head(head.as_bytes()).map(|answer| answer.status);
        assert_eq!(status("HTTP/1.1 201\r\nA: b"), Some(StatusCode::CREATED));
        for other in ["", "HTTP/1.1 201", "SSH-2.0 200\r\n\r\n", "HTTP/1.1 100 Continue\r\n"] {
            assert_eq!(status(other), None, "{other}");
        }
    }

    #[test]
    fn a_reason_is_one_short_line_without_the_endpoint() {
        let reason = |body: &str| {
            ServiceAnswer { body: body.into(), ..ServiceAnswer::default() }.reason(&["/send/0123456789abcdef?a=b"])
        };
        assert_eq!(reason("{\"reason\":\"BadJwtToken\"}\n"), "{\"reason\":\"BadJwtToken\"}");
        assert_eq!(reason("cannot\r\n\x1b send to 0123456789abcdef"), "cannot send to (hidden)");
        assert_eq!(reason(&"aé".repeat(400)).len(), REASON_CHARS_MAX);
    }
}

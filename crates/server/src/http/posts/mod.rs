//! The pure logic of a `POST`: the text of its message, when to retry its requests, and its HTTP status.
//!
//! All input is checked first: the path is a [`Name`](chat::Name), the body a [`Text`], the header a [`Key`](chat::Key). So no input
//! can contain a second request.

pub mod alerts;
pub mod arrival;
pub mod colors;
pub mod dedup;
pub mod failover;
mod grafana;
pub(super) mod layout;
pub mod monitor;
mod mrkdwn;
pub mod query;
pub mod rate_limit;
pub mod readings;
pub mod reminders;
pub mod sender;
pub mod slack;
pub mod submission;

use std::borrow::Cow;

use bytes::Bytes;
use chat::limits::LINE_BYTES_DEFAULT;
use chat::{Alert, AlertList, Code, ErrCode, Refusal, Reply, RetryCode, Severity, Text, shorten};
use hyper::header::{ACCESS_CONTROL_EXPOSE_HEADERS, HeaderMap, HeaderName, HeaderValue, USER_AGENT};
use hyper::{Response, StatusCode};

use alerts::AlertGroup;
use query::BodyFormat;

use crate::text::{self, NotText};

/// The response header that carries the protocol's final reply line when the body must be Slack's `ok`.
const REPLY_HEADER: HeaderName = HeaderName::from_static("plainsong-reply");

/// The message in the body of a `POST`: its text, and its group of alerts if the body is an alert notification.
#[derive(Debug, PartialEq, Eq)]
pub struct PostContent {
    /// The text, which may be too long for one line.
    pub text: Text,
    /// The alerts' group, if the body is a notification of Alertmanager or a similar program, which retries until it gets an answer.
    pub alert_group: Option<AlertGroup>,
    /// The sender's severity, which only an incident keeps.
    pub severity: Option<Severity>,
    /// The format that the request has declared.
    pub form: BodyFormat,
}

impl PostContent {
    /// Returns the alerts for an incident.
    fn alerts(&self) -> AlertList {
        if let Some(group) = &self.alert_group {
            return group.alerts.clone();
        }
        let text = text::without_markup("", &shorten(self.text.as_str(), LINE_BYTES_DEFAULT));
        let alert = if self.form == BodyFormat::Slack { slack::read_alert(&text) } else { Alert::from_text(&text) };
        AlertList::new([Alert { severity: self.severity.clone(), ..alert }], 0)
    }
}

/// Parses a `POST` body in the given format. An Alertmanager notification is laid out for messages of at most `text_bytes`.
pub fn post_content(body: &[u8], form: BodyFormat, text_bytes: usize) -> Result<PostContent, Refusal> {
    let json = json_bytes(body)?;
    let is_notification =
        form == BodyFormat::Alertmanager || form == BodyFormat::Text && alerts::is_notification(&json);
    let (text, severity, alert_group) = match form {
        _ if is_notification => {
            let (text, group) = alerts::read(&json, text_bytes)?;
            (text::one_line(&text), group.severity.clone(), Some(group))
        }
        BodyFormat::Slack => {
            let (text, severity) = slack::read(&json)?;
            (text::one_line(&text), severity, None)
        }
        BodyFormat::Text | BodyFormat::Alertmanager => (text::read(body)?, None, None),
    };
    Ok(PostContent { text: Text::new(&text::shortened(&text))?, alert_group, severity, form })
}

/// Returns the severity of a body if neither it nor its URL names one.
pub fn implied_severity(body: &[u8], form: BodyFormat) -> Option<Severity> {
    if form != BodyFormat::Slack {
        return None;
    }
    colors::severity_of_colors(&slack::parse_payload(&json_bytes(body).ok()?).ok()?)
}

/// Prepares a body for a JSON parser. Programs on Windows write JSON with a byte order mark, in UTF-8 or UTF-16.
pub fn json_bytes(body: &[u8]) -> Result<Cow<'_, [u8]>, NotText> {
    Ok(match text::utf16(body).transpose()? {
        Some(decoded) => decoded.into_bytes().into(),
        None => body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body).into(),
    })
}

/// Adapts the response to a `POST` to the format of the request's body.
///
/// Alertmanager and Grafana take a Slack webhook to have failed unless the whole body is `ok`, so the reply line moves from the body to a
/// header. Refusals keep their body.
pub fn adapt_response(mut response: Response<Bytes>, form: BodyFormat) -> Response<Bytes> {
    if form == BodyFormat::Slack && response.status() == StatusCode::OK {
        let line = std::mem::replace(response.body_mut(), Bytes::from_static(b"ok"));
        let line = HeaderValue::from_bytes(line.trim_ascii_end()).expect("a final line has no control characters");
        response.headers_mut().insert(REPLY_HEADER, line);
        // A script of another origin could read the body, but reads only the headers that are named here.
        response.headers_mut().insert(ACCESS_CONTROL_EXPOSE_HEADERS, REPLY_HEADER.into());
    }
    response
}

/// Whether a request comes from Alertmanager, which does not retry after 429, whatever the form of its body.
pub fn is_from_alertmanager(headers: &HeaderMap) -> bool {
    headers.get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"Alertmanager/"))
}

/// Tracks whether the outcome of a posted message is still unknown. While it is, the request is repeated with the same idempotency key.
#[derive(Clone, Copy, Debug, Default)]
pub struct Attempts {
    is_unknown: bool,
}

impl Attempts {
    /// Records the reply to one attempt. Returns `true` if the attempt must be repeated because the outcome is unknown. Once the message
    /// may have been stored, only an `ok` or `err` reply settles it.
    pub fn should_retry(&mut self, reply: &Reply<'_>) -> bool {
        match reply {
            Reply::Retry { code: Code::Known(RetryCode::Unknown), .. } => self.is_unknown = true,
            Reply::Retry { .. } => {}
            Reply::Ok(_) | Reply::Err { .. } => self.is_unknown = false,
        }
        self.is_unknown
    }
}

/// Returns whether a final line reports a success.
pub fn is_ok(line: &str) -> bool {
    matches!(Reply::parse(line), Some(Reply::Ok(_)))
}

/// Returns the HTTP status for the final line of a reply. For an alert notification, a rate limit gives 503 instead of 429, because
/// Alertmanager retries only after a 5xx status.
pub fn status(reply: &Reply<'_>, is_notification: bool) -> StatusCode {
    match reply {
        Reply::Ok(_) => StatusCode::OK,
        Reply::Retry { code: Code::Known(RetryCode::Unknown), .. } => StatusCode::GATEWAY_TIMEOUT,
        Reply::Retry { code: Code::Known(RetryCode::SlowDown), .. } if !is_notification => {
            StatusCode::TOO_MANY_REQUESTS
        }
        Reply::Retry { .. } => StatusCode::SERVICE_UNAVAILABLE,
        Reply::Err { code: Code::Known(code), .. } => status_of(*code),
        Reply::Err { code: Code::Later(_), .. } => StatusCode::BAD_REQUEST,
    }
}

fn status_of(code: ErrCode) -> StatusCode {
    match code {
        ErrCode::BadRequest | ErrCode::BadName | ErrCode::BadText | ErrCode::BadRegex | ErrCode::NotUtf8 => {
            StatusCode::BAD_REQUEST
        }
        ErrCode::WrongPassword | ErrCode::NotLoggedIn => StatusCode::UNAUTHORIZED,
        ErrCode::Forbidden | ErrCode::NotAMember | ErrCode::TooMany => StatusCode::FORBIDDEN,
        ErrCode::NoSuchUser | ErrCode::NoSuchRoom | ErrCode::NoSuchMessage => StatusCode::NOT_FOUND,
        ErrCode::KeyReused | ErrCode::NameTaken => StatusCode::CONFLICT,
        ErrCode::TooLong => StatusCode::PAYLOAD_TOO_LARGE,
        ErrCode::MailboxFull => StatusCode::INSUFFICIENT_STORAGE,
    }
}

#[cfg(test)]
mod group_tests;
#[cfg(test)]
mod sender_tests;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_is_parsed_according_to_its_format() {
        let read = |body: &str, form| {
            post_content(body.as_bytes(), form, 8_000)
                .map(|post_content| (post_content.text.to_string(), post_content.alert_group.is_some()))
                .map_err(|refusal| refusal.code)
        };
        let notification = r##"{"receiver":"ops","alerts":[{"status":"firing","labels":{"alertname":"Down"}}]}"##;
        for (body, form, text, is_notification) in [
            ("a|b\r\nc\n", BodyFormat::Text, "a|b\u{2028}c", false),
            (notification, BodyFormat::Text, "FIRING Down", true),
            (notification, BodyFormat::Alertmanager, "FIRING Down", true),
            (r##"{"text":"a\nb"}"##, BodyFormat::Slack, "a\u{2028}b", false),
            (r##"{"text":"a"}"##, BodyFormat::Text, r##"{"text":"a"}"##, false),
        ] {
            assert_eq!(read(body, form), Ok((text.to_owned(), is_notification)), "{body}");
        }
        assert_eq!(read("\n", BodyFormat::Text), Err(ErrCode::BadText));
        assert_eq!(read("hi", BodyFormat::Alertmanager), Err(ErrCode::BadRequest));
        assert_eq!(read("hi", BodyFormat::Slack), Err(ErrCode::BadRequest));
        assert_eq!(
            post_content(b"\xff", BodyFormat::Text, 8_000).map_err(|refusal| refusal.code),
            Err(ErrCode::NotUtf8)
        );
    }

    #[test]
    fn json_may_begin_with_a_byte_order_mark() {
        let notification = r#"{"receiver":"ops","alerts":[{"status":"firing","labels":{"alertname":"Köln"}}]}"#;
        for (json, form, text) in [
            (notification, BodyFormat::Text, "FIRING Köln"),
            (notification, BodyFormat::Alertmanager, "FIRING Köln"),
            (r#"{"text":"Köln"}"#, BodyFormat::Slack, "Köln"),
        ] {
            let marked = format!("\u{feff}{json}");
            let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            for body in [marked.as_bytes(), &utf16] {
                assert_eq!(post_content(body, form, 8_000).expect("it is JSON").text.as_str(), text);
            }
        }
    }

    #[test]
    fn only_a_stored_slack_message_is_answered_with_a_bare_ok() {
        let sent = "ok|sent|#köln|5|2026-12-18T18:11:35.087Z";
        let answer = |status, line, form| adapt_response(crate::http::text(status, line), form);
        let slack = answer(StatusCode::OK, sent, BodyFormat::Slack);
        assert_eq!((&slack.body()[..], slack.headers()[REPLY_HEADER].as_bytes()), (&b"ok"[..], sent.as_bytes()));
        assert_eq!(slack.headers()[ACCESS_CONTROL_EXPOSE_HEADERS], "plainsong-reply");
        assert_eq!(answer(StatusCode::OK, sent, BodyFormat::Alertmanager).body(), &format!("{sent}\n"));
        assert_eq!(answer(StatusCode::FORBIDDEN, "err|NOT_A_MEMBER|", BodyFormat::Slack).body(), "err|NOT_A_MEMBER|\n");
    }

    #[test]
    fn alertmanager_is_recognized_by_its_user_agent() {
        let from = |agent| is_from_alertmanager(&HeaderMap::from_iter([(USER_AGENT, HeaderValue::from_static(agent))]));
        assert_eq!([from("Alertmanager/0.28.1"), from("curl/7.88.1")], [true, false]);
    }

    #[test]
    fn a_post_is_retried_only_while_its_outcome_is_unknown() {
        let should_retry = |codes: &[Option<RetryCode>]| {
            let mut attempts = Attempts::default();
            let reply =
                |code: &Option<RetryCode>| code.map_or(Reply::err(ErrCode::MailboxFull), |code| Reply::retry(code, ""));
            codes.iter().map(|code| attempts.should_retry(&reply(code))).last()
        };
        let unknown = Some(RetryCode::Unknown);
        let none = Some(RetryCode::NoQuorum);
        assert_eq!(should_retry(&[none]), Some(false), "nothing was stored, and that is known");
        assert_eq!(should_retry(&[unknown]), Some(true));
        assert_eq!(should_retry(&[unknown, none]), Some(true), "the first try may have been stored");
        assert_eq!(should_retry(&[unknown, none, None]), Some(false));
    }

    #[test]
    fn each_code_has_its_status() {
        let of = |line| status(&Reply::parse(line).expect("a final line"), false).as_u16();
        for (line, status) in [
            ("ok|sent|#ops|5|2026-12-18T18:11:35.087Z", 200),
            ("err|BAD_TEXT|", 400),
            ("err|BAD_LATER|", 400),
            ("err|WRONG_PASSWORD|", 401),
            ("err|NOT_A_MEMBER|", 403),
            ("err|NO_SUCH_ROOM|", 404),
            ("err|KEY_REUSED|", 409),
            ("err|TOO_LONG|", 413),
            ("err|MAILBOX_FULL|", 507),
            ("retry|SLOW_DOWN|", 429),
            ("retry|DISK_FULL|", 503),
            ("retry|LATER|", 503),
            ("retry|UNKNOWN|", 504),
        ] {
            assert_eq!(of(line), status, "{line}");
        }
        let slow = Reply::retry(RetryCode::SlowDown, "");
        assert_eq!(status(&slow, true), StatusCode::SERVICE_UNAVAILABLE, "Alertmanager gives up after 429");
    }
}

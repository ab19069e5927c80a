//! The pure logic of a `POST`: the text of its message, the requests that carry it out, and their replies.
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
pub mod reply;
pub mod sender;
pub mod slack;
pub mod submission;

use bytes::Bytes;
use chat::limits::LINE_BYTES_DEFAULT;
use chat::pager::{Alert, AlertList, Severity, shorten};
use chat::{Refusal, Text};
use hyper::header::{ACCESS_CONTROL_EXPOSE_HEADERS, HeaderMap, HeaderName, HeaderValue, USER_AGENT};
use hyper::{Response, StatusCode};

use alerts::AlertGroup;
use query::BodyFormat;

use crate::text::{self};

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
    /// The text from which an alert is read, if that is not `text`.
    alert_text: Option<String>,
}

impl PostContent {
    /// Returns the alerts for an incident.
    fn alerts(&self) -> AlertList {
        if let Some(group) = &self.alert_group {
            return group.alerts.clone();
        }
        let text = self.alert_text.as_deref().unwrap_or(self.text.as_str());
        let text = text::without_markup("", &shorten(text, LINE_BYTES_DEFAULT));
        let alert = if self.form == BodyFormat::Slack { slack::read_alert(&text) } else { Alert::from_text(&text) };
        AlertList::new([Alert { severity: self.severity.clone(), ..alert }], 0)
    }
}

/// Parses a `POST` body in the given format. An Alertmanager notification is laid out for messages of at most `text_bytes`.
pub fn post_content(body: &[u8], form: BodyFormat, text_bytes: usize) -> Result<PostContent, Refusal> {
    let json = text::to_utf8(body)?;
    let is_notification =
        form == BodyFormat::Alertmanager || form == BodyFormat::Text && alerts::is_notification(&json);
    let mut alert_text = None;
    let (text, severity, alert_group) = match form {
        _ if is_notification => {
            let (text, group) = alerts::read(&json, text_bytes)?;
            (text::one_line(&text), group.severity.clone(), Some(group))
        }
        BodyFormat::Slack => {
            let (text, severity) = slack::read(&json)?;
            alert_text = slack::alert_text(&slack::parse_payload(&json)?)
                .map(|text| text::one_line(&slack::with_rare_emoji(&text)));
            (text::one_line(&text), severity, None)
        }
        BodyFormat::Text | BodyFormat::Alertmanager => (text::read(body)?, None, None),
    };
    Ok(PostContent { text: Text::new(&text::shortened(&text))?, alert_group, severity, form, alert_text })
}

/// Returns the severity of a body if neither it nor its URL names one.
pub fn implied_severity(body: &[u8], form: BodyFormat) -> Option<Severity> {
    if form != BodyFormat::Slack {
        return None;
    }
    colors::severity_of_colors(&slack::parse_payload(&text::to_utf8(body).ok()?).ok()?)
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

/// Returns whether the sender is Alertmanager, or the one inside Grafana.
pub fn is_from_alertmanager_or_grafana(headers: &HeaderMap) -> bool {
    is_from_alertmanager(headers)
        || headers.get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"Grafana"))
}

#[cfg(test)]
mod group_tests;
#[cfg(test)]
mod sender_tests;

#[cfg(test)]
mod tests {
    use chat::ErrCode;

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
}

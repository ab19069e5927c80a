//! The HTTP APIs of ntfy and Pushover. Pure.

use bytes::Bytes;
use chat::pager::{ContactMethod, ServiceFailure, ServiceId};
use http_body_util::Full;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use hyper::http::{self, request::Builder};
use hyper::{Request, StatusCode};
use plainsong_replica::replica::paging::channels::{Button, Call, CallAnswer, Content};
use serde_json::{Value, json};

use super::wording::Wording;

/// Pushover's `retry` and `expire` for a page: its 50 repeats at the shortest interval.
const PAGE_RINGING: [(&str, &str); 2] = [("retry", "30"), ("expire", "1500")];
/// A test page expires before its first repeat.
const TEST_RINGING: [(&str, &str); 2] = [("retry", "300"), ("expire", "240")];
/// ntfy's error code for its limit on messages per day.
const NTFY_DAILY_QUOTA: u64 = 42908;
/// Its code for an address with too many failed logins.
const NTFY_LOCKED_OUT: u64 = 42909;
/// Its code for an account that has not accepted new terms of service by their deadline.
const NTFY_TERMS: u64 = 40303;
/// Keeps a message from ntfy's pushes. Those are rationed for senders who do not pay, and a page beyond the ration still gets status 200.
const WITHOUT_PUSH: (&str, &str) = ("Firebase", "no");

type Built = http::Result<Request<Full<Bytes>>>;

/// Builds the requests for one service.
pub(super) struct Api<'a> {
    pub url: &'a str,
    pub public_url: &'a str,
    pub token: Option<&'a str>,
    pub web_url: Option<&'a str>,
}

impl Api<'_> {
    pub fn request(&self, call: &Call) -> Built {
        match call {
            Call::Publish { topic, content, button } => self.publish(topic, content, button.as_ref()),
            Call::Send { user, content, tag } => self.send(user, content, tag.as_ref()),
            Call::ReadTopic { topic, seconds } => self.get(&format!("{}/json?poll=1&since={seconds}s", topic.as_str())),
            Call::ReadQuota => self.get("v1/account"),
            Call::Validate { user } => self.post_form("users/validate", &[("user", user.as_str())]),
            Call::Poll { receipt } => {
                Request::get(format!("{}/1/receipts/{}.json?{}", self.url, receipt.as_str(), self.form(&[])))
                    .body(Full::default())
            }
            Call::Cancel { tag } => self.post_form(&format!("receipts/cancel_by_tag/{}", tag.as_str()), &[]),
        }
    }

    pub fn subscribe(&self, topic: &ServiceId) -> Built {
        self.get(&format!("{}/json?since=1h", topic.as_str()))
    }

    fn get(&self, path: &str) -> Built {
        self.authorize(Request::get(format!("{}/{path}", self.url))).body(Full::default())
    }

    fn publish(&self, topic: &ServiceId, content: &Content, button: Option<&Button>) -> Built {
        let Wording { title, text, link, runbook } = Wording::new(content, self.web_url);
        let (header, value) = WITHOUT_PUSH;
        let request = self.authorize(Request::post(format!("{}/", self.url)));
        let (priority, request) = match content {
            Content::Page { .. } | Content::Test => (5, request),
            Content::Notice { .. } | Content::Withheld | Content::Tapped { paging: 1.., .. } => (3, request),
            Content::Tested | Content::Tapped { .. } => (2, request.header(header, value)),
        };
        let mut body = json!({ "topic": topic.as_str(), "title": title, "message": text, "priority": priority });
        // With `click` or `clear`, Android would keep sounding its alarm with no notification left to dismiss.
        let mut actions = Vec::new();
        if let Some(Button { topic, token }) = button {
            let url = format!("{}/{}", self.public_url, topic.as_str());
            // A phone can share its address, and so its ration, with the replicas.
            actions.push(json!({
                "action": "http", "label": "Acknowledge", "method": "POST", "url": url, "body": token,
                "headers": { header: value },
            }));
        }
        actions.extend(link.map(|link| json!({ "action": "view", "label": "Open", "url": link })));
        actions.extend(runbook.map(|link| json!({ "action": "view", "label": "Runbook", "url": link })));
        if !actions.is_empty() {
            body["actions"] = actions.into();
        }
        request.header(CONTENT_TYPE, "application/json").body(body.to_string().into())
    }

    fn authorize(&self, request: Builder) -> Builder {
        match self.token {
            Some(token) => request.header(AUTHORIZATION, format!("Bearer {token}")),
            None => request,
        }
    }

    fn send(&self, user: &ServiceId, content: &Content, tag: Option<&ServiceId>) -> Built {
        let Wording { title, text, link, .. } = Wording::new(content, self.web_url);
        let mut fields = vec![("user", user.as_str()), ("title", &title), ("message", &text)];
        fields.extend(link.as_deref().map(|link| ("url", link)));
        if let Some(tag) = tag {
            fields.extend([("priority", "2"), ("tags", tag.as_str())]);
            fields.extend(if *content == Content::Test { TEST_RINGING } else { PAGE_RINGING });
        }
        self.post_form("messages", &fields)
    }

    fn post_form(&self, path: &str, fields: &[(&str, &str)]) -> Built {
        let request = Request::post(format!("{}/1/{path}.json", self.url));
        request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(self.form(fields).into())
    }

    fn form(&self, fields: &[(&str, &str)]) -> String {
        form_urlencoded::Serializer::new(String::new())
            .append_pair("token", self.token.unwrap_or_default())
            .extend_pairs(fields)
            .finish()
    }
}

/// Interprets the answer to a call. None of its text is kept, because a service may quote the request.
pub(super) fn read_answer(call: &Call, status: StatusCode, body: &[u8]) -> Result<CallAnswer, ServiceFailure> {
    if matches!(call, Call::ReadTopic { .. })
        && status == StatusCode::OK
        && matches!(body.trim_ascii_start(), [] | [b'{', ..])
    {
        return Ok(CallAnswer::Done);
    }
    let body: Value = serde_json::from_slice(body).unwrap_or_default();
    // A proxy answers with a client error too, for example while the service restarts.
    let is_own_error = if call.method() == ContactMethod::Ntfy {
        body["code"].as_u64().is_some_and(|code| code / 100 == u64::from(status.as_u16()))
    } else {
        body["status"] == 0
    };
    if is_own_error && !status.is_server_error() {
        return Err(refusal(call, status, &body));
    }
    if status == StatusCode::TOO_MANY_REQUESTS {
        return Err(ServiceFailure::RateLimit);
    }
    // A proxy or a wrong URL can answer 200 with a page of its own.
    let is_from_service = if call.method() == ContactMethod::Ntfy { body.is_object() } else { body["status"] == 1 };
    if !status.is_success() || !is_from_service {
        return Err(ServiceFailure::Broken);
    }
    let id = |field: &str| {
        body[field].as_str().filter(|id| !id.is_empty()).and_then(ServiceId::parse).ok_or(ServiceFailure::Broken)
    };
    match call {
        Call::Send { .. } if body["info"].as_str().is_some_and(|info| info.contains("no active devices")) => {
            Err(ServiceFailure::InvalidKey)
        }
        Call::Send { tag: Some(_), .. } => id("receipt").map(CallAnswer::Receipt),
        Call::Poll { .. } if body["acknowledged"] == 1 => id("acknowledged_by").map(CallAnswer::AcknowledgedBy),
        Call::Poll { .. } if body["expired"] == 1 => Ok(CallAnswer::Expired),
        Call::ReadQuota => {
            Ok(match (body["limits"]["messages"].as_u64(), body["stats"]["messages_remaining"].as_u64()) {
                (Some(limit @ 1..), Some(remaining)) => CallAnswer::Quota { limit, remaining },
                _ => CallAnswer::Done,
            })
        }
        _ => Ok(CallAnswer::Done),
    }
}

fn refusal(call: &Call, status: StatusCode, body: &Value) -> ServiceFailure {
    let blames = |field: &str| {
        body.get(field).is_some() || body["errors"][0].as_str().is_some_and(|error| error.contains(field))
    };
    match (call.method(), status.as_u16()) {
        (ContactMethod::Ntfy, 403) if body["code"] == NTFY_TERMS => ServiceFailure::Terms,
        // The token is valid, or there is none.
        (_, 403) if matches!(call, Call::ReadTopic { .. } | Call::ReadQuota) => ServiceFailure::Refused,
        (ContactMethod::Ntfy, 429) if body["code"] == NTFY_LOCKED_OUT => ServiceFailure::InvalidToken,
        (ContactMethod::Ntfy, 429) if body["code"] != NTFY_DAILY_QUOTA => ServiceFailure::RateLimit,
        (_, 429) => ServiceFailure::Quota,
        (ContactMethod::Ntfy, 401 | 403) => ServiceFailure::InvalidToken,
        (ContactMethod::Pushover, _) if blames("user") => ServiceFailure::InvalidKey,
        (ContactMethod::Pushover, _) if blames("token") => ServiceFailure::InvalidToken,
        _ => ServiceFailure::Refused,
    }
}

/// Returns the text of the message in one line of an ntfy subscription, if it has one.
pub(super) fn read_message(line: &[u8]) -> Option<String> {
    let event: Value = serde_json::from_slice(line).ok()?;
    event["message"].as_str().filter(|_| event["event"] == "message").map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_confirmation_goes_without_a_push() {
        let api = Api { url: "http://ntfy", public_url: "http://ntfy", token: None, web_url: None };
        for (content, is_pushed) in [
            (Content::Test, true),
            (Content::Withheld, true),
            (Content::Tapped { acknowledged: 1, paging: 1 }, true),
            (Content::Tapped { acknowledged: 1, paging: 0 }, false),
            (Content::Tapped { acknowledged: 0, paging: 0 }, false),
            (Content::Tested, false),
        ] {
            let request = api.publish(&ServiceId::default(), &content, None).expect("it is valid");
            assert_eq!(request.headers().get("firebase").is_none_or(|value| value != "no"), is_pushed, "{content:?}");
        }
    }

    #[test]
    fn each_failure_has_its_cause() {
        use ServiceFailure::{Broken, InvalidKey, InvalidToken, Quota, RateLimit, Refused, Terms};
        let ntfy = Call::Publish { topic: ServiceId::default(), content: Content::Test, button: None };
        let pushover =
            Call::Send { user: ServiceId::default(), content: Content::Test, tag: Some(ServiceId::default()) };
        let poll = Call::ReadTopic { topic: ServiceId::default(), seconds: 1 };
        for (call, status, body, failure) in [
            (&poll, 200, "<html>", Broken),
            (&poll, 401, r#"{"code":40101}"#, InvalidToken),
            (&poll, 403, r#"{"code":40301}"#, Refused),
            (&poll, 429, r#"{"code":42909}"#, InvalidToken),
            (&ntfy, 429, r#"{"code":42908}"#, Quota),
            (&ntfy, 429, r#"{"code":42901}"#, RateLimit),
            (&ntfy, 403, r#"{"code":40301}"#, InvalidToken),
            (&ntfy, 403, r#"{"code":40303}"#, Terms),
            (&poll, 403, r#"{"code":40303}"#, Terms),
            (&ntfy, 200, "<html>", Broken),
            (&ntfy, 301, "{}", Broken),
            (&pushover, 429, r#"{"status":0}"#, Quota),
            (&pushover, 429, "", RateLimit),
            (&pushover, 403, "<html>", Broken),
            (&ntfy, 404, "404 page not found", Broken),
            (&ntfy, 404, r#"{"code":404}"#, Broken),
            (&pushover, 400, r#"{"user":"invalid","status":0}"#, InvalidKey),
            (&pushover, 400, r#"{"token":"invalid","status":0}"#, InvalidToken),
            (&pushover, 404, r#"{"status":0}"#, Refused),
            (&pushover, 200, r#"{"status":1,"receipt":"a","info":"no active devices to send to"}"#, InvalidKey),
            (&pushover, 200, r#"{"status":1,"receipt":"../a|b"}"#, Broken),
            (&pushover, 500, r#"{"status":0}"#, Broken),
        ] {
            let status = StatusCode::from_u16(status).expect("it is valid");
            assert_eq!(read_answer(call, status, body.as_bytes()), Err(failure), "{status} {body}");
        }
    }
}

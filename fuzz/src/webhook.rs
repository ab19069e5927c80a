//! Fuzzes the parsers of webhooks: plain text, Slack, Alertmanager, Grafana, PagerDuty, the pings of jobs, hooks, and their credentials.
//!
//! An input is a `POST`. Its first line has the target and, after a space, the `Authorization` header or a hook's `X-GitHub-Event`.
//! The rest is the body. It is either refused in one line, or becomes requests that a session accepts.

use std::collections::HashSet;

use chat::limits::{LINE_BYTES_DEFAULT, LINE_BYTES_MIN};
use chat::{Change, Key, KeyLogin, KeyPurpose, MessageId, Millis, Name, Reading, Refusal, Reply, Request, requests};
use hyper::{HeaderMap, Method, StatusCode};
use plainsong_server::http::hooks::Hook;
use plainsong_server::http::hooks::notification::message_line;
use plainsong_server::http::paging::pagerduty::{self, Event};
use plainsong_server::http::paging::ping::{JobOutput, Ping, failure_text};
use plainsong_server::http::posts::query::{BodyFormat, PostParameters};
use plainsong_server::http::posts::reply::Stored;
use plainsong_server::http::posts::sender::Sender;
use plainsong_server::http::posts::submission::{PostKind, Submission, TRIGGER_EXTRA_BYTES, text_bytes_max};
use plainsong_server::http::posts::{PostContent, post_content};
use plainsong_server::http::route::{Route, route};
use plainsong_server::text::{REPORT_BYTES_MAX, key_of};
use serde_json::Value;

use super::chunks::chunks;

/// A `POST`, with the idempotency key and the limit under which it is carried out.
struct Post<'a> {
    path: &'a str,
    query: Option<&'a str>,
    body: &'a [u8],
    key: Key,
    line_bytes: usize,
}

/// Runs this target on one input, and panics if an invariant is broken.
pub fn run(input: &[u8]) {
    let mut parts = input.splitn(2, |byte| *byte == b'\n');
    let head = String::from_utf8_lossy(parts.next().unwrap_or_default());
    let body = parts.next().unwrap_or_default();
    let (target, authorization) = split_off(&head, ' ');
    let (path, query) = split_off(target, '?');
    match PostParameters::parse(query).identify(authorization, Some((KeyPurpose::Post, &room_of_keys()))) {
        Ok(sender) => check_login(&sender),
        Err(refusal) => check_refusal(refusal),
    }
    for line_bytes in [LINE_BYTES_MIN, LINE_BYTES_DEFAULT] {
        let post = Post { path, query, body, key: key_of(&[&"key"]), line_bytes };
        let result = match route(&Method::POST, path) {
            Ok(Route::Send(Ok(to))) => post.check_text(PostKind::Message, &to),
            Ok(Route::Incidents(Ok(room))) => post.check_text(PostKind::Incident, &room),
            Ok(Route::Send(Err(bad)) | Route::Incidents(Err(bad))) => Err(bad.into()),
            Ok(Route::Enqueue) => post.check_event(),
            Ok(Route::Ping) => post.check_ping(),
            Ok(Route::Hook) => post.check_hook(authorization),
            Ok(other) => panic!("this target does not cover {other:?}"),
            Err(_) => return,
        };
        if let Err(refusal) = result {
            assert_eq!(line_bytes, LINE_BYTES_MIN, "only the larger limit refuses it: {refusal:?}");
            return check_refusal(refusal);
        }
    }
}

/// Returns the room to which every integration key is taken to belong.
fn room_of_keys() -> Name {
    Name::from_stored("#ops")
}

fn split_off(text: &str, separator: char) -> (&str, Option<&str>) {
    text.split_once(separator).map_or((text, None), |(before, after)| (before, Some(after)))
}

fn without_alerts(trigger: &str) -> String {
    let (before, rest) = trigger.split_once("|alerts=").expect("it has alerts");
    let (bytes, rest) = rest.split_once(':').expect("they have a length");
    format!("{before}{}", &rest[bytes.parse().expect("a number")..])
}

impl Post<'_> {
    /// Checks that the requests carry the whole text to its recipient, each with a key of its own.
    fn check_text(&self, kind: PostKind, to: &Name) -> Result<(), Refusal> {
        let query = PostParameters::parse(self.query);
        let content = post_content(self.body, query.form, text_bytes_max(self.line_bytes))?;
        self.check_content(&content, query.form);
        let text = content.text.clone();
        let must_page = kind == PostKind::Incident && content.alert_group.as_ref().is_none_or(|group| group.is_firing);
        let submission = Submission::new(kind, to.clone(), content, query.dedup.as_deref(), self.line_bytes);
        let stored = Stored { id: MessageId(7), time: Millis(1), is_changed: false };
        let mut lines = vec![submission.first_request(&self.key)];
        lines.extend(submission.later_requests(&self.key, false, &key_of(&[&"fresh"]), &stored));
        let mut keys = HashSet::new();
        let mut sent = String::new();
        for (at, line) in lines.iter().enumerate() {
            assert!(keys.insert(requests::key(line).expect("it has a key").to_string()), "{lines:?}");
            let is_trigger = must_page && at == 0;
            let has_severity = line.split('|').nth(5).is_some_and(|field| field.starts_with("severity="));
            let plain = if is_trigger { without_alerts(line) } else { line.clone() };
            let fields = plain.splitn(10 + usize::from(has_severity), '|').skip(usize::from(has_severity));
            match (self.parse_request(line), &fields.collect::<Vec<_>>()[..]) {
                (Request::Send { to: recipient, text, .. }, _) if recipient == *to && !is_trigger => {
                    sent += text.as_str()
                }
                (Request::Change(Change::Monitor(_)), [_, _, _, _, _, op, room, rest @ ..]) if *room == to.as_str() => {
                    match (*op, rest) {
                        ("trigger", ["", _, text]) if is_trigger => sent += text,
                        ("resolve", [_]) if kind == PostKind::Incident && !must_page => {}
                        _ => panic!("{line:?}"),
                    }
                }
                (other, _) => panic!("{line:?} is {other:?}"),
            }
        }
        // Splitting drops the white space at a cut, and opens a block of code again.
        let words = |text: &str| text.replace([' ', '\u{2028}', '`'], "");
        assert_eq!(words(&sent), words(text.as_str()));
        Ok(())
    }

    /// Checks that a firing alert is never taken for a resolved one, and that the encoding of JSON makes no difference.
    fn check_content(&self, content: &PostContent, form: BodyFormat) {
        assert!(content.text.as_str().len() <= REPORT_BYTES_MAX);
        let Ok(json) = serde_json::from_slice::<Value>(self.body) else { return };
        if let (Some(group), Some(alerts)) = (&content.alert_group, json["alerts"].as_array()) {
            assert!(group.is_firing || alerts.iter().all(|alert| alert["status"] != "firing"), "{content:?}");
        }
        if self.line_bytes == LINE_BYTES_MIN {
            let text = format!("\u{feff}{}", String::from_utf8_lossy(self.body));
            let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            assert_eq!(post_content(&utf16, form, text_bytes_max(self.line_bytes)).as_ref(), Ok(content));
        }
    }

    fn check_event(&self) -> Result<(), Refusal> {
        let routing = pagerduty::routing_key(self.body)?;
        check_login(&routing.sender);
        let event = Event::parse(self.body, text_bytes_max(self.line_bytes), &self.key)?;
        let request = self.parse_request(&event.request(&self.key, &routing.room.unwrap_or_else(room_of_keys), None));
        assert!(matches!(request, Request::Change(Change::Monitor(_))), "{request:?}");
        let response: Value = serde_json::from_slice(event.success().body()).expect("the response is JSON");
        assert!(response["dedup_key"].is_string() || response["dedup_key"].is_number(), "{response}");
        Ok(())
    }

    /// Checks that no output of a job keeps its failure from being reported, however it arrives.
    fn check_ping(&self) -> Result<(), Refusal> {
        let (ping, routing) = Ping::parse(self.path, self.query)?;
        check_login(&routing.sender);
        let text_bytes = text_bytes_max(self.line_bytes);
        let [whole, cut] =
            [vec![self.body], chunks(self.body.first().copied().unwrap_or(0), self.body)].map(|pieces| {
                let mut output = JobOutput::new(text_bytes);
                for piece in pieces {
                    output.push(piece);
                }
                failure_text(&output.into_bytes(), text_bytes)
            });
        assert_eq!(whole, cut);
        assert!(whole.len() <= text_bytes, "{whole:?}");
        self.parse_request(&ping.request(&self.key, &routing.room.unwrap_or_else(room_of_keys), &whole, None));
        Ok(())
    }

    /// Checks that a page key refuses no body, that whatever is firing or unreadable triggers, and that only a recovery resolves.
    fn check_hook(&self, event: Option<&str>) -> Result<(), Refusal> {
        let mut headers = HeaderMap::new();
        if let Some(Ok(event)) = event.map(str::parse) {
            headers.insert("x-github-event", event);
        }
        let (hook, routing) = Hook::parse(self.path, self.query, &headers)?;
        check_login(&routing.sender);
        let room = routing.room.unwrap_or_else(room_of_keys);
        let text_bytes = text_bytes_max(self.line_bytes);
        for &purpose in hook.purposes() {
            let pages = purpose == KeyPurpose::Page;
            let notifications = match hook.read(self.body, purpose) {
                Err(refusal) if !pages => return Err(refusal),
                read => read.expect("a page key refuses no body"),
            };
            for notification in notifications {
                let change = notification.change(purpose, &room, text_bytes);
                if let Some(change) = &change {
                    assert!(matches!(
                        self.parse_request(&change.line(&self.key, true, None)),
                        Request::Change(Change::Monitor(_))
                    ));
                }
                let line = change.map(|change| change.request).unwrap_or_default();
                let op = line.split_once('|').map(|(op, _)| op);
                assert_eq!(
                    op == Some("trigger"),
                    pages && matches!(notification.reading, Reading::Alert | Reading::Unreadable)
                );
                assert!(op != Some("resolve") || notification.reading == Reading::Recovery, "{line:?}");
                let messages = notification.messages(purpose, text_bytes);
                assert_eq!(
                    op.is_none() && messages.is_empty(),
                    notification.reading == Reading::Ignored,
                    "{notification:?}"
                );
                for (at, text) in messages.iter().enumerate() {
                    let request = self.parse_request(&message_line(&self.key, at, &room, text));
                    assert!(matches!(request, Request::Send { to, .. } if to == room));
                }
            }
        }
        Ok(())
    }

    /// Parses a line as the web port's session does, which must accept it.
    fn parse_request(&self, line: &str) -> Request {
        assert!(line.len() < self.line_bytes + TRIGGER_EXTRA_BYTES && !line.contains(['\n', '\r', '\0']), "{line:?}");
        let parsed = requests::parse_from_monitor(line, true).unwrap_or_else(|| requests::parse(line, true));
        parsed.request.unwrap_or_else(|refusal| panic!("{line:?}: {refusal:?}"))
    }
}

/// Checks that credentials give one line, which can log in only to their own account.
fn check_login(sender: &Sender) {
    let line = sender.login();
    assert!(!line.contains(['\n', '\r', '\0']), "{line:?}");
    let sender = match sender {
        Sender::Account(credentials) => credentials,
        Sender::Key(login) => return assert_eq!(KeyLogin::parse(&line).as_ref(), Some(login)),
    };
    if let Ok(request) = requests::parse(&line, false).request {
        assert!(matches!(request, Request::Login { name, .. } if name == sender.name), "{line:?}");
    }
}

fn check_refusal(refusal: Refusal) {
    let line = Reply::from(refusal).to_string();
    assert!(matches!(Reply::parse(&line), Some(Reply::Err { .. })) && !line.contains(char::is_control), "{line:?}");
    let response = pagerduty::refusal(StatusCode::BAD_REQUEST, &line);
    assert_eq!(serde_json::from_slice::<Value>(response.body()).expect("the response is JSON")["errors"][0], line);
}

//! Handles a `POST` of text: sends its body as a message, or as several if it is long. The first one may trigger an incident.

use std::cell::Cell;

use bytes::Bytes;
use chat::{BadName, ErrCode, Key, KeyPurpose, Name, Refusal};
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use hyper::{Request, Response};

use super::HttpListener;
use super::body::discard_body;
use super::context::{PostContext, PostSession};
use super::origin::RequestOrigin;
use crate::http::posts;
use crate::http::posts::query::{BodyFormat, PostParameters};
use crate::http::posts::reminders::Likeness;
use crate::http::posts::reply::{PostReply, RefusedPost, Success};
use crate::http::posts::sender::{KeyScope, Sender};
use crate::http::posts::submission::{PostKind, Submission, Thread, text_bytes_max};
use crate::text::key_of;

/// The length of generated idempotency keys: the chance that two keys of one account are equal is 1 in 10^35.
const KEY_CHARS: usize = 20;

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// Handles a `POST` of text: logs in, sends the body as messages to `to`, and returns the HTTP response.
pub(super) async fn send(
    listener: &HttpListener,
    origin: RequestOrigin,
    kind: PostKind,
    to: Result<Name, BadName>,
    request: Request<Incoming>,
) -> Response<Bytes> {
    let (head, mut body) = request.into_parts();
    let query = PostParameters::parse(head.uri.query());
    let config = listener.session_factory.limits().session;
    let is_notification = Cell::new(query.form == BodyFormat::Alertmanager);
    let sending = async {
        let purpose = match kind {
            PostKind::Message => KeyPurpose::Post,
            PostKind::Incident => KeyPurpose::Page,
        };
        let (sender, own_key) = addressed(&head.headers, &query, to.as_ref().ok().map(|to| (purpose, to)))?;
        let to = to.map_err(Refusal::from)?;
        if kind == PostKind::Incident && query.file.is_some() {
            return Err(Refusal::new(
                ErrCode::BadRequest,
                "an incident cannot have a file; post the file to the room instead",
            )
            .into());
        }
        if is_multipart(&head.headers) {
            let why = "the body is a form, and not the text alone; curl sends a text with -d TEXT, and not with -F";
            return Err(Refusal::new(ErrCode::BadRequest, why).into());
        }
        // An incident begins a thread of its own, and a needless parameter must not keep it from paging.
        let original = if kind == PostKind::Message { query.replies_to()? } else { None };
        let thread = original.map(|original| Thread { original, is_broadcast: query.is_broadcast });
        let mut posting = PostContext::new(listener, origin.client, &config, sender);
        // Only an account may fill memory with a body.
        let mut session = match kind {
            PostKind::Message => PostSession::Local(posting.log_in().await?),
            PostKind::Incident => posting.log_in_monitor().await?,
        };
        let form = query.form;
        let line_bytes = config.line_bytes;
        let from = posting.name().clone();
        let own_key = own_key.map(|key| posting.scope_key(key));
        let dedup = query.dedup.as_deref().map(str::to_owned);
        let severity = query.severity.clone();
        let has_key = own_key.is_some();
        let read = move |body: &[u8]| {
            let mut content = posts::post_content(body, form, text_bytes_max(line_bytes))?;
            content.severity = content.severity.or(severity).or_else(|| posts::implied_severity(body, content.form));
            let mut submission = Submission::new(kind, to, content, dedup.as_deref(), line_bytes);
            submission.thread = thread;
            // Accounts have keys of their own, and so chains of their own.
            let first =
                (submission.needs_notification_key() && !has_key).then(|| submission.notification_key(&from, body));
            Ok((submission, first))
        };
        let (mut submission, notification_key) = posting.read(&mut body, read).await?;
        submission.arrival = posting.arrival(&session, origin).await;
        is_notification.set(submission.is_notification());
        let has_own_key = own_key.is_some();
        let answer = submit_all(&mut posting, &mut session, &submission, own_key, notification_key).await;
        // The text of a recovery is not kept, but its effect is.
        if session.is_keeping()
            && let Some(line) = submission.resolve_request(&random_key(), has_own_key)
        {
            return posting.submit(&mut session, &line, true).await;
        }
        let answer = answer?;
        posting.record_reading(&mut session, submission.reading(), Some(&answer)).await;
        Ok::<_, RefusedPost>(answer)
    };
    let result = sending.await;
    discard_body(body, &head.headers, result.as_ref().err().and_then(|refused| refused.status));
    let is_notification = is_notification.get() || posts::is_from_alertmanager(&head.headers);
    let response = result.map_or_else(|refused| refused.response(is_notification), Success::response);
    posts::adapt_response(response, query.form)
}

/// Makes the requests of a submission, each after the one before it has succeeded. Returns the reply for the response, or the first refusal.
async fn submit_all(
    posting: &mut PostContext<'_>,
    session: &mut PostSession,
    submission: &Submission,
    own_key: Option<Key>,
    notification_key: Option<Key>,
) -> PostReply {
    // A sender that has chosen the key does its own retries.
    let is_own_key = own_key.is_some();
    let (key, mut answer) = match notification_key {
        Some(first) => {
            posting
                .submit_notification(session, &first, Likeness::SameEvent, |key| submission.first_request(key))
                .await?
        }
        None => {
            let key = own_key.unwrap_or_else(random_key);
            let answer = posting.submit(session, &submission.first_request(&key), !is_own_key).await?;
            (key, answer)
        }
    };
    let Some(first) = answer.stored() else { return Ok(answer) };
    for line in submission.later_requests(&key, is_own_key, &random_key(), &first) {
        match posting.submit(session, &line, !is_own_key).await {
            Ok(later) if !submission.answers_with_first_reply() => answer = later,
            Err(refused) if !submission.is_done_by_copy(&refused) => return Err(refused),
            Ok(_) | Err(_) => {}
        }
    }
    Ok(answer)
}

/// Generates a random idempotency key, for a request whose sender has given none.
pub fn random_key() -> Key {
    let random: String = std::iter::repeat_with(fastrand::alphanumeric).take(KEY_CHARS).collect();
    Key::new(&random).expect("letters and digits")
}

/// Extracts the sender's credentials and the optional idempotency key from a request.
pub(super) fn addressed(
    headers: &HeaderMap,
    query: &PostParameters<'_>,
    scope: KeyScope<'_>,
) -> Result<(Sender, Option<Key>), Refusal> {
    let sender = query.identify(headers.get(AUTHORIZATION).map(header_text), scope)?;
    Ok((sender, idempotency_key(headers)?))
}

/// Returns the idempotency key that a request has given. One that is too long is hashed.
pub(super) fn idempotency_key(headers: &HeaderMap) -> Result<Option<Key>, Refusal> {
    Ok(match headers.get(IDEMPOTENCY_KEY) {
        Some(long) if long.len() > chat::limits::KEY_BYTES_MAX => Some(key_of(&[long])),
        given => given.map(header_text).map(Key::new).transpose()?,
    })
}

fn header_text(value: &HeaderValue) -> &str {
    str::from_utf8(value.as_bytes()).unwrap_or_default()
}

/// Returns whether the body is `multipart/form-data`, as `curl -F` sends it.
pub(super) fn is_multipart(headers: &HeaderMap) -> bool {
    let kind = headers.get(CONTENT_TYPE).map_or(&[][..], HeaderValue::as_bytes);
    kind.to_ascii_lowercase().starts_with(b"multipart/form-data")
}

//! Serves `POST /hooks/<sender>/<key>`. [`crate::http::hooks`] reads the requests. Their URLs contain a key, so none may be logged.

use bytes::Bytes;
use chat::pager::Arrival;
use chat::{ErrCode, Key, KeyLogin, KeyPurpose, Name};
use hyper::body::Incoming;
use hyper::header::CONTENT_LENGTH;
use hyper::http::request::Parts;
use hyper::{Request, Response, StatusCode};
use plainsong_replica::session::SessionConfig;

use super::HttpListener;
use super::body::discard_body;
use super::context::{PostContext, PostSession};
use super::origin::RequestOrigin;
use super::post::{idempotency_key, random_key};
use crate::http::hooks::Hook;
use crate::http::hooks::notification::{IncidentChange, Notification, message_line};
use crate::http::posts::adapt_response;
use crate::http::posts::query::BodyFormat;
use crate::http::posts::reply::{PostReply, RefusalCode, RefusedPost, Success};
use crate::http::posts::sender::Sender;
use crate::http::posts::submission::text_bytes_max;
use crate::http::text;
use crate::text::key_of;

/// The response to a request that has no effect.
const IGNORED: &str = "ok|ignored";

/// A request whose key was accepted.
struct Delivery<'a> {
    posting: PostContext<'a>,
    session: PostSession,
    purpose: KeyPurpose,
    room: Name,
    /// The idempotency key for the next request, if the sender or its proxy has chosen one.
    own_key: Option<Key>,
}

/// Answers a request for a hook.
pub(super) async fn receive(
    listener: &HttpListener,
    origin: RequestOrigin,
    request: Request<Incoming>,
) -> Response<Bytes> {
    let (head, mut body) = request.into_parts();
    let config = listener.session_factory.limits().session;
    let mut format = BodyFormat::Text;
    let serving = async {
        let (hook, key) = Hook::parse(head.uri.path(), head.uri.query(), &head.headers)?;
        hook.check_method(&head.method, &head.headers)?;
        format = hook.response_format();
        // A hosted service may send this header in a form of its own, which must not cost its alert.
        let own_key = idempotency_key(&head.headers).unwrap_or_default();
        let (posting, session, purpose) = log_in(listener, origin, &config, &key.sender, hook.purposes()).await?;
        let room = posting.routed_room(key.room);
        let own_key = own_key.map(|key| posting.scope_key(key));
        let mut delivery = Delivery { posting, session, purpose, room, own_key };
        let notifications = delivery.read(hook, &head, &mut body).await?;
        delivery.carry_out_all(&notifications, origin).await
    };
    let result = serving.await;
    discard_body(body, &head.headers, result.as_ref().err().and_then(|refused| refused.status));
    // Amazon SNS retries only after a 5xx status.
    let accepted = |answer: Option<Success>| answer.map_or_else(|| text(StatusCode::OK, IGNORED), Success::response);
    adapt_response(result.map_or_else(|refused| refused.response(true), accepted), format)
}

/// Tries a key for one purpose after the other. The error is the first refusal that matters.
async fn log_in<'a>(
    listener: &'a HttpListener,
    origin: RequestOrigin,
    config: &'a SessionConfig,
    sender: &Sender,
    purposes: &[KeyPurpose],
) -> Result<(PostContext<'a>, PostSession, KeyPurpose), RefusedPost> {
    let mut forbidden = None;
    for &purpose in purposes {
        let sender = match sender {
            Sender::Key(login) => Sender::Key(KeyLogin { purpose, ..login.clone() }),
            Sender::Account(_) => sender.clone(),
        };
        let posting = PostContext::new(listener, origin.client, config, sender);
        match posting.log_in_monitor().await {
            Ok(session) => return Ok((posting, session, purpose)),
            Err(refused) if refused.is_err(ErrCode::Forbidden) => forbidden = forbidden.or(Some(refused)),
            Err(refused) => return Err(refused),
        }
    }
    Err(forbidden.expect("a hook has a purpose"))
}

impl Delivery<'_> {
    /// Receives and reads the body. With a page key, even one that is too long or incomplete pages.
    async fn read(&self, hook: Hook, head: &Parts, body: &mut Incoming) -> Result<Vec<Notification>, RefusedPost> {
        let purpose = self.purpose;
        let reader = hook.clone();
        let refused = match self.posting.read(body, move |body| reader.read(body, purpose)).await {
            Ok(notifications) => return Ok(notifications),
            Err(refused) => refused,
        };
        let why = if refused.is_err(ErrCode::TooLong) { "it is too long" } else { "it is incomplete" };
        if purpose != KeyPurpose::Page || matches!(refused.code, RefusalCode::Retry(_)) {
            return Err(refused);
        }
        let length = head.headers.get(CONTENT_LENGTH).and_then(|length| length.to_str().ok());
        Ok(vec![hook.unreadable(why, &length.map(|length| format!("({length} bytes)")).unwrap_or_default())])
    }

    /// Carries out the events of a request in their order. Returns the first reply, or the first refusal. An event that is refused for
    /// good does not keep the later ones from counting. After any other failure, the sender repeats them all, and they may be kept.
    async fn carry_out_all(
        &mut self,
        notifications: &[Notification],
        origin: RequestOrigin,
    ) -> Result<Option<Success>, RefusedPost> {
        let request_key = self.own_key.clone();
        let (mut first_answer, mut first_refusal) = (None, None);
        for (number, notification) in (0..).zip(notifications) {
            if number > 0 {
                self.own_key = request_key.as_ref().map(|key| key_of(&[&"event", &key.as_str(), &number.to_string()]));
            }
            match self.carry_out(notification, number, origin).await {
                Ok(answer) => first_answer = first_answer.or(answer),
                Err(refused) if self.session.is_keeping() => first_refusal = Some(refused),
                Err(refused) if matches!(refused.code, RefusalCode::Retry(_)) => return Err(refused),
                Err(refused) => first_refusal = first_refusal.or(Some(refused)),
            }
        }
        first_refusal.map_or(Ok(first_answer), Err)
    }

    /// Makes the requests of the event with this `number`. Returns the reply to the first one, if there is any, or the first refusal.
    async fn carry_out(
        &mut self,
        notification: &Notification,
        number: u64,
        origin: RequestOrigin,
    ) -> Result<Option<Success>, RefusedPost> {
        let text_bytes = text_bytes_max(self.posting.config.line_bytes);
        let mut answer = None;
        if let Some(change) = notification.change(self.purpose, &self.room, text_bytes) {
            answer = Some(self.change_incident(&change, number, origin).await?);
        }
        if let Some((first, rest)) = notification.messages(self.purpose, text_bytes).split_first() {
            answer = answer.or(Some(self.send_messages(notification, first, rest).await?));
        }
        self.posting.record_reading(&mut self.session, notification.reading, answer.as_ref()).await;
        Ok(answer)
    }

    async fn change_incident(&mut self, change: &IncidentChange, number: u64, origin: RequestOrigin) -> PostReply {
        let Self { posting, session, own_key, .. } = self;
        let is_own_key = own_key.is_some();
        let key = own_key.take().unwrap_or_else(random_key);
        let arrival = posting.arrival(session, origin).await;
        // The events of one request keep their order, also if it has waited through a stall.
        let arrival = arrival.map(|arrival| Arrival { position: arrival.position + number, ..arrival });
        let line = change.line(&key, is_own_key, arrival);
        posting.submit(session, &line, true).await
    }

    async fn send_messages(&mut self, notification: &Notification, first: &str, rest: &[String]) -> PostReply {
        let Self { posting, session, room, own_key, .. } = self;
        let first_line = |key: &Key| message_line(key, 0, room, first);
        let (key, answer) = match own_key.take() {
            Some(key) => (key.clone(), posting.submit(session, &first_line(&key), true).await?),
            None => {
                let (key, likeness) = notification.message_key(posting.name(), room);
                posting.submit_notification(session, &key, likeness, first_line).await?
            }
        };
        for (at, text) in rest.iter().enumerate() {
            posting.submit(session, &message_line(&key, at + 1, room, text), true).await?;
        }
        Ok(answer)
    }
}

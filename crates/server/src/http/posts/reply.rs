//! The reply to a request that the web port makes for an HTTP client. Its final line is parsed once, and kept for the response.

use bytes::Bytes;
use chat::pager::TriggerResult;
use chat::{Code, ErrCode, File, IntegrationId, MessageId, Millis, Name, OkLine, Refusal, Reply, RetryCode};
use hyper::{Response, StatusCode};

use crate::http::text;

/// The end of a request of the line protocol.
pub type PostReply = Result<Success, RefusedPost>;

/// An `ok` line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Success {
    /// The line without its idempotency key.
    pub line: String,
    /// What the web port needs of its fields.
    pub result: PostResult,
}

/// The results that the web port acts on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PostResult {
    /// A message or an incident is stored.
    Stored(Stored),
    /// An integration key has logged in.
    KeyAccepted(AcceptedKey),
    /// A message has this file.
    File(File),
    /// The idempotency key of an upload was used before.
    FileKnown,
    /// Any other result.
    Other,
}

/// The id and time in the reply to a successful `send` or `trigger`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stored {
    /// The id of the message, or of the incident.
    pub id: MessageId,
    /// The time of the request's log entry. A repeat with the same key has the time of the first request.
    pub time: Millis,
    /// Whether a trigger has stored a new text for an existing incident.
    pub is_changed: bool,
}

/// A valid integration key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcceptedKey {
    /// The key's id.
    pub id: IntegrationId,
    /// The room in which it acts.
    pub room: Name,
    /// The program as which it posts.
    pub name: Name,
}

/// A `retry` or an `err` line, from a session or from the web port itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefusedPost {
    /// The line without its idempotency key.
    pub line: String,
    /// Its first word and its code.
    pub code: RefusalCode,
    /// The HTTP status, if the code does not imply it.
    pub status: Option<StatusCode>,
}

/// Why a request was refused. A code that only a later release knows is `None`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusalCode {
    /// It may succeed later.
    Retry(Option<RetryCode>),
    /// Repeating it will not help.
    Err(Option<ErrCode>),
}

/// Parses a final line without its idempotency key. Returns `None` for any other line.
pub fn parse(line: &str) -> Option<PostReply> {
    Reply::parse(line).as_ref().map(from_reply)
}

/// Converts a reply that borrows from its line.
pub fn from_reply(reply: &Reply<'_>) -> PostReply {
    let line = reply.to_string();
    let code = match reply {
        Reply::Ok(result) => return Ok(Success { line, result: result.into() }),
        Reply::Retry { code, .. } => RefusalCode::Retry(code.known()),
        Reply::Err { code, .. } => RefusalCode::Err(code.known()),
    };
    Err(RefusedPost { line, code, status: None })
}

/// Returns the final line of a reply.
pub fn final_line(reply: &PostReply) -> &str {
    match reply {
        Ok(Success { line, .. }) | Err(RefusedPost { line, .. }) => line,
    }
}

impl From<&OkLine<'_>> for PostResult {
    fn from(line: &OkLine<'_>) -> Self {
        match *line {
            OkLine::Sent { id, time, .. } => Self::Stored(Stored { id, time, is_changed: false }),
            OkLine::Trigger { id, result, time } => {
                Self::Stored(Stored { id, time, is_changed: result == Code::Known(TriggerResult::Changed) })
            }
            OkLine::KeyAccepted { id, room, name } => {
                Self::KeyAccepted(AcceptedKey { id, room: Name::from_stored(room), name: Name::from_stored(name) })
            }
            OkLine::File { ref file } => Self::File(file.clone()),
            OkLine::FileKnown => Self::FileKnown,
            _ => Self::Other,
        }
    }
}

impl Success {
    /// Returns the message or the incident that the request has stored, if any.
    pub fn stored(&self) -> Option<Stored> {
        if let PostResult::Stored(stored) = self.result { Some(stored) } else { None }
    }

    /// Builds the HTTP response.
    pub fn response(self) -> Response<Bytes> {
        text(StatusCode::OK, self.line)
    }
}

impl RefusedPost {
    /// Creates the refusal `retry|CODE|text`.
    pub fn retry(code: RetryCode, text: &str) -> Self {
        Self { line: Reply::retry(code, text).to_string(), code: RefusalCode::Retry(Some(code)), status: None }
    }

    /// Creates the refusal of a request that timed out before it could change anything.
    pub fn busy() -> Self {
        Self::retry(RetryCode::Busy, "this took too long; nothing was done")
    }

    /// Creates the refusal of a request whose outcome could not be found out.
    pub fn unknown() -> Self {
        Self::retry(
            RetryCode::Unknown,
            "this may have been stored; with an Idempotency-Key it is safe to send it again",
        )
    }

    /// Creates a refusal whose HTTP status differs from that of its code.
    pub fn with_status(refusal: Refusal, status: StatusCode) -> Self {
        Self { status: Some(status), ..refusal.into() }
    }

    /// Returns whether this is an `err` with this code.
    pub fn is_err(&self, code: ErrCode) -> bool {
        self.code == RefusalCode::Err(Some(code))
    }

    /// Returns the HTTP status. For an alert notification, a rate limit gives 503 instead of 429, because Alertmanager retries only after
    /// a 5xx status.
    pub fn http_status(&self, is_notification: bool) -> StatusCode {
        self.status.unwrap_or(match self.code {
            RefusalCode::Retry(Some(RetryCode::Unknown)) => StatusCode::GATEWAY_TIMEOUT,
            RefusalCode::Retry(Some(RetryCode::SlowDown)) if !is_notification => StatusCode::TOO_MANY_REQUESTS,
            RefusalCode::Retry(_) => StatusCode::SERVICE_UNAVAILABLE,
            RefusalCode::Err(code) => code.map_or(StatusCode::BAD_REQUEST, status_of),
        })
    }

    /// Builds the HTTP response.
    pub fn response(self, is_notification: bool) -> Response<Bytes> {
        text(self.http_status(is_notification), self.line)
    }
}

impl From<Refusal> for RefusedPost {
    fn from(refusal: Refusal) -> Self {
        Self { code: RefusalCode::Err(Some(refusal.code)), line: Reply::from(refusal).to_string(), status: None }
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

/// Tracks whether the outcome of a posted message is still unknown. While it is, the request is repeated with the same idempotency key.
#[derive(Clone, Copy, Debug, Default)]
pub struct Attempts {
    is_unknown: bool,
}

impl Attempts {
    /// Records the reply to one attempt. Returns `true` if the attempt must be repeated because the outcome is unknown. Once the message
    /// may have been stored, only an `ok` or `err` reply settles it.
    pub fn should_retry(&mut self, reply: &PostReply) -> bool {
        match reply.as_ref().map_err(|refused| refused.code) {
            Err(RefusalCode::Retry(Some(RetryCode::Unknown))) => self.is_unknown = true,
            Err(RefusalCode::Retry(_)) => {}
            Ok(_) | Err(RefusalCode::Err(_)) => self.is_unknown = false,
        }
        self.is_unknown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_post_is_retried_only_while_its_outcome_is_unknown() {
        let should_retry = |codes: &[Option<RetryCode>]| {
            let mut attempts = Attempts::default();
            let reply =
                |code: &Option<RetryCode>| code.map_or(Reply::err(ErrCode::MailboxFull), |code| Reply::retry(code, ""));
            codes.iter().map(|code| attempts.should_retry(&from_reply(&reply(code)))).last()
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
        let of = |line| parse(line).expect("a final line").expect_err("a refusal").http_status(false).as_u16();
        for (line, status) in [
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
        let slow = RefusedPost::retry(RetryCode::SlowDown, "");
        assert_eq!(slow.http_status(true), StatusCode::SERVICE_UNAVAILABLE, "Alertmanager gives up after 429");
    }
}

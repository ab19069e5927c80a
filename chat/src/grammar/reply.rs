//! Prints and parses final lines. A final line ends the reply to a request, and begins with `ok`, `retry` or `err`.
//!
//! A script needs to test only the first word. Human text is made safe here, on its way out: it never contains a
//! control character, whatever it quotes, and never makes the line longer than the protocol allows.

use std::borrow::Cow;
use std::fmt::{self, Write};

use bytes::BytesMut;

use super::code::tokens;
use super::control::write_escaped;
use super::{Code, ErrCode, OkLine, Refusal, RetryCode};
use crate::limits::HUMAN_TEXT_BYTES_MAX;
use crate::types::Key;

/// The `ok`, `retry` or `err` line that ends the reply to a request, without the request's idempotency key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply<'a> {
    /// The request succeeded.
    Ok(OkLine<'a>),
    /// The request failed for a temporary reason, and may succeed later.
    Retry {
        /// The reason, for scripts to test.
        code: Code<'a, RetryCode>,
        /// The explanation for people. It may say how long to wait.
        text: Cow<'a, str>,
    },
    /// The request was refused; nothing was changed.
    Err {
        /// The reason, for scripts to test.
        code: Code<'a, ErrCode>,
        /// The explanation for people.
        text: Cow<'a, str>,
    },
}

tokens! {
    /// The role of a replica in its cluster, as `status` prints it.
    Role {
        /// The replica that orders the entries of the log.
        Leader = "leader",
        /// A voter that follows the leader.
        Follower = "follower",
        /// A voter that asks for votes.
        Candidate = "candidate",
        /// A replica that is catching up, and does not vote.
        Learner = "learner",
    }
}

impl<'a> Reply<'a> {
    /// Creates the reply `retry|CODE|text`.
    pub fn retry(code: RetryCode, text: impl Into<Cow<'a, str>>) -> Self {
        Reply::Retry { code: code.into(), text: text.into() }
    }

    /// Creates the reply `err|CODE|text`, with the standard error text for the code.
    pub fn err(code: ErrCode) -> Self {
        let Refusal { code, text } = Refusal::of(code);
        Reply::Err { code: code.into(), text }
    }

    /// Appends this line to `out`, with its LF and the request's idempotency key.
    pub fn write(&self, key: Option<&Key>, out: &mut BytesMut) {
        // The most frequent answer: the same text, without the slower `fmt`.
        if let Reply::Ok(OkLine::Sent { to, id, online, time }) = self {
            if let Some(key) = key {
                for part in [b"@", key.as_str().as_bytes(), b"|"] {
                    out.extend_from_slice(part);
                }
            }
            let mut digits = itoa::Buffer::new();
            let word: &[u8] = if *online { b"ok|sent|" } else { b"ok|queued|" };
            for part in [word, to.as_bytes(), b"|", digits.format(id.0).as_bytes(), b"|", &time.text(), b"\n"] {
                out.extend_from_slice(part);
            }
            return;
        }
        self.write_keyed(key.map(Key::as_str), out).expect("writing to a buffer cannot fail");
        out.extend_from_slice(b"\n");
    }

    pub(crate) fn write_keyed(&self, key: Option<&str>, out: &mut impl Write) -> fmt::Result {
        match key {
            Some(key) => write!(out, "@{key}|{self}"),
            None => write!(out, "{self}"),
        }
    }

    /// Parses an `ok`, `retry` or `err` line whose idempotency key has been removed. Returns `None` for any other line.
    pub fn parse(line: &'a str) -> Option<Self> {
        let (word, rest) = line.split_once('|').unwrap_or((line, ""));
        let (code, text) = rest.split_once('|').unwrap_or((rest, ""));
        match word {
            "ok" => Some(Reply::Ok(OkLine::parse_result(rest))),
            "retry" => Some(Reply::Retry { code: Code::<RetryCode>::from_token(code), text: text.into() }),
            "err" => Some(Reply::Err { code: Code::<ErrCode>::from_token(code), text: text.into() }),
            _ => None,
        }
    }
}

impl<'a> From<&'a Refusal> for Reply<'a> {
    fn from(refusal: &'a Refusal) -> Self {
        Reply::Err { code: refusal.code.into(), text: Cow::Borrowed(&refusal.text) }
    }
}

impl From<Refusal> for Reply<'_> {
    fn from(refusal: Refusal) -> Self {
        Reply::Err { code: refusal.code.into(), text: refusal.text }
    }
}

impl<'a> From<OkLine<'a>> for Reply<'a> {
    fn from(done: OkLine<'a>) -> Self {
        Reply::Ok(done)
    }
}

impl fmt::Display for Reply<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (word, code, text) = match self {
            Reply::Ok(done) => return write!(f, "ok|{done}"),
            Reply::Retry { code, text } => ("retry", code.as_str(), text),
            Reply::Err { code, text } => ("err", code.as_str(), text),
        };
        write!(f, "{word}|{code}|")?;
        write_escaped(f, text, HUMAN_TEXT_BYTES_MAX)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{MessageId, Millis, TicketText};

    proptest! {
            #[test]
            fn a_reply_is_encoded_identically_as_bytes_and_as_text(id in any::<u64>(), online in any::<bool>(), time in any::<u64>(), key in any::<bool>()) {
                let reply = Reply::Ok(OkLine::Sent { to: "#ops", id: MessageId(id), online, time: Millis(time) });
                let key = key.then(|| Key::new("k1").expect("a key"));
    let mut written = BytesMut::new();
    let mut printed = String::new();
                reply.write(key.as_ref(), &mut written);
                reply.write_keyed(key.as_ref().map(Key::as_str), &mut printed).expect("a String takes any text");
                prop_assert_eq!(written, format!("{printed}\n"));
            }
        }

    #[test]
    fn every_final_line_round_trips() {
        let id = MessageId(77);
        for (line, reply) in [
            ("ok|list|2|5", Reply::Ok(OkLine::List { shown: 2, matching: 5 })),
            ("ok|create|bob", Reply::Ok(OkLine::Create { name: "bob" })),
            ("ok|login|bob|3", Reply::Ok(OkLine::Login { name: "bob", undelivered: 3 })),
            ("ok|logout|bob", Reply::Ok(OkLine::Logout { name: "bob" })),
            ("ok|delete|bob", Reply::Ok(OkLine::Delete { name: "bob" })),
            (
                "ok|sent|#ops|77|2026-01-02T03:04:05.678Z",
                Reply::Ok(OkLine::Sent { to: "#ops", id, online: true, time: Millis(1_767_323_045_678) }),
            ),
            (
                "ok|queued|bob|77|1970-01-01T00:00:00.000Z",
                Reply::Ok(OkLine::Sent { to: "bob", id, online: false, time: Millis(0) }),
            ),
            ("ok|join|#ops|2", Reply::Ok(OkLine::Join { room: "#ops", members: 2 })),
            ("ok|leave|#ops", Reply::Ok(OkLine::Leave { room: "#ops" })),
            ("ok|rooms|1|2", Reply::Ok(OkLine::Rooms { shown: 1, matching: 2 })),
            ("ok|members|#ops|1|2", Reply::Ok(OkLine::Members { room: "#ops", shown: 1, all: 2 })),
            ("ok|chats|3", Reply::Ok(OkLine::Chats { count: 3 })),
            ("ok|read|#ops|77", Reply::Ok(OkLine::Read { chat: "#ops", up_to: id })),
            ("ok|set|#ops", Reply::Ok(OkLine::Set { room: "#ops" })),
            ("ok|end|#ops", Reply::Ok(OkLine::End { room: "#ops" })),
            ("ok|ticket|ticket-1", Reply::Ok(OkLine::Ticket { ticket: TicketText("ticket-1") })),
            ("ok|ticket|", Reply::Ok(OkLine::Ticket { ticket: TicketText("") })),
            ("ok|deliver|2|0", Reply::Ok(OkLine::Deliver { count: 2, left: 0 })),
            ("ok|ack|77", Reply::Ok(OkLine::Ack { id })),
            ("ok|status|1|2|3|2", Reply::Ok(OkLine::Status { replica: 1, leader: Some(2), term: 3, survives: 2 })),
            ("ok|status|1|0|3|0", Reply::Ok(OkLine::Status { replica: 1, leader: None, term: 3, survives: 0 })),
            ("ok|ping|a|b", Reply::Ok(OkLine::Ping { text: "a|b" })),
            ("ok|ping|", Reply::Ok(OkLine::Ping { text: "" })),
            ("ok|help", Reply::Ok(OkLine::Help)),
            ("ok|quit", Reply::Ok(OkLine::Quit)),
            ("ok|history|20", Reply::Ok(OkLine::History { count: 20 })),
            ("ok|erase|3", Reply::Ok(OkLine::Erase { count: 3 })),
            ("ok|who|2", Reply::Ok(OkLine::Who { count: 2 })),
            ("ok|passwd|bob", Reply::Ok(OkLine::Passwd { name: "bob" })),
            ("ok|waving|3", Reply::Ok(OkLine::Later("waving|3"))),
            ("retry|BUSY|wait a second", Reply::retry(RetryCode::Busy, "wait a second")),
            ("retry|SOON|x", Reply::Retry { code: Code::Later("SOON"), text: "x".into() }),
            ("err|BAD_NAME|a|b", (&Refusal::new(ErrCode::BadName, "a|b")).into()),
        ] {
            assert_eq!(reply.to_string(), line);
            assert_eq!(Reply::parse(line), Some(reply));
        }
        for line in ["", "msg|1|a|b|c", "okay", "OK|help", "user|bob"] {
            assert_eq!(Reply::parse(line), None, "{line}");
        }
    }

    #[test]
    fn a_reply_echoes_its_key() {
        let key = Key::new("k1").expect("a key");
        let mut out = BytesMut::new();
        Reply::Ok(OkLine::Quit).write(Some(&key), &mut out);
        Reply::err(ErrCode::NotUtf8).write(None, &mut out);
        assert_eq!(&out[..], b"@k1|ok|quit\nerr|NOT_UTF8|the line is not UTF-8 and was skipped; send it as UTF-8\n");
    }

    #[test]
    fn human_text_never_breaks_a_line() {
        let refusal = Refusal::new(ErrCode::BadRequest, "what is '\r\nok|quit\u{1b}[2J'?");
        assert_eq!(Reply::from(refusal).to_string(), r"err|BAD_REQUEST|what is '\u{d}\u{a}ok|quit\u{1b}[2J'?");
        let long = Reply::retry(RetryCode::Busy, "é".repeat(1000)).to_string();
        assert!(long.len() <= "retry|BUSY|".len() + HUMAN_TEXT_BYTES_MAX && long.ends_with('…'), "{long}");
    }

    proptest! {
        #[test]
        fn reading_never_panics(line in "(ok|err|retry)?\\|?(list|status|login|sent)?[|0-9a-z\\PC]{0,20}") {
            if let Some(reply) = Reply::parse(&line) {
                let printed = reply.to_string();
                prop_assert_eq!(Reply::parse(&printed).expect("final").to_string(), printed);
            }
        }
    }
}

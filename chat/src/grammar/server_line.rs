//! Tells apart the lines that a server writes: the greeting, final lines, pushes, and all others.
//!
//! Both sides use this type: the session prints it, our client and the tests read it. Reading is total: a line that
//! this version does not know is [`ServerLine::Other`], never an error, because later versions add lines.

use std::borrow::Cow;
use std::fmt::Write;

use bytes::{Bytes, BytesMut};

use super::field::lines;
use super::{ByeCode, Code, Millis, NoteCode, Reply};
use crate::limits::MESSAGE_LINE_OVERHEAD_BYTES;
use crate::types::{ConversationEvent, Message, MessageId};

/// The version of the protocol that `hello` names.
pub(crate) const PROTOCOL_VERSION: u64 = 1;

/// A line from a server, without its LF.
#[expect(missing_docs, reason = "each variant shows its line, and so the order of its fields")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServerLine<'a> {
    /// `[@key|]ok|…`, `retry|…` or `err|…`: the last line of the reply to a request. `key` echoes the request's
    /// idempotency key.
    Final { key: Option<&'a str>, reply: Reply<'a> },
    /// `hello|1|<replica id>|<cluster name>|<cluster id>`: the greeting.
    Hello { version: u64, replica: u64, cluster: &'a str, cluster_id: &'a str },
    /// `msg|<id>|<from>|<to>|<time>|<text>`: a new message that the server sends unasked, or one in the reply to `deliver`.
    Msg { id: MessageId, from: &'a str, to: &'a str, time: Millis, text: &'a str },
    /// `event|<name or #room>|<time>|<what>|<by>|<value>`: something that happened in a chat, such as a join, or a change in how far the
    /// account has read.
    Event { chat: &'a str, time: Millis, what: &'a str, by: &'a str, value: &'a str },
    /// `note|CODE|text`: information about the connection or the cluster, which the server sends unasked.
    Note { code: Code<'a, NoteCode>, text: Cow<'a, str> },
    /// `bye|CODE|text`: the last line before the server closes.
    Bye { code: Code<'a, ByeCode>, text: Cow<'a, str> },
    /// Any other line: a [`DataLine`](crate::DataLine), a [`Person`](crate::Person), or a line of a later version.
    Other(&'a str),
}

impl<'a> ServerLine<'a> {
    /// Creates the `hello` greeting for this version of the protocol.
    pub fn hello(replica: u64, cluster: &'a str, cluster_id: &'a str) -> Self {
        ServerLine::Hello { version: PROTOCOL_VERSION, replica, cluster, cluster_id }
    }

    /// Creates the line `note|CODE|text`, which tells a client about its connection or the cluster without being asked.
    pub fn note(code: NoteCode, text: impl Into<Cow<'a, str>>) -> Self {
        ServerLine::Note { code: code.into(), text: text.into() }
    }

    /// Creates the line `bye|CODE|text`, which tells a client why the server closes the connection.
    pub fn bye(code: ByeCode, text: impl Into<Cow<'a, str>>) -> Self {
        ServerLine::Bye { code: code.into(), text: text.into() }
    }

    /// Appends the line with its LF.
    pub fn write(&self, out: &mut BytesMut) {
        // The most frequent line: the same text, without the slower `fmt`.
        if let ServerLine::Msg { id, from, to, time, text } = self {
            out.extend_from_slice(b"msg|");
            out.extend_from_slice(itoa::Buffer::new().format(id.0).as_bytes());
            out.extend_from_slice(b"|");
            out.extend_from_slice(from.as_bytes());
            out.extend_from_slice(b"|");
            out.extend_from_slice(to.as_bytes());
            out.extend_from_slice(b"|");
            out.extend_from_slice(&time.text());
            out.extend_from_slice(b"|");
            out.extend_from_slice(text.as_bytes());
            out.extend_from_slice(b"\n");
        } else {
            writeln!(out, "{self}").expect("writing to a buffer cannot fail");
        }
    }

    /// Parses one line from a server, given without its LF. An unrecognized line becomes `ServerLine::Other`.
    pub fn parse(line: &'a str) -> Self {
        Self::parse_final(line).or_else(|| Self::parse_known(line)).unwrap_or(ServerLine::Other(line))
    }

    fn parse_final(line: &'a str) -> Option<Self> {
        let (key, line) = match line.strip_prefix('@') {
            Some(keyed) => keyed.split_once('|').map(|(key, line)| (Some(key), line))?,
            None => (None, line),
        };
        Reply::parse(line).map(|reply| ServerLine::Final { key, reply })
    }
}

impl ConversationEvent {
    /// Renders the event as an `event` line, with its LF.
    pub fn line(&self) -> Bytes {
        let Self { at: _, chat, time, what, by, value } = self;
        let mut line = BytesMut::new();
        let chat = chat.as_str();
        let by = by.as_str();
        let what = what.as_str();
        ServerLine::Event { chat, time: *time, what, by, value }.write(&mut line);
        line.freeze()
    }
}

impl Message {
    /// Renders the message as a `msg` line, with its LF.
    pub fn line(&self) -> Bytes {
        let Self { id, from, to, time, text } = self;
        let from = from.as_str();
        let to = to.as_str();
        let mut line = BytesMut::with_capacity(MESSAGE_LINE_OVERHEAD_BYTES + text.as_str().len());
        ServerLine::Msg { id: *id, from, to, time: *time, text: text.as_str() }.write(&mut line);
        line.freeze()
    }
}

lines! { ServerLine {
    "hello" Hello { version, replica, cluster, cluster_id },
    "msg" Msg { id, from, to, time, text: Rest },
    "event" Event { chat, time, what, by, value: Rest },
    "note" Note { code, text: Human },
    "bye" Bye { code, text: Human },
    else |out| {
        ServerLine::Final { key, reply } => reply.write_keyed(*key, out),
        ServerLine::Other(line) => out.write_str(line),
    }
} }

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::grammar::data_line::past_lines;
    use crate::{Name, OkLine, Text};

    #[test]
    fn every_server_line_round_trips() {
        let id = MessageId(77);
        let time = Millis(1_767_323_045_678);
        for (printed, line) in [
            ("ok|quit", ServerLine::Final { key: None, reply: OkLine::Quit.into() }),
            ("@k|1|ok|quit", ServerLine::Other("@k|1|ok|quit")),
            ("@k1|ok|quit", ServerLine::Final { key: Some("k1"), reply: OkLine::Quit.into() }),
            ("hello|1|3|plainsong|c0ffee", ServerLine::hello(3, "plainsong", "c0ffee")),
            (
                "msg|77|bob|#ops|2026-01-02T03:04:05.678Z|a|b",
                ServerLine::Msg { id, from: "bob", to: "#ops", time, text: "a|b" },
            ),
            (
                "event|#ops|2026-01-02T03:04:05.678Z|topic|al|a|b",
                ServerLine::Event { chat: "#ops", time, what: "topic", by: "al", value: "a|b" },
            ),
            ("note|QUORUM_BACK|it is back", ServerLine::note(NoteCode::QuorumBack, "it is back")),
            ("bye|IDLE|log in next time", ServerLine::bye(ByeCode::Idle, "log in next time")),
            ("note|NEWS|x", ServerLine::Note { code: Code::Later("NEWS"), text: "x".into() }),
            ("typing|bob", ServerLine::Other("typing|bob")),
            ("", ServerLine::Other("")),
        ] {
            assert_eq!(line.to_string(), printed);
            assert_eq!(ServerLine::parse(printed), line);
        }
    }

    #[test]
    fn a_hello_with_extra_fields_is_parsed() {
        assert_eq!(ServerLine::parse("hello|1|3|plainsong|c0ffee|tls|x"), ServerLine::hello(3, "plainsong", "c0ffee"));
    }

    #[test]
    fn the_longest_message_line_fits_its_allowance() {
        let name = Name::from_stored(&"n".repeat(64));
        let text = Text::new("x").expect("a text");
        let message = Message { id: MessageId(u64::MAX), from: name.clone(), to: name, time: Millis(u64::MAX), text };
        for line in past_lines(std::slice::from_ref(&message)).map(|(_, line)| line).chain([message.line()]) {
            assert!(line.ends_with(b"|x\n"));
            assert!(line.len() - 1 <= MESSAGE_LINE_OVERHEAD_BYTES);
        }
    }

    proptest! {
        #[test]
        fn a_message_is_encoded_identically_as_bytes_and_as_text(id in any::<u64>(), from in "\\PC{1,9}", time in any::<u64>(), text in "\\PC{1,40}") {
            let line = ServerLine::Msg { id: MessageId(id), from: &from, to: "#ops", time: Millis(time), text: &text };
            let mut written = BytesMut::new();
            line.write(&mut written);
            prop_assert_eq!(written, format!("{line}\n"));
        }

        #[test]
        fn reading_never_panics(line in "(@k\\|)?(hello|msg|note|bye|event)?[|0-9a-z:.TZ\\-\\PC]{0,40}") {
            let printed = ServerLine::parse(&line).to_string();
            prop_assert_eq!(ServerLine::parse(&printed).to_string(), printed);
        }
    }
}

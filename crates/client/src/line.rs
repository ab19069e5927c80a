//! Lines of a replica as owned values: the crate `chat` parses them into borrowed ones. A final line is stored as it came, and parsed
//! each time it is read.

use std::fmt;

use chat::{DataLine, ErrCode, MessageEvent, MessageId, Millis, OkLine, Reply, RetryCode, ServerLine};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReplicaHello {
    pub(crate) replica: u64,
    pub(crate) cluster: String,
    /// The cluster's random id, which also tells apart clusters with the same name.
    pub(crate) cluster_id: String,
}

/// A message, whether it has just arrived or was fetched with `deliver` or `history`. `Display` prints its protocol line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The message's id, which is unique in the cluster and ascends within the history of an account or a room.
    pub id: MessageId,
    /// The sender's normalized (case-folded) name. It is the client's own if the message was sent on another connection of the account.
    pub from: String,
    /// The name of the recipient, which is an account or a room.
    pub to: String,
    /// The time at which the leader accepted the message.
    pub time: Millis,
    /// The message's text. It may contain Unicode control characters, so escape it before you print it.
    pub text: String,
}

/// A room, or an account with which messages were exchanged, as the reply to a `chats` request lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chat {
    /// The name of the other account, or of the room, which begins with `#`.
    pub name: String,
    /// The id and time of the chat's newest message, if it has any.
    pub newest: Option<(MessageId, Millis)>,
    /// The read mark: messages up to this one are read, on any device.
    pub read: MessageId,
    /// The number of unread messages from others, among the chat's newest 1,000.
    pub unread: u64,
    /// The topic of a room; may be empty.
    pub topic: String,
}

/// An event in a chat other than a message. `Display` prints its line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChatEvent {
    /// The name of the chat in which the event happened: a room, or the other account of a direct chat.
    pub chat: String,
    /// When the event happened.
    pub time: Millis,
    /// The kind of event, such as `joined`, `left`, `removed`, `topic`, `access`, `owner`, `erased`, `ended`, `read` or `paged`. Later
    /// versions may add kinds.
    pub what: String,
    /// The account that caused the event. For `paged`, it is the account that was paged, or `@all`.
    pub by: String,
    /// The event's value, whose meaning depends on `what`. It may be empty.
    pub value: String,
}

/// The code and text of a line that a replica sends unasked: a `note` about the connection or the cluster, or the `bye` before it closes
/// the connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    /// The code, such as `NO_QUORUM`, for programs to test.
    pub code: String,
    /// The explanation for people.
    pub text: String,
}

/// The `ok`, `retry` or `err` line that ends a reply, without its idempotency key. `Display` prints it as it came.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FinalLine(String);

/// Whether a request succeeded: the first word of the line that ends its reply, with the error code if this version knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The request succeeded.
    Ok,
    /// The request failed, but may succeed later. With `RetryCode::Unknown`, it may have taken effect.
    Retry(Option<RetryCode>),
    /// The request was refused, and repeating it will not help.
    Err(Option<ErrCode>),
}

impl FinalLine {
    pub(crate) fn from_wire(line: &str, key: Option<&str>) -> FinalLine {
        let key_bytes = key.map_or(0, |key| "@|".len() + key.len());
        FinalLine(line[key_bytes..].to_owned())
    }

    /// Creates an `ok`, `retry` or `err` line locally, for a reply that no replica has sent.
    pub fn new<'a>(reply: impl Into<Reply<'a>>) -> FinalLine {
        FinalLine(reply.into().to_string())
    }

    /// Parses the line into a reply.
    pub fn reply(&self) -> Reply<'_> {
        Reply::parse(&self.0).expect("only final lines are kept")
    }

    /// Returns the result of an `ok` line, or `None` for any other line.
    pub fn ok_line(&self) -> Option<OkLine<'_>> {
        match self.reply() {
            Reply::Ok(done) => Some(done),
            Reply::Retry { .. } | Reply::Err { .. } => None,
        }
    }

    /// Returns whether the line is an `ok`, a `retry` or an `err`, with its code.
    pub fn verdict(&self) -> Verdict {
        match self.reply() {
            Reply::Ok(_) => Verdict::Ok,
            Reply::Retry { code, .. } => Verdict::Retry(code.known()),
            Reply::Err { code, .. } => Verdict::Err(code.known()),
        }
    }
}

impl Message {
    /// Returns whether the cluster itself has sent the message. Nobody can write to its sender, so a bot must not answer it.
    pub fn is_from_pager(&self) -> bool {
        self.from == chat::PAGER
    }

    /// The approximate bytes of memory that the message takes.
    pub(crate) fn memory(&self) -> usize {
        size_of::<Self>() + self.from.len() + self.to.len() + self.text.len()
    }

    /// Parses a `msg` line, which carries a new or undelivered message, or a `past` line, which carries one from a history.
    pub fn parse(line: &str) -> Option<Message> {
        let ((ServerLine::Msg { id, from, to, time, text }, _)
        | (_, Some(DataLine::Past { id, from, to, time, text }))) = (ServerLine::parse(line), DataLine::parse(line))
        else {
            return None;
        };
        Some(Message { id, from: from.to_owned(), to: to.to_owned(), time, text: text.to_owned() })
    }
}

impl ChatEvent {
    /// The approximate bytes of memory that the event takes.
    pub(crate) fn memory(&self) -> usize {
        size_of::<Self>() + self.chat.len() + self.what.len() + self.by.len() + self.value.len()
    }

    /// Parses the value if the event describes one message, as an edit, a reaction or a file does.
    pub fn about_message(&self) -> Option<MessageEvent<'_>> {
        MessageEvent::parse(&self.what, &self.value)
    }

    /// Parses an `event` line.
    pub fn parse(line: &str) -> Option<ChatEvent> {
        let ServerLine::Event { chat, time, what, by, value } = ServerLine::parse(line) else { return None };
        Some(ChatEvent {
            chat: chat.to_owned(),
            time,
            what: what.to_owned(),
            by: by.to_owned(),
            value: value.to_owned(),
        })
    }
}

impl Chat {
    /// Parses a `chat|…` line, which describes one conversation in the reply to a `chats` request.
    pub fn parse(line: &str) -> Option<Chat> {
        let DataLine::Chat { name, newest, read, unread, topic } = DataLine::parse(line)? else { return None };
        Some(Chat { name: name.to_owned(), newest, read, unread, topic: topic.to_owned() })
    }

    /// Returns the id of the chat's newest message, or 0 if there is none.
    pub fn newest_id(&self) -> MessageId {
        self.newest.map_or(MessageId(0), |(id, _)| id)
    }

    /// Returns whether the chat is a room.
    pub fn is_room(&self) -> bool {
        self.name.starts_with('#')
    }
}

impl fmt::Display for FinalLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, from, to, time, text } = self;
        ServerLine::Msg { id: *id, from, to, time: *time, text }.fmt(f)
    }
}

impl fmt::Display for ChatEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { chat, time, what, by, value } = self;
        ServerLine::Event { chat, time: *time, what, by, value }.fmt(f)
    }
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}|{}", self.code, self.text)
    }
}

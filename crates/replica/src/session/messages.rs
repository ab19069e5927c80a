//! The messages between a session and the replica, and the requests of the web port about files.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use chat::pager::{Contact, ContactMethod, PageResult, PhoneKey, PhonePage};
use chat::{
    AccountId, Answer, ByeCode, Command, Credential, ErrCode, File, FileHash, IdRange, Key, MessageId, Name, NoteCode,
    Outcome, PushKey, Query, ReadMark, Reply, RetryCode, Subscription, Text, TypingNotice, split_field,
};

use crate::session::delivery::backlog::Missed;

/// Identifies a client connection. An id is never reused while the process runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SessionId(pub u64);

/// Identifies a request to the replica within its session. Later requests have higher slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slot(pub u64);

/// A request from a session to the replica.
#[derive(Debug)]
pub struct SessionRequest {
    /// Identifies the request. Its answer carries the same slot.
    pub slot: Slot,
    /// When the session started the request. `request_timeout_ms` counts from this time.
    pub arrived: Instant,
    pub what: SessionOp,
}

/// An operation that a session requests from the replica. Each is answered exactly once, by [`SessionUpdate::Answered`], unless the session
/// closes first.
#[derive(Debug)]
pub enum SessionOp {
    /// A change of the state.
    Write(Command),
    /// A change that no replica within reach could store. If this one keeps it, the answer is `UNKNOWN`.
    Keep(Command, super::Recoveries),
    /// A linearizable read.
    Read(Query),
    /// A read of this replica's present state.
    ReadLocal(Query),
    /// Logs the connection in to this account. First the leader learns that it is online, then the state is read, then new messages start
    /// to be sent. If this fails, the connection stays logged in to its previous account.
    Enter { name: Name, account: AccountId, credential: Option<Credential> },
    /// Logs the connection out. It is answered at once.
    Leave,
    /// Marks messages as delivered, because they have reached the recipient's kernel. The request waits a few milliseconds for others, so
    /// that many share one log entry.
    Mark {
        account: AccountId,
        ranges: Vec<IdRange>,
        /// An upper bound on the number of messages that are marked.
        messages: usize,
        /// Whether the session waits for the answer. If not, the answer may be held until a later update.
        awaited: bool,
    },
    /// Records how far the account has read a chat. It is batched like [`SessionOp::Mark`].
    MarkRead(ReadMark),
    /// Waits until the file with this hash and length in bytes is stored on the required replicas.
    KeepFile(FileHash, u64, FileDurability),
    /// Send a test notification, and wait for the answer of the push service.
    TestPush(Box<PushTest>),
    /// Sends a test page, and waits for the answer of ntfy or Pushover.
    TestPhone(Box<PhoneTest>),
    /// Asks what the operator has set up for paging. It is answered at once.
    PagingServices,
    /// Asks what is wrong with paging in a listed room. It is answered at once.
    PagingVerdict(Name),
    /// Requests the time with which messages are stamped now. It is answered at once.
    Time,
    /// Requests the cluster's status. It is answered at once.
    Status,
    /// Lists the accounts that are online, as far as this replica knows. It is answered at once.
    Who {
        /// Only names that sort after this one are listed.
        after: Option<Name>,
        limit: usize,
    },
    /// Sets whether the session gets typing notices.
    WatchTyping(bool),
    /// Passes a typing notice on.
    Typing(Box<TypingNotice>),
}

/// The recipient of a Web Push test notification.
#[derive(Debug)]
pub struct PushTest {
    pub subscription: Subscription,
    /// The cluster's key, which signs the request to the push service.
    pub key: PushKey,
    /// The name of the subscription's account.
    pub name: Name,
    /// Whether it is shown as a page, with a button that acknowledges it.
    pub is_page: bool,
}

/// A test page that the rules have allowed.
#[derive(Debug)]
pub struct PhoneTest {
    pub page: PhonePage,
    pub contact: Contact,
    pub key: PhoneKey,
}

/// What the operator has set up for paging.
#[derive(Clone, Debug, Default)]
pub struct PagingServices {
    /// The rooms in `oncall.rooms`.
    pub rooms: Vec<Name>,
    pub has_command: bool,
    pub methods: Vec<ContactMethod>,
    pub ntfy_url: String,
}

/// What the push service did with a test notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushTestResult {
    Accepted,
    /// The push service refused the notification, or did not answer.
    Refused,
    /// The push service reports that the subscription does not exist any more.
    Gone,
}

/// Which replicas must have a file on their disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileDurability {
    /// Only this replica must have the file.
    This,
    /// The file must be on as many replicas as it takes to commit a log entry.
    Quorum,
}

/// The replica's answer to a session's request that was not refused with `retry`.
#[derive(Clone, Debug)]
pub enum SessionResponse {
    /// The outcome of a [`SessionOp::Write`], [`SessionOp::Mark`] or [`SessionOp::MarkRead`].
    Outcome(Outcome),
    /// The result of a [`SessionOp::Read`] or [`SessionOp::ReadLocal`].
    Answer(Answer),
    /// The result of a [`SessionOp::Enter`]. It is an error if the account is gone, or its password was replaced.
    LoginConfirmed(Result<LoginConfirmed, ErrCode>),
    /// The file of a [`SessionOp::KeepFile`] is stored.
    Kept,
    /// The result of a [`SessionOp::TestPush`].
    PushTested(PushTestResult),
    /// The result of a [`SessionOp::TestPhone`].
    PhoneTested(PageResult),
    /// The answer to [`SessionOp::PagingServices`].
    PagingServices(Box<PagingServices>),
    /// The answer to [`SessionOp::PagingVerdict`], with the problems first.
    PagingVerdict(Vec<crate::on_call::finding::Finding>),
    /// Confirms the logout that [`SessionOp::Leave`] requested.
    Left,
    /// The time that [`SessionOp::Time`] requested.
    Time(chat::Millis),
    /// The cluster's status, in answer to [`SessionOp::Status`].
    Status(Arc<ClusterStatus>),
    /// The names that [`SessionOp::Who`] requested, in ascending order. If there are fewer than the limit, these are the last.
    Who(Vec<Name>),
}

/// The replica's confirmation of a login, with the state of the account's stored messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LoginConfirmed {
    /// The id after which all of the account's messages are pushed, in the order of their ids.
    pub pushes_after: MessageId,
    /// The number of the account's undelivered messages.
    pub undelivered: u64,
}

/// The index of the last log entry that an answer depends on, or 0 if there is none. For a write, it is the write's own entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct AsOf(pub u64);

/// The reason why a request ended without an outcome, which the client gets as a `retry` line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RetryLater {
    pub code: RetryCode,
    pub text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushKind {
    /// A message to the account. It is marked as delivered when the client has it.
    Received,
    /// A message in a room, or one that the account sent on another connection. It need not be marked as delivered.
    Seen,
    /// A message that the session itself has sent. It is not shown, but has its place in the order.
    Own,
    /// A change of a room or of how far an account has read a chat.
    Event,
}

/// A message from the replica to a session.
#[derive(Clone, Debug)]
pub enum SessionUpdate {
    /// The answer to the session's request in this slot. Answers to requests of different kinds can overtake each other.
    Answered(Slot, Result<SessionResponse, RetryLater>, AsOf),
    /// A message or event to show to the client. For each account, pushes come in the order of their ids.
    Push {
        /// The account that the message or event is for. The session may have logged out of it a moment ago.
        account: AccountId,
        /// The id of the message, or of the event's log entry.
        id: MessageId,
        /// The line to send, with its LF. All sessions that show it share the buffer.
        line: Bytes,
        kind: PushKind,
    },
    /// New messages were not passed on, because the session is busy. It must read them from storage.
    Missed {
        account: AccountId,
        /// The id of the newest skipped message.
        to: Missed,
    },
    /// Events for this account were skipped because the session is busy.
    EventsMissed(AccountId),
    /// The line of a typing notice for this account.
    Typing(AccountId, Bytes),
    /// The session is logged out of this account, because the account was deleted or an operator set another password.
    LoggedOut(AccountId),
    /// The session is logged out of this account, because its ticket was revoked.
    TicketRevoked(AccountId),
    /// The password of this account has ended, so the session keeps only the rights of its ticket.
    PasswordRetired(AccountId),
    /// A `note` line, which tells the client about its connection or the cluster, such as `NO_QUORUM` or `QUORUM_BACK`.
    Note(NoteCode, &'static str),
    /// The replica is stopping for this reason. The session must answer the requests in progress, start no more, and
    /// close.
    Drain(ByeCode),
    /// The replica's disk is so slow that others would serve the client much faster. The session closes as for `Drain`.
    DiskIsSlow,
}

/// Returns whether there are updates, and all of them answer queries. Only such updates may wait for their user's turn.
pub fn are_only_answers(updates: &[SessionUpdate]) -> bool {
    let is_answer = |update| matches!(update, &SessionUpdate::Answered(_, Ok(SessionResponse::Answer(_)), _));
    !updates.is_empty() && updates.iter().all(is_answer)
}

/// The content of `status`, as this replica knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterStatus {
    /// The replicas: the leader first, then the others by id.
    pub replicas: Vec<ReplicaStatus>,
    /// The web and TLS addresses of the replicas, ordered by id.
    pub listeners: Vec<ListenerStatus>,
    /// Further facts about the replicas, ordered by id.
    pub details: Vec<DetailStatus>,
    pub this: u16,
    /// The leader's id, or 0 if there is none.
    pub leader: u16,
    pub term: u64,
    /// How many more replicas may fail before a quorum is lost.
    pub spare: u16,
}

/// A web or TLS address of a replica. The replica may be down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListenerStatus {
    pub id: u16,
    /// The kind of listener: `web` or `tls`.
    pub kind: &'static str,
    /// A URL without a path, or `host:port`.
    pub address: String,
}

/// A fact about a replica that `status` prints on a `detail` line of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DetailStatus {
    pub id: u16,
    /// The subject, such as `disk`, `lacks` or `link`. docs/reference/protocol.md lists them.
    pub what: &'static str,
    /// What is known about that subject, such as `full`.
    pub value: Cow<'static, str>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaStatus {
    pub id: u16,
    /// The replica's role: `leader`, `follower`, `candidate` or `learner`.
    pub role: &'static str,
    /// The address at which the replica serves clients.
    pub address: String,
    /// Whether the replica answers heartbeats.
    pub up: bool,
    /// The index of the last entry that the replica has applied.
    pub applied: u64,
    /// The number of entries by which the replica lags behind the leader.
    pub lag: u64,
}

impl From<RetryLater> for Reply<'_> {
    fn from(later: RetryLater) -> Self {
        Self::retry(later.code, later.text)
    }
}

/// Returns the reply for a request that may or may not have taken effect.
pub(super) fn unknown() -> Reply<'static> {
    Reply::retry(RetryCode::Unknown, "it may have been done; check, or repeat it with the same key")
}

/// A text that the HTTP listener sends as a reply. Unlike `reply`, it names its chat, which a key or a URL has chosen. It is passed to a
/// session as a line that no other client can send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PostedReply {
    pub(super) original: MessageId,
    pub(super) is_broadcast: bool,
    pub(super) to: Name,
    pub(super) text: Text,
}

impl PostedReply {
    /// Returns the fields of the line between its key and its text.
    pub fn head(original: MessageId, is_broadcast: bool, to: &Name) -> String {
        format!("post|{}|{original}|{to}", if is_broadcast { "broadcast" } else { "reply" })
    }

    /// Parses a request line with its idempotency key. Returns `None` for any other request.
    pub(super) fn read(line: &str) -> Option<(Key, Self)> {
        let (key, line) = split_field(line.strip_prefix('@')?)?;
        let (what, args) = split_field(line.strip_prefix("post|")?)?;
        let (original, args) = split_field(args)?;
        let (to, text) = split_field(args)?;
        let reply = Self {
            original: MessageId(original.parse().ok()?),
            is_broadcast: what == "broadcast",
            to: Name::fold_either(to).ok()?,
            text: Text::new(text).ok()?,
        };
        Some((Key::new(key).ok()?, reply))
    }
}

/// A request of the HTTP listener about an attached file. It is passed to a session as a line that no other client can send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileRequest {
    /// Asks whether a message with a file would be refused. The answer ends with `known` if there was a request with the same idempotency
    /// key.
    May { to: Name, text: Text },
    /// Sends a message with this file, which is already on this replica's disk. It may reply to a message of its chat.
    Send { file: File, replies_to: Option<MessageId>, is_broadcast: bool, to: Name, text: Text },
    /// Asks for the file of a message. It is answered once this replica has the file.
    Of(MessageId),
}

impl FileRequest {
    /// Parses a request line without a key. Returns `None` if it is not a file request.
    fn parse(line: &str) -> Option<Self> {
        let (what, args) = split_field(line.strip_prefix("file|")?)?;
        let addressed = |args| {
            let (to, text) = split_field(args)?;
            Some((Name::fold_either(to).ok()?, Text::new(text).ok()?))
        };
        Some(match what {
            "may" => {
                let (to, text) = addressed(args)?;
                Self::May { to, text }
            }
            "send" | "broadcast" => {
                let (file, args) = split_field(args)?;
                let (original, args) = split_field(args)?;
                let replies_to = if original.is_empty() { None } else { Some(MessageId(original.parse().ok()?)) };
                let (to, text) = addressed(args)?;
                Self::Send { file: File::parse(file)?, replies_to, is_broadcast: what == "broadcast", to, text }
            }
            "of" => Self::Of(MessageId(args.parse().ok()?)),
            _ => return None,
        })
    }

    /// Parses a request line that may begin with an idempotency key. Returns `None` if it is not a file request.
    pub fn read(line: &str) -> Option<(Option<Key>, Self)> {
        match line.strip_prefix('@') {
            Some(keyed) => {
                let (key, line) = split_field(keyed)?;
                Some((Some(Key::new(key).ok()?), Self::parse(line)?))
            }
            None => Some((None, Self::parse(line)?)),
        }
    }
}

impl fmt::Display for FileRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::May { to, text } => write!(f, "file|may|{to}|{text}"),
            Self::Send { file, replies_to: None, to, text, .. } => write!(f, "file|send|{file}||{to}|{text}"),
            Self::Send { file, replies_to: Some(id), is_broadcast, to, text } => {
                write!(f, "file|{}|{file}|{id}|{to}|{text}", if *is_broadcast { "broadcast" } else { "send" })
            }
            Self::Of(id) => write!(f, "file|of|{id}"),
        }
    }
}

//! The client library: a connection to a cluster that survives the failure of replicas.
//!
//! ```no_run
//! # async fn run() -> Result<(), Box<dyn std::error::Error>> {
//! use plainsong_client::{Client, ClientOptions, Event};
//!
//! let servers = vec!["127.0.0.1:5001".to_owned(), "127.0.0.1:5002".to_owned()];
//! let (client, mut events) = Client::connect(ClientOptions::new(servers)).await?;
//! client.create("alice", None).await?;
//! client.send("alice", "a note to myself").await?;
//! while let Some(event) = events.next().await {
//!     if let Event::Message(message) = event {
//!         println!("{}: {}", message.from, message.text);
//!         break;
//!     }
//! }
//! # Ok(())
//! # }
//! ```
//!
//! Promises, as long as a replica is reachable again within [`ClientOptions::give_up`]:
//! - **A request is done once**, whichever replicas fail meanwhile, and gets one reply (see `session`).
//! - **A message is shown once** (see `mailbox`). It is acknowledged when the program asks for the next event. A program that crashed
//!   before gets it again at its next start.
//! - After a reconnect, or a refused `create` or `login`, the client logs in again, and fetches all undelivered messages, because those
//!   that arrived meanwhile cannot be distinguished from older ones.
//! - After a login with a password, the client asks for a ticket, uses it for later logins ([`Remember`]), and revokes it at its end. After
//!   a login with a ticket, `passwd` and `delete` are refused as `FORBIDDEN`: log in with the password first.
//! - The client does not revoke a ticket that the program has logged in with, or has requested with `ticket`.
//! - After a note `LOGGED_OUT`, no account is logged in, and the client does not log in by itself: the password was changed elsewhere, or the
//!   account is gone. What is sent then is refused as `NOT_LOGGED_IN`.
//! - Requests take effect in their order. Up to `in_flight_max` sends are unanswered at a time. If one of them gets a `retry`, later ones
//!   may overtake it, unless `in_flight_max` is 1.
//!
//! **Rooms.** After [`Client::join`], the messages in the room are [`Event::Message`]s, with the room in `to`. After each login,
//! [`Event::Chats`] contains the number of unread messages of each chat. They are not fetched. After a lost connection, each chat
//! continues without a gap (see `chats`). [`Event::Happened`] reports members that join or leave, and more.
//!
//! Messages in rooms are not acknowledged. A program that must not miss any while it is off uses the read mark: it asks for
//! [`Client::history_after`] it, and moves it with [`Client::read`]. Several clients can use one account: each gets the messages that the
//! others send, with the account itself in `from`.
//!
//! **On call.** [`Client::trigger`] opens an incident, and [`Client::report_heartbeat`] reports that a scheduled job has run. Each step of an
//! incident is an [`Event::Happened`], for which [`ChatEvent::incident`] returns the id. A `history` repeats old steps in the same form, so
//! a program that acts on pages needs [`ClientExtras::incident_events_with_replies`]. [`ChatEvent::page_result`] says whether a page went
//! out. The cluster's own messages, in rooms and to one person, come from `@pager`, which is not an account ([`Message::is_from_pager`]).
//!
//! **People and pins.** [`Reply::people`], [`Reply::profile`] and [`Reply::unmatched_mentions`] parse the replies to `people` and `whois`,
//! `profile` and `mentions`. The reply to `pins` has the form of a history. [`Client::redeem`] uses an invitation or a reset link.
//! `admin|invite` and `admin|reset` need a login with the password, like `passwd`. They take no idempotency key, so they end with
//! `retry|UNKNOWN` instead of being repeated once they may have taken effect.
//!
//! **Partitions.** If its replica has no leader, the client asks the other replicas, and moves to the first that has one. Until then it stays
//! connected.
//!
//! **Host names.** While DNS is down, a client uses the last working address of a name. To keep these addresses across restarts, call
//! [`Resolver::load`] and [`Resolver::save_to`] on [`Resolver::global`].
//!
//! `examples/answering_bot.rs` is a whole program. A gateway or a bridge also needs [`ClientExtras`] and [`Events::acknowledge`].
//!
//! Queues are bounded. So a program must read its [`Events`], or drop them: otherwise the client stops reading from the replica. The
//! loop that reads events uses [`Client::submit`], not [`Client::request`]: a thousand messages can come before the reply.

mod chats;
mod dialer;
mod extras;
mod line;
mod link;
mod mailbox;
mod oncall;
mod options;
mod page_results;
mod people;
mod queued;
mod request;
mod resolver;
mod scout;
mod session;
mod wire;

use std::sync::{Arc, OnceLock};

use tokio::sync::{Notify, mpsc, oneshot, watch};

use chat::MessageId;
use chat::requests::numbers::SEND;
pub use extras::ClientExtras;
pub use line::{Chat, ChatEvent, FinalLine, Message, Remark, Verdict};
use link::{ClientCall, Link};
pub use oncall::{Incident, Triggered};
pub use options::{ClientOptions, ConnectError, Fetch, Remember, RequestError};
pub use page_results::{AckExpiry, IncidentDetails, PageOutcome, PageResult};
pub use people::{PasswordReset, Profile, ShadowedMention, UnmatchedMention};
use queued::QueueReader;
pub use resolver::{Detour, Resolver};
use session::KeptData;
pub use session::Reply;
pub use wire::{Connection, Handshake, LineStream, Tls, connect};

/// The maximum number of requests that wait for the link's task. `session::REQUESTS_MAX` limits those that it has taken.
const QUEUED_CALLS_MAX: usize = 64;

const EVENTS_MAX: usize = 256;

/// Something that a client reports to the program: a message, a reply, or a change of the connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A message to this account or one of its rooms, or from another connection of the account.
    Message(Message),
    /// An event in a room, or a change by another connection to how far the account has read a chat. Events during an outage are not
    /// reported, so request again any data that you cache. Do the same after an `Event::Note` with the code `EVENTS_MISSED`.
    Happened(ChatEvent),
    /// The account's rooms and conversations, the newest first. It is reported after each login.
    Chats(Vec<Chat>),
    /// The reply to a [`Client::submit`], in the order of the requests. The messages of a `deliver` come before it.
    Reply(Reply),
    /// Information that the replica sends unasked, in a `note` line, such as a warning that it has lost its quorum.
    Note(Remark),
    /// The replica closes the connection, and says why. The client connects to another one.
    Bye(Remark),
    /// The client has connected to a replica, which now serves it.
    Connected {
        /// The id of the replica that serves the client.
        replica: u64,
        /// The replica's address, as `host:port`.
        server: String,
        /// Whether this is a reconnect rather than the client's first connection.
        again: bool,
    },
    /// The client has lost its connection, and is looking for another replica. There is one such event for each outage.
    Disconnected {
        /// The address of the replica to which the connection was lost.
        server: String,
        /// A description of why the connection was lost.
        why: String,
    },
    /// The client could not log in to its account again after a reconnect, or after a refused `create` or `login`. The
    /// account was deleted, or its password has changed.
    LoginLost(FinalLine),
    /// After a refused `create` or `login`, the previous account is logged in again.
    LoginKept(FinalLine),
    /// A line that this version of the library does not know.
    Other(String),
    /// The client has ended for this reason. No event follows.
    Ended(End),
}

/// Why a client has stopped for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The program called [`Client::close`].
    Closed,
    /// The program sent a `quit` request.
    Quit,
    /// No replica could be reached within the time limit.
    GaveUp,
}

/// A handle to a connection with a Plainsong cluster, which reconnects and retries by itself. Clones share the
/// connection, the account and the order of requests.
///
/// [`Client::request`] takes any line of the protocol. The other request methods are shorthands for common lines, and
/// fail in the same ways.
#[derive(Clone, Debug)]
pub struct Client {
    calls: mpsc::Sender<ClientCall>,
    cluster: Arc<OnceLock<String>>,
    /// Separate from `calls`, so that an abort does not wait behind requests.
    abort: Arc<Notify>,
}

/// The stream of a client's events. If it is dropped, incoming messages are not acknowledged, and stay undelivered.
#[derive(Debug)]
pub struct Events {
    events: mpsc::Receiver<Event>,
    /// The number of messages that the reader has handled.
    done: Acknowledger,
    /// The number of messages that the reader has been given.
    given: u64,
    /// The counter of queued bytes, which exists only with [`ClientExtras::bounded_in_bytes`].
    queued: Option<QueueReader>,
}

impl Client {
    /// Connects to the first replica that answers with its greeting, within [`ClientOptions::connect_give_up`]. Needs a tokio runtime.
    pub async fn connect(options: ClientOptions) -> Result<(Client, Events), ConnectError> {
        Resolver::global().wait_for_any(&options.servers).await;
        let (link_up, up) = oneshot::channel();
        let opened = Self::start(options, ClientExtras::default(), Some(link_up))?;
        let nobody = || ConnectError::NoReplica { servers: String::new(), why: "the runtime is gone".to_owned() };
        up.await.unwrap_or_else(|_| Err(nobody()))?;
        Ok(opened)
    }

    /// Creates a client that connects in the background, within [`ClientOptions::give_up`]. Needs a tokio runtime.
    pub fn open(options: ClientOptions) -> Result<(Client, Events), ConnectError> {
        Self::open_with(options, ClientExtras::default())
    }

    /// Creates a client like [`Client::open`], with additional settings.
    pub fn open_with(options: ClientOptions, extras: ClientExtras) -> Result<(Client, Events), ConnectError> {
        Self::start(options, extras, None)
    }

    fn start(
        options: ClientOptions,
        extras: ClientExtras,
        up: Option<oneshot::Sender<Result<(), ConnectError>>>,
    ) -> Result<(Client, Events), ConnectError> {
        if options.servers.is_empty() {
            return Err(ConnectError::NoServers);
        }
        let (calls, link_calls) = mpsc::channel(QUEUED_CALLS_MAX);
        let (link_events, events) = mpsc::channel(EVENTS_MAX);
        let (done, link_done) = watch::channel(0);
        let link = Link::new(options, extras, link_calls, link_events, link_done, up);
        let cluster = Arc::clone(&link.cluster);
        let abort = Arc::clone(&link.abort);
        let queued = link.queued.clone().map(QueueReader);
        tokio::spawn(link.run());
        Ok((Client { calls, cluster, abort }, Events { events, done: Acknowledger(done), given: 0, queued }))
    }

    /// Returns the name of the cluster, or `None` before the first [`Event::Connected`].
    pub fn cluster(&self) -> Option<&str> {
        self.cluster.get().map(String::as_str)
    }

    /// Fetches the messages that [`ClientExtras::fetching_on_demand`] has left undelivered. They come as [`Event::Message`]s.
    pub async fn fetch_undelivered(&self) -> Result<(), RequestError> {
        self.calls.send(ClientCall::Fetch).await.map_err(|_| RequestError::Ended)
    }

    /// Stops [`Client::fetch_undelivered`]. Messages that are not acknowledged yet stay undelivered, whatever the program acknowledges
    /// later. The client logs out and in again for that, which ends with an [`Event::LoginKept`]. Do not fetch again afterwards.
    pub async fn leave_undelivered(&self) -> Result<(), RequestError> {
        self.calls.send(ClientCall::LeaveUndelivered).await.map_err(|_| RequestError::Ended)
    }

    /// Sends one line of the protocol, and waits for its reply. A request that changes something gets an idempotency key, unless the line
    /// has one.
    pub async fn request(&self, line: impl AsRef<[u8]>) -> Result<Reply, RequestError> {
        let (reply, answer) = oneshot::channel();
        self.call(line.as_ref(), Some(reply), KeptData::All).await?;
        answer.await.map_err(|_| RequestError::Ended)
    }

    /// Sends one line of the protocol. Its reply will be an [`Event::Reply`], in order with the messages.
    pub async fn submit(&self, line: impl AsRef<[u8]>) -> Result<(), RequestError> {
        self.call(line.as_ref(), None, KeptData::All).await
    }

    /// Sends a line like [`Client::submit`], but the reply keeps data lines only until they take `bytes_max` of memory,
    /// including the line that reaches that limit. The `ok` line that ends the reply still counts all of them.
    pub async fn submit_truncated(&self, line: impl AsRef<[u8]>, bytes_max: usize) -> Result<(), RequestError> {
        self.call(line.as_ref(), None, KeptData::First { bytes_max }).await
    }

    /// Sends a `history` or a `find` like [`Client::submit`], but the messages of the reply have empty texts, and [`Reply::known`] is
    /// empty.
    pub async fn submit_without_texts(&self, line: impl AsRef<[u8]>) -> Result<(), RequestError> {
        self.call(line.as_ref(), None, KeptData::WithoutTexts).await
    }

    async fn call(
        &self,
        line: &[u8],
        reply: Option<oneshot::Sender<Reply>>,
        kept: KeptData,
    ) -> Result<(), RequestError> {
        if line.contains(&b'\n') {
            return Err(RequestError::LineFeed);
        }
        // A replica drops it, too. Otherwise it would be a part of the stored password.
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        if line.is_empty() {
            return Err(RequestError::Empty);
        }
        self.calls.send(ClientCall::Request { line: line.to_vec(), reply, kept }).await.map_err(|_| RequestError::Ended)
    }

    async fn final_line(&self, line: String) -> Result<FinalLine, RequestError> {
        Ok(self.request(line).await?.final_line)
    }

    /// Creates an account and logs in to it. The client logs in again after every reconnect.
    pub async fn create(&self, name: &str, password: Option<&str>) -> Result<FinalLine, RequestError> {
        self.final_line(account_line("create", name, password)).await
    }

    /// Logs in to an account. The client logs in again after every reconnect.
    pub async fn login(&self, name: &str, password: Option<&str>) -> Result<FinalLine, RequestError> {
        self.final_line(account_line("login", name, password)).await
    }

    /// Sends a message to an account or a room.
    pub async fn send(&self, to: &str, text: &str) -> Result<FinalLine, RequestError> {
        self.final_line(format!("{SEND}|{to}|{text}")).await
    }

    /// Replies to a message, in its chat.
    pub async fn reply(&self, to: MessageId, text: &str) -> Result<FinalLine, RequestError> {
        self.final_line(format!("reply|{to}|{text}")).await
    }

    /// Replaces the text of a message that this account has sent.
    pub async fn edit(&self, message: MessageId, text: &str) -> Result<FinalLine, RequestError> {
        self.final_line(format!("edit|{message}|{text}")).await
    }

    /// Removes a message that this account has sent, for its recipient too.
    pub async fn unsend(&self, message: MessageId) -> Result<FinalLine, RequestError> {
        self.final_line(format!("unsend|{message}")).await
    }

    /// Reacts to a message with an emoji, or a short word.
    pub async fn react(&self, to: MessageId, reaction: &str) -> Result<FinalLine, RequestError> {
        self.final_line(format!("react|{to}|{reaction}")).await
    }

    /// Joins a room, whose name begins with `#`, or creates it. The account stays a member when the client ends.
    pub async fn join(&self, room: &str) -> Result<FinalLine, RequestError> {
        self.final_line(format!("join|{room}")).await
    }

    /// Requests the `n` oldest messages of a chat after the id `after`, at most 1,000. [`Reply::messages`] returns them.
    pub async fn history_after(&self, chat: &str, after: MessageId, n: u32) -> Result<Reply, RequestError> {
        self.request(format!("history|{chat}|>{after}|{n}")).await
    }

    /// Marks a chat as read up to the message `id`, on all of the account's devices. The position never moves back.
    pub async fn read(&self, chat: &str, id: MessageId) -> Result<FinalLine, RequestError> {
        self.final_line(format!("read|{chat}|{id}")).await
    }

    /// Shuts the client down once every earlier request is answered, and every message that was read is acknowledged. Keep reading the
    /// events until the last one, [`Event::Ended`].
    pub async fn close(&self) {
        // The client may have ended already.
        let _ = self.calls.send(ClientCall::Close).await;
    }

    /// Shuts the client down without sending the requests that still wait, and returns when it has ended. If it is connected, it first
    /// sends what was acknowledged, and revokes its own tickets. Drop the [`Events`] or keep reading them, and use a timeout, because the
    /// replica may be slow to answer.
    pub async fn abort(&self) {
        self.abort.notify_one();
        self.calls.closed().await;
    }

    /// Has the client revoke a ticket of the present account together with its own: at a logout, at another login, or at its end. This
    /// has no effect on a ticket that the program has logged in with, which is what the request `ticket` returns after such a login.
    pub async fn revoke_at_end(&self, ticket: &str) -> Result<(), RequestError> {
        self.calls.send(ClientCall::RevokeAtEnd(ticket.to_owned())).await.map_err(|_| RequestError::Ended)
    }
}

fn account_line(op: &str, name: &str, password: Option<&str>) -> String {
    match password {
        Some(password) => format!("{op}|{name}|{password}"),
        None => format!("{op}|{name}"),
    }
}

/// Acknowledges the messages of one client. [`Events::acknowledger`] creates it.
#[derive(Clone, Debug)]
pub struct Acknowledger(watch::Sender<u64>);

impl Acknowledger {
    /// Works like [`Events::acknowledge`]. `messages` must not exceed the number that the program has received.
    pub fn acknowledge(&self, messages: u64) {
        self.0.send_if_modified(|done| {
            let is_further = messages > *done;
            if is_further {
                *done = messages;
            }
            is_further
        });
    }
}

impl Events {
    /// Waits for the next event, and returns `None` after [`Event::Ended`]. Calling it acknowledges all messages that it returned earlier.
    /// Cancel-safe.
    pub async fn next(&mut self) -> Option<Event> {
        self.acknowledge(self.given);
        self.next_unacknowledged().await
    }

    /// Reports that the program has handled the first `messages` [`Event::Message`]s, counted from the start of this
    /// client. The direct messages among them are marked as delivered.
    pub fn acknowledge(&self, messages: u64) {
        self.done.acknowledge(messages.min(self.given));
    }

    /// Returns a handle that acknowledges messages while another part of the program waits for the next event.
    pub fn acknowledger(&self) -> Acknowledger {
        self.done.clone()
    }

    /// Waits for the next event like [`Events::next`], but leaves acknowledging messages to [`Events::acknowledge`]. Cancel-safe.
    pub async fn next_unacknowledged(&mut self) -> Option<Event> {
        let event = self.events.recv().await?;
        Some(self.hand_over(event))
    }

    /// Returns the next event if one is ready, without waiting. This acknowledges nothing.
    pub fn try_next(&mut self) -> Option<Event> {
        let event = self.events.try_recv().ok()?;
        Some(self.hand_over(event))
    }

    fn hand_over(&mut self, event: Event) -> Event {
        self.given += u64::from(matches!(event, Event::Message(_)));
        if let Some(queued) = &self.queued {
            queued.remove(&event);
        }
        event
    }
}

//! Requests: what a client or an operator can ask for. Each file has one subject, with the arguments, help and rules of its requests.
//! `ops!` lists those of clients, and `reads` has the functions that answer.
//!
//! Requests combine the core with the pager. **They must not know the dispatch**, which is how a command or a query finds them.
//!
//! The protocol fixes the order of checks: syntax, login, fields, state. [`parse`] makes the first three:
//!
//! ```
//! use chat::{Request, requests};
//!
//! let parsed = requests::parse("@k1|5|Alice|hello", true);
//! let Ok(Request::Send { to, .. }) = parsed.request else { panic!("a good request") };
//! assert_eq!(to.as_str(), "alice");
//! ```
//!
//! The rules and the queries check the state. A state change that needs nothing but its idempotency key implements `Rule`.

use std::fmt;
use std::num::NonZeroU32;

use crate::core::rights::Deed;
use crate::grammar::control::Quoted;
pub use crate::grammar::numbers;
use crate::grammar::{ErrCode, Millis, Refusal, split_field};
use crate::pager::intake::monitors::{MONITOR, MonitorDetails};
use crate::pager::{ContactRequest, IncidentScope, LookBack, MonitorRequest, ShiftsRequest};
use crate::storage::{HistoryPage, HistoryPosition};
use crate::types::{Key, KeyPurpose, LinkToken, MessageId, MessageIds, Name, Password, Pattern, Text, TicketHash};
use activity::ActivityRequest;
use admin::links::LinkRequest;
use arguments::BadArguments;
use change::Change;
use find::SearchQuery;
use integrations::changes::IntegrationChange;
use paging::schedule::ScheduleRequest;
use paging::{contact as contact_ops, incidents as incident_ops, intake as intake_ops, schedule as schedule_ops};
use rooms::archive;
use tickets::devices::DeviceRequest;
use tickets::push::PushRequest;
use tickets::{devices, push};

pub(crate) mod accounts;
pub(crate) mod activity;
pub(crate) mod admin;
pub(crate) mod arguments;
pub(crate) mod change;
pub(crate) mod chats;
pub(crate) mod choices;
pub(crate) mod company;
mod connection;
pub(crate) mod credentials;
pub(crate) mod erasure;
pub(crate) mod find;
pub(crate) mod forget;
mod history;
pub(crate) mod import;
pub(crate) mod integrations;
pub(crate) mod later;
pub(crate) mod line;
pub(crate) mod message_changes;
pub(crate) mod messages;
pub(crate) mod names;
mod notices;
mod on_call_links;
pub(crate) mod operator;
pub(crate) mod paging;
pub(crate) mod pictures;
pub(crate) mod pins;
pub(crate) mod profiles;
pub(crate) mod pruning;
pub(crate) mod reads;
pub(crate) mod retention;
pub(crate) mod rooms;
mod settings;
pub(crate) mod stars;
mod successors;
pub(crate) mod threads;
pub(crate) mod tickets;
pub(crate) mod typing;
pub(crate) mod unread_marks;
pub(crate) mod versions;

/// The result of parsing one line from a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parsed {
    /// The idempotency key, which the last line of the reply echoes. `None` if the line has none, or a malformed one.
    pub key: Option<Key>,
    /// The op that the line names, as a set that is empty if the op is unknown.
    pub op: Ops,
    /// The request, or why it is refused.
    pub request: Result<Request, Refusal>,
}

/// A set of ops (request types). It prints their names for an operator, and never contains text from a client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Ops(u128);

const _: () = assert!(OPS.len() <= u128::BITS as usize);

impl Ops {
    /// Adds the ops in `others` to this set.
    pub fn add(&mut self, others: Self) {
        self.0 |= others.0;
    }

    /// Returns whether the reply to `request` begins with a page of lines. `self` is its [`Parsed::op`].
    pub fn expects_page(self, request: &Request) -> bool {
        let shape = OPS.get(self.0.trailing_zeros() as usize).map(|(_, op)| op.reply);
        matches!(shape, Some(ReplyShape::Pages(_))) && !matches!(request, Request::Change(_))
    }
}

impl fmt::Display for Ops {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = OPS.iter().enumerate().filter(|(at, _)| self.0 >> at & 1 == 1).map(|(_, (_, op))| op.name);
        f.write_str(&names.collect::<Vec<_>>().join(", "))
    }
}

/// A client's request, parsed and validated. In the comments of the variants, "op" is the number that a client can send
/// instead of the request's name.
#[expect(missing_docs, reason = "the protocol page describes the arguments")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// `list` (op 0): lists the account names that match the pattern, or all names if there is none.
    List { pattern: Option<Pattern>, after: Option<Name> },
    /// `create` (op 1): creates an account and logs in to it. The session checks whether a password is required; see
    /// [`Refusal::password_required`].
    Create { name: Name, password: Option<Password> },
    /// `login` (op 2): logs the connection in to an account.
    Login { name: Name, password: Option<Password> },
    /// `logout` (op 3): logs the connection out, but keeps it open.
    Logout,
    /// `delete` (op 4): deletes the account that is logged in. It becomes [`crate::Command::Delete`].
    Delete,
    /// `send` (op 5) to an account or a room, which becomes [`crate::Command::Send`].
    Send { to: Name, text: Text },
    /// `deliver` (op 6): fetches the account's undelivered messages, oldest first. Without a limit, it asks for all.
    Deliver { limit: Option<NonZeroU32> },
    /// `history` (op 7) of a direct chat or a room. Without a name, it covers all direct messages.
    History { with: Option<Name>, page: HistoryPage<HistoryPosition>, limit: u32 },
    /// `erase` (op 8): removes messages from the account's own history, or from a room for everybody. It becomes [`crate::Command::Erase`].
    Erase { ids: MessageIds },
    /// `ack|0` (op 9), which only switches the connection to manual acknowledgement: messages then count as delivered only when the client
    /// sends an `ack` for them. It is answered with `ok|ack|0`.
    Manual,
    /// `ack` (op 9) with an id other than 0: marks the messages up to `id` that the connection was sent as delivered. It switches the
    /// connection to manual acknowledgement, and becomes [`crate::Command::Ack`].
    Ack { id: MessageId },
    /// `who` (op 10): lists the accounts that are online. The session answers it, because the replicated state does not know who is online.
    Who { pattern: Option<Pattern> },
    /// `status` (op 11): lists the replicas of the cluster, with their roles and health.
    Status,
    /// `ping` (op 12): asks the server to echo the text.
    Ping { text: Option<Text> },
    /// `passwd` (op 13): sets a new password for the account that is logged in.
    Passwd { new: Password },
    /// A change to a room, a message, an incident or the account's settings, or an admin's action (ops 14, 15, 20, 21, 23 to 25, 28 to 30,
    /// 32, 34 to 38, 40, 43 to 45, 48, 59, 60, 62, 66 to 68, 71 to 73, 76, 77), which becomes [`crate::Command::Change`].
    Change(Change),
    /// `reply` (op 26) or `broadcast` (op 65): sends a reply to the message `id`, in the same chat. It becomes [`crate::Command::Send`].
    Reply { id: MessageId, text: Text, is_broadcast: bool },
    /// `find` (op 27): a full-text search of messages.
    Find(SearchQuery),
    /// `notify` (op 28) without arguments: lists the account's notification levels and unread mentions.
    Levels,
    /// `notify` with only a room: asks for the account's notification level in that room, and for the room's default.
    RoomLevels(Name),
    /// `block` (op 29) without a name: lists the blocked accounts.
    Blocked,
    /// `rooms` (op 16): lists the rooms whose names match the pattern.
    Rooms { pattern: Option<Pattern>, after: Option<Name> },
    /// `members` (op 17): lists the members of a room.
    Members { room: Name, after: Option<Name> },
    /// `chats` (op 18): lists the account's rooms and direct conversations.
    Chats { after: Option<Name>, limit: u32, counts_top_level: bool },
    /// `read` (op 19): marks a direct chat or a room as read up to a position. It becomes [`crate::Command::Mark`].
    Read { chat: Name, up_to: HistoryPosition },
    /// `ticket` (op 22), which becomes [`crate::Command::Ticket`]. It creates a ticket, or revokes the connection's own ticket if `ends` is
    /// set.
    Ticket { ends: bool },
    /// `ticket|end|name|sha256` (op 22), which becomes [`crate::Command::Ticket`]. It revokes the ticket with this hash, and needs no
    /// login.
    Revoke { name: Name, ticket: TicketHash },
    /// `push` (op 31): manages Web Push notifications. It may become [`crate::Command::Change`].
    Push(PushRequest),
    /// `oncall` (op 33): asks who is on call in a room at the time `at`, or now if that is `None`.
    OnCall { room: Name, at: Option<Millis> },
    /// `shifts` (op 58): lists the coming shifts of a room.
    Shifts(Box<ShiftsRequest>),
    /// `absence` (op 66) or `schedule` (op 68), in a form that is not a [`Change`] yet, or `oncall` without a room.
    Schedule(Box<ScheduleRequest>),
    /// `incidents` (op 39): lists unresolved incidents.
    Incidents { scope: IncidentScope, with_details: bool },
    /// `incidents` (op 39) with `resolved` or `timeline`.
    LookBack(LookBack),
    /// `incidents` (op 39) with `cards`: shows the alerts of these incidents, resolved or not.
    Cards(MessageIds),
    /// `heartbeat` (op 40) with only a room: lists the scheduled jobs that the room monitors.
    JobHeartbeats(Name),
    /// `people` (op 41): lists the accounts whose name or display name contains `text`.
    People { after: Option<Name>, text: String },
    /// `whois` (op 42): looks up accounts by name.
    Whois(Vec<Name>),
    /// `profile` (op 43) without arguments: shows the account's own settings.
    Profile,
    /// `pins` (op 46): prints the pinned messages of a room.
    Pins(Name),
    /// `mentions` (op 47): lists the `@` names in a message that match no one.
    Mentions(MessageId),
    /// `mentions` with a room and a text: counts the people whom it would reach through the rooms that it mentions.
    MentionReach { room: Name, text: Text },
    /// `admin|invite`, `admin|reset` or `admin|welcome` (op 48), which becomes [`Change::NewLink`] once a token has been drawn.
    CreateLink(LinkRequest),
    /// `admin|links` (op 48): lists the valid links.
    Links,
    /// `admin|setup` (op 48): says where this replica's config is, and how a change of it takes effect.
    HostSetup,
    /// `link` (op 49): describes the link with this token.
    Link(LinkToken),
    /// `link|token|accept` (op 49), which needs a login. It becomes [`Change::Acceptance`] once the token has been checked.
    Accept(LinkToken),
    /// `admin|newcomers` (op 48): lists the people who have never logged in.
    Newcomers { after: Option<Name> },
    /// `redeem` (op 50): uses a link, and logs in. It becomes [`crate::Command::Redeem`].
    Redeem { token: LinkToken, name: Name, password: Password },
    /// `thread` (op 51): prints a page of the thread that contains the message `id`.
    Thread { id: MessageId, page: HistoryPage<MessageId>, limit: u32 },
    /// `threads` (op 52): counts the replies in the threads of these messages.
    Threads { ids: Vec<MessageId>, with_details: bool },
    /// `toplevel` (op 64): prints a page of a room without the replies that stay in their threads.
    TopLevel { room: Name, page: HistoryPage<MessageId>, limit: u32 },
    /// `activity` (op 61): lists the mentions and replies that concern the account.
    Activity(ActivityRequest),
    /// `skim` (op 63): moves a room's read mark, but leaves its items new. It becomes a `read`, or else [`Change::Seen`].
    Skim { room: Name, up_to: MessageId },
    /// `integration` (op 53) with only a room, or with `readings`: lists its keys.
    Integrations { room: Name, with_readings: bool },
    /// `integration|#room|create` (op 53), which becomes [`Change::Integration`] once a key has been drawn.
    CreateIntegration { room: Name, purpose: KeyPurpose, name: Name },
    /// `contact` (op 54): lists, changes or tests the ways in which the account is paged.
    Contact(ContactRequest),
    /// `device` (op 69): lists, labels or removes the account's tickets and phones.
    Device(DeviceRequest),
    /// `groups` (op 55): lists the account's group chats.
    Groups,
    /// `traits` (op 56): says what is special about these accounts.
    Traits(Vec<Name>),
    /// `codes` (op 70): lists the texts of reasons with their codes.
    Codes,
    /// `unread` (op 71) without arguments.
    UnreadMarks,
    /// `archive` (op 72) without a room.
    ArchivedRooms { after: Option<Name> },
    /// `typing|on` or `typing|off` (op 74).
    WatchTyping(bool),
    /// `typing|active` or `typing|done` (op 74). It becomes a [`crate::TypingNotice`].
    Typing { chat: Name, root: Option<MessageId>, is_active: bool },
    /// `company` (op 75): a step of the company login.
    Company(Box<company::CompanyRequest>),
    /// `star` (op 76) without arguments.
    Stars,
    /// `later` (op 77) without arguments.
    Saved,
    /// `versions` (op 78): says whether the messages of these chats have changed.
    Versions(Vec<Name>),
    /// `help`, which is answered with one line for each op: [`help_lines`].
    Help,
    /// `quit`, which closes the connection after the replies to earlier requests.
    Quit,
}

/// What a client must know about a request to repeat it safely.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpKind {
    /// It changes nothing.
    Read,
    /// It changes the state, and an idempotency key makes it take effect only once.
    Keyed,
    /// It changes the state, but may be repeated and pipelined like a read. A key has no effect.
    Repeatable,
    /// It changes the state or the connection, and its order among other requests matters. A key has no effect.
    Unkeyed,
}

/// The data lines that a reply can have, each named by its first field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplyShape {
    /// It has none.
    FinalLine,
    /// It has these, and the request starts without reserving room in the connection's output.
    Lines(&'static [&'static str]),
    /// It has these, and the request waits until a page of them fits. The forms that are a [`Change`] print none, and do not wait.
    Pages(&'static [&'static str]),
}

impl Request {
    /// Returns whether the request becomes a command that carries its idempotency key.
    fn carries_key(&self) -> bool {
        matches!(
            self,
            Self::Send { .. }
                | Self::Reply { .. }
                | Self::Erase { .. }
                | Self::Ack { .. }
                | Self::Change(_)
                | Self::CreateIntegration { .. }
        )
    }
}

/// The definition of an op, which is a type of request.
pub(crate) struct Op {
    /// The op's name, in lower case.
    pub name: &'static str,
    /// What its forms do. All but [`Deed::Connect`] need a login; `ack|0`, `ticket|end|name|sha256` and `link|token|accept` are exceptions.
    pub deeds: &'static [Deed],
    /// Classifies a request by its arguments. It does not validate them, because a later release may accept more.
    pub kind: fn(&str) -> OpKind,
    /// The op's line of help, after `help|<number>|<name>|`: its forms, a colon, and what it does.
    pub help: &'static str,
    /// A valid line for each of its main forms. The fuzzer starts from them, and the mix of all requests sends them with random values in
    /// place of `bob`, `#ops`, `hello` and the ids 7 and 8.
    pub examples: &'static [&'static str],
    /// What precedes the final line of its reply. The simulator checks every reply against it.
    pub reply: ReplyShape,
    /// Parses the text after the op and its `|`. It checks the whole syntax before it validates the first field.
    pub read: fn(&str) -> Result<Request, BadArguments>,
}

impl Op {
    /// Returns the ways to write the request, which its help gives before each colon.
    fn forms(&self) -> String {
        let forms = self.help.split("; ").filter_map(|clause| Some(clause.split_once(": ")?.0));
        forms.filter(|form| form.starts_with(self.name)).collect::<Vec<_>>().join(" or ")
    }
}

/// Declares the table of ops, each with the module that defines it. [`numbers`] has a constant of the same name.
macro_rules! ops {
    ($($op:ident: $subject:ident,)*) => {
        static OPS: &[(&str, Op)] = &[$((numbers::$op, $subject::$op),)*];
    };
}

// In the order in which `help` lists them.
ops! {
    LIST: names,
    CREATE: accounts,
    LOGIN: accounts,
    LOGOUT: accounts,
    DELETE: accounts,
    SEND: messages,
    DELIVER: messages,
    HISTORY: history,
    ERASE: messages,
    ACK: messages,
    WHO: names,
    STATUS: connection,
    PING: connection,
    PASSWD: accounts,
    JOIN: rooms,
    LEAVE: rooms,
    ROOMS: rooms,
    MEMBERS: rooms,
    CHATS: chats,
    READ: chats,
    SET: settings,
    END: rooms,
    TICKET: tickets,
    EDIT: message_changes,
    REACT: message_changes,
    UNREACT: message_changes,
    REPLY: messages,
    FIND: find,
    NOTIFY: choices,
    BLOCK: choices,
    UNBLOCK: choices,
    PUSH: push,
    UNSEND: message_changes,
    ONCALL: schedule_ops,
    OVERRIDE: schedule_ops,
    TRIGGER: intake_ops,
    ACKNOWLEDGE: incident_ops,
    ESCALATE: incident_ops,
    RESOLVE: incident_ops,
    INCIDENTS: incident_ops,
    HEARTBEAT: intake_ops,
    PEOPLE: profiles,
    WHOIS: profiles,
    PROFILE: profiles,
    PIN: pins,
    UNPIN: pins,
    PINS: pins,
    MENTIONS: messages,
    ADMIN: admin,
    LINK: admin,
    REDEEM: admin,
    THREAD: threads,
    THREADS: threads,
    INTEGRATION: integrations,
    CONTACT: contact_ops,
    GROUPS: rooms,
    TRAITS: profiles,
    MAINTENANCE: schedule_ops,
    SHIFTS: schedule_ops,
    FOLLOW: threads,
    UNFOLLOW: threads,
    ACTIVITY: activity,
    SEEN: activity,
    SKIM: activity,
    TOPLEVEL: threads,
    BROADCAST: threads,
    ABSENCE: schedule_ops,
    SWAP: schedule_ops,
    SCHEDULE: schedule_ops,
    DEVICE: devices,
    CODES: connection,
    UNREAD: unread_marks,
    ARCHIVE: archive,
    UNARCHIVE: archive,
    TYPING: typing,
    COMPANY: company,
    STAR: stars,
    LATER: later,
    VERSIONS: versions,
    HELP: connection,
    QUIT: connection,
}

/// Returns the names of the ops that can do a deed.
#[cfg(test)]
pub(crate) fn ops_for(deed: Deed) -> impl Iterator<Item = &'static str> {
    OPS.iter().filter(move |(_, op)| op.deeds.contains(&deed)).map(|(_, op)| op.name)
}

fn matches_word((number, op): &(&str, Op), word: &[u8]) -> bool {
    number.as_bytes() == word || op.name.as_bytes().eq_ignore_ascii_case(word)
}

fn op(word: &str) -> Option<&'static Op> {
    OPS.iter().find(|row| matches_word(row, word.as_bytes())).map(|(_, op)| op)
}

/// Returns the name of the op that a client typed by name or by number, or `None` if there is no such op.
pub fn name_of(word: &str) -> Option<&'static str> {
    op(word).map(|op| op.name)
}

/// Returns the number of the op `word`, which is one of [`numbers`], and its kind with these arguments. Returns `None` for an unknown op.
pub fn classify(word: &str, args: &str) -> Option<(&'static str, OpKind)> {
    let (number, op) = OPS.iter().find(|row| matches_word(row, word.as_bytes()))?;
    Some((number, (op.kind)(args)))
}

/// A placeholder for a WebSocket message that is not one line of text. As an op, or as the argument of `create` or `login`, it is refused
/// with an explanation.
pub const NOT_A_LINE: &str = "one message is one line";

/// Parses one line without its terminator. This never fails: a line that is not a request yields a refusal to answer it with.
pub fn parse(line: &str, is_logged_in: bool) -> Parsed {
    match split_key(line) {
        Ok((key, line)) => {
            let (word, args) = split_field(line).unwrap_or((line, ""));
            let at = OPS.iter().position(|row| matches_word(row, word.as_bytes()));
            let request = parse_request(word, at.map(|at| &OPS[at].1), args, is_logged_in);
            Parsed { key, op: Ops(at.map_or(0, |at| 1 << at)), request }
        }
        Err(refusal) => Parsed { key: None, op: Ops::default(), request: Err(refusal) },
    }
}

/// Parses a line with the prefix of a [`MonitorRequest`], which only the web port may send. Returns `None` for any other line. The
/// text of a hook mentions nobody.
pub fn parse_from_monitor(line: &str, is_logged_in: bool) -> Option<Parsed> {
    let (key, line) = split_key(line).ok()?;
    let (_, args) = split_field(line).filter(|(op, _)| *op == MONITOR)?;
    let (details, line) = MonitorDetails::split(args)?;
    let Parsed { op, request, .. } = parse(line, is_logged_in);
    if let Some(change) = line.strip_prefix("integration|").and_then(IntegrationChange::parse_reading)
        && is_logged_in
    {
        return Some(Parsed { key, op, request: Ok(Request::Change(Change::Integration(change))) });
    }
    let wrap = |request| match request {
        Request::Change(Change::Paging(request)) => {
            let request = if details.is_hook { request.without_mentions() } else { request };
            Request::Change(Change::Monitor(Box::new(MonitorRequest { details, request })))
        }
        other => other,
    };
    Some(Parsed { key, op, request: request.map(wrap) })
}

/// Returns the idempotency key of a line, if it has a valid one.
pub fn key(line: &str) -> Option<Key> {
    split_key(line).ok()?.0
}

fn split_key(line: &str) -> Result<(Option<Key>, &str), Refusal> {
    let Some(keyed) = line.strip_prefix('@') else { return Ok((None, line)) };
    let (key, line) =
        split_field(keyed).ok_or_else(|| Refusal::bad_request("a key must be followed by a request: @key|op"))?;
    Ok((Some(Key::new(key)?), line))
}

fn parse_request(word: &str, op: Option<&Op>, args: &str, is_logged_in: bool) -> Result<Request, Refusal> {
    if word == NOT_A_LINE || args == NOT_A_LINE && op_is_login_attempt(word.as_bytes()) {
        return Err(Refusal::bad_request(
            "a message must be text without a line feed; send each line as a message of its own",
        ));
    }
    let op = op.ok_or_else(|| no_such_op(word))?;
    let request = (op.read)(args).map_err(|bad| bad.into_refusal(op));
    if let Ok(request) = &request {
        debug_assert_eq!((op.kind)(args) == OpKind::Keyed, request.carries_key(), "`{}` has the wrong kind", op.name);
    }
    match request {
        Err(refusal) if refusal.code == ErrCode::BadRequest => Err(refusal),
        Ok(request @ (Request::Manual | Request::Revoke { .. })) => Ok(request),
        Ok(Request::Accept(_)) if !is_logged_in => Err(Refusal::of(ErrCode::NotLoggedIn)),
        _ if !op.deeds.contains(&Deed::Connect) && !is_logged_in => Err(Refusal::of(ErrCode::NotLoggedIn)),
        request => request,
    }
}

/// Builds the refusal of an unknown op, with a hint for input like `send bob hi`. In that case the words are not quoted, because one may be
/// a password.
fn no_such_op(word: &str) -> Refusal {
    let first = word.split([' ', '\t']).next().unwrap_or_default();
    match op(first).filter(|_| first.len() < word.len()) {
        Some(op) => {
            let forms = op.forms();
            Refusal::bad_request(format!("a '|' separates the fields, not a space: {forms}"))
        }
        None => Refusal::bad_request(format!("no such op: {}; 'help' lists all requests", Quoted(word))),
    }
}

/// Whether a line begins like a `create`, a `login` or a `redeem`, with or without a key, whatever follows. If such a line is
/// refused for any reason, its connection is logged out.
pub fn is_login_attempt(line: &[u8]) -> bool {
    let op = match line.strip_prefix(b"@") {
        None => Some(line),
        Some(keyed) => memchr::memchr(b'|', keyed).map(|end| &keyed[end + 1..]),
    };
    op.is_some_and(op_is_login_attempt)
}

/// Returns whether a line, with its key already removed, begins like a `create`, a `login` or a `redeem`.
pub(crate) fn op_is_login_attempt(line: &[u8]) -> bool {
    let word = line.split(|byte| *byte == b'|').next().unwrap_or_default();
    OPS.iter().any(|row| matches!(row.1.name, "create" | "login" | "redeem") && matches_word(row, word))
}

/// Returns the names of all ops.
pub fn op_names() -> impl Iterator<Item = &'static str> {
    OPS.iter().map(|(_, op)| op.name)
}

/// Returns the first fields of the data lines in a reply to the op `word`, or `None` if there is no such op.
pub fn data_lines(word: &str) -> Option<&'static [&'static str]> {
    op(word).map(|op| match op.reply {
        ReplyShape::FinalLine => &[],
        ReplyShape::Lines(lines) | ReplyShape::Pages(lines) => lines,
    })
}

/// Returns valid requests, at least one of each op.
pub fn examples() -> impl Iterator<Item = &'static str> {
    OPS.iter().flat_map(|(_, op)| op.examples).copied()
}

/// Returns the `help` line of each request type, without the `help|` prefix.
pub fn help_lines() -> impl Iterator<Item = String> {
    OPS.iter().map(|(number, op)| format!("{number}|{}|{}", op.name, op.help))
}

#[cfg(test)]
mod tests;

//! Requests: what a client can ask for. Each file has one subject, with all that the chat knows of its requests: arguments, help,
//! rules and answers. `ops!` lists them with their numbers, which stand nowhere else.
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
//! The rules and the queries check the state. A change of the state that needs nothing but its key is a [`change::Rule`].

use std::fmt;
use std::num::NonZeroU32;

use crate::grammar::control::Quoted;
use crate::{
    ErrCode, HistoryPage, Key, MessageId, MessageIds, Name, Password, Pattern, Point, Refusal, Text, TicketHash,
    split_field,
};
use arguments::WRONG;
use change::Change;
use find::Wanted;
use tickets::push::{self, PushRequest};

pub(crate) mod about;
pub(crate) mod accounts;
mod arguments;
pub(crate) mod change;
pub(crate) mod chats;
pub(crate) mod choices;
mod connection;
pub(crate) mod find;
pub(crate) mod history;
pub(crate) mod messages;
pub(crate) mod names;
pub(crate) mod rooms;
pub(crate) mod tickets;
pub(crate) mod tidying;

/// One line from a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parsed {
    /// The key that the final line returns. `None` if the line has none, or a malformed one.
    pub key: Option<Key>,
    /// Its op, if it names one.
    pub op: Ops,
    /// The request, or why it is refused.
    pub request: Result<Request, Refusal>,
}

/// Some ops. They are printed by their names, for an operator: nothing of it is a client's text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Ops(u64);

const _: () = assert!(OPS.len() <= u64::BITS as usize);

impl Ops {
    /// Adds others.
    pub fn add(&mut self, others: Self) {
        self.0 |= others.0;
    }
}

impl fmt::Display for Ops {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = OPS.iter().enumerate().filter(|(at, _)| self.0 >> at & 1 == 1).map(|(_, (_, op))| op.name);
        f.write_str(&names.collect::<Vec<_>>().join(", "))
    }
}

/// A request with valid fields.
#[expect(missing_docs, reason = "the protocol page describes the arguments")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Op 0: becomes [`crate::Query::List`]. Without a pattern, every name matches.
    List { pattern: Option<Pattern>, after: Option<Name> },
    /// Op 1. The session checks whether a password is required: [`Refusal::password_required`].
    Create { name: Name, password: Option<Password> },
    /// Op 2.
    Login { name: Name, password: Option<Password> },
    /// Op 3.
    Logout,
    /// Op 4: becomes [`crate::Command::Delete`].
    Delete,
    /// Op 5, to a person or a room: becomes [`crate::Command::Send`].
    Send { to: Name, text: Text },
    /// Op 6. Without a limit, all messages.
    Deliver { limit: Option<NonZeroU32> },
    /// Op 7, with a person or in a room: becomes [`crate::Query::History`]. Without a name, all direct messages.
    History { with: Option<Name>, page: HistoryPage<Point>, limit: u32 },
    /// Op 8: becomes [`crate::Command::Erase`].
    Erase { ids: MessageIds },
    /// Op 9 with id 0: only switches the connection to manual mode. Answered `ok|ack|0`.
    Manual,
    /// Op 9 with another id: switches the connection to manual mode, and becomes [`crate::Command::Ack`].
    Ack { id: MessageId },
    /// Op 10. The session knows who is online.
    Who { pattern: Option<Pattern> },
    /// Op 11.
    Status,
    /// Op 12.
    Ping { text: Option<Text> },
    /// Op 13.
    Passwd { new: Password },
    /// Ops 14, 15, 20, 21, 23 to 25, 28 to 30, 32: becomes [`crate::Command::Change`].
    Change(Change),
    /// Op 26: becomes [`crate::Query::Partner`], and then [`crate::Command::Send`].
    Reply { id: MessageId, text: Text },
    /// Op 27: becomes [`crate::Query::Scope`], and then others.
    Find(Wanted),
    /// Op 28 without arguments: becomes [`crate::Query::Levels`].
    Levels,
    /// Op 29 without a name: becomes [`crate::Query::Blocked`].
    Blocked,
    /// Op 16: becomes [`crate::Query::Rooms`].
    Rooms { pattern: Option<Pattern>, after: Option<Name> },
    /// Op 17: becomes [`crate::Query::Members`].
    Members { room: Name, after: Option<Name> },
    /// Op 18: becomes [`crate::Query::Chats`].
    Chats { after: Option<Name>, limit: u32 },
    /// Op 19, of a person or a room: becomes [`crate::Query::Read`], and then [`crate::Command::Mark`].
    Read { chat: Name, up_to: Point },
    /// Op 22: becomes [`crate::Command::Ticket`]. Whether to revoke the connection's own ticket.
    Ticket { ends: bool },
    /// Op 22 with a hash: becomes [`crate::Query::Ticket`], and then [`crate::Command::Ticket`]. Needs no login.
    Revoke { name: Name, ticket: TicketHash },
    /// Op 31: becomes [`crate::Query::Subscription`], and then perhaps [`crate::Command::Change`].
    Push(PushRequest),
    /// One line of help for each op: [`help_lines`].
    Help,
    /// Closes the connection after earlier replies.
    Quit,
}

/// One op.
struct Op {
    /// In lower case.
    name: &'static str,
    /// Whether only an account may ask. `ack|0` and `ticket|end|name|sha256` are exceptions.
    needs_login: bool,
    /// Its line of help, after `help|<number>|<name>|`: the forms, a colon, and what it does.
    help: &'static str,
    /// Reads the text behind the op and its `|`. Checks the whole syntax before the first field.
    read: fn(&str) -> Result<Request, Refusal>,
}

/// The number of each op, and the file that has it. A word without a number stands for itself.
macro_rules! ops {
    ($($number:literal $op:ident: $subject:ident,)*) => {
        /// The numbers of all ops. The log contains them, so they never change. A number is also the shortest form of an op, and leaves
        /// the most room for a text.
        #[expect(missing_docs, reason = "each has the name of its op")]
        pub mod numbers {
            $(pub const $op: &str = $number;)*
        }

        static OPS: &[(&str, Op)] = &[$(($number, $subject::$op),)*];
    };
}

// In the order in which `help` lists them.
ops! {
    "0" LIST: names,
    "1" CREATE: accounts,
    "2" LOGIN: accounts,
    "3" LOGOUT: accounts,
    "4" DELETE: accounts,
    "5" SEND: messages,
    "6" DELIVER: messages,
    "7" HISTORY: history,
    "8" ERASE: messages,
    "9" ACK: messages,
    "10" WHO: names,
    "11" STATUS: connection,
    "12" PING: connection,
    "13" PASSWD: accounts,
    "14" JOIN: rooms,
    "15" LEAVE: rooms,
    "16" ROOMS: rooms,
    "17" MEMBERS: rooms,
    "18" CHATS: chats,
    "19" READ: chats,
    "20" SET: rooms,
    "21" END: rooms,
    "22" TICKET: tickets,
    "23" EDIT: about,
    "24" REACT: about,
    "25" UNREACT: about,
    "26" REPLY: about,
    "27" FIND: find,
    "28" NOTIFY: choices,
    "29" BLOCK: choices,
    "30" UNBLOCK: choices,
    "31" PUSH: push,
    "32" UNSEND: about,
    "help" HELP: connection,
    "quit" QUIT: connection,
}

fn is_called((number, op): &(&str, Op), word: &[u8]) -> bool {
    number.as_bytes() == word || op.name.as_bytes().eq_ignore_ascii_case(word)
}

fn op(word: &str) -> Option<&'static Op> {
    OPS.iter().find(|row| is_called(row, word.as_bytes())).map(|(_, op)| op)
}

/// The name of the op that a client has typed, by name or by number.
pub fn name_of(word: &str) -> Option<&'static str> {
    op(word).map(|op| op.name)
}

/// Replaces a message that is not a line, at ports where clients send messages. As an op, or as the argument of `login`, it is refused
/// with the reason.
pub const NO_LINE: &str = "one message is one line";

/// Reads one line, without its end. Never fails: a line that is not a request is answered, too.
pub fn parse(line: &str, is_logged_in: bool) -> Parsed {
    match split_key(line) {
        Ok((key, line)) => {
            let (word, args) = split_field(line).unwrap_or((line, ""));
            let at = OPS.iter().position(|row| is_called(row, word.as_bytes()));
            let request = parse_request(word, at.map(|at| &OPS[at].1), args, is_logged_in);
            Parsed { key, op: Ops(at.map_or(0, |at| 1 << at)), request }
        }
        Err(refusal) => Parsed { key: None, op: Ops::default(), request: Err(refusal) },
    }
}

/// The key of a line, if it has a valid one.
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
    if word == NO_LINE || args == NO_LINE && op_enters(word.as_bytes()) {
        return Err(Refusal::bad_request(
            "a message must be text without a line feed; send each line as a message of its own",
        ));
    }
    let op = op.ok_or_else(|| no_such_op(word))?;
    match (op.read)(args) {
        Err(refusal) if refusal == WRONG => Err(Refusal::bad_request(format!("wrong arguments; {}", op.help))),
        Err(refusal) if refusal.code == ErrCode::BadRequest => Err(refusal),
        Ok(request @ (Request::Manual | Request::Revoke { .. })) => Ok(request),
        _ if op.needs_login && !is_logged_in => Err(Refusal::of(ErrCode::NotLoggedIn)),
        request => request,
    }
}

/// Answers `send bob hi`, the form that a shell would use. The words are not repeated, because one may be a password.
fn no_such_op(word: &str) -> Refusal {
    let first = word.split([' ', '\t']).next().unwrap_or_default();
    match op(first).filter(|_| first.len() < word.len()) {
        Some(op) => {
            let forms = op.help.split(": ").next().unwrap_or_default();
            Refusal::bad_request(format!("a '|' separates the fields, not a blank: {forms}"))
        }
        None => Refusal::bad_request(format!("no such op: {}; 'help' lists all requests", Quoted(word))),
    }
}

/// Whether a line begins like a `create` or a `login`, with or without a key, whatever follows. If such a line is
/// refused for any reason, its connection is logged out.
pub fn enters(line: &[u8]) -> bool {
    let op = match line.strip_prefix(b"@") {
        None => Some(line),
        Some(keyed) => memchr::memchr(b'|', keyed).map(|end| &keyed[end + 1..]),
    };
    op.is_some_and(op_enters)
}

/// The same for a line without its key.
pub(crate) fn op_enters(line: &[u8]) -> bool {
    let word = line.split(|byte| *byte == b'|').next().unwrap_or_default();
    OPS.iter().any(|row| matches!(row.1.name, "create" | "login") && is_called(row, word))
}

/// The `help` lines without `help|`: one for each op and word.
pub fn help_lines() -> impl Iterator<Item = String> {
    OPS.iter().map(|(number, op)| format!("{number}|{}|{}", op.name, op.help))
}

#[cfg(test)]
mod tests;

//! Integration keys, with which a program uses one room for one purpose.

use std::fmt;

use super::{AccountId, MessageId, Name, TicketHash};
use crate::grammar::code::tokens;
use crate::grammar::{ErrCode, Millis, Refusal, hex, split_field};

/// How old the recorded use of a key must be before another one is logged.
const USE_INTERVAL_MILLIS: u64 = 60 * 60 * 1_000;

/// The secret of an [`Integration`]: 128 random bits, written like a routing key of PagerDuty. `Debug` does not print it.
#[derive(Clone, PartialEq, Eq)]
pub struct IntegrationKey(Box<str>);

impl IntegrationKey {
    /// Creates a key from random bits.
    pub fn from_bits(bits: u128) -> Self {
        Self(format!("{bits:032x}").into())
    }

    /// Parses 32 hexadecimal digits in either case. Surrounding white space, such as a file's last line feed, is ignored.
    pub fn parse(given: &str) -> Option<Self> {
        let key = given.trim().to_ascii_lowercase();
        hex::parse(&key).map(|_: [u8; 16]| Self(key.into()))
    }

    /// Returns the secret as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the refusal of a key that belongs to no integration.
    pub fn unknown() -> Refusal {
        Refusal::new(
            ErrCode::WrongPassword,
            "this key is incomplete, unknown or revoked; ask the room's owner for a new one",
        )
    }
}

impl fmt::Debug for IntegrationKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("IntegrationKey(…)")
    }
}

/// Identifies a key without revealing it. It is the index of the log entry that created the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IntegrationId(pub u64);

impl fmt::Display for IntegrationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

tokens! {
    /// What a key allows in its room.
    KeyPurpose {
        /// Triggering and resolving incidents, and reporting job heartbeats.
        Page = "page",
        /// Sending messages.
        Post = "post",
        /// Reading the on-call calendar.
        Calendar = "calendar",
    }
}

/// A valid key, as the state stores it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Integration {
    /// The key's id.
    pub id: IntegrationId,
    /// The SHA-256 of the key.
    pub hash: TicketHash,
    /// The only room in which it works.
    pub room: AccountId,
    /// What it allows there.
    pub purpose: KeyPurpose,
    /// The program account as which it acts.
    pub program: AccountId,
    /// The account that created it, which may have been deleted.
    pub creator: AccountId,
    /// When it was created.
    pub created: Millis,
    /// The last recorded use, which is up to an hour older than the last one.
    pub used: Option<Millis>,
}

impl Integration {
    /// Returns whether a use at the time `now` is worth a log entry.
    pub fn should_record_use(&self, now: Millis) -> bool {
        self.used.is_none_or(|used| used.0.abs_diff(now.0) >= USE_INTERVAL_MILLIS)
    }
}

tokens! {
    /// How the web port has understood a request.
    Reading {
        /// An alert is firing, or a job has failed.
        Alert = "alert",
        /// An alert is over.
        Recovery = "recovery",
        /// A job has run.
        Report = "report",
        /// The request has a text for the room.
        Message = "message",
        /// The sender waits until a person opens the link that was posted.
        Confirmation = "confirmation",
        /// The request is of a kind that has no effect.
        Ignored = "ignored",
        /// The body is not in the sender's format.
        Unreadable = "unreadable",
    }
}

impl Reading {
    /// Returns whether such a request can resolve an incident.
    pub fn is_recovery(self) -> bool {
        matches!(self, Self::Recovery | Self::Report)
    }
}

/// What the requests with a key have shown about the setup of its sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyReadings {
    /// How the first request was understood.
    pub first: Reading,
    /// The message or the incident that it has stored, if any.
    pub message: Option<MessageId>,
    /// When the first recovery arrived.
    pub recovered: Option<Millis>,
}

/// The request with which the web port presents a key to a session, in place of `login`. No other port accepts it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyLogin {
    /// The purpose of the HTTP route.
    pub purpose: KeyPurpose,
    /// The chat that the URL names, if it names one.
    pub chat: Option<Name>,
    /// The key.
    pub key: IntegrationKey,
}

impl KeyLogin {
    /// Returns the request line, which contains the secret.
    pub fn line(&self) -> String {
        format!("key|{}|{}|{}", self.purpose, self.chat.as_ref().map_or("", Name::as_str), self.key.as_str())
    }

    /// Parses what [`KeyLogin::line`] returns.
    pub fn parse(line: &str) -> Option<Self> {
        let (purpose, args) = split_field(line.strip_prefix("key|")?)?;
        let (chat, key) = split_field(args)?;
        let chat = if chat.is_empty() { None } else { Some(Name::either_from_log(chat).ok()?) };
        Some(Self { purpose: KeyPurpose::from_token(purpose)?, chat, key: IntegrationKey::parse(key)? })
    }
}

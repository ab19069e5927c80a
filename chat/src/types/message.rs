//! A message, and the ids of accounts and messages, which must never be mixed up.

use std::fmt;

use super::{Name, Text};
use crate::grammar::{Millis, number};

/// Permanently identifies an account or a room. It is the index of the log entry that created it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct AccountId(pub u64);

/// Identifies a message: the index of the log entry that sent it. No message has the id 0, which stands for the
/// position before the first one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct MessageId(pub u64);

impl MessageId {
    /// An id that is greater than that of any message.
    pub const MAX: Self = Self(u64::MAX);

    /// Returns the next greater id, which need not belong to a message.
    #[inline]
    pub fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// Returns the next smaller id, which need not belong to a message.
    #[inline]
    pub(crate) fn previous(self) -> Self {
        Self(self.0.saturating_sub(1))
    }
}

/// A range of message ids, both ends included. Empty when `from > to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct IdRange {
    /// The first id in the range.
    pub from: MessageId,
    /// The last id in the range.
    pub to: MessageId,
}

impl IdRange {
    /// Creates the range of ids from `from` to `to`, both included.
    #[inline]
    pub const fn new(from: MessageId, to: MessageId) -> Self {
        Self { from, to }
    }

    /// Creates the range of all ids that are greater than `id`.
    pub fn after(id: MessageId) -> Self {
        Self::new(id.next(), MessageId::MAX)
    }

    /// Returns whether the range contains no id.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.from > self.to
    }

    /// Returns whether the range contains `id`.
    #[inline]
    pub fn contains(&self, id: MessageId) -> bool {
        self.from <= id && id <= self.to
    }
}

/// A non-empty set of message ids, in ascending order and without duplicates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageIds(Box<[MessageId]>);

impl MessageIds {
    /// Creates a set by sorting `ids` and removing duplicates. Returns `None` if `ids` is empty.
    pub fn new(mut ids: Vec<MessageId>) -> Option<Self> {
        ids.sort_unstable();
        ids.dedup();
        if ids.is_empty() { None } else { Some(Self(ids.into())) }
    }

    /// Returns the ids in ascending order.
    #[inline]
    pub fn as_slice(&self) -> &[MessageId] {
        &self.0
    }
}

/// A message from an account to another account or to a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The message's id, which is unique in the cluster, and gives the order of messages.
    pub id: MessageId,
    /// The sender's name, even after its account was deleted.
    pub from: Name,
    /// The recipient's name.
    pub to: Name,
    /// The leader's clock when it accepted the message.
    pub time: Millis,
    /// The text.
    pub text: Text,
}

impl fmt::Display for AccountId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for MessageIds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, id) in self.0.iter().enumerate() {
            write!(f, "{}{id}", if at == 0 { "" } else { "," })?;
        }
        Ok(())
    }
}

/// Parses a list of message ids. Accepts only the printed form: ascending, each id once.
pub(crate) fn parse_ids(words: &str) -> Option<MessageIds> {
    let ids: Vec<MessageId> = words.split(',').map(|id| number::parse(id).map(MessageId)).collect::<Option<_>>()?;
    if ids.is_sorted_by(|one, next| one < next) { MessageIds::new(ids) } else { None }
}

//! What the state keeps of an import, so that a later one adds nothing twice.

use super::AccountId;
use crate::grammar::Millis;

/// A hash of what identifies a person or a chat in all exports of a workspace, such as Slack's id for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ImportOrigin(pub u64);

/// What one record has imported. A trace has no content, and outlives what it describes: that keeps an erased message from being
/// imported again.
#[expect(missing_docs, reason = "the comment of each variant names its fields")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ImportTrace {
    /// The import began.
    Begun,
    /// The account or room `id` stands for `origin`.
    Identity { origin: ImportOrigin, id: AccountId },
    /// A message was stored.
    Message { time: Millis, from: AccountId, to: AccountId },
    /// The export listed `account` as a member of `room`.
    Member { room: AccountId, account: AccountId },
}

impl ImportTrace {
    /// Returns the form in which it is stored and sent: its kind, its subject, its object and a value.
    pub fn to_numbers(self) -> [u64; 4] {
        match self {
            Self::Begun => [0; 4],
            Self::Identity { origin, id } => [1, id.0, 0, origin.0],
            Self::Message { time, from, to } => [2, from.0, to.0, time.0],
            Self::Member { room, account } => [3, account.0, room.0, 0],
        }
    }

    /// Reverses [`Self::to_numbers`]. Returns `None` for an unknown kind.
    pub fn from_numbers([kind, subject, object, value]: [u64; 4]) -> Option<Self> {
        Some(match kind {
            0 => Self::Begun,
            1 => Self::Identity { origin: ImportOrigin(value), id: AccountId(subject) },
            2 => Self::Message { time: Millis(value), from: AccountId(subject), to: AccountId(object) },
            3 => Self::Member { room: AccountId(object), account: AccountId(subject) },
            _ => return None,
        })
    }
}

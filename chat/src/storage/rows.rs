//! Tables that need no code in the storages. Each is one type, a [`Row`], which is stored as text under an owner and a key.

use super::{Encoding, StorageBase};
use crate::types::{AccountId, MessageId};

/// The owner of the rows that concern the whole cluster. No account has this id.
pub(crate) const CLUSTER: AccountId = AccountId(0);

/// What a row belongs to, and is erased with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RowOwner {
    /// An account or a room, which can have many rows.
    Account(AccountId),
    /// The message of an incident, which must have few.
    Incident(MessageId),
}

impl From<AccountId> for RowOwner {
    fn from(id: AccountId) -> Self {
        Self::Account(id)
    }
}

impl From<MessageId> for RowOwner {
    fn from(id: MessageId) -> Self {
        Self::Incident(id)
    }
}

/// The type of a table's rows. Its name and its encodings are part of the format, and never change once that is released.
pub trait Row: Encoding {
    /// A name that no other table has.
    const TABLE: &'static str;
    /// The type of its owner's id.
    type Owner: Into<RowOwner>;
    /// What tells the rows of one owner apart, or `()` if there is only one.
    type Key: Encoding;
}

/// Stores any [`Row`]. Before [`crate::Feature::Rows`], nothing is found, and nothing may be written.
pub trait RowStorage: StorageBase {
    /// Returns a row of an owner that exists.
    fn row<R: Row>(&self, owner: R::Owner, key: &R::Key) -> Result<Option<R>, Self::Error>;

    /// Adds or replaces a row. `version` is the index of the current log entry.
    fn set_row<R: Row>(&mut self, owner: R::Owner, key: &R::Key, version: u64, row: &R) -> Result<(), Self::Error>;

    /// Removes a row, if it exists.
    fn remove_row<R: Row>(&mut self, owner: R::Owner, key: &R::Key) -> Result<(), Self::Error>;

    /// Removes the owner's rows of the lowest versions in this table, until at most `keep` are left. Equal versions go together.
    fn trim_rows<R: Row>(&mut self, owner: R::Owner, keep: usize) -> Result<(), Self::Error>;
}

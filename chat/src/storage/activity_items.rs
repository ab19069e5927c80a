//! The storage of what `activity` needs besides mentions and read marks.

use super::StorageBase;
use crate::types::{AccountId, IdRange, MessageId};

/// How a message relates to the threads that an account follows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ItemCause {
    /// It is an item only if it mentions the account.
    Mention,
    /// It is a reply in a thread that the account followed then, and its text names neither the account nor the whole room.
    Followed,
    /// It mentions the account only as the author of a thread that the account has unfollowed, so it is not an item.
    Unfollowed,
}

/// What is stored about one message for one account. It can outlast the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ItemRecord {
    /// The message.
    pub id: MessageId,
    /// The room or account to which it was sent.
    pub to: AccountId,
    /// Why it concerns the account.
    pub cause: ItemCause,
    /// Whether a `seen` request has named it.
    pub is_seen: bool,
}

/// Stores which replies concern an account, and what it has seen. Before [`crate::Feature::Followers`], nothing may be written.
pub trait ActivityItemStorage: StorageBase {
    /// Returns up to `limit` records of an existing account about the messages in `range`, the newest first.
    fn item_records(&self, account: AccountId, range: IdRange, limit: usize) -> Result<Vec<ItemRecord>, Self::Error>;

    /// Like [`ActivityItemStorage::item_records`], but returns only the messages and their recipients, which is much faster.
    fn item_recipients(
        &self,
        account: AccountId,
        range: IdRange,
        limit: usize,
    ) -> Result<Vec<(MessageId, AccountId)>, Self::Error> {
        Ok(self.item_records(account, range, limit)?.iter().map(|record| (record.id, record.to)).collect())
    }

    /// Returns the record of an existing account about one message.
    fn item_record(&self, account: AccountId, id: MessageId) -> Result<Option<ItemRecord>, Self::Error> {
        Ok(self.item_records(account, IdRange::new(id, id), 1)?.pop())
    }

    /// Stores a record. It is deleted with its account.
    fn set_item_record(&mut self, account: AccountId, record: &ItemRecord) -> Result<(), Self::Error>;

    /// Skips the newest `kept` records of an account, and removes up to `limit` of the next ones.
    fn trim_item_records(&mut self, account: AccountId, kept: usize, limit: usize) -> Result<(), Self::Error>;

    /// Returns the id up to which a member has seen all of its items in a room, if that is before its read mark.
    fn seen_mark(&self, room: AccountId, account: AccountId) -> Result<Option<MessageId>, Self::Error>;

    /// Returns the account's [`ActivityItemStorage::seen_mark`] in each of `rooms`.
    fn seen_marks(&self, rooms: &[AccountId], account: AccountId) -> Result<Vec<Option<MessageId>>, Self::Error> {
        rooms.iter().map(|room| self.seen_mark(*room, account)).collect()
    }

    /// Stores or removes a member's seen mark. It is deleted with its room.
    fn set_seen_mark(
        &mut self,
        room: AccountId,
        account: AccountId,
        mark: Option<MessageId>,
    ) -> Result<(), Self::Error>;
}

//! The storage of the undelivered messages of each account.

use super::StorageBase;
use crate::types::{AccountId, IdRange, Message, MessageId};

/// Stores which messages to each account are still undelivered.
pub trait InboxStorage: StorageBase {
    /// Returns the number of the account's undelivered messages. It takes constant time, because logins need it.
    fn undelivered_count(&self, account: AccountId) -> Result<u64, Self::Error>;

    /// Returns the total bytes of the texts of the account's undelivered messages. It takes constant time, because sends need it.
    fn undelivered_bytes(&self, account: AccountId) -> Result<u64, Self::Error>;

    /// The number of the account's undelivered messages in the range.
    fn undelivered_in(&self, account: AccountId, range: IdRange) -> Result<u64, Self::Error>;

    /// Returns up to `limit` undelivered messages of the account with an id greater than `after`, oldest first.
    fn undelivered(&self, account: AccountId, after: MessageId, limit: usize) -> Result<Vec<Message>, Self::Error>;

    /// Returns the ids of up to `limit` undelivered messages of the account that are greater than `after`, oldest first.
    fn undelivered_ids(
        &self,
        account: AccountId,
        after: MessageId,
        limit: usize,
    ) -> Result<Vec<MessageId>, Self::Error>;

    /// Marks the account's undelivered messages in the range as delivered. Returns their number.
    fn mark_delivered(&mut self, account: AccountId, range: IdRange) -> Result<u64, Self::Error>;
}

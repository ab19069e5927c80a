//! The storage of the facts about messages: replies, mentions, files, edits and reactions.

use std::sync::Arc;

use super::{HistoryPage, StorageBase};
use crate::types::{AccountId, Fact, Facts, FileHash, IdRange, MessageId};

/// Stores the metadata ("facts") of messages: replies, mentions, files, edits and reactions.
pub trait FactStorage: StorageBase {
    /// Returns the metadata of a stored message, such as edits and reactions. It is shared rather than copied, because thousands of
    /// accounts can react to one message. Requires log format 2.
    fn facts(&self, id: MessageId) -> Result<Arc<Facts>, Self::Error>;

    /// Returns the facts of the first of `ids`, in their order. It stops once it has `facts_max` facts.
    fn facts_of(&self, ids: &[MessageId], facts_max: usize) -> Result<Vec<Arc<Facts>>, Self::Error>;

    /// Stores one piece of metadata of a stored message, or removes it if `exists` is false. Metadata is deleted with its message. Requires
    /// format 2.
    fn set_fact(&mut self, id: MessageId, fact: &Fact, exists: bool) -> Result<(), Self::Error>;

    /// Returns up to `limit` messages in `range` that mention this account or room, newest first. Requires log format 2.
    fn mentions(&self, account: AccountId, range: IdRange, limit: usize) -> Result<Vec<MessageId>, Self::Error>;

    /// Like [`FactStorage::mentions`], but adds the recipient of each message. This is fast enough to pass many that are not wanted.
    /// A message that only deleted accounts and rooms had may come with any recipient that does not exist.
    fn mention_recipients(
        &self,
        account: AccountId,
        range: IdRange,
        limit: usize,
    ) -> Result<Vec<(MessageId, AccountId)>, Self::Error>;

    /// Returns the message to which `reply` replies, without reading its other facts.
    fn original(&self, reply: MessageId) -> Result<Option<MessageId>, Self::Error>;

    /// Returns [`FactStorage::original`] for each of `ids`.
    fn originals(&self, ids: &[MessageId]) -> Result<Vec<Option<MessageId>>, Self::Error>;

    /// Returns those of `ids` that are replies which were broadcast.
    fn broadcasts(&self, ids: &[MessageId]) -> Result<Vec<MessageId>, Self::Error>;

    /// Returns a page of up to `limit` direct replies to the message `to`, which may be gone, in ascending order.
    fn replies(&self, to: MessageId, page: HistoryPage<MessageId>, limit: usize)
    -> Result<Vec<MessageId>, Self::Error>;

    /// Returns the pinned messages of an existing room, in ascending order. There are none before log format 15.
    fn pins(&self, room: AccountId) -> Result<Vec<MessageId>, Self::Error>;

    /// Returns the hash and byte length of up to `limit` attached files with a hash greater than `after`, each once, ordered by hash.
    fn files(&self, after: Option<FileHash>, limit: usize) -> Result<Vec<(FileHash, u64)>, Self::Error>;

    /// Returns whether messages of deleted accounts and rooms are still being removed. Until then, [`FactStorage::files`] can list theirs.
    fn is_purging(&self) -> bool;
}

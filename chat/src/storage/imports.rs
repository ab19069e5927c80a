//! The storage of imports: their progress, the ids that they have assigned, and what sets imported direct messages apart from others.

use super::StorageBase;
use crate::grammar::Millis;
use crate::types::{AccountId, IdRange, ImportId, ImportProgress, ImportTrace, MessageId, Text};

/// Stores the progress of imports, and their messages. Before log format 14, the methods that read find nothing, and the others must not be
/// called.
pub trait ImportStorage: StorageBase {
    /// Returns the progress of an import, and the id of the message that it stored last. Both are the default if it has not begun.
    fn import_progress(&self, import: ImportId) -> Result<(ImportProgress, MessageId), Self::Error>;

    /// Stores the progress of an import, and the id of the message that it stored last.
    fn set_import_progress(
        &mut self,
        import: ImportId,
        progress: &ImportProgress,
        last_message: MessageId,
    ) -> Result<(), Self::Error>;

    /// Returns the imports that have begun, in ascending order.
    fn imports(&self) -> Result<Vec<ImportId>, Self::Error>;

    /// Returns the first `limit` ids above `after` of accounts and rooms, including deleted ones.
    fn named_ids(&self, after: AccountId, limit: usize) -> Result<Vec<AccountId>, Self::Error>;

    /// Returns an import's first `limit` traces after the log index `after`, each with its index.
    fn import_traces(
        &self,
        import: ImportId,
        after: MessageId,
        limit: usize,
    ) -> Result<Vec<(MessageId, ImportTrace)>, Self::Error>;

    /// Stores the trace of the log entry `at`. Requires log format 16.
    fn insert_import_trace(&mut self, import: ImportId, at: MessageId, trace: ImportTrace) -> Result<(), Self::Error>;

    /// Returns the id of the account, room or message that an import has stored under `key` with `set_imported_id`, or
    /// `None` if there is none.
    fn imported_id(&self, import: ImportId, key: &str) -> Result<Option<u64>, Self::Error>;

    /// Stores the id of an imported account, room or message under `key`, so that later steps of the import can find
    /// it.
    fn set_imported_id(&mut self, import: ImportId, key: &str, id: u64) -> Result<(), Self::Error>;

    /// Deletes up to `limit` of the key-to-id mappings that `set_imported_id` has stored, smallest keys first.
    fn remove_imported_ids(&mut self, import: ImportId, limit: usize) -> Result<(), Self::Error>;

    /// Stores a message like [`MessageStorage::insert_message`](crate::MessageStorage::insert_message), but its time is never a clock
    /// regression. A later ordinary message with an earlier time is one.
    fn insert_imported_message(
        &mut self,
        id: MessageId,
        from: AccountId,
        to: AccountId,
        time: Millis,
        text: &Text,
    ) -> Result<(), Self::Error>;

    /// Returns the ids of an account's last `limit` backdated messages, in ascending order. A backdated message is an
    /// imported one that is older than the message stored before it for this account.
    fn backdated_messages(&self, account: AccountId, limit: usize) -> Result<Vec<MessageId>, Self::Error>;

    /// Records that the message `id` is backdated in the account's mailbox.
    fn insert_backdated_message(&mut self, account: AccountId, id: MessageId) -> Result<(), Self::Error>;

    /// Returns the account's newest `limit` quiet ranges, newest first, each with its sender. A quiet range holds
    /// imported direct messages from one sender, which do not count as unread although the account has not read that
    /// far. A sender is identified by the first account that ever had its name.
    fn quiet_ranges(&self, account: AccountId, limit: usize) -> Result<Vec<(AccountId, IdRange)>, Self::Error>;

    /// Stores a quiet range of an account, and replaces the one that begins with the same id.
    fn set_quiet_range(&mut self, account: AccountId, partner: AccountId, range: IdRange) -> Result<(), Self::Error>;
}

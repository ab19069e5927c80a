//! The storage of imports: their progress, the ids that they have assigned, and what sets imported direct messages apart from others.

use super::base::StorageBase;
use crate::{AccountId, IdRange, ImportId, ImportProgress, MessageId, Millis, Text};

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

    /// Returns whether any import has begun. If none has, the times of messages go back only at clock regressions.
    fn has_imports(&self) -> Result<bool, Self::Error>;

    /// Returns the id of the account, room or message that an import has remembered under `key`.
    fn imported_id(&self, import: ImportId, key: &str) -> Result<Option<u64>, Self::Error>;

    /// Remembers the id of an account, a room or a message for the later records of an import.
    fn set_imported_id(&mut self, import: ImportId, key: &str, id: u64) -> Result<(), Self::Error>;

    /// Drops the `limit` remembered ids of an import that have the smallest keys.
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

    /// Returns the newest `limit` imported messages of an account that are older than the message before them in its mailbox, in ascending
    /// order of their ids.
    fn backdated_messages(&self, account: AccountId, limit: usize) -> Result<Vec<MessageId>, Self::Error>;

    /// Records that an imported message is older than the message before it in the account's mailbox.
    fn insert_backdated_message(&mut self, account: AccountId, id: MessageId) -> Result<(), Self::Error>;

    /// Returns the account's newest `limit` quiet ranges, newest first. In such a range, the direct messages from one partner are imported,
    /// and do not count as unread although they follow the read mark. A partner is identified by the first account that had its name.
    fn quiet_ranges(&self, account: AccountId, limit: usize) -> Result<Vec<(AccountId, IdRange)>, Self::Error>;

    /// Stores a quiet range of an account, and replaces the one that begins with the same id.
    fn set_quiet_range(&mut self, account: AccountId, partner: AccountId, range: IdRange) -> Result<(), Self::Error>;
}

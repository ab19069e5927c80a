//! The storage of the blocks and notification levels that accounts have chosen.

use super::StorageBase;
use crate::types::{AccountId, Choice};

/// Stores the blocks and notification levels that accounts have chosen.
pub trait ChoiceStorage: StorageBase {
    /// Returns an account's blocks and notification levels, each with the account or chat that it is about, in ascending order. Requires
    /// format 2.
    fn choices(&self, account: AccountId) -> Result<Vec<(AccountId, Choice)>, Self::Error>;

    /// Returns an account's block and notification level, if any, for the account or chat `about`. Requires log format 2.
    fn choices_about(&self, account: AccountId, about: AccountId) -> Result<Vec<Choice>, Self::Error>;

    /// Returns the accounts that have chosen a notification level for the room. Requires log format 2.
    fn accounts_with_level(&self, room: AccountId) -> Result<Vec<AccountId>, Self::Error>;

    /// Returns the other account of up to `limit` blocks by this one or of it, in any order.
    fn blocks_with(&self, account: AccountId, limit: usize) -> Result<Vec<AccountId>, Self::Error>;

    /// Stores a block or a notification level, or removes it if `exists` is false. There is at most one level for each chat. Both are
    /// deleted with their account, and with the room that they are about. Requires log format 2.
    fn set_choice(
        &mut self,
        account: AccountId,
        about: AccountId,
        choice: Choice,
        exists: bool,
    ) -> Result<(), Self::Error>;
}

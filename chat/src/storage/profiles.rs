//! The storage of the profiles of accounts.

use super::StorageBase;
use crate::types::{AccountId, Profile};

/// Stores the profiles of accounts. Before log format 15, every account has the default profile, and none can be stored.
pub trait ProfileStorage: StorageBase {
    /// Returns the account's profile, or the default if none is stored.
    fn profile(&self, account: AccountId) -> Result<Profile, Self::Error>;

    /// Stores the profile of an existing account. It is deleted with the account.
    fn set_profile(&mut self, account: AccountId, profile: &Profile) -> Result<(), Self::Error>;

    /// Returns the accounts that are admins, in ascending order.
    fn admins(&self) -> Result<Vec<AccountId>, Self::Error>;
}

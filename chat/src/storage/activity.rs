//! The storage of the activity records of accounts, such as the last login.

use super::StorageBase;
use crate::types::AccountId;

/// A kind of activity record that the state keeps for an account. Requires log format 5.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ActivityRecord {
    /// The time of the account's last login, in Unix milliseconds. A login within an hour of the recorded one may not
    /// update it.
    Login,
    /// The id of the newest message for which the operator's notification command was run while the account was away.
    Called,
    /// Present if the account has neither read nor written anything since the operator's notification command was run for it.
    Away,
    /// The index of the newest `forget` entry. Only [`OPERATOR`](crate::OPERATOR) has this record.
    ForgetIndex,
    /// The time of the newest `forget` entry, in Unix milliseconds. Only [`OPERATOR`](crate::OPERATOR) has this record.
    ForgetTime,
    /// Present if the account was created with a name, such as `here`, that already meant `@all`. Requires log format 16.
    NewerThanAlias,
    /// Present if an import has identified the account as a bot. Requires log format 16.
    Bot,
    /// The number of program accounts that the account has created. Requires log format 16.
    CreatedPrograms,
    /// When the account's next direct message from `@pager` is due, in Unix milliseconds. Requires log format 20.
    PagerMessageDue,
}

/// Stores the activity records of accounts, such as the last login.
pub trait ActivityStorage: StorageBase {
    /// Returns the account's activity record of the kind `what`, if it has one.
    fn activity_record(&self, account: AccountId, what: ActivityRecord) -> Result<Option<u64>, Self::Error>;

    /// Stores an activity record of the account, or removes it if `value` is `None`. Records are deleted with their account.
    fn set_activity_record(
        &mut self,
        account: AccountId,
        what: ActivityRecord,
        value: Option<u64>,
    ) -> Result<(), Self::Error>;

    /// Returns the accounts that have an activity record of the kind `what`, in ascending order.
    fn accounts_with_activity(&self, what: ActivityRecord) -> Result<Vec<AccountId>, Self::Error>;
}

//! The storage of accounts, and the names that accounts and rooms have had.

use super::{NameChanges, NamesSnapshot, StorageBase};
use crate::types::{AccountId, Name, PasswordHash};

/// An account as it is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The index of the log entry that created it. It distinguishes the account from earlier ones of the same name.
    pub id: AccountId,
    /// The account's normalized name.
    pub name: Name,
    /// Argon2id in PHC form; `None` for an account without a password.
    pub password: Option<PasswordHash>,
}

impl Account {
    /// Returns whether this is a program account, as which only integration keys can act.
    #[inline]
    pub fn is_program(&self) -> bool {
        self.password.as_ref().is_some_and(PasswordHash::is_program)
    }
}

/// Stores accounts, and the names that accounts and rooms have had.
pub trait AccountStorage: StorageBase {
    /// Returns the account with this name, if there is one.
    fn account(&self, name: &Name) -> Result<Option<Account>, Self::Error>;

    /// Returns the id of the account or room with this name. This should be fast, because each message needs two lookups.
    fn account_id(&self, name: &Name) -> Result<Option<AccountId>, Self::Error>;

    /// Returns the name of the account or room with this id, even if it was deleted. `None` if the id is unknown.
    fn name_of(&self, id: AccountId) -> Result<Option<Name>, Self::Error>;

    /// Returns the name that the events of incidents show for this id: that of the account, or `@all` for a room.
    fn paged_name(&self, id: AccountId) -> Result<Option<Name>, Self::Error> {
        Ok(self.name_of(id)?.map(|name| if name.is_room() { Name::everyone() } else { name }))
    }

    /// Visits the names of accounts in ascending byte order, only those greater than `after`, until `visit` returns
    /// `false`.
    fn names(&self, after: Option<&Name>, visit: &mut dyn FnMut(&Name) -> bool) -> Result<(), Self::Error>;

    /// Returns a snapshot with which another thread can read the current account names from this storage. The default
    /// implementation, for a storage without such readers, puts all names into the snapshot's `changes`.
    fn names_snapshot(&self) -> Result<NamesSnapshot, Self::Error> {
        let mut changes = NameChanges::default();
        self.names(None, &mut |name| {
            changes.push(name.clone(), true);
            true
        })?;
        Ok(NamesSnapshot { applied: 0, accounts: self.accounts_count()?, changes })
    }

    /// Returns the number of accounts, in constant time.
    fn accounts_count(&self) -> Result<u64, Self::Error>;

    /// Adds an account. The caller has checked that the name is free.
    fn insert_account(&mut self, account: &Account) -> Result<(), Self::Error>;

    /// Deletes an account with its stored messages, its list of undelivered ones, its idempotency keys and its tickets. Its name becomes
    /// free. Recipients keep the messages that it sent, under its name.
    fn remove_account(&mut self, account: &Account) -> Result<(), Self::Error>;

    /// Reserves the name of an account that has just been deleted, until another account is inserted with it. Requires log format 1.
    fn reserve_name(&mut self, account: &Account) -> Result<(), Self::Error>;

    /// Returns whether the name is reserved after the deletion of its last account.
    fn is_name_reserved(&self, name: &Name) -> Result<bool, Self::Error>;

    /// Returns whether this existing account reuses the name of a deleted one. This should be fast, because it is
    /// called twice for each message.
    fn has_predecessor(&self, account: AccountId) -> Result<bool, Self::Error>;

    /// Returns the first account that ever had the name, whose id serves to identify the name. `None` if no account ever had it.
    fn first_account_named(&self, name: &Name) -> Result<Option<AccountId>, Self::Error>;

    /// Returns what `decide` says about the name of an existing room. That never changes, so a storage may cache it.
    fn is_named_after_people(
        &self,
        _room: AccountId,
        decide: &dyn Fn() -> Result<bool, Self::Error>,
    ) -> Result<bool, Self::Error> {
        decide()
    }

    /// Returns the newest `limit` accounts that have had the name and whose id is greater than `after`, in ascending order.
    fn accounts_ever_named(&self, name: &Name, after: AccountId, limit: usize) -> Result<Vec<AccountId>, Self::Error>;

    /// Sets the password of an account, or removes it.
    fn set_password(&mut self, account: AccountId, password: Option<&PasswordHash>) -> Result<(), Self::Error>;

    /// Returns whether the account exists and is suspended. This should be fast, because each message needs it twice.
    fn is_suspended(&self, account: AccountId) -> Result<bool, Self::Error> {
        let Some(name) = self.name_of(account)? else { return Ok(false) };
        let found = self.account(&name)?.filter(|found| found.id == account);
        Ok(found.and_then(|found| found.password).is_some_and(|password| password.is_suspended()))
    }
}

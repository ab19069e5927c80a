//! Keeps in memory accounts, and the names that accounts and rooms have had.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use chat::{Account, AccountId, AccountStorage, Name, PasswordHash};

use super::mailboxes::MapMailbox;
use super::{MapResult, MapStorage};

/// The existing accounts, and the names that accounts and rooms have had.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Accounts {
    pub(super) by_name: BTreeMap<Name, Account>,
    /// The names of all accounts and rooms, existing or deleted.
    pub(super) names: BTreeMap<AccountId, Name>,
    /// The first account or room that had each name.
    pub(super) first_by_name: BTreeMap<Name, AccountId>,
    /// The names that stay taken although their account is deleted.
    reserved: BTreeSet<Name>,
}

impl MapStorage {
    /// Registers the name of a new account or room, and adds its empty mailbox.
    pub(super) fn create_mailbox(&mut self, id: AccountId, name: &Name) {
        self.mailboxes.insert(id, MapMailbox::of(name));
        self.accounts.names.insert(id, name.clone());
        self.accounts.first_by_name.entry(name.clone()).or_insert(id);
    }
}

impl AccountStorage for MapStorage {
    fn account(&self, name: &Name) -> MapResult<Option<Account>> {
        Ok(self.accounts.by_name.get(name).cloned())
    }

    fn account_id(&self, name: &Name) -> MapResult<Option<AccountId>> {
        let account = self.accounts.by_name.get(name).map(|account| account.id);
        Ok(account.or_else(|| self.rooms.get(name).map(|room| room.id)))
    }

    fn name_of(&self, id: AccountId) -> MapResult<Option<Name>> {
        Ok(self.accounts.names.get(&id).cloned())
    }

    fn names(&self, after: Option<&Name>, visit: &mut dyn FnMut(&Name) -> bool) -> MapResult<()> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        for name in self.accounts.by_name.range::<Name, _>((from, Bound::Unbounded)).map(|(name, _)| name) {
            if !visit(name) {
                break;
            }
        }
        Ok(())
    }

    fn accounts_count(&self) -> MapResult<u64> {
        Ok(self.accounts.by_name.len() as u64)
    }

    fn insert_account(&mut self, account: &Account) -> MapResult<()> {
        self.create_mailbox(account.id, &account.name);
        self.accounts.reserved.remove(&account.name);
        self.accounts.by_name.insert(account.name.clone(), account.clone());
        Ok(())
    }

    fn remove_account(&mut self, account: &Account) -> MapResult<()> {
        self.accounts.by_name.remove(&account.name);
        let gone = self.mailboxes.remove(&account.id);
        self.drop_orphans(gone.into_iter().flat_map(|mailbox| mailbox.messages.into_keys()));
        self.read_marks.retain(|(reader, _), _| *reader != account.id);
        self.choices.forget_account(account.id);
        self.rows.remove(&account.id.into());
        self.activity.forget(account.id);
        self.phones.contacts.remove(&account.id);
        self.profiles.remove(&account.id);
        self.items.records.remove(&account.id);
        self.schedules.forget(account.id);
        self.subscriptions.forget(account.id);
        Ok(())
    }

    fn reserve_name(&mut self, account: &Account) -> MapResult<()> {
        self.accounts.reserved.insert(account.name.clone());
        Ok(())
    }

    fn is_name_reserved(&self, name: &Name) -> MapResult<bool> {
        Ok(self.accounts.reserved.contains(name))
    }

    fn has_predecessor(&self, account: AccountId) -> MapResult<bool> {
        Ok(self.accounts.names.get(&account).is_some_and(|name| self.accounts.first_by_name[name] != account))
    }

    fn first_account_named(&self, name: &Name) -> MapResult<Option<AccountId>> {
        Ok(self.accounts.first_by_name.get(name).copied())
    }

    fn accounts_ever_named(&self, name: &Name, after: AccountId, limit: usize) -> MapResult<Vec<AccountId>> {
        let later = self.accounts.names.range((Bound::Excluded(after), Bound::Unbounded)).filter(|(_, of)| *of == name);
        let mut found: Vec<_> = later.rev().map(|(id, _)| *id).take(limit).collect();
        found.reverse();
        Ok(found)
    }

    fn set_password(&mut self, account: AccountId, password: Option<&PasswordHash>) -> MapResult<()> {
        let owner = self.mailbox_mut(account).owner.clone();
        self.accounts.by_name.get_mut(&owner).expect("a mailbox has an account").password = password.cloned();
        Ok(())
    }
}

//! Stores in SQLite accounts, and the names that accounts and rooms have had.

use chat::{Account, AccountId, AccountStorage, Name, NamesSnapshot, PasswordHash};
use rusqlite::params;

use crate::db;
use crate::error::StorageError;
use crate::number::{Num, numbers};
use crate::state::tables::catalog::ACCOUNTS;
use crate::state::tables::pages;
use crate::state::tables::rows::{self, ACCOUNT, AccountRow, NameId, damaged};
use crate::state::{StateProgress, StateStore};

impl AccountStorage for StateStore {
    fn account(&self, name: &Name) -> Result<Option<Account>, StorageError> {
        if name.is_room() {
            return Ok(None);
        }
        Ok(self.accounts.borrow_mut().by_name(&self.conn, name)?.map(|living| living.row.account.clone()))
    }

    #[inline]
    fn account_id(&self, name: &Name) -> Result<Option<AccountId>, StorageError> {
        self.accounts.borrow_mut().id_of(&self.conn, name)
    }

    fn name_of(&self, id: AccountId) -> Result<Option<Name>, StorageError> {
        if let Some(living) = self.accounts.borrow_mut().by_id(&self.conn, id)? {
            return Ok(Some(living.row.account.name.clone()));
        }
        Ok(rows::account_by_id(&self.conn, id)?.map(|row| row.account.name))
    }

    fn names(&self, after: Option<&Name>, visit: &mut dyn FnMut(&Name) -> bool) -> Result<(), StorageError> {
        self.visit_by_name(ACCOUNT, after, |account| Ok(visit(&account.name)))
    }

    fn names_snapshot(&self) -> Result<NamesSnapshot, StorageError> {
        let StateProgress { applied, accounts, .. } = self.progress;
        Ok(NamesSnapshot { applied: applied.0, accounts, changes: self.names.clone() })
    }

    fn accounts_count(&self) -> Result<u64, StorageError> {
        Ok(self.progress.accounts)
    }

    fn insert_account(&mut self, account: &Account) -> Result<(), StorageError> {
        self.insert_account_row(account)?;
        self.names.push(account.name.clone(), true);
        self.progress.accounts += 1;
        Ok(())
    }

    fn remove_account(&mut self, account: &Account) -> Result<(), StorageError> {
        let left = self.progress.accounts.checked_sub(1);
        self.progress.accounts = left.ok_or_else(|| damaged("there are more accounts than the counter says"))?;
        self.mark_deleted(account)?;
        self.delete_rows_of_account(account.id)?;
        self.names.push(account.name.clone(), false);
        Ok(())
    }

    fn reserve_name(&mut self, account: &Account) -> Result<(), StorageError> {
        let row = rows::account_by_id(&self.conn, account.id)?.expect("the row of a deleted account stays");
        AccountRow { keeps_name: true, ..row }.write(self.writer())
    }

    fn is_name_reserved(&self, name: &Name) -> Result<bool, StorageError> {
        let which = "INDEXED BY all_names WHERE name = ?1 ORDER BY id DESC LIMIT 1";
        let last = ACCOUNTS.all(&self.conn, which, [name.as_str()], AccountRow::new)?.pop();
        Ok(last.is_some_and(|row| row.keeps_name))
    }

    fn has_predecessor(&self, account: AccountId) -> Result<bool, StorageError> {
        Ok(self.accounts.borrow().name_id(&self.conn, account)?.0 != account.0)
    }

    fn first_account_named(&self, name: &Name) -> Result<Option<AccountId>, StorageError> {
        Ok(self.name_id(name)?.map(|first| AccountId(first.0)))
    }

    fn is_named_after_people(
        &self,
        room: AccountId,
        decide: &dyn Fn() -> Result<bool, StorageError>,
    ) -> Result<bool, StorageError> {
        let cached = self.accounts.borrow_mut().by_id(&self.conn, room)?.and_then(|room| room.is_named_after_people);
        if let Some(answer) = cached {
            return Ok(answer);
        }
        let answer = decide()?;
        if let Some(room) = self.accounts.borrow_mut().by_id(&self.conn, room)? {
            room.is_named_after_people = Some(answer);
        }
        Ok(answer)
    }

    fn accounts_ever_named(&self, name: &Name, after: AccountId, limit: usize) -> Result<Vec<AccountId>, StorageError> {
        let sql = "SELECT id FROM accounts INDEXED BY all_names WHERE name = ?1 AND id > ?2 ORDER BY id DESC LIMIT ?3";
        let found = numbers(&self.conn, sql, params![name.as_str(), Num::bound(after.0), Num::bound(limit as u64)])?;
        Ok(found.into_iter().rev().map(|[id]| AccountId(id)).collect())
    }

    fn set_password(&mut self, account: AccountId, password: Option<&PasswordHash>) -> Result<(), StorageError> {
        self.assert_open();
        let living =
            self.accounts.get_mut().by_id(&self.conn, account)?.expect("the rules change only existing accounts");
        living.row.account.password = password.cloned();
        living.row.write(&self.conn)
    }

    fn is_suspended(&self, account: AccountId) -> Result<bool, StorageError> {
        let mut accounts = self.accounts.borrow_mut();
        let living = accounts.by_id(&self.conn, account)?;
        Ok(living.and_then(|living| living.row.account.password.as_ref()).is_some_and(PasswordHash::is_suspended))
    }
}

impl StateStore {
    /// Inserts the row of a new account or room into the table `accounts`, and caches it.
    pub(super) fn insert_account_row(&mut self, account: &Account) -> Result<(), StorageError> {
        self.assert_open();
        let name_id = rows::name_id(&self.conn, &account.name)?.unwrap_or(NameId(account.id.0));
        let row = AccountRow::empty(account.clone(), true, name_id);
        row.write(&self.conn)?;
        self.accounts.get_mut().keep(row);
        Ok(())
    }

    /// Marks an account or a room as deleted, which hides its rows at once. They are purged gradually, with the following commits.
    pub(super) fn mark_deleted(&mut self, account: &Account) -> Result<(), StorageError> {
        self.assert_open();
        // Write the entries that are still in memory to pages, where the purge finds them.
        for some in self.memtable.write().take(account.id).chunks(pages::ENTRIES_MAX) {
            pages::add(&self.conn, account.id.0, some.to_vec(), pages::NameIndex::Complete)?;
        }
        let name_id = self.accounts.get_mut().name_id(&self.conn, account.id)?;
        AccountRow::empty(Account { password: None, ..account.clone() }, false, name_id).write(&self.conn)?;
        db::execute(&self.conn, "INSERT INTO purges (account) VALUES (?1)", [Num(account.id.0)])?;
        self.accounts.get_mut().mark_deleted(account);
        self.purging = true;
        Ok(())
    }

    pub(super) fn account_exists(&self, account: AccountId) -> Result<bool, StorageError> {
        Ok(self.accounts.borrow_mut().by_id(&self.conn, account)?.is_some())
    }

    /// Returns the id that stands for a name, or `None` if no account ever had the name.
    pub(super) fn name_id(&self, name: &Name) -> Result<Option<NameId>, StorageError> {
        if let Some(living) = self.accounts.borrow_mut().by_name(&self.conn, name)? {
            return Ok(Some(living.row.name_id));
        }
        rows::name_id(&self.conn, name)
    }

    /// Visits the existing accounts or rooms in the order of their names, until `visit` returns `false`. `living` selects the kind:
    /// `ACCOUNT` or `ROOM`.
    pub(super) fn visit_by_name(
        &self,
        living: u64,
        after: Option<&Name>,
        mut visit: impl FnMut(&Account) -> Result<bool, StorageError>,
    ) -> Result<(), StorageError> {
        let which = format!("WHERE living = {living} AND name > ?1 ORDER BY name");
        // The empty string is lower than every name.
        let after = after.map_or("", Name::as_str);
        let mut before = after.to_owned();
        ACCOUNTS.visit(&self.conn, &which, [after], |numbers, texts| {
            let AccountRow { account, living, .. } = AccountRow::new(numbers, texts);
            if !living || account.name.as_str() <= before.as_str() {
                return Err(damaged(format!("account {} is found under another name", account.id)));
            }
            before = account.name.as_str().to_owned();
            visit(&account)
        })
    }
}

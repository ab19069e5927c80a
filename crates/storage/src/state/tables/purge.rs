//! Removes the rows of deleted accounts, rooms and messages, as [`super::catalog`] describes. Most rows of accounts and rooms are *purged*:
//! they are removed in short steps, with each commit and whenever the state's writer finds the time.
//!
//! A deleted account is out of reach at once: no code reads the rows of a deleted account, and ids are never reused. So
//! its rows can be removed later, and deleting a mailbox of a million messages does not delay the next entries. The
//! time of the removal is not part of the state: replicas may differ in it, but not in their answers.

use chat::prelude::*;
use chat::{AccountId, MessageId};
use rusqlite::Connection;

use super::catalog::{Deletion, Description, tables_of};
use super::pages;
use super::rows::{self, damaged};
use crate::db;
use crate::error::StorageError;
use crate::number::{Num, number};
use crate::state::StateStore;

/// The most rows of each table that one step deletes: a full page of a mailbox.
const PURGE_ROWS: usize = 128;

/// Returns the statement that deletes up to `?2` rows with `?1` in this column.
pub(super) fn batch_sql(Description { name, key, .. }: &Description, column: &str) -> String {
    // Without the first condition, SQLite may prefer to scan the table.
    let others = Vec::from_iter(key.split(", ").filter(|other| *other != column)).join(", ");
    let key = if others.is_empty() { column } else { &others };
    format!(
        "DELETE FROM {name} WHERE {column} = ?1 AND ({key}) IN (SELECT {key} FROM {name} WHERE {column} = ?1 LIMIT ?2)"
    )
}

/// Returns the id of the first deleted account or room that may still have rows.
pub(in crate::state) fn next_to_purge(conn: &Connection) -> Result<Option<u64>, StorageError> {
    number(conn, "SELECT account FROM purges ORDER BY account LIMIT 1", [])
}

impl StateStore {
    fn deletions(&self) -> impl Iterator<Item = (&'static Description, Deletion)> + use<> {
        tables_of(self.format_version())
            .flat_map(|table| table.deletions.iter().map(move |deletion| (table, *deletion)))
    }

    /// Deletes the rows of an account that do not wait for the purge.
    pub(crate) fn delete_rows_of_account(&self, id: AccountId) -> Result<(), StorageError> {
        self.delete_rows(
            id.0,
            |deletion| if let Deletion::WithAccount(column) = deletion { Some(column) } else { None },
        )
        .map(drop)
    }

    pub(crate) fn delete_rows_of_room(&self, id: AccountId) -> Result<(), StorageError> {
        self.delete_rows(id.0, |deletion| if let Deletion::WithRoom(column) = deletion { Some(column) } else { None })
            .map(drop)
    }

    pub(crate) fn delete_rows_of_message(&self, id: MessageId) -> Result<(), StorageError> {
        if self.delete_rows(id.0, |deletion| (deletion == Deletion::WithMessage).then_some("message"))? > 0 {
            self.delete_rows(id.0, |deletion| (deletion == Deletion::WithIncident).then_some("message"))?;
        }
        Ok(())
    }

    /// Deletes the rows with `id` from each table for which `column_of` returns a column. Returns their number.
    fn delete_rows(
        &self,
        id: u64,
        column_of: impl Fn(Deletion) -> Option<&'static str>,
    ) -> Result<usize, StorageError> {
        let mut deleted = 0;
        for (table, deletion) in self.deletions() {
            if let Some(column) = column_of(deletion) {
                let sql = format!("DELETE FROM {} WHERE {column} = ?1", table.name);
                deleted += self.conn.prepare_cached(&sql)?.execute([Num(id)])?;
            }
        }
        Ok(deleted)
    }

    /// Deletes one batch of the rows of a deleted account or room, in the running transaction.
    pub(crate) fn purge(&mut self) -> Result<(), StorageError> {
        if !self.purging {
            return Ok(());
        }
        let Some(account) = next_to_purge(&self.conn)? else {
            self.purging = false;
            return Ok(());
        };
        if rows::account_by_id(&self.conn, AccountId(account))?.is_none_or(|row| row.living) {
            return Err(damaged(format!("account {account} is listed for purging, but is not deleted")));
        }
        self.buffer.get_mut().empty(&self.conn)?;
        let mut taken = self.purge_pages(AccountId(account))?;
        for (table, deletion) in self.deletions() {
            if let Deletion::Purged(column) = deletion {
                taken += self
                    .conn
                    .prepare_cached(&batch_sql(table, column))?
                    .execute([account, PURGE_ROWS as u64].map(Num))?;
            }
        }
        if taken == 0 {
            db::execute(&self.conn, "DELETE FROM purges WHERE account = ?1", [Num(account)])?;
        }
        Ok(())
    }

    /// Deletes some of the account's mailbox pages, and their messages that are in no other mailbox. Returns the number of deleted entries.
    fn purge_pages(&self, account: AccountId) -> Result<usize, StorageError> {
        let mut taken = 0;
        while taken < PURGE_ROWS
            && let Some(page) = pages::oldest(&self.conn, account.0)?
        {
            for entry in &page.entries {
                let message = self.message(account, MessageId(entry.id))?;
                let other = message.other(account);
                if other == account || message.erased != 0 || !self.is_in_mailbox(other, message.id)? {
                    self.delete_message(message.id)?;
                }
            }
            taken += page.entries.len();
            pages::delete_page(&self.conn, account.0, page.first)?;
        }
        Ok(taken)
    }
}

//! Reads the names of all accounts on a separate thread, because a million names would block the thread that writes the state.
//!
//! # Promises
//! - A view is one moment, and not older than the [`NamesSnapshot`] with which it is opened.
//! - The names come from an index. Before a name is shown, it is checked against the row of its account, and the row
//!   against its crc.
//!
//! While a view is open, the state's write-ahead log cannot restart, and grows. See [`NamesReader::is_wal_too_large`].

use std::fs;
use std::path::PathBuf;

use chat::{AccountNames, Name, NamesSnapshot, NetNameChanges};
use rusqlite::{Connection, Transaction};

use super::StateStore;
use crate::db::{self, WAL_BYTES_KEPT};
use crate::error::StorageError;
use crate::number::Num;
use crate::state::tables::catalog::ACCOUNTS;
use crate::state::tables::rows::{AccountRow, damaged};
use crate::state::tables::schema;

/// No view is opened while the write-ahead log is larger than this: readers have held it up, and it needs a moment without
/// them.
const WAL_BYTES_MAX: u64 = 2 * WAL_BYTES_KEPT as u64;

/// How many accounts one call of [`NamesReader::without_password`] examines. That takes about 4 ms.
const ROWS_PER_SCAN: u32 = 4096;

/// Opens consistent views of all account names. It has its own connection, so that another thread can use it.
#[derive(Debug)]
pub struct NamesReader {
    conn: Connection,
    wal: PathBuf,
}

/// The names of all accounts at one moment.
#[derive(Debug)]
pub struct NamesView<'a> {
    tx: Transaction<'a>,
    accounts: u64,
    /// The created and deleted names that the file does not show yet.
    changed: NetNameChanges<'a>,
}

impl StateStore {
    /// Returns a reader of account names for another thread. Drop it before the state's file is moved.
    pub fn names_reader(&self) -> Result<NamesReader, StorageError> {
        let path = self.path()?;
        Ok(NamesReader { conn: db::open_reader(path)?, wal: db::wal_path(path) })
    }
}

impl NamesReader {
    /// Returns whether the write-ahead log has grown too large. While it is, no `NamesView` may be opened, because an open view keeps that
    /// log from restarting.
    pub fn is_wal_too_large(&self) -> bool {
        fs::metadata(&self.wal).is_ok_and(|wal| wal.len() > WAL_BYTES_MAX)
    }

    /// Scans the next batch of accounts after the id `after`, as committed to the file. Returns the batch's last id and how many of its
    /// accounts have no password, or `None` if there are no more accounts.
    pub fn without_password(&self, after: u64) -> Result<Option<(u64, u64)>, StorageError> {
        let look = || {
            let mut statement = self.conn.prepare_cached(WITHOUT_PASSWORD)?;
            let (last, count): (Option<Num>, Num) =
                statement.query_row((Num(after), ROWS_PER_SCAN), |row| Ok((row.get(0)?, row.get(1)?)))?;
            Ok(last.map(|last| (last.0, count.0)))
        };
        look().map_err(StorageError::of_state)
    }

    /// Opens a consistent view of all account names that is at least as new as `now`. That snapshot holds the changes
    /// to names which were applied in memory, but not committed to the state database yet.
    pub fn view<'a>(&'a self, now: &'a NamesSnapshot) -> Result<NamesView<'a>, StorageError> {
        let open = || {
            let tx = self.conn.unchecked_transaction()?;
            // The first read fixes the moment.
            let (_, committed) = schema::load(&tx)?;
            Ok(if committed.applied.0 >= now.applied {
                NamesView { tx, accounts: committed.accounts, changed: NetNameChanges::default() }
            } else {
                // The changes are those since the commit that the file shows: a later commit would hold all of them.
                NamesView { tx, accounts: now.accounts, changed: now.changes.outcome() }
            })
        };
        open().map_err(StorageError::of_state)
    }
}

impl NamesView<'_> {
    fn read(&self, after: Option<&Name>, visit: &mut dyn FnMut(&str) -> bool) -> Result<(), StorageError> {
        // The empty string is lower than every name.
        let mut statement = self.tx.prepare_cached(NAMES)?;
        let mut found = statement.query([after.map_or("", Name::as_str)])?;
        let mut before = after.map_or("", Name::as_str).to_owned();
        while let Some(row) = found.next()? {
            let name = row.get_ref(0)?.as_str().map_err(|error| damaged(format!("a name cannot be read: {error}")))?;
            if *name <= *before {
                return Err(damaged("the names of the accounts are out of order"));
            }
            if !visit(name) {
                break;
            }
            before.clear();
            before.push_str(name);
        }
        Ok(())
    }

    fn check_row(&self, name: &Name) -> Result<(), StorageError> {
        let which = "WHERE name = ?1 AND living = 1";
        let row = ACCOUNTS.all(&self.tx, which, [name.as_str()], AccountRow::new)?.pop();
        match row.is_some_and(|row| row.living && row.account.name == *name) {
            true => Ok(()),
            false => Err(damaged(format!("the index lists the name {name}, but there is no account with it"))),
        }
    }
}

/// Selects account names in order. The index covers the query, so no row is read.
const NAMES: &str = "SELECT name FROM accounts INDEXED BY names WHERE living = 1 AND name > ?1 ORDER BY name";

/// Counts the accounts without a password in a batch of rows. Rooms have no password either, but `living = 1` excludes them.
const WITHOUT_PASSWORD: &str = "SELECT max(id), count(CASE WHEN living = 1 AND password IS NULL THEN 1 END)
    FROM (SELECT id, living, password FROM accounts WHERE id > ?1 ORDER BY id LIMIT ?2)";

impl AccountNames for NamesView<'_> {
    type Error = StorageError;

    fn count(&self) -> u64 {
        self.accounts
    }

    fn visit(&self, after: Option<&Name>, visit: &mut dyn FnMut(&str) -> bool) -> Result<(), StorageError> {
        self.changed.over(after, |visit| self.read(after, visit), visit).map_err(StorageError::of_state)
    }

    fn check(&self, names: &[Name]) -> Result<(), StorageError> {
        let mut in_file = names.iter().filter(|name| !self.changed.has(name.as_str()));
        in_file.try_for_each(|name| self.check_row(name)).map_err(StorageError::of_state)
    }
}

#[cfg(test)]
mod tests;

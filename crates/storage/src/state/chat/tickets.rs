//! Stores in SQLite the login tickets of accounts.

use chat::{AccountId, TicketHash, TicketStorage};
use rusqlite::params;

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::TICKETS;
use crate::state::tables::rows::damaged;

impl TicketStorage for StateStore {
    fn has_ticket(&self, account: AccountId, ticket: &TicketHash) -> Result<bool, StorageError> {
        // The tickets of a deleted account stay in the table until they are purged.
        let account_exists = self.account_exists(account)?;
        let hash = ticket.to_string();
        // An account has few.
        let found = TICKETS.all(&self.conn, "WHERE account = ?1", [Num::bound(account.0)], |_, [one]| one == hash)?;
        Ok(account_exists && found.contains(&true))
    }

    fn tickets(&self, account: AccountId) -> Result<Vec<TicketHash>, StorageError> {
        let which = "WHERE account = ?1 ORDER BY at";
        let found = TICKETS.all(&self.conn, which, [Num::bound(account.0)], |_, [hash]| TicketHash::parse(hash))?;
        found.into_iter().collect::<Option<_>>().ok_or_else(|| damaged("a ticket cannot be decoded"))
    }

    fn insert_ticket(
        &mut self,
        account: AccountId,
        ticket: &TicketHash,
        at: u64,
        keep: usize,
    ) -> Result<(), StorageError> {
        TICKETS.put(self.writer(), [account.0, at], [&ticket.to_string()])?;
        self.keep_newest("tickets", account, keep)
    }

    fn remove_tickets(&mut self, account: AccountId, ticket: Option<&TicketHash>) -> Result<(), StorageError> {
        let sql = "DELETE FROM tickets WHERE account = ?1 AND (?2 IS NULL OR hash = ?2)";
        db::execute(self.writer(), sql, params![Num(account.0), ticket.map(TicketHash::to_string)])
    }
}

impl StateStore {
    /// Deletes all but the newest `keep` rows of an account from `table`, which is `keys` or `tickets`.
    pub(super) fn keep_newest(&self, table: &str, account: AccountId, keep: usize) -> Result<(), StorageError> {
        let sql = format!(
            "DELETE FROM {table} WHERE account = ?1 AND at <=
             (SELECT at FROM {table} WHERE account = ?1 ORDER BY at DESC LIMIT 1 OFFSET ?2)"
        );
        db::execute(&self.conn, &sql, [Num(account.0), Num::bound(keep as u64)])
    }
}

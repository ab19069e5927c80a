//! Stores in SQLite the login tickets of accounts.

use chat::{
    AccountId, DisplayName, Feature, Millis, StorageBase as _, TicketDetails, TicketHash, TicketId, TicketStorage,
};
use rusqlite::params;

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::{TICKET_DETAILS, TICKETS};
use crate::state::tables::rows::damaged;

fn decode_details([_, _, used]: [u64; 3], [label]: [&str; 1]) -> TicketDetails {
    TicketDetails { label: DisplayName::parse(label), used: (used > 0).then_some(Millis(used)) }
}

impl TicketStorage for StateStore {
    fn has_ticket(&self, account: AccountId, ticket: &TicketHash) -> Result<bool, StorageError> {
        // The tickets of a deleted account stay in the table until they are purged.
        let account_exists = self.account_exists(account)?;
        let hash = ticket.to_string();
        // An account has few.
        let found = TICKETS.all(&self.conn, "WHERE account = ?1", [Num::bound(account.0)], |_, [one]| one == hash)?;
        Ok(account_exists && found.contains(&true))
    }

    fn tickets(&self, account: AccountId) -> Result<Vec<(TicketId, TicketHash)>, StorageError> {
        let which = "WHERE account = ?1 ORDER BY at";
        let found = TICKETS.all(&self.conn, which, [Num::bound(account.0)], |[_, at], [hash]| {
            Some((TicketId(at), TicketHash::parse(hash)?))
        })?;
        found.into_iter().collect::<Option<_>>().ok_or_else(|| damaged("a ticket cannot be decoded"))
    }

    fn ticket_details(&self, account: AccountId, id: TicketId) -> Result<Option<TicketDetails>, StorageError> {
        let which = "WHERE account = ?1 AND at = ?2";
        let key = [account.0, id.0].map(Num::bound);
        if self.has_feature(Feature::Devices)
            && let Some(details) = TICKET_DETAILS.all(&self.conn, which, key, decode_details)?.pop()
        {
            return Ok(Some(details));
        }
        Ok(TICKETS.all(&self.conn, which, key, |_, _| TicketDetails::default())?.pop())
    }

    fn set_ticket_details(
        &mut self,
        account: AccountId,
        id: TicketId,
        details: &TicketDetails,
    ) -> Result<(), StorageError> {
        let label = details.label.as_ref().map_or("", DisplayName::as_str);
        TICKET_DETAILS.put(self.writer(), [account.0, id.0, details.used.map_or(0, |time| time.0)], [label])
    }

    fn insert_ticket(
        &mut self,
        account: AccountId,
        ticket: &TicketHash,
        at: u64,
        keep: usize,
    ) -> Result<(), StorageError> {
        TICKETS.put(self.writer(), [account.0, at], [&ticket.to_string()])?;
        self.keep_newest("tickets", account, keep)?;
        self.remove_orphaned_details(account)
    }

    fn remove_tickets(&mut self, account: AccountId, ticket: Option<&TicketHash>) -> Result<(), StorageError> {
        let sql = "DELETE FROM tickets WHERE account = ?1 AND (?2 IS NULL OR hash = ?2)";
        db::execute(self.writer(), sql, params![Num(account.0), ticket.map(TicketHash::to_string)])?;
        self.remove_orphaned_details(account)
    }
}

impl StateStore {
    /// Deletes the details of the tickets that an account no longer has.
    fn remove_orphaned_details(&self, account: AccountId) -> Result<(), StorageError> {
        if !self.has_feature(Feature::Devices) {
            return Ok(());
        }
        let sql =
            "DELETE FROM ticket_details WHERE account = ?1 AND at NOT IN (SELECT at FROM tickets WHERE account = ?1)";
        db::execute(&self.conn, sql, [Num(account.0)])
    }

    /// Deletes all but the newest `keep` rows of an account from `table`, which is `keys` or `tickets`.
    pub(super) fn keep_newest(&self, table: &str, account: AccountId, keep: usize) -> Result<(), StorageError> {
        let sql = format!(
            "DELETE FROM {table} WHERE account = ?1 AND at <=
             (SELECT at FROM {table} WHERE account = ?1 ORDER BY at DESC LIMIT 1 OFFSET ?2)"
        );
        db::execute(&self.conn, &sql, [Num(account.0), Num::bound(keep as u64)])
    }
}

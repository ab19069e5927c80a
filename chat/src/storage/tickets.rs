//! The storage of the login tickets of accounts.

use super::base::StorageBase;
use crate::{AccountId, TicketHash};

/// Stores the tickets of accounts: random tokens with which a client can log in instead of the password.
pub trait TicketStorage: StorageBase {
    /// Whether the account has the ticket with this hash.
    fn has_ticket(&self, account: AccountId, ticket: &TicketHash) -> Result<bool, Self::Error>;

    /// Returns the tickets of an existing account, oldest first.
    fn tickets(&self, account: AccountId) -> Result<Vec<TicketHash>, Self::Error>;

    /// Adds a ticket to an account, and removes its oldest tickets so that at most `keep` remain. `at` is the index of the log entry, which
    /// orders the tickets.
    fn insert_ticket(
        &mut self,
        account: AccountId,
        ticket: &TicketHash,
        at: u64,
        keep: usize,
    ) -> Result<(), Self::Error>;

    /// Removes this ticket of an account, if it has it; `None` removes all of them.
    fn remove_tickets(&mut self, account: AccountId, ticket: Option<&TicketHash>) -> Result<(), Self::Error>;
}

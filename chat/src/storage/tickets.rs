//! The storage of the login tickets of accounts.

use super::StorageBase;
use crate::types::{AccountId, TicketDetails, TicketHash, TicketId};

/// Stores the tickets of accounts: random tokens with which a client can log in instead of the password.
pub trait TicketStorage: StorageBase {
    /// Whether the account has the ticket with this hash.
    fn has_ticket(&self, account: AccountId, ticket: &TicketHash) -> Result<bool, Self::Error>;

    /// Returns the tickets of an existing account, oldest first.
    fn tickets(&self, account: AccountId) -> Result<Vec<(TicketId, TicketHash)>, Self::Error>;

    /// Returns the details of an existing account's ticket, or `None` if it has no such ticket.
    fn ticket_details(&self, account: AccountId, id: TicketId) -> Result<Option<TicketDetails>, Self::Error>;

    /// Replaces the details of an existing ticket. They are removed with it. It needs [`crate::Feature::Devices`].
    fn set_ticket_details(
        &mut self,
        account: AccountId,
        id: TicketId,
        details: &TicketDetails,
    ) -> Result<(), Self::Error>;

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

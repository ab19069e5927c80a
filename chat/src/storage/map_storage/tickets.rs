//! Keeps in memory the login tickets of accounts.

use super::{MapResult, MapStorage};
use crate::{AccountId, TicketHash, TicketStorage};

impl TicketStorage for MapStorage {
    fn has_ticket(&self, account: AccountId, ticket: &TicketHash) -> MapResult<bool> {
        let mailbox = self.mailboxes.get(&account);
        Ok(mailbox.is_some_and(|mailbox| mailbox.tickets.values().any(|one| one == ticket)))
    }

    fn tickets(&self, account: AccountId) -> MapResult<Vec<TicketHash>> {
        Ok(self.mailboxes.get(&account).into_iter().flat_map(|mailbox| mailbox.tickets.values().copied()).collect())
    }

    fn insert_ticket(&mut self, account: AccountId, ticket: &TicketHash, at: u64, keep: usize) -> MapResult<()> {
        let tickets = &mut self.mailbox_mut(account).tickets;
        tickets.insert(at, *ticket);
        while tickets.len() > keep {
            tickets.pop_first();
        }
        Ok(())
    }

    fn remove_tickets(&mut self, account: AccountId, ticket: Option<&TicketHash>) -> MapResult<()> {
        self.mailbox_mut(account).tickets.retain(|_, one| ticket.is_some_and(|ticket| ticket != one));
        Ok(())
    }
}

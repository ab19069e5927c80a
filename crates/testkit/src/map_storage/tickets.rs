//! Keeps in memory the login tickets of accounts.

use chat::{AccountId, TicketDetails, TicketHash, TicketId, TicketStorage};

use super::{MapResult, MapStorage};

impl TicketStorage for MapStorage {
    fn has_ticket(&self, account: AccountId, ticket: &TicketHash) -> MapResult<bool> {
        let mailbox = self.mailboxes.get(&account);
        Ok(mailbox.is_some_and(|mailbox| mailbox.tickets.values().any(|(one, _)| one == ticket)))
    }

    fn tickets(&self, account: AccountId) -> MapResult<Vec<(TicketId, TicketHash)>> {
        let tickets = self.mailboxes.get(&account).into_iter().flat_map(|mailbox| &mailbox.tickets);
        Ok(tickets.map(|(id, (hash, _))| (*id, *hash)).collect())
    }

    fn ticket_details(&self, account: AccountId, id: TicketId) -> MapResult<Option<TicketDetails>> {
        let ticket = self.mailboxes.get(&account).and_then(|mailbox| mailbox.tickets.get(&id));
        Ok(ticket.map(|(_, details)| details.clone()))
    }

    fn set_ticket_details(&mut self, account: AccountId, id: TicketId, details: &TicketDetails) -> MapResult<()> {
        self.mailbox_mut(account).tickets.entry(id).and_modify(|(_, known)| known.clone_from(details));
        Ok(())
    }

    fn insert_ticket(&mut self, account: AccountId, ticket: &TicketHash, at: u64, keep: usize) -> MapResult<()> {
        let tickets = &mut self.mailbox_mut(account).tickets;
        tickets.insert(TicketId(at), (*ticket, TicketDetails::default()));
        while tickets.len() > keep {
            tickets.pop_first();
        }
        Ok(())
    }

    fn remove_tickets(&mut self, account: AccountId, ticket: Option<&TicketHash>) -> MapResult<()> {
        self.mailbox_mut(account).tickets.retain(|_, (one, _)| ticket.is_some_and(|ticket| ticket != one));
        Ok(())
    }
}

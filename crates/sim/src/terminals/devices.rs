//! Chooses a terminal's requests that share, label and revoke tickets.

use super::TERMINALS;
use crate::checkers::sha256;
use crate::world::World;

impl World {
    /// Returns the name of an account and a ticket that some terminal got for it, which may be revoked by now.
    fn draw_ticket(&mut self) -> Option<(String, String)> {
        let first = self.rng.usize(..TERMINALS);
        let (account, ticket) = (0..TERMINALS).find_map(|n| self.terminals[(first + n) % TERMINALS].ticket.clone())?;
        Some((self.checkers.model.name_of(account).to_owned(), ticket))
    }

    /// Logs in with the ticket of any terminal, so that several connections share one.
    pub(super) fn draw_login_by_ticket(&mut self) -> Vec<String> {
        match self.draw_ticket() {
            Some((name, ticket)) => vec![format!("login|{name}|{ticket}"), "deliver".to_owned()],
            None => vec!["ticket".to_owned()],
        }
    }

    pub(super) fn draw_device_request(&mut self, account: u64) -> Vec<String> {
        let tickets = &self.checkers.model.tickets;
        // The connections of the ticket that was lost last may still be open.
        let mut ids = tickets.ids_at(account, u64::MAX - 1);
        ids.extend(tickets.former_ids(account).last());
        let id = self.rng.choice(ids).unwrap_or(1);
        let request = match (self.rng.u8(..8), self.draw_ticket()) {
            (0 | 1, Some((name, ticket))) => format!("ticket|end|{name}|{}", sha256(&ticket)),
            (0..3, _) => "ticket|end".to_owned(),
            (3, _) => format!("device|{}|laptop", self.pick(&["label", "suggest"])),
            (4, _) => format!("device|remove|{}", self.pick(&["ntfy", "pushover"])),
            _ => format!("device|remove|{id}{}", self.pick(&["", "|anyway"])),
        };
        vec![request, "device".to_owned()]
    }
}

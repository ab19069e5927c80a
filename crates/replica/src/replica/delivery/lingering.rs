//! Knows the connections that have outlived their tickets, here and at the linked replicas, so that `device` can list them.

use std::collections::BTreeMap;

use chat::limits::TICKETS_PER_ACCOUNT_MAX;
use chat::{AccountId, FormerTicket};
use plainsong_consensus::ReplicaId;

use crate::replica::context::Context;
use crate::session::messages::SessionId;
use crate::wire::{LingeringLine, PeerLine};

/// Has at most one entry for each connection in the cluster.
#[derive(Debug, Default)]
pub(crate) struct LingeringLogins(BTreeMap<(AccountId, ReplicaId, SessionId), FormerTicket>);

impl LingeringLogins {
    /// Records a change at this replica, and tells the others.
    pub fn announce(&mut self, cx: &mut Context, line: LingeringLine) {
        cx.send_to_all_peers(PeerLine::Lingering(line.clone()));
        self.record(cx.id(), line);
    }

    pub fn record(&mut self, at: ReplicaId, line: LingeringLine) {
        match line {
            LingeringLine::Began { account, session, ticket } => {
                self.0.insert((account, at, SessionId(session)), ticket)
            }
            LingeringLine::Ended { account, session } => self.0.remove(&(account, at, SessionId(session))),
        };
    }

    pub fn on_link_up(&mut self, cx: &mut Context, peer: ReplicaId) {
        self.on_link_down(peer);
        for (&(account, at, SessionId(session)), ticket) in &self.0 {
            if at == cx.id() {
                let line = LingeringLine::Began { account, session, ticket: ticket.clone() };
                cx.send_to_peer(peer, PeerLine::Lingering(line));
            }
        }
    }

    pub fn on_link_down(&mut self, peer: ReplicaId) {
        self.0.retain(|(_, at, _), _| *at != peer);
    }

    /// Returns the oldest tickets of an account's connections, each with whether `asker` has had it.
    pub fn list(&self, account: AccountId, asker: (ReplicaId, SessionId)) -> Vec<(FormerTicket, bool)> {
        let of_account = self.0.range((account, ReplicaId(0), SessionId(0))..).take_while(|(key, _)| key.0 == account);
        let mut tickets = BTreeMap::new();
        for (&(_, at, session), ticket) in of_account {
            tickets.entry(ticket.id).or_insert((ticket, false)).1 |= (at, session) == asker;
        }
        tickets.into_values().take(TICKETS_PER_ACCOUNT_MAX).map(|(ticket, is_own)| (ticket.clone(), is_own)).collect()
    }
}

#[cfg(test)]
mod tests {
    use chat::TicketId;

    use super::*;
    use crate::machine::Formats;
    use crate::replica::testkit::voter;

    /// Each of the replicas 1 to 3 has a connection of the accounts 7 and 8. A ticket's id has the account and the replica as its digits.
    fn logins() -> LingeringLogins {
        let mut logins = LingeringLogins::default();
        for (account, at) in [7, 8].into_iter().flat_map(|account| [1, 2, 3].map(|at| (account, at))) {
            let ticket = FormerTicket { id: TicketId(10 * account + u64::from(at)), label: None };
            logins.record(ReplicaId(at), LingeringLine::Began { account: AccountId(account), session: 1, ticket });
        }
        logins
    }

    #[test]
    fn an_account_sees_only_its_own_connections_at_the_replicas_that_are_linked() {
        let mut logins = logins();
        logins.on_link_down(ReplicaId(2));
        let listed = logins.list(AccountId(7), (ReplicaId(3), SessionId(1)));
        assert_eq!(
            Vec::from_iter(listed.iter().map(|(ticket, is_own)| (ticket.id.0, *is_own))),
            [(71, false), (73, true)]
        );
    }

    #[test]
    fn a_new_link_is_told_of_the_local_connections() {
        let mut cx = voter(3, Formats::RELEASED).0.cx;
        logins().on_link_up(&mut cx, ReplicaId(2));
        assert_eq!(cx.to_peers[&ReplicaId(2)].len(), 2);
    }
}

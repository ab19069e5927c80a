//! Checks that a revocation ends the connections of its ticket, and no others.
//!
//! Holds: Nothing that is written after a ticket was revoked reaches its other connections.

use super::tickets::sha256;
use super::{Model, ensure};

/// A ticket of a connection.
#[derive(Clone, Debug)]
struct Held {
    hash: String,
    /// Whether the connection has logged in with it or labelled it, and not only created it.
    is_own: bool,
}

impl Held {
    /// Returns the id of the revocation that ends the login, if there was one.
    fn ended_at(&self, model: &Model) -> Option<u64> {
        let (id, is_sign_out) = model.tickets.revocation_of(&self.hash)?;
        (self.is_own || is_sign_out).then_some(id)
    }
}

/// The tickets of one connection, as far as its replies show them.
#[derive(Debug, Default)]
pub struct ConnectionTickets {
    /// The ticket that `ticket|end` would revoke.
    newest: Option<Held>,
    /// The last ticket that is certainly its own.
    own: Option<Held>,
    /// All tickets that may have been its own, because a note about one can be held back.
    ever: Vec<Held>,
    /// The number of unanswered requests that may revoke a ticket, and so exempt this connection.
    revocations: usize,
}

fn is_revocation(request: &[&str]) -> bool {
    matches!(request, ["ticket", "end", ..] | ["device", "remove", ..])
}

impl ConnectionTickets {
    pub fn on_request(&mut self, request: &[&str]) {
        self.revocations += usize::from(is_revocation(request));
    }

    pub fn on_reply(&mut self, request: &[&str], answer: &str, model: &Model) {
        let is_ok = answer.starts_with("ok|");
        let as_own = self.newest.clone().map(|held| Held { is_own: true, ..held });
        match request {
            _ if is_revocation(request) => {
                self.revocations -= 1;
                for held in [&mut self.newest, &mut self.own] {
                    held.take_if(|held| is_ok && held.ended_at(model).is_some());
                }
            }
            ["login" | "create" | "redeem", .., secret] => {
                self.own =
                    (is_ok && secret.starts_with("ticket-")).then(|| Held { hash: sha256(secret), is_own: true });
                self.newest = self.own.clone();
            }
            ["ticket"] if is_ok => {
                let ticket = answer.rsplit('|').next().expect("a ticket");
                self.newest = Some(Held { hash: sha256(ticket), is_own: false });
            }
            ["device", "label", _] if is_ok => self.own = as_own,
            // A suggestion may have had no effect.
            ["device", "suggest", _] if is_ok => {
                self.own.take_if(|own| as_own.as_ref().is_none_or(|newest| newest.hash != own.hash));
                self.ever.extend(as_own);
            }
            _ => return,
        }
        self.ever.extend(self.newest.iter().chain(&self.own).cloned());
    }

    /// Checks a line that shows the message `id`.
    pub fn check_message(&self, id: u64, line: &str, model: &Model) {
        let ended = self.newest.iter().chain(&self.own).filter_map(|held| held.ended_at(model)).min();
        let is_allowed = self.revocations > 0 || ended.is_none_or(|ended| id < ended);
        ensure!(Delivery, is_allowed, "{line:?} reaches a connection whose ticket was revoked at {ended:?}");
    }

    /// Returns whether a revocation explains a `LOGGED_OUT` note. An eviction does not.
    pub fn explains_logout(&self, model: &Model) -> bool {
        self.ever.iter().any(|held| held.ended_at(model).is_some())
    }
}

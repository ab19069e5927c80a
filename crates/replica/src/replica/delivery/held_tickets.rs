//! Which tickets a connection depends on, and so which revocations log it out.

use chat::TicketId;

/// The tickets of a connection's current login.
#[derive(Clone, Copy, Debug, Default)]
pub struct HeldTickets {
    /// The ticket with which it logged in, or which it has labelled as its own.
    pub own: Option<TicketId>,
    /// The last ticket that it created.
    pub created: Option<TicketId>,
    /// Whether `own` is gone from the state.
    pub is_lingering: bool,
}

impl HeldTickets {
    /// Returns whether the revocation of `ticket` ends the login.
    ///
    /// A program may create tickets for others, and must outlive their `ticket|end`. But a client that sets no label keeps its first
    /// connection open, too. So the creator is logged out only by a sign-out, which is the account's owner removing a device.
    pub fn ends_with(self, ticket: TicketId, is_sign_out: bool) -> bool {
        self.own == Some(ticket) || is_sign_out && self.created == Some(ticket)
    }
}

//! A connection stays logged in if it revokes its own ticket, or if that is evicted. It is then *lingering*: the state knows nothing of it,
//! so the replicas tell each other, and it is listed under the id of that ticket until it ends.
//!
//! ```text
//! bob#12|69|remove|57      the connections that had ticket 57 are logged out
//! ```

use std::fmt::{self, Write};

use crate::core::context::{ApplyContext, OrRefused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::{ErrCode, OkLine, Refusal, number, numbers};
use crate::storage::Storage;
use crate::types::{DisplayName, MessageId, Name, Principal, TicketId};

/// The ticket that a lingering connection had.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormerTicket {
    /// Its id.
    pub id: TicketId,
    /// Its last label.
    pub label: Option<DisplayName>,
}

/// Logs out the lingering connections of a ticket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LingeringSignOut(pub TicketId);

impl Rule for LingeringSignOut {
    const KIND: ChangeKind = ChangeKind::Ticket;

    fn read(op: &str, args: &str) -> Option<Self> {
        let id = args.strip_prefix("remove|").filter(|_| op == numbers::DEVICE)?;
        number::parse(id).map(|id| Self(TicketId(id)))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|remove|{}", numbers::DEVICE, self.0.0)
    }

    fn check<S: Storage>(&self, _: &S, _: &Quota, _: &Principal) -> OrRefused<(), S> {
        Ok(())
    }

    fn apply<S: Storage>(&self, _: &mut S, me: &Principal, entry: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
        let at = MessageId(entry.index);
        entry.effects.push(Effect::TicketRevoked { at, account: me.id, ticket: self.0, is_sign_out: false });
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        Refusal::of(code)
    }

    fn answer(&self, _: &Outcome) -> Option<OkLine<'_>> {
        None
    }

    fn concerns(&self, _: &Name) -> bool {
        false
    }

    fn cost(&self) -> Cost {
        Cost::Flat(1)
    }
}

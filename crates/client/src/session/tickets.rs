//! Logs in again after a reconnect: with a ticket if the account has a password. So after the death of a replica, the others need not
//! check the passwords of all its clients.
//!
//! An account has a limited number of tickets, so the client revokes its own. A ticket that the program has supplied or requested may be in
//! use elsewhere, such as in a monitor, and stays valid.

use chat::limits::TICKETS_PER_ACCOUNT_MAX;
use chat::{OkLine, Password, TicketHash};
use sha2::{Digest, Sha256};

use super::{ClientSession, InFlightLine, LinkPhase};
use crate::line::FinalLine;
use crate::options::Remember;
use crate::request::AccountLogin;

/// The tickets of the account that is logged in.
#[derive(Debug, Default)]
pub(super) struct Tickets {
    /// The ticket that is used in place of the password.
    login: Option<String>,
    /// Whether a plain `ticket|end` on this connection would revoke `login`.
    is_login_current: bool,
    /// The tickets that the client must revoke, the oldest first.
    own: Vec<String>,
}

impl Tickets {
    /// Forgets the login ticket, which a replica has refused. Returns whether there was one.
    pub(super) fn forget_login(&mut self) -> bool {
        self.own.retain(|own| Some(own) != self.login.as_ref());
        self.login.take().is_some()
    }

    /// Handles the reply to the program's own `ticket` request. After a reconnect, that returns the login ticket.
    pub(super) fn on_given_to_program(&mut self, ticket: &str) {
        self.own.retain(|own| own != ticket);
        self.is_login_current = false;
    }
}

impl ClientSession {
    pub(super) fn restore(&mut self) {
        if self.needs_logout {
            self.send_line(b"logout".to_vec(), InFlightLine::Logout);
            return;
        }
        if let Some(who) = &self.credentials {
            let needs_password = who.password.is_some() && self.slots.iter().any(|slot| slot.kind.needs_password());
            let ticket = self.tickets.login.clone().filter(|_| !needs_password);
            self.tickets.is_login_current = ticket.is_some();
            let line = match ticket {
                None => who.login_line(),
                ticket => AccountLogin { name: who.name.clone(), password: ticket }.login_line(),
            };
            self.send_line(line.into_bytes(), InFlightLine::Restore);
        }
    }

    /// Returns the password or the ticket with which the program has logged in, if the client still has it.
    fn supplied_secret(&self) -> Option<Password> {
        Password::new(self.credentials.as_ref()?.password.as_deref()?)
    }

    pub(super) fn ask_for_ticket(&mut self) {
        let has_password = self.supplied_secret().is_some_and(|secret| !secret.is_ticket());
        if has_password && self.tickets.login.is_none() && self.remember != Remember::Password {
            self.send_line(b"ticket".to_vec(), InFlightLine::Ticket);
            if let Some(label) = &self.label {
                self.send_line(format!("device|suggest|{label}").into_bytes(), InFlightLine::Label);
            }
        }
    }

    /// Makes a ticket one of the client's own, unless the program has logged in with it.
    pub(crate) fn adopt_ticket(&mut self, ticket: String) {
        let is_supplied = self.supplied_secret().is_some_and(|secret| secret.as_str() == ticket);
        if is_supplied || self.tickets.own.contains(&ticket) {
            return;
        }
        if self.tickets.own.len() == TICKETS_PER_ACCOUNT_MAX {
            self.tickets.own.remove(0);
        }
        self.tickets.own.push(ticket);
    }

    /// Revokes the client's own tickets, if it is connected.
    pub(crate) fn end_tickets(&mut self) {
        let Some(who) = self.credentials.as_ref().filter(|_| self.phase == LinkPhase::Ready) else { return };
        let name = who.name.clone();
        let Tickets { login, is_login_current, own } = std::mem::take(&mut self.tickets);
        // An unanswered request may be changing the connection's ticket.
        let current =
            login.filter(|_| is_login_current && !self.is_login_ended && self.kinds_in_flight().next().is_none());
        for ticket in own {
            // The plain form is preferred, because it spares the replica a read.
            let line = if Some(&ticket) == current.as_ref() {
                "ticket|end".to_owned()
            } else {
                format!("ticket|end|{name}|{}", TicketHash(Sha256::digest(&ticket).into()))
            };
            self.send_line(line.into_bytes(), InFlightLine::TicketEnd);
        }
    }

    /// Revokes the client's own tickets after another login has succeeded on this connection.
    pub(super) fn end_tickets_of_previous_login(&mut self) {
        self.tickets.is_login_current = false;
        self.end_tickets();
    }

    /// Returns whether a request to create or to revoke a ticket is still unanswered.
    pub(crate) fn is_ending_ticket(&self) -> bool {
        self.flights.iter().any(|flight| matches!(flight, InFlightLine::Ticket | InFlightLine::TicketEnd))
    }

    /// Stores the ticket from the reply to `ticket`. After a refusal, the password stays in use.
    pub(super) fn ticket_answered(&mut self, last: &FinalLine) {
        if let Some(OkLine::Ticket { ticket }) = last.ok_line() {
            self.tickets.login = Some(ticket.0.to_owned());
            self.tickets.is_login_current = true;
            self.adopt_ticket(ticket.0.to_owned());
            if let (Remember::Ticket, Some(who)) = (self.remember, &mut self.credentials) {
                who.password = None;
            }
        }
    }
}

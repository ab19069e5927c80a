//! Logs in again after a reconnect: with a ticket if the account has a password. So after the death of a replica, the others need not
//! check the passwords of all its clients.

use chat::Done;

use super::{ClientSession, InFlightLine, LinkPhase};
use crate::line::FinalLine;
use crate::options::Remember;
use crate::request::AccountLogin;

impl ClientSession {
    pub(super) fn restore(&mut self) {
        if self.needs_logout {
            self.send_line(b"logout".to_vec(), InFlightLine::Logout);
            return;
        }
        if let Some(who) = &self.credentials {
            let needs_password = who.password.is_some() && self.slots.iter().any(|slot| slot.kind.needs_password());
            let ticket = self.ticket.clone().filter(|_| !needs_password);
            let line = match ticket {
                None => who.login_line(),
                ticket => AccountLogin { name: who.name.clone(), password: ticket }.login_line(),
            };
            self.send_line(line.into_bytes(), InFlightLine::Restore);
        }
    }

    pub(super) fn ask_for_ticket(&mut self) {
        let has_password = self.credentials.as_ref().is_some_and(|who| who.password.is_some());
        if has_password && self.ticket.is_none() && self.remember != Remember::Password {
            self.send_line(b"ticket".to_vec(), InFlightLine::Ticket);
        }
    }

    /// Revokes the client's ticket (login token), because an account may have only a limited number of them.
    pub(crate) fn end_ticket(&mut self) {
        if self.ticket.take().is_some() && self.phase == LinkPhase::Ready && !self.is_login_ended {
            self.send_line(b"ticket|end".to_vec(), InFlightLine::TicketEnd);
        }
    }

    /// Returns whether a request to create or to revoke a ticket (login token) is still unanswered.
    pub(crate) fn is_ending_ticket(&self) -> bool {
        self.flights.iter().any(|flight| matches!(flight, InFlightLine::Ticket | InFlightLine::TicketEnd))
    }

    /// Stores the login token from the reply to a `ticket` request. An older replica refuses that request, and the
    /// password then stays in use.
    pub(super) fn ticket_answered(&mut self, last: &FinalLine) {
        if let Some(Done::Ticket { ticket }) = last.done() {
            self.ticket = Some(ticket.0.to_owned());
            if let (Remember::Ticket, Some(who)) = (self.remember, &mut self.credentials) {
                who.password = None;
            }
        }
    }
}

//! Checks which requests a connection may send, depending on how it logged in.

use chat::pager::{HoldChange, PagingRequest, PagingSetting};
use chat::{Change, ChoiceAction, ChoiceRequest, ErrCode, Password, ProfileChange, Refusal, Request};
use jiff::tz::TimeZone;

use super::core::{SessionCore, Ticket};
use super::handlers::tickets::{TicketAction, hash};
use crate::time_zones::find_zone;

impl SessionCore {
    /// Refuses a request that this connection may not send.
    pub(super) fn allows(&self, request: &Request) -> Result<(), Refusal> {
        // `^$` matches no name. Programs list it to find out whether the replica answers reads.
        if matches!(request, Request::List { pattern: Some(pattern), .. } if pattern.to_string() == "^$") {
            return Ok(());
        }
        self.check_standing(request)?;
        match request {
            Request::Passwd { .. } | Request::Delete | Request::CreateLink(_) if self.logged_in_with().is_some() => {
                Err(Refusal::by_ticket())
            }
            Request::Ticket { ends: true } if self.ticket.is_none() => Err(Refusal::no_ticket()),
            Request::List { .. } | Request::Who { .. } if self.config.hides_names && self.principal.is_none() => {
                Err(Refusal::of(ErrCode::NotLoggedIn))
            }
            Request::Change(Change::Choice(ChoiceRequest { about, action: ChoiceAction::Block(true) }))
                if self.principal.as_ref().is_some_and(|principal| principal.name == *about) =>
            {
                Err(Refusal::new(ErrCode::BadRequest, "you cannot block your own account"))
            }
            Request::Change(Change::Paging(request)) => match &**request {
                PagingRequest::Set { setting: PagingSetting::Rotation { shifts: Some(shifts), .. }, .. } => {
                    check_time_zone(shifts.start.zone())
                }
                _ => Ok(()),
            },
            Request::Change(Change::Hold(request)) => match &request.change {
                HoldChange::Hours(Some(hours)) => check_time_zone(&hours.zone),
                _ => Ok(()),
            },
            Request::Shifts(request) => match request.draft.as_ref().and_then(|draft| draft.shifts.as_ref()) {
                Some(shifts) => check_time_zone(shifts.start.zone()),
                None => Ok(()),
            },
            Request::Change(Change::Profile(ProfileChange::QuietHours(Some(hours)))) => check_time_zone(&hours.zone),
            _ => Ok(()),
        }
    }

    fn logged_in_with(&self) -> Option<&Password> {
        self.ticket.as_ref().filter(|ticket| ticket.is_login).map(|ticket| &ticket.text)
    }

    /// Decides which ticket a `ticket` request revokes, returns or creates. `ends` is true for `ticket|end`.
    pub(super) fn ticket_action(&self, ends: bool) -> TicketAction {
        match (&self.ticket, self.logged_in_with()) {
            (Some(ticket), _) if ends => TicketAction::Ended(hash(&ticket.text)),
            (_, Some(ticket)) => TicketAction::Same(ticket.clone()),
            _ => TicketAction::New { password_fingerprint: self.password_fingerprint },
        }
    }

    /// Remembers the connection's ticket, so that `ticket|end` can revoke it.
    pub(super) fn remember_ticket(&mut self, text: Password) {
        let is_login = self.logged_in_with().is_some();
        self.ticket = Some(Ticket { text, is_login });
    }
}

/// Refuses an unknown time zone. The rules cannot check this, because replicas may know different zones.
fn check_time_zone(zone: &str) -> Result<(), Refusal> {
    time_zone(zone).map(drop)
}

/// Looks up a time zone that a user typed.
pub(super) fn time_zone(zone: &str) -> Result<TimeZone, Refusal> {
    if let Some(found) = find_zone(zone) {
        return Ok(found);
    }
    Err(Refusal::new(
        ErrCode::BadRequest,
        format!("'{zone}' is not a time zone; use a name such as Europe/Berlin or UTC"),
    ))
}

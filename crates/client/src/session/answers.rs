//! Handles final lines: the `ok`, `retry` or `err` line that ends each reply.

use chat::{ErrCode, OkLine, RetryCode};

use super::slot::{RequestId, RequestSlot, SlotState};
use super::tickets::Tickets;
use super::{ClientSession, InFlightLine, LinkAction, LinkPhase};
use crate::Event;
use crate::line::{FinalLine, Remark, Verdict};
use crate::mailbox::CatchUp;
use crate::options::Fetch;
use crate::request::{AccountLogin, RequestKind};

impl ClientSession {
    /// Handles the final line of a reply. It belongs to the oldest unanswered request, because a replica answers in
    /// order. `echo` is the idempotency key that the line carries.
    pub(super) fn final_line(&mut self, echo: Option<&str>, last: FinalLine) {
        self.decide_at_end(last.verdict() == Verdict::Ok);
        // A replica that accepts a `PROXY` line does not answer it, and none refuses the `ack|0` after it.
        if self.is_proxy
            && self.flights.front() == Some(&InFlightLine::Manual)
            && matches!(last.verdict(), Verdict::Err(_))
        {
            let text = "limits and wrong passwords count for this machine: add it to `web.proxies`".to_owned();
            self.emit(Event::Note(Remark { code: "PROXY_REFUSED".to_owned(), text }));
            return;
        }
        let Some(flight) = self.flights.pop_front() else {
            self.leave("it sent a reply without a request");
            return;
        };
        if let InFlightLine::Request(id) = flight
            && self.slot(id).is_some_and(|slot| !slot.fits(echo))
        {
            self.flights.push_front(flight);
            self.leave("it sent the reply to a different request");
            return;
        }
        let is_local = matches!(flight, InFlightLine::Manual | InFlightLine::Ping | InFlightLine::Learn);
        if !is_local && !matches!(last.verdict(), Verdict::Retry(_)) {
            self.progress += 1;
        }
        match flight {
            InFlightLine::Ping => {}
            InFlightLine::Learn => self.outputs.push_back(LinkAction::Servers(std::mem::take(&mut self.learned))),
            InFlightLine::Manual if self.credentials.is_none() => self.ready(),
            InFlightLine::Manual => {}
            InFlightLine::Logout => self.logged_out(&last),
            InFlightLine::Restore => self.restored(last),
            InFlightLine::Ticket => self.ticket_answered(&last),
            InFlightLine::TicketEnd | InFlightLine::Label => {}
            InFlightLine::Page => self.page_answered(&last),
            InFlightLine::Chats => self.chats_answered(&last),
            InFlightLine::Ack => self.ack_answered(&last),
            InFlightLine::Request(id) => self.answered(id, echo, last),
            InFlightLine::Probe(id) => self.probed(id, last),
        }
        self.pump();
    }

    fn logged_out(&mut self, last: &FinalLine) {
        if let Verdict::Retry(code) = last.verdict() {
            self.on_retry(code);
            return;
        }
        // A page that was refused meanwhile is not asked again.
        self.needs_logout = false;
        self.mailbox.catch_up = CatchUp::Done;
        self.restore();
    }

    fn restored(&mut self, last: FinalLine) {
        let has_password = self.credentials.as_ref().is_some_and(|who| who.password.is_some());
        match last.verdict() {
            // The ticket was revoked.
            Verdict::Err(Some(ErrCode::WrongPassword)) if has_password && self.tickets.forget_login() => {
                self.restore();
                return;
            }
            Verdict::Ok => {
                self.ask_for_ticket();
                if self.is_login_ended {
                    self.emit(Event::LoginKept(last.clone()));
                }
                self.follow_chats();
                if let Some(OkLine::Login { undelivered: 0, .. }) = last.ok_line() {
                    self.mailbox.catch_up = CatchUp::Done;
                    self.mailbox.forget_marked();
                } else if self.fetch != Fetch::Nothing && !self.leaves_undelivered {
                    self.mailbox.catch_up = CatchUp::Wanted;
                }
            }
            Verdict::Retry(code) => {
                self.on_retry(code);
                return;
            }
            // Perhaps because a `delete` or a `passwd` of this client was done: a probe will show it.
            Verdict::Err(_) if self.slots.iter().any(|slot| slot.probe(self.credentials.as_ref()).is_some()) => {}
            Verdict::Err(_) => {
                let was_login_ended = self.is_login_ended;
                self.switch_account(None);
                self.is_login_ended = was_login_ended;
                self.emit(Event::LoginLost(last));
                self.abandon_uncertain();
            }
        }
        self.ready();
    }

    /// Gives up the requests with an idempotency key that may have taken effect. Call it once there is no way to find
    /// out whether they did.
    pub(super) fn abandon_uncertain(&mut self) {
        self.settle_where(|slot| slot.maybe_done && slot.takes_key);
    }

    fn page_answered(&mut self, last: &FinalLine) {
        match (last.verdict(), last.ok_line()) {
            (_, Some(OkLine::Deliver { count, .. })) => {
                for message in self.mailbox.page(count) {
                    self.chats.received(message.id, false);
                    self.emit(Event::Message(message));
                }
            }
            (Verdict::Retry(code), _) => {
                self.mailbox.catch_up = CatchUp::Wanted;
                self.on_retry(code);
            }
            (Verdict::Ok | Verdict::Err(_), _) => self.mailbox.catch_up = CatchUp::Done,
        }
    }

    fn ack_answered(&mut self, last: &FinalLine) {
        match last.verdict() {
            Verdict::Ok => self.mailbox.acked(),
            Verdict::Retry(code) => {
                self.mailbox.ack_failed(false);
                self.on_retry(code);
            }
            Verdict::Err(_) => self.mailbox.ack_failed(true),
        }
    }

    fn answered(&mut self, id: RequestId, echo: Option<&str>, last: FinalLine) {
        let received = self.mailbox.received();
        let gives_up = self.gives_up_on_upgrades && last.verdict() == Verdict::Retry(Some(RetryCode::Upgrading));
        let Some(slot) = self.slot(id) else { return };
        if last.verdict() != Verdict::Ok && slot.kind.login().is_some() {
            self.on_login_refused();
        }
        let Some(slot) = self.slot(id) else { return };
        // If a link may have been created, the caller decides whether to create another one.
        if let Verdict::Retry(code) = last.verdict()
            && !(code == Some(RetryCode::Unknown) && slot.kind == RequestKind::CreateLink)
            && !gives_up
        {
            slot.refuse(last.clone());
            self.on_retry(code);
            return;
        }
        let kind = slot.kind.clone();
        let key = echo.and(slot.shown_key());
        let last = match last.ok_line() {
            Some(OkLine::Deliver { count, left }) => {
                FinalLine::new(OkLine::Deliver { count: slot.delivered(count, received), left })
            }
            _ => last,
        };
        if let Some(done) = last.ok_line() {
            self.took_effect(&kind, &done);
        }
        if let RequestKind::Trigger { room: Some(room) } = &kind
            && let Some(triggered) = last.triggered().filter(|triggered| triggered.is_new)
        {
            self.chats.sent(room.as_str(), triggered.id);
        }
        self.sends_singly = false;
        self.finish(id, key, last);
    }

    /// Handles the reply to a login that finds out whether a request was done.
    fn probed(&mut self, id: RequestId, last: FinalLine) {
        let name = self.credentials.as_ref().map_or(String::new(), |who| who.name.clone());
        match last.verdict() {
            Verdict::Ok => self.is_login_ended = false,
            Verdict::Err(_) | Verdict::Retry(_) => self.on_login_refused(),
        }
        let Some(slot) = self.slot(id) else { return };
        let kind = slot.kind.clone();
        let key = slot.shown_key();
        let done = match (&kind, last.verdict(), last.ok_line()) {
            (_, Verdict::Retry(code), _) => {
                slot.refuse(last);
                self.on_retry(code);
                return;
            }
            (RequestKind::Create(_), _, Some(OkLine::Login { name, .. })) => Some(OkLine::Create { name }),
            (RequestKind::Redeem(_), _, Some(login @ OkLine::Login { .. })) => Some(login),
            (RequestKind::Passwd(_), Verdict::Ok, _) => Some(OkLine::Passwd { name: &name }),
            (RequestKind::Delete, Verdict::Err(Some(ErrCode::NoSuchUser)), _) => Some(OkLine::Delete { name: &name }),
            _ => None,
        };
        if done.is_none() {
            // It was not done, so it is sent again.
            slot.maybe_done = false;
            slot.state = SlotState::Waiting;
        }
        self.sends_singly = false;
        if let Some(done) = done {
            self.took_effect(&kind, &done);
            self.finish(id, key, FinalLine::new(done));
            return;
        }
        if last.verdict() == Verdict::Ok {
            self.mailbox.new_era(&name);
            self.follow_chats();
        }
    }

    /// Updates the session after a request has succeeded. `done` contains the folded name.
    fn took_effect(&mut self, kind: &RequestKind, done: &OkLine<'_>) {
        match (kind, done) {
            (
                RequestKind::Create(who) | RequestKind::Login(who) | RequestKind::Redeem(who),
                OkLine::Create { name } | OkLine::Login { name, .. },
            ) => {
                self.end_tickets_of_previous_login();
                self.switch_account(Some(AccountLogin { name: (*name).to_owned(), password: who.password.clone() }));
                self.ask_for_ticket();
                let has_mail = matches!(done, OkLine::Login { undelivered: 1.., .. });
                self.leaves_undelivered = has_mail && self.fetches_on_demand;
                if self.fetch == Fetch::Waiting && has_mail && !self.leaves_undelivered {
                    self.mailbox.catch_up = CatchUp::Wanted;
                }
                self.follow_chats();
            }
            (RequestKind::Send | RequestKind::MessageChange, OkLine::Sent { to, id, .. }) => self.chats.sent(to, *id),
            (RequestKind::Room { leaves: true }, OkLine::Leave { room } | OkLine::End { room }) => {
                self.chats.left(room)
            }
            (RequestKind::Logout | RequestKind::Delete, _) => self.switch_account(None),
            (RequestKind::Passwd(new), _) => {
                if let Some(who) = &mut self.credentials {
                    who.password = Some(new.clone());
                }
                self.tickets = Tickets::default();
                self.ask_for_ticket();
            }
            (_, OkLine::Ticket { ticket }) => self.tickets.on_given_to_program(ticket.0),
            (RequestKind::Quit, _) => self.phase = LinkPhase::Down,
            _ => {}
        }
    }

    /// Completes a `quit` whose connection was closed before its reply arrived.
    pub(super) fn quit_is_done(&mut self) {
        if let Some(slot) = self.slots.front()
            && slot.kind == RequestKind::Quit
            && slot.was_lost
        {
            let key = slot.shown_key();
            self.finish(RequestId(self.first), key, FinalLine::new(OkLine::Quit));
        }
    }

    pub(super) fn finish(&mut self, id: RequestId, key: Option<String>, final_line: FinalLine) {
        if let Some(slot) = self.slot(id) {
            slot.settle(key, final_line);
        }
        self.release();
    }

    /// Gives up the requests that are waiting to be sent and that `is_meant` selects. Each was either never sent, or
    /// may have taken effect in an earlier attempt.
    pub(super) fn settle_where(&mut self, is_meant: impl Fn(&RequestSlot) -> bool) {
        for slot in self.slots.iter_mut().filter(|slot| slot.state == SlotState::Waiting && is_meant(slot)) {
            let key = slot.shown_key();
            let last = slot.gave_up();
            slot.settle(key, last);
        }
        self.release();
    }

    /// Delivers the replies that are next in order.
    fn release(&mut self) {
        while let Some(slot) = self.slots.pop_front_if(|slot| matches!(slot.state, SlotState::Done(_))) {
            let id = RequestId(self.first);
            self.first += 1;
            if let SlotState::Done(reply) = slot.state {
                let is_over = slot.kind == RequestKind::Quit && reply.final_line.verdict() == Verdict::Ok;
                self.outputs.push_back(LinkAction::Reply(id, reply));
                if is_over {
                    self.outputs.push_back(LinkAction::Over);
                }
            }
        }
        self.recheck_doubtful();
    }
}

//! Opens and closes sessions, logs them in and out, and answers their requests.

use std::time::{Duration, Instant};

use chat::{
    AccountId, ActivityKind, Answer, ByeCode, Command, Effect, ErrCode, LoggedIn, Name, Outcome, ReadPosition, TicketId,
};
use plainsong_consensus::Index;

use super::lingering::LingeringLogins;
use super::logins::Logins;
use super::outage::OutageNotes;
use super::presence::Online;
use super::receipts::Receipts;
use super::registry::Registry;
use super::typing::TypingRelay;
use crate::replica::context::Context;
use crate::replica::events::Action;
use crate::replica::fair_use::user::User;
use crate::replica::notifications::pushes::{OutgoingPush, PushContent, PushEnd, Subscriber};
use crate::replica::notifications::test_notifications::TestNotifications;
use crate::replica::requests::Requests;
use crate::replica::requests::metrics::RequestMetrics;
use crate::replica::requests::write_queue::{WriteRequest, WriteWaiter};
use crate::session::delivery::backlog::Backlog;
use crate::session::messages::{
    AsOf, LoginConfirmed, PushTest, PushTestResult, RetryLater, SessionId, SessionResponse, SessionUpdate, Slot,
};
use crate::wire::PeerLine;

/// How often the tickets of open connections count as used, because a browser can stay connected for weeks.
const TICKET_SWEEP_INTERVAL: Duration = Duration::from_secs(15 * 60);

/// Everything that a replica knows about its client sessions.
#[derive(Debug, Default)]
pub(crate) struct Clients {
    pub registry: Registry,
    pub receipts: Receipts,
    pub online: Online,
    pub lingering: LingeringLogins,
    pub typing: TypingRelay,
    pub metrics: RequestMetrics,
    logins: Logins<AccountId>,
    ticket_uses: Logins<TicketId>,
    next_ticket_sweep: Option<Instant>,
    outage: OutageNotes,
    push_tests: TestNotifications,
}

impl Clients {
    /// Registers a new session. If the replica is shutting down, the session is ended with `bye_code`.
    pub fn open(&mut self, cx: &Context, session: SessionId, user: User, backlog: Backlog, bye_code: Option<ByeCode>) {
        self.registry.open(session, user, backlog);
        if let Some(code) = bye_code {
            self.registry.notify(session, SessionUpdate::Drain(code));
        }
        self.outage.on_opened(cx, &mut self.registry, session);
    }

    /// Forgets a session whose connection has ended.
    pub fn close(&mut self, cx: &mut Context, session: SessionId) {
        if let Some(name) = self.registry.close(session) {
            self.announce_logout(cx, &name);
        }
    }

    /// Logs a session out.
    pub fn log_out(&mut self, cx: &mut Context, session: SessionId) {
        if let Some(name) = self.registry.log_out(session) {
            self.announce_logout(cx, &name);
        }
    }

    /// Counts one more session of the account `name`, and tells the other replicas if it is the first.
    pub fn announce_login(&mut self, cx: &mut Context, name: &Name) {
        if let Some(presence) = self.online.enter(name) {
            cx.send_to_all_peers(PeerLine::Presence(presence));
        }
    }

    /// Counts one session fewer of the account `name`, and tells the other replicas if it was the last.
    pub fn announce_logout(&mut self, cx: &mut Context, name: &Name) {
        if let Some(presence) = self.online.leave(name) {
            cx.send_to_all_peers(PeerLine::Presence(presence));
        }
        self.announce_lingering(cx);
    }

    #[inline]
    fn announce_lingering(&mut self, cx: &mut Context) {
        for line in self.registry.lingering.drain(..) {
            self.lingering.announce(cx, line);
        }
    }

    /// Queues a login of `account` to be recorded in the state.
    pub fn record_login(&mut self, cx: &Context, account: AccountId) {
        self.logins.add(account, (account, cx.agreed_time()), cx.now.at);
    }

    fn record_ticket_use(&mut self, cx: &Context, account: AccountId, ticket: TicketId) {
        self.ticket_uses.add(ticket, (account, ticket.0), cx.now.at);
    }

    /// Returns the number of this replica's connections that receive a message to this account or room.
    pub fn count_readers(&self, to: &Name) -> u32 {
        if to.is_room() { self.registry.member_count(to) } else { self.online.session_count(to) }
    }

    /// Passes the effect of an applied entry on to the sessions that it concerns.
    #[inline]
    pub fn on_applied(&mut self, cx: &mut Context, effect: Effect) {
        for name in self.registry.on_applied(effect) {
            self.announce_logout(cx, &name);
        }
        self.announce_lingering(cx);
    }

    /// Notifies the sessions of an outage, and proposes entries for the recent logins and uses of tickets.
    pub fn tick(&mut self, cx: &mut Context, requests: &mut Requests) {
        self.outage.tick(cx, &mut self.registry);
        let now = cx.now.at;
        if self.next_ticket_sweep.is_none_or(|due| due <= now) {
            self.next_ticket_sweep = Some(now + TICKET_SWEEP_INTERVAL);
            for (account, ticket) in self.registry.tickets_in_use() {
                self.record_ticket_use(cx, account, ticket);
            }
        }
        let due =
            [(ActivityKind::Login, self.logins.take(now)), (ActivityKind::TicketUsed, self.ticket_uses.take(now))];
        for (activity_kind, accounts) in due {
            if !accounts.is_empty() {
                let command = Command::ActivityRecord { activity_kind, accounts };
                requests.write(cx, &command, WriteRequest::internal(WriteWaiter::Nobody, now));
            }
        }
    }

    /// Answers a request whose response does not depend on the stored chat state.
    pub fn answer(&mut self, session: SessionId, slot: Slot, response: Result<SessionResponse, RetryLater>) {
        self.registry.answer(session, slot, response, AsOf::default());
    }

    /// Answers a write that was applied as the entry at `index`.
    #[inline]
    pub fn answer_write(
        &mut self,
        cx: &Context,
        (session, slot): (SessionId, Slot),
        arrived: Instant,
        index: Index,
        outcome: Outcome,
    ) {
        match outcome {
            Outcome::Sent { .. } => self.metrics.stored.add(cx.now.at.duration_since(arrived)),
            Outcome::Refused(_) => self.metrics.refused += 1,
            _ => {}
        }
        let response = SessionResponse::Outcome(outcome);
        self.registry.answer_applied(session, slot, cx.message_id_at(index), response, AsOf(index.0));
    }

    /// Tells a session that its write ended without a known outcome, and why its client should retry.
    pub fn refuse_write(&mut self, session: SessionId, slot: Slot, why: RetryLater) {
        self.metrics.refused += 1;
        self.registry.answer_write(session, slot, Err(why), AsOf::default());
    }

    /// Answers a read, for which the state had applied the log up to `applied`. If the read ends a `login`, the session is logged in.
    pub fn answer_read(
        &mut self,
        cx: &mut Context,
        (session, slot): (SessionId, Slot),
        login: Option<(Name, AccountId)>,
        mut answer: Answer,
        applied: Index,
    ) {
        match &answer {
            Answer::Predict(Some(Outcome::Refused(_))) => self.metrics.refused += 1,
            // Every port checks a ticket with this read.
            Answer::CheckTicket((principal, ticket)) => self.record_ticket_use(cx, principal.id, *ticket),
            _ => {}
        }
        self.complete(cx, session, &mut answer, applied);
        let response = match login {
            None => SessionResponse::Answer(answer),
            Some(login) => SessionResponse::LoginConfirmed(self.finish_login(cx, session, login, answer, applied)),
        };
        self.registry.answer(session, slot, Ok(response), AsOf(applied.0));
    }

    /// Adds the values that this replica knows, but its state does not.
    fn complete(&self, cx: &Context, session: SessionId, answer: &mut Answer, applied: Index) {
        match answer {
            Answer::ListMembers((members, _)) => {
                for member in members {
                    member.online = self.online.is_online(member.name.as_str(), |id| cx.cluster.is_silent(id));
                }
            }
            Answer::ListDevices(devices) if let Some(account) = self.registry.account(session) => {
                devices.lingering = self.lingering.list(account, (cx.id(), session));
                // Another replica may have applied more of the log.
                devices.lingering.retain(|(former, _)| devices.tickets.iter().all(|ticket| ticket.id != former.id));
            }
            // A read mark cannot be newer than the newest entry.
            Answer::FindReadPosition(ReadPosition { current_mark, up_to, .. }) => {
                *up_to = cx.message_id_at(applied).min(*up_to).max(current_mark.up_to)
            }
            _ => {}
        }
    }

    fn finish_login(
        &mut self,
        cx: &mut Context,
        session: SessionId,
        (name, account): (Name, AccountId),
        answer: Answer,
        applied: Index,
    ) -> Result<LoginConfirmed, ErrCode> {
        match answer {
            Answer::FinishLogin(LoggedIn { undelivered, rooms, ticket }) if self.registry.contains(session) => {
                if let Some(previous) = self.registry.log_in(session, name, account, rooms) {
                    self.announce_logout(cx, &previous);
                }
                if let Some(ticket) = ticket {
                    self.registry.set_own_ticket(session, ticket);
                }
                self.record_login(cx, account);
                Ok(LoginConfirmed { pushes_after: cx.message_id_at(applied), undelivered })
            }
            answer => {
                // The other replicas were told that the account is online.
                self.announce_logout(cx, &name);
                // Without a refusal, the connection is gone, and nobody reads the answer.
                Err(if let Answer::Refused(why) = answer { why } else { ErrCode::NoSuchUser })
            }
        }
    }

    /// Sends a Web Push test notification for a session, whether this replica leads or not. The session has checked that the push service's
    /// host is allowed.
    pub fn begin_push_test(&mut self, cx: &mut Context, session: SessionId, slot: Slot, test: PushTest) {
        let PushTest { subscription, key, name, is_page } = test;
        match self.push_tests.begin(&subscription, (session, slot), cx.now.at) {
            Ok(()) => {
                let push = OutgoingPush { subscription, key, chat: name, content: PushContent::Test { is_page } };
                cx.act(Action::Push(Box::new(push)));
            }
            Err(why) => self.answer(session, slot, Err(why)),
        }
    }

    /// Answers the session that waits for a test notification.
    pub fn on_push_test_ended(&mut self, subscriber: Subscriber, end: PushEnd) {
        self.metrics.count_push(end);
        let result = match end {
            PushEnd::Done => PushTestResult::Accepted,
            PushEnd::Gone => PushTestResult::Gone,
            PushEnd::Refused | PushEnd::Failed(_) => PushTestResult::Refused,
        };
        if let Some((session, slot)) = self.push_tests.end(subscriber) {
            self.answer(session, slot, Ok(SessionResponse::PushTested(result)));
        }
    }
}

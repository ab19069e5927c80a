//! Starts barriers: the requests that read or change the connection's state, and so run alone. Most of them have an `async` handler
//! ([`super::handlers`]).

use chat::{Answer, Command, ErrCode, Key, KeyLogin, LineItem, Name, Outcome, Principal, Reply, Request, reads};

use super::barrier::{Deliver, Step};
use super::core::SessionCore;
use super::handlers::codes::codes;
use super::handlers::tickets::hash;
use super::handlers::{
    DeviceOwner, accept, accept_key, activity, archived_rooms, blocked, calendar, cards, chats, company, contact,
    create, create_integration, create_link, describe_link, device, file, find, groups, handle_change, help, history,
    host_setup, incidents, job_heartbeats, levels, list, list_integrations, list_links, login, logout, look_back,
    members, mentions, newcomers, oncall, own_calendar, passwd, people, pins, profile, push, read, redeem, reply,
    revoke, room_levels, rooms, schedule, shifts, skim, status, thread, threads, ticket, top_level, traits, typing,
    unread_marks, watch_typing, who, whois,
};
use super::jobs::JobResult;
use super::messages::{FileRequest, RetryLater, SessionResponse, unknown};
use crate::session::handlers::context::HandlerSignal;

impl SessionCore {
    /// Starts a barrier. No other request may be in progress, and if the answer can have many lines, the output must have room for a page.
    /// `cost` is the length of its line in bytes.
    pub(super) fn begin_barrier(&mut self, key: Option<Key>, cost: usize, request: Request) {
        let bytes_max = if self.barrier_op.expects_page(&request) { self.expect_page() } else { 0 };
        let is_login_attempt =
            matches!(request, Request::Create { .. } | Request::Login { .. } | Request::Redeem { .. });
        self.open_barrier(key.clone(), cost, is_login_attempt);
        match (request, self.principal.clone()) {
            (Request::Create { name, password }, _) => self.start_handler(|ctx| create(ctx, name, password)),
            (Request::Login { name, password }, _) => self.start_handler(|ctx| login(ctx, name, password)),
            (Request::Redeem { token, name, password }, _) => {
                self.start_handler(|ctx| redeem(ctx, token, name, password))
            }
            (Request::Company(request), me) => {
                let password = self.password_fingerprint;
                self.start_handler(|ctx| company(ctx, me, password, request));
            }
            (Request::Link(token), _) => self.start_handler(|ctx| describe_link(ctx, token)),
            (Request::Revoke { name, ticket }, _) => self.start_handler(|ctx| revoke(ctx, name, ticket)),
            (Request::List { pattern, after }, _) => self.start_handler(|ctx| list(ctx, pattern, after)),
            (Request::Who { pattern }, _) => self.start_handler(|ctx| who(ctx, pattern)),
            (Request::Help, _) => self.start_handler(|ctx| help(ctx, bytes_max)),
            (Request::Codes, _) => self.start_handler(codes),
            (Request::Status, _) => self.start_handler(status),
            (Request::Logout, Some(principal)) => self.start_handler(|ctx| logout(ctx, principal.name)),
            (Request::Passwd { new }, Some(principal)) => {
                let password_fingerprint = self.password_fingerprint;
                self.start_handler(|ctx| passwd(ctx, principal, password_fingerprint, new));
            }
            (Request::Ticket { ends }, Some(principal)) => {
                let wanted = self.ticket_action(ends);
                self.start_handler(|ctx| ticket(ctx, principal, wanted));
            }
            (Request::Push(request), Some(principal)) => {
                let ticket = self.ticket.as_ref().map(|ticket| hash(&ticket.text));
                self.start_handler(|ctx| push(ctx, principal, ticket, request));
            }
            (Request::Contact(request), Some(principal)) => {
                let password = self.password_fingerprint;
                let ticket = self.ticket.as_ref().map(|ticket| hash(&ticket.text));
                self.start_handler(|ctx| contact(ctx, principal, password, ticket, request));
            }
            (Request::Device(request), Some(principal)) => {
                let ticket = self.ticket.as_ref().map(|ticket| hash(&ticket.text));
                let owner = DeviceOwner { principal, password: self.password_fingerprint, ticket };
                self.start_handler(|ctx| device(ctx, owner, request));
            }
            (Request::Change(change), Some(principal)) => {
                self.start_handler(|ctx| handle_change(ctx, principal, key, change));
            }
            (Request::Rooms { pattern, after }, Some(Principal { id, .. })) => {
                self.start_handler(|ctx| rooms(ctx, id, pattern, after));
            }
            (Request::Members { room, after }, Some(Principal { id, .. })) => {
                self.start_handler(|ctx| members(ctx, id, room, after));
            }
            (Request::Chats { after, limit, counts_top_level }, Some(principal)) => {
                let query = reads::ListChats { principal, after, limit: limit as usize };
                self.start_handler(|ctx| chats(ctx, query, counts_top_level));
            }
            (Request::Read { chat, up_to }, Some(Principal { id, .. })) => {
                self.start_handler(|ctx| read(ctx, id, chat, up_to));
            }
            (Request::History { with, page, limit }, Some(Principal { id: account, .. })) => {
                let query = reads::ReadHistory { account, with, page, limit: limit as usize, bytes_max };
                self.start_handler(|ctx| history(ctx, query));
            }
            (Request::Thread { id, page, limit }, Some(Principal { id: account, .. })) => {
                let query = reads::SelectThread { account, id, page, limit: limit as usize };
                self.start_handler(|ctx| thread(ctx, query));
            }
            (Request::Threads { ids, with_details }, Some(Principal { id, .. })) => {
                self.start_handler(|ctx| threads(ctx, id, ids, with_details))
            }
            (Request::TopLevel { room, page, limit }, Some(Principal { id, .. })) => {
                self.start_handler(|ctx| top_level(ctx, id, room, page, limit as usize))
            }
            (Request::Activity(wanted), Some(Principal { id, .. })) => {
                self.start_handler(|ctx| activity(ctx, id, wanted))
            }
            (Request::Skim { room, up_to }, Some(principal)) => {
                self.start_handler(|ctx| skim(ctx, principal, room, up_to))
            }
            (Request::Reply { id, text, is_broadcast }, Some(principal)) => {
                self.start_handler(|ctx| reply(ctx, principal, key, id, text, is_broadcast))
            }
            (Request::Find(wanted), Some(principal)) => self.start_handler(|ctx| find(ctx, principal, wanted)),
            (Request::UnreadMarks, Some(Principal { id, .. })) => self.start_handler(|ctx| unread_marks(ctx, id)),
            (Request::ArchivedRooms { after }, Some(Principal { id, .. })) => {
                self.start_handler(|ctx| archived_rooms(ctx, id, after))
            }
            (Request::WatchTyping(is_on), Some(_)) => self.start_handler(|ctx| watch_typing(ctx, is_on)),
            (Request::Typing { chat, root, is_active }, Some(principal)) => {
                self.start_handler(|ctx| typing(ctx, principal, chat, root, is_active))
            }
            (Request::Levels, Some(principal)) => self.start_handler(|ctx| levels(ctx, principal)),
            (Request::RoomLevels(room), Some(Principal { id, .. })) => {
                self.start_handler(|ctx| room_levels(ctx, id, room))
            }
            (Request::Blocked, Some(Principal { id, .. })) => self.start_handler(|ctx| blocked(ctx, id)),
            (Request::OnCall { room, at }, Some(Principal { id, .. })) => {
                self.start_handler(|ctx| oncall(ctx, id, room, at))
            }
            (Request::Incidents { scope, with_details }, Some(Principal { id, .. })) => {
                self.start_handler(|ctx| incidents(ctx, id, scope, with_details))
            }
            (Request::Cards(ids), Some(Principal { id, .. })) => {
                self.start_handler(|ctx| cards(ctx, id, ids.as_slice().to_vec()))
            }
            (Request::LookBack(wanted), Some(Principal { id, .. })) => {
                self.start_handler(|ctx| look_back(ctx, id, wanted))
            }
            (Request::Shifts(request), Some(Principal { id, .. })) => {
                self.start_handler(|ctx| shifts(ctx, id, request))
            }
            (Request::Schedule(request), Some(principal)) => {
                self.start_handler(|ctx| schedule(ctx, principal, request))
            }
            (Request::JobHeartbeats(room), Some(Principal { id, .. })) => {
                self.start_handler(|ctx| job_heartbeats(ctx, id, room))
            }
            (Request::People { after, text }, Some(_)) => self.start_handler(|ctx| people(ctx, after, text)),
            (Request::Whois(names), Some(_)) => self.start_handler(|ctx| whois(ctx, names)),
            (Request::Profile, Some(Principal { id, .. })) => self.start_handler(|ctx| profile(ctx, id)),
            (Request::Pins(room), Some(Principal { id, .. })) => self.start_handler(|ctx| pins(ctx, id, room)),
            (Request::Mentions(message), Some(Principal { id, .. })) => {
                self.start_handler(|ctx| mentions(ctx, id, message))
            }
            (Request::Groups, Some(Principal { id, .. })) => self.start_handler(|ctx| groups(ctx, id)),
            (Request::Traits(names), Some(Principal { id, .. })) => self.start_handler(|ctx| traits(ctx, id, names)),
            (Request::Newcomers { after }, Some(Principal { id, .. })) => {
                self.start_handler(|ctx| newcomers(ctx, id, after))
            }
            (Request::Accept(token), Some(principal)) => self.start_handler(|ctx| accept(ctx, principal, token)),
            (Request::Links, Some(Principal { id, .. })) => self.start_handler(|ctx| list_links(ctx, id)),
            (Request::HostSetup, Some(Principal { id, .. })) => self.start_handler(|ctx| host_setup(ctx, id)),
            (Request::CreateLink(request), Some(principal)) => {
                let password_fingerprint = self.password_fingerprint;
                self.start_handler(|ctx| create_link(ctx, principal, password_fingerprint, request));
            }
            (Request::Integrations { room, with_readings }, Some(Principal { id, .. })) => {
                self.start_handler(|ctx| list_integrations(ctx, id, room, with_readings))
            }
            (Request::CreateIntegration { room, purpose, name }, Some(principal)) => {
                let password_fingerprint = self.password_fingerprint;
                self.start_handler(|ctx| create_integration(ctx, principal, password_fingerprint, room, purpose, name));
            }
            (Request::Delete, Some(principal)) => self.begin_delete(principal),
            (Request::Deliver { limit }, Some(_)) => self.barrier().step = Step::Deliver(Deliver::new(limit)),
            (
                Request::Send { .. }
                | Request::Erase { .. }
                | Request::Ack { .. }
                | Request::Manual
                | Request::Ping { .. }
                | Request::Quit,
                _,
            ) => unreachable!("the request is pipelined"),
            (_, None) => unreachable!("the request was checked to need a login"),
        }
    }

    /// Starts a request of the HTTP listener about a file. Returns `false` if it must wait until earlier requests are answered.
    pub(super) fn begin_file(&mut self, item: &LineItem, key: Option<Key>, asked: FileRequest) -> bool {
        let Some(principal) = self.principal.clone() else {
            return self.refuse(item, &Reply::err(ErrCode::NotLoggedIn));
        };
        self.next_line_is_blocked = !self.replies.is_empty();
        if !self.next_line_is_blocked {
            self.open_barrier(key, 0, false);
            self.start_handler(|ctx| file(ctx, principal, asked));
        }
        !self.next_line_is_blocked
    }

    /// Starts the HTTP listener's request for the calendar of a room or a person. Returns `false` if it must wait, like
    /// [`Self::begin_file`].
    pub(super) fn begin_calendar(&mut self, item: &LineItem, name: Name) -> bool {
        let Some(principal) = self.principal.clone() else {
            return self.refuse(item, &Reply::err(ErrCode::NotLoggedIn));
        };
        self.next_line_is_blocked = !self.replies.is_empty();
        if self.next_line_is_blocked || !self.has_room_for_page() {
            return false;
        }
        self.expect_page();
        self.open_barrier(None, 0, false);
        if name.is_room() {
            self.start_handler(|ctx| calendar(ctx, principal.id, name));
        } else {
            self.start_handler(|ctx| own_calendar(ctx, principal, name));
        }
        true
    }

    /// Starts the HTTP listener's check of an integration key. Returns `false` if it must wait, like [`Self::begin_file`].
    pub(super) fn begin_key_login(&mut self, login: KeyLogin) -> bool {
        self.next_line_is_blocked = !self.replies.is_empty();
        if !self.next_line_is_blocked {
            self.open_barrier(None, 0, false);
            self.start_handler(|ctx| accept_key(ctx, login));
        }
        !self.next_line_is_blocked
    }

    pub(super) fn barrier_answered(&mut self, result: Result<SessionResponse, RetryLater>) {
        if let Ok(SessionResponse::Kept | SessionResponse::PushTested(_) | SessionResponse::PhoneTested(_)) = result {
            // These steps have their own time limits, so the timeout of the request starts again.
            self.barrier().arrived = self.now;
        }
        match (std::mem::replace(&mut self.barrier().step, Step::Next), result) {
            (Step::RunningHandler(handler), result) => self.resume_handler(handler, HandlerSignal::Answered(result)),
            (Step::Ack(acking), result) => self.ack_answered(acking, result),
            (Step::Delete(deleting), result) => self.delete_answered(deleting, result),
            (_, Err(later)) => self.finish(&later.into()),
            (_, Ok(SessionResponse::Answer(Answer::Refused(code)))) => self.finish(&Reply::err(code)),
            (Step::Deliver(deliver), Ok(SessionResponse::Answer(answer))) => {
                self.barrier().step = Step::Deliver(deliver);
                self.deliver_answered(answer);
            }
            (Step::Predict(command), Ok(SessionResponse::Answer(Answer::Predict(outcome)))) => {
                self.on_write_checked(command, outcome)
            }
            (step, done) => self.on_unexpected_answer(&step, &done),
        }
    }

    pub(super) fn barrier_job_done(&mut self, done: JobResult) {
        match std::mem::replace(&mut self.barrier().step, Step::Next) {
            Step::RunningHandler(handler) => self.resume_handler(handler, HandlerSignal::JobFinished(done)),
            step => self.on_unexpected_answer(&step, &done),
        }
    }

    /// Checks, as a barrier, whether a write would be refused, and submits it if not. No other request may be in progress.
    pub(super) fn check_before_write(&mut self, key: Option<Key>, cost: usize, command: Command) {
        self.open_barrier(key, cost, false);
        self.predict_next(command.clone(), Step::Predict(command));
    }

    fn on_write_checked(&mut self, command: Command, outcome: Option<Outcome>) {
        if let Some(outcome) = outcome {
            self.finish(&outcome.reply(&command).unwrap_or(unknown()));
        } else if let Some(barrier) = self.barrier.take() {
            self.write(barrier.key.as_ref(), barrier.cost, command);
        }
    }
}

/// Returns whether the request may run concurrently with others. All other requests run alone.
pub(super) fn is_pipelined(request: &Request) -> bool {
    matches!(
        request,
        Request::Send { .. }
            | Request::Erase { .. }
            | Request::Manual
            | Request::Ack { .. }
            | Request::Ping { .. }
            | Request::Quit
    )
}

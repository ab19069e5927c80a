//! Starts barriers: the requests that read or change the connection's state, and so run alone. Most of them have an `async` handler
//! ([`super::handlers`]).

use chat::{
    Answer, Command, ErrCode, Key, KeyLogin, LineItem, Name, Outcome, Principal, Reply, Request, TicketHash, reads,
};

use super::barrier::{Deliver, Step};
use super::core::SessionCore;
use super::handlers::tickets::devices::{self, DeviceOwner};
use super::handlers::tickets::{self, hash, push};
use super::handlers::{
    activity, changes, codes, company, contacts, create, help, history, host_setup, integrations, links, login,
    look_back, mentions, names, paging, people, rooms, schedule, shifts, status, threads, top_level, typing,
};
use super::jobs::JobResult;
use super::messages::{RetryLater, SessionResponse, unknown};
use crate::session::handlers::context::{HandlerContext, HandlerResult, HandlerSignal};

impl SessionCore {
    /// Starts a barrier. No other request may be in progress, and if the answer can have many lines, the output must have room for a page.
    /// `cost` is the length of its line in bytes.
    pub(super) fn begin_barrier(&mut self, key: Option<Key>, cost: usize, request: Request) {
        let bytes_max = if self.barrier_op.expects_page(&request) { self.expect_page() } else { 0 };
        let is_login_attempt =
            matches!(request, Request::Create { .. } | Request::Login { .. } | Request::Redeem { .. });
        self.open_barrier(key, cost, is_login_attempt);
        let password = self.password_fingerprint;
        match request {
            Request::Create { name, password } => self.start(|ctx| create::create(ctx, name, password)),
            Request::Login { name, password } => self.start(|ctx| login::login(ctx, name, password)),
            Request::Redeem { token, name, password } => self.start(|ctx| links::redeem(ctx, token, name, password)),
            Request::Company(request) => {
                let me = self.principal.clone();
                self.start(|ctx| company::company(ctx, me, password, request));
            }
            Request::Link(token) => self.start(|ctx| links::describe_link(ctx, token)),
            Request::Revoke { name, ticket } => self.start(|ctx| tickets::revoke(ctx, name, ticket)),
            Request::List { pattern, after } => self.start(|ctx| names::list(ctx, pattern, after)),
            Request::Who { pattern } => self.start(|ctx| names::who(ctx, pattern)),
            Request::Help => self.start(|ctx| help::help(ctx, bytes_max)),
            Request::Codes => self.start(codes::codes),
            Request::Status => self.start(status::status),
            request => self.begin_logged_in(request, bytes_max),
        }
    }

    /// Starts the handler of a request that needs a login. `bytes_max` is the size of the page that is reserved for its reply.
    fn begin_logged_in(&mut self, request: Request, bytes_max: usize) {
        let me = self.principal.clone().expect("the request was checked to need a login");
        let account = me.id;
        let password = self.password_fingerprint;
        match request {
            Request::Logout => self.start(|ctx| login::logout(ctx, me.name)),
            Request::Passwd { new } => self.start(|ctx| create::passwd(ctx, me, password, new)),
            Request::Ticket { ends } => {
                let wanted = self.ticket_action(ends);
                self.start(|ctx| tickets::ticket(ctx, me, wanted));
            }
            Request::Push(request) => {
                let ticket = self.ticket_hash();
                self.start(|ctx| push::push(ctx, me, ticket, request));
            }
            Request::Contact(request) => {
                let ticket = self.ticket_hash();
                self.start(|ctx| contacts::contact(ctx, me, password, ticket, request));
            }
            Request::Device(request) => {
                let owner = DeviceOwner { principal: me, password, ticket: self.ticket_hash() };
                self.start(|ctx| devices::device(ctx, owner, request));
            }
            Request::Change(change) => {
                let key = self.barrier().key.clone();
                self.start(|ctx| changes::handle_change(ctx, me, key, change));
            }
            Request::Rooms { pattern, after } => self.start(|ctx| rooms::rooms(ctx, account, pattern, after)),
            Request::Members { room, after } => self.start(|ctx| rooms::members(ctx, account, room, after)),
            Request::Chats { after, limit, counts_top_level } => {
                let query = reads::ListChats { principal: me, after, limit: limit as usize };
                self.start(|ctx| rooms::chats(ctx, query, counts_top_level));
            }
            Request::Read { chat, up_to } => self.start(|ctx| rooms::read(ctx, account, chat, up_to)),
            Request::History { with, page, limit } => {
                let query = reads::ReadHistory { account, with, page, limit: limit as usize, bytes_max };
                self.start(|ctx| history::history(ctx, query));
            }
            Request::Thread { id, page, limit } => {
                self.start(|ctx| {
                    threads::thread(ctx, reads::SelectThread { account, id, page, limit: limit as usize })
                });
            }
            Request::Threads { ids, with_details } => {
                self.start(|ctx| threads::threads(ctx, account, ids, with_details))
            }
            Request::TopLevel { room, page, limit } => {
                self.start(|ctx| top_level::top_level(ctx, account, room, page, limit as usize))
            }
            Request::Activity(wanted) => self.start(|ctx| activity::activity(ctx, account, wanted)),
            Request::Skim { room, up_to } => self.start(|ctx| activity::skim(ctx, me, room, up_to)),
            Request::Reply { id, text, is_broadcast } => {
                self.start(|ctx| changes::reply(ctx, me, id, text, is_broadcast))
            }
            Request::Find(wanted) => self.start(|ctx| history::find(ctx, me, wanted)),
            Request::UnreadMarks => self.start(|ctx| activity::unread_marks(ctx, account)),
            Request::Stars => self.start(|ctx| activity::stars(ctx, account)),
            Request::Versions(chats) => self.start(|ctx| history::versions(ctx, account, chats)),
            Request::Saved => self.start(|ctx| activity::saved(ctx, account)),
            Request::ArchivedRooms { after } => self.start(|ctx| rooms::archived_rooms(ctx, account, after)),
            Request::WatchTyping(is_on) => self.start(|ctx| typing::watch_typing(ctx, is_on)),
            Request::Typing { chat, root, is_active } => {
                self.start(|ctx| typing::typing(ctx, me, chat, root, is_active))
            }
            Request::Levels => self.start(|ctx| changes::levels(ctx, me)),
            Request::RoomLevels(room) => self.start(|ctx| changes::room_levels(ctx, account, room)),
            Request::Blocked => self.start(|ctx| changes::blocked(ctx, account)),
            Request::OnCall { room, at } => self.start(|ctx| paging::oncall(ctx, account, room, at)),
            Request::Incidents { scope, with_details } => {
                self.start(|ctx| paging::incidents(ctx, account, scope, with_details))
            }
            Request::Cards(ids) => self.start(|ctx| paging::cards(ctx, account, ids.as_slice().to_vec())),
            Request::LookBack(wanted) => self.start(|ctx| look_back::look_back(ctx, account, wanted)),
            Request::Shifts(request) => self.start(|ctx| shifts::shifts(ctx, account, request)),
            Request::Schedule(request) => self.start(|ctx| schedule::schedule(ctx, me, request)),
            Request::JobHeartbeats(room) => self.start(|ctx| paging::job_heartbeats(ctx, account, room)),
            Request::People { after, text } => self.start(|ctx| people::people(ctx, after, text)),
            Request::Whois(names) => self.start(|ctx| people::whois(ctx, names)),
            Request::Profile => self.start(|ctx| people::profile(ctx, account)),
            Request::Pins(room) => self.start(|ctx| history::pins(ctx, account, room)),
            Request::Mentions(id) => self.start(|ctx| mentions::check(ctx, account, id)),
            Request::MentionReach { room, text } => self.start(|ctx| mentions::reach(ctx, me, room, text)),
            Request::Groups => self.start(|ctx| people::groups(ctx, account)),
            Request::Traits(names) => self.start(|ctx| people::traits(ctx, account, names)),
            Request::Newcomers { after } => self.start(|ctx| people::newcomers(ctx, account, after)),
            Request::Accept(token) => self.start(|ctx| links::accept(ctx, me, token)),
            Request::Links => self.start(|ctx| links::list_links(ctx, account)),
            Request::HostSetup => self.start(|ctx| host_setup::host_setup(ctx, account)),
            Request::CreateLink(request) => self.start(|ctx| links::create_link(ctx, me, password, request)),
            Request::Integrations { room, with_readings } => {
                self.start(|ctx| integrations::list_integrations(ctx, account, room, with_readings))
            }
            Request::CreateIntegration { room, purpose, name } => {
                self.start(|ctx| integrations::create_integration(ctx, me, password, room, purpose, name))
            }
            Request::Delete => self.begin_delete(me),
            Request::Deliver { limit } => self.barrier().step = Step::Deliver(Deliver::new(limit)),
            Request::Create { .. }
            | Request::Login { .. }
            | Request::Redeem { .. }
            | Request::Company(_)
            | Request::Link(_)
            | Request::Revoke { .. }
            | Request::List { .. }
            | Request::Who { .. }
            | Request::Help
            | Request::Codes
            | Request::Status => unreachable!("the request needs no login"),
            Request::Send { .. }
            | Request::Erase { .. }
            | Request::Ack { .. }
            | Request::Manual
            | Request::Ping { .. }
            | Request::Quit => unreachable!("the request is pipelined"),
        }
    }

    fn ticket_hash(&self) -> Option<TicketHash> {
        self.ticket.as_ref().map(|ticket| hash(&ticket.text))
    }

    /// Starts a request of the HTTP listener for an account. Returns `false` if it must wait until earlier requests are answered.
    pub(super) fn begin_posted<F: Future<Output = HandlerResult> + 'static>(
        &mut self,
        item: &LineItem,
        key: Option<Key>,
        handler: impl FnOnce(HandlerContext, Principal) -> F,
    ) -> bool {
        let Some(principal) = self.principal.clone() else {
            return self.refuse(item, &Reply::err(ErrCode::NotLoggedIn));
        };
        self.next_line_is_blocked = !self.replies.is_empty();
        if !self.next_line_is_blocked {
            self.open_barrier(key, 0, false);
            self.start(|ctx| handler(ctx, principal));
        }
        !self.next_line_is_blocked
    }

    /// Starts a `send` that may mention a person on call. Returns `false` if it must wait, like [`Self::begin_posted`].
    pub(super) fn begin_on_call_message(&mut self, cost: usize, command: Command) -> bool {
        self.next_line_is_blocked = !self.replies.is_empty();
        if !self.next_line_is_blocked {
            self.open_barrier(command.key().cloned(), cost, false);
            self.start(|ctx| mentions::send(ctx, command));
        }
        !self.next_line_is_blocked
    }

    /// Starts the HTTP listener's request for the calendar of a room or a person. Returns `false` if it must wait, like
    /// [`Self::begin_posted`].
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
            self.start(|ctx| paging::calendar(ctx, principal.id, name));
        } else {
            self.start(|ctx| schedule::own_calendar(ctx, principal, name));
        }
        true
    }

    /// Starts the HTTP listener's check of an integration key. Returns `false` if it must wait, like [`Self::begin_posted`].
    pub(super) fn begin_key_login(&mut self, login: KeyLogin) -> bool {
        self.next_line_is_blocked = !self.replies.is_empty();
        if !self.next_line_is_blocked {
            self.open_barrier(None, 0, false);
            self.start(|ctx| integrations::accept_key(ctx, login));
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

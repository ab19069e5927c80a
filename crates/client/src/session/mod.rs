//! The client's side of the protocol: lines in, lines and events out. Pure: [`crate::link`] reports connections, lines and the end of
//! pauses, and carries out the [`LinkAction`]s in their order.
//!
//! Promises
//! - **Every request gets one reply, in the order of the requests.**
//! - **Changes happen once.** Sends, erasures, acknowledgements, and changes of rooms and incidents have a key, and are repeated with the
//!   same key after a lost connection or `retry|UNKNOWN`. Other changes cannot have one. So a login finds out whether they were done: after
//!   `create`, `redeem` and `passwd` with the new password, after `delete` with the old one. A request that creates a link is not repeated
//!   once it may have taken effect.
//! - **Order.** Requests are repeated in their order, before newer ones. After a failure, one request is sent alone, and the next ones after
//!   its reply. But if a pipelined send gets a `retry`, later ones may have been accepted. `in_flight_max: 1` prevents this.
//! - **No request is sent in another situation** than the one for which it was made: see [`Class`].
//! - The account is logged in again on every new connection, and after a refused `create` or `login`, because the replica then ends the
//!   previous login. No other request is sent meanwhile.

mod answers;
mod incidents;
mod known;
mod patience;
mod pushes;
mod slot;
#[cfg(test)]
mod tests;
mod tickets;

use std::collections::VecDeque;
use std::time::SystemTime;

use chat::{DataLine, NoteCode, RetryCode, ServerLine};

use super::chats::Chats;
use super::line::{Chat, ChatEvent, FinalLine, Message, Remark, ReplicaHello};
use super::mailbox::{CatchUp, DeliverPage, Inbox, PAGE_MESSAGES};
use super::options::{ClientOptions, Fetch, Remember};
use super::request::{AccountLogin, Class, RequestKind};
use super::scout::outage_after;
use super::{ClientExtras, Event};
use incidents::HeldIncidentEvents;
pub(crate) use slot::{KeptData, RequestId};
use slot::{RequestSlot, SlotState};
use tickets::Tickets;

/// The maximum number of requests without a reply, sent or not. Further callers wait.
pub(crate) const REQUESTS_MAX: usize = 1024;

/// The upper limit for requests that are sent but unanswered. Replicas remember the newest 1,024 idempotency keys of an
/// account, so more requests could not be repeated safely.
pub(crate) const IN_FLIGHT_MAX: usize = 512;

/// The maximum number of replica addresses that a client keeps. No cluster has more replicas.
pub(crate) const SERVERS_MAX: usize = 64;

/// The capacity that the empty queue of actions keeps.
const OUTPUTS_KEPT: usize = 4;

/// The version of the protocol.
const VERSION: u64 = 1;

/// A line that was sent on this connection, and has no reply yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InFlightLine {
    /// An `ack|0`, which switches the connection to manual acknowledgement.
    Manual,
    /// A `status`, from which the client learns the addresses of the other replicas.
    Learn,
    /// A `logout` of the client's own, which makes the replica forget what it has shown on this connection.
    Logout,
    /// The login after a reconnect.
    Restore,
    /// A `ticket`, which requests a login ticket for this client.
    Ticket,
    /// A `ticket|end`, which revokes one of the client's own tickets.
    TicketEnd,
    /// The suggestion of a label for a new ticket.
    Label,
    /// A `deliver` for a page of undelivered messages.
    Page,
    /// A `chats`, or a `history` for the missed messages of one chat.
    Chats,
    /// An `ack` of the client's own.
    Ack,
    /// A `ping` of the client's own.
    Ping,
    /// A caller's request.
    Request(RequestId),
    /// A login that finds out whether a caller's request was done.
    Probe(RequestId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LinkPhase {
    /// There is no connection.
    Down,
    Greeting,
    /// The client is logging in again on a new connection.
    Restoring,
    Ready,
}

/// The complete reply to a request: its data lines and the `ok`, `retry` or `err` line that ends it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// The lines of the reply before the final one. The messages that a `deliver` request fetches are reported as
    /// events instead.
    pub data: Vec<String>,
    /// The request's idempotency key, if the caller supplied it.
    pub key: Option<String>,
    /// The `ok`, `retry` or `err` line that ended the reply.
    pub final_line: FinalLine,
}

impl Reply {
    /// Returns the lines of [`Reply::data`] that are a [`DataLine`], such as those of `oncall` and `heartbeat`.
    pub fn data_lines(&self) -> impl Iterator<Item = DataLine<'_>> {
        self.data.iter().filter_map(|line| DataLine::parse(line))
    }

    /// Returns the messages in the reply to a `history`.
    pub fn messages(&self) -> impl Iterator<Item = Message> {
        self.data.iter().filter_map(|line| Message::parse(line))
    }

    /// Returns the metadata of the reply's messages, such as edits and reactions. It requires [`ClientExtras::known_with_replies`], or
    /// [`ClientExtras::incident_events_with_replies`] for only the events of incidents.
    pub fn known(&self) -> impl Iterator<Item = ChatEvent> {
        self.data.iter().filter_map(|line| ChatEvent::parse(line))
    }

    /// Returns the chats in the reply to a `chats`.
    pub fn chats(&self) -> impl Iterator<Item = Chat> {
        self.data.iter().filter_map(|line| Chat::parse(line))
    }
}

/// An I/O action for the link to perform.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum LinkAction {
    /// Write this line and an LF.
    Line(Vec<u8>),
    /// The connection is ready.
    Up(ReplicaHello),
    Emit(Event),
    Servers(Vec<String>),
    Reply(RequestId, Reply),
    /// A request got a `retry`: call `resume` after a pause, or connect to another replica if that may help.
    RetryLater {
        elsewhere: bool,
    },
    /// Close the connection.
    Leave(&'static str),
    /// End the client, because a `quit` is complete.
    Over,
}

#[derive(Debug)]
pub(crate) struct ClientSession {
    phase: LinkPhase,
    /// The name and password with which the client logs in again.
    credentials: Option<AccountLogin>,
    tickets: Tickets,
    remember: Remember,
    /// The label for the tickets that the client creates.
    label: Option<String>,
    /// Whether the account is logged out on this connection, because a `create` or a `login` was refused.
    is_login_ended: bool,
    hello: Option<ReplicaHello>,
    /// Whether the last note on this connection said that the replica has no leader or no majority.
    has_outage: bool,
    /// The value of `progress` at the last `retry|NO_LEADER` on this connection.
    no_leader_at: Option<u64>,
    /// The requests without a reply. The id of the front one is `first`.
    slots: VecDeque<RequestSlot>,
    first: u64,
    flights: VecDeque<InFlightLine>,
    mailbox: Inbox,
    chats: Chats,
    paused: bool,
    /// Whether requests are sent one at a time. It is set after a failure, until a request is answered.
    sends_singly: bool,
    in_flight_max: usize,
    /// Whether to ask where the other replicas are.
    learns: bool,
    /// Whether the client uses TLS, and so must learn the TLS ports of other replicas.
    has_tls: bool,
    fetch: Fetch,
    fetches_on_demand: bool,
    /// Whether messages were undelivered at the login, and the program has not asked for them yet.
    leaves_undelivered: bool,
    /// Whether the next login must be preceded by a `logout`.
    needs_logout: bool,
    /// Whether connections begin with a `PROXY` line.
    is_proxy: bool,
    keeps_known: bool,
    keeps_incident_events: bool,
    gives_up_on_upgrades: bool,
    gives_up_on_late_changes: bool,
    /// Unlike a monotonic clock, this one goes on while the machine sleeps.
    wall_clock: SystemTime,
    returns_delayed_answers: bool,
    /// Whether the client's queues are limited in bytes ([`ClientExtras::bounded_in_bytes`]).
    is_bounded: bool,
    /// The held events that may be metadata of messages in the pending reply, rather than live events.
    undecided: Vec<ChatEvent>,
    incident_events: HeldIncidentEvents,
    learned: Vec<String>,
    key_prefix: String,
    keys: u64,
    /// Counts replies other than `retry`.
    progress: u64,
    outputs: VecDeque<LinkAction>,
}

impl ClientSession {
    /// Creates a session without a connection. `key_prefix` must be random, so that no other client uses the same idempotency keys.
    pub(crate) fn new(key_prefix: String, options: &ClientOptions) -> ClientSession {
        ClientSession {
            phase: LinkPhase::Down,
            credentials: None,
            tickets: Tickets::default(),
            remember: options.remember,
            label: None,
            is_login_ended: false,
            hello: None,
            has_outage: false,
            no_leader_at: None,
            slots: VecDeque::new(),
            first: 0,
            flights: VecDeque::new(),
            mailbox: Inbox::default(),
            chats: Chats::default(),
            paused: false,
            sends_singly: false,
            in_flight_max: options.in_flight_max.clamp(1, IN_FLIGHT_MAX),
            learns: options.learn_servers,
            has_tls: options.tls.is_some(),
            fetch: options.fetch,
            fetches_on_demand: false,
            leaves_undelivered: false,
            needs_logout: false,
            is_proxy: false,
            keeps_known: false,
            keeps_incident_events: false,
            gives_up_on_upgrades: false,
            gives_up_on_late_changes: false,
            wall_clock: SystemTime::UNIX_EPOCH,
            returns_delayed_answers: false,
            is_bounded: false,
            undecided: Vec::new(),
            incident_events: HeldIncidentEvents::default(),
            learned: Vec::new(),
            key_prefix,
            keys: 0,
            progress: 0,
            outputs: VecDeque::new(),
        }
    }

    pub(crate) fn with(self, extras: &ClientExtras) -> ClientSession {
        let ClientExtras {
            keeps_known,
            keeps_incident_events,
            gives_up_on_upgrades,
            gives_up_on_late_changes,
            returns_delayed_answers,
            fetches_on_demand,
            is_bounded,
            ..
        } = *extras;
        let is_proxy = extras.proxy_line.is_some();
        ClientSession {
            keeps_known,
            keeps_incident_events,
            gives_up_on_upgrades,
            gives_up_on_late_changes,
            returns_delayed_answers,
            fetches_on_demand,
            is_bounded,
            is_proxy,
            label: extras.label.clone(),
            ..self
        }
    }

    // ---- what the link tells --------------------------------------------------------------------------------------

    /// Sets the time for the requests, lines and pauses that follow.
    pub(crate) fn set_wall_clock(&mut self, now: SystemTime) {
        self.wall_clock = now;
    }

    pub(crate) fn connected(&mut self) {
        self.phase = LinkPhase::Greeting;
    }

    /// Handles the loss of the connection. Unanswered requests are requeued, and marked as possibly done.
    pub(crate) fn lost(&mut self) {
        self.decide_at_end(false);
        self.phase = LinkPhase::Down;
        self.is_login_ended = false;
        self.needs_logout = false;
        self.has_outage = false;
        self.no_leader_at = None;
        self.paused = false;
        self.sends_singly = true;
        let catching_up = self.mailbox.catch_up != CatchUp::Done;
        self.mailbox.new_era(self.credentials.as_ref().map_or("", |who| &who.name));
        if catching_up {
            self.mailbox.catch_up = CatchUp::Wanted;
        }
        self.chats.put_back();
        for flight in std::mem::take(&mut self.flights) {
            if let InFlightLine::Request(id) | InFlightLine::Probe(id) = flight
                && let Some(slot) = self.slot(id)
            {
                slot.requeue(true);
            }
        }
        self.mark_answers_as_delayed();
        self.settle_where(|slot| slot.maybe_done && slot.kind == RequestKind::CreateLink);
        self.quit_is_done();
    }

    /// Handles a line from the replica.
    pub(crate) fn line(&mut self, line: &str) {
        let owned = str::to_owned;
        match (self.phase, ServerLine::parse(line)) {
            (LinkPhase::Down, _) => {}
            (_, ServerLine::Bye { code, text }) => {
                self.emit(Event::Bye(Remark { code: owned(code.as_str()), text: text.into_owned() }));
                self.leave("the replica closed the connection");
            }
            (LinkPhase::Greeting, ServerLine::Hello { version: VERSION, replica, cluster, cluster_id }) => {
                self.greeted(ReplicaHello { replica, cluster: owned(cluster), cluster_id: owned(cluster_id) });
            }
            (LinkPhase::Greeting, _) => self.leave("its greeting is not that of a Plainsong replica"),
            (_, ServerLine::Final { key, reply: _ }) => self.final_line(key, FinalLine::from_wire(line, key)),
            (_, ServerLine::Msg { id, from, to, time, text }) => {
                self.message(Message { id, from: owned(from), to: owned(to), time, text: owned(text) });
            }
            (_, ServerLine::Note { code, text }) => {
                if let Some(has_outage) = outage_after(code.as_str()) {
                    self.has_outage = has_outage;
                    self.no_leader_at = None;
                }
                if code == NoteCode::LoggedOut.into() {
                    if self.may_have_new_password() {
                        // Perhaps this client's own `passwd` has ended this login: the next one will show it.
                        self.on_login_refused();
                        return;
                    }
                    self.switch_account(None);
                    self.abandon_uncertain();
                }
                self.emit(Event::Note(Remark { code: owned(code.as_str()), text: text.into_owned() }));
            }
            (_, ServerLine::Event { chat, time, what, by, value }) => {
                let chat = owned(chat);
                let what = owned(what);
                let by = owned(by);
                self.on_chat_event(ChatEvent { chat, time, what, by, value: owned(value) });
            }
            (_, ServerLine::Hello { .. }) => self.leave("it sent a second greeting"),
            (_, ServerLine::Other(_)) => match DataLine::parse(line) {
                Some(DataLine::Past { id, time, .. }) => self.past(id, time, line),
                _ => self.data(line),
            },
        }
    }

    /// Queues a caller's request line, and returns its id. `kept` says which data lines of the reply to keep.
    pub(crate) fn request_keeping(&mut self, line: &[u8], kept: KeptData) -> RequestId {
        let id = RequestId(self.first + self.slots.len() as u64);
        let keys = &mut self.keys;
        let prefix = &self.key_prefix;
        let mut slot = RequestSlot::new(line, kept, || {
            *keys += 1;
            format!("{prefix}.{keys}")
        });
        if self.gives_up_on_late_changes {
            let patience = patience::patience_for(&String::from_utf8_lossy(line), &slot.kind);
            slot.expires_at = patience.map(|patience| self.wall_clock + patience);
        }
        self.slots.push_back(slot);
        if !self.is_serving() {
            self.mark_answers_as_delayed();
        }
        self.pump();
        id
    }

    /// Records that the program has handled the first `position` of the messages that it was shown.
    pub(crate) fn done(&mut self, position: u64) {
        self.mailbox.done(position);
        self.pump();
    }

    /// Resumes sending after the pause that `LinkAction::RetryLater` requested.
    pub(crate) fn resume(&mut self) {
        self.paused = false;
        if self.phase == LinkPhase::Restoring && self.flights.is_empty() {
            self.restore();
        }
        self.pump();
    }

    /// Sends a `ping` to check whether a silent replica is still there.
    pub(crate) fn ping(&mut self) {
        if self.phase == LinkPhase::Ready {
            self.send_line("ping|".as_bytes().to_vec(), InFlightLine::Ping);
        }
    }

    /// Gives up all requests that are waiting to be sent, whether for the first time or after a `retry` reply.
    pub(crate) fn give_up(&mut self) {
        self.settle_where(|_| true);
    }

    // ---- what the link asks ---------------------------------------------------------------------------------------

    pub(crate) fn output(&mut self) -> Option<LinkAction> {
        if self.outputs.is_empty() {
            self.outputs.shrink_to(OUTPUTS_KEPT);
        }
        self.outputs.pop_front()
    }

    pub(crate) fn has_room(&self) -> bool {
        self.slots.len() < REQUESTS_MAX
    }

    pub(crate) fn is_answer_due(&self) -> bool {
        !self.flights.is_empty() || self.phase == LinkPhase::Greeting
    }

    pub(crate) fn is_acknowledging(&self) -> bool {
        self.flights.contains(&InFlightLine::Ack)
    }

    pub(crate) fn is_greeting(&self) -> bool {
        self.phase == LinkPhase::Greeting
    }

    pub(crate) fn has_requests(&self) -> bool {
        !self.slots.is_empty()
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.phase == LinkPhase::Ready && !self.paused
    }

    /// Returns the id of the cluster if the replica has said that it has no leader, so that another one may serve better. Otherwise returns
    /// `None`.
    pub(crate) fn leaderless_cluster(&self) -> Option<&str> {
        let is_leaderless = self.has_outage || self.no_leader_at == Some(self.progress);
        self.hello.as_ref().filter(|_| is_leaderless).map(|hello| hello.cluster_id.as_str())
    }

    pub(crate) fn progress(&self) -> u64 {
        self.progress
    }

    /// Whether every request is answered, and every message that was handled is acknowledged.
    pub(crate) fn is_settled(&self) -> bool {
        let mailbox_rests = self.phase == LinkPhase::Ready && self.mailbox.is_quiescent();
        self.slots.is_empty() && (self.credentials.is_none() || self.mailbox.is_empty() || mailbox_rests)
    }

    // ---- the connection -------------------------------------------------------------------------------------------

    fn greeted(&mut self, hello: ReplicaHello) {
        // Keys and ids belong to one cluster.
        if self.hello.as_ref().is_some_and(|known| known.cluster_id != hello.cluster_id) {
            self.leave("it belongs to another cluster");
            return;
        }
        self.hello = Some(hello);
        self.phase = LinkPhase::Restoring;
        self.send_line(b"ack|0".to_vec(), InFlightLine::Manual);
        if self.learns {
            self.learned.clear();
            self.send_line(b"status|".to_vec(), InFlightLine::Learn);
        }
        self.restore();
    }

    /// Switches the session to another account, or to none.
    fn switch_account(&mut self, who: Option<AccountLogin>) {
        self.mailbox.new_era(who.as_ref().map_or("", |who| &who.name));
        if who.is_none() {
            self.chats = Chats::default();
        }
        self.credentials = who;
        self.tickets = Tickets::default();
        self.is_login_ended = false;
    }

    /// Handles a refused `create`, `login` or `redeem`, which has also ended the previous login.
    fn on_login_refused(&mut self) {
        if let Some(who) = &self.credentials {
            self.mailbox.new_era(&who.name);
            self.is_login_ended = true;
        }
    }

    /// Whether a `passwd` or a `redeem` of this client may have been done on a connection that was lost.
    fn may_have_new_password(&self) -> bool {
        self.slots.iter().any(|slot| {
            matches!(slot.kind, RequestKind::Passwd(_) | RequestKind::Redeem(_))
                && slot.probe(self.credentials.as_ref()).is_some()
        })
    }

    fn has_pending_login(&self) -> bool {
        self.slots
            .iter()
            .find(|slot| slot.state == SlotState::Waiting)
            .is_some_and(|slot| slot.kind.login().is_some() || slot.probe(self.credentials.as_ref()).is_some())
    }

    fn ready(&mut self) {
        self.phase = LinkPhase::Ready;
        if !std::mem::take(&mut self.is_login_ended) {
            self.outputs.extend(self.hello.clone().map(LinkAction::Up));
        }
    }

    fn leave(&mut self, why: &'static str) {
        self.phase = LinkPhase::Down;
        self.outputs.push_back(LinkAction::Leave(why));
    }

    /// Handles a `retry` reply. Some codes mean that another replica may serve.
    fn on_retry(&mut self, code: Option<RetryCode>) {
        self.sends_singly = true;
        self.paused = true;
        self.mark_answers_as_delayed();
        if code == Some(RetryCode::NoLeader) {
            self.no_leader_at = Some(self.progress);
        }
        let elsewhere = match code {
            // After a note, the link looks for a replica that serves. Without a majority anywhere, leaving would only cost logins.
            Some(RetryCode::NoQuorum) => !self.has_outage,
            Some(RetryCode::NotReady | RetryCode::Draining | RetryCode::DiskFull) => true,
            Some(
                RetryCode::NoLeader | RetryCode::Unknown | RetryCode::Busy | RetryCode::SlowDown | RetryCode::Upgrading,
            )
            | None => false,
        };
        self.outputs.push_back(LinkAction::RetryLater { elsewhere });
    }

    fn mark_answers_as_delayed(&mut self) {
        if self.returns_delayed_answers {
            for slot in &mut self.slots {
                slot.is_returned |= slot.kind == RequestKind::Answer && slot.state == SlotState::Waiting;
            }
        }
    }

    // ---- sending --------------------------------------------------------------------------------------------------

    /// Sends everything that may be sent now.
    fn pump(&mut self) {
        if !self.is_serving() {
            return;
        }
        if self.is_login_ended {
            if !self.has_pending_login() {
                self.phase = LinkPhase::Restoring;
                self.restore();
                return;
            }
        } else {
            self.pump_mailbox();
            self.pump_chats();
        }
        if self.returns_delayed_answers {
            self.settle_where(|slot| slot.is_returned);
        }
        if self.gives_up_on_late_changes {
            let now = self.wall_clock;
            self.settle_where(|slot| slot.expires_at.is_some_and(|at| at < now));
        }
        while let Some(id) = self.next_to_send() {
            self.send(id);
        }
    }

    fn pump_mailbox(&mut self) {
        if self.mailbox.catch_up == CatchUp::Wanted && self.mailbox.is_clear() && !self.is_delivering() {
            self.mailbox.catch_up = CatchUp::Asked(DeliverPage::default());
            self.send_line(format!("deliver|{PAGE_MESSAGES}").into_bytes(), InFlightLine::Page);
        }
        self.pump_ack();
    }

    /// Acknowledges messages that were handled. This needs no key, because an `ack` can be repeated. Keys would displace those of sends in the
    /// replica's memory.
    fn pump_ack(&mut self) {
        if self.credentials.is_some()
            && !self.is_login_ended
            && !self.is_delivering()
            && let Some(id) = self.mailbox.take_ack()
        {
            self.send_line(format!("ack|{id}").into_bytes(), InFlightLine::Ack);
        }
    }

    /// The kinds of the requests that were sent and not answered.
    fn kinds_in_flight(&self) -> impl Iterator<Item = &RequestKind> {
        self.flights.iter().filter_map(|flight| match *flight {
            InFlightLine::Request(id) | InFlightLine::Probe(id) => Some(&self.slots.get(self.position(id)?)?.kind),
            _ => None,
        })
    }

    /// Returns the first unsent request, if it may be sent now.
    fn next_to_send(&self) -> Option<RequestId> {
        let position = self.slots.iter().position(|slot| slot.state == SlotState::Waiting)?;
        let kind = &self.slots[position].kind;
        let is_apart =
            self.kinds_in_flight().any(|other| other.class() == Class::Alone || other.class() != kind.class());
        let catching_up = *kind == RequestKind::Deliver && self.mailbox.catch_up != CatchUp::Done;
        let in_flight_max = if self.sends_singly { 1 } else { self.in_flight_max };
        // A ticket can be revoked only once it has arrived.
        let awaits_ticket =
            matches!(kind, RequestKind::Logout | RequestKind::Quit) && self.flights.contains(&InFlightLine::Ticket);
        let fits = !is_apart && !awaits_ticket && !catching_up && self.kinds_in_flight().count() < in_flight_max;
        fits.then_some(RequestId(self.first + position as u64))
    }

    fn send(&mut self, id: RequestId) {
        let shown_count = self.mailbox.shown_count();
        let received = self.mailbox.received();
        let credentials = self.credentials.clone();
        if self.slot(id).is_some_and(|slot| matches!(slot.kind, RequestKind::Logout | RequestKind::Quit)) {
            self.end_tickets();
        }
        let Some(slot) = self.slot(id) else { return };
        slot.state = SlotState::InFlight;
        if slot.begun_at.is_none() {
            slot.begun_at = Some(shown_count);
            slot.received_before = received;
        }
        let (line, flight) = match slot.probe(credentials.as_ref()) {
            Some(login) => (login.login_line().into_bytes(), InFlightLine::Probe(id)),
            None => (slot.line.clone(), InFlightLine::Request(id)),
        };
        if slot.kind.class() == Class::Alone {
            // The messages belong to the present account, and a `deliver` begins after them.
            self.pump_ack();
        }
        self.send_line(line, flight);
    }

    fn emit(&mut self, event: Event) {
        self.outputs.push_back(LinkAction::Emit(event));
    }

    fn send_line(&mut self, line: Vec<u8>, flight: InFlightLine) {
        self.outputs.push_back(LinkAction::Line(line));
        self.flights.push_back(flight);
    }

    /// Returns whether a delivery is in progress, so that messages may follow that are older than some that have arrived.
    fn is_delivering(&self) -> bool {
        self.flights.contains(&InFlightLine::Page) || self.kinds_in_flight().any(|kind| *kind == RequestKind::Deliver)
    }

    fn position(&self, id: RequestId) -> Option<usize> {
        usize::try_from(id.0.checked_sub(self.first)?).ok()
    }

    fn slot(&mut self, id: RequestId) -> Option<&mut RequestSlot> {
        let position = self.position(id)?;
        self.slots.get_mut(position)
    }
}

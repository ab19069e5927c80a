//! Terminals: simulated users that type lines into real session cores. The seed decides how many bytes the kernels accept and
//! acknowledge, and when.
//!
//! Several of them share an account, on any replicas, some in manual mode. They pipeline, switch and delete accounts, stop
//! reading, and disconnect at any time. [`Conversation`] checks what each connection receives.

mod devices;
mod keys;
mod paging;
#[cfg(test)]
mod scenarios;
mod script;
mod senders;
mod team;
mod threads;
mod typing;

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use chat::{Name, PasswordHash, PushKey};
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::replica::fair_use::user::User;
use plainsong_replica::session::core::SessionCore;
use plainsong_replica::session::delivery::backlog::Backlog;
use plainsong_replica::session::jobs::{Job, JobResult};
use plainsong_replica::session::messages::{SessionId, SessionUpdate, Slot};
use plainsong_replica::session::{ListingPool, SessionConfig};

pub use senders::Senders;

use super::checkers::{Conversation, Principal, TypedRequest};
use super::world::{Event, MS, SECOND, Time, World};

/// The first session id of terminals. Those of clients are lower.
const SESSIONS_FROM: u64 = 1 << 40;
/// The accounts of terminals. Clients never log in to them. Only worlds with on-call paging use more than the first three.
const ACCOUNTS: [&str; 5] = ["pat", "pim", "poe", "pru", "pax"];
/// The first letter of those accounts and of invited and imported ones, and of no account of a client.
const ACCOUNT_PREFIX: char = 'p';
/// The rooms of terminals. Most worlds use only the first two.
const ROOMS: [&str; 6] = ["#ops", "#dev", "#lab", "#pub", "#hq", "#zoo"];
const TERMINALS: usize = 5;
const PASSWORD: &str = "pw";
/// The latency from a terminal to its replica.
const INPUT_LATENCY: Time = 200;
/// The latency from the replica to a session, which is another task on the same thread.
const UPDATE_LATENCY: Time = 10;
/// The time without an answer after which a terminal disconnects.
const ANSWER_TIMEOUT: Time = 5 * SECOND;
/// The number of bytes that a kernel accepts for a terminal that does not read.
const UNREAD_BYTES_MAX: u64 = 300;

/// An event of a terminal or its connection.
#[derive(Debug)]
pub enum TerminalEvent {
    /// The terminal takes its next step.
    Act,
    /// The session receives the next input from its inbox.
    Next,
    /// A password is hashed or checked.
    Job(Slot, JobResult),
    /// The session's next deadline has come.
    Due,
    /// The kernels transfer more bytes.
    Transfer,
    /// The replica learns that the connection is dead.
    Disconnected,
    /// The terminal learns that the replica is dead.
    Cut,
}

/// An input that is queued for a session.
#[derive(Debug)]
enum Input {
    /// Typed lines, or `None` for the end of input.
    Typed(Option<Vec<String>>),
    SessionUpdate(Vec<SessionUpdate>),
}

/// A terminal's connection, with the session core and the state of both kernels.
#[derive(Debug)]
struct Connection {
    host: usize,
    life: u64,
    session: SessionId,
    backlog: Backlog,
    /// The session core, or `None` once the process has ended.
    core: Option<Box<SessionCore>>,
    conversation: Conversation,
    /// The queued inputs. They are kept outside the event queue, where postponed events could be reordered.
    inbox: VecDeque<Input>,
    output: Vec<u8>,
    /// The number of output bytes that the replica's kernel has accepted.
    written: u64,
    acknowledged: u64,
    /// The number of output bytes that the checker has seen.
    checked: usize,
    /// The number of unacknowledged bytes that the replica's kernel accepts.
    send_buffer_bytes: u64,
    not_reading_until: Time,
    /// Whether all packets are dropped, which neither end has noticed yet.
    dead: bool,
    is_transfer_scheduled: bool,
    /// When the next deadline event of the session is scheduled.
    due: Option<Time>,
    /// Whether the session core has closed the connection.
    ended: bool,
    /// Whether the terminal has finished typing.
    input_closed: bool,
    since: Time,
}

/// A `send` with an idempotency key, which may be repeated later.
#[derive(Clone, Debug)]
struct KeyedSend {
    account: u64,
    request: String,
}

/// A simulated user who types lines into a real session core.
#[derive(Debug)]
pub struct Terminal {
    home: usize,
    connection: Option<Connection>,
    keyed_sends: Vec<KeyedSend>,
    /// The last ticket that the terminal received, with its account.
    ticket: Option<(u64, String)>,
}

impl Terminal {
    fn new(home: usize) -> Self {
        Self { home, connection: None, keyed_sends: Vec::new(), ticket: None }
    }

    pub fn is_connected(&self) -> bool {
        self.connection.is_some()
    }
}

/// Creates the terminals of a world.
pub fn create_terminals() -> Vec<Terminal> {
    (0..TERMINALS).map(Terminal::new).collect()
}

/// Returns whether a session belongs to a terminal.
pub fn is_terminal_session(session: SessionId) -> bool {
    session.0 >= SESSIONS_FROM
}

/// Returns whether terminals use the account with this name.
pub fn is_terminal_account(name: &Name) -> bool {
    name.as_str().starts_with(ACCOUNT_PREFIX)
}

pub fn session_config() -> SessionConfig {
    SessionConfig {
        replica: 1,
        cluster: "sim".to_owned(),
        cluster_id: Arc::new(OnceLock::new()),
        line_bytes: 8192,
        list: 1000,
        require_password: false,
        hides_names: false,
        standing: plainsong_replica::session::Standing::Unjudged,
        company_login: Arc::default(),
        requests_per_second: None,
        quota: chat::Quota::NONE,
        push_hosts: chat::PushHosts::new(&["push.example".to_owned()]).expect("a host name"),
        host_setup: Arc::default(),
        listings: ListingPool::default(),
        idle: None,
        send_only: false,
        keeps_alerts: None,
    }
}

impl World {
    fn terminal_of(&self, session: SessionId) -> Option<usize> {
        self.terminals
            .iter()
            .position(|terminal| terminal.connection.as_ref().is_some_and(|connection| connection.session == session))
    }

    fn schedule_terminal_event(&mut self, after: Time, terminal: usize, session: SessionId, event: TerminalEvent) {
        self.after(after, Event::Terminal { terminal, session, event: Box::new(event) });
    }

    fn queue_session_input(&mut self, after: Time, terminal: usize, session: SessionId, input: Input) {
        if let Some(connection) = &mut self.terminals[terminal].connection {
            connection.inbox.push_back(input);
            self.schedule_terminal_event(after, terminal, session, TerminalEvent::Next);
        }
    }

    /// Returns the host whose process handles the event, if any. The event waits while that process is paused.
    pub fn host_of_terminal_event(&self, terminal: usize, session: SessionId, event: &TerminalEvent) -> Option<usize> {
        let connection =
            self.terminals[terminal].connection.as_ref().filter(|connection| connection.session == session)?;
        let in_process = !matches!(event, TerminalEvent::Act | TerminalEvent::Cut);
        (in_process && connection.core.is_some()).then_some(connection.host)
    }

    pub fn notify_terminal(&mut self, session: SessionId, updates: Vec<SessionUpdate>) {
        if let Some(terminal) = self.terminal_of(session) {
            self.queue_session_input(UPDATE_LATENCY, terminal, session, Input::SessionUpdate(updates));
        } else {
            self.run_pipe(session, updates);
        }
    }

    pub fn on_terminal_event(&mut self, terminal: usize, session: SessionId, event: TerminalEvent) {
        if matches!(event, TerminalEvent::Act) {
            self.run_terminal(terminal);
            return;
        }
        let now = self.instant();
        let Some(connection) =
            self.terminals[terminal].connection.as_mut().filter(|connection| connection.session == session)
        else {
            return;
        };
        if matches!(event, TerminalEvent::Cut) {
            self.drop_connection(terminal);
            return;
        }
        if matches!(event, TerminalEvent::Transfer) {
            connection.is_transfer_scheduled = false;
            if !self.transfer_output(terminal) {
                return;
            }
        }
        let Some(connection) = self.terminals[terminal].connection.as_mut() else { return };
        let written_bytes = connection.written;
        let acknowledged = connection.acknowledged;
        let next = if matches!(event, TerminalEvent::Next) { connection.inbox.pop_front() } else { None };
        let Some(core) = connection.core.as_deref_mut() else { return };
        core.at(now);
        core.progress(written_bytes, acknowledged);
        match next {
            Some(Input::Typed(Some(lines))) => {
                let bytes: Vec<u8> = lines.iter().flat_map(|text| [text.as_bytes(), b"\n"].concat()).collect();
                core.on_input(&bytes);
            }
            Some(Input::Typed(None)) => core.eof(),
            Some(Input::SessionUpdate(updates)) => {
                connection.backlog.handled(updates.len());
                core.on_updates(updates);
            }
            None => {}
        }
        match event {
            TerminalEvent::Job(slot, done) => core.job_done(slot, done),
            TerminalEvent::Due => {
                connection.due = None;
                core.handle_deadlines();
            }
            TerminalEvent::Disconnected => core.on_disconnected(),
            TerminalEvent::Next | TerminalEvent::Transfer | TerminalEvent::Act | TerminalEvent::Cut => {}
        }
        self.execute_session_actions(terminal);
    }

    /// Executes the actions of a session core, as the session actor does.
    fn execute_session_actions(&mut self, terminal: usize) {
        let Some(connection) = self.terminals[terminal].connection.as_mut() else { return };
        let host = connection.host;
        let life = connection.life;
        let session = connection.session;
        let Some(core) = connection.core.as_deref_mut() else { return };
        let turn = core.take_actions();
        connection.output.extend_from_slice(&turn.output);
        self.checkers.deliveries.record_output(connection.session.0, &turn.output);
        let closed = turn.closed;
        let deadline = core.next_deadline();
        let moves = !connection.dead
            && (connection.output.len() as u64) > connection.acknowledged
            && !connection.is_transfer_scheduled;
        connection.is_transfer_scheduled |= moves;
        connection.ended |= closed;
        if !turn.requests.is_empty() {
            self.post(host, life, ReplicaEvent::Submit(session, turn.requests));
        }
        if closed {
            self.post(host, life, ReplicaEvent::Closed(session));
        }
        self.schedule_session_deadline(terminal, deadline);
        if moves {
            let latency = self.rng.u64(50..3 * MS);
            self.schedule_terminal_event(latency, terminal, session, TerminalEvent::Transfer);
        }
        for (slot, job) in turn.jobs {
            let took = self.rng.u64(MS..20 * MS);
            let done = run_job(&job, &mut self.rng);
            self.schedule_terminal_event(took, terminal, session, TerminalEvent::Job(slot, done));
        }
        if closed {
            self.close_if_flushed(terminal);
        }
    }

    /// Schedules an event for the session's next deadline. An early event is harmless.
    fn schedule_session_deadline(&mut self, terminal: usize, deadline: Option<std::time::Instant>) {
        let Some(at) = deadline.map(|deadline| self.time_of(deadline)) else { return };
        let Some(connection) = self.terminals[terminal].connection.as_mut().filter(|connection| !connection.ended)
        else {
            return;
        };
        if connection.due.is_none_or(|due| due > at) {
            connection.due = Some(at);
            let session = connection.session;
            self.schedule_terminal_event(at - self.now, terminal, session, TerminalEvent::Due);
        }
    }

    /// Lets the kernels accept and acknowledge more output. Returns `false` if the connection is dead.
    fn transfer_output(&mut self, terminal: usize) -> bool {
        let reads = self.terminals[terminal]
            .connection
            .as_ref()
            .is_some_and(|connection| connection.not_reading_until <= self.now);
        let all = self.rng.bool();
        let share = self.rng.f64();
        let Some(connection) = self.terminals[terminal].connection.as_mut().filter(|connection| !connection.dead)
        else {
            return false;
        };
        let kernel = if reads { u64::MAX } else { connection.checked as u64 + UNREAD_BYTES_MAX };
        let may = connection.written.min(kernel).max(connection.acknowledged);
        let more = may - connection.acknowledged;
        connection.acknowledged += if all { more } else { (more as f64 * share) as u64 };
        connection.written =
            (connection.output.len() as u64).min(connection.acknowledged + connection.send_buffer_bytes);
        let goes_on = (connection.output.len() as u64) > connection.acknowledged;
        let session = connection.session;
        connection.is_transfer_scheduled = goes_on;
        if goes_on {
            let latency = if reads { self.rng.u64(50..3 * MS) } else { self.rng.u64(20 * MS..100 * MS) };
            self.schedule_terminal_event(latency, terminal, session, TerminalEvent::Transfer);
        }
        self.check_received_lines(terminal);
        self.close_if_flushed(terminal);
        true
    }

    /// Passes the complete lines that the terminal's kernel has received to the checker.
    fn check_received_lines(&mut self, terminal: usize) {
        let committed = self.checkers.ledger.committed();
        let Terminal { connection: Some(connection), ticket, .. } = &mut self.terminals[terminal] else { return };
        let has = usize::try_from(connection.acknowledged).expect("it is in memory");
        while let Some(length) = connection.output[connection.checked..has].iter().position(|byte| *byte == b'\n') {
            let text = std::str::from_utf8(&connection.output[connection.checked..connection.checked + length])
                .expect("UTF-8");
            self.trace.note(self.now, || format!("terminal {terminal} reads {text}"));
            let seen = connection.conversation.on_line(
                text,
                (&self.checkers.model, &self.checkers.paging),
                committed,
                &mut self.checkers.deliveries,
            );
            self.checkers.requests.floor = self.checkers.requests.floor.max(seen.unwrap_or_default());
            if let (Some(given), Principal::Account(account)) =
                (text.strip_prefix("ok|ticket|"), connection.conversation.principal)
                && !given.is_empty()
            {
                *ticket = Some((account, given.to_owned()));
            }
            if text.contains("ok|integration|") {
                self.integration_keys
                    .extend(text.rsplit('|').next().filter(|last| last.len() == 32).map(str::to_owned));
            }
            if ["ok|admin|invite|", "ok|admin|reset|", "ok|admin|welcome|"].iter().any(|start| text.starts_with(start))
            {
                self.link_tokens.extend(text.rsplit('|').next().map(str::to_owned));
            }
            connection.checked += length + 1;
            connection.since = self.now;
        }
    }

    /// Drops the connection if the session has closed it and all output has arrived.
    fn close_if_flushed(&mut self, terminal: usize) {
        let over =
            |connection: &Connection| connection.ended && connection.acknowledged == connection.output.len() as u64;
        if self.terminals[terminal].connection.as_ref().is_some_and(over) {
            self.terminals[terminal].connection = None;
        }
    }

    /// Disconnects the terminals of a process that has ended. Its kernel may still send some buffered output.
    pub fn disconnect_terminals_of(&mut self, host: usize) {
        for terminal in 0..self.terminals.len() {
            let part = self.rng.f64();
            let after = self.rng.u64(0..2 * MS);
            let Some(connection) =
                self.terminals[terminal].connection.as_mut().filter(|connection| connection.host == host)
            else {
                continue;
            };
            connection.core = None;
            if !connection.dead {
                connection.acknowledged += ((connection.written - connection.acknowledged) as f64 * part) as u64;
            }
            let session = connection.session;
            self.check_received_lines(terminal);
            self.schedule_terminal_event(after, terminal, session, TerminalEvent::Cut);
        }
    }

    fn drop_connection(&mut self, terminal: usize) {
        self.terminals[terminal].connection = None;
    }

    /// Resets a terminal's connection. The replica notices at once.
    pub fn reset_connection(&mut self, terminal: usize) {
        let now = self.instant();
        let Some(connection) = self.terminals[terminal].connection.as_mut() else { return };
        if let Some(core) = connection.core.as_deref_mut() {
            core.at(now);
            core.progress(connection.written, connection.acknowledged);
            core.on_disconnected();
            self.execute_session_actions(terminal);
        }
        self.terminals[terminal].connection = None;
    }

    // --- actions of terminals --------------------------------------------------------------------------------------

    fn run_terminal(&mut self, terminal: usize) {
        let again = self.rng.u64(MS..self.scenario.think_max);
        self.schedule_terminal_event(again, terminal, SessionId(0), TerminalEvent::Act);
        if !self.clients_enabled {
            return;
        }
        let Some(connection) = &self.terminals[terminal].connection else {
            let host = self.rng.usize(0..self.scenario.hosts);
            self.connect_terminal(terminal, host);
            return;
        };
        if self.now - connection.since > ANSWER_TIMEOUT && connection.conversation.pending_count() > 0
            || connection.dead && self.now > connection.not_reading_until
        {
            self.reset_connection(terminal);
            return;
        }
        if connection.not_reading_until <= self.now
            && connection.conversation.pending_count() < 4
            && !connection.input_closed
            && !connection.dead
        {
            self.type_random_request(terminal);
        }
    }

    fn connect_terminal(&mut self, terminal: usize, host: usize) {
        if self.hosts[host].replica.is_none() || self.hosts[host].paused_until > self.now {
            return;
        }
        let is_monitor = self.scenario.on_call.is_some() && terminal == TERMINALS - 1 && self.rng.bool();
        self.open_session(terminal, host, is_monitor);
    }

    fn open_session(&mut self, terminal: usize, host: usize, is_monitor: bool) {
        self.sessions += 1;
        let life = self.hosts[host].life;
        let session = SessionId(SESSIONS_FROM + self.sessions);
        let core =
            SessionCore::new(Arc::new(SessionConfig { send_only: is_monitor, ..session_config() }), self.instant());
        let backlog = Backlog::default();
        let send_buffer_bytes = if self.rng.bool() { 1 << 20 } else { self.rng.u64(20..600) };
        self.post(host, life, ReplicaEvent::Opened { session, address: User::Replica, backlog: backlog.clone() });
        self.terminals[terminal].connection = Some(Connection {
            host,
            life,
            session,
            backlog,
            core: Some(Box::new(core)),
            conversation: Conversation::new(session.0, is_monitor, self.channels_of(host)),
            inbox: VecDeque::new(),
            output: Vec::new(),
            written: 0,
            acknowledged: 0,
            checked: 0,
            send_buffer_bytes,
            not_reading_until: 0,
            dead: false,
            is_transfer_scheduled: false,
            due: None,
            ended: false,
            input_closed: false,
            since: self.now,
        });
        self.execute_session_actions(terminal);
    }

    fn type_lines(&mut self, terminal: usize, lines: Vec<String>) {
        let floor = self.checkers.requests.floor;
        let now = self.now;
        let Some(connection) = self.terminals[terminal].connection.as_mut() else { return };
        if connection.conversation.pending_count() == 0 {
            connection.since = now;
        }
        for text in &lines {
            self.trace.note(now, || format!("terminal {terminal} types {text}"));
            connection
                .conversation
                .on_request(TypedRequest { line: text.clone(), floor, at: now }, &mut self.checkers.deliveries);
            connection.input_closed |= text == "quit";
        }
        let session = connection.session;
        self.request_count += lines.len() as u64;
        self.queue_session_input(INPUT_LATENCY, terminal, session, Input::Typed(Some(lines)));
    }

    /// Closes the sending side, as `nc -N` does. Outstanding answers still arrive.
    fn close_input(&mut self, terminal: usize) {
        let Some(connection) = self.terminals[terminal].connection.as_mut() else { return };
        connection.input_closed = true;
        let session = connection.session;
        self.queue_session_input(INPUT_LATENCY, terminal, session, Input::Typed(None));
    }

    fn stop_reading(&mut self, terminal: usize) {
        let until = self.now + self.rng.u64(50 * MS..2 * SECOND);
        if let Some(connection) = self.terminals[terminal].connection.as_mut() {
            connection.not_reading_until = until;
        }
    }

    /// Drops all packets of the connection from now on. Each end notices after its own timeout.
    fn drop_all_packets(&mut self, terminal: usize) {
        let terminal_timeout = self.rng.u64(100 * MS..2 * SECOND);
        let replica_timeout = self.rng.u64(100 * MS..6 * SECOND);
        let until = self.now + terminal_timeout;
        let Some(connection) = self.terminals[terminal].connection.as_mut() else { return };
        connection.dead = true;
        connection.not_reading_until = until;
        let session = connection.session;
        self.schedule_terminal_event(replica_timeout, terminal, session, TerminalEvent::Disconnected);
    }

    // --- the end -----------------------------------------------------------------------------------------------

    /// Makes all terminals read their output again.
    pub fn resume_reading(&mut self) {
        for connection in self.terminals.iter_mut().filter_map(|terminal| terminal.connection.as_mut()) {
            connection.not_reading_until = 0;
        }
    }

    /// Returns a connected terminal that has not received all messages since its login, and the first missing message.
    pub fn find_missed_message(&self) -> Option<(usize, u64)> {
        let committed = self.checkers.ledger.committed();
        let connections = self
            .terminals
            .iter()
            .enumerate()
            .filter_map(|(n, terminal)| terminal.connection.as_ref().map(|connection| (n, connection)));
        let mut listening = connections.filter(|(_, connection)| {
            connection.core.is_some() && !connection.dead && !connection.input_closed && !connection.ended
        });
        listening.find_map(|(n, connection)| {
            connection.conversation.first_missing(&self.checkers.model, committed).map(|id| (n, id))
        })
    }

    /// Returns the existing accounts of terminals.
    pub fn terminal_accounts(&self) -> Vec<(String, u64)> {
        let living = self.checkers.model.living().filter(|(name, _)| name.starts_with(ACCOUNT_PREFIX));
        living.map(|(name, account)| (name.to_owned(), account)).collect()
    }

    /// Opens a new connection that logs in, reads the undelivered messages, and quits.
    pub fn read_undelivered(&mut self, host: usize, name: &str) {
        self.checkers.requests.floor = self.checkers.ledger.committed();
        self.connect_terminal(0, host);
        let lines = [format!("login|{name}|{PASSWORD}"), "deliver".to_owned(), "quit".to_owned()];
        self.type_lines(0, lines.to_vec());
    }
}

/// Runs a session's background job. Hashes are fake, because all terminals use the same password.
pub fn run_job(job: &Job, rng: &mut fastrand::Rng) -> JobResult {
    match job {
        Job::ValidatePushKey(_) => JobResult::Right,
        Job::GeneratePushKey => {
            JobResult::PushKey(PushKey::parse(&format!("{}|{}", "B".repeat(87), rng.u32(..))).expect("a key"))
        }
        Job::AskProvider(_) => unreachable!("a simulated cluster has no company login"),
        Job::GenerateTicket => JobResult::TicketGenerated(rng.u128(..)),
        Job::Hash { .. } => JobResult::Hash(PasswordHash::new("$sim$x").expect("short")),
        Job::Check { given, .. } if given.as_str() == PASSWORD => JobResult::Right,
        Job::Check { .. } => JobResult::Wrong,
        Job::Search(search) => JobResult::SearchResult(search.run_in_memory()),
    }
}

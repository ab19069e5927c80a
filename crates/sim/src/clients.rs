//! Clients that submit requests directly to a replica, as a session would. Each sends one request or one burst at a time, retries
//! keyed requests whose outcome is unknown, and moves to another replica when its own dies or does not answer.

use std::collections::VecDeque;

use chat::{
    AccountId, Command, File, HistoryPage, IdRange, Key, MessageId, MessageIds, Name, PasswordHash, Principal,
    ShownRanges, Text, reads,
};
use plainsong_consensus::Index;
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::replica::fair_use::user::{ClientAddress, User};
use plainsong_replica::session::delivery::backlog::Backlog;
use plainsong_replica::session::messages::{SessionId, SessionOp, SessionRequest, Slot};

use super::checkers::{Token, ensure};
use super::world::{Event, MS, SECOND, Time, World};

/// The account names of clients. There are few, so that clients often use the same accounts.
const NAMES: [&str; 6] = ["ann", "bob", "cyd", "dan", "eve", "fay"];
/// The time limit for an answer: `request_timeout_ms` and a margin.
const ANSWERED_MAX: Time = 4 * SECOND;
/// The time limit for replicating a file. It is sent in chunks, and each chunk may have to be requested again.
const KEPT_MAX: Time = 40 * SECOND;
/// The maximum latency from a client to its replica.
const LATENCY_MAX: Time = MS;
/// How long a stopping replica lets its sessions finish.
const DRAIN_TIME: Time = 2 * SECOND;
/// The time within which a stopping replica must ask each session to leave.
const DRAIN_NOTICE_MAX: Time = 100 * MS;
/// The maximum number of messages in one answer.
const PAGE: usize = 20;
/// A limit that is greater than the number of accounts, and than the number of messages in a witness's mailbox.
pub const ALL: usize = 1_000;

/// A client's connection to a replica.
#[derive(Clone, Copy, Debug)]
pub struct Connection {
    pub host: usize,
    life: u64,
    pub session: SessionId,
    since: Time,
}

/// The operation of a request that has an idempotency key.
#[derive(Clone, Debug)]
pub enum KeyedOp {
    Send { to: Name, token: Option<Token> },
    Erase(MessageIds),
}

/// A request with an idempotency key. While its outcome is unknown, it is retried with the same key.
#[derive(Clone, Debug)]
pub struct KeyedRequest {
    pub op: usize,
    pub principal: Principal,
    pub operation: KeyedOp,
}

/// The kind of a pending request, with the data that is needed to check its answer.
#[derive(Clone, Debug)]
pub enum Kind {
    Create {
        op: usize,
        name: Name,
        witness: bool,
    },
    LookUp {
        name: Name,
    },
    Enter {
        name: Name,
        account: AccountId,
    },
    Send {
        op: usize,
        keyed: Option<KeyedRequest>,
        token: Option<Token>,
    },
    Undelivered {
        account: AccountId,
    },
    Received {
        account: u64,
        token: Option<Token>,
    },
    History {
        account: AccountId,
        with: Option<Name>,
        page: HistoryPage,
        limit: usize,
    },
    Erase {
        op: usize,
        keyed: KeyedRequest,
    },
    Passwd {
        op: usize,
    },
    Ack {
        op: usize,
    },
    /// A request to replicate a file. It is sent both before and after the file's message.
    Keep {
        op: usize,
        file: File,
        sent: bool,
    },
    SendFile {
        op: usize,
        file: File,
    },
    Mark,
    /// A step of a subscription.
    Subscribe,
    List,
    Delete {
        principal: Principal,
    },
    Leave,
}

/// A request that is not answered yet.
#[derive(Clone, Debug)]
pub struct Pending {
    pub slot: Slot,
    pub asked: Time,
    pub floor: Index,
    pub kind: Kind,
}

/// A simulated client: its connection, its login and its unfinished requests.
#[derive(Debug)]
pub struct Client {
    pub at: Option<Connection>,
    pub principal: Option<Principal>,
    /// The newest message that this connection was pushed, or that came before its pushes.
    pub pushed: u64,
    pub pending: VecDeque<Pending>,
    slot: u64,
    pub retry: VecDeque<KeyedRequest>,
    /// The newest message that the client has read from its mailbox.
    pub read_to: MessageId,
    /// The message ids in the last page of history that the client read.
    pub seen: Vec<u64>,
    home: usize,
    /// The account that is uploading a file.
    pub uploader: Option<Principal>,
    pub served: u64,
    /// Whether the replica has asked the client to leave.
    pub is_draining: bool,
    /// Whether the replica has reported that it has no leader or no quorum.
    pub was_told_to_move: bool,
    /// The number of messages to the account `sink` that it keeps in flight while it is logged in.
    pub flood_window: usize,
}

impl Client {
    pub fn new(number: usize) -> Self {
        Self {
            at: None,
            principal: None,
            pushed: 0,
            pending: VecDeque::new(),
            slot: 0,
            retry: VecDeque::new(),
            read_to: MessageId(0),
            seen: Vec::new(),
            home: number,
            uploader: None,
            served: 0,
            is_draining: false,
            was_told_to_move: false,
            flood_window: 0,
        }
    }
}

impl World {
    /// The client of a session.
    pub fn client_of(&self, session: SessionId) -> usize {
        usize::try_from(session.0).expect("fits") % self.clients.len()
    }

    /// Lets a client take its next step: connect, give up on a slow replica, or send a request.
    pub fn run_client(&mut self, client: usize) {
        let again = self.rng.u64(MS..self.scenario.think_max);
        self.after(again, Event::Client(client));
        if !self.clients_enabled {
            return;
        }
        if self.clients[client].at.is_none() {
            self.connect(client);
        } else if let Some(oldest) = self.clients[client].pending.front() {
            let longest = if matches!(oldest.kind, Kind::Keep { .. }) { KEPT_MAX } else { ANSWERED_MAX };
            // If all disks are slow, a request may wait for two writes, each of which is queued after another.
            let longest = longest + 4 * self.scenario.fsync.end + self.round_trips(4);
            let asked = oldest.asked;
            let timeout = if self.rng.u8(..) < 3 { 200 * MS } else { longest };
            if self.now - asked > timeout {
                if timeout == longest {
                    self.check_timeout_is_excused(client, asked);
                }
                self.hang_up(client);
            }
        } else if !self.clients[client].is_draining {
            self.send_random_request(client);
        }
    }

    /// Fails the run if a request timed out without a reason. A replica must answer every request, if only with `UNKNOWN`, unless
    /// it was paused or its disk was slow.
    fn check_timeout_is_excused(&self, client: usize, asked: Time) {
        let Some(Connection { host, life, .. }) = self.clients[client].at else { return };
        let machine = &self.hosts[host];
        // Data that was prefetched for a request may have been evicted again.
        let hangs =
            self.state_read_delay(host) > 0 || self.slow_write_at > 0 && self.slow_write_at + 15 * SECOND > asked;
        let excused = machine.life != life || machine.disturbed_at >= asked || machine.paused_until > self.now || hangs;
        let pending = &self.clients[client].pending;
        ensure!(Serves, excused, "host {host} has not answered client {client} since {asked} us: {pending:?}");
    }

    fn connect(&mut self, client: usize) {
        let host = self.rng.usize(0..self.scenario.hosts);
        self.connect_to(client, host);
    }

    /// Connects a client to a host, if a replica runs there.
    pub fn connect_to(&mut self, client: usize, host: usize) {
        if self.hosts[host].replica.is_none() || self.hosts[host].paused_until > self.now {
            return;
        }
        self.sessions += 1;
        let number = self.sessions * self.clients.len() as u64 + client as u64;
        let life = self.hosts[host].life;
        let session = SessionId(number);
        self.clients[client].at = Some(Connection { host, life, session, since: self.now });
        self.clients[client].slot = 0;
        self.clients[client].is_draining = false;
        self.clients[client].was_told_to_move = false;
        // A flood must not use the share of the replica's own work.
        let floods = self.clients[client].flood_window > 0;
        let address = if floods { User::Address(ClientAddress::LOCAL) } else { User::Replica };
        self.post(host, life, ReplicaEvent::Opened { session, address, backlog: Backlog::default() });
    }

    pub fn hang_up(&mut self, client: usize) {
        let Some(Connection { host, life, session, .. }) = self.clients[client].at else { return };
        self.note(|| format!("client {client} leaves host {host}"));
        self.post(host, life, ReplicaEvent::Closed(session));
        self.on_client_disconnected(client, session);
    }

    /// Checks that a replica that was asked to stop let its sessions finish, and asked each of them to leave.
    pub fn check_graceful_stop(&self, host: usize) {
        let machine = &self.hosts[host];
        let Some((process, since)) =
            machine.replica.as_ref().and_then(|this_client| Some((this_client, this_client.stops_since?)))
        else {
            return;
        };
        let took = self.now - since;
        let left = process.sessions.len();
        ensure!(Stops, left == 0 || took >= DRAIN_TIME, "{} cuts {left} sessions after {took} us", process.me);
        for (number, client) in self.clients.iter().enumerate() {
            let Some(at) = client.at.filter(|at| (at.host, at.life) == (host, machine.life)) else { continue };
            let knows = client.is_draining || self.now < at.since.max(machine.disturbed_at) + DRAIN_NOTICE_MAX;
            ensure!(Stops, knows, "{} cuts client {number}, which was not told to leave", process.me);
        }
    }

    /// Handles the end of a client's connection. The outcomes of its pending requests become unknown.
    pub fn on_client_disconnected(&mut self, client: usize, session: SessionId) {
        if self.clients[client].at.is_none_or(|at| at.session != session) {
            return;
        }
        self.clients[client].at = None;
        self.clients[client].principal = None;
        for pending in std::mem::take(&mut self.clients[client].pending) {
            self.on_outcome_unknown(client, &pending);
        }
    }

    /// Sends requests to the client's replica, and records what the checkers need to verify their answers.
    pub fn submit(&mut self, client: usize, requests: Vec<(SessionOp, Kind)>) {
        let Some(Connection { host, life, session, .. }) = self.clients[client].at else { return };
        let now = self.now;
        let floor = self.checkers.requests.floor;
        let latency = self.rng.u64(20..LATENCY_MAX);
        let arrived = self.instant() + std::time::Duration::from_micros(latency);
        self.request_count += requests.len() as u64;
        let mut submitted = Vec::with_capacity(requests.len());
        for (what, kind) in requests {
            let this_client = &mut self.clients[client];
            this_client.slot += 1;
            let slot = Slot(this_client.slot);
            self.trace.note(now, || format!("client {client} asks host {host} {slot:?}: {what:?}"));
            this_client.pending.push_back(Pending { slot, asked: now, floor, kind });
            submitted.push(SessionRequest { slot, arrived, what });
        }
        self.after(latency, Event::Post { host, life, mail: Box::new(ReplicaEvent::Submit(session, submitted)) });
    }

    // --- choosing requests --------------------------------------------------------------------------------------

    fn send_random_request(&mut self, client: usize) {
        let Some(principal) = self.clients[client].principal.clone() else {
            let wanted = self.clients[client].retry.front().map(|keyed| keyed.principal.name.clone());
            let name = wanted.unwrap_or_else(|| self.own_name(client));
            self.look_up(client, name);
            return;
        };
        if let Some(keyed) = self.clients[client].retry.pop_front() {
            if keyed.principal == principal {
                match &keyed.operation {
                    KeyedOp::Erase(_) => self.erase_keyed(client, keyed),
                    KeyedOp::Send { to, token } => {
                        let to = to.clone();
                        let token = *token;
                        self.send(client, vec![(keyed.op, to, Some(keyed), token)], &principal)
                    }
                }
                return;
            }
            // The account was deleted, or belongs to another client now: the outcome stays unknown.
            if keyed.principal.name != principal.name {
                self.clients[client].retry.push_back(keyed);
                self.submit(client, vec![(SessionOp::Leave, Kind::Leave)]);
                return;
            }
        }
        if self.scenario.files && self.rng.u8(..) < 50 {
            self.upload(client, principal);
            return;
        }
        if self.scenario.pushes && self.rng.u8(..) < 20 {
            self.subscribe(client, principal);
            return;
        }
        match self.rng.u8(0..100) {
            0..22 => self.send_new(client, &principal, 1, true),
            22..30 => self.read_history(client, principal.id),
            30..36 => self.erase(client, principal),
            36 => self.change_password(client, principal),
            37..48 => self.send_new(client, &principal, 1, false),
            48..54 => {
                let count = self.rng.usize(2..6);
                let keyed = self.rng.bool();
                self.send_new(client, &principal, count, keyed);
            }
            54..64 => self.send_to_witness(client, &principal),
            64..72 => self.read_witness(client),
            72..82 => self.read_mail(client, principal.id),
            82..88 => self.ack(client, principal),
            88..91 => self.mark(client, principal.id),
            91..95 => self.submit(
                client,
                vec![(SessionOp::Read(reads::ListNames { regex: None, after: None, limit: ALL }.into()), Kind::List)],
            ),
            95 => self.submit(client, vec![(SessionOp::Leave, Kind::Leave)]),
            96 | 97 => self.create_witness(client),
            98 => self.hang_up(client),
            _ => self.delete(client, principal),
        }
    }

    pub fn random_name(&mut self) -> &'static str {
        NAMES[self.rng.usize(0..NAMES.len())]
    }

    fn own_name(&mut self, client: usize) -> Name {
        let at = if self.rng.u8(..) < 200 { self.clients[client].home } else { self.rng.usize(0..NAMES.len()) };
        name(NAMES[at % NAMES.len()])
    }

    pub fn look_up(&mut self, client: usize, name: Name) {
        self.submit(
            client,
            vec![(SessionOp::Read(reads::FindAccount { name: name.clone() }.into()), Kind::LookUp { name })],
        );
    }

    pub fn create(&mut self, client: usize, name: Name, witness: bool) {
        let op = self.checkers.requests.register();
        self.checkers.requests.attempt(op);
        let tag = PasswordHash::new(&format!("$sim${op}")).expect("short");
        let command = Command::Create { name: name.clone(), password: Some(tag) };
        self.submit(client, vec![(SessionOp::Write(command), Kind::Create { op, name, witness })]);
    }

    pub fn log_in(&mut self, client: usize, name: Name, account: AccountId) {
        self.clients[client].read_to = MessageId(0);
        self.clients[client].seen = Vec::new();
        self.submit(
            client,
            vec![(SessionOp::Enter { name: name.clone(), account, credential: None }, Kind::Enter { name, account })],
        );
    }

    /// Replaces the messages of a flood that have been answered.
    pub fn continue_flood(&mut self, client: usize) {
        let count = self.clients[client].flood_window.saturating_sub(self.clients[client].pending.len());
        if count > 0
            && let Some(principal) = self.clients[client].principal.clone()
        {
            let sends = (0..count).map(|_| (self.checkers.requests.register(), name("sink"), None, None));
            let sends = sends.collect();
            self.send(client, sends, &principal);
        }
    }

    fn send_new(&mut self, client: usize, principal: &Principal, count: usize, keyed: bool) {
        let sends = (0..count).map(|_| {
            let op = self.checkers.requests.register();
            let to = name(self.random_name());
            let operation = KeyedOp::Send { to: to.clone(), token: None };
            let keyed = keyed.then(|| KeyedRequest { op, principal: principal.clone(), operation });
            (op, to, keyed, None)
        });
        let sends = sends.collect();
        self.send(client, sends, principal);
    }

    fn send_to_witness(&mut self, client: usize, principal: &Principal) {
        let Some(to) = self.checkers.history.witness().map(|(to, _)| name(to)) else {
            self.create_witness(client);
            return;
        };
        let op = self.checkers.requests.register();
        let token = self.checkers.history.begin_append(op, self.now);
        let operation = KeyedOp::Send { to: to.clone(), token };
        let keyed = self.rng.bool().then(|| KeyedRequest { op, principal: principal.clone(), operation });
        self.send(client, vec![(op, to, keyed, token)], principal);
    }

    fn send(
        &mut self,
        client: usize,
        sends: Vec<(usize, Name, Option<KeyedRequest>, Option<Token>)>,
        principal: &Principal,
    ) {
        let requests = sends.into_iter().map(|(op, to, keyed, token)| {
            self.checkers.requests.attempt(op);
            let key = keyed.as_ref().map(|_| Key::new(&format!("k{op}")).expect("a good key"));
            let text = Text::new(&format!("m{op}")).expect("a good text");
            let command = Command::Send { principal: principal.clone(), key, to, text, context: Default::default() };
            (SessionOp::Write(command), Kind::Send { op, keyed, token })
        });
        let requests = requests.collect();
        self.submit(client, requests);
    }

    fn create_witness(&mut self, client: usize) {
        if self.checkers.history.witness().is_none() {
            self.witnesses += 1;
            let name = name(&format!("w{}", self.witnesses));
            self.create(client, name, true);
        }
    }

    fn read_witness(&mut self, client: usize) {
        let Some(account) = self.checkers.history.witness().map(|(_, account)| account) else { return };
        let token = self.checkers.history.begin_read(self.now);
        let query =
            reads::ReadFeed { account: AccountId(account), after: MessageId(0), limit: ALL, bytes_max: usize::MAX }
                .into();
        self.submit(client, vec![(SessionOp::Read(query), Kind::Received { account, token })]);
    }

    fn read_mail(&mut self, client: usize, account: AccountId) {
        let query = reads::ReadUndelivered {
            account,
            shown: ShownRanges::default(),
            again_after: Some(MessageId(0)),
            counts_left: true,
            limit: PAGE,
            bytes_max: usize::MAX,
        }
        .into();
        self.submit(client, vec![(SessionOp::Read(query), Kind::Undelivered { account })]);
    }

    fn ack(&mut self, client: usize, principal: Principal) {
        let id = self.clients[client].read_to;
        if id == MessageId(0) {
            self.read_mail(client, principal.id);
            return;
        }
        let op = self.checkers.requests.register();
        self.checkers.requests.attempt(op);
        let key = Some(Key::new(&format!("a{op}")).expect("a good key"));
        let command = Command::Ack { principal, key, id, ranges: vec![IdRange::new(MessageId(1), id)] };
        self.submit(client, vec![(SessionOp::Write(command), Kind::Ack { op })]);
    }

    fn mark(&mut self, client: usize, account: AccountId) {
        let to = MessageId(self.clients[client].pushed);
        let ranges = vec![IdRange::new(MessageId(to.0.saturating_sub(5)), to)];
        self.submit(client, vec![(SessionOp::Mark { account, ranges, messages: 6, awaited: false }, Kind::Mark)]);
    }

    fn delete(&mut self, client: usize, principal: Principal) {
        if self.rng.u8(..) < 60 {
            let command = Command::Delete { principal: principal.clone(), password_fingerprint: None };
            self.submit(client, vec![(SessionOp::Write(command), Kind::Delete { principal })]);
        }
    }
}

/// Parses a name that is known to be valid.
pub fn name(text: &str) -> Name {
    Name::fold(text).expect("a good name")
}

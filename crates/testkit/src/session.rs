//! Shared code of the tests: a replica of one, and connections to it, without sockets and clocks.

#![allow(missing_docs)]

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Instant;

use chat::prelude::*;
use chat::{
    AccountId, Answer, Command, Effect, LoggedIn, MessageId, Millis, Name, Outcome, Password, PasswordHash, Query,
    Quota, RetryCode, answer, apply, reads,
};
use plainsong_replica::session::core::SessionCore;
use plainsong_replica::session::jobs::{CompanyAccount, Job, JobResult, ProviderAnswer};
use plainsong_replica::session::limits::window::MemoryBudget;
use plainsong_replica::session::messages::{
    AsOf, ClusterStatus, LoginConfirmed, PushKind, ReplicaStatus, RetryLater, SessionId, SessionOp, SessionRequest,
    SessionResponse, SessionUpdate,
};
use plainsong_replica::session::{ListingPool, SessionConfig, Standing};

use crate::MapStorage;

const ALL: usize = usize::MAX;

pub fn config() -> SessionConfig {
    SessionConfig {
        replica: 1,
        cluster: "test".to_owned(),
        cluster_id: Arc::new("c0ffee".to_owned().into()),
        line_bytes: 8192,
        list: 1000,
        require_password: false,
        hides_names: false,
        standing: Standing::Unjudged,
        company_login: Arc::default(),
        requests_per_second: None,
        quota: chat::Quota::NONE,
        push_hosts: chat::PushHosts::default(),
        host_setup: Arc::default(),
        listings: ListingPool::default(),
        idle: None,
        send_only: false,
        keeps_alerts: None,
    }
}

/// A fake replica for tests: the chat's rules over an in-memory state, and the account of each session. Every write commits at once.
#[derive(Default)]
pub struct Replica {
    pub storage: MapStorage,
    pub index: u64,
    /// The time that sessions are told.
    pub now: chat::Millis,
    speakers: BTreeMap<SessionId, AccountId>,
    /// The session whose ask is served.
    asker: Option<SessionId>,
    /// The kind of each request that sessions have made, as one word.
    pub asked: Vec<&'static str>,
    /// The kind of request to refuse, and the retry code to refuse it with.
    pub refuse: Option<(&'static str, RetryCode)>,
}

impl Replica {
    /// Serves one request. Returns all updates that follow, in order.
    pub fn serve(&mut self, session: SessionId, ask: SessionRequest) -> Vec<(SessionId, SessionUpdate)> {
        let word = word(&ask.what);
        self.asked.push(word);
        let mut updates = Vec::new();
        let result = match self.refuse {
            Some((refused, code)) if refused == word => Err(RetryLater { code, text: "try again".to_owned() }),
            _ => Ok(self.perform(session, ask.what, &mut updates)),
        };
        updates.push((session, SessionUpdate::Answered(ask.slot, result, AsOf::default())));
        updates
    }

    fn perform(
        &mut self,
        session: SessionId,
        what: SessionOp,
        updates: &mut Vec<(SessionId, SessionUpdate)>,
    ) -> SessionResponse {
        self.asker = Some(session);
        match what {
            SessionOp::Write(command) => SessionResponse::Outcome(self.apply(&command, updates)),
            SessionOp::Keep(..) => unreachable!("these sessions keep no alerts"),
            SessionOp::Mark { account, ranges, .. } => SessionResponse::Outcome(
                self.apply(&Command::Mark { marks: vec![(account, ranges)], reads: vec![] }, updates),
            ),
            SessionOp::MarkRead(mark) => {
                SessionResponse::Outcome(self.apply(&Command::Mark { marks: vec![], reads: vec![mark] }, updates))
            }
            SessionOp::Read(query) | SessionOp::ReadLocal(query) => SessionResponse::Answer(self.answer(&query)),
            SessionOp::Enter { name, account, credential } => {
                let found = self.storage.read(reads::FinishLogin { name, account, credential });
                SessionResponse::LoginConfirmed(found.map(|LoggedIn { undelivered, .. }| {
                    self.speakers.insert(session, account);
                    LoginConfirmed { pushes_after: MessageId(self.index), undelivered }
                }))
            }
            SessionOp::Leave => {
                self.speakers.remove(&session);
                SessionResponse::Left
            }
            SessionOp::KeepFile(..) => SessionResponse::Kept,
            SessionOp::TestPush(_) => {
                SessionResponse::PushTested(plainsong_replica::session::messages::PushTestResult::Accepted)
            }
            SessionOp::Who { after, limit } => SessionResponse::Who(self.online(after.as_ref(), limit)),
            SessionOp::TestPhone(_) => SessionResponse::PhoneTested(chat::pager::PageResult::Accepted),
            SessionOp::PagingVerdict(_) => SessionResponse::PagingVerdict(Vec::new()),
            SessionOp::PagingServices => SessionResponse::PagingServices(Box::default()),
            SessionOp::WatchTyping(_) | SessionOp::Typing(_) => SessionResponse::Outcome(chat::Outcome::Noted),
            SessionOp::Time => SessionResponse::Time(self.now),
            SessionOp::Status => SessionResponse::Status(Arc::new(ClusterStatus {
                replicas: vec![ReplicaStatus {
                    id: 1,
                    role: "leader",
                    address: "h:1".to_owned(),
                    up: true,
                    applied: self.index,
                    lag: 0,
                }],
                this: 1,
                leader: 1,
                term: 3,
                spare: 0,
                listeners: Vec::new(),
                details: Vec::new(),
            })),
        }
    }

    fn online(&self, after: Option<&Name>, limit: usize) -> Vec<Name> {
        let mut names: Vec<Name> =
            self.speakers.values().filter_map(|id| self.storage.name_of(*id).ok().flatten()).collect();
        names.retain(|name| after.is_none_or(|after| name > after));
        names.sort_unstable();
        names.dedup();
        names.truncate(limit);
        names
    }

    fn answer(&self, query: &Query) -> Answer {
        let Ok(answer) = answer(&self.storage, query);
        answer
    }

    pub fn account(&self, name: &str) -> Option<AccountId> {
        let Ok(account) = self.storage.account_id(&Name::from_stored(name));
        account
    }

    /// The ids of an account's undelivered messages.
    pub fn undelivered(&self, name: &str) -> Vec<u64> {
        let account = self.account(name).expect("it is there");
        let Ok(ids) = self.storage.undelivered_ids(account, MessageId(0), ALL);
        ids.into_iter().map(|id| id.0).collect()
    }

    pub fn apply(&mut self, command: &Command, updates: &mut Vec<(SessionId, SessionUpdate)>) -> Outcome {
        self.index += 1;
        let online = match command {
            Command::Send { to, .. } => {
                self.account(to.as_str()).is_some_and(|account| self.speakers.values().any(|id| *id == account))
            }
            _ => false,
        };
        let mut effects = Vec::new();
        let Ok(outcome) = apply(&mut self.storage, self.index, Millis(0), online, &Quota::NONE, command, &mut effects);
        for effect in effects {
            match effect {
                Effect::Push { to, from, message, facts: _ } => {
                    let id = message.id;
                    let line = message.line();
                    let kind = PushKind::Received;
                    self.tell(to, &SessionUpdate::Push { account: to, id, line: line.clone(), kind }, updates);
                    if from != to {
                        self.tell(
                            from,
                            &SessionUpdate::Push { account: from, id, line, kind: PushKind::Seen },
                            updates,
                        );
                    }
                }
                Effect::MessagePosted { room, message, .. } => {
                    let Ok(members) = self.storage.members(room, None, ALL);
                    for account in members.into_iter().map(|member| member.account) {
                        let id = message.id;
                        let line = message.line();
                        let kind = PushKind::Seen;
                        self.tell(account, &SessionUpdate::Push { account, id, line, kind }, updates);
                    }
                }
                Effect::Gone { account, .. } => self.tell(account, &SessionUpdate::LoggedOut(account), updates),
                Effect::PasswordChanged { account, .. } => {
                    let others =
                        self.speakers.extract_if(.., |session, id| *id == account && Some(*session) != self.asker);
                    updates.extend(others.map(|(session, _)| (session, SessionUpdate::LoggedOut(account))));
                }
                _ => {}
            }
        }
        outcome
    }

    fn tell(&self, account: AccountId, update: &SessionUpdate, updates: &mut Vec<(SessionId, SessionUpdate)>) {
        for (session, _) in self.speakers.iter().filter(|(_, id)| **id == account) {
            let mut update = update.clone();
            if let SessionUpdate::Push { kind, .. } = &mut update
                && *kind == PushKind::Seen
                && self.asker == Some(*session)
            {
                *kind = PushKind::Own;
            }
            updates.push((*session, update));
        }
    }

    pub fn speaks(&self, session: SessionId) -> bool {
        self.speakers.contains_key(&session)
    }
}

pub fn word(what: &SessionOp) -> &'static str {
    match what {
        SessionOp::Keep(..) => "keep",
        SessionOp::Write(Command::Create { .. }) => "create",
        SessionOp::Write(Command::Delete { .. }) => "delete",
        SessionOp::Write(Command::Send { .. }) => "send",
        SessionOp::Write(Command::Erase { .. }) => "erase",
        SessionOp::Write(Command::Passwd { .. }) => "passwd",
        SessionOp::Write(Command::Ack { .. }) => "ack",
        SessionOp::Write(Command::Change { .. }) => "room",
        SessionOp::Write(Command::Ticket { .. } | Command::Operator { .. } | Command::OperatorErase(_)) => "ticket",
        SessionOp::Write(
            Command::Mark { .. }
            | Command::ActivityRecord { .. }
            | Command::Pushed(_)
            | Command::ShownPushes(_)
            | Command::Forget
            | Command::RevokeLinks
            | Command::FirstAdminLink(_)
            | Command::Redeem(_)
            | Command::Company(_)
            | Command::Import(_)
            | Command::Paging(_)
            | Command::Phone(_)
            | Command::Kept(_)
            | Command::Tell(_)
            | Command::Expire(_),
        ) => "mark?",
        SessionOp::Read(Query::ReadFeed(_)) => "sync",
        SessionOp::Read(Query::ReadHistory(_)) => "history",
        SessionOp::Read(_) => "read",
        SessionOp::ReadLocal(Query::ReadFeed(_)) => "feed",
        SessionOp::ReadLocal(Query::PrintMessages(_)) => "rest",
        SessionOp::ReadLocal(_) => "page",
        SessionOp::Enter { .. } => "enter",
        SessionOp::KeepFile(..) => "keep",
        SessionOp::TestPush(_) => "test push",
        SessionOp::Leave => "leave",
        SessionOp::Mark { .. } | SessionOp::MarkRead(_) => "mark",
        SessionOp::TestPhone(_) => "test phone",
        SessionOp::PagingVerdict(_) => "paging verdict",
        SessionOp::PagingServices => "paging services",
        SessionOp::WatchTyping(_) | SessionOp::Typing(_) => "typing",
        SessionOp::Time => "time",
        SessionOp::Status => "status",
        SessionOp::Who { .. } => "who",
    }
}

/// One connection: its core, and a socket that takes as much as the test says.
pub struct Conn {
    pub core: SessionCore,
    /// Sent by the peer, but not read.
    unread: VecDeque<u8>,
    has_ended: bool,
    held_max: usize,
    /// Everything that was written to the socket.
    pub output: Vec<u8>,
    heard: usize,
    pub closed: bool,
    /// `deliver` requests that the peer has sent.
    pub delivers: usize,
    /// The socket takes everything at once, and the peer's kernel acknowledges it.
    pub drains: bool,
    pub written: u64,
    pub acknowledged: u64,
    pub updates: VecDeque<SessionUpdate>,
    pub requests: VecDeque<SessionRequest>,
    /// The number of background jobs (password hashes and searches) that were run for this connection.
    pub jobs: usize,
}

impl Conn {
    pub fn new(config: SessionConfig) -> Self {
        Self {
            held_max: MemoryBudget::new(config.line_bytes).bytes_max(),
            core: SessionCore::new(Arc::new(config), Instant::now()),
            unread: VecDeque::new(),
            has_ended: false,
            output: Vec::new(),
            heard: 0,
            closed: false,
            delivers: 0,
            drains: true,
            written: 0,
            acknowledged: 0,
            updates: VecDeque::new(),
            requests: VecDeque::new(),
            jobs: 0,
        }
    }

    pub fn send(&mut self, bytes: &[u8]) {
        self.unread.extend(bytes);
        self.delivers += bytes.split(|byte| *byte == b'\n').filter(|line| line.starts_with(b"6")).count();
        self.settle();
    }

    /// The peer closes its sending side.
    pub fn end(&mut self) {
        self.has_ended = true;
        self.settle();
    }

    fn read(&mut self) -> bool {
        let readable = self.core.readable().min(self.unread.len());
        if readable > 0 {
            let bytes: Vec<u8> = self.unread.drain(..readable).collect();
            self.core.on_input(&bytes);
        } else if self.unread.is_empty() && std::mem::take(&mut self.has_ended) {
            self.core.eof();
        }
        readable > 0
    }

    /// Returns the bytes of memory that the connection holds.
    pub fn held(&self) -> usize {
        let held = self.core.held();
        assert_eq!(held.output, self.output.len() - usize::try_from(self.written).expect("small"));
        held.total() - held.input + self.core.input_buffer_bytes() + self.core.receipts_bytes()
    }

    /// Lets the socket take `written` more bytes, and the client's kernel acknowledge `acknowledged` more.
    pub fn move_on(&mut self, written: u64, acknowledged: u64) {
        let all = self.output.len() as u64;
        self.written = (self.written + written).min(all);
        self.acknowledged = (self.acknowledged + acknowledged).min(self.written);
        self.core.progress(self.written, self.acknowledged);
        self.settle();
    }

    /// Advances the clock to `at`, and handles the deadlines that have passed.
    pub fn wait_until(&mut self, at: Instant) {
        self.core.at(at);
        self.core.handle_deadlines();
        self.settle();
    }

    /// Ends the pause after a temporary failure, so that the session tries again.
    pub fn tick(&mut self) {
        self.core.tick();
        self.settle();
    }

    /// Passes one update to the core.
    pub fn updates(&mut self, update: SessionUpdate) {
        self.core.on_updates(vec![update]);
        self.settle();
    }

    /// Performs the session's pending actions until it is idle, without serving its requests to the replica.
    pub fn settle(&mut self) {
        loop {
            let turn = self.core.take_actions();
            let idle = turn.output.is_empty() && turn.jobs.is_empty() && turn.requests.is_empty();
            self.output.extend_from_slice(&turn.output);
            self.requests.extend(turn.requests);
            self.closed |= turn.closed;
            for (slot, job) in turn.jobs {
                self.jobs += match &job {
                    Job::Check { given, .. } => given.forms().count(),
                    _ => 1,
                };
                self.core.job_done(slot, perform(job));
            }
            if self.drains {
                self.written = self.output.len() as u64;
                self.acknowledged = self.written;
                self.core.progress(self.written, self.acknowledged);
            }
            if !self.read() && idle {
                let held = self.held();
                assert!(held <= self.held_max, "{held} bytes: {:?}", self.core.held());
                return;
            }
        }
    }

    /// Returns the output that was written since the last call.
    pub fn hear(&mut self) -> String {
        let text = String::from_utf8(self.output[self.heard..].to_vec()).expect("UTF-8");
        self.heard = self.output.len();
        text
    }
}

fn fake(password: &Password) -> PasswordHash {
    PasswordHash::new(&format!("$fake${:?}", password.normalized().as_bytes())).expect("short")
}

fn perform(job: Job) -> JobResult {
    match job {
        Job::Hash { password, .. } => JobResult::Hash(fake(&password)),
        Job::Check { given, stored, .. } if stored == fake(&given) => JobResult::Right,
        Job::Check { .. } => JobResult::Wrong,
        Job::ValidatePushKey(_) => JobResult::Right,
        Job::GeneratePushKey => {
            JobResult::PushKey(chat::PushKey::parse(&format!("{}|private", "K".repeat(87))).expect("a key"))
        }
        Job::AskProvider(None) => JobResult::Provider(ProviderAnswer::Page("https://id.example/".to_owned())),
        // The first letter of a code stands for the person.
        Job::AskProvider(Some(grant)) => {
            let hash = chat::TicketHash([grant.code.as_str().as_bytes()[0]; 32]);
            let label = chat::CompanyLabel::new("https://id.example", &format!("{}@example.org", grant.code.as_str()));
            JobResult::Provider(ProviderAnswer::Identity(CompanyAccount {
                identity: chat::CompanyIdentity(hash),
                label,
            }))
        }
        Job::GenerateTicket => JobResult::TicketGenerated(fastrand::u128(..)),
        Job::Search(search) => JobResult::SearchResult(search.run_in_memory()),
    }
}

/// A replica and its connections, by number.
pub struct World {
    pub replica: Replica,
    pub conns: Vec<Conn>,
}

impl World {
    pub fn new(conns: usize) -> Self {
        let mut world = Self { replica: Replica::default(), conns: Vec::new() };
        for _ in 0..conns {
            world.connect(config());
        }
        world
    }

    pub fn connect(&mut self, config: SessionConfig) -> usize {
        let mut conn = Conn::new(config);
        conn.settle();
        assert!(conn.hear().starts_with("hello|1|"));
        self.conns.push(conn);
        self.conns.len() - 1
    }

    /// Sends `lines` as the client of connection `n`. Returns what that client receives once all resulting work is done.
    pub fn say(&mut self, n: usize, lines: &str) -> String {
        self.conns[n].send(format!("{lines}\n").as_bytes());
        self.run();
        self.conns[n].hear()
    }

    /// Serves requests and delivers updates until nothing is under way.
    pub fn run(&mut self) {
        const STEPS_MAX: usize = 1_000_000;
        for _ in 0..STEPS_MAX {
            if !self.serve_one() && !self.tell_one() {
                return;
            }
        }
        let waiting = self.conns.iter().map(|conn| (&conn.requests, &conn.updates, conn.core.held()));
        panic!("the sessions never come to rest: {:?}", waiting.collect::<Vec<_>>());
    }

    pub fn serve_one(&mut self) -> bool {
        (0..self.conns.len()).any(|n| self.serve(n))
    }

    fn tell_one(&mut self) -> bool {
        (0..self.conns.len()).any(|n| self.tell(n))
    }

    /// Serves the next request that connection `n` has made to the replica.
    pub fn serve(&mut self, n: usize) -> bool {
        let Some(ask) = self.conns[n].requests.pop_front() else {
            return false;
        };
        for (to, update) in self.replica.serve(SessionId(n as u64), ask) {
            self.conns[usize::try_from(to.0).expect("small")].updates.push_back(update);
        }
        true
    }

    /// Passes a connection its next update.
    pub fn tell(&mut self, n: usize) -> bool {
        let update = self.conns[n].updates.pop_front();
        let is_some = update.is_some();
        if let Some(update) = update {
            self.conns[n].updates(update);
        }
        is_some
    }
}

/// Compares line by line. `…` in `want` stands for any rest of a line.
#[track_caller]
pub fn assert_lines(got: &str, want: &str) {
    let is_same = |(got, want): (&str, &str)| match want.strip_suffix('…') {
        Some(start) => got.starts_with(start),
        None => got == want,
    };
    let same_length = got.lines().count() == want.lines().count();
    assert!(same_length && got.lines().zip(want.lines()).all(is_same), "\n got {got:?}\nwant {want:?}");
}

/// The ids of the `msg` lines.
pub fn ids(text: &str) -> Vec<u64> {
    ids_behind("msg|", text)
}

/// The ids of the `past` lines.
pub fn past_ids(text: &str) -> Vec<u64> {
    ids_behind("past|", text)
}

fn ids_behind(word: &str, text: &str) -> Vec<u64> {
    let id = |line: &str| line.split('|').next().and_then(|id| id.parse().ok()).expect("an id");
    text.lines().filter_map(|line| line.strip_prefix(word)).map(id).collect()
}

pub fn last(text: &str) -> &str {
    text.lines().last().unwrap_or_default()
}

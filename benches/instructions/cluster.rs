//! Three whole replicas on one thread: sessions, the [`Replica`], the lines of its links, the log, the state and the index for `find`.
//!
//! The threads of a replica run one after the other, and the time is simulated. So each run makes the same batches. Only what moves
//! bytes between them is left out: actix, tokio and the sockets.

use std::collections::{BTreeMap, VecDeque};
use std::hint::black_box;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use plainsong_consensus::mode::Core;
use plainsong_consensus::{Batch, ClusterId, Entry, Member, Mode, ReplicaId, Run, Settings};
use plainsong_replica::machine::{self, Formats, MachineStorage as _};
use plainsong_replica::replica::ExpiryPace;
use plainsong_replica::replica::events::{
    Action, Event, FileEvent, LogJob, StateEvent, StateJob, StateQuery, ToHeartbeat,
};
use plainsong_replica::replica::fair_use::user::{ClientAddress, User};
use plainsong_replica::replica::maintenance::log_retention::LogRetentionLimits;
use plainsong_replica::replica::{Now, Replica, ReplicaSettings};
use plainsong_replica::session::core::SessionCore;
use plainsong_replica::session::delivery::backlog::Backlog;
use plainsong_replica::session::messages::SessionId;
use plainsong_replica::session::{ListingPool, SessionConfig};
use plainsong_replica::wire::operator::Addresses;
use plainsong_replica::wire::{self, Decoder, PeerLine};
use plainsong_storage::{Opened, SearchIndex, WalCopier};

pub const REPLICAS: usize = 3;
/// The interval between two rounds of heartbeats.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(50);
pub const COMMIT_INTERVAL: Duration = Duration::from_millis(200);

/// Three complete replicas, of which the first leads.
pub struct Cluster {
    hosts: Vec<Host>,
    now: Now,
    passed: Duration,
}

struct Host {
    replica: Replica,
    disk: Opened,
    index: SearchIndex,
    copier: WalCopier,
    mailbox: Vec<Event>,
    /// The undecoded bytes from each other replica.
    links: BTreeMap<Member, (BytesMut, Decoder)>,
    clients: Vec<Client>,
    _dir: tempfile::TempDir,
}

struct Client {
    session: SessionCore,
    backlog: Backlog,
    /// The input that the session has not read yet.
    unread: VecDeque<u8>,
    /// The number of bytes that the client has received. `oks` counts the `ok` answers among them.
    received_bytes: u64,
    oks: u64,
}

impl Cluster {
    /// Creates a founded cluster with clients. Client `n` is connected to replica `n % REPLICAS`, and logged in as `user<n>`.
    pub fn with_clients(clients: usize) -> Self {
        let now = Now { at: Instant::now(), wall: 1_800_000_000_000 };
        let hosts: Vec<Host> = (1..=REPLICAS as u16).map(|id| Host::new(ReplicaId(id), now)).collect();
        let introductions: Vec<_> = hosts.iter().map(|host| host.replica.introduction()).collect();
        let mut cluster = Self { hosts, now, passed: Duration::ZERO };
        for host in &mut cluster.hosts {
            for peer in introductions.iter().filter(|peer| peer.member != host.disk.recovered.me) {
                host.links.insert(peer.member, (BytesMut::new(), Decoder::new(wire::limits::LINE_BYTES_MAX)));
                host.mailbox.push(Event::LinkUp(peer.clone()));
            }
            host.mailbox.push(Event::Living(introductions.iter().map(|peer| peer.member.id).collect()));
        }
        cluster.settle();
        for host in cluster.hosts.iter_mut() {
            host.mailbox.push(Event::LeaderLost);
        }
        cluster.hosts[0].mailbox.push(Event::Campaign);
        cluster.settle();
        for n in 0..clients {
            cluster.hosts[n % REPLICAS].connect(now);
            cluster.type_lines(n, &format!("create|user{n}\n"));
        }
        cluster.advance(COMMIT_INTERVAL);
        assert_eq!(cluster.oks(), clients as u64, "all are logged in");
        cluster
    }

    pub fn type_lines(&mut self, client: usize, lines: &str) {
        self.hosts[client % REPLICAS].clients[client / REPLICAS].unread.extend(lines.as_bytes());
    }

    /// The requests of all clients that were answered `ok`.
    pub fn oks(&self) -> u64 {
        self.hosts.iter().flat_map(|host| &host.clients).map(|client| client.oks).sum()
    }

    /// Finishes all pending work, advances the clock by `time`, and does the work that has become due.
    pub fn advance(&mut self, time: Duration) {
        self.settle();
        let before = self.passed;
        self.passed += time;
        self.now = Now { at: self.now.at + time, wall: self.now.wall + time.as_millis() as u64 };
        let is_due =
            |every: Duration| self.passed.as_millis() / every.as_millis() > before.as_millis() / every.as_millis();
        let beats = is_due(HEARTBEAT_INTERVAL);
        let commits = is_due(COMMIT_INTERVAL);
        for host in &mut self.hosts {
            if beats {
                host.mailbox.push(Event::RoundDue);
            }
            if commits {
                host.commit();
            }
        }
        self.settle();
    }

    fn settle(&mut self) {
        while let Some(at) = self.hosts.iter().position(|host| host.has_work(self.now)) {
            for at in at..REPLICAS {
                let from = self.hosts[at].disk.recovered.me;
                for (to, lines) in self.hosts[at].run_threads(self.now) {
                    let (bytes, _) = self.hosts[usize::from(to.0) - 1].links.get_mut(&from).expect("all are linked");
                    for line in lines.iter() {
                        wire::encode(line, bytes);
                    }
                }
            }
        }
    }
}

impl Host {
    fn new(id: ReplicaId, now: Now) -> Self {
        let dir = tempfile::tempdir().expect("a place for files");
        let mut disk = plainsong_storage::open(dir.path(), id, "bench").expect("a blank directory");
        let me = disk.recovered.me;
        let boot = disk.recovered.boot;
        let formats = Formats::RELEASED;
        let settings = Settings {
            run: Run { boot, nonce: 0 },
            ids: (1..=REPLICAS as u16).map(ReplicaId).collect(),
            addresses: Vec::new(),
            config_digest: 0,
            joins: false,
            fresh_cluster: ClusterId(1),
            reads: formats.newest,
        };
        let node = Core::new(Mode::Quorum, &disk.recovered, settings);
        let settings = ReplicaSettings {
            me,
            boot,
            request_timeout: Duration::from_secs(3),
            election_timeout_max: Duration::from_millis(500),
            quota: chat::Quota::NONE,
            expiry_pace: ExpiryPace::USUAL,
            keep: LogRetentionLimits::default(),
            forgetting: Default::default(),
            given: Addresses::default(),
            joins: false,
            avoided: Vec::new(),
            away: None,
            push: Some(Duration::from_secs(30)),
            paging: Default::default(),
            watchdog: None,
            is_in_container: false,
            host_setup: Default::default(),
            cluster_room: None,
            ntfy_url: String::new(),
            formats,
            allowed: disk.state.format(),
        };
        let index = disk.state.index().expect("it has a file");
        let copier = disk.state.wal_copier().expect("it opens");
        disk.state.begin().expect("no transaction is open");
        let replica = Replica::new(settings, node, now);
        let mailbox = vec![Event::File(FileEvent::Listed(Vec::new()))];
        Self { replica, disk, index, copier, mailbox, links: BTreeMap::new(), clients: Vec::new(), _dir: dir }
    }

    fn connect(&mut self, now: Now) {
        let config = SessionConfig {
            replica: self.disk.recovered.me.id.0,
            cluster: "bench".to_owned(),
            cluster_id: Arc::default(),
            line_bytes: chat::limits::LINE_BYTES_DEFAULT,
            list: chat::limits::LIST_NAMES_DEFAULT,
            require_password: false,
            hides_names: false,
            standing: plainsong_replica::session::Standing::Local,
            company_login: Arc::default(),
            requests_per_second: None,
            quota: chat::Quota::NONE,
            push_hosts: chat::PushHosts::default(),
            host_setup: Arc::default(),
            listings: ListingPool::default(),
            idle: None,
            send_only: false,
            keeps_alerts: None,
        };
        let id = SessionId(self.clients.len() as u64);
        let backlog = Backlog::default();
        let address = User::Address(ClientAddress::LOCAL);
        self.mailbox.push(Event::Opened { session: id, address, backlog: backlog.clone() });
        let session = SessionCore::new(Arc::new(config), now.at);
        self.clients.push(Client { session, backlog, unread: VecDeque::new(), received_bytes: 0, oks: 0 });
    }

    fn has_work(&self, now: Now) -> bool {
        !self.mailbox.is_empty()
            || self.replica.needs_turn()
            || self.replica.next_wakeup() <= now.at
            || self.links.values().any(|(bytes, _)| !bytes.is_empty())
            || self.clients.iter().any(Client::can_read)
    }

    /// Runs each thread of the replica once. Returns the lines for other replicas.
    fn run_threads(&mut self, now: Now) -> Vec<(ReplicaId, Vec<PeerLine>)> {
        for (id, client) in (0..).map(SessionId).zip(&mut self.clients).filter(|(_, client)| client.can_read()) {
            let bytes: Vec<u8> = client.unread.drain(..client.session.readable().min(client.unread.len())).collect();
            client.turn(id, now, &mut self.mailbox, |session| session.on_input(&bytes));
        }
        for (from, (bytes, decoder)) in self.links.iter_mut().filter(|(_, (bytes, _))| !bytes.is_empty()) {
            let lines = std::iter::from_fn(|| decoder.next(bytes).expect("a replica wrote it")).collect();
            self.mailbox.push(Event::Lines(*from, lines));
        }
        for event in self.mailbox.drain(..) {
            self.replica.handle(now, event);
        }
        let mut sent = Vec::new();
        let mut batches = Vec::new();
        for action in self.replica.turn(now) {
            self.execute_action(action, now, &mut sent, &mut batches);
        }
        if let Some(last) = batches.last() {
            self.disk.log.write(&batches).expect("room");
            self.mailbox.push(Event::Stored(last.ticket));
        }
        sent
    }

    fn execute_action(
        &mut self,
        action: Action,
        now: Now,
        sent: &mut Vec<(ReplicaId, Vec<PeerLine>)>,
        log: &mut Vec<Batch>,
    ) {
        match action {
            Action::Log(LogJob::Persist(batch)) => log.push(batch),
            Action::Log(LogJob::Probe) => self.mailbox.push(Event::Probed),
            Action::Log(LogJob::Load(reader, from, to)) => {
                self.mailbox
                    .push(Event::Loaded(reader, self.disk.log.read(from, to, usize::MAX).expect("they are there")));
            }
            Action::ApplyAtOnce(entries) => {
                for entry in &entries {
                    machine::affected_messages_max(&self.disk.state, entry).expect("it reads");
                }
                self.apply(&entries);
            }
            Action::State(StateJob::Apply(entries)) => self.apply(&entries),
            Action::State(StateJob::Query(StateQuery { number, query, .. })) => {
                let answer = self.disk.state.answer(&query).expect("it reads");
                self.mailbox.push(Event::State(vec![StateEvent::Answer(number, answer, self.disk.state.applied())]));
            }
            Action::Prefetch(number, _) => self.mailbox.push(Event::Prefetched(number, false)),
            Action::Send(to, lines) => sent.push((to, lines)),
            Action::Heartbeat(ToHeartbeat::Heartbeats { lines, .. }) => sent.extend(lines),
            Action::NotifySessions(all) => {
                for (id, updates) in all {
                    let client = &mut self.clients[id.0 as usize];
                    client.backlog.handled(updates.len());
                    let mut updates = updates.into_iter();
                    while updates.len() > 0 {
                        client.turn(id, now, &mut self.mailbox, |session| session.on_some_updates(&mut updates));
                    }
                }
            }
            Action::Heartbeat(_) | Action::Election(_) | Action::Publish(_) | Action::Founded(_) => {}
            // Work that messages cause belongs above, whichever thread does it.
            other => panic!("this is not counted: {other:?}"),
        }
    }

    fn apply(&mut self, entries: &[Entry]) {
        let me = (self.disk.recovered.me, self.disk.recovered.boot);
        // The clock is read as in a replica, but its time would change the batches.
        let applied = self.disk.state.apply_entries(me, entries, &mut |_| {
            black_box(Instant::now());
            Duration::from_micros(4)
        });
        self.mailbox.push(Event::State(vec![applied.expect("room")]));
        self.disk.state.feed_index();
        self.disk.state.work_ahead().expect("room");
    }

    /// The state's thread commits, and wakes those that follow its file.
    fn commit(&mut self) {
        self.disk.state.commit().and_then(|()| self.copier.copy()).expect("room");
        while self.index.do_background_step() {}
        self.disk.state.begin().expect("no transaction is open");
    }
}

impl Client {
    fn can_read(&self) -> bool {
        !self.unread.is_empty() && self.session.readable() > 0
    }

    /// Passes an input to the session, and lets the client read all output at once.
    fn turn(&mut self, id: SessionId, now: Now, mailbox: &mut Vec<Event>, input: impl FnOnce(&mut SessionCore)) {
        self.session.at(now.at);
        input(&mut self.session);
        loop {
            let turn = self.session.take_actions();
            if !turn.requests.is_empty() {
                mailbox.push(Event::Submit(id, turn.requests));
            }
            if turn.output.is_empty() {
                return;
            }
            self.received_bytes += turn.output.len() as u64;
            self.oks += memchr::memmem::find_iter(&turn.output, b"ok|").count() as u64;
            self.session.progress(self.received_bytes, self.received_bytes);
        }
    }
}

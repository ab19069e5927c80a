//! The simulated world: its hosts and clients, and one queue of events ordered by (time, number).
//!
//! Everything that takes time is an event. `life` names the process of an event: if that process has ended, the event is dropped.
//! Events for a paused process wait until it continues, in their order.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::time::{Duration, Instant};

use fastrand::Rng;
use plainsong_consensus::{Member, Mode, ReplicaId, Run};
use plainsong_replica::replica::cluster::liveness::Reason;
use plainsong_replica::replica::events;
use plainsong_replica::replica::paging::PageId;
use plainsong_replica::session::messages::{SessionId, SessionUpdate};
use plainsong_testkit::MapMachine;

use super::alone::Pipes;
use super::checkers::{Checkers, ensure};
use super::clients::Client;
use super::faults::Fault;
use super::forgetting::Turn;
use super::hosts::Host;
use super::kept::Offers;
use super::members::OperatorRequest;
use super::net::{Net, Wire};
use super::oncall::{CallEnd, ChannelEnd, Services};
use super::operator::Operator;
use super::push::PushService;
use super::scenario::Scenario;
use super::sites::{Sites, Traffic};
use super::terminals::{Senders, Terminal, TerminalEvent, create_terminals};
use super::trace::Trace;

/// Simulated microseconds.
pub type Time = u64;

pub const MS: Time = 1_000;
/// One second of simulated time.
pub const SECOND: Time = 1_000 * MS;
/// The interval between two checks that a healthy majority makes progress.
const WATCH_INTERVAL: Time = 250 * MS;
/// How long a disk counts as slow after a slow write. It equals the replica's constant of the same name.
const SLOW_WRITE_MEMORY: Time = 3 * SECOND;
/// A delivery that is blocked by a partition is retried after this time, because the partition may heal early.
const RETRANSMIT_INTERVAL: Time = 1_500 * MS;
/// The number of events after which a run counts as an endless loop. Clients that retry throughout a ten-minute outage cause
/// 5,200,000.
const EVENTS_MAX: u64 = 20_000_000;

/// A scheduled occurrence in the simulation.
#[derive(Debug)]
pub enum Event {
    Wake { host: usize, life: u64 },
    Post { host: usize, life: u64, mail: Box<events::Event> },
    LogDone { host: usize, life: u64 },
    CheckDiskSpace { host: usize, life: u64 },
    StateTurn { host: usize, life: u64 },
    FileJob { host: usize, life: u64, job: Box<events::FileJob> },
    KeptFileJob { host: usize, life: u64 },
    OfferTimeout(u64),
    PageEnded { host: usize, life: u64, page: PageId, result: ChannelEnd },
    CallEnded { host: usize, life: u64, end: Box<CallEnd> },
    Tap(usize),
    SnapshotReady { host: usize, life: u64 },
    Tick { host: usize, life: u64 },
    Alarm { host: usize, life: u64 },
    Timer { host: usize, life: u64 },
    Probe { host: usize, life: u64, member: Member, run: Run, reason: Reason },
    Dial { host: usize, life: u64, wire: Wire },
    Up { host: usize, wire: Wire, generation: u64 },
    Lost { host: usize, wire: Wire, generation: u64 },
    BreakIfBlocked { wire: Wire, generation: u64 },
    Deliver { to: usize, wire: Wire, generation: u64 },
    Start { host: usize, down: u64 },
    Kill { host: usize, life: u64 },
    Stop { host: usize, life: u64 },
    Client(usize),
    Terminal { terminal: usize, session: SessionId, event: Box<TerminalEvent> },
    ClientUpdates { client: usize, session: SessionId, updates: Vec<SessionUpdate> },
    Cut { client: usize, session: SessionId },
    Fault,
    PagingFault,
    Senders,
    Removal,
    Forget,
    Operator,
    AskToJoin { host: usize, life: u64 },
    Watch,
}

/// An event in the queue. `seq` orders events that have the same time.
struct ScheduledEvent {
    at: Time,
    seq: u64,
    event: Event,
}

impl PartialEq for ScheduledEvent {
    fn eq(&self, other: &Self) -> bool {
        self.seq == other.seq
    }
}
impl Eq for ScheduledEvent {}
impl PartialOrd for ScheduledEvent {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for ScheduledEvent {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.seq).cmp(&(other.at, other.seq))
    }
}

/// The state of one simulation: the hosts, the network, the clients, the checkers and the event queue.
pub struct World {
    pub now: Time,
    epoch: Instant,
    seq: u64,
    events: BinaryHeap<Reverse<ScheduledEvent>>,
    /// The number of events that have been processed.
    pub event_count: u64,
    pub rng: Rng,
    pub scenario: Scenario,
    pub hosts: Vec<Host>,
    pub net: Net,
    /// For each sender and receiver, the time until which all packets are dropped.
    pub blocked: Vec<Vec<Time>>,
    pub offers: Offers,
    /// The traffic for each sender and receiver. It is tracked only in a world with sites.
    pub traffic: Vec<Vec<Traffic>>,
    pub slow_net_until: Time,
    /// When a disk was last slow.
    pub slow_write_at: Time,
    pub lossy_heartbeats_until: Time,
    pub clients: Vec<Client>,
    pub terminals: Vec<Terminal>,
    pub senders: Senders,
    pub pipes: Pipes,
    /// A counter that provides unique numbers for sessions, admin requests and message texts.
    pub sessions: u64,
    /// Membership changes that were requested and are not answered yet.
    pub admin_requests: Vec<OperatorRequest>,
    pub operator: Operator,
    /// The tokens of all links that terminals were given.
    pub link_tokens: Vec<String>,
    /// All integration keys that terminals were given.
    pub integration_keys: Vec<String>,
    /// The turns to forget that have begun.
    pub turns: Vec<Turn>,
    /// How often all replicas were given new addresses.
    pub moved: u32,
    /// The last time that a removal was requested.
    pub last_removal_at: Time,
    /// The number of requests that clients and terminals have sent.
    pub request_count: u64,
    /// The number of accounts that were requested for the history checker.
    pub witnesses: u64,
    pub service: PushService,
    /// ntfy and Pushover.
    pub services: Services,
    pub checkers: Checkers,
    /// The state of every snapshot that was ever created, by checksum. A transfer sends only placeholder bytes.
    pub snapshots: BTreeMap<u64, MapMachine>,
    /// Whether fault injection has ended.
    pub faults_stopped: bool,
    /// Whether clients and terminals still send new requests.
    pub clients_enabled: bool,
    pub trace: Trace,
}

impl World {
    pub fn new(seed: u64, scenario: Option<Scenario>, trace: Trace) -> Self {
        let mut rng = Rng::with_seed(seed);
        let drawn = Scenario::draw(&mut rng);
        // Features are chosen by the seed's value and not by the generator, so that recorded seeds keep their worlds.
        let drawn = Scenario {
            changes: seed % 8 == 2,
            upgrades: seed % 8 == 5,
            has_old_data: seed % 16 == 13,
            bad_disks: [3, 4, 17].contains(&(seed % 32)),
            restless_terminals: seed % 8 == 6,
            large_state: seed % 8 == 7,
            files: seed % 8 == 1,
            pushes: seed % 16 == 8,
            sites: seed.is_multiple_of(16).then(|| Sites::draw(drawn.hosts, &mut Rng::with_seed(!seed))),
            ..drawn
        }
        .with_on_call_of(seed)
        .with_team_of(seed)
        .with_forgetting_of(seed)
        .in_mode_of(seed);
        let scenario = scenario.unwrap_or(drawn);
        let mut checkers = Checkers::default();
        checkers.mode = scenario.mode;
        checkers.model.has_wrong_clocks = scenario.faults.contains(&Fault::ClockJump) || scenario.clock_off != 0;
        checkers.paging.has_command = scenario.on_call.as_ref().is_some_and(|on_call| on_call.has_command);
        checkers.paging.has_pushes = scenario.pushes;
        checkers.service.fsync_max = scenario.fsync.end;
        checkers.service.round_trip_max = scenario.sites.as_ref().map_or(0, Sites::longest_round_trip);
        let mut world = Self {
            now: 0,
            epoch: Instant::now(),
            seq: 0,
            events: BinaryHeap::new(),
            event_count: 0,
            hosts: (0..scenario.hosts).map(|host| Host::new(host, &scenario, &mut rng)).collect(),
            net: Net::new(scenario.hosts),
            blocked: vec![vec![0; scenario.hosts]; scenario.hosts],
            offers: Offers::default(),
            traffic: vec![vec![Traffic::default(); scenario.hosts]; scenario.hosts],
            slow_net_until: 0,
            slow_write_at: 0,
            lossy_heartbeats_until: 0,
            clients: (0..scenario.clients).map(Client::new).collect(),
            terminals: create_terminals(),
            senders: Senders::default(),
            pipes: Pipes::default(),
            sessions: 0,
            admin_requests: Vec::new(),
            operator: Operator::default(),
            link_tokens: Vec::new(),
            integration_keys: Vec::new(),
            turns: Vec::new(),
            moved: 0,
            last_removal_at: 0,
            request_count: 0,
            witnesses: 0,
            service: PushService::default(),
            services: Services::default(),
            checkers,
            snapshots: BTreeMap::new(),
            faults_stopped: false,
            clients_enabled: true,
            trace,
            rng,
            scenario,
        };
        world.schedule_initial_events();
        world
    }

    fn schedule_initial_events(&mut self) {
        let scenario = self.scenario.clone();
        self.note(|| format!("{scenario:?}"));
        for host in 0..scenario.hosts {
            let late = scenario.late_host.filter(|_| host == scenario.hosts - 1).unwrap_or(0);
            let at = late + self.rng.u64(0..scenario.start_max);
            self.after(at, Event::Start { host, down: 0 });
        }
        for client in 0..scenario.clients {
            self.after(0, Event::Client(client));
        }
        for terminal in 0..self.terminals.len() {
            self.after(0, Event::Terminal { terminal, session: SessionId(0), event: Box::new(TerminalEvent::Act) });
        }
        self.after(500 * MS, Event::Fault);
        if scenario.changes {
            self.after(SECOND, Event::Removal);
        }
        if scenario.on_call.as_ref().is_some_and(|on_call| on_call.has_senders) {
            self.start_senders();
        }
        if scenario.on_call.is_some_and(|on_call| on_call.has_faults) {
            self.after(2 * SECOND, Event::PagingFault);
        }
        if scenario.team {
            self.after(500 * MS, Event::Operator);
        }
        if scenario.forgets {
            self.after(2 * SECOND, Event::Forget);
        }
        self.after(WATCH_INTERVAL, Event::Watch);
    }

    /// Schedules an event `after` from now.
    pub fn after(&mut self, after: Time, event: Event) {
        self.at(self.now + after, event);
    }

    /// Schedules an event.
    pub fn at(&mut self, at: Time, event: Event) {
        self.seq += 1;
        self.events.push(Reverse(ScheduledEvent { at, seq: self.seq, event }));
    }

    /// Adds a line to the trace. `what` is called only if tracing is on.
    pub fn note(&mut self, what: impl FnOnce() -> String) {
        self.trace.note(self.now, what);
    }

    /// Counts a case for the summary of the run.
    pub fn count(&mut self, case: &'static str) {
        self.checkers.model.tally(case);
    }

    /// Returns the simulated time as an `Instant`.
    pub fn instant(&self) -> Instant {
        self.epoch + Duration::from_micros(self.now)
    }

    /// Processes all events up to the time `end`, and advances the clock to it.
    pub fn run_until(&mut self, end: Time) {
        while self.events.peek().is_some_and(|next| next.0.at <= end) {
            let Reverse(next) = self.events.pop().expect("peeked");
            self.now = next.at;
            self.event_count += 1;
            ensure!(Serves, self.event_count < EVENTS_MAX, "{EVENTS_MAX} events, and no end");
            match self.postponed_until(&next.event) {
                Some(until) => self.at(until, next.event),
                None => self.dispatch(next.event),
            }
        }
        self.now = end;
    }

    /// Processes the events of the next `time` microseconds.
    pub fn run_for(&mut self, time: Time) {
        self.run_until(self.now + time);
    }

    /// Returns the time until which a paused process or a partition delays the event, if it does.
    fn postponed_until(&self, event: &Event) -> Option<Time> {
        let (host, blocked) = match event {
            Event::Wake { host, .. }
            | Event::Post { host, .. }
            | Event::LogDone { host, .. }
            | Event::CheckDiskSpace { host, .. }
            | Event::StateTurn { host, .. }
            | Event::FileJob { host, .. }
            | Event::KeptFileJob { host, .. }
            | Event::PageEnded { host, .. }
            | Event::CallEnded { host, .. }
            | Event::SnapshotReady { host, .. }
            | Event::Tick { host, .. }
            | Event::Alarm { host, .. }
            | Event::Timer { host, .. }
            | Event::Probe { host, .. }
            | Event::Dial { host, .. }
            | Event::Up { host, .. }
            | Event::Lost { host, .. } => (*host, 0),
            Event::Deliver { to, wire, .. } => {
                (*to, self.blocked[wire.peer_of(*to)][*to].min(self.now + RETRANSMIT_INTERVAL))
            }
            Event::Terminal { terminal, session, event } => {
                (self.host_of_terminal_event(*terminal, *session, event)?, 0)
            }
            Event::BreakIfBlocked { .. }
            | Event::Start { .. }
            | Event::Kill { .. }
            | Event::Stop { .. }
            | Event::Client(_)
            | Event::ClientUpdates { .. }
            | Event::Cut { .. }
            | Event::Fault
            | Event::PagingFault
            | Event::Senders
            | Event::Tap(_)
            | Event::OfferTimeout(_)
            | Event::Removal
            | Event::Forget
            | Event::Operator
            | Event::AskToJoin { .. }
            | Event::Watch => return None,
        };
        let until = self.hosts[host].paused_until.max(blocked);
        (until > self.now).then_some(until)
    }

    fn dispatch(&mut self, event: Event) {
        match event {
            Event::Wake { host, life } => self.run_turns(host, life),
            Event::Post { host, life, mail } => self.post(host, life, *mail),
            Event::LogDone { host, life } => self.log_done(host, life),
            Event::CheckDiskSpace { host, life } => self.check_disk_space(host, life),
            Event::StateTurn { host, life } => self.run_state_turn(host, life),
            Event::FileJob { host, life, job } => self.file_job_done(host, life, *job),
            Event::KeptFileJob { host, life } => self.finish_kept_file_job(host, life),
            Event::OfferTimeout(number) => self.end_offer(number, false),
            Event::PageEnded { host, life, page, result } => self.on_page_ended(host, life, page, result),
            Event::CallEnded { host, life, end } => self.on_call_ended(host, life, *end),
            Event::Tap(notification) => self.tap(notification),
            Event::SnapshotReady { host, life } => self.on_snapshot_ready(host, life),
            Event::Tick { host, life } => self.tick(host, life),
            Event::Alarm { host, life } => self.on_alarm(host, life),
            Event::Stop { host, life } => {
                if self.hosts[host].life == life && !self.faults_stopped {
                    self.stop(host, chat::ByeCode::Draining);
                }
            }
            Event::Timer { host, life } => self.on_election_timer(host, life),
            Event::Probe { host, life, member, run, reason } => self.finish_probe(host, life, member, run, reason),
            Event::Dial { host, life, wire } => self.dial(host, life, wire),
            Event::Up { host, wire, generation } => self.link_up(host, wire, generation),
            Event::Lost { host, wire, generation } => self.link_lost(host, wire, generation),
            Event::BreakIfBlocked { wire, generation } => {
                if self.is_blocked(wire.low, wire.high) {
                    self.break_link(wire, generation);
                }
            }
            Event::Deliver { to, wire, generation } => self.deliver(to, wire, generation),
            Event::Start { host, down } => {
                if self.hosts[host].life == down && self.hosts[host].replica.is_none() {
                    self.start(host);
                }
            }
            Event::Kill { host, life } => {
                if self.hosts[host].life == life && !self.faults_stopped {
                    self.crash(host);
                    self.start_after(host, 500 * MS);
                }
            }
            Event::Client(client) => self.run_client(client),
            Event::Terminal { terminal, session, event } => self.on_terminal_event(terminal, session, *event),
            Event::ClientUpdates { client, session, updates } => {
                self.on_client_updates(client, session, updates);
                self.continue_flood(client);
            }
            Event::Cut { client, session } => self.on_client_disconnected(client, session),
            Event::Fault => self.inject_random_fault(),
            Event::PagingFault => self.inject_paging_fault(),
            Event::Senders => self.run_senders(),
            Event::Forget => self.request_random_forget(),
            Event::Operator => self.run_operator(),
            Event::Removal => self.request_random_removal(),
            Event::AskToJoin { host, life } => self.ask_to_join(host, life),
            Event::Watch => {
                self.check_progress();
                self.observe_paging();
                self.after(WATCH_INTERVAL, Event::Watch);
            }
        }
    }

    fn is_storing(&self, host: usize) -> bool {
        self.hosts[host].replica.as_ref().is_some_and(|process| process.node().is_storing())
    }

    /// Returns whether packets between two hosts are dropped in at least one direction.
    pub fn is_blocked(&self, one: usize, other: usize) -> bool {
        self.blocked[one][other] > self.now || self.blocked[other][one] > self.now
    }

    /// Tells the service checker which hosts form a healthy, connected majority, so that it can detect a stuck cluster.
    fn check_progress(&mut self) {
        let voters = self.checkers.ledger.voters();
        let now = self.now;
        let healthy: Vec<usize> = (0..self.scenario.hosts).filter(|h| self.hosts[*h].is_healthy(now)).collect();
        let connected = healthy.iter().all(|a| healthy.iter().all(|b| a == b || !self.is_blocked(*a, *b)));
        let quiet = self.slow_net_until <= now;
        let is_enough = |voters: &[Member]| {
            let counted = healthy.iter().filter(|h| voters.contains(&self.hosts[**h].disk.me)).count();
            match self.scenario.mode {
                Mode::Quorum => counted * 2 > voters.len(),
                Mode::PrimaryBackup => counted == voters.len(),
            }
        };
        // A replica with a newer list of members than the committed one uses that.
        let committed_at = self.checkers.ledger.membership().map(|(index, _)| *index);
        let replicas = healthy.iter().filter_map(|h| self.hosts[*h].replica.as_ref());
        let mut newer =
            replicas.filter(|replica| replica.node().log().membership().map(|(index, _)| index) > committed_at);
        let enough = is_enough(voters) && newer.all(|replica| is_enough(&replica.node().voters()));
        let serves = connected && quiet && !voters.is_empty() && enough && self.clients_enabled;
        let disturbed_at = self.hosts.iter().map(|h| h.disturbed_at).max().unwrap_or(0);
        // A disk counts as slow for some seconds after its last slow write, which can outlast the fault.
        let is_trusted = |host: &Host| {
            now >= host.hung_disk_until.max(host.slow_disk_until + host.slow_fsync.end()) + SLOW_WRITE_MEMORY
        };
        // With views, the leader waits for every disk.
        let hangs = self
            .leader()
            .filter(|_| self.scenario.mode == Mode::Quorum && healthy.iter().all(|h| is_trusted(&self.hosts[*h])))
            .filter(|h| self.hosts[*h].hung_disk_until > now && self.is_storing(*h));
        let committed = self.checkers.ledger.committed();
        self.checkers.service.check(now, serves.then_some(healthy), hangs, disturbed_at, committed);
    }
}

/// Returns what a correct wall clock shows at a simulated time, in Unix milliseconds.
pub fn true_clock_at(time: Time) -> i64 {
    i64::try_from(time / MS).expect("not that long") + 10_000_000
}

/// The id of the replica on a host.
pub fn id(host: usize) -> ReplicaId {
    ReplicaId(u16::try_from(host + 1).expect("few hosts"))
}

/// The host of a replica.
pub fn host_of(id: ReplicaId) -> usize {
    usize::from(id.0) - 1
}

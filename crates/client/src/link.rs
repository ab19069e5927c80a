//! The background task of a client: it connects, reads, writes and waits for the session, which decides about requests and messages.
//!
//! The link decides which replica to try next, how long a silence may last, and when to give up. It tries the replicas in turn
//! ([`Dialer`]). After a full round of failures it pauses, each time longer. It leaves a replica without a leader as soon as a [`LeaderScout`]
//! has found one that has a leader.
//!
//! | edge | bound | when it is full |
//! |---|---|---|
//! | callers → link | `QUEUED_CALLS_MAX`, then `REQUESTS_MAX` | callers wait |
//! | link → reader of events | `EVENTS_MAX`, then `OUTBOX_EVENTS`; or [`QueuedBytes`] | nothing more is read from the replica |
//! | link → replica | what `REQUESTS_MAX` requests need | callers wait |

use std::borrow::Cow;
use std::collections::{HashMap, VecDeque};
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::time::{Instant, sleep_until};

use super::dialer::{DialRounds, DialTarget, Dialer, LinkState, WireEvent};
use super::options::{ClientOptions, ConnectError, back_off};
use super::queued::QueuedBytes;
use super::resolver::Resolver;
use super::scout::{LeaderScout, ServingReplica};
use super::session::{ClientSession, KeptData, LinkAction, Reply, RequestId, SERVERS_MAX};
use super::wire::LineStream;
use super::{ClientExtras, End, Event};

/// Events that may wait in addition to those in the channel.
const OUTBOX_EVENTS: usize = 64;

/// The time limit of a probe, as a multiple of the time that the first greeting took.
const PROBE_GREETINGS: u32 = 4;

const PROBE_WITHIN_MIN: Duration = Duration::from_millis(500);

/// With TLS, a probe takes three round trips.
const PROBE_WITHIN_MAX: Duration = Duration::from_secs(3);

/// If a connection lasted this long, its loss does not prolong the pauses.
const STEADY_AFTER: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) enum ClientCall {
    /// A request to send. If `reply` is `None`, the reply is reported as an event.
    Request {
        line: Vec<u8>,
        reply: Option<oneshot::Sender<Reply>>,
        kept: KeptData,
    },
    Fetch,
    LeaveUndelivered,
    RevokeAtEnd(String),
    Close,
}

type Probe = Pin<Box<dyn Future<Output = bool> + Send>>;

/// The state of the connection that was last reported to the program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reported {
    Nothing,
    Served,
    Lost,
}

pub(crate) struct Link {
    options: ClientOptions,
    /// The `PROXY` line with which each connection begins, if any.
    proxy_line: Option<String>,
    /// Whether the program has supplied the connection, in which case the link opens no other one.
    is_given: bool,
    pub(crate) cluster: Arc<OnceLock<String>>,
    pub(crate) abort: Arc<Notify>,
    session: ClientSession,
    calls: mpsc::Receiver<ClientCall>,
    events: mpsc::Sender<Event>,
    done: watch::Receiver<u64>,
    /// Notifies the caller that waits for the first connection.
    up: Option<oneshot::Sender<Result<(), ConnectError>>>,
    is_first: bool,
    reported: Reported,
    /// The `Connected` event for a replica that has greeted. It is held back, because the replica may still refuse to serve.
    greeted: Option<Event>,
    probe: Option<Probe>,
    probed_at: Instant,
    callers: HashMap<RequestId, oneshot::Sender<Reply>>,
    outbox: VecDeque<Event>,
    /// The count of bytes that wait in `outbox` and `events`, or `None` if these queues are not limited in bytes.
    pub(crate) queued: Option<Arc<QueuedBytes>>,
    wire: LinkState,
    scout: Option<LeaderScout>,
    /// The present or last replica, as a position in `options.servers`.
    server: usize,
    rounds: DialRounds,
    /// The number of consecutive pauses after `retry` replies.
    retry_pauses: u32,
    /// How many connections in a row have failed with an untrusted certificate.
    distrusted: usize,
    /// When the last line came, or an answer became due.
    last_line_at: Instant,
    /// Whether an answer was due at the last check.
    is_answer_due: bool,
    resume_at: Option<Instant>,
    /// Since when no replica has served this client, or `None` while one does.
    outage_since: Option<Instant>,
    /// Whether the current outage is caused by `retry` replies rather than by a lost connection.
    is_refused: bool,
    progress: u64,
    is_closing: bool,
    /// Whether the client closes without waiting for replies.
    is_aborted: bool,
    over: Option<End>,
    last_failure: Option<String>,
}

impl Link {
    pub(crate) fn new(
        options: ClientOptions,
        extras: ClientExtras,
        calls: mpsc::Receiver<ClientCall>,
        events: mpsc::Sender<Event>,
        done: watch::Receiver<u64>,
        up: Option<oneshot::Sender<Result<(), ConnectError>>>,
    ) -> Link {
        let key_prefix: String = std::iter::repeat_with(fastrand::alphanumeric).take(12).collect();
        let now = Instant::now();
        let mut session = ClientSession::new(key_prefix, &options).with(&extras);
        let proxy_line = extras.proxy_line.as_deref();
        let is_given = extras.connection.is_some();
        let wire = match extras.connection {
            Some(given) => {
                let mut open = LineStream::over(given);
                open.output.extend_from_slice(proxy_line.unwrap_or_default().as_bytes());
                session.connected();
                LinkState::Open(open)
            }
            None => {
                let targets = (0..options.servers.len()).map(|server| DialTarget::new(&options, proxy_line, server));
                LinkState::Dialing(Dialer::new(targets, now))
            }
        };
        Link {
            session,
            proxy_line: extras.proxy_line,
            is_given,
            cluster: Arc::default(),
            abort: Arc::default(),
            wire,
            scout: None,
            rounds: DialRounds::default(),
            options,
            calls,
            events,
            done,
            is_first: true,
            reported: if up.is_some() { Reported::Lost } else { Reported::Nothing },
            up,
            greeted: None,
            probe: None,
            probed_at: now,
            callers: HashMap::new(),
            outbox: VecDeque::new(),
            queued: extras.is_bounded.then(Arc::default),
            server: 0,
            retry_pauses: 0,
            distrusted: 0,
            last_line_at: now,
            is_answer_due: false,
            resume_at: None,
            outage_since: Some(now),
            is_refused: false,
            progress: 0,
            is_closing: false,
            is_aborted: false,
            over: None,
            last_failure: None,
        }
    }

    pub(crate) async fn run(mut self) {
        let end = loop {
            let may_read = self.process_session();
            if let Some(end) = self.end() {
                break end;
            }
            self.turn(may_read).await;
        };
        self.callers.clear();
        self.calls.close();
        self.emit(Event::Ended(end));
        for event in self.outbox {
            if self.events.send(event).await.is_err() {
                break;
            }
        }
    }

    async fn turn(&mut self, may_read: bool) {
        let accepts_calls = !self.is_closing && self.session.has_room();
        let has_event = !self.outbox.is_empty();
        let deadline = self.deadline();
        let events = self.events.clone();
        tokio::select! {
            happened = self.wire.next(may_read) => self.happened(happened),
            call = self.calls.recv(), if accepts_calls => self.on_call(call.unwrap_or(ClientCall::Close)),
            () = self.abort.notified() => self.on_abort(),
            permit = events.reserve(), if has_event => {
                if let (Ok(permit), Some(event)) = (permit, self.outbox.pop_front()) {
                    permit.send(event);
                } else {
                    self.outbox.clear();
                }
            }
            Ok(()) = self.done.changed() => {
                let done = *self.done.borrow_and_update();
                self.session.done(done);
            }
            () = drained(self.queued.as_deref()), if !may_read => {}
            found = serving_replica(&mut self.scout) => self.move_to(found),
            is_reachable = answer(&mut self.probe) => self.on_probe_result(is_reachable),
            () = sleep_until(deadline) => self.tick(Instant::now()),
        }
    }

    fn may_read(&self) -> bool {
        self.outbox.len() < OUTBOX_EVENTS && !self.queued.as_ref().is_some_and(|queued| queued.is_full())
    }

    /// Carries out the outputs of the session, reads lines, and updates the clocks. Returns whether all lines were taken, and there is
    /// room for more.
    fn process_session(&mut self) -> bool {
        while !self.outbox.is_empty()
            && let Ok(permit) = self.events.try_reserve()
            && let Some(event) = self.outbox.pop_front()
        {
            permit.send(event);
        }
        if self.outbox.is_empty() {
            self.outbox.shrink_to_fit();
        }
        self.carry_out();
        let now = Instant::now();
        self.session.set_wall_clock(SystemTime::now());
        let mut may_read = self.may_read();
        while may_read
            && let LinkState::Open(open) = &mut self.wire
            && let Some(line) = open.take_line()
        {
            self.last_line_at = now;
            // The strict check is several times faster.
            self.session.line(&str::from_utf8(&line).map_or_else(|_| String::from_utf8_lossy(&line), Cow::Borrowed));
            self.carry_out();
            may_read = self.may_read();
        }
        let was_answer_due = self.is_answer_due;
        self.is_answer_due = self.session.is_answer_due();
        if !may_read || (self.is_answer_due && !was_answer_due) {
            self.last_line_at = Instant::now();
        }
        let has_progressed = self.session.progress() != self.progress;
        self.progress = self.session.progress();
        if has_progressed {
            self.retry_pauses = 0;
            self.rounds = DialRounds::default();
        }
        if has_progressed || (self.session.is_serving() && !self.session.has_requests()) {
            self.outage_since = None;
            self.is_refused = false;
        }
        self.report_connected();
        self.update_scout();
        if self.is_closing && self.is_settled() {
            self.session.end_tickets();
            self.carry_out();
        }
        may_read
    }

    /// Starts or stops the scout, which runs while the replica has no leader and there are other replicas.
    fn update_scout(&mut self) {
        let has_choice = !self.is_given && self.options.servers.len() > 1;
        match self.session.leaderless_cluster().filter(|_| has_choice) {
            Some(cluster_id) if self.scout.is_none() => {
                let others = (0..self.options.servers.len()).filter(|server| *server != self.server);
                let targets = others.map(|server| (self.target(server), self.rounds.has_failed(server)));
                self.scout = Some(LeaderScout::start(targets, cluster_id));
            }
            Some(_) => {}
            None => self.scout = None,
        }
    }

    fn target(&self, server: usize) -> DialTarget {
        DialTarget::new(&self.options, self.proxy_line.as_deref(), server)
    }

    fn is_settled(&self) -> bool {
        self.is_aborted || self.session.is_settled() || (self.events.is_closed() && !self.session.has_requests())
    }

    /// Reports a new replica once it serves. Without a majority, each replica greets and then refuses: that would be an event each time.
    fn report_connected(&mut self) {
        if !self.is_refused
            && self.reported != Reported::Served
            && let Some(event) = self.greeted.take()
        {
            self.reported = Reported::Served;
            self.emit(event);
        }
    }

    fn end(&self) -> Option<End> {
        if self.over.is_some() {
            return self.over;
        }
        let awaits_answer = self.session.is_ending_ticket() || self.session.is_acknowledging();
        if self.is_closing && self.is_settled() && !awaits_answer && self.outbox.is_empty() {
            return Some(End::Closed);
        }
        None
    }

    fn on_abort(&mut self) {
        self.is_closing = true;
        self.is_aborted = true;
        self.session.give_up();
        self.session.done(*self.done.borrow());
    }

    fn on_call(&mut self, call: ClientCall) {
        self.session.set_wall_clock(SystemTime::now());
        // What the program has acknowledged before it asked is sent before the request.
        self.session.done(*self.done.borrow());
        match call {
            ClientCall::Request { line, reply, kept } => {
                let id = self.session.request_keeping(&line, kept);
                if let Some(reply) = reply {
                    self.callers.insert(id, reply);
                }
            }
            ClientCall::Fetch => self.session.fetch_undelivered(),
            ClientCall::LeaveUndelivered => self.session.leave_undelivered(),
            ClientCall::RevokeAtEnd(ticket) => self.session.adopt_ticket(ticket),
            ClientCall::Close => self.is_closing = true,
        }
    }

    fn happened(&mut self, happened: WireEvent) {
        match happened {
            WireEvent::Advanced(Ok(())) => {}
            WireEvent::Advanced(Err(error)) => self.lost(&error.to_string()),
            WireEvent::Dialed(server, Ok(open)) => self.adopt(server, open),
            WireEvent::Dialed(server, Err(error)) => {
                // So `Tls` reports a certificate that is not trusted.
                let is_distrusted = error.kind() == io::ErrorKind::InvalidData;
                self.distrusted = if is_distrusted { self.distrusted + 1 } else { 0 };
                self.record_failure(server, &error.to_string());
                if self.distrusted >= self.options.servers.len() {
                    self.fail(ConnectError::Untrusted(self.last_failure.clone().unwrap_or_default()));
                }
                if matches!(&self.wire, LinkState::Dialing(dialer) if dialer.is_exhausted()) {
                    self.dial_after(server);
                }
            }
        }
    }

    fn adopt(&mut self, server: usize, open: LineStream) {
        self.server = server;
        self.distrusted = 0;
        self.last_line_at = Instant::now();
        self.wire = LinkState::Open(open);
        self.session.connected();
    }

    /// Continues at the replica that the scout has found.
    fn move_to(&mut self, found: ServingReplica) {
        self.disconnect("it has no leader, and another replica has one");
        self.adopt(found.server, found.stream);
        self.session.line(&found.hello);
    }

    fn carry_out(&mut self) {
        while let Some(output) = self.session.output() {
            match output {
                LinkAction::Line(line) => {
                    if let LinkState::Open(open) = &mut self.wire {
                        open.output.extend_from_slice(&line);
                        open.output.extend_from_slice(b"\n");
                    }
                }
                LinkAction::Up(hello) => {
                    self.cluster.get_or_init(|| hello.cluster);
                    let again = !std::mem::take(&mut self.is_first);
                    if let Some(up) = self.up.take() {
                        // The caller may have gone. Then the channel of requests ends, too.
                        let _ = up.send(Ok(()));
                    }
                    let server = self.options.servers[self.server].clone();
                    self.greeted = Some(Event::Connected { replica: hello.replica, server, again });
                    self.report_connected();
                }
                LinkAction::Emit(event) => self.emit(event),
                LinkAction::Servers(addresses) => self.add_servers(addresses),
                LinkAction::Reply(id, reply) => match self.callers.remove(&id) {
                    // The caller may have gone.
                    Some(caller) => drop(caller.send(reply)),
                    None => self.emit(Event::Reply(reply)),
                },
                LinkAction::RetryLater { elsewhere } => self.on_retry(elsewhere),
                LinkAction::Leave(why) => self.lost(why),
                LinkAction::Over => self.over = Some(End::Quit),
            }
        }
    }

    fn add_servers(&mut self, addresses: Vec<String>) {
        let servers = &mut self.options.servers;
        for address in addresses {
            if servers.len() < SERVERS_MAX && !servers.contains(&address) {
                servers.push(address);
                // The next one includes this replica.
                self.scout = None;
            }
        }
    }

    fn emit(&mut self, event: Event) {
        if let Some(queued) = &self.queued {
            queued.add(&event);
        }
        if self.outbox.is_empty()
            && let Ok(permit) = self.events.try_reserve()
        {
            permit.send(event);
        } else if !self.events.is_closed() {
            self.outbox.push_back(event);
        }
    }

    /// Handles a `retry` reply: moves to another replica if `elsewhere` is set and there is one, and otherwise pauses.
    fn on_retry(&mut self, elsewhere: bool) {
        let now = Instant::now();
        self.outage_since.get_or_insert(now);
        self.is_refused = true;
        if elsewhere && self.options.servers.len() > 1 {
            self.lost("it is temporarily unavailable");
            return;
        }
        if self.resume_at.is_none() {
            self.resume_at = Some(now + back_off(self.retry_pauses));
            self.retry_pauses = self.retry_pauses.saturating_add(1);
        }
    }

    /// Handles the loss of the connection, and dials the next replica.
    fn lost(&mut self, why: &str) {
        self.disconnect(why);
        if self.is_given {
            self.session.give_up();
            self.over.get_or_insert(End::GaveUp);
        }
        self.dial_after(self.server);
    }

    /// Ends the session's use of the present connection.
    fn disconnect(&mut self, why: &str) {
        if let LinkState::Open(open) = &self.wire
            && open.since.elapsed() > STEADY_AFTER
            && !self.is_refused
        {
            self.retry_pauses = 0;
            self.rounds = DialRounds::default();
        }
        self.greeted = None;
        self.probe = None;
        self.scout = None;
        self.record_failure(self.server, why);
        self.resume_at = None;
        self.session.lost();
    }

    fn record_failure(&mut self, server: usize, why: &str) {
        self.rounds.mark_failed(server);
        self.last_failure = Some(format!("{}: {why}", self.options.servers[server]));
        self.outage_since.get_or_insert_with(Instant::now);
        let have_all_failed = self.rounds.is_complete(self.options.servers.len());
        if self.reported == Reported::Served || (self.reported == Reported::Nothing && have_all_failed) {
            self.reported = Reported::Lost;
            let server = self.options.servers[server].clone();
            self.emit(Event::Disconnected { server, why: why.to_owned() });
        }
    }

    fn dial_after(&mut self, last: usize) {
        let (order, pause) = self.rounds.plan(last, self.options.servers.len());
        let targets = order.into_iter().map(|server| self.target(server));
        self.wire = LinkState::Dialing(Dialer::new(targets, Instant::now() + pause));
    }

    fn tick(&mut self, now: Instant) {
        let is_due = |at: Option<Instant>| at.is_some_and(|at| at <= now);
        if is_due(self.give_up_at()) {
            self.give_up();
        }
        if is_due(self.resume_at) {
            self.resume_at = None;
            self.session.set_wall_clock(SystemTime::now());
            self.session.resume();
        }
        if is_due(self.silence_ends_at()) {
            self.last_line_at = now;
            if self.session.is_answer_due() {
                self.lost("it stopped responding");
            } else {
                self.session.ping();
            }
        }
        if is_due(self.probe_at())
            && let LinkState::Open(open) = &self.wire
        {
            let usual = open.greeted_in.unwrap_or_default() * PROBE_GREETINGS;
            let limit = usual.clamp(PROBE_WITHIN_MIN, PROBE_WITHIN_MAX);
            self.probe = Some(Box::pin(open.accepts_second_connection(limit)));
        }
    }

    /// Returns when to probe a silent replica that owes an answer with a second connection, or `None` if no probe is needed.
    fn probe_at(&self) -> Option<Instant> {
        let is_waited_for = self.probe.is_none() && self.session.is_answer_due() && !self.session.is_greeting();
        let after_silence = self.last_line_at + self.options.probe_after;
        is_waited_for.then(|| after_silence.max(self.probed_at + self.options.ping_after))
    }

    fn on_probe_result(&mut self, is_reachable: bool) {
        self.probe = None;
        self.probed_at = Instant::now();
        if !is_reachable && self.last_line_at + self.options.probe_after <= self.probed_at {
            self.lost("it does not answer any more");
        }
    }

    fn deadline(&self) -> Instant {
        let clocks = [self.give_up_at(), self.resume_at, self.silence_ends_at(), self.probe_at()];
        clocks.into_iter().flatten().min().unwrap_or_else(|| Instant::now() + self.options.ping_after)
    }

    /// Returns when the client gives up, or `None` while a connection serves.
    fn give_up_at(&self) -> Option<Instant> {
        let limit = if self.up.is_some() { self.options.connect_give_up } else { self.options.give_up };
        self.outage_since.filter(|_| !self.session.is_serving())?.checked_add(limit)
    }

    fn fail(&mut self, error: ConnectError) {
        if let Some(up) = self.up.take() {
            // The caller may have gone.
            let _ = up.send(Err(error));
            self.over = Some(End::GaveUp);
        }
    }

    /// Fails all waiting requests after the time limit, and ends the client unless the replicas were reachable and only refused.
    fn give_up(&mut self) {
        let servers = self.options.servers.join(", ");
        let lookup = || self.options.servers.iter().find_map(|server| Resolver::global().lookup_problem(server));
        let why = self.last_failure.clone().or_else(lookup).unwrap_or_else(|| "it does not answer".to_owned());
        self.fail(ConnectError::NoReplica { servers, why });
        self.session.give_up();
        self.carry_out();
        if !self.is_refused || self.is_closing {
            self.over = Some(End::GaveUp);
        }
        self.outage_since = None;
        self.is_refused = false;
    }

    /// Returns when a silent replica is abandoned or gets a `ping`, or `None` if no such deadline applies.
    fn silence_ends_at(&self) -> Option<Instant> {
        if self.is_given || matches!(self.wire, LinkState::Dialing(_)) {
            return None;
        }
        let limit = if self.session.is_answer_due() { self.options.answer_timeout } else { self.options.ping_after };
        Some(self.last_line_at + limit)
    }
}

async fn serving_replica(scout: &mut Option<LeaderScout>) -> ServingReplica {
    match scout {
        Some(scout) => scout.found().await,
        None => std::future::pending().await,
    }
}

async fn drained(queued: Option<&QueuedBytes>) {
    match queued {
        Some(queued) => queued.drained().await,
        None => std::future::pending().await,
    }
}

async fn answer(probe: &mut Option<Probe>) -> bool {
    match probe {
        Some(probe) => probe.await,
        None => std::future::pending().await,
    }
}

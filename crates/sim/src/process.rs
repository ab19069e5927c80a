//! A simulated process: the production replica with its election timers, its failure detector and its mailbox. [`super::actions`]
//! executes the replica's actions.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use plainsong_consensus::mode::Core;
use plainsong_consensus::{Format, Member, ReplicaId, Run};
use plainsong_replica::machine::Formats;
use plainsong_replica::replica::ExpiryPace;
use plainsong_replica::replica::ForgetSettings;
use plainsong_replica::replica::cluster::election::ElectionTimers;
use plainsong_replica::replica::cluster::liveness::Liveness;
use plainsong_replica::replica::events::{Event, StateEvent};
use plainsong_replica::replica::maintenance::log_retention::LogRetentionLimits;
use plainsong_replica::replica::{Now, Replica, ReplicaSettings};
use plainsong_replica::session::delivery::backlog::Backlog;
use plainsong_replica::session::messages::SessionId;
use plainsong_replica::wire::operator::Addresses;
use plainsong_replica::wire::paging::PagingSetup;

use super::oncall::WATCHDOG_INTERVAL;
use super::world::Time;

pub const ELECTION_MIN: Duration = Duration::from_millis(250);
pub const ELECTION_MAX: Duration = Duration::from_millis(500);
const REQUEST_TIMEOUT: Duration = Duration::from_millis(3_000);
/// `heartbeat_interval_ms` times `max_missed_heartbeats`.
const SILENCE_MAX: Duration = Duration::from_millis(250);
/// The pace of retention steps. It is fast, because retention periods in the simulation are a few seconds.
const EXPIRY: ExpiryPace = ExpiryPace {
    pause: Duration::from_millis(400),
    steady: Duration::from_millis(1_500),
    steady_alone: Duration::from_millis(3_000),
};

/// The configuration that a process starts with, and the format that its state allows.
pub struct ProcessConfig {
    pub quota: chat::Quota,
    pub keep: LogRetentionLimits,
    pub forgetting: ForgetSettings,
    pub addresses: Addresses,
    pub joins: bool,
    /// The value of `avoid_as_leader`.
    pub avoided: Vec<ReplicaId>,
    /// The value of `away.after_minutes`.
    pub away: Option<Duration>,
    /// The value of `push.after_seconds`.
    pub push: Option<Duration>,
    pub paging: PagingSetup,
    pub formats: Formats,
    pub allowed: Format,
}

/// A running replica process.
pub struct Process {
    pub me: Member,
    pub run: Run,
    pub replica: Replica,
    pub timers: ElectionTimers,
    pub liveness: Liveness,
    pub mailbox: Vec<Event>,
    pub turn_due: bool,
    /// The open sessions, each with its backlog of unhandled updates.
    pub sessions: BTreeMap<SessionId, Backlog>,
    /// When the process was asked to stop, if it was.
    pub stops_since: Option<Time>,
}

impl Process {
    pub fn new(node: Core, run: Run, config: ProcessConfig, now: Now) -> Self {
        let ProcessConfig {
            quota,
            keep,
            forgetting,
            addresses: given,
            joins,
            avoided,
            away,
            push,
            paging,
            formats,
            allowed,
        } = config;
        let me = node.me();
        let settings = ReplicaSettings {
            me,
            boot: run.boot,
            request_timeout: REQUEST_TIMEOUT,
            election_timeout_max: ELECTION_MAX,
            quota,
            expiry_pace: EXPIRY,
            keep,
            forgetting,
            given,
            joins,
            avoided: avoided.clone(),
            away,
            push,
            watchdog: (!paging.rooms.is_empty()).then_some(Duration::from_micros(WATCHDOG_INTERVAL)),
            is_in_container: false,
            host_setup: Default::default(),
            ntfy_url: paging.ntfy_url.clone(),
            cluster_room: paging.rooms.iter().find(|room| room.as_str() == crate::oncall::COMMAND_ROOMS[0]).cloned(),
            paging,
            formats,
            allowed,
        };
        let replica = Replica::new(settings, node, now);
        Self {
            me,
            run,
            replica,
            timers: ElectionTimers::new(me.id, ELECTION_MIN, ELECTION_MAX).avoiding(avoided),
            liveness: Liveness::new(me.id, SILENCE_MAX),
            mailbox: Vec::new(),
            turn_due: false,
            sessions: BTreeMap::new(),
            stops_since: None,
        }
    }

    /// The consensus core.
    pub fn node(&self) -> &Core {
        self.replica.node()
    }

    /// Passes all events in the mailbox to the replica.
    pub fn drain_mailbox(&mut self, now: Now) {
        for event in std::mem::take(&mut self.mailbox) {
            match &event {
                Event::Opened { session, backlog, .. } => {
                    self.sessions.insert(*session, backlog.clone());
                }
                Event::Closed(session) => {
                    self.sessions.remove(session);
                }
                _ => {}
            }
            self.replica.handle(now, event);
        }
    }
}

/// Formats an event for the trace. It omits arrival times, which come from the real clock and differ between runs of a seed.
pub fn describe_event(event: &Event) -> String {
    match event {
        Event::Submit(session, requests) => {
            let requests: Vec<String> =
                requests.iter().map(|request| format!("{:?} {:?}", request.slot, request.what)).collect();
            format!("Submit({session:?}, {})", requests.join(", "))
        }
        Event::Loaded(reader, entries) => format!("Loaded({reader:?}, {} entries)", entries.len()),
        Event::State(events) => events.iter().map(describe_state_event).collect::<Vec<_>>().join(", "),
        event => format!("{event:?}"),
    }
}

fn describe_state_event(state_event: &StateEvent) -> String {
    match state_event {
        StateEvent::Applied { until, own, .. } => format!("Applied(to {until}, {} own)", own.len()),
        state_event => format!("{state_event:?}"),
    }
}

/// Combines the readings of a machine's monotonic clock and wall clock.
pub fn now(at: Instant, wall: u64) -> Now {
    Now { at, wall }
}

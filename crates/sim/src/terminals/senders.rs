//! Monitors that post to the hosts' web ports, as real ones do: through one host or through all, with or without their own times.
//!
//! A post waits in its host while that is frozen, and is then late. Each port has a terminal of its own, through which it submits its posts
//! with their arrivals. `checkers/paging/outages.rs` learns what each post meant.

use std::collections::VecDeque;

use chat::Millis;
use chat::pager::{Arrival, Says, SenderKind};

use super::{ANSWER_TIMEOUT, PASSWORD, TERMINALS};
use crate::checkers::{Post, Principal, SenderTime};
use crate::oncall::ROOMS;
use crate::world::{Event, MS, SECOND, Time, World, true_clock_at};

/// The interval at which the senders and the ports act.
const TURN_INTERVAL: Time = 20 * MS;
/// A port calls a post late if it submits it this long after its arrival.
const LATE_AFTER: Time = 500 * MS;
/// The time after which a sender may hang up.
const SENDER_TIMEOUT: Time = 1_500 * MS;
/// A port submits this many posts at a time.
const BATCH_MAX: usize = 8;
/// How far a fast clock is ahead.
const FAST_CLOCK_ERROR: Time = 1_200 * SECOND;
/// How far a clock is set back at a time, and how often at most.
const SET_BACK_STEP: Time = 600 * SECOND;
const SET_BACKS_MAX: Time = 10;
/// In a long world, a monitor's pause that outlasts the two minutes in which its times are trusted.
const LONG_PAUSE: Time = 126 * SECOND;
/// The monitors whose clocks are never set back have nothing new to show after this time.
const BUSY_UNTIL: Time = 40 * SECOND;
/// The timeout of the job's heartbeat.
const JOB_TIMEOUT: &str = "2s";

/// How a monitor sends its notifications.
#[derive(Debug)]
struct Profile {
    /// Its deduplication key, or the name of its job.
    key: &'static str,
    kind: SenderKind,
    is_dated: bool,
    /// Whether its clock is fast until it is corrected.
    has_fast_clock: bool,
    /// Whether its clock is sometimes set back. Such a monitor also rates its alert, and dates the change to `critical`.
    sets_clock_back: bool,
    /// Whether it reports each failure in the same words, and no recovery. People resolve its incidents.
    only_fails: bool,
    /// Whether it sends a copy to each host, instead of choosing any one.
    uses_all_hosts: bool,
    /// Whether its recoveries have an `Idempotency-Key`.
    has_own_key: bool,
}

const SCRIPT: Profile = Profile {
    key: "script",
    kind: SenderKind::Plain,
    is_dated: false,
    has_fast_clock: false,
    sets_clock_back: false,
    only_fails: false,
    uses_all_hosts: false,
    has_own_key: false,
};

const SET_BACK: Profile =
    Profile { key: "set-back-hook", kind: SenderKind::Hook, is_dated: true, sets_clock_back: true, ..SCRIPT };

const PROFILES: [Profile; 12] = [
    SCRIPT,
    Profile { key: "keyed-script", has_own_key: true, ..SCRIPT },
    Profile { key: "copying-script", uses_all_hosts: true, ..SCRIPT },
    Profile { key: "job", kind: SenderKind::Job, ..SCRIPT },
    Profile { key: "peers", kind: SenderKind::Group, is_dated: true, uses_all_hosts: true, ..SCRIPT },
    Profile { key: "undated-peers", kind: SenderKind::Group, uses_all_hosts: true, ..SCRIPT },
    Profile { key: "undated-hook", kind: SenderKind::Hook, uses_all_hosts: true, ..SCRIPT },
    Profile { key: "dated-hook", kind: SenderKind::Hook, is_dated: true, uses_all_hosts: true, ..SCRIPT },
    Profile { key: "fast-hook", kind: SenderKind::Hook, is_dated: true, has_fast_clock: true, ..SCRIPT },
    SET_BACK,
    Profile { key: "copying-set-back-hook", uses_all_hosts: true, ..SET_BACK },
    Profile { key: "failing-hook", kind: SenderKind::Hook, only_fails: true, uses_all_hosts: true, ..SCRIPT },
];

/// The state of a monitor's alert.
#[derive(Debug, Default)]
struct Alert {
    /// The number of its latest outage.
    outage: u64,
    is_firing: bool,
    /// When it last began or ended.
    changed: SenderTime,
    /// How far its clock has been set back.
    set_back: Time,
    is_critical: bool,
    /// A measured value in its text.
    value: u64,
    /// The host that was the first to get its last notification.
    host: usize,
    next_at: Time,
}

/// A host's web port.
#[derive(Debug, Default)]
struct Port {
    /// The posts that it has yet to submit, in the order of their arrivals, each with its sender.
    queue: VecDeque<(Post, &'static Profile)>,
    /// Until when it is frozen although its replica runs. The faults of a world alone would leave late posts rare.
    frozen_until: Time,
}

/// The monitors of a world, and the ports to which they post.
#[derive(Debug, Default)]
pub struct Senders {
    alerts: [Alert; PROFILES.len()],
    ports: Vec<Port>,
    room: &'static str,
    /// The member as whom they post.
    account: Option<u64>,
}

impl World {
    /// Adds a port to each host, and lets the senders begin.
    pub fn start_senders(&mut self) {
        self.senders.room = self.pick(&ROOMS);
        for _ in 0..self.scenario.hosts {
            self.senders.ports.push(Port::default());
            self.terminals.push(super::Terminal::new(0));
        }
        self.after(TURN_INTERVAL, Event::Senders);
    }

    pub fn run_senders(&mut self) {
        if !self.clients_enabled {
            return;
        }
        self.after(TURN_INTERVAL, Event::Senders);
        let model = &self.checkers.model;
        let Some(room) = model.rooms.living(self.senders.room) else { return };
        // A key is private to its account, so the senders keep theirs for as long as they can.
        let members = model.rooms.available_throughout(room, u64::MAX - 1, u64::MAX);
        self.senders.account = self.senders.account.filter(|one| members.contains(one)).or(members.first().copied());
        let Some(account) = self.senders.account else { return };
        for (sender, profile) in PROFILES.iter().enumerate() {
            if self.senders.alerts[sender].next_at <= self.now && (self.now < BUSY_UNTIL || profile.sets_clock_back) {
                self.send_notification(sender);
            }
        }
        for host in 0..self.scenario.hosts {
            self.run_port(host, account);
        }
    }

    /// Changes or repeats the state of an alert, and posts that.
    fn send_notification(&mut self, sender: usize) {
        let profile = &PROFILES[sender];
        let alert = &mut self.senders.alerts[sender];
        let was_firing = alert.is_firing;
        let says = match (was_firing, self.rng.u8(..10)) {
            _ if profile.only_fails => Says::Firing,
            (true, 0) if profile.kind == SenderKind::Plain => Says::Acknowledged,
            (true, 0..4) => Says::Firing,
            (true, _) => Says::Recovered,
            (false, 0..6) if profile.kind == SenderKind::Job => Says::Recovered,
            (false, _) if profile.kind == SenderKind::Hook && profile.is_dated => Says::Began,
            (false, _) => Says::Firing,
        };
        alert.is_firing = says != Says::Recovered;
        // Most outages are short enough to fit into a stall.
        let pause_max = if alert.is_firing && self.rng.u8(..3) > 0 { 700 * MS } else { 3 * SECOND };
        alert.next_at = self.now + self.rng.u64(100 * MS..pause_max);
        alert.outage += u64::from(alert.is_firing && !was_firing);
        alert.value += u64::from(alert.is_firing && !profile.only_fails && self.rng.u8(..4) == 0);
        let gets_worse = profile.sets_clock_back && was_firing && alert.is_firing && !alert.is_critical;
        alert.is_critical = alert.is_firing && (alert.is_critical || gets_worse);
        if profile.sets_clock_back && alert.set_back < SET_BACKS_MAX * SET_BACK_STEP && self.rng.u8(..8) == 0 {
            alert.set_back += SET_BACK_STEP;
        }
        if profile.is_dated && (alert.is_firing != was_firing || gets_worse) {
            let is_first = alert.changed == SenderTime::None;
            let stays_fast = matches!(alert.changed, SenderTime::Fast(_)) && self.rng.u8(..3) > 0;
            alert.changed = if profile.has_fast_clock && (is_first || stays_fast) {
                SenderTime::Fast(self.now + FAST_CLOCK_ERROR)
            } else if alert.set_back > 0 {
                SenderTime::SetBack(self.now, alert.set_back)
            } else {
                SenderTime::Right(self.now)
            };
        }
        let has_time_to_pause = self.now + LONG_PAUSE < self.scenario.fault_duration;
        if profile.sets_clock_back && !alert.is_firing && has_time_to_pause && self.rng.bool() {
            alert.next_at += LONG_PAUSE;
            alert.set_back += SET_BACK_STEP;
        }
        if self.rng.u8(..3) > 0 {
            alert.host = self.rng.usize(..self.scenario.hosts);
        }
        let chosen = alert.host;
        // Whatever has broken the service may freeze a host too.
        let begins_outage = alert.is_firing && !was_firing;
        if self.rng.u8(..if begins_outage && !profile.uses_all_hosts { 5 } else { 40 }) == 0 {
            self.senders.ports[chosen].frozen_until = self.now + self.rng.u64(LATE_AFTER..3 * SECOND);
        }
        for (host, port) in self.senders.ports.iter_mut().enumerate() {
            if host != chosen && !profile.uses_all_hosts {
                continue;
            }
            let lag = if host == chosen || self.rng.bool() { 0 } else { self.rng.u64(..2 * SECOND) };
            // A copy may lag behind those for other hosts, but does not overtake an earlier post of its sender.
            let previous = port.queue.iter().rfind(|(_, from)| from.key == profile.key);
            let arrived = (self.now + lag).max(previous.map_or(0, |(post, ..)| post.arrived + MS));
            let post = Post {
                sender: profile.kind,
                says,
                outage: alert.outage,
                sent: self.now,
                time: alert.changed,
                value: alert.value,
                is_critical: alert.is_critical,
                has_own_key: profile.has_own_key && says == Says::Recovered,
                earliest: arrived,
                arrived,
            };
            let place = port.queue.partition_point(|(other, ..)| other.arrived <= arrived);
            port.queue.insert(place, (post, profile));
        }
    }

    /// Takes the next step towards submitting the posts that have arrived: it connects, logs in, or submits them and quits.
    fn run_port(&mut self, host: usize, account: u64) {
        let terminal = TERMINALS + host;
        let port = &mut self.senders.ports[host];
        let arrived = port.queue.partition_point(|(post, ..)| post.arrived <= self.now);
        if self.hosts[host].replica.is_none() {
            port.queue.drain(..arrived);
            return;
        }
        if arrived == 0 || self.now < port.frozen_until.max(self.hosts[host].paused_until) {
            return;
        }
        let Some(connection) = &self.terminals[terminal].connection else {
            self.open_session(terminal, host, true);
            let name = self.checkers.model.name_of(account);
            self.type_lines(terminal, vec![format!("login|{name}|{PASSWORD}")]);
            return;
        };
        if connection.input_closed || connection.conversation.pending_count() > 0 {
            if self.now - connection.since > ANSWER_TIMEOUT {
                self.reset_connection(terminal);
            }
            return;
        }
        if connection.conversation.principal != Principal::Account(account) {
            self.reset_connection(terminal);
            return;
        }
        let posts = Vec::from_iter(port.queue.drain(..arrived.min(BATCH_MAX)));
        let mut late = Vec::new();
        let mut prompt = Vec::new();
        for (mut post, profile) in posts {
            let arrival = self.stamp_arrival(host, &mut post);
            let line = format_post(&post, profile, arrival, self.senders.room);
            self.checkers.paging.record_post(profile.key, arrival, post);
            if arrival.is_late { late.push(line) } else { prompt.push(line) }
        }
        // The account also stands in for a person, who resolves what no monitor does.
        let model = &self.checkers.model;
        let is_failure = |key: &str| PROFILES.iter().any(|one| one.only_fails && one.key == key);
        let failure = model.rooms.living(self.senders.room).and_then(|room| {
            model.paging.unresolved(room).find(|one| one.alert.as_ref().is_some_and(|(_, key)| is_failure(key)))
        });
        prompt.extend(failure.filter(|_| self.rng.u8(..4) == 0).map(|incident| format!("resolve|{}", incident.id)));
        // After a stall, a port serves all waiting connections at once.
        self.rng.shuffle(&mut late);
        self.type_lines(terminal, [late, prompt, vec!["quit".to_owned()]].concat());
    }

    /// Dates a post by its host's clock.
    fn stamp_arrival(&mut self, host: usize, post: &mut Post) -> Arrival {
        let waited = self.now - post.arrived;
        let is_abandoned = waited >= SENDER_TIMEOUT && self.rng.bool();
        let mut receiver = self.hosts[host].life * self.scenario.hosts as u64 + host as u64 + 1;
        // If the whole machine was frozen, a port knows only since when the connection has been idle.
        if is_abandoned && self.rng.u8(..4) == 0 {
            post.earliest = post.arrived.saturating_sub(self.rng.u64(..SECOND));
            receiver = 0;
        }
        let by_clock = |time: Time| Millis(self.wall_clock(host).saturating_sub((self.now - time) / MS));
        Arrival {
            receiver,
            position: post.arrived,
            earliest: by_clock(post.earliest),
            latest: by_clock(post.arrived),
            is_late: waited >= LATE_AFTER,
            is_abandoned,
        }
    }
}

/// Returns the request into which a port turns a post.
fn format_post(post: &Post, profile: &Profile, arrival: Arrival, room: &str) -> String {
    let Profile { key, kind, .. } = *profile;
    let time = match post.time {
        SenderTime::None => None,
        SenderTime::Right(time) | SenderTime::Fast(time) => Some(true_clock_at(time).cast_unsigned()),
        SenderTime::SetBack(time, by) => Some(true_clock_at(time).cast_unsigned() - by / MS),
    };
    let value = post.value;
    let content = if post.says == Says::Recovered { 0 } else { value + 1 };
    let fingerprint = matches!(kind, SenderKind::Group | SenderKind::Hook).then(|| time.unwrap_or(0) * 1_000 + content);
    let [fingerprint, time] = [fingerprint, time].map(|number| number.map(|it| it.to_string()).unwrap_or_default());
    let flags = [(kind == SenderKind::Hook, "hook|"), (post.says == Says::Began, "new|"), (post.has_own_key, "keyed|")];
    let flags = String::from_iter(flags.iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| *flag));
    let severity = match (profile.sets_clock_back && post.says != Says::Recovered, post.is_critical) {
        (false, _) => "",
        (true, false) => "severity=warning|",
        (true, true) => "severity=critical|",
    };
    let list = "firing=1\ttitle=down\t";
    let request = match (post.says, kind) {
        (Says::Recovered, SenderKind::Job) => format!("heartbeat|{room}|{key}|{JOB_TIMEOUT}"),
        (_, SenderKind::Job) => format!("heartbeat|{room}|{key}|fail|{key} is at {value}"),
        (Says::Recovered, _) => format!("resolve|{room}|{key}"),
        (Says::Acknowledged, _) => format!("acknowledge|{room}|{key}"),
        (Says::Firing | Says::Began, _) => {
            format!("alerts={}:{list}|trigger|{room}||{key}|{key} is at {value}", list.len())
        }
    };
    format!("monitor|{fingerprint}|{time}||{flags}{severity}arrival={arrival}|{request}")
}

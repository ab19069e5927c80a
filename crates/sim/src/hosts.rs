//! Simulated machines. Each has a disk and possibly a running process. This module starts and ends processes, and runs their turns
//! and timers.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use chat::Quota;
use fastrand::Rng;
use plainsong_consensus::mode::Core;
use plainsong_consensus::{Address, ClusterId, Format, Incarnation, Index, Member, ReplicaId, Run, Settings, Snapshot};
use plainsong_replica::machine::{self, MachineStorage};
use plainsong_replica::replica::alone::KeptId;
use plainsong_replica::replica::events::{Event as ReplicaEvent, LogJob};
use plainsong_replica::wire::operator::Addresses;
use plainsong_testkit::MapMachine;

use super::disk::Disk;
use super::files::FilesOnDisk;
use super::oncall::{CommandState, Observations};
use super::process::{Process, ProcessConfig, describe_event, now};
use super::scenario::Scenario;
use super::stores::Stores;
use super::terminals::is_terminal_session;
use super::world::{Event, MS, Time, World, id, true_clock_at};

pub const HEARTBEAT_INTERVAL: Time = 50 * MS;
const LONG_RETENTION_S: u64 = 600;
/// How long an account must be away before the away command runs for it.
const AWAY: Duration = Duration::from_secs(2);

/// A simulated machine: its disk, its process and the faults that currently affect it.
pub struct Host {
    pub disk: Disk,
    /// The state as of its last durable commit.
    pub saved: MapMachine,
    /// The durable state at the start of the log, or at a later index.
    pub base_state: Option<MapMachine>,
    pub snapshot: Option<(Disk, MapMachine)>,
    /// The snapshot that this host offers to others. It is lost when the process ends.
    pub outgoing: Option<Snapshot>,
    /// The snapshot that it fetches, its sender, and the bytes received so far.
    pub fetching: Option<(ReplicaId, Snapshot, u64)>,
    pub files: FilesOnDisk,
    /// The files of kept entries.
    pub kept: BTreeMap<KeptId, String>,
    /// A snapshot that is completely fetched and synced.
    pub incoming: Option<Snapshot>,
    /// Whether the process is started with `--join`.
    pub joins: bool,
    /// Whether the newer of the two releases is installed.
    pub is_newer: bool,
    /// The limits in this host's config file. They may differ between hosts: those of the leader are in force.
    pub quota: Quota,
    pub replica: Option<Box<Process>>,
    pub stores: Stores,
    /// A counter of process starts and ends. Events carry it, so that those for an earlier process are dropped.
    pub life: u64,
    pub paused_until: Time,
    pub slow_disk_until: Time,
    /// How long an fsync takes while the disk is slow.
    pub slow_fsync: RangeInclusive<Time>,
    /// How long the state takes for each entry, besides the usual delay of its thread.
    pub entry_time: Time,
    pub hung_disk_until: Time,
    pub full_disk_until: Time,
    /// Whether the next fsync of the log fails.
    pub fsync_fails: bool,
    /// If set, the process crashes after this many actions of its next turn.
    pub crash_after_actions: Option<usize>,
    /// The normal error of the wall clock, in milliseconds. `clock_jump` is added to it.
    pub clock_error: i64,
    pub clock_jump: i64,
    /// When the next event for the election timers is scheduled.
    timer_at: Option<Time>,
    /// When the next wakeup of the replica is scheduled.
    alarm_at: Option<Time>,
    /// Whether the process is stopping because its replica was removed.
    pub is_removed: bool,
    /// The pause before the next dial, by wire.
    pub backoff: [Vec<Time>; 2],
    /// When a fault last affected this host.
    pub disturbed_at: Time,
    /// When a process last ended on this host.
    pub ended_at: Time,
    pub command: CommandState,
    pub observed: Observations,
}

impl Host {
    pub fn new(host: usize, scenario: &Scenario, rng: &mut Rng) -> Self {
        Self {
            disk: Disk::blank(member(host, rng.u64(1..))),
            saved: MapMachine::new(),
            base_state: None,
            quota: match scenario.on_call {
                Some(_) => draw_on_call_quota(rng),
                None if scenario.team => Quota { accounts: rng.bool().then(|| rng.u64(12..30)), ..draw_quota(rng) },
                None => draw_quota(rng),
            },
            snapshot: None,
            outgoing: None,
            fetching: None,
            files: FilesOnDisk::default(),
            kept: BTreeMap::new(),
            incoming: None,
            joins: false,
            is_newer: false,
            replica: None,
            stores: Stores::default(),
            life: 0,
            paused_until: 0,
            slow_disk_until: 0,
            slow_fsync: 0..=0,
            entry_time: 0,
            hung_disk_until: 0,
            full_disk_until: 0,
            fsync_fails: false,
            crash_after_actions: None,
            clock_error: rng.i64(0..scenario.on_call.as_ref().map_or(5_000, |on_call| on_call.clock_spread)),
            clock_jump: if host == 0 { scenario.clock_off } else { 0 },
            timer_at: None,
            alarm_at: None,
            is_removed: false,
            backoff: [vec![0; 8], vec![0; 8]],
            disturbed_at: 0,
            ended_at: 0,
            command: CommandState::Works,
            observed: Observations::default(),
        }
    }

    /// Returns whether the process runs and no fault affects the host.
    pub fn is_healthy(&self, now: Time) -> bool {
        let until = [self.paused_until, self.slow_disk_until, self.hung_disk_until, self.full_disk_until];
        self.replica.is_some() && until.iter().all(|until| *until <= now)
    }
}

fn draw_quota(rng: &mut Rng) -> Quota {
    let mut limit = |range: std::ops::Range<u64>| (rng.u8(..) < 100).then(|| rng.u64(range));
    let mailbox_messages = limit(3..30);
    let mailbox_bytes = limit(10..120);
    let accounts = limit(5..12);
    // Some retention periods are longer than a world lasts, but shorter than a clock jump.
    let retention = limit(0..5).map(|seconds| if seconds == 4 { LONG_RETENTION_S } else { seconds });
    Quota { mailbox_messages, mailbox_bytes, accounts, retention, ..Quota::NONE }
}

/// Draws limits under which timers may be as short as a second, and most incidents outlive the retention of their messages.
fn draw_on_call_quota(rng: &mut Rng) -> Quota {
    let retention = (rng.u8(..5) == 0).then(|| rng.u64(2..10));
    Quota { paging_min_seconds: Some(1), accounts: None, retention, ..draw_quota(rng) }
}

impl World {
    /// Returns the host's process, if it is still the one that `life` identifies.
    pub fn replica(&mut self, host: usize, life: u64) -> Option<&mut Process> {
        let machine = &mut self.hosts[host];
        if machine.life == life { machine.replica.as_deref_mut() } else { None }
    }

    pub fn start(&mut self, host: usize) {
        let me = self.hosts[host].disk.me;
        if self.checkers.ledger.lost_disks.contains(&me) && !self.is_detectable(host, &self.hosts[host].disk) {
            // An old copy that has booted as often as the original cannot be detected, so that case is excluded.
            self.replace_disk(host);
        }
        let nonce = self.rng.u32(..);
        self.finish_install(host);
        self.upgrade_if_required(host);
        let machine = &mut self.hosts[host];
        let recovered = machine.disk.recover(machine.saved.applied());
        let run = Run { boot: recovered.boot, nonce };
        let text = format!(
            "{} starts: boot {}, last {}, applied {}",
            recovered.me, run.boot, recovered.last, recovered.applied
        );
        self.note(|| text);
        let addresses: Vec<Address> = (0..self.scenario.hosts).map(|host| self.address(host)).collect();
        let settings = Settings {
            run,
            ids: (0..self.scenario.hosts).map(id).collect(),
            addresses: if self.scenario.changes { addresses.clone() } else { Vec::new() },
            config_digest: 7,
            joins: self.hosts[host].joins,
            fresh_cluster: ClusterId(self.rng.u64(1..)),
            reads: if self.scenario.has_old_data { Format(0) } else { self.formats(host).newest },
        };
        let config = ProcessConfig {
            quota: self.hosts[host].quota,
            keep: self.scenario.keep,
            forgetting: self.forget_settings(host),
            addresses: Addresses { addresses, ..Addresses::default() },
            joins: settings.joins,
            avoided: self.scenario.avoided.clone(),
            away: self.scenario.files.then_some(AWAY),
            push: self.scenario.pushes.then_some(super::push::PUSH_DELAY),
            paging: self.paging_setup(host),
            formats: self.formats(host),
            allowed: self.hosts[host].saved.format(),
        };
        let node = Core::new(self.scenario.mode, &recovered, settings);
        let process = Process::new(node, run, config, now(self.instant(), self.wall_clock(host)));
        let machine = &mut self.hosts[host];
        machine.life += 1;
        machine.crash_after_actions = None;
        machine.timer_at = None;
        machine.stores = Stores::new(machine.saved.clone());
        machine.files.arriving.clear();
        machine.replica = Some(Box::new(process));
        machine.alarm_at = None;
        machine.is_removed = false;
        machine.disturbed_at = self.now;
        let life = machine.life;
        self.checkers.ledger.on_start(host, self.hosts[host].disk.me, run.boot);
        self.checkers.paging.record_start(self.pager(host));
        // Lets the checkers see the commit index with which the replica starts.
        let base = self.hosts[host].disk.base.index;
        self.checkers.on_turn(&self.hosts, host, base);
        let tick = self.rng.u64(0..HEARTBEAT_INTERVAL);
        self.after(tick, Event::Tick { host, life });
        if self.hosts[host].joins || self.scenario.moves {
            self.after(MS, Event::AskToJoin { host, life });
        }
        for wire in self.net.wires_of(host).into_iter().filter(|w| w.high == host) {
            self.after(0, Event::Dial { host, life, wire });
        }
        self.load_kept_files(host);
        self.list_files(host, life);
        self.wake(host, life);
    }

    /// Starts a process later, unless something else happens to the host before.
    pub fn start_after(&mut self, host: usize, max: Time) {
        let after = self.rng.u64(0..max);
        let down = self.hosts[host].life;
        self.after(after, Event::Start { host, down });
    }

    /// Kills the process. A random prefix of the log jobs in progress reaches the disk, and the state may lose its latest commits.
    pub fn crash(&mut self, host: usize) {
        if self.hosts[host].replica.is_some() {
            let stores = &self.hosts[host].stores;
            let kept = self.rng.usize(0..=stores.log_group.min(stores.log.len()));
            self.end_process(host, kept);
        }
    }

    /// Asks the process to stop: its replica ends when its sessions have.
    pub fn stop(&mut self, host: usize, farewell: chat::ByeCode) {
        self.hosts[host].disturbed_at = self.now;
        if let Some(process) = &mut self.hosts[host].replica {
            process.stops_since.get_or_insert(self.now);
            if self.scenario.on_call.is_some() && self.rng.bool() {
                self.kill_page_commands(host);
            }
            self.post_to_current(host, ReplicaEvent::Stop(farewell));
        }
    }

    /// Ends the process after writing all its queued log jobs, and committing its state.
    pub fn end_process_cleanly(&mut self, host: usize) {
        self.commit_state(host);
        self.end_process(host, self.hosts[host].stores.log.len());
    }

    /// Ends the process. The first `kept` of its queued log jobs reach the disk.
    pub fn end_process(&mut self, host: usize, kept: usize) {
        let Some(replica) = self.hosts[host].replica.take() else { return };
        let stores = std::mem::take(&mut self.hosts[host].stores);
        let under_way = stores.log_group.min(stores.log.len());
        let text = format!("{} dies; {kept} of the {under_way} jobs under way reached its disk", replica.me);
        self.note(|| text);
        let committed = stores.thread.committed.0;
        let synced = self.hosts[host].saved.applied().0;
        let surviving = if self.rng.bool() { committed } else { self.rng.u64(synced..=committed.max(synced)) };
        // This must precede the writes below, which may remove entries that the state has applied.
        self.save_state(host, Index(surviving));
        for job in stores.log.iter().take(kept) {
            if let LogJob::Persist(batch) = job {
                self.hosts[host].disk.write(batch);
            }
        }
        let machine = &mut self.hosts[host];
        machine.outgoing = None;
        // A snapshot transfer resumes from the part that was synced.
        if let Some((.., offset)) = &mut machine.fetching {
            *offset = self.rng.u64(0..=*offset);
        }
        let life = machine.life;
        machine.life += 1;
        machine.disturbed_at = self.now;
        machine.ended_at = self.now;
        for wire in self.net.wires_of(host) {
            let at = self.now + self.delay(host, wire.peer_of(host)) + self.rng.u64(0..2 * MS);
            if let Some((generation, ready)) = self.net.close_on_exit(wire, host, life, at) {
                self.at(ready, Event::Deliver { to: wire.peer_of(host), wire, generation });
            }
        }
        let sessions: Vec<_> = replica.sessions.keys().copied().collect();
        for session in sessions.into_iter().filter(|session| !is_terminal_session(*session)) {
            let client = self.client_of(session);
            let after = self.rng.u64(0..2 * MS);
            self.after(after, Event::Cut { client, session });
        }
        self.disconnect_terminals_of(host);
    }

    /// Advances the durable state to an index, using the entries on the disk.
    pub fn save_state(&mut self, host: usize, until: Index) {
        let Host { disk, saved, .. } = &mut self.hosts[host];
        let mut effects = Vec::new();
        while saved.applied() < until {
            let Some(entry) = disk.entry(saved.applied().next()) else { break };
            let Ok(_) = machine::apply(saved, entry, &mut effects);
            effects.clear();
        }
    }

    /// Replaces the host's disk with an empty one.
    pub fn replace_disk(&mut self, host: usize) {
        let incarnation = self.rng.u64(1..);
        let machine = &mut self.hosts[host];
        self.checkers.ledger.lost_disks.insert(machine.disk.me);
        machine.disk = Disk::blank(member(host, incarnation));
        machine.saved = MapMachine::new();
        machine.base_state = None;
        machine.incoming = None;
        machine.fetching = None;
        machine.files = FilesOnDisk::default();
        machine.kept.clear();
    }

    // --- turns ---------------------------------------------------------------------------------------------------

    /// Puts an event into a process's mailbox, if it runs.
    pub fn post(&mut self, host: usize, life: u64, mail: ReplicaEvent) {
        let Some(replica) = self.replica(host, life) else { return };
        replica.mailbox.push(mail);
        self.wake(host, life);
    }

    /// Posts an event to the process that currently runs on the host, if any.
    pub fn post_to_current(&mut self, host: usize, mail: ReplicaEvent) {
        let life = self.hosts[host].life;
        self.post(host, life, mail);
    }

    pub fn wake(&mut self, host: usize, life: u64) {
        let delay = self.rng.u64(0..self.scenario.turn_delay_max);
        let Some(replica) = self.replica(host, life) else { return };
        if !replica.turn_due {
            replica.turn_due = true;
            self.after(delay, Event::Wake { host, life });
        }
    }

    /// Lets the replica handle its mailbox, and executes its actions until it has nothing more to do.
    pub fn run_turns(&mut self, host: usize, life: u64) {
        if self.replica(host, life).is_none() {
            return;
        }
        let now = now(self.instant(), self.wall_clock(host));
        let clock_error = self.hosts[host].clock_error + self.hosts[host].clock_jump;
        self.checkers.paging.record_turn(self.now, host, clock_error);
        self.observe_paging_answers(host);
        let traced = self.trace_inbox(host);
        let process = self.hosts[host].replica.as_deref_mut().expect("it lives");
        process.turn_due = false;
        let mut before = process.node().commit();
        process.drain_mailbox(now);
        let mut left = self.hosts[host].crash_after_actions.take();
        loop {
            let Some(process) = self.replica(host, life) else { return };
            let actions = process.replica.turn(now);
            let commit = process.node().commit();
            self.checkers.retention.now = self.now / MS;
            self.checkers.on_turn(&self.hosts, host, before);
            before = commit;
            let mut applied = Vec::new();
            for action in actions {
                if left == Some(0) {
                    self.crash(host);
                    self.start_after(host, 800 * MS);
                    return;
                }
                left = left.map(|left| left - 1);
                applied.extend(self.execute_action(host, life, action));
            }
            let Some(process) = self.replica(host, life) else { return };
            if !applied.is_empty() {
                process.replica.handle(now, ReplicaEvent::State(applied));
            }
            if !process.replica.needs_turn() {
                break;
            }
        }
        if traced {
            self.trace_status(host);
        }
        if left.is_some() {
            self.crash(host);
            self.start_after(host, 800 * MS);
            return;
        }
        self.arm_timers(host, life);
    }

    fn trace_inbox(&mut self, host: usize) -> bool {
        let Some(replica) = &self.hosts[host].replica else { return false };
        let who = replica.me.id;
        let now = self.now;
        let mut any = false;
        for event in &replica.mailbox {
            any = true;
            self.trace.note(now, || format!("{who}   < {}", describe_event(event)));
        }
        any
    }

    fn trace_status(&mut self, host: usize) {
        let Some(replica) = &self.hosts[host].replica else { return };
        let node = replica.node();
        self.trace.note(self.now, || {
            format!("{}   {:?} commit {} last {}", node.me().id, node.status(), node.commit(), node.last())
        });
    }

    pub fn wall_clock(&self, host: usize) -> u64 {
        u64::try_from(true_clock_at(self.now) + self.hosts[host].clock_error + self.hosts[host].clock_jump).unwrap_or(0)
    }

    /// Returns by how many milliseconds the timestamp of the newest entry is ahead of the true time.
    pub fn stamped_ahead_ms(&self) -> i64 {
        let newest =
            self.hosts.iter().filter_map(|host| host.disk.entry(host.disk.last())).max_by_key(|entry| entry.index);
        i64::try_from(newest.map_or(0, |entry| entry.time)).expect("not that late") - true_clock_at(self.now)
    }

    // --- clocks --------------------------------------------------------------------------------------------------

    pub fn tick(&mut self, host: usize, life: u64) {
        let now = self.instant();
        let Some(process) = self.replica(host, life) else { return };
        process.liveness.check_links(now);
        if process.liveness.tick(now) {
            self.post(host, life, ReplicaEvent::RoundDue);
        }
        self.execute_liveness_actions(host, life);
        self.after(HEARTBEAT_INTERVAL, Event::Tick { host, life });
    }

    /// Schedules events for the replica's next wakeup and for its next election timeout. An early event is harmless.
    pub fn arm_timers(&mut self, host: usize, life: u64) {
        let Some(process) = self.replica(host, life) else { return };
        let next_wakeup = process.replica.next_wakeup();
        let timer = process.timers.next();
        let at = self.time_of(next_wakeup);
        if self.hosts[host].alarm_at.is_none_or(|armed| armed > at) {
            self.hosts[host].alarm_at = Some(at);
            self.at(at, Event::Alarm { host, life });
        }
        let Some(at) = timer.map(|timer| self.time_of(timer)) else { return };
        if self.hosts[host].timer_at.is_none_or(|armed| armed > at) {
            self.hosts[host].timer_at = Some(at);
            self.at(at, Event::Timer { host, life });
        }
    }

    /// Converts an `Instant` to simulated time. It rounds up, because an event that is slightly early would repeat forever.
    pub fn time_of(&self, instant: std::time::Instant) -> Time {
        let wait = instant.saturating_duration_since(self.instant()).as_nanos().div_ceil(1_000);
        self.now + u64::try_from(wait).expect("not that long")
    }

    pub fn on_alarm(&mut self, host: usize, life: u64) {
        if self.replica(host, life).is_some() {
            self.hosts[host].alarm_at = None;
            self.wake(host, life);
        }
    }

    pub fn on_election_timer(&mut self, host: usize, life: u64) {
        let now = self.instant();
        let random = self.rng.f64();
        let Some(replica) = self.replica(host, life) else { return };
        let due = replica.timers.due(now, random);
        self.hosts[host].timer_at = None;
        for event in due {
            self.post(host, life, event);
        }
        self.arm_timers(host, life);
    }
}

fn member(host: usize, incarnation: u64) -> Member {
    Member { id: id(host), incarnation: Incarnation(incarnation) }
}

//! Worlds that lose their majority for a while, so that replicas keep alerts and page alone.
//!
//! A [`plan`] says what fails and when. [`monitors`] post to the web [`ports`], and people tap some of their pages. The model stops after
//! the setup, and `checkers/alone.rs` judges what has reached the phones and the log.

mod monitors;
mod pipes;
pub mod plan;
mod ports;
#[cfg(test)]
mod scenarios;

use std::cmp::Reverse;

use chat::pager::{ContactMethod, FIRST_DRAFT_INDEX, PagingStorage as _, ServiceFailure, Urgency};
use chat::{MessageId, Quota};
use fastrand::Rng;
use plainsong_replica::machine::MachineStorage as _;
use plainsong_replica::replica::paging::channels::Content;

use crate::checkers::{Model, Ring, alert_in_entry, ensure};
use crate::oncall::{OnCall, SERVICES, STEADY_CLOCK_SPREAD, ServiceState};
use crate::run::{Summary, finish_without_model};
use crate::scenario::Scenario;
use crate::trace::Trace;
use crate::world::{MS, SECOND, Time, World};
use monitors::Sender;
pub use pipes::Pipes;
use plan::{ALERT_ROOM, CLUSTER_ROOM, Loss, Plan, SPREAD_MAX, TEAM};

/// The first seed whose world loses its majority.
pub const ALONE_FROM: u64 = 2_000_000_000_000_000;
/// The interval at which monitors, ports and people act.
const TURN_INTERVAL: Time = 20 * MS;
/// How long a world goes on after the last repair, and after the last request of a monitor. It exceeds the longest pause for bundling.
const AFTERMATH: Time = 15 * SECOND;
/// The time after the last repair within which each monitor that retries must have succeeded.
const STORED_MAX: Time = 60 * SECOND;
const TAP_DELAY_MAX: Time = 15 * SECOND;

/// Something that happens at a time of the plan.
#[derive(Clone, Copy, Debug)]
enum Step {
    Fail(usize),
    Repair(usize),
    Crash(usize),
    Start(usize),
    SetServices(ServiceState),
    /// The position of a notification, and that of its ring.
    Tap(usize, usize),
}

/// A world that follows a plan.
struct Outage {
    world: World,
    plan: Plan,
    /// The world's time at the end of the setup.
    began: Time,
    login: String,
    senders: Vec<Sender>,
    /// What is yet to happen, the latest first.
    steps: Vec<(Time, Step)>,
    /// The number of notifications that people have seen.
    seen: usize,
}

/// Runs the world of a seed from [`ALONE_FROM`] on. Panics if an invariant is violated.
pub fn run(seed: u64, trace: Trace) -> (Summary, Trace) {
    let plan = Plan::draw(&mut Rng::with_seed(seed.rotate_left(32)));
    finish_without_model(follow(seed, plan, trace))
}

/// Follows a plan to its end, and checks the result.
fn follow(seed: u64, plan: Plan, trace: Trace) -> World {
    let mut outage = Outage::set_up(seed, plan, trace);
    let repaired = outage.plan.outage.end;
    let mut busy_at = repaired;
    while outage.time() < busy_at + AFTERMATH {
        outage.run_turn();
        if outage.senders.iter().any(Sender::is_busy) {
            busy_at = busy_at.max(outage.time());
            ensure!(Serves, busy_at < repaired + STORED_MAX, "a monitor's retries never succeed");
        }
    }
    let Outage { mut world, plan, .. } = outage;
    let state = world.hosts[world.leader().expect("the cluster is back")].stores.state.chat();
    let is_open = |id| matches!(state.incident(MessageId(id)), Ok(Some(_)));
    for case in world.checkers.alone.check(&plan, is_open) {
        world.count(case);
    }
    world
}

impl Outage {
    /// Starts a cluster in which both rooms page the team, whose members have one phone each.
    fn set_up(seed: u64, plan: Plan, trace: Trace) -> Self {
        let on_call = OnCall {
            delivery_time: MS..50 * MS,
            is_unreliable: false,
            clock_spread: STEADY_CLOCK_SPREAD,
            has_faults: false,
            has_senders: false,
            has_command: false,
            has_phones: true,
            unconfigured: Vec::new(),
            without_contact: None,
        };
        let scenario = Scenario {
            hosts: plan.hosts,
            mode: plan.mode,
            large_state: plan.large_state,
            on_call: Some(on_call),
            clients: 0,
            think_max: 60 * SECOND,
            fsync: 100..if seed.is_multiple_of(2) { MS } else { 12 * MS },
            encodes_lines: seed.is_multiple_of(8),
            ..Scenario::plain(SECOND)
        };
        let mut world = World::new(seed, Some(scenario), trace);
        world.note(|| format!("{plan:?}"));
        (world.clients_enabled, world.faults_stopped) = (false, true);
        for host in &mut world.hosts {
            host.quota = Quota { paging_min_seconds: Some(1), ..Quota::NONE };
        }
        world.run_for(SECOND);
        let request = |world: &mut World, line: &str| {
            let answer = world.ask(0, line);
            assert!(answer.starts_with("ok|"), "{line} is answered with {answer:?}");
            answer
        };
        for (name, phone) in TEAM.into_iter().zip(plan.phones) {
            world.log_terminal_in(0, 0, name);
            let key =
                if phone == ContactMethod::Pushover { format!("|{}", name[..1].repeat(30)) } else { String::new() };
            for line in [format!("join|{CLUSTER_ROOM}"), format!("join|{ALERT_ROOM}"), format!("contact|{phone}{key}")]
            {
                request(&mut world, &line);
            }
        }
        world.log_terminal_in(0, 0, TEAM[0]);
        for room in [CLUSTER_ROOM, ALERT_ROOM] {
            request(&mut world, &format!("set|{room}|rotation|{}", TEAM.join(",")));
            request(&mut world, &format!("set|{room}|escalate|{}s", plan.escalate / SECOND));
        }
        let created = request(&mut world, &format!("integration|{ALERT_ROOM}|create|page|uptime"));
        let login = format!("key|page||{}", created.rsplit('|').next().expect("a key"));
        // A real setup is old enough to be in the durable state of each replica.
        world.run_for(1_500 * MS);
        for host in 0..plan.hosts {
            world.save_state(host, world.hosts[host].stores.thread.committed);
        }
        if let Some((room, until)) = plan.hold {
            request(&mut world, &format!("maintenance|{room}|{}s", until / SECOND));
        }
        world.stop_model();
        world.note(|| "the plan begins".to_owned());
        let senders = plan.monitors.iter().cloned().enumerate().map(|(at, monitor)| Sender::new(at, monitor)).collect();
        let mut outage = Self { began: world.now, world, plan, login, senders, steps: Vec::new(), seen: 0 };
        outage.schedule_faults();
        outage
    }

    fn time(&self) -> Time {
        self.world.now - self.began
    }

    fn schedule(&mut self, at: Time, step: Step) {
        let position = self.steps.partition_point(|(other, _)| Reverse(*other) < Reverse(at));
        self.steps.insert(position, (at, step));
    }

    fn schedule_faults(&mut self) {
        let Plan { hosts, outage, restart, service_outage, minority, .. } = self.plan.clone();
        let spread = if self.world.rng.bool() { SPREAD_MAX } else { 1 };
        for host in 0..hosts {
            let [late, early] = [(); 2].map(|()| self.world.rng.u64(..spread));
            self.schedule(outage.start + late, Step::Fail(host));
            self.schedule(outage.end - early, Step::Repair(host));
        }
        if let Some(down) = restart {
            self.schedule(down.start, Step::Crash(minority[0]));
            self.schedule(down.end, Step::Start(minority[0]));
        }
        if let Some(broken) = service_outage {
            self.schedule(broken.start, Step::SetServices(ServiceState::Fails(ServiceFailure::Broken)));
            self.schedule(broken.end, Step::SetServices(ServiceState::Works));
        }
    }

    fn run_turn(&mut self) {
        let time = self.time();
        while let Some((_, step)) = self.steps.pop_if(|(at, _)| *at <= time) {
            self.world.note(|| format!("step: {step:?}"));
            self.take(step);
        }
        for (host, machine) in self.world.hosts.iter().enumerate().filter(|(_, machine)| machine.replica.is_some()) {
            self.world.checkers.alone.record_running(time, (host, machine.life));
        }
        for sender in &mut self.senders {
            self.world.run_sender(sender, time, &self.login);
        }
        self.world.run_for(TURN_INTERVAL);
        while self.seen < self.world.services.notifications.len() {
            self.see_notification(self.seen);
            self.seen += 1;
        }
    }

    fn take(&mut self, step: Step) {
        let time = self.time();
        let world = &mut self.world;
        match step {
            Step::Fail(host) => self.fail(host),
            Step::Repair(host) => self.repair(host),
            Step::Crash(host) => world.crash(host),
            Step::Start(host) if world.hosts[host].replica.is_none() => world.start(host),
            Step::Start(_) => {}
            Step::SetServices(state) => {
                world.services.is_outage_staged = state != ServiceState::Works;
                for method in SERVICES {
                    world.set_service_everywhere(method, state);
                }
            }
            Step::Tap(notification, ring) => {
                world.tap(notification);
                // Pushover offers no button once it has stopped ringing.
                if world.services.notifications[notification].is_tapped {
                    world.checkers.alone.rings[ring].tapped = Some(time);
                }
            }
        }
    }

    fn fail(&mut self, host: usize) {
        let Self { world, plan, .. } = self;
        let until = self.began + plan.outage.end;
        let is_spared = |host: usize| plan.minority.contains(&host);
        if plan.loss == Loss::RestartAll || matches!(plan.loss, Loss::Kill | Loss::PowerOff) && !is_spared(host) {
            world.crash(host);
        }
        let is_cut = |other: usize| match plan.loss {
            Loss::PowerOff | Loss::Split => !is_spared(host) && other != host,
            Loss::Isolate | Loss::CutLinks => !is_spared(host) && is_spared(other),
            _ => false,
        };
        let is_cut = |one, other| one == host && is_cut(other) || other == host && is_cut(one);
        world.cut(until, is_cut);
        let pairs = (0..plan.hosts).flat_map(|other| [(host, other), (other, host)]);
        world.offers.blocked.extend(pairs.filter(|(one, other)| plan.loss != Loss::CutLinks && is_cut(*one, *other)));
        match plan.loss {
            Loss::FullDisks if plan.fails_disk(host) => world.hosts[host].full_disk_until = until,
            Loss::HungDisks if plan.fails_disk(host) => world.hosts[host].hung_disk_until = until,
            _ => {}
        }
    }

    fn repair(&mut self, host: usize) {
        let Self { world, plan, .. } = self;
        (world.hosts[host].full_disk_until, world.hosts[host].hung_disk_until) = (0, 0);
        if plan.minority.contains(&host) && plan.loss != Loss::RestartAll {
            return;
        }
        for other in 0..plan.hosts {
            (world.blocked[host][other], world.blocked[other][host]) = (0, 0);
        }
        world.offers.blocked.retain(|(one, other)| *one != host && *other != host);
        self.take(Step::Start(host));
    }

    /// Shows a page to the checker, and perhaps lets its person tap it.
    fn see_notification(&mut self, position: usize) {
        let time = self.time();
        let notification = &self.world.services.notifications[position];
        let Content::Page { page, .. } = &notification.content else { return };
        let checkers = &self.world.checkers;
        let alert_of = |id: &MessageId| match id.0 {
            FIRST_DRAFT_INDEX.. => checkers.alone.drafted.get(&(notification.sender, id.0)).copied(),
            id => alert_in_entry(checkers.ledger.entry(Model::index_of(id)).expect("it is committed")),
        };
        let ring = Ring {
            at: time,
            sender: notification.sender,
            room: page.room.to_string(),
            account: page.account.to_string(),
            alerts: page.incidents.iter().filter_map(alert_of).collect(),
            is_alone: page.summary.alone.is_some(),
            is_retry: page.is_retry,
            is_critical: page.summary.urgency == Urgency::Critical,
            is_about_majority: page.text.contains("has no majority"),
            is_ntfy: notification.button.is_some(),
            tapped: None,
        };
        self.world.note(|| format!("{ring:?}"));
        self.world.checkers.alone.rings.push(ring);
        if self.world.rng.u8(..100) < self.plan.tap_percent {
            let delay = self.world.rng.u64(500 * MS..TAP_DELAY_MAX);
            self.schedule(time + delay, Step::Tap(position, self.world.checkers.alone.rings.len() - 1));
        }
    }
}

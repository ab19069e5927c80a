//! Fault injection: the kinds of faults, and when they happen.
//!
//! Some of these faults have lost data or service in other replicated systems: power loss of a majority, a crash during
//! the start, a paused leader, a hung disk, a rolling restart.

use plainsong_consensus::{FoundingState, Mode, NodeRole};
use plainsong_replica::machine::MachineStorage as _;
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::wire::operator::OperatorRequest;

use super::disk::Disk;
use super::links::USER_TIMEOUT;
use super::net::{Kind, Wire};
use super::world::{Event, MS, SECOND, Time, World, id};

/// The kinds of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    Crash,
    CrashLeader,
    CrashInTurn,
    CrashWhileStarting,
    PowerLossOfMajority,
    PowerLossOfAll,
    RollingRestart,
    CutHalves,
    CutOne,
    CutLeader,
    CutLearner,
    CutRing,
    CutOneWay,
    BreakLink,
    FlakyLink,
    SlowNet,
    LossyHeartbeats,
    SlowDisk,
    HungDisk,
    FullDisk,
    Pause,
    PauseLeader,
    Wipe,
    Snapshot,
    Restore,
    ClockJump,
    StopLeader,
}

pub const ALL: [Fault; 27] = [
    Fault::Crash,
    Fault::CrashLeader,
    Fault::CrashInTurn,
    Fault::CrashWhileStarting,
    Fault::PowerLossOfMajority,
    Fault::PowerLossOfAll,
    Fault::RollingRestart,
    Fault::CutHalves,
    Fault::CutOne,
    Fault::CutLeader,
    Fault::CutLearner,
    Fault::CutRing,
    Fault::CutOneWay,
    Fault::BreakLink,
    Fault::FlakyLink,
    Fault::SlowNet,
    Fault::LossyHeartbeats,
    Fault::SlowDisk,
    Fault::HungDisk,
    Fault::FullDisk,
    Fault::Pause,
    Fault::PauseLeader,
    Fault::Wipe,
    Fault::Snapshot,
    Fault::Restore,
    Fault::ClockJump,
    Fault::StopLeader,
];

impl World {
    /// Injects a random fault, and schedules the next one.
    pub fn inject_random_fault(&mut self) {
        if self.faults_stopped {
            return;
        }
        let again = self.rng.u64(MS..self.scenario.fault_pause_max);
        self.after(again, Event::Fault);
        if self.scenario.faults.is_empty() {
            return;
        }
        if self.scenario.moves && self.rng.u8(..) < 40 {
            self.move_all_hosts();
            return;
        }
        if self.scenario.leader_moves && self.rng.u8(..) < 120 {
            let host = self.rng.usize(0..self.scenario.hosts);
            self.move_leader(host);
            return;
        }
        if self.scenario.sites.is_some() && self.rng.u8(..) < 50 {
            self.cut_one_link();
            return;
        }
        if self.scenario.upgrades && self.rng.u8(..) < 60 {
            let host = self.rng.usize(0..self.scenario.hosts);
            self.change_build(host);
            return;
        }
        if self.scenario.files && self.rng.u8(..) < 40 {
            self.corrupt_random_file();
            return;
        }
        if self.scenario.bad_disks && self.rng.u8(..) < 80 {
            self.fail_shared_storage();
            return;
        }
        let fault = self.scenario.faults[self.rng.usize(0..self.scenario.faults.len())];
        let host = self.rng.usize(0..self.scenario.hosts);
        self.note(|| format!("fault: {fault:?}, perhaps at {}", id(host)));
        self.inject(fault, host);
    }

    fn inject(&mut self, fault: Fault, host: usize) {
        let leader = self.leader().unwrap_or(host);
        let duration = self.rng.u64(10 * MS..1_500 * MS);
        let until = self.now + duration;
        match fault {
            Fault::Crash => self.restart(host, 800 * MS),
            Fault::CrashLeader => self.restart(leader, 800 * MS),
            Fault::CrashInTurn => self.hosts[host].crash_after_actions = Some(self.rng.usize(0..6)),
            Fault::CrashWhileStarting => {
                self.crash(host);
                self.start(host);
                let life = self.hosts[host].life;
                let after = self.rng.u64(0..60 * MS);
                self.after(after, Event::Kill { host, life });
            }
            Fault::PowerLossOfMajority => {
                let first = self.rng.usize(0..self.scenario.hosts);
                for at in first..first + self.scenario.hosts / 2 + 1 {
                    self.cut_power(at % self.scenario.hosts, 500 * MS);
                }
            }
            Fault::PowerLossOfAll => {
                for host in 0..self.scenario.hosts {
                    self.cut_power(host, 300 * MS);
                }
            }
            Fault::RollingRestart => {
                for at in 0..self.scenario.hosts {
                    let life = self.hosts[at].life;
                    let after = 700 * MS * at as u64 + self.rng.u64(0..400 * MS);
                    self.after(after, Event::Stop { host: at, life });
                }
            }
            Fault::CutHalves | Fault::CutOne | Fault::CutLeader | Fault::CutRing | Fault::CutOneWay => {
                self.partition(fault, if fault == Fault::CutLeader { leader } else { host }, until);
            }
            // Tests that a replica that returns with an empty disk learns in time that it votes again.
            Fault::CutLearner => {
                if let Some(learner) = self.learner() {
                    self.partition(fault, learner, until);
                }
            }
            Fault::BreakLink => self.break_links(host),
            Fault::FlakyLink => {
                for _ in 0..self.rng.usize(3..20) {
                    let after = self.rng.u64(0..2 * duration);
                    let wire = self.random_wire(host);
                    if let Some(generation) = self.net.intact_generation(wire) {
                        self.after(after, Event::BreakIfBlocked { wire, generation });
                    }
                    self.break_links(host);
                }
            }
            Fault::SlowNet => self.slow_net_until = until,
            Fault::LossyHeartbeats => self.lossy_heartbeats_until = until,
            Fault::SlowDisk => {
                let slowest = self.rng.u64(100 * MS..4 * SECOND);
                let fastest = if self.rng.bool() { slowest } else { 20 * MS };
                self.hosts[host].slow_disk_until = until;
                self.hosts[host].slow_fsync = fastest..=slowest;
            }
            Fault::HungDisk => {
                let hangs = self.rng.u64(600 * MS..12 * SECOND);
                self.hosts[leader].hung_disk_until = self.now + hangs;
            }
            Fault::FullDisk => self.hosts[host].full_disk_until = until,
            Fault::Pause => self.pause(host, until),
            Fault::PauseLeader => self.pause(leader, until),
            Fault::Wipe => {
                let who = if self.has_unaware_voter() || self.rng.bool() { leader } else { host };
                self.wipe(who);
            }
            Fault::Snapshot => {
                let machine = &mut self.hosts[host];
                // Skipped while a fetched snapshot is being installed, because its file would have to be copied too.
                if machine.saved.applied() >= machine.disk.base.index {
                    machine.snapshot = Some((machine.disk.clone(), machine.saved.clone()));
                }
            }
            Fault::Restore => self.restore(host),
            // Only one clock is wrong at a time, so a majority always has the true time.
            Fault::ClockJump => {
                let jump = self.rng.i64(-3_000_000..3_000_000);
                for machine in self.hosts.iter_mut() {
                    machine.clock_jump = 0;
                }
                self.hosts[host].clock_jump = jump;
            }
            Fault::StopLeader => {
                self.checkers.service.record_handover();
                self.stop(leader, chat::ByeCode::Draining);
            }
        }
    }

    /// Asks all replicas to make `to` the leader, as `plainsong leader --to` does.
    pub fn move_leader(&mut self, to: usize) {
        self.note(|| format!("an operator wants {} as the leader", id(to)));
        self.checkers.service.record_handover();
        for host in 0..self.scenario.hosts {
            self.sessions += 1;
            self.post_to_current(host, ReplicaEvent::OperatorRequest(self.sessions, OperatorRequest::Lead(id(to))));
        }
    }

    /// Returns the host that leads the highest term.
    pub fn leader(&self) -> Option<usize> {
        let status = |h: &usize| self.hosts[*h].replica.as_ref().map(|r| r.node().status());
        let leads = |h: &usize| status(h).is_some_and(|s| s.role == NodeRole::Leader);
        (0..self.scenario.hosts).filter(leads).max_by_key(|h| status(h).map(|s| s.term))
    }

    /// Returns a running replica that considers itself a learner.
    fn learner(&self) -> Option<usize> {
        let learns =
            |h: &usize| self.hosts[*h].replica.as_ref().is_some_and(|r| r.node().status().role == NodeRole::Learner);
        (0..self.scenario.hosts).find(learns)
    }

    /// Whether a voter does not know that it votes: the entry that says so has not reached it.
    fn has_unaware_voter(&self) -> bool {
        let votes = |h: usize| self.checkers.ledger.voters().contains(&self.hosts[h].disk.me);
        let knows = |h: usize| {
            let disk = &self.hosts[h].disk;
            disk.memberships().last().is_some_and(|(_, membership)| membership.votes(disk.me))
        };
        (0..self.scenario.hosts).any(|h| votes(h) && !knows(h))
    }

    pub fn restart(&mut self, host: usize, max: Time) {
        self.crash(host);
        self.start_after(host, max);
    }

    fn cut_power(&mut self, host: usize, max: Time) {
        self.crash(host);
        self.hosts[host].disk.lose_power();
        self.start_after(host, max);
    }

    /// Simulates a failure of shared storage: either all hosts lose power, or the next fsync fails on some of them.
    fn fail_shared_storage(&mut self) {
        if self.rng.bool() {
            self.note(|| "the power of all fails".to_owned());
            for host in 0..self.scenario.hosts {
                self.cut_power(host, 300 * MS);
            }
            return;
        }
        for host in 0..self.scenario.hosts {
            self.hosts[host].fsync_fails |= self.rng.bool();
        }
    }

    /// Stops a process until a time, as SIGSTOP does.
    pub fn pause(&mut self, host: usize, until: Time) {
        // A pause is never shortened, because postponed events would then run after newer ones.
        let until = until.max(self.hosts[host].paused_until);
        self.hosts[host].paused_until = until;
        self.hosts[host].disturbed_at = until;
    }

    fn random_wire(&mut self, host: usize) -> Wire {
        let other = (host + self.rng.usize(1..self.scenario.hosts)) % self.scenario.hosts;
        let kind = if self.rng.bool() { Kind::Data } else { Kind::Heartbeat };
        Wire::between(kind, host, other)
    }

    fn break_links(&mut self, host: usize) {
        let wire = self.random_wire(host);
        if let Some(generation) = self.net.intact_generation(wire) {
            self.break_link(wire, generation);
        }
    }

    fn partition(&mut self, fault: Fault, host: usize, until: Time) {
        let n = self.scenario.hosts;
        match fault {
            Fault::CutHalves => {
                let side: Vec<bool> = (0..n).map(|_| self.rng.bool()).collect();
                self.cut(until, |a, b| side[a] != side[b]);
            }
            // Each host reaches only its neighbours, so each sees a different majority.
            Fault::CutRing => {
                self.cut(
                    until,
                    |a, b| {
                        if n == 3 { a.max(b) - a.min(b) == 2 } else { (a + 1) % n != b && (b + 1) % n != a }
                    },
                )
            }
            Fault::CutOneWay => {
                let out = self.rng.bool();
                let everybody = self.rng.bool();
                let other = self.rng.usize(0..n);
                self.cut(until, |a, b| {
                    let (from, to) = if out { (a, b) } else { (b, a) };
                    from == host && (everybody || to == other)
                });
            }
            _ => self.cut(until, |a, b| a == host || b == host),
        }
    }

    /// Drops all packets between the pairs of hosts that `blocks` selects. Their links either break at once, or hang until they
    /// time out.
    pub fn cut(&mut self, until: Time, blocks: impl Fn(usize, usize) -> bool) {
        let hangs = self.rng.bool();
        let pairs = (0..self.scenario.hosts).flat_map(|a| (0..self.scenario.hosts).map(move |b| (a, b)));
        for (a, b) in pairs.filter(|(a, b)| a != b && blocks(*a, *b)).collect::<Vec<_>>() {
            self.blocked[a][b] = until;
            self.hosts[a].disturbed_at = self.hosts[a].disturbed_at.max(until);
            for kind in [Kind::Data, Kind::Heartbeat] {
                let wire = Wire::between(kind, a, b);
                let Some(generation) = self.net.intact_generation(wire) else { continue };
                if hangs {
                    self.after(USER_TIMEOUT, Event::BreakIfBlocked { wire, generation });
                } else {
                    self.break_link(wire, generation);
                }
            }
        }
    }

    // --- lost and restored disks ---------------------------------------------------------------------------------------

    fn wipe(&mut self, host: usize) {
        if self.may_lose_disk() && self.files_are_everywhere() {
            self.crash(host);
            self.replace_disk(host);
            self.note(|| format!("{} is wiped, and comes back", id(host)));
            self.start_after(host, 500 * MS);
        }
    }

    /// Whether one disk may be lost. All replicas must be voters with complete disks, and no change of voters may be under way, so
    /// that a majority of complete disks is left. During the founding no disk may be lost: a replica that has copied the founding
    /// record waits for all members in it, and a wiped replica is another member.
    fn may_lose_disk(&self) -> bool {
        if self.is_removal_under_way() {
            return false;
        }
        let Some((changed_at, membership)) = self.checkers.ledger.membership() else { return false };
        let settled = |h: usize| {
            let machine = &self.hosts[h];
            let on_disk = machine.disk.memberships().last().is_none_or(|(at, _)| at <= changed_at);
            let in_memory = machine
                .replica
                .as_ref()
                .is_none_or(|r| r.node().log().membership().is_none_or(|(at, _)| at <= *changed_at));
            let whole = !self.checkers.ledger.lost_disks.contains(&machine.disk.me);
            let founded = machine.disk.founding == FoundingState::Sealed;
            membership.votes(machine.disk.me) && whole && founded && on_disk && in_memory
        };
        (0..self.scenario.hosts).all(settled)
    }

    /// Returns whether the boot count would expose `disk` as an old copy, which requires that all other hosts have recorded a later
    /// boot.
    pub fn is_detectable(&self, host: usize, disk: &Disk) -> bool {
        let shows = disk.boot.next();
        let known = |h: usize| self.hosts[h].disk.runs.get(&disk.me).is_some_and(|run| run.boot >= shows);
        (0..self.scenario.hosts).filter(|h| *h != host).all(known)
    }

    /// Replaces a host's disk with an earlier copy.
    fn restore(&mut self, host: usize) {
        let Some((disk, state)) = self.hosts[host].snapshot.clone() else { return };
        if !self.is_detectable(host, &disk) || !self.may_lose_disk() {
            return;
        }
        self.crash(host);
        self.note(|| format!("{} comes back with an old copy of its disk", id(host)));
        self.checkers.ledger.lost_disks.insert(self.hosts[host].disk.me);
        self.checkers.ledger.lost_disks.insert(disk.me);
        self.hosts[host].disk = disk;
        self.hosts[host].saved = state;
        self.hosts[host].incoming = None;
        self.start_after(host, 500 * MS);
    }

    /// Stops a majority for ten minutes. In primary-backup mode the others keep serving, which causes many events, so it lasts one
    /// minute.
    pub fn run_long_outage(&mut self) {
        let long = match self.scenario.mode {
            Mode::Quorum => 600 * SECOND,
            Mode::PrimaryBackup => 60 * SECOND,
        };
        self.faults_stopped = true;
        let last = self.scenario.hosts / 2 + 1;
        for host in 0..last {
            self.crash(host);
            // Cancels a scheduled start of a host that was already down.
            self.hosts[host].life += 1;
            let down = self.hosts[host].life;
            self.after(long, Event::Start { host, down });
        }
        if self.scenario.on_call.is_some() && self.scenario.mode == Mode::Quorum {
            // Otherwise they would go on with the open incidents, and so stop the model. `alone` has such worlds.
            for host in last..self.scenario.hosts {
                self.restart(host, SECOND);
            }
        }
        self.run_until(self.now + long);
    }

    /// Ends all faults, and starts the replicas that are down.
    pub fn heal(&mut self) {
        self.observe_paging();
        self.faults_stopped = true;
        for row in &mut self.blocked {
            row.fill(0);
        }
        self.slow_net_until = 0;
        self.lossy_heartbeats_until = 0;
        self.finish_upgrade();
        for host in 0..self.scenario.hosts {
            let machine = &mut self.hosts[host];
            machine.slow_disk_until = 0;
            machine.hung_disk_until = 0;
            machine.full_disk_until = 0;
            machine.crash_after_actions = None;
            machine.fsync_fails = false;
            if machine.replica.is_none() {
                self.start(host);
            }
        }
        self.note(|| "all is healed".to_owned());
    }
}

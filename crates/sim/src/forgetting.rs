//! Simulates `plainsong forget` and the replicas' turns, and checks that a turn begins only when the cluster can spare the replica. The
//! other checkers show that nothing else is lost.
//!
//! Holds: Forgetting loses nothing that was not removed, and a replica takes its turn only when the cluster can spare it.

#[cfg(test)]
mod scenarios;

use chat::{Command, ForgetRecord};
use plainsong_consensus::{Batch, Checkpoint, Index};
use plainsong_replica::machine::MachineStorage as _;
use plainsong_replica::replica::ForgetSettings;
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::replica::forgetting::schedule::{FOUNDING_ENTRIES, founding_time};
use plainsong_replica::wire::PeerLine;
use plainsong_replica::wire::forget::{ForgetLine, ForgetPhase, ForgetReport, FreeSpace};
use plainsong_replica::wire::operator::OperatorRequest;

use super::checkers::ensure;
use super::world::{Event, MS, SECOND, Time, World, id};

/// The longest pause between two `forget` commands.
const PAUSE_MAX: Time = 12 * SECOND;
/// The longest time that rewriting the files takes.
const TURN_MAX: Time = 2_500 * MS;
/// The time within which the replicas notice that one is down, in addition to some round trips.
const NOTICED_WITHIN: Time = SECOND;
/// The time after the last fault within which all replicas must have forgotten.
const FORGOTTEN_WITHIN: Time = 90 * SECOND;

/// One turn that has begun.
#[derive(Clone, Copy, Debug)]
pub struct Turn {
    pub host: usize,
    /// The process that began the turn.
    life: u64,
    /// Whether the replica was the leader.
    pub led: bool,
    /// The number of other replicas that were down or stopping.
    pub others_absent: usize,
}

impl World {
    /// Asks a random replica for a `forget` entry, and schedules the next such request.
    pub fn request_random_forget(&mut self) {
        if self.faults_stopped {
            return;
        }
        let contact = self.rng.usize(0..self.scenario.hosts);
        self.request_forget(contact);
        let pause = self.rng.u64(SECOND..PAUSE_MAX);
        self.after(pause, Event::Forget);
    }

    fn request_forget(&mut self, contact: usize) {
        self.sessions += 1;
        self.note(|| format!("{} is asked to have all replicas forget", id(contact)));
        self.post_to_current(
            contact,
            ReplicaEvent::OperatorRequest(self.sessions, OperatorRequest::Account(Command::Forget)),
        );
    }

    /// Returns what a starting replica reads about forgetting from its disk.
    pub fn forget_settings(&self, host: usize) -> ForgetSettings {
        let machine = &self.hosts[host];
        let Ok(requested) = ForgetRecord::newest(machine.saved.chat());
        ForgetSettings {
            interval: self.scenario.forget_interval,
            requested,
            done: machine.disk.forgotten,
            founded_at: founding_time(&machine.disk.load(Index(1), FOUNDING_ENTRIES, usize::MAX)),
            failures: None,
        }
    }

    /// Returns the disk space for a turn, which is too little while the disk is full.
    pub fn measure_space(&self, host: usize) -> FreeSpace {
        FreeSpace { needed: 1, free: u64::from(self.hosts[host].full_disk_until <= self.now) }
    }

    /// Checks the beginning of a turn, if `lines` announce one.
    pub fn watch_for_turn(&mut self, host: usize, lines: &[PeerLine]) {
        let life = self.hosts[host].life;
        let announces = |line: &PeerLine| {
            matches!(line, PeerLine::Forget(ForgetLine::Report(ForgetReport { phase: ForgetPhase::InTurn, .. })))
        };
        if !lines.iter().any(announces) || self.turns.iter().any(|turn| (turn.host, turn.life) == (host, life)) {
            return;
        }
        let is_in_turn =
            |other: usize| self.turns.iter().any(|it| (it.host, it.life) == (other, self.hosts[other].life));
        let others = (0..self.scenario.hosts).filter(|other| *other != host);
        let others_absent = others.filter(|other| self.hosts[*other].replica.is_none() || is_in_turn(*other)).count();
        self.turns.push(Turn { host, life, led: self.leader() == Some(host), others_absent });

        let noticed_within = NOTICED_WITHIN + self.round_trips(4);
        // A process that was paused acts on what it knew before.
        if self.hosts.iter().any(|machine| machine.paused_until > 0 && self.now < machine.paused_until + noticed_within)
        {
            return;
        }
        let voters = self.hosts[host].replica.as_ref().expect("it sends").node().voters();
        let is_known_down = |other: usize| {
            self.hosts[other].replica.is_none() && self.hosts[other].ended_at + noticed_within < self.now
        };
        let down =
            (0..self.scenario.hosts).filter(|it| is_known_down(*it) && voters.iter().any(|voter| voter.id == id(*it)));
        let down = down.count();
        let leaving = usize::from(voters.contains(&self.hosts[host].disk.me));
        let keeps_majority = 2 * (voters.len() - down - leaving) > voters.len();
        ensure!(Forgetting, down == 0 || keeps_majority, "{} begins its turn while {down} voters are down", id(host));
    }

    /// Ends the process, cuts its log, and starts it again. Sometimes the process crashes before the cut, or before it has recorded that it
    /// has forgotten.
    pub fn take_turn_to_forget(&mut self, host: usize) {
        let state = self.hosts[host].stores.state.clone();
        self.end_process_cleanly(host);
        let steps_done =
            if self.faults_stopped || self.scenario.faults.is_empty() { 2 } else { self.rng.u8(..8).min(2) };
        self.note(|| format!("{} does {steps_done} of the 2 steps of its turn", id(host)));
        let machine = &mut self.hosts[host];
        machine.saved = state;
        let applied = machine.saved.applied();
        let recovered = machine.disk.recover(applied);
        let Ok(record) = ForgetRecord::newest(machine.saved.chat());
        let record = record.expect("a replica takes a turn only for an entry that it has applied");
        if steps_done >= 1 {
            machine.base_state = Some(machine.saved.clone());
            let cut = Some(Checkpoint { index: applied, digest: machine.saved.digest() });
            machine.disk.write(&Batch { cut: cut.filter(|_| recovered.base.index < applied), ..Batch::default() });
        }
        if steps_done >= 2 {
            machine.incoming = None;
            machine.fetching = None;
            machine.disk.forgotten = Index(record.index);
            self.delete_unused_files(host);
        }
        self.start_after(host, TURN_MAX);
    }

    /// Runs until every replica has carried out the newest `forget` entry, and `status` says so everywhere.
    pub fn await_all_forgotten(&mut self) {
        let deadline = self.now + FORGOTTEN_WITHIN;
        while let Some(reason) = self.find_unforgotten() {
            ensure!(Forgetting, self.now < deadline, "{reason}");
            self.rejoin_unknown_replicas();
            self.run_for(100 * MS);
        }
    }

    fn find_unforgotten(&self) -> Option<String> {
        let committed = self.checkers.ledger.committed();
        let newest = self.hosts.iter().filter_map(|machine| {
            let Ok(record) = ForgetRecord::newest(machine.stores.state.chat());
            Some(Index(record?.index).min(committed))
        });
        let newest = newest.chain(self.hosts.iter().map(|machine| machine.disk.forgotten)).max().unwrap_or_default();
        self.hosts.iter().enumerate().find_map(|(host, machine)| {
            let Some(process) = &machine.replica else { return Some(format!("{} is down", id(host))) };
            if machine.disk.forgotten < newest || machine.disk.base.index < newest {
                return Some(format!("{} has not carried out entry {newest}", id(host)));
            }
            let status = process.replica.health(self.instant()).status;
            let pending = status.details.iter().find(|detail| detail.what == "must")?;
            Some(format!("{} says that {} must forget", id(host), pending.id))
        })
    }
}

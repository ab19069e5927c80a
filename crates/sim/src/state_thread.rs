//! Simulates the state's thread. The production [`StateWriter`] decides when entries are applied, queries answered and transactions
//! committed. This module gives it a database in memory, whose writes fail while the disk is full.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use chat::{Answer, DraftEntry, DraftScope, Drafted, Query};
use plainsong_consensus::{Entry, Index};
use plainsong_replica::machine::{self, Formats, MachineStorage};
use plainsong_replica::replica::applying;
use plainsong_replica::replica::events::{Event as ReplicaEvent, StateEvent, StateJob, StateQuery};
use plainsong_replica::replica::state_writer::{Recovery, StateBackend, StateWriter};
use plainsong_testkit::MapMachine;

use super::checkers::{StateJobs, check_incident_events, check_notifications, ensure};
use super::hosts::Host;
use super::stores::HANG_CHECK_INTERVAL;
use super::upgrades::check_formats;
use super::world::{Event, Time, World, id};

/// The time by which a query or a batch of entries advances the thread's clock, so that not all queries fit into one turn.
const STEP_TIME: Time = 100;

/// A write has found the disk full.
struct DiskFull {
    /// Whether reserved space can be freed for another attempt.
    has_reserve: bool,
}

/// The state's thread of one process.
#[derive(Default)]
pub struct StateThread {
    writer: StateWriter<DiskFull>,
    jobs: VecDeque<StateJob>,
    turn_at: Option<Time>,
    /// The thread's time, which runs ahead of the world's during a turn.
    clock: Time,
    is_in_transaction: bool,
    /// The last committed entry. The end of the process loses all later ones.
    pub committed: Index,
    /// The database after a rollback, until it has caught up with the newest state again.
    rolled_back: Option<MapMachine>,
    draft: Option<MapMachine>,
    checker: StateJobs,
}

impl StateThread {
    pub fn has_draft(&self) -> bool {
        self.draft.is_some()
    }
}

impl World {
    pub fn submit_state_job(&mut self, host: usize, life: u64, job: StateJob) {
        if matches!(job, StateJob::Draft(_)) && self.scenario.on_call.is_some() {
            self.stop_model();
        }
        let Host { disk, stores, .. } = &mut self.hosts[host];
        if let StateJob::Apply(entries) = &job {
            self.checkers.ledger.check_applied(disk, entries);
        }
        stores.thread.checker.record_job(&job);
        stores.thread.jobs.push_back(job);
        if stores.thread.jobs.len() == 1 {
            self.schedule_state_turn(host, life);
        }
    }

    /// Applies entries on the serving thread, or at random hands them to the state's thread. That thread must be idle.
    pub fn apply_at_once(&mut self, host: usize, life: u64, entries: Vec<Entry>) -> Option<StateEvent> {
        let Host { disk, stores, .. } = &self.hosts[host];
        stores.thread.checker.check_all_answered();
        self.checkers.ledger.check_applied(disk, &entries);
        if stores.thread.writer.can_apply_inline()
            && self.hosts[host].entry_time == 0
            && self.rng.bool()
            && let Some(event) = self.use_writer(host, |writer, backend| writer.apply_inline(backend, &entries))
        {
            self.schedule_state_turn(host, life);
            return Some(event);
        }
        self.submit_state_job(host, life, StateJob::Apply(entries));
        None
    }

    /// Returns how much longer a read of the state must wait for a hung disk.
    pub fn state_read_delay(&self, host: usize) -> Time {
        let until = if self.scenario.large_state { self.hosts[host].hung_disk_until } else { 0 };
        until.saturating_sub(self.now).min(HANG_CHECK_INTERVAL)
    }

    /// Passes some of the queued jobs to the writer.
    pub fn run_state_turn(&mut self, host: usize, life: u64) {
        if self.replica(host, life).is_none() || self.hosts[host].stores.thread.turn_at.is_none_or(|at| at > self.now) {
            return;
        }
        let hangs = self.state_read_delay(host);
        if hangs > 0 {
            self.after(hangs, Event::StateTurn { host, life });
            return;
        }
        let jobs_max = if self.hosts[host].entry_time > 0 { 1 } else { usize::MAX };
        let thread = &mut self.hosts[host].stores.thread;
        thread.turn_at = None;
        let count = self.rng.usize(thread.jobs.len().min(1)..=thread.jobs.len().min(jobs_max));
        let jobs: Vec<StateJob> = thread.jobs.drain(..count).collect();
        self.use_writer(host, |writer, backend| writer.run_turn(backend, jobs)).expect("no state is damaged");
        self.hosts[host].stores.thread.checker.check_commit_is_timely(self.now);
        self.schedule_state_turn(host, life);
    }

    /// Commits the state, as its thread does when the process ends in good order.
    pub fn commit_state(&mut self, host: usize) {
        self.use_writer(host, |writer, backend| writer.commit(backend)).expect("no state is damaged");
    }

    fn schedule_state_turn(&mut self, host: usize, life: u64) {
        let thread = &self.hosts[host].stores.thread;
        let due = thread.writer.next_turn_at(self.instant()).map(|at| self.time_of(at).max(thread.clock));
        let work = match thread.jobs.front() {
            Some(StateJob::Apply(entries)) => self.hosts[host].entry_time * entries.len() as u64,
            _ => 0,
        };
        let due = due.filter(|_| work == 0);
        let woken = (!thread.jobs.is_empty()).then(|| self.now + work + self.rng.u64(20..self.scenario.apply_max));
        let thread = &mut self.hosts[host].stores.thread;
        let Some(at) = due.into_iter().chain(woken).min() else {
            thread.checker.check_may_sleep();
            return;
        };
        if thread.turn_at.is_none_or(|scheduled| scheduled > at) {
            thread.turn_at = Some(at);
            self.at(at, Event::StateTurn { host, life });
        }
    }

    fn use_writer<T>(&mut self, host: usize, act: impl FnOnce(&mut StateWriter<DiskFull>, &mut Backend) -> T) -> T {
        let thread = &mut self.hosts[host].stores.thread;
        thread.clock = thread.clock.max(self.now);
        let mut writer = std::mem::take(&mut thread.writer);
        let result = act(&mut writer, &mut Backend { world: self, host, has_reserve: true });
        self.hosts[host].stores.thread.writer = writer;
        result
    }
}

/// A host's database, for one call of its writer.
struct Backend<'a> {
    world: &'a mut World,
    host: usize,
    has_reserve: bool,
}

impl Backend<'_> {
    fn thread(&mut self) -> &mut StateThread {
        &mut self.world.hosts[self.host].stores.thread
    }

    fn database(&self) -> &MapMachine {
        let stores = &self.world.hosts[self.host].stores;
        stores.thread.rolled_back.as_ref().unwrap_or(&stores.state)
    }

    fn is_full(&self) -> bool {
        self.world.hosts[self.host].full_disk_until > self.world.now
    }

    /// Writes within the transaction. On a full disk that sometimes fails once, as if SQLite's cache had spilled.
    fn write(&mut self) -> Result<(), DiskFull> {
        ensure!(Commits, self.thread().is_in_transaction, "{} writes without a transaction", id(self.host));
        if self.is_full() && self.world.rng.u8(..32) == 0 && std::mem::take(&mut self.has_reserve) {
            return Err(DiskFull { has_reserve: true });
        }
        Ok(())
    }
}

impl StateBackend for Backend<'_> {
    type Error = DiskFull;

    fn now(&self) -> Instant {
        self.world.instant() + Duration::from_micros(self.world.hosts[self.host].stores.thread.clock - self.world.now)
    }

    fn random(&mut self) -> u64 {
        self.world.rng.u64(..)
    }

    fn applied(&self) -> Index {
        self.database().applied()
    }

    fn begin(&mut self) -> Result<(), DiskFull> {
        ensure!(Commits, !self.thread().is_in_transaction, "{} begins a second transaction", id(self.host));
        ensure!(Commits, !self.thread().has_draft(), "{} begins a transaction beside its draft", id(self.host));
        self.thread().is_in_transaction = true;
        Ok(())
    }

    fn apply(&mut self, entries: &[Entry]) -> Result<StateEvent, DiskFull> {
        self.write()?;
        let host = self.host;
        check_formats(self.world.formats(host), self.database().format(), entries);
        // The few slow entries would keep the window of writes too small for a flood.
        let is_flooded = self.world.clients.iter().any(|client| client.flood_window > 0);
        let World { hosts, checkers, .. } = &mut *self.world;
        let Host { stores, replica, .. } = &mut hosts[host];
        let process = replica.as_ref().expect("it runs");
        let thread = &mut stores.thread;
        let database = thread.rolled_back.as_mut().unwrap_or(&mut stores.state);
        let Ok(event) = applying::apply(database, (process.me, process.run.boot), entries, |state, entry, applied| {
            checkers.on_applied(host, entry.index, applied, state.digest());
            checkers.alone.record_applied(entry, applied);
            if is_flooded { Duration::ZERO } else { processor_time(entry.index.0) }
        });
        if let (StateEvent::Applied { effects, .. }, Some(first), Some(last)) =
            (&event, entries.first(), entries.last())
            && checkers.has_model()
        {
            let model = &checkers.model;
            check_incident_events(model, model.id_at(first.index), model.id_at(last.index), effects);
            check_notifications(model, model.id_at(first.index)..=model.id_at(last.index), effects);
        }
        if let Some(caught_up) = thread.rolled_back.take_if(|state| state.applied() >= stores.state.applied()) {
            stores.state = caught_up;
        }
        thread.clock += STEP_TIME;
        thread.checker.record_uncommitted(thread.clock);
        Ok(event)
    }

    fn answer(&mut self, query: &StateQuery) -> Result<(Answer, Duration), DiskFull> {
        let newest = self.world.hosts[self.host].stores.state.applied();
        ensure!(Commits, self.applied() == newest, "a query sees {}, but {newest} was reported", self.applied());
        let Ok(answer) = chat::answer(self.database().chat(), &query.query);
        let took = processor_time(query.number);
        let thread = self.thread();
        thread.checker.check_query(query, took, thread.clock);
        thread.clock += STEP_TIME;
        Ok((answer, took))
    }

    fn work_ahead(&mut self) -> Result<(), DiskFull> {
        self.write()
    }

    /// The database in memory removes an account's rows at once.
    fn is_purging(&self) -> bool {
        false
    }

    fn commit(&mut self) -> Result<(), DiskFull> {
        self.write()?;
        let fails = self.is_full() && self.world.scenario.large_state;
        let applied = self.applied();
        let thread = self.thread();
        thread.checker.record_commit();
        if fails {
            thread.checker.record_uncommitted(thread.clock);
            self.world.count("postponed_commits");
            return Err(DiskFull { has_reserve: false });
        }
        thread.committed = applied;
        thread.is_in_transaction = false;
        Ok(())
    }

    fn recover(&mut self, error: DiskFull) -> Recovery {
        let host = self.host;
        let committed = self.thread().committed;
        self.world.note(|| format!("{} rolls its state back to {committed}", id(host)));
        self.world.count("rollbacks");
        self.world.save_state(host, committed);
        self.thread().rolled_back = Some(self.world.hosts[host].saved.clone());
        self.thread().is_in_transaction = false;
        if error.has_reserve { Recovery::Retry } else { Recovery::DiskFull }
    }

    fn wait_for_space(&mut self, _: Duration) -> bool {
        panic!("no world has so many uncommitted entries that queries must wait for a full disk")
    }

    fn open_draft(&mut self, entries: &[Vec<Entry>]) -> bool {
        let is_free = !self.thread().is_in_transaction && !self.thread().has_draft();
        ensure!(Commits, is_free, "{} begins a draft during a transaction", id(self.host));
        let mut draft = self.database().clone();
        for entry in entries.iter().flatten() {
            let Ok(_) = machine::apply(&mut draft, entry, &mut Vec::new());
        }
        let newest = self.world.hosts[self.host].stores.state.applied();
        ensure!(Commits, draft.applied() == newest, "a draft begins at {}, but {newest} was reported", draft.applied());
        let Ok(()) = draft.allow(Formats::RELEASED.newest);
        self.thread().draft = Some(draft);
        self.world.count("drafts");
        true
    }

    fn change_draft(&mut self, entry: &DraftEntry) -> Option<Drafted> {
        let Ok(drafted) = entry.apply(self.thread().draft.as_mut().expect("it is open").chat_mut());
        let host = self.host;
        self.world.note(|| format!("host {host} drafts {entry:?}: {:?}", drafted.outcome));
        self.world.checkers.alone.record_drafted((host, self.world.hosts[host].life), entry);
        Some(drafted)
    }

    fn ask_draft(&mut self, query: &Query, scope: DraftScope) -> Option<Answer> {
        let Ok(answer) = scope.answer(self.thread().draft.as_ref().expect("it is open").chat(), query);
        Some(answer)
    }

    fn close_draft(&mut self) {
        self.thread().draft.take().expect("it is open");
    }

    fn report(&mut self, events: Vec<StateEvent>) {
        self.thread().checker.record_results(events.len());
        let has_read = events.iter().any(|event| matches!(event, StateEvent::Answer(..)));
        self.world.post_to_current(self.host, ReplicaEvent::State(events));
        if has_read && self.world.scenario.large_state && self.world.rng.bool() {
            self.world.post_to_current(self.host, ReplicaEvent::StateNeededDisk);
        }
    }

    /// Searches need no index here, because they read the state.
    fn feed_index(&mut self) {}

    fn checkpoint(&mut self, awaited: Option<Index>) {
        let Some(awaited) = awaited else { return };
        let committed = self.thread().committed;
        ensure!(Commits, awaited <= committed, "{awaited} is reported as synced, but only {committed} is committed");
        self.world.save_state(self.host, committed);
        self.report(vec![StateEvent::Synced(awaited)]);
    }
}

/// Returns the time that is charged for the entry or query with this number. A few take very long.
fn processor_time(number: u64) -> Duration {
    Duration::from_micros(if number.is_multiple_of(97) { 30_000 } else { number % 13 })
}

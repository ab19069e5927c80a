//! Simulates the log's thread, which commits groups of jobs with one fsync each.

use std::collections::VecDeque;

use plainsong_replica::machine::MachineStorage;
use plainsong_replica::replica::events::{Event as ReplicaEvent, LogJob};
use plainsong_testkit::MapMachine;

use super::kept::FileJob;
use super::state_thread::StateThread;
use super::world::{Event, MS, World, id};

const DISK_FULL_PAUSE: u64 = 250 * MS;
const SPACE_CHECK_INTERVAL: u64 = 1_000 * MS;
/// The maximum number of transactions that fit in the reserve of a full disk.
const RESERVE_MAX: u64 = 40;
pub const HANG_CHECK_INTERVAL: u64 = 50 * MS;

/// The job queues of the storage threads, and the state in memory.
#[derive(Default)]
pub struct Stores {
    pub log: VecDeque<LogJob>,
    /// The number of log jobs in the current transaction.
    pub log_group: usize,
    full: bool,
    /// The number of transactions that still fit in the reserve of a full disk.
    reserve: u64,
    /// The state with all applied entries, whether or not they are committed.
    pub state: MapMachine,
    pub thread: StateThread,
    pub kept: VecDeque<FileJob>,
}

impl Stores {
    pub fn new(state: MapMachine) -> Self {
        let mut thread = StateThread::default();
        thread.committed = state.applied();
        Self { state, thread, ..Self::default() }
    }
}

impl World {
    pub fn submit_log_job(&mut self, host: usize, life: u64, job: LogJob) {
        self.hosts[host].stores.log.push_back(job);
        self.begin_log(host, life);
    }

    /// Starts a transaction with all queued log jobs, unless one is in progress.
    fn begin_log(&mut self, host: usize, life: u64) {
        let machine = &mut self.hosts[host];
        if machine.stores.log_group > 0 || machine.stores.log.is_empty() {
            return;
        }
        machine.stores.log_group = machine.stores.log.len();
        let latency = if machine.slow_disk_until > self.now {
            self.slow_write_at = self.now;
            self.rng.u64(machine.slow_fsync.clone())
        } else {
            self.rng.u64(self.scenario.fsync.clone())
        };
        self.after(latency, Event::LogDone { host, life });
    }

    /// Completes the current log transaction, unless the disk is full or hangs.
    pub fn log_done(&mut self, host: usize, life: u64) {
        if self.replica(host, life).is_none() {
            return;
        }
        let now = self.now;
        if self.hosts[host].hung_disk_until > now {
            self.slow_write_at = now;
            // This polls, because the disk may be healed early.
            self.after(HANG_CHECK_INTERVAL, Event::LogDone { host, life });
            return;
        }
        let writes = self.hosts[host].stores.log.iter().any(|job| matches!(job, LogJob::Persist(_)));
        if self.hosts[host].full_disk_until > now && writes {
            let stores = &mut self.hosts[host].stores;
            if !stores.full {
                stores.full = true;
                stores.reserve = now % RESERVE_MAX;
                self.post(host, life, ReplicaEvent::DiskFull(true));
                self.after(SPACE_CHECK_INTERVAL, Event::CheckDiskSpace { host, life });
            }
            let stores = &mut self.hosts[host].stores;
            if stores.reserve == 0 {
                self.after(DISK_FULL_PAUSE, Event::LogDone { host, life });
                return;
            }
            stores.reserve -= 1;
        }
        if writes && std::mem::take(&mut self.hosts[host].fsync_fails) {
            self.crash_after_failed_fsync(host);
            return;
        }
        self.finish_log_group(host, life);
        self.begin_log(host, life);
    }

    /// Tells the replica if its full disk has space again, and otherwise schedules another check.
    pub fn check_disk_space(&mut self, host: usize, life: u64) {
        if self.replica(host, life).is_none() {
            return;
        }
        if self.hosts[host].full_disk_until > self.now {
            self.after(SPACE_CHECK_INTERVAL, Event::CheckDiskSpace { host, life });
            return;
        }
        self.hosts[host].stores.full = false;
        self.hosts[host].disturbed_at = self.now;
        self.post(host, life, ReplicaEvent::DiskFull(false));
    }

    /// Ends the process after a failed fsync. The transaction is in the page cache, but not on the disk.
    fn crash_after_failed_fsync(&mut self, host: usize) {
        self.note(|| format!("{}: an fsync fails", id(host)));
        self.hosts[host].disk.fail_fsync();
        let written = self.hosts[host].stores.log_group;
        self.end_process(host, written);
        self.start_after(host, 300 * MS);
    }

    fn finish_log_group(&mut self, host: usize, life: u64) {
        let group = std::mem::take(&mut self.hosts[host].stores.log_group);
        let jobs: Vec<LogJob> = self.hosts[host].stores.log.drain(..group).collect();
        let mut stored = None;
        for job in &jobs {
            if let LogJob::Probe = job {
                self.after(10, Event::Post { host, life, mail: Box::new(ReplicaEvent::Probed) });
            }
            if let LogJob::Persist(batch) = job {
                self.hosts[host].disk.write(batch);
                stored = Some(batch.ticket);
            }
        }
        if let Some(ticket) = stored {
            let mail = Box::new(ReplicaEvent::Stored(ticket));
            self.after(20, Event::Post { host, life, mail });
        }
        for job in jobs {
            if let LogJob::Load(reader, from, to) = job {
                let count = self.rng.usize(1..400);
                let entries = self.hosts[host].disk.load(from, to, count);
                let mail = Box::new(ReplicaEvent::Loaded(reader, entries));
                self.after(30, Event::Post { host, life, mail });
            }
        }
    }
}

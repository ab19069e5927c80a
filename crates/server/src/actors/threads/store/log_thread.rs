//! The thread that writes `log.db`, with group commit: it takes one job, drains the queue, writes one transaction with one fsync, and
//! answers all of the jobs. Only then does it run a checkpoint, if one is due.

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use plainsong_consensus::{Batch, Reader};
use plainsong_replica::replica::events::{Event, LogJob};
use plainsong_storage::LogStore;

use super::{DISK_FULL_PAUSE, GROUP_MAX, REST_AFTER, fatal};
use crate::actors::envelope::ActorSender;
use crate::actors::threads::disk_space::DiskSpace;
use crate::actors::threads::worker::{Worker, next_job};
use crate::memory;

/// The pause between two steps that remove compacted entries from the log's file, while there is nothing else to do.
const SWEEP_PAUSE: Duration = Duration::from_millis(20);
/// The maximum bytes of entries in one answer to [`LogJob::Load`] for a follower.
const LOAD_BYTES_MAX: usize = 1 << 20;
/// The same for the state. It gets one answer after each write, and a replica that catches up writes this much at a time.
const STATE_LOAD_BYTES_MAX: usize = 4 << 20;

/// Starts the thread that writes the log to disk, with one fsync for all queued jobs.
pub fn start_log(store: LogStore, space: DiskSpace, to: ActorSender<Event>) -> io::Result<Worker<LogJob>> {
    Worker::start("log-store", move |queue| LogThread { store, space, to, queue }.run())
}

struct LogThread {
    store: LogStore,
    space: DiskSpace,
    to: ActorSender<Event>,
    queue: Receiver<LogJob>,
}

impl LogThread {
    fn run(mut self) {
        if let Err(error) = self.store.reserve() {
            log::info!("log: no disk space can be reserved in advance, so writes will be slower: {error}");
        }
        while let Some(first) = self.next() {
            let mut batches = Vec::new();
            let mut loads = Vec::new();
            for job in std::iter::once(first).chain(self.queue.try_iter().take(GROUP_MAX)) {
                match job {
                    LogJob::Persist(batch) => batches.push(batch),
                    LogJob::Probe => self.probe(),
                    LogJob::Load(reader, from, to) => loads.push((reader, from, to)),
                }
            }
            if !self.write(&batches) {
                return;
            }
            for (reader, from, to) in loads {
                let bytes_max = if reader == Reader::State { STATE_LOAD_BYTES_MAX } else { LOAD_BYTES_MAX };
                let entries = fatal(self.store.read(from, to.min(self.store.last()), bytes_max), "read the log");
                self.to.do_send(Event::Loaded(reader, entries));
            }
            fatal(self.store.checkpoint_if_due(), "write the log");
        }
    }

    /// Waits for the next job, and meanwhile deletes compacted entries from the file, a few at a time. Returns `None` when the queue is
    /// closed.
    fn next(&mut self) -> Option<LogJob> {
        while self.store.needs_sweep() {
            match self.queue.recv_timeout(SWEEP_PAUSE) {
                Ok(job) => return Some(job),
                Err(RecvTimeoutError::Disconnected) => return None,
                Err(RecvTimeoutError::Timeout) => match self.store.sweep() {
                    // On a full disk it is tried again, like every write.
                    Err(error) if error.can_retry() => std::thread::sleep(DISK_FULL_PAUSE),
                    swept => drop(fatal(swept, "compact the log")),
                },
            }
        }
        // A probe does not count as activity.
        let mut rests_at = Some(Instant::now() + REST_AFTER);
        loop {
            match next_job(&self.queue, rests_at) {
                Ok(LogJob::Probe) => self.probe(),
                Err(RecvTimeoutError::Timeout) => {
                    memory::release_to_os();
                    rests_at = None;
                }
                job => return job.ok(),
            }
        }
    }

    fn probe(&self) {
        self.space.probe();
        self.to.do_send(Event::Probed);
    }

    /// Writes the batches, and retries while the disk is full. Any other error ends the process, because then it is unknown what the disk
    /// holds. Returns `false` if the replica stops meanwhile.
    fn write(&mut self, batches: &[Batch]) -> bool {
        let Some(last) = batches.last() else { return true };
        loop {
            match self.store.write(batches) {
                Ok(()) => {
                    self.to.do_send(Event::Stored(last.ticket));
                    return true;
                }
                Err(error) if error.can_retry() => {
                    if self.space.on_disk_full() {
                        continue;
                    }
                    if !self.to.connected() {
                        return false;
                    }
                    std::thread::sleep(DISK_FULL_PAUSE);
                }
                Err(error) => fatal(Err(error), "write the log"),
            }
        }
    }
}

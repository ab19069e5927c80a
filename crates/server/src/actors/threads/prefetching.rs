//! The threads that read from the disk what queries need, before the state's thread answers them.
//!
//! Which queries, and how many at a time, is decided in `plainsong_replica::replica::requests::prefetches`. A thread is started when all others are busy,
//! and the one that ended its job last gets the next. So a replica with few reads has one, and an idle one has none.

use std::sync::mpsc::{Receiver, Sender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use chat::Query;
use plainsong_platform::threads::DiskReads;
use plainsong_replica::replica::events::Event;
use plainsong_storage::Prefetcher;

use super::worker::{Worker, lower_priority};
use crate::actors::envelope::ActorSender;

/// The threads' niceness. If the pages are already in memory, the threads only compute, and clients should come first.
const NICENESS: i32 = 10;

/// The pool of threads that load the database pages which queries need into the kernel's cache. The threads end when this is dropped.
pub struct PrefetchPool {
    idle: Arc<Mutex<Vec<Sender<PrefetchJob>>>>,
    started: usize,
    prefetcher: Prefetcher,
    to: ActorSender<Event>,
}

struct PrefetchJob {
    number: u64,
    query: Query,
    /// The sender to the thread that runs this job. It returns to the idle list when the job is done.
    thread: Sender<PrefetchJob>,
}

impl PrefetchPool {
    pub fn new(prefetcher: Prefetcher, to: ActorSender<Event>) -> Self {
        Self { idle: Arc::default(), started: 0, prefetcher, to }
    }

    pub fn begin(&mut self, number: u64, query: Query) {
        let idle = lock(&self.idle).pop();
        let Some(thread) = idle.or_else(|| self.start()) else {
            // Then the state's thread reads from the disk.
            self.to.do_send(Event::Prefetched(number, true));
            return;
        };
        let job = PrefetchJob { number, query, thread: thread.clone() };
        thread.send(job).expect("a thread lives as long as its queue");
    }

    fn start(&mut self) -> Option<Sender<PrefetchJob>> {
        let idle = Arc::downgrade(&self.idle);
        let to = self.to.clone();
        let mut prefetcher = self.prefetcher.for_another_thread();
        let worker = Worker::start(&format!("prefetch-{}", self.started), move |queue: Receiver<PrefetchJob>| {
            lower_priority(NICENESS, "reading ahead");
            let mut disk_reads = DiskReads::default();
            for PrefetchJob { number, query, thread } in queue {
                if let Err(error) = prefetcher.prefetch(&query) {
                    // If something is wrong, the state's thread finds it.
                    log::debug!("a prefetch has ended early: {error}");
                }
                if let Some(idle) = idle.upgrade() {
                    lock(&idle).push(thread);
                }
                to.do_send(Event::Prefetched(number, disk_reads.any()));
            }
        });
        let harm = "reads can delay others while the state is not in memory";
        let worker =
            worker.inspect_err(|error| log::warn!("{harm}, because no thread can be started: {error}")).ok()?;
        self.started += 1;
        Some(worker.jobs)
    }
}

impl Drop for PrefetchPool {
    /// Stops the threads after their current step. They hold no lock, so the file can be moved before they have ended.
    fn drop(&mut self) {
        self.prefetcher.stop();
    }
}

fn lock(idle: &Mutex<Vec<Sender<PrefetchJob>>>) -> MutexGuard<'_, Vec<Sender<PrefetchJob>>> {
    idle.lock().unwrap_or_else(PoisonError::into_inner)
}

//! The thread that writes `state.db`, and the handle to it. The thread applies committed entries in groups, answers queries between two
//! groups, and commits when that is due.

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Instant;

use plainsong_consensus::{Boot, Entry, Member};
use plainsong_platform::threads::DiskReads;
use plainsong_replica::replica::events::{Event, StateEvent, StateJob};
use plainsong_replica::replica::state_writer::StateWriter;
use plainsong_storage::StateStore;

use super::applier::{Applier, SqliteBackend};
use super::{GROUP_MAX, REST_AFTER, inline};
use crate::actors::envelope::ActorSender;
use crate::actors::threads::checkpoint::CheckpointThread;
use crate::actors::threads::disk_space::DiskSpace;
use crate::actors::threads::matcher::Matcher;
use crate::actors::threads::worker::{Worker, next_job};
use crate::memory;

/// A handle for applying entries to the state and querying it. Dropping it ends the state's thread once its queue is empty.
pub struct StateAccess {
    // Dropped before the queue ends: so the file is closed by the thread, before it is joined.
    pub(super) applier: Arc<Mutex<Applier>>,
    /// The thread's queue. `None` only wakes the thread, so that it commits in time what was applied inline.
    jobs: Sender<Option<StateJob>>,
}

impl StateAccess {
    pub fn send(&self, job: StateJob) {
        self.jobs.send(Some(job)).expect("the state's thread lives as long as its queue");
    }

    /// Applies committed entries. If they are few and the state's thread is idle, it tries this inline and returns their results. Otherwise
    /// it queues them for that thread, and returns `None`.
    ///
    /// To keep results in order, the caller must already have received the results of all jobs that it has sent.
    pub fn apply(&self, entries: Vec<Entry>) -> Option<StateEvent> {
        let updates = self.try_apply_inline(&entries);
        if updates.is_none() {
            self.send(StateJob::Apply(entries));
        }
        updates
    }

    /// Tries to apply the entries on the calling thread. Returns `None` if they are too many, the state's thread is busy, or there was an
    /// error.
    pub(super) fn try_apply_inline(&self, entries: &[Entry]) -> Option<StateEvent> {
        if !inline::is_small(entries) {
            return None;
        }
        let mut applier = self.applier.try_lock().ok()?;
        let was_clean = applier.writer.is_committed();
        let updates = applier.apply_inline(entries)?;
        if was_clean {
            // The thread cannot have ended, because it holds the queue until this handle is dropped.
            let _ = self.jobs.send(None);
        }
        Some(updates)
    }
}

/// Starts the thread that applies log entries to the state database and answers queries. `me` and `boot` (the replica's count of starts)
/// distinguish this process's own proposals from those of other replicas.
pub fn start_state(
    store: StateStore,
    me: Member,
    boot: Boot,
    space: DiskSpace,
    matcher: Option<Matcher>,
    to: ActorSender<Event>,
) -> io::Result<(StateAccess, JoinHandle<()>)> {
    let copier = CheckpointThread::start(store.wal_copier().map_err(io::Error::other)?, to.clone())?;
    let draft = store.connect_for_drafts().map_err(io::Error::other)?;
    let backend = SqliteBackend { matcher, copier, draft, store, me, boot, space, to };
    let applier =
        Arc::new(Mutex::new(Applier { writer: StateWriter::default(), backend, inline_allowed_at: Instant::now() }));
    let threads = Arc::clone(&applier);
    let Worker { jobs, thread } = Worker::start("state-store", move |queue| run_state(&threads, &queue))?;
    // The previous process may have left a purge unfinished.
    jobs.send(None).expect("the state's thread lives as long as its queue");
    Ok((StateAccess { applier, jobs }, thread))
}

fn run_state(applier: &Mutex<Applier>, queue: &Receiver<Option<StateJob>>) {
    let lock = || applier.lock().expect("no thread panics while it holds this: a panic aborts");
    let mut disk_reads = DiskReads::default();
    let mut is_resting = false;
    loop {
        let turn_at = lock().writer.next_turn_at(Instant::now());
        let first = match turn_at {
            None if !is_resting => queue.recv_timeout(REST_AFTER),
            _ => next_job(queue, turn_at),
        };
        let Applier { writer, backend, .. } = &mut *lock();
        is_resting = matches!(first, Err(RecvTimeoutError::Timeout)) && turn_at.is_none();
        let result = match first {
            Ok(first) => {
                writer.run_turn(backend, std::iter::once(first).chain(queue.try_iter().take(GROUP_MAX)).flatten())
            }
            Err(RecvTimeoutError::Timeout) if is_resting => {
                let released = writer.retry_while_disk_full(backend, |_, backend| backend.store.release_memory());
                memory::release_to_os();
                released
            }
            Err(RecvTimeoutError::Timeout) => writer.run_turn(backend, queue.try_iter().take(GROUP_MAX).flatten()),
            Err(RecvTimeoutError::Disconnected) => {
                // What cannot be committed now is derived from the log at the next start.
                let _ = writer.commit(backend);
                return;
            }
        };
        if result.is_err() {
            break;
        }
        if disk_reads.any() {
            backend.to.do_send(Event::StateNeededDisk);
        }
    }
    // The Replicator may not know yet that this thread has given up, so its jobs are discarded.
    while queue.recv().is_ok() {}
}

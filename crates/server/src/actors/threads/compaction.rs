//! Prepares log compaction: archives the entries that will be removed, and advances the base state to the last of them.
//!
//! An archive that cannot be written stops the compaction of the log, but nothing else in the replica. The thread logs this
//! and tries again. A base state that cannot be written stops it only for a while: then the log goes on without one.

use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use plainsong_consensus::Index;
use plainsong_replica::replica::events::Event;
use plainsong_replica::replica::maintenance::log_retention::CompactionRange;
use plainsong_storage::{BaseState, LogReader, ShouldStop, StorageError};

use super::worker::{LOWEST, Worker, lower_priority};
use crate::actors::envelope::ActorSender;
use crate::memory;

/// The pause before a failed write of the archive or the base state is retried.
const PAUSE: Duration = Duration::from_secs(10);
/// How long to keep retrying a base state that cannot be written, as on a full disk.
const FAILS_MAX: Duration = Duration::from_secs(60);
/// How long a tool may read an earlier base state. Meanwhile, the log keeps what the tool needs.
const READ_MAX: Duration = Duration::from_secs(3600);

/// Starts the compaction thread. `data` is the data directory, and `archive` is this replica's folder in the archive, if one is kept.
pub fn start(data: PathBuf, archive: Option<PathBuf>, to: ActorSender<Event>) -> io::Result<Worker<CompactionRange>> {
    Worker::start("compaction", move |queue| {
        lower_priority(LOWEST, "compacting the log");
        // An error means that the replica stops.
        let _ = run(&data, archive.as_deref(), &mut ArchiveQueue { queue, next: None }, &to);
    })
}

/// Signals that the replica is stopping.
struct Stopped;

fn run(
    data: &Path,
    archive: Option<&Path>,
    archive_queue: &mut ArchiveQueue,
    to: &ActorSender<Event>,
) -> Result<(), Stopped> {
    let base = BaseState::of(data);
    // If the log was compacted without a base state, create one now: the sooner it exists, the more can be replayed.
    retry_base_state(&base, archive_queue, |is_over| base.require(is_over))?;
    loop {
        let surplus = archive_queue.next()?;
        let found = LogReader::open(data).and_then(|log| log.surplus(surplus.upto, surplus.age, surplus.at_least));
        let upto = found.unwrap_or_else(|error| {
            log::warn!("the log is not compacted, because it cannot be read: {error}");
            None
        });
        let mark = match upto {
            Some(upto) => retry_base_state(&base, archive_queue, |is_over| base.advance(upto, is_over))?,
            None => None,
        };
        if let (Some(mark), Some(archive)) = (mark, archive) {
            write_archive(data, archive, mark.index, archive_queue)?;
        }
        to.do_send(Event::CutPrepared(mark));
        memory::release_to_os();
    }
}

fn write_archive(data: &Path, archive: &Path, upto: Index, archive_queue: &mut ArchiveQueue) -> Result<(), Stopped> {
    let mut failures = ArchiveFailures::default();
    while let Err(error) = plainsong_storage::archive(data, archive, upto) {
        failures.log_failure("the archive cannot be written, so the log is not compacted, and grows", &error);
        archive_queue.pause(PAUSE)?;
    }
    if failures.since.is_some() {
        log::warn!("the archive is written again");
    }
    Ok(())
}

/// Retries an action on the base state until it succeeds. A base state that cannot be written for too long is given up, so that the log can
/// be compacted.
fn retry_base_state<T>(
    base: &BaseState,
    archive_queue: &mut ArchiveQueue,
    mut act: impl FnMut(ShouldStop<'_>) -> Result<T, StorageError>,
) -> Result<T, Stopped> {
    let mut failures = ArchiveFailures::default();
    loop {
        let error = match act(&mut || archive_queue.pause(Duration::ZERO).is_err()) {
            Ok(done) => return Ok(done),
            Err(StorageError::Stopping) => return Err(Stopped),
            Err(error) => error,
        };
        let lasted =
            failures.log_failure("the base state cannot be written, so the log is not compacted for now", &error);
        let (most, can_go_on) = match error {
            StorageError::BeingRead => (READ_MAX, true),
            StorageError::Full | StorageError::NoRoom { .. } => (FAILS_MAX, true),
            // The base state may be only partly written.
            _ => (FAILS_MAX, false),
        };
        let given_up = if lasted >= most {
            log::warn!(
                "the log is compacted without a base state: `replay` can only start from the next base state that is written"
            );
            base.discard_and_mark()
        } else if can_go_on {
            Ok(())
        } else {
            base.remove()
        };
        if let Err(error) = given_up {
            log::warn!("{error}");
        }
        archive_queue.pause(PAUSE)?;
    }
}

/// Tracks a series of failures, and logs an error only when it differs from the previous one.
#[derive(Default)]
struct ArchiveFailures {
    since: Option<Instant>,
    last_logged: String,
}

impl ArchiveFailures {
    /// Logs the error if it is new, and returns the time since the first error.
    fn log_failure(&mut self, what: &str, error: &impl Display) -> Duration {
        let error = error.to_string();
        if error != self.last_logged {
            log::warn!("{what}: {error}");
            self.last_logged = error;
        }
        self.since.get_or_insert_with(Instant::now).elapsed()
    }
}

/// The compaction thread's job queue. A job arrives only when the previous one is done, or while the thread is starting.
struct ArchiveQueue {
    queue: Receiver<CompactionRange>,
    next: Option<CompactionRange>,
}

impl ArchiveQueue {
    fn next(&mut self) -> Result<CompactionRange, Stopped> {
        self.next.take().map_or_else(|| self.queue.recv().map_err(|_| Stopped), Ok)
    }

    /// Waits for `time`, or until a job comes or the replica stops.
    fn pause(&mut self, time: Duration) -> Result<(), Stopped> {
        match self.queue.recv_timeout(time) {
            Ok(job) => self.next = Some(job),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return Err(Stopped),
        }
        Ok(())
    }
}

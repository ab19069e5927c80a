//! Checkpoints and syncs the write-ahead log of `state.db`, while another thread writes the state.
//!
//! A commit that checkpoints by itself holds up every answer: with 1,000 requests in flight, it stalls the state's thread for 40 to 90 ms
//! every 0.7 s, on all replicas at about the same time. The writer must still copy the last pages before the file can start again. It waits
//! for a small commit to do so, at the price of a file of up to about 56 MiB under heavy load.
//!
//! # Promises
//! - Copying only works ahead. The writer copies whatever is left (as on a full disk) with a later commit.
//! - A failed write or fsync ends the process, because the disk may lack what SQLite considers written.
//! - An index is reported as synced once all commits up to there outlast a crash of the machine.
//! - Its connection is closed before the writer's: dropping the [`CheckpointThread`] waits for it.

use std::io;
use std::sync::mpsc::Receiver;

use plainsong_consensus::Index;
use plainsong_replica::replica::events::{Event, StateEvent};
use plainsong_storage::WalCopier;

use super::store::fatal;
use super::worker::Worker;
use crate::actors::envelope::ActorSender;

/// A handle to the checkpoint thread. The thread gets a job after each commit, which carries a log index if the Replicator is waiting for
/// the state to be durable up to there.
pub struct CheckpointThread(Option<Worker<Option<Index>>>);

impl CheckpointThread {
    pub fn start(wal: WalCopier, to: ActorSender<Event>) -> io::Result<Self> {
        let worker = Worker::start("state-copier", move |queue: Receiver<Option<Index>>| {
            while let Ok(first) = queue.recv() {
                let wanted: Vec<_> = std::iter::once(first).chain(queue.try_iter()).flatten().collect();
                if !wanted.is_empty() {
                    // After an error, the disk may lack what was committed.
                    fatal(wal.sync(), "sync the state");
                    to.do_send(Event::State(wanted.into_iter().map(StateEvent::Synced).collect()));
                }
                match wal.copy() {
                    Err(error) if error.is_failed_disk() => fatal(Err(error), "copy the state's write-ahead log"),
                    Err(error) => log::debug!("state: its write-ahead log is left to the writer: {error}"),
                    Ok(()) => {}
                }
            }
        })?;
        Ok(Self(Some(worker)))
    }

    pub fn committed(&self, awaited: Option<Index>) {
        let worker = self.0.as_ref().expect("it is there until this is dropped");
        worker.jobs.send(awaited).expect("a panic aborts the process");
    }
}

impl Drop for CheckpointThread {
    fn drop(&mut self) {
        if let Some(Worker { jobs, thread }) = self.0.take() {
            drop(jobs);
            thread.join().expect("a panic aborts the process");
        }
    }
}

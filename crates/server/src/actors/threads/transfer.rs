//! The thread that creates, sends and fetches snapshots.
//!
//! The receiver sets the pace: when it has written a chunk, it asks for the next. So at most [`CHUNKS_REQUESTED_MAX`] chunks
//! are in flight, whichever side is slow. When a link breaks or the process ends, the fetched part is kept. If the same
//! snapshot is offered again, the receiver continues from there.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use plainsong_consensus::{Index, Member, ReplicaId, Snapshot};
use plainsong_replica::replica::events::{Event, TransferJob};
use plainsong_replica::wire::limits::CHUNK_BYTES_MAX;
use plainsong_replica::wire::{Chunk, FetchChunk};
use plainsong_storage::{IncomingSnapshot, OutgoingSnapshot};

use super::worker::{Worker, next_job};
use crate::actors::envelope::ActorSender;

/// The maximum number of chunks that are requested but have not arrived: 4 MiB.
const CHUNKS_REQUESTED_MAX: u64 = 16;
/// An outgoing snapshot that was not requested for this long is removed.
const UNUSED_MAX: Duration = Duration::from_secs(60);
/// The pause after a full disk, or a snapshot that failed.
const PAUSE: Duration = Duration::from_millis(500);
/// How often creating or fetching a snapshot is tried. After that, the thread waits for the next request.
const TRIES_MAX: u32 = 5;
/// A part that an earlier run has fetched is removed after this time, if its snapshot was not offered again.
const LEFT_OVER_MAX: Duration = Duration::from_secs(600);
/// How often the progress is logged.
const PROGRESS_LOG_INTERVAL: Duration = Duration::from_secs(5);

/// Starts the thread that creates, sends and fetches snapshots. `dir` is the data directory, and `cluster` the cluster's name in the
/// config.
pub fn start(
    dir: PathBuf,
    me: Member,
    cluster: String,
    to: ActorSender<Event>,
) -> std::io::Result<Worker<TransferJob>> {
    Worker::start("transfer", move |queue| {
        let left_over = IncomingSnapshot::has_partial(&dir).then(|| Instant::now() + LEFT_OVER_MAX);
        SnapshotTransfer { dir, me, cluster, to, outgoing: None, used: Instant::now(), fetching: None, left_over }
            .run(&queue);
    })
}

struct SnapshotTransfer {
    dir: PathBuf,
    me: Member,
    cluster: String,
    to: ActorSender<Event>,
    outgoing: Option<OutgoingSnapshot>,
    /// The time of the last request for the outgoing snapshot.
    used: Instant,
    fetching: Option<Receiving>,
    /// When the partial snapshot from an earlier run will be removed.
    left_over: Option<Instant>,
}

struct Receiving {
    from: ReplicaId,
    incoming: IncomingSnapshot,
    /// The offset up to which chunks have been requested.
    asked: u64,
    tries: u32,
    logged: Instant,
    /// The offset that had been reached when progress was last logged.
    logged_offset: u64,
}

impl SnapshotTransfer {
    fn run(mut self, queue: &Receiver<TransferJob>) {
        loop {
            let unused = self.outgoing.as_ref().map(|_| self.used + UNUSED_MAX);
            match next_job(queue, unused.into_iter().chain(self.left_over).min()) {
                Ok(TransferJob::Create(at_least)) => self.create(at_least),
                Ok(TransferJob::Read(to, fetch)) => self.read(to, fetch),
                Ok(TransferJob::Fetch(from, snapshot)) => self.fetch(from, snapshot, 0),
                Ok(TransferJob::Write(from, chunk)) => self.write(from, &chunk),
                Ok(TransferJob::Discard) => {
                    IncomingSnapshot::discard_complete(&self.dir).unwrap_or_else(|error| log::error!("{error}"))
                }
                Ok(TransferJob::MeasureSpace) => {
                    // If the disk cannot be inspected, the turn itself reports why.
                    let space = plainsong_storage::space_to_forget(&self.dir).unwrap_or_default();
                    self.to.do_send(Event::SpaceMeasured(space));
                }
                Err(RecvTimeoutError::Timeout) => self.remove_unused(Instant::now()),
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    /// Removes snapshots that were not requested.
    fn remove_unused(&mut self, now: Instant) {
        if self.used + UNUSED_MAX <= now {
            self.outgoing = None;
        }
        if self.left_over.take_if(|until| *until <= now).is_some() {
            self.give_up();
        }
    }

    /// Abandons the fetch and deletes the partial snapshot, which is useless and takes space that the log may need.
    fn give_up(&mut self) {
        self.fetching = None;
        if let Err(error) = IncomingSnapshot::discard(&self.dir) {
            log::error!("{error}");
        }
    }

    // --- sending ---------------------------------------------------------------------------------------------

    fn create(&mut self, at_least: Index) {
        self.used = Instant::now();
        for _ in 0..TRIES_MAX {
            if let Some(outgoing) = self.outgoing.as_ref().filter(|o| o.snapshot.base.index >= at_least) {
                self.to.do_send(Event::SnapshotMade(outgoing.snapshot.clone()));
                return;
            }
            self.outgoing = None;
            let began = Instant::now();
            match OutgoingSnapshot::create(&self.dir) {
                Ok(Some(created)) => {
                    let base = created.snapshot.base.index;
                    let mib = created.snapshot.bytes >> 20;
                    log::info!(
                        "created a snapshot of the state after entry {base}: {mib} MiB in {:?}",
                        began.elapsed()
                    );
                    self.outgoing = Some(created);
                    self.used = Instant::now();
                    continue;
                }
                // The required index has just become durable, so the snapshot follows in a moment.
                Ok(None) => {}
                Err(error) => log::error!("cannot create a snapshot of the state: {error}"),
            }
            if !self.to.connected() {
                return;
            }
            std::thread::sleep(PAUSE);
        }
    }

    fn read(&mut self, to: ReplicaId, fetch: FetchChunk) {
        // A newer snapshot was made since. The receiver is offered that one.
        let Some(outgoing) = self.outgoing.as_ref().filter(|o| o.snapshot.checksum == fetch.copy) else { return };
        self.used = Instant::now();
        match outgoing.read(fetch.offset, CHUNK_BYTES_MAX) {
            Ok(bytes) => {
                self.to.do_send(Event::Chunk(to, Chunk { copy: fetch.copy, offset: fetch.offset, bytes }));
            }
            Err(error) => {
                log::error!("cannot read the snapshot of the state: {error}");
                self.outgoing = None;
            }
        }
    }

    // --- fetching --------------------------------------------------------------------------------------------

    fn fetch(&mut self, from: ReplicaId, snapshot: Snapshot, tries: u32) {
        self.left_over = None;
        let same = self.fetching.take().filter(|f| *f.incoming.snapshot() == snapshot);
        let incoming = match same {
            Some(fetching) => fetching.incoming,
            None => match IncomingSnapshot::begin(&self.dir, snapshot) {
                Ok(incoming) => incoming,
                Err(error) => {
                    log::error!("cannot fetch a snapshot of the state: {error}");
                    return;
                }
            },
        };
        let base = incoming.snapshot().base.index;
        let mib = incoming.snapshot().bytes >> 20;
        let at = incoming.offset();
        log::info!("fetching the state after entry {base} from replica {from}: {mib} MiB, from byte {at} on");
        self.fetching = Some(Receiving { from, asked: at, incoming, tries, logged: Instant::now(), logged_offset: at });
        self.ask();
        self.finish_if_complete();
    }

    /// Asks for as many chunks as may be in flight.
    fn ask(&mut self) {
        let Some(fetching) = &mut self.fetching else { return };
        let copy = fetching.incoming.snapshot().checksum;
        let bytes = fetching.incoming.snapshot().bytes;
        let until = bytes.min(fetching.incoming.offset() + CHUNKS_REQUESTED_MAX * CHUNK_BYTES_MAX as u64);
        let mut requests = Vec::new();
        while fetching.asked < until {
            requests.push(FetchChunk { copy, offset: fetching.asked });
            fetching.asked += CHUNK_BYTES_MAX as u64;
        }
        if !requests.is_empty() {
            let from = fetching.from;
            self.to.do_send(Event::Fetch(from, requests));
        }
    }

    fn write(&mut self, from: ReplicaId, chunk: &Chunk) {
        let Some(fetching) = &mut self.fetching else { return };
        if fetching.from != from || fetching.incoming.snapshot().checksum != chunk.copy {
            return;
        }
        match fetching.incoming.write(chunk.offset, &chunk.bytes) {
            Ok(true) => {
                fetching.log_progress();
                self.ask();
                self.finish_if_complete();
            }
            // Asked for twice, over two links.
            Ok(false) => {}
            Err(error) => {
                // A chunk may be incomplete: continue from the last certain position.
                log::error!("cannot fetch the snapshot of the state: {error}");
                let snapshot = fetching.incoming.snapshot().clone();
                let tries = fetching.tries;
                self.try_again(from, snapshot, tries);
            }
        }
    }

    fn finish_if_complete(&mut self) {
        let Some(fetching) = self.fetching.take_if(|f| f.incoming.is_whole()) else { return };
        let from = fetching.from;
        let snapshot = fetching.incoming.snapshot().clone();
        let tries = fetching.tries;
        match fetching.incoming.finish(self.me, &self.cluster) {
            Ok(snapshot) => self.to.do_send(Event::SnapshotFetched(snapshot)),
            Err(error) => {
                log::error!("{error}");
                self.try_again(from, snapshot, tries);
            }
        }
    }

    fn try_again(&mut self, from: ReplicaId, snapshot: Snapshot, tries: u32) {
        self.fetching = None;
        if tries < TRIES_MAX && self.to.connected() {
            std::thread::sleep(PAUSE);
            self.fetch(from, snapshot, tries + 1);
        } else if tries >= TRIES_MAX {
            self.give_up();
        }
    }
}

impl Receiving {
    fn log_progress(&mut self) {
        let passed = self.logged.elapsed();
        if passed < PROGRESS_LOG_INTERVAL {
            return;
        }
        let at = self.incoming.offset();
        let bytes = self.incoming.snapshot().bytes;
        let rate = (at - self.logged_offset) as f64 / passed.as_secs_f64();
        let left = (bytes - at) as f64 / rate.max(1.0);
        log::info!(
            "fetching the state: {} of {} MiB, {:.0} MiB/s, {left:.0} s left",
            at >> 20,
            bytes >> 20,
            rate / f64::from(1 << 20)
        );
        self.logged = Instant::now();
        self.logged_offset = at;
    }
}

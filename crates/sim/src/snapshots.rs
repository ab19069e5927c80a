//! Simulates the snapshot transfer thread, the installation of a snapshot, and the compaction thread, which keeps the state at the
//! start of the log.

use bytes::Bytes;
use plainsong_consensus::{Checkpoint, Index, ReplicaId, Snapshot};
use plainsong_replica::machine::{self, MachineStorage as _};
use plainsong_replica::replica::events::{Event as ReplicaEvent, LogJob, TransferJob};
use plainsong_replica::replica::maintenance::log_retention::CompactionRange;
use plainsong_replica::wire::{Chunk, FetchChunk};
use plainsong_testkit::MapMachine;

use super::hosts::Host;
use super::world::{Event, MS, World};

/// The maximum number of chunks in a snapshot. Each has one byte.
const CHUNKS_MAX: u64 = 6;

impl World {
    pub fn submit_transfer_job(&mut self, host: usize, life: u64, job: TransferJob) {
        match job {
            TransferJob::Create(at_least) => {
                if self.hosts[host].outgoing.as_ref().is_some_and(|copy| copy.base.index < at_least) {
                    self.hosts[host].outgoing = None;
                }
                let latency = self.rng.u64(MS..30 * MS);
                self.after(latency, Event::SnapshotReady { host, life });
            }
            TransferJob::Read(to, fetch) => {
                let offers = self.hosts[host].outgoing.as_ref().is_some_and(|copy| copy.checksum == fetch.copy);
                if offers {
                    let chunk = Chunk { copy: fetch.copy, offset: fetch.offset, bytes: Bytes::from_static(b"\n") };
                    self.post_transfer_event(host, life, ReplicaEvent::Chunk(to, chunk));
                }
            }
            TransferJob::Fetch(from, snapshot) => self.fetch(host, life, from, snapshot),
            TransferJob::Write(from, chunk) => self.write_chunk(host, life, from, &chunk),
            TransferJob::MeasureSpace => {
                self.post_transfer_event(host, life, ReplicaEvent::SpaceMeasured(self.measure_space(host)));
            }
            TransferJob::Discard => self.hosts[host].incoming = None,
        }
    }

    fn post_transfer_event(&mut self, host: usize, life: u64, event: ReplicaEvent) {
        let latency = self.rng.u64(50..20 * MS);
        self.after(latency, Event::Post { host, life, mail: Box::new(event) });
    }

    /// Creates a snapshot, from either the state in memory or the durable state, and reports it to the replica.
    pub fn on_snapshot_ready(&mut self, host: usize, life: u64) {
        if self.replica(host, life).is_none() {
            return;
        }
        if self.hosts[host].outgoing.is_none() {
            let checksum = self.rng.u64(1..);
            let chunks = self.rng.u64(1..=CHUNKS_MAX);
            let saved = self.rng.bool();
            let machine = &self.hosts[host];
            let keeps = machine.saved.applied() >= machine.disk.base.index;
            let state = if saved && keeps { &machine.saved } else { &machine.stores.state };
            let snapshot = machine.disk.snapshot(state.applied(), state.digest(), checksum);
            self.checkers.check_snapshot(host, state.applied(), state.digest());
            let state = state.clone();
            self.snapshots.insert(checksum, state);
            self.hosts[host].outgoing = Some(Snapshot { bytes: chunks, ..snapshot });
        }
        let made = self.hosts[host].outgoing.clone().expect("it was just made");
        self.post_transfer_event(host, life, ReplicaEvent::SnapshotMade(made));
    }

    fn fetch(&mut self, host: usize, life: u64, from: ReplicaId, snapshot: Snapshot) {
        let here = self.hosts[host].fetching.take().filter(|(_, same, _)| *same == snapshot);
        let offset = here.map_or(0, |(_, _, offset)| offset);
        let ask = FetchChunk { copy: snapshot.checksum, offset };
        self.hosts[host].fetching = Some((from, snapshot, offset));
        self.post_transfer_event(host, life, ReplicaEvent::Fetch(from, vec![ask]));
    }

    fn write_chunk(&mut self, host: usize, life: u64, from: ReplicaId, chunk: &Chunk) {
        let Some((asked, snapshot, offset)) = &mut self.hosts[host].fetching else { return };
        if (*asked, snapshot.checksum, *offset) != (from, chunk.copy, chunk.offset) {
            return; // The chunk belongs to another snapshot, or is a duplicate.
        }
        *offset += 1;
        let snapshot = snapshot.clone();
        let offset = *offset;
        if offset < snapshot.bytes {
            let ask = FetchChunk { copy: snapshot.checksum, offset };
            self.post_transfer_event(host, life, ReplicaEvent::Fetch(from, vec![ask]));
            return;
        }
        self.hosts[host].fetching = None;
        self.hosts[host].incoming = Some(snapshot.clone());
        self.post_transfer_event(host, life, ReplicaEvent::SnapshotFetched(snapshot));
    }

    /// Ends the process, resets its log to start after the snapshot, and restarts it. Sometimes the process crashes before the
    /// reset.
    pub fn install(&mut self, host: usize, snapshot: &Snapshot) {
        let jobs: Vec<LogJob> = self.hosts[host].stores.log.drain(..).collect();
        self.hosts[host].stores.log_group = 0;
        for job in &jobs {
            if let LogJob::Persist(batch) = job {
                self.hosts[host].disk.write(batch);
            }
        }
        self.crash(host);
        let dies = self.rng.u8(..) < 40;
        let is_here = self.hosts[host].incoming.as_ref() == Some(snapshot);
        if !dies && is_here {
            let begins = self.hosts[host].disk.reset_to_snapshot(snapshot);
            self.note(|| format!("host {host} installs the state after {}: {begins}", snapshot.base.index));
        }
        self.start_after(host, 100 * MS);
    }

    /// Applies the entries that are about to be compacted to the base state. Returns `None` if they must stay, because the base
    /// state comes from a later snapshot.
    pub fn advance_base_state(&mut self, host: usize, surplus: CompactionRange) -> Option<Checkpoint> {
        let Host { disk, saved, base_state, .. } = &mut self.hosts[host];
        let fits = base_state.take().filter(|state| state.applied() >= disk.base.index);
        let state = base_state.insert(fits.unwrap_or_else(|| match disk.base.index {
            Index(0) => MapMachine::new(),
            _ => saved.clone(),
        }));
        if state.applied() > surplus.upto {
            return None;
        }
        while state.applied() < surplus.upto {
            let entry = disk.entry(state.applied().next()).expect("the log holds what it is to lose");
            let Ok(_) = machine::apply(state, entry, &mut Vec::new());
        }
        Some(Checkpoint { index: state.applied(), digest: state.digest() })
    }

    /// Returns a description of the problem if a host's log is longer than its retention limits allow.
    pub fn describe_excess_log(&self, host: usize) -> Option<String> {
        let machine = &self.hosts[host];
        let keep = self.scenario.keep;
        let base = machine.disk.base.index;
        let last = machine.disk.last();
        let most = keep.entries?.max(keep.margin) + keep.step.max(1);
        // An offered snapshot prevents compaction, and so does a base state that is ahead of the log's start.
        let waits =
            machine.outgoing.is_some() || machine.base_state.as_ref().is_some_and(|state| state.applied() > base);
        (last.0 - base.0 > most && !waits).then(|| format!("the log holds {base} to {last}, and {most} are to be kept"))
    }

    /// Completes an installation at startup. A fetched snapshot becomes the state if the log starts after it, and is discarded
    /// otherwise.
    pub fn finish_install(&mut self, host: usize) {
        let base = self.hosts[host].disk.base;
        let Some(copy) = self.hosts[host].incoming.take() else { return };
        if self.hosts[host].saved.applied() < base.index && copy.base == base {
            self.hosts[host].saved = self.snapshots[&copy.checksum].clone();
        }
    }
}

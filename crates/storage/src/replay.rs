//! Applies a log to a state, offline: one thread reads and checks entries, another applies them.
//!
//! For the operator's tools. The log and its archive are only read, also while a replica writes the log. No replica
//! serves from this state.

use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;

use plainsong_consensus::{Base, Entry, Index};
use plainsong_replica::machine::{self, MachineStorage as _};

use super::archive::History;
use super::error::StorageError;
use super::log::Checker;
use super::state::StateStore;

/// How many bytes of entries are read at a time, as one page.
const PAGE_BYTES: usize = 1 << 20;
/// The maximum number of pages that are read but not yet applied.
const PAGES_AHEAD: usize = 8;
/// How many entries one transaction applies. A scratch state has no fsync to amortise, but rows are cheaper to write together.
const ENTRIES_PER_COMMIT: u64 = 1 << 15;

/// Where a replay stops reading and applying entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplayTarget {
    /// The last entry that is read and checked.
    pub read_to: Index,
    /// The last entry that is applied.
    pub apply_to: Index,
}

impl ReplayTarget {
    /// Returns the target that reads and applies all entries up to `index`.
    pub fn index(index: Index) -> Self {
        Self { read_to: index, apply_to: index }
    }

    fn includes(&self, entry: &Entry) -> bool {
        entry.index <= self.apply_to
    }
}

/// The folders from which a replay reads entries.
#[derive(Clone, Copy, Debug)]
pub struct ReplaySources<'a> {
    /// The data directory.
    pub log: &'a Path,
    /// The folder of archived log entries, if there is one.
    pub archive: Option<&'a Path>,
}

/// A progress callback, called after each batch of log entries has been applied, with the index of its last entry.
pub type OnProgress<'a> = &'a mut dyn FnMut(Index);

/// Brings `state` forward by checking and applying the log entries after its last applied one, as far as `goal` says.
/// Reports progress to `on_progress`.
///
/// The state is committed at the end. After an error it must be discarded.
pub fn replay(
    from: ReplaySources<'_>,
    state: &mut StateStore,
    goal: ReplayTarget,
    on_progress: OnProgress<'_>,
) -> Result<(), StorageError> {
    let first = state.applied().next();
    let base = History::open(from.log, None)?.log().base()?;
    let (pages, queue) = sync_channel(PAGES_AHEAD);
    thread::scope(|scope| {
        let reader = scope.spawn(move || read(from, first, base, goal, &pages));
        let applied = apply(state, (from, base), goal, queue, on_progress);
        // The queue is dropped by now: a reader that is still at work ends.
        let read = reader.join().expect("the reader does not panic");
        // Damage of the log is what made the state end early.
        applied.and(read)
    })
}

fn read(
    from: ReplaySources<'_>,
    first: Index,
    base: Base,
    goal: ReplayTarget,
    pages: &SyncSender<Vec<Entry>>,
) -> Result<(), StorageError> {
    let history = History::open(from.log, from.archive)?;
    let mut checker = Checker::default();
    let mut kept = Checker::default();
    let mut next = first;
    while next <= goal.read_to {
        let entries = history.read(next, goal.read_to, PAGE_BYTES)?;
        let Some(last) = entries.last().map(|entry| entry.index) else {
            return Err(StorageError::Damaged { index: next, what: "it is missing" });
        };
        if entries[0].index != next {
            return Err(StorageError::CompactedMeanwhile(next));
        }
        for entry in entries.iter() {
            checker.check_entry(entry)?;
        }
        // The lists next to the log are incomplete for compacted entries.
        for entry in entries.iter().filter(|entry| entry.index > base.index) {
            kept.check_entry(entry)?;
        }
        next = last.next();
        let done = !entries.iter().any(|entry| goal.includes(entry)) && goal.read_to == goal.apply_to;
        if pages.send(entries).is_err() || done {
            // Either the applying thread failed and reports why, or it needs no more entries.
            return Ok(());
        }
    }
    // A part of the log begins in the middle of a term.
    let log = history.log();
    if first <= base.index.next() && log.base()? == base { log.check_index_tables(&kept, goal.read_to) } else { Ok(()) }
}

fn apply(
    state: &mut StateStore,
    (from, base): (ReplaySources<'_>, Base),
    goal: ReplayTarget,
    pages: Receiver<Vec<Entry>>,
    on_progress: OnProgress<'_>,
) -> Result<(), StorageError> {
    let mut effects = Vec::new();
    let mut open = 0;
    for page in pages {
        for entry in page.iter().filter(|entry| goal.includes(entry)) {
            if open == 0 {
                state.begin()?;
            }
            machine::apply(state, entry, &mut effects)?;
            open += 1;
            // The log records the digest at its base. An archive that leads to another digest belongs to another log.
            if entry.index == base.index && state.digest() != base.digest {
                return Err(StorageError::ForeignArchive(from.archive.unwrap_or(from.log).to_owned()));
            }
        }
        effects.clear();
        if open >= ENTRIES_PER_COMMIT {
            state.commit()?;
            open = 0;
        }
        on_progress(page.last().map_or(Index(0), |entry| entry.index));
    }
    if open > 0 { state.commit() } else { Ok(()) }
}

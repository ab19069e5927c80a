//! Applies a log to a state, offline: one thread reads and checks entries, another applies them.
//!
//! For the operator's tools. The log and its archive are only read, also while a replica writes the log. No replica
//! serves from this state.

use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;

use super::archive::History;
use super::error::StorageError;
use super::log::Checker;
use super::state::StateStore;
use crate::consensus::{Base, Entry, Index};
use crate::machine::{self, MachineStorage as _};

/// Bytes that are read at a time.
const PAGE_BYTES: usize = 1 << 20;
/// The most pages that wait to be applied.
const PAGES_AHEAD: usize = 8;
/// A transaction of the state takes so many entries: a scratch state has no fsync to spread, but rows to write together.
const ENTRIES_PER_COMMIT: u64 = 1 << 15;

/// The end of a replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Goal {
    /// No entry behind this one is read.
    pub read_to: Index,
    /// No entry behind this one is applied.
    pub apply_to: Index,
}

impl Goal {
    /// Everything up to an entry.
    pub fn index(index: Index) -> Self {
        Self { read_to: index, apply_to: index }
    }

    fn includes(&self, entry: &Entry) -> bool {
        entry.index <= self.apply_to
    }
}

/// The sources of entries.
#[derive(Clone, Copy, Debug)]
pub struct Sources<'a> {
    /// The data directory.
    pub log: &'a Path,
    /// The archive, if there is one.
    pub archive: Option<&'a Path>,
}

/// Is called with the last entry of each page, after the page was applied.
pub type OnProgress<'a> = &'a mut dyn FnMut(Index);

/// Checks the entries behind the state's last up to the goal, and applies those that the goal includes. `tell` hears how
/// far it is.
///
/// The state is committed at the end; after an error it is worth nothing.
pub fn replay(from: Sources<'_>, state: &mut StateStore, goal: Goal, tell: OnProgress<'_>) -> Result<(), StorageError> {
    let first = state.applied().next();
    let base = History::open(from.log, None)?.log().base()?;
    let (pages, queue) = sync_channel(PAGES_AHEAD);
    thread::scope(|scope| {
        let reader = scope.spawn(move || read(from, first, base, goal, &pages));
        let applied = apply(state, (from, base), goal, queue, tell);
        // The queue is dropped by now: a reader that is still at work ends.
        let read = reader.join().expect("the reader does not panic");
        // Damage of the log is what made the state end early.
        applied.and(read)
    })
}

fn read(
    from: Sources<'_>,
    first: Index,
    base: Base,
    goal: Goal,
    pages: &SyncSender<Vec<Entry>>,
) -> Result<(), StorageError> {
    let history = History::open(from.log, from.archive)?;
    let (mut checker, mut kept) = (Checker::default(), Checker::default());
    let mut next = first;
    while next <= goal.read_to {
        let entries = history.read(next, goal.read_to, PAGE_BYTES)?;
        let Some(last) = entries.last().map(|entry| entry.index) else {
            return Err(StorageError::Damaged { index: next, what: "it is missing" });
        };
        if entries[0].index != next {
            return Err(StorageError::CutMeanwhile(next));
        }
        entries.iter().try_for_each(|entry| checker.see(entry))?;
        // The lists next to the log are incomplete for compacted entries.
        entries.iter().filter(|entry| entry.index > base.index).try_for_each(|entry| kept.see(entry))?;
        next = last.next();
        let done = !entries.iter().any(|entry| goal.includes(entry)) && goal.read_to == goal.apply_to;
        if pages.send(entries).is_err() || done {
            // The other side failed, and says why; or there is no more that it wants.
            return Ok(());
        }
    }
    // A part of the log begins in the middle of a term.
    let log = history.log();
    if first <= base.index.next() && log.base()? == base { log.compare_lists(&kept, goal.read_to) } else { Ok(()) }
}

fn apply(
    state: &mut StateStore,
    (from, base): (Sources<'_>, Base),
    goal: Goal,
    pages: Receiver<Vec<Entry>>,
    tell: OnProgress<'_>,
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
            // The log says what the state was where it begins: an archive that leads elsewhere is not its own.
            if entry.index == base.index && state.digest() != base.digest {
                return Err(StorageError::OtherArchive(from.archive.unwrap_or(from.log).to_owned()));
            }
        }
        effects.clear();
        if open >= ENTRIES_PER_COMMIT {
            state.commit()?;
            open = 0;
        }
        tell(page.last().map_or(Index(0), |entry| entry.index));
    }
    if open > 0 { state.commit() } else { Ok(()) }
}

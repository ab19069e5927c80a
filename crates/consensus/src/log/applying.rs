//! Handing what is committed to the state: in order, never beyond what the own log holds durably, and never so much at
//! once that memory depends on how far the state is behind.

use std::collections::VecDeque;

use super::Log;
use crate::contract::{Output, Reader};
use crate::limits;
use crate::types::{Entry, Index};

/// Tracks which committed entries were handed to the state machine, and which it has applied.
#[derive(Clone, Debug)]
pub(crate) struct ApplyTracker {
    /// The last entry handed to the state.
    pub(crate) handed: Index,
    /// The last entry that the state has applied.
    pub(crate) applied: Index,
    /// The last index and size in bytes of each batch that is not applied yet. `out_bytes` is their total size.
    out: VecDeque<(Index, usize)>,
    out_bytes: usize,
    /// Whether entries older than the in-memory window are being read from the disk.
    loading: bool,
}

impl ApplyTracker {
    pub(crate) fn new(applied: Index) -> Self {
        Self { handed: applied, applied, out: VecDeque::new(), out_bytes: 0, loading: false }
    }

    pub(crate) fn applied_to(&mut self, index: Index) {
        assert!(index <= self.handed, "the state has applied {index}, but was handed {}", self.handed);
        self.applied = self.applied.max(index);
        while let Some((_, bytes)) = self.out.pop_front_if(|(last, _)| *last <= index) {
            self.out_bytes -= bytes;
        }
    }

    /// Hands the state the entries up to `until`, as far as the limit on unapplied bytes allows.
    pub(crate) fn hand_over(&mut self, log: &Log, until: Index, outputs: &mut Vec<Output>) {
        while self.handed < until && !self.loading && self.out_bytes < limits::APPLYING_BYTES_MAX {
            let from = self.handed.next();
            match log.entries(from, until, limits::APPLY_BATCH_BYTES) {
                Some(entries) => outputs.push(self.apply(entries)),
                None => {
                    self.loading = true;
                    outputs.push(Output::Load(Reader::State, from, until));
                }
            }
        }
    }

    fn apply(&mut self, entries: Vec<Entry>) -> Output {
        let last = entries.last().expect("the log gives at least one entry").index;
        let bytes = entries.iter().map(Entry::size).sum();
        self.handed = last;
        self.out.push_back((last, bytes));
        self.out_bytes += bytes;
        Output::Apply(entries)
    }

    /// Accepts entries that were read from disk for the state. Returns the output that applies those up to `until`, or `None` if they do
    /// not continue what the state was handed.
    pub(crate) fn loaded(&mut self, mut entries: Vec<Entry>, until: Index) -> Option<Output> {
        self.loading = false;
        entries.retain(|e| e.index <= until);
        let follow = entries.first().is_some_and(|e| e.index == self.handed.next());
        follow.then(|| self.apply(entries))
    }
}

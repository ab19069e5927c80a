//! Keeps the search index up to date while searches wait or run. The state's thread reports new messages, and indexing them takes
//! precedence, even in the middle of a search.

use std::time::Duration;

use plainsong_storage::{NamesReader, SearchIndex};

use crate::actors::stopwatch::cpu_time;

/// The maximum number of indexing steps before a search of messages: about 100,000 messages. Those that the index still lacks are searched
/// in the state.
const CATCH_UP_STEPS: usize = 128;

/// The maximum number of indexing steps before and during any search, each time the state has grown. This also limits an index that is
/// being built from scratch.
const KEEP_UP_STEPS: usize = 8;

/// Indexes new messages during searches, and measures that time so that no user is charged for it.
#[derive(Default)]
pub(super) struct Indexer {
    /// The processor time spent in [`Self::keep_up`].
    indexing_time: Duration,
}

impl Indexer {
    /// Indexes a limited number of new messages.
    pub(super) fn keep_up(&mut self, names: &NamesReader, index: &mut SearchIndex) {
        let begun = cpu_time();
        run_steps(names, index, KEEP_UP_STEPS);
        self.indexing_time += cpu_time() - begun;
    }

    /// Returns the thread's processor time without that of [`Self::keep_up`]. Searches are timed with this clock.
    pub(super) fn search_time(&self) -> Duration {
        cpu_time() - self.indexing_time
    }
}

/// Indexes messages that the search index lacks, but only as many as a message search can afford to wait for.
pub(super) fn catch_up(names: &NamesReader, index: &mut SearchIndex) {
    run_steps(names, index, CATCH_UP_STEPS);
}

fn run_steps(names: &NamesReader, index: &mut SearchIndex, steps_max: usize) {
    if names.is_wal_too_large() {
        return;
    }
    for _ in 0..steps_max {
        if !index.catch_up() {
            break;
        }
    }
}

//! The I/O that the state's writer needs. The server implements it with SQLite, and the simulator in memory.

use std::time::{Duration, Instant};

use chat::{Answer, DraftEntry, DraftScope, Drafted, Query};
use plainsong_consensus::{Entry, Index};

use crate::replica::events::{StateEvent, StateQuery};

/// What can be done after an operation on the state has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recovery {
    /// The transaction is rolled back, and space has been freed for another attempt.
    Retry,
    /// The transaction is rolled back, and the disk is still full.
    DiskFull,
    /// The state is damaged.
    Stop,
}

/// A transactional state, a clock, and the way back to the replica.
pub trait StateBackend {
    /// The failure of an operation, which [`StateBackend::recover`] handles.
    type Error;

    /// Reads the clock.
    fn now(&self) -> Instant;

    /// Returns a random number.
    fn random(&mut self) -> u64;

    /// Returns the index of the last entry in the state, including its open transaction.
    fn applied(&self) -> Index;

    /// Opens a transaction.
    fn begin(&mut self) -> Result<(), Self::Error>;

    /// Applies entries in the open transaction.
    fn apply(&mut self, entries: &[Entry]) -> Result<StateEvent, Self::Error>;

    /// Answers a query, and returns the processor time that this took.
    fn answer(&mut self, query: &StateQuery) -> Result<(Answer, Duration), Self::Error>;

    /// Does a part of the work of the commit, and one step of a purge, while no client waits for it.
    fn work_ahead(&mut self) -> Result<(), Self::Error>;

    /// Returns whether rows of deleted accounts or rooms are left to purge.
    fn is_purging(&self) -> bool;

    /// Commits the open transaction, without an fsync.
    fn commit(&mut self) -> Result<(), Self::Error>;

    /// Handles the failure of an operation. No transaction is open afterwards.
    fn recover(&mut self, error: Self::Error) -> Recovery;

    /// Waits while the disk is full. Returns `false` if the replica has stopped.
    fn wait_for_space(&mut self, pause: Duration) -> bool;

    /// Builds a draft from what is committed, followed by `entries`. No transaction is open, and none begins before
    /// [`StateBackend::close_draft`]. Returns whether that has worked.
    fn open_draft(&mut self, entries: &[Vec<Entry>]) -> bool;

    /// Applies an entry to the draft, or returns `None` if that has failed.
    fn change_draft(&mut self, entry: &DraftEntry) -> Option<Drafted>;

    /// Answers a query from the draft, or returns `None` if that has failed.
    fn ask_draft(&mut self, query: &Query, scope: DraftScope) -> Option<Answer>;

    /// Discards the draft, which was opened.
    fn close_draft(&mut self);

    /// Sends results to the replica.
    fn report(&mut self, events: Vec<StateEvent>);

    /// Passes the messages of newly applied entries to the search index.
    fn feed_index(&mut self);

    /// Starts to write what is committed to the disk. If an index is `awaited`, [`StateEvent::Synced`] must follow once that is durable.
    fn checkpoint(&mut self, awaited: Option<Index>);
}

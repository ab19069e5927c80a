//! Decides what the thread that holds the state does next: apply entries, answer queries, purge the rows of deleted accounts, or commit.
//!
//! Many groups of entries share one transaction, which has no fsync. Outcomes are reported before the commit, because they follow from the
//! log, which is already durable. If the disk is full, the transaction is rolled back, and the next one begins by reapplying the entries
//! that were already reported. Nothing is reported before it has succeeded in memory, and nothing is reported twice.

mod backend;
mod commit_schedule;
mod drafting;
#[cfg(test)]
mod tests;

use std::time::{Duration, Instant};

use plainsong_consensus::Entry;

pub use self::backend::{Recovery, StateBackend};
use self::commit_schedule::CommitSchedule;
use self::drafting::Drafting;
use super::alone::draft::DraftJob;
use super::events::{StateEvent, StateJob};
use super::fair_use::query_queue::QueryQueue;

/// The pause before a write that found the disk full is tried again.
pub const DISK_FULL_PAUSE: Duration = Duration::from_millis(250);
/// How long queries are answered in a row. Then the next entries are applied, and newly arrived queries are queued.
const QUERIES_TIME_MAX: Duration = Duration::from_micros(500);
/// After a step of a purge, the next one waits this many times as long as that step took, so a purge takes a fifth of the thread's time.
const PURGE_PAUSE_FACTOR: u32 = 4;

/// The writer cannot continue, because the state is damaged, or the replica has stopped while the disk was full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stopped;

/// The open transaction of the state, and the waiting queries. `E` is the error of its [`StateBackend`].
#[derive(Debug)]
pub struct StateWriter<E> {
    /// The entries that were applied and reported, but are not committed yet.
    uncommitted: Vec<Vec<Entry>>,
    /// Whether the uncommitted entries are applied in an open transaction. After a rollback they are not.
    is_open: bool,
    schedule: CommitSchedule,
    /// Whether a [`StateJob::Sync`] waits for the next commit.
    is_sync_awaited: bool,
    queries: QueryQueue,
    drafting: Drafting,
    /// When the next step of a purge is due, if one is under way.
    purge_at: Option<Instant>,
    /// An error from [`StateWriter::apply_inline`], which the next turn handles.
    failed: Option<E>,
    is_damaged: bool,
}

impl<E> Default for StateWriter<E> {
    fn default() -> Self {
        Self {
            uncommitted: Vec::new(),
            is_open: false,
            schedule: CommitSchedule::default(),
            is_sync_awaited: false,
            queries: QueryQueue::default(),
            drafting: Drafting::default(),
            purge_at: None,
            failed: None,
            is_damaged: false,
        }
    }
}

impl<E> StateWriter<E> {
    /// Returns when a turn is needed even if no job arrives, or `None` if nothing waits.
    pub fn next_turn_at(&self, now: Instant) -> Option<Instant> {
        let query_at = self.queries.due_in(now).map(|wait| now + wait);
        query_at.into_iter().chain(self.schedule.due_at()).chain(self.purge_at).min()
    }

    /// Returns whether all changes of the state are committed.
    pub fn is_committed(&self) -> bool {
        self.schedule.due_at().is_none()
    }

    /// Applies the entries that have arrived, answers some queries, and commits and purges if that is due.
    pub fn run_turn(
        &mut self,
        backend: &mut impl StateBackend<Error = E>,
        arrived: impl IntoIterator<Item = StateJob>,
    ) -> Result<(), Stopped> {
        let mut group = Vec::new();
        let mut drafts = Vec::new();
        let mut syncs = false;
        for job in arrived {
            match job {
                StateJob::Apply(entries) => group.push(entries),
                StateJob::Draft(job) => drafts.push(job),
                StateJob::Sync => syncs = true,
                StateJob::Query(query) => self.queries.push(query),
            }
        }
        if syncs || !group.is_empty() {
            let began_at = backend.now();
            self.apply_group(backend, group)?;
            if syncs {
                self.is_sync_awaited = true;
                self.commit(backend)?;
            }
            self.work_ahead(backend)?;
            self.queries.record_applying(began_at, backend.now());
        }
        self.run_drafts(backend, drafts)?;
        self.answer_queries(backend)?;
        if self.schedule.is_due(backend.now()) {
            self.commit(backend)?;
        }
        self.purge(backend)
    }

    /// Returns whether [`StateWriter::apply_inline`] may be called, which is the case unless the state has trouble.
    pub fn can_apply_inline(&self) -> bool {
        !self.is_damaged && !self.schedule.is_postponed() && self.failed.is_none()
    }

    /// Applies entries between two turns, without ever waiting, and returns their results instead of reporting them. After an error it
    /// returns `None`, and the entries must be passed to the next turn.
    pub fn apply_inline(
        &mut self,
        backend: &mut impl StateBackend<Error = E>,
        entries: &[Entry],
    ) -> Option<StateEvent> {
        match self.apply(backend, entries) {
            Ok(event) => {
                self.record_applied(backend, entries.to_vec());
                Some(event)
            }
            Err(error) => {
                self.failed = Some(error);
                None
            }
        }
    }

    /// Commits the applied entries.
    ///
    /// On a full disk the commit is postponed, so that queries are answered meanwhile. Uncommitted entries are kept in memory, so it is
    /// postponed only until they reach a size limit. The steps of a purge are not kept, but taken again.
    pub fn commit<B: StateBackend<Error = E>>(&mut self, backend: &mut B) -> Result<(), Stopped> {
        let commit = |writer: &mut Self, backend: &mut B| {
            writer.open_transaction(backend)?;
            writer.is_open = false;
            backend.commit()
        };
        if self.is_committed() && !self.is_sync_awaited {
            return Ok(());
        }
        if !self.is_committed() && self.attempt(backend, commit)?.is_none() && !self.uncommitted.is_empty() {
            if self.schedule.try_postpone(backend.now() + DISK_FULL_PAUSE) {
                return Ok(());
            }
            self.retry_while_disk_full(backend, commit)?;
        }
        self.uncommitted.clear();
        self.schedule = CommitSchedule::default();
        let awaited = std::mem::take(&mut self.is_sync_awaited).then(|| backend.applied());
        backend.checkpoint(awaited);
        Ok(())
    }

    /// Repeats an operation until the disk has room for it.
    pub fn retry_while_disk_full<B: StateBackend<Error = E>, T>(
        &mut self,
        backend: &mut B,
        mut operation: impl FnMut(&mut Self, &mut B) -> Result<T, E>,
    ) -> Result<T, Stopped> {
        loop {
            if let Some(done) = self.attempt(backend, &mut operation)? {
                return Ok(done);
            }
            if !backend.wait_for_space(DISK_FULL_PAUSE) {
                return Err(Stopped);
            }
        }
    }

    /// Attempts an operation. Returns `None` if the disk is full.
    fn attempt<B: StateBackend<Error = E>, T>(
        &mut self,
        backend: &mut B,
        mut operation: impl FnMut(&mut Self, &mut B) -> Result<T, E>,
    ) -> Result<Option<T>, Stopped> {
        loop {
            let error = match self.failed.take().map_or_else(|| operation(self, backend), Err) {
                Ok(done) => return Ok(Some(done)),
                Err(error) => error,
            };
            self.is_open = false;
            match backend.recover(error) {
                Recovery::Retry => {}
                Recovery::DiskFull => return Ok(None),
                Recovery::Stop => {
                    self.is_damaged = true;
                    backend.report(vec![StateEvent::Damaged]);
                    return Err(Stopped);
                }
            }
        }
    }

    /// Opens a transaction unless one is open, and reapplies the entries that were reported but not committed.
    fn open_transaction(&mut self, backend: &mut impl StateBackend<Error = E>) -> Result<(), E> {
        if self.is_open {
            return Ok(());
        }
        self.drafting.take_down(backend);
        backend.begin()?;
        self.is_open = true;
        for entries in &self.uncommitted {
            backend.apply(entries)?;
        }
        Ok(())
    }

    fn apply(&mut self, backend: &mut impl StateBackend<Error = E>, entries: &[Entry]) -> Result<StateEvent, E> {
        self.open_transaction(backend)?;
        backend.apply(entries)
    }

    /// Applies the entries of several jobs, and reports their results together.
    fn apply_group(
        &mut self,
        backend: &mut impl StateBackend<Error = E>,
        group: Vec<Vec<Entry>>,
    ) -> Result<(), Stopped> {
        let events = self.retry_while_disk_full(backend, |writer, backend| {
            group.iter().map(|entries| writer.apply(backend, entries)).collect()
        })?;
        backend.report(events);
        for entries in group {
            self.record_applied(backend, entries);
        }
        Ok(())
    }

    fn record_applied(&mut self, backend: &mut impl StateBackend<Error = E>, entries: Vec<Entry>) {
        if self.is_committed() {
            self.schedule = CommitSchedule::new(backend.random());
        }
        self.schedule.record_applied(entries.iter().map(Entry::size).sum(), backend.now());
        self.uncommitted.push(entries);
        backend.feed_index();
    }

    fn work_ahead(&mut self, backend: &mut impl StateBackend<Error = E>) -> Result<(), Stopped> {
        if self.is_committed() || self.schedule.is_postponed() {
            return Ok(());
        }
        self.retry_while_disk_full(backend, |writer, backend| {
            writer.open_transaction(backend)?;
            backend.work_ahead()
        })
    }

    fn run_drafts(&mut self, backend: &mut impl StateBackend<Error = E>, jobs: Vec<DraftJob>) -> Result<(), Stopped> {
        if jobs.is_empty() {
            return Ok(());
        }
        // If the disk is full, this rolls the transaction back instead.
        if self.is_open {
            self.commit(backend)?;
        }
        let results = jobs.into_iter().map(|job| self.drafting.run(backend, &self.uncommitted, job));
        let events = results.map(StateEvent::Draft).collect();
        backend.report(events);
        Ok(())
    }

    /// Takes the next step of a purge, if that is due. A full disk only delays it.
    fn purge(&mut self, backend: &mut impl StateBackend<Error = E>) -> Result<(), Stopped> {
        let began_at = backend.now();
        if !backend.is_purging() {
            self.purge_at = None;
        } else if self.purge_at.is_none_or(|at| at <= began_at) {
            // Like an entry, a step needs a commit.
            self.schedule.record_applied(0, began_at);
            let step = self.attempt(backend, |writer, backend| {
                writer.open_transaction(backend)?;
                backend.work_ahead()
            })?;
            let now = backend.now();
            self.purge_at = Some(now + step.map_or(DISK_FULL_PAUSE, |()| (now - began_at) * PURGE_PAUSE_FACTOR));
        }
        Ok(())
    }

    /// Answers waiting queries for a limited time, and charges their users.
    fn answer_queries(&mut self, backend: &mut impl StateBackend<Error = E>) -> Result<(), Stopped> {
        let mut events = Vec::new();
        let mut now = backend.now();
        let end = now + QUERIES_TIME_MAX;
        while now < end
            && let Some(query) = self.queries.pop(now)
        {
            let (answer, took) = self.retry_while_disk_full(backend, |writer, backend| {
                if !writer.is_committed() {
                    writer.open_transaction(backend)?;
                }
                backend.answer(&query)
            })?;
            now = backend.now();
            self.queries.record_answered(query.user, took, now);
            events.push(StateEvent::Answer(query.number, answer, backend.applied()));
        }
        if !events.is_empty() {
            backend.report(events);
        }
        Ok(())
    }
}

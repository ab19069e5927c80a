//! Applies entries to the state, and commits them.
//!
//! Many groups of entries share one transaction, which has no fsync. Outcomes are reported before the commit, because they follow from the
//! log, which is already durable.

use std::time::Instant;

use plainsong_consensus::{Boot, Entry, Member};
use plainsong_replica::machine::{self, MachineStorage};
use plainsong_replica::replica::applying;
use plainsong_replica::replica::events::{Event, StateEvent, StateJob};
use plainsong_storage::{StateStore, StorageError};

use super::commit_schedule::CommitSchedule;
use super::{DISK_FULL_PAUSE, fatal};
use crate::actors::envelope::ActorSender;
use crate::actors::stopwatch::Stopwatch;
use crate::actors::threads::checkpoint::CheckpointThread;
use crate::actors::threads::disk_space::DiskSpace;
use crate::actors::threads::matcher::Matcher;
use crate::memory;

/// The outcome of an attempt at an action on the state.
enum Attempt<T> {
    Done(T),
    /// The disk is full: nothing was changed.
    NoRoom,
    /// The state is damaged.
    Stopped,
}

/// Applies log entries to the state database, reports their results, and commits the database transaction.
pub(super) struct Applier {
    /// The search thread, which is woken when there are new messages to index.
    matcher: Option<Matcher>,
    /// The checkpointing thread. It is declared before the store so that it is dropped first.
    copier: CheckpointThread,
    pub(super) store: StateStore,
    me: Member,
    boot: Boot,
    space: DiskSpace,
    pub(super) to: ActorSender<Event>,
    /// Log entries that were applied and reported, but whose database transaction is not committed yet.
    pub(super) uncommitted: Vec<Vec<Entry>>,
    /// Whether the uncommitted entries are applied in an open transaction. After a rollback they are not.
    open: bool,
    /// When to commit the database transaction that holds the uncommitted entries.
    pub(super) schedule: CommitSchedule,
    /// Whether a [`StateJob::Sync`] waits for the next commit.
    is_sync_awaited: bool,
    /// An error from applying entries inline (on the caller's thread), which the state's own thread handles next.
    pub(super) failed: Option<StorageError>,
    /// The earliest time at which entries may again be applied inline (on the caller's thread).
    pub(super) inline_allowed_at: Instant,
    /// Whether the applier has stopped after an error, and will report nothing more.
    pub(super) has_given_up: bool,
}

impl Applier {
    pub(super) fn new(
        store: StateStore,
        me: Member,
        boot: Boot,
        space: DiskSpace,
        matcher: Option<Matcher>,
        copier: CheckpointThread,
        to: ActorSender<Event>,
    ) -> Self {
        Self {
            matcher,
            copier,
            store,
            me,
            boot,
            space,
            to,
            uncommitted: Vec::new(),
            open: false,
            schedule: CommitSchedule::new(),
            is_sync_awaited: false,
            failed: None,
            inline_allowed_at: Instant::now(),
            has_given_up: false,
        }
    }

    /// Runs a group of jobs, and reports their results together. Returns whether the thread should continue.
    pub(super) fn group(&mut self, jobs: Vec<StateJob>) -> bool {
        let Some(updates) = self.retry_while_disk_full(|applier| applier.work(&jobs)) else { return false };
        self.to.do_send(Event::State(updates));
        let syncs = jobs.iter().any(|job| matches!(job, StateJob::Sync));
        for job in jobs {
            if let StateJob::Apply(entries) = job {
                self.record_applied(entries);
            }
        }
        self.is_sync_awaited |= syncs;
        if syncs && !self.commit() {
            return false;
        }
        self.uncommitted.is_empty() || self.schedule.is_postponed() || self.work_ahead()
    }

    /// Records log entries that were applied and reported, so that their transaction is committed in time and their
    /// messages reach the search index.
    pub(super) fn record_applied(&mut self, entries: Vec<Entry>) {
        self.schedule.record_applied(entries.iter().map(Entry::size).sum(), Instant::now());
        self.uncommitted.push(entries);
        if self.store.feed_index() {
            self.wake_matcher();
        }
    }

    fn wake_matcher(&self) {
        if let Some(matcher) = &self.matcher {
            matcher.notify_new_messages();
        }
    }

    /// Does a part of the work of the commit, while no client waits for it. Returns whether the thread should continue.
    fn work_ahead(&mut self) -> bool {
        let done = self.retry_while_disk_full(|applier| {
            applier.open_transaction()?;
            applier.store.work_ahead()
        });
        done.is_some()
    }

    /// Commits the database transaction if that is due. Returns whether the thread should continue.
    pub(super) fn commit_if_due(&mut self) -> bool {
        !self.schedule.is_due(Instant::now()) || self.commit()
    }

    /// Frees cached memory after an idle period. Returns whether the thread should continue.
    pub(super) fn release_memory(&mut self) -> bool {
        let released = self.retry_while_disk_full(|applier| applier.store.release_memory());
        memory::release_to_os();
        released.is_some()
    }

    /// Commits the database transaction with the applied entries. Returns whether the thread should continue.
    ///
    /// On a full disk the commit is postponed, so that queries are answered meanwhile. Uncommitted entries are kept in
    /// memory, so it is postponed only until they reach a size limit.
    pub(super) fn commit(&mut self) -> bool {
        if self.uncommitted.is_empty() {
            if self.is_sync_awaited {
                self.notify_checkpoint_thread();
            }
            return true;
        }
        let commit = |applier: &mut Self| {
            applier.open_transaction()?;
            // The transaction ends whether or not the commit succeeds.
            applier.open = false;
            applier.store.commit()
        };
        let committed = match self.attempt(commit) {
            Attempt::Done(()) => true,
            Attempt::NoRoom if self.schedule.try_postpone(Instant::now() + DISK_FULL_PAUSE) => return true,
            Attempt::NoRoom => self.retry_while_disk_full(commit).is_some(),
            Attempt::Stopped => false,
        };
        self.wake_matcher();
        self.uncommitted.clear();
        self.schedule = CommitSchedule::new();
        if committed {
            self.notify_checkpoint_thread();
        }
        committed
    }

    /// Tells the checkpointing thread that everything applied is committed, and whether a sync is awaited.
    fn notify_checkpoint_thread(&mut self) {
        let awaited = std::mem::take(&mut self.is_sync_awaited);
        self.copier.committed(awaited.then(|| self.store.applied()));
    }

    /// Retries an action while the disk is full. Returns `None` if the replica stops or the state is damaged.
    pub(super) fn retry_while_disk_full<T>(
        &mut self,
        mut act: impl FnMut(&mut Self) -> Result<T, StorageError>,
    ) -> Option<T> {
        loop {
            match self.attempt(&mut act) {
                Attempt::Done(done) => return Some(done),
                Attempt::NoRoom if self.to.connected() => std::thread::sleep(DISK_FULL_PAUSE),
                Attempt::NoRoom | Attempt::Stopped => return None,
            }
        }
    }

    /// Attempts an action. If the disk is full, the transaction is rolled back, and the next one begins by reapplying the entries that were
    /// already reported. Nothing is reported before it has succeeded in memory, and nothing is reported twice.
    fn attempt<T>(&mut self, mut act: impl FnMut(&mut Self) -> Result<T, StorageError>) -> Attempt<T> {
        loop {
            let result = self.failed.take().map_or_else(|| act(self), Err);
            match result.map_err(StorageError::of_state) {
                Ok(done) => return Attempt::Done(done),
                Err(error) if error.can_retry() => {
                    self.open = false;
                    if let Err(error) = self.store.rollback().map_err(StorageError::of_state) {
                        self.give_up(error);
                        return Attempt::Stopped;
                    }
                    if !self.space.on_disk_full() {
                        return Attempt::NoRoom;
                    }
                }
                Err(error) => {
                    self.give_up(error);
                    return Attempt::Stopped;
                }
            }
        }
    }

    /// Stops after an error. A damaged state is reported, so that it is derived again; any other error ends the process.
    fn give_up(&mut self, error: StorageError) {
        self.has_given_up = true;
        if !error.is_state_unusable() {
            fatal::<()>(Err(error), "write the state");
        } else {
            log::error!("{error}");
            self.to.do_send(Event::State(vec![StateEvent::Damaged]));
        }
    }

    /// Opens a transaction unless one is open, and reapplies the entries that were reported but not committed.
    pub(super) fn open_transaction(&mut self) -> Result<(), StorageError> {
        if self.open {
            return Ok(());
        }
        self.store.begin()?;
        self.open = true;
        let uncommitted = std::mem::take(&mut self.uncommitted);
        let result = uncommitted.iter().try_for_each(|entries| self.apply(entries).map(drop));
        self.uncommitted = uncommitted;
        result
    }

    fn work(&mut self, jobs: &[StateJob]) -> Result<Vec<StateEvent>, StorageError> {
        let mut updates = Vec::with_capacity(jobs.len());
        for job in jobs {
            if let StateJob::Apply(entries) = job {
                self.open_transaction()?;
                updates.push(self.apply(entries)?);
            }
        }
        Ok(updates)
    }

    pub(super) fn apply(&mut self, entries: &[Entry]) -> Result<StateEvent, StorageError> {
        let mut stopwatch = Stopwatch::start(Instant::now());
        applying::apply(&mut self.store, (self.me, self.boot), entries, |_, entry, _| {
            stopwatch.lap(|| format!("entry {} of the log ({})", entry.index, machine::request_name(entry)))
        })
    }
}

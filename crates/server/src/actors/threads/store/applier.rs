//! Performs the I/O of the pure [`StateWriter`]: on `state.db`, the search index and the checkpointing thread.

use std::time::{Duration, Instant};

use chat::{Answer, DraftEntry, DraftScope, Drafted, FactStorage as _, Query};
use plainsong_consensus::{Boot, Entry, Index, Member};
use plainsong_replica::machine::{self, MachineStorage};
use plainsong_replica::replica::events::{Event, StateEvent, StateQuery};
use plainsong_replica::replica::state_writer::{Recovery, StateBackend, StateWriter};
use plainsong_storage::{StateDraft, StateStore, StorageError};

use super::fatal;
use crate::actors::envelope::ActorSender;
use crate::actors::stopwatch::Stopwatch;
use crate::actors::threads::checkpoint::CheckpointThread;
use crate::actors::threads::disk_space::DiskSpace;
use crate::actors::threads::matcher::Matcher;

/// What a thread must lock to use the state.
pub(super) struct Applier {
    pub(super) writer: StateWriter<StorageError>,
    pub(super) backend: SqliteBackend,
    /// The earliest time at which entries may again be applied inline.
    pub(super) inline_allowed_at: Instant,
}

/// The state's database, and the threads that follow its changes.
pub(super) struct SqliteBackend {
    /// The search thread, which is woken when there are new messages to index.
    pub(super) matcher: Option<Matcher>,
    /// The checkpointing thread. It is declared before the store so that it is dropped first.
    pub(super) copier: CheckpointThread,
    /// It is dropped before the store, too.
    pub(super) draft: StateDraft,
    pub(super) store: StateStore,
    pub(super) me: Member,
    pub(super) boot: Boot,
    pub(super) space: DiskSpace,
    pub(super) to: ActorSender<Event>,
}

impl SqliteBackend {
    fn wake_matcher(&self) {
        if let Some(matcher) = &self.matcher {
            matcher.notify_new_messages();
        }
    }
}

/// An error in a draft must not end what may be the last replica.
fn logged<T>(result: Result<T, StorageError>) -> Option<T> {
    result.inspect_err(|error| log::error!("while paging alone: {error}")).ok()
}

impl StateBackend for SqliteBackend {
    type Error = StorageError;

    fn now(&self) -> Instant {
        Instant::now()
    }

    fn random(&mut self) -> u64 {
        fastrand::u64(..)
    }

    fn applied(&self) -> Index {
        self.store.applied()
    }

    fn begin(&mut self) -> Result<(), StorageError> {
        self.store.begin()
    }

    fn apply(&mut self, entries: &[Entry]) -> Result<StateEvent, StorageError> {
        let mut stopwatch = Stopwatch::start(Instant::now());
        self.store.apply_entries((self.me, self.boot), entries, &mut |entry| {
            stopwatch.lap(|| format!("entry {} of the log ({})", entry.index, machine::request_name(entry)))
        })
    }

    fn answer(&mut self, StateQuery { query, .. }: &StateQuery) -> Result<(Answer, Duration), StorageError> {
        let mut stopwatch = Stopwatch::start(Instant::now());
        let answer = self.store.answer(query)?;
        Ok((answer, stopwatch.lap(|| format!("a query of the state ({})", query.name()))))
    }

    fn work_ahead(&mut self) -> Result<(), StorageError> {
        self.store.work_ahead()
    }

    fn is_purging(&self) -> bool {
        self.store.is_purging()
    }

    fn commit(&mut self) -> Result<(), StorageError> {
        self.store.commit()?;
        self.wake_matcher();
        Ok(())
    }

    /// A damaged state is derived again. Any other error, apart from a full disk, ends the process.
    fn recover(&mut self, error: StorageError) -> Recovery {
        let error = error.of_state();
        let rollback =
            if error.can_retry() { self.store.rollback().map_err(StorageError::of_state) } else { Err(error) };
        match rollback {
            Ok(()) if self.space.on_disk_full() => Recovery::Retry,
            Ok(()) => Recovery::DiskFull,
            Err(error) if error.is_state_unusable() => {
                log::error!("{error}");
                Recovery::Stop
            }
            Err(error) => fatal(Err(error), "write the state"),
        }
    }

    fn wait_for_space(&mut self, pause: Duration) -> bool {
        if !self.to.connected() {
            return false;
        }
        std::thread::sleep(pause);
        true
    }

    fn open_draft(&mut self, entries: &[Vec<Entry>]) -> bool {
        let is_open = logged(self.draft.open(&self.store, entries)).is_some();
        if !is_open {
            self.close_draft();
        }
        is_open
    }

    fn change_draft(&mut self, entry: &DraftEntry) -> Option<Drafted> {
        logged(self.draft.apply(entry))
    }

    fn ask_draft(&mut self, query: &Query, scope: DraftScope) -> Option<Answer> {
        logged(self.draft.answer(query, scope))
    }

    fn close_draft(&mut self) {
        logged(self.draft.close());
    }

    fn report(&mut self, events: Vec<StateEvent>) {
        self.to.do_send(Event::State(events));
    }

    fn feed_index(&mut self) {
        if self.store.feed_index() {
            self.wake_matcher();
        }
    }

    fn checkpoint(&mut self, awaited: Option<Index>) {
        self.copier.committed(awaited);
    }
}

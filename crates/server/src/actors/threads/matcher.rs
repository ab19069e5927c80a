//! The thread that searches names for `list` and `who`, and messages for `find`. Its priority is slightly lower than that of serving.
//!
//! Searches need a thread of their own because a regex of a few bytes can take seconds to match against 5,000 names, and tens of
//! milliseconds to compile. Each job is answered once by [`JobEnded`], unless its session is gone.
//!
//! [`queue`] decides which search is next, and [`searcher`] runs it. The thread also keeps the search index up to date ([`indexer`]), and
//! counts the accounts that lack a required password ([`passwordless`]).

mod indexer;
mod passwordless;
mod queue;
mod searcher;

use std::io;
use std::sync::mpsc::{SyncSender, TrySendError, sync_channel};
use std::thread::JoinHandle;
use std::time::Instant;

use actix::Recipient;
use plainsong_replica::replica::events::{Event, StateEvent};
use plainsong_replica::replica::fair_use::user::User;
use plainsong_replica::session::jobs::JobResult;
use plainsong_replica::session::messages::Slot;
use plainsong_replica::session::search::{Search, SearchResult};
use plainsong_storage::{NamesReader, SearchIndex};

use self::indexer::Indexer;
use self::passwordless::PasswordlessCounter;
use self::queue::{INBOX_JOBS_MAX, SearchJob, SearchQueue, refuse};
use super::worker::lower_priority;
use crate::actors::envelope::ActorSender;
use crate::actors::messages::JobEnded;

/// The thread's niceness, which gives it four fifths of the weight of other threads. With a third, on a machine that is always busy, the
/// index falls behind by 7,000 messages while it writes a segment, and each `find` waits for it.
const NICENESS: i32 = 1;

/// A handle for sending jobs to the search thread. The thread ends when the last clone is dropped.
#[derive(Clone)]
pub struct Matcher {
    /// `None` only wakes the thread: the state has more messages than before.
    jobs: SyncSender<Option<SearchJob>>,
}

impl Matcher {
    /// Starts the thread that searches names and messages. It reports a damaged file to `replicator`. With `require_password`, it warns of
    /// accounts without a password.
    pub fn start(
        names: NamesReader,
        index: SearchIndex,
        require_password: bool,
        replicator: ActorSender<Event>,
    ) -> io::Result<(Self, JoinHandle<()>)> {
        let (jobs, inbox) = sync_channel(INBOX_JOBS_MAX);
        let thread = std::thread::Builder::new()
            .name("matcher".to_owned())
            .spawn(move || run(&names, index, require_password, &replicator, &mut SearchQueue::new(inbox)))?;
        Ok((Self { jobs }, thread))
    }

    #[cfg(test)]
    pub fn closed() -> Self {
        Self { jobs: sync_channel(0).0 }
    }

    pub fn queue(&self, user: User, slot: Slot, search: Search, to: Recipient<JobEnded>) {
        let job = SearchJob { slot, search, to, user, queued: Instant::now() };
        if let Err(TrySendError::Full(Some(job)) | TrySendError::Disconnected(Some(job))) =
            self.jobs.try_send(Some(job))
        {
            refuse(job);
        }
    }

    /// Wakes the search thread because there are new messages to index.
    pub fn notify_new_messages(&self) {
        // If the queue is full, the thread checks for new messages anyway before it sleeps.
        let _ = self.jobs.try_send(None);
    }
}

fn run(
    names: &NamesReader,
    mut index: SearchIndex,
    require_password: bool,
    replicator: &ActorSender<Event>,
    search_queue: &mut SearchQueue,
) {
    lower_priority(NICENESS, "long searches");
    let mut indexer = Indexer::default();
    let mut passwordless = require_password.then(PasswordlessCounter::default);
    loop {
        while search_queue.poll_idle()
            && let Some(counter) = passwordless.take()
        {
            passwordless = counter.count_batch(names);
        }
        while search_queue.poll_idle() && !names.is_wal_too_large() && index.do_background_step() {}
        if !search_queue.wait() {
            return;
        }
        let Some(job) = search_queue.next() else { continue };
        if matches!(job.search, Search::Messages(..)) {
            indexer::catch_up(names, &mut index);
        }
        if search_queue.take_has_grown() {
            indexer.keep_up(names, &mut index);
        }
        let begun = indexer.search_time();
        let found = searcher::run(names, &mut index, &mut indexer, &job, search_queue).unwrap_or_else(|error| {
            if error.is_state_unusable() {
                log::error!("{error}");
                replicator.do_send(Event::State(vec![StateEvent::Damaged]));
            } else {
                log::warn!("the names cannot be read: {error}");
            }
            SearchResult::Busy
        });
        job.to.do_send(JobEnded { slot: job.slot, done: JobResult::SearchResult(found) });
        search_queue.charge(job.user, indexer.search_time().saturating_sub(begun), Instant::now());
    }
}

//! The searches that wait for the search thread. Users share the thread by the time that their searches take, not by their number. A
//! user's second long search gives way to users that have had none recently.

use std::sync::mpsc::{Receiver, TryRecvError};
use std::time::{Duration, Instant};

use actix::Recipient;
use plainsong_replica::replica::fair_use::decaying_counts::DecayingCounts;
use plainsong_replica::replica::fair_use::fair_queue::{FairQueue, micros};
use plainsong_replica::replica::fair_use::user::User;
use plainsong_replica::session::jobs::JobResult;
use plainsong_replica::session::messages::Slot;
use plainsong_replica::session::search::{Search, SearchResult};

use crate::actors::messages::JobEnded;

/// The processor time after which a search counts as long. If its user had another long search recently, it is
/// interrupted in favour of users that had none. Two users with long searches do not interrupt each other, or else
/// neither would get an answer.
pub(super) const LONG: Duration = Duration::from_millis(100);

/// A long search counts as recent until its weight has fallen to this, which takes a minute.
const RECENT_WEIGHT_MIN: f32 = 0.5;

/// How long a job may wait: the default of `request_timeout_ms`.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// The maximum number of waiting jobs. Each holds at most one page of names.
const JOBS_MAX: usize = 256;

/// The capacity of the channel to the thread, which empties it between two steps of a search.
pub(super) const INBOX_JOBS_MAX: usize = 4 * JOBS_MAX;

pub(super) struct SearchJob {
    pub(super) slot: Slot,
    pub(super) search: Search,
    pub(super) to: Recipient<JobEnded>,
    pub(super) user: User,
    pub(super) queued: Instant,
}

pub(super) struct SearchQueue {
    inbox: Receiver<Option<SearchJob>>,
    jobs: FairQueue<SearchJob>,
    /// The long searches of each user.
    long: DecayingCounts<User>,
    /// Whether the state has new messages to index.
    has_grown: bool,
}

impl SearchQueue {
    pub(super) fn new(inbox: Receiver<Option<SearchJob>>) -> Self {
        Self { inbox, jobs: FairQueue::default(), long: DecayingCounts::default(), has_grown: false }
    }

    /// Returns whether new messages have been stored since the last call.
    pub(super) fn take_has_grown(&mut self) -> bool {
        std::mem::take(&mut self.has_grown)
    }

    /// Waits until there is a search job, or new messages have been stored. Returns `false` if all senders are gone.
    pub(super) fn wait(&mut self) -> bool {
        !self.jobs.is_empty() || self.inbox.recv().map(|job| self.put(job)).is_ok()
    }

    /// Returns the next job whose session still waits for it, and refuses jobs that have waited too long.
    pub(super) fn next(&mut self) -> Option<SearchJob> {
        loop {
            self.enqueue_received();
            let (_, job) = self.jobs.pop()?;
            if job.queued.elapsed() > WAIT_MAX {
                refuse(job);
            } else if job.to.connected() {
                return Some(job);
            }
        }
    }

    /// Receives at most one item from the channel, without blocking. Returns `true` if no search job is waiting and the
    /// channel is still open.
    pub(super) fn poll_idle(&mut self) -> bool {
        let taken = self.inbox.try_recv().map(|job| self.put(job));
        taken != Err(TryRecvError::Disconnected) && self.jobs.is_empty()
    }

    pub(super) fn enqueue_received(&mut self) {
        while let Ok(job) = self.inbox.try_recv() {
            self.put(job);
        }
    }

    fn put(&mut self, job: Option<SearchJob>) {
        self.has_grown |= job.is_none();
        let Some(job) = job else { return };
        self.jobs.push(job.user, 1, job);
        if self.jobs.len() > JOBS_MAX
            && let Some((_, job)) = self.jobs.pop_last()
        {
            refuse(job);
        }
    }

    /// Charges a user for a finished search, once its time is known.
    pub(super) fn charge(&mut self, user: User, time: Duration, now: Instant) {
        if time > LONG {
            self.long.add(user, now);
        }
        self.jobs.charge(user, micros(time));
    }

    /// Returns whether a long search of this user should be interrupted for another user.
    pub(super) fn should_yield(&self, user: User, now: Instant) -> bool {
        let had_long = |user| self.long.count(user, now).is_some_and(|count| count >= RECENT_WEIGHT_MIN);
        had_long(user) && self.jobs.users().any(|other| !had_long(other))
    }
}

pub(super) fn refuse(job: SearchJob) {
    job.to.do_send(JobEnded { slot: job.slot, done: JobResult::SearchResult(SearchResult::Busy) });
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::sync_channel;

    use actix::Arbiter;
    use chat::{AccountId, Name, Pattern};
    use plainsong_replica::replica::fair_use::user::ClientAddress;

    use super::*;
    use crate::actors::testkit::job_listener;

    #[actix_macros::test]
    async fn one_user_neither_displaces_nor_delays_the_searches_of_another() {
        let [greedy, ann] = [1, 2].map(|id| User::Account(AccountId(id), ClientAddress::LOCAL));
        let (to, mut heard) = job_listener(&Arbiter::current());
        let job = |user, slot| {
            let search = Search::Among(Pattern::new("a").expect("short"), vec![Name::from_stored("ann")]);
            Some(SearchJob { slot: Slot(slot), search, to: to.clone(), user, queued: Instant::now() })
        };
        let (_jobs, inbox) = sync_channel(1);
        let mut search_queue = SearchQueue::new(inbox);
        let many = JOBS_MAX as u64;
        for slot in 0..many {
            search_queue.put(job(greedy, slot));
        }
        let first = search_queue.next().expect("jobs wait");
        search_queue.charge(first.user, Duration::from_secs(1), Instant::now());
        assert!(!search_queue.should_yield(greedy, Instant::now()), "no other user waits");
        search_queue.put(job(greedy, many));
        search_queue.put(job(ann, 7_000));
        assert!(search_queue.should_yield(greedy, Instant::now()) && !search_queue.should_yield(ann, Instant::now()));
        let refused = heard.recv().await.expect("one is refused");
        assert_eq!(
            (refused.slot, refused.done),
            (Slot(many), JobResult::SearchResult(SearchResult::Busy)),
            "the newest of the one with most"
        );
        assert!(
            matches!(search_queue.next(), Some(job) if job.slot == Slot(7_000)),
            "a search of a second is paid for first"
        );
        search_queue.charge(ann, Duration::from_secs(1), Instant::now());
        search_queue.put(job(ann, 7_001));
        assert!(
            !search_queue.should_yield(greedy, Instant::now()),
            "two with long searches do not interrupt each other"
        );
    }
}

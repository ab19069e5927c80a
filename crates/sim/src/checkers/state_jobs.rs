//! Checks the state's thread of one process: it answers each job once, keeps the order of a user's queries, pauses a user after a long
//! query, and commits in time.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use plainsong_replica::replica::events::{StateJob, StateQuery};
use plainsong_replica::replica::fair_use::user::User;

use super::ensure;
use crate::world::{MS, Time};

/// The time after which a turn must try to commit an entry.
const UNCOMMITTED_MAX: Time = 1_200 * MS;
/// The time from which a query earns its user the longest pause.
const LONG_QUERY: Duration = Duration::from_millis(25);
const PAUSE: Time = 50 * MS;

/// The work that a state's thread still owes.
#[derive(Default)]
pub struct StateJobs {
    unanswered: usize,
    /// The numbers of each user's waiting queries, oldest first.
    queries: BTreeMap<User, VecDeque<u64>>,
    paused_until: BTreeMap<User, Time>,
    /// Since when an entry has waited for the next attempt to commit.
    uncommitted_since: Option<Time>,
}

impl StateJobs {
    pub fn record_job(&mut self, job: &StateJob) {
        self.unanswered += 1;
        if let StateJob::Query(query) = job {
            self.queries.entry(query.user).or_default().push_back(query.number);
        }
    }

    pub fn record_results(&mut self, count: usize) {
        ensure!(StateJobs, count <= self.unanswered, "{count} results are reported for {} jobs", self.unanswered);
        self.unanswered -= count;
    }

    /// Checks that it is the turn of a query that is being answered.
    pub fn check_query(&mut self, &StateQuery { number, user, .. }: &StateQuery, took: Duration, now: Time) {
        let oldest = self.queries.get_mut(&user).and_then(VecDeque::pop_front);
        ensure!(StateJobs, oldest == Some(number), "query {number} of {user:?} is answered before {oldest:?}");
        let paused_until = self.paused_until.remove(&user).unwrap_or(0);
        ensure!(StateJobs, now >= paused_until, "query {number} is answered during the pause of {user:?}");
        if took >= LONG_QUERY {
            self.paused_until.insert(user, now + PAUSE);
        }
    }

    pub fn record_uncommitted(&mut self, now: Time) {
        self.uncommitted_since.get_or_insert(now);
    }

    pub fn record_commit(&mut self) {
        self.uncommitted_since = None;
    }

    /// Checks after a turn that no commit is overdue.
    pub fn check_commit_is_timely(&self, now: Time) {
        let waited = self.uncommitted_since.map_or(0, |since| now.saturating_sub(since));
        ensure!(Commits, waited <= UNCOMMITTED_MAX, "a transaction is still open after {} ms", waited / MS);
    }

    pub fn check_all_answered(&self) {
        ensure!(StateJobs, self.unanswered == 0, "the thread counts as idle with {} unanswered jobs", self.unanswered);
    }

    /// Checks that a thread that asks for no further turn owes nothing.
    pub fn check_may_sleep(&self) {
        self.check_all_answered();
        ensure!(Commits, self.uncommitted_since.is_none(), "the thread sleeps with uncommitted entries");
    }
}

//! Decides which query of the state is answered next. Pure: the time is an argument.
//!
//! One thread answers queries and applies log entries, so every write waits while a query runs. After a long query, the queries of the same
//! user are therefore paused. Time in which the thread applies entries does not count towards that pause. Otherwise the entries that piled
//! up during one long query would use up the pause, the next long query would follow at once, and the state would fall further and further
//! behind the log.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::fair_queue::{FairQueue, micros};
use super::user::User;
use crate::replica::events::StateQuery;

/// The processor time above which a query counts as long.
const LONG_QUERY: Duration = Duration::from_millis(4);
/// The pause after a long query is this multiple of its processor time, and at most [`PAUSE_MAX`].
const PAUSE_FACTOR: u32 = 2;
const PAUSE_MAX: Duration = Duration::from_millis(50);
/// Applying entries can extend a pause to this multiple of its length. So a flood of writes cannot stop a user's queries.
const EXTENSION_FACTOR: u32 = 10;

/// The queries that are waiting for the thread that owns the state. Those of one user keep their order.
#[derive(Debug, Default)]
pub struct QueryQueue {
    /// The queries of all users that are not paused.
    ready: FairQueue<StateQuery>,
    /// The paused users. There are at most a few dozen, because each pause follows a long query.
    paused: BTreeMap<User, Pause>,
}

#[derive(Debug)]
struct Pause {
    ends_at: Instant,
    /// The time beyond which `ends_at` is not extended.
    latest_end: Instant,
    queries: Vec<StateQuery>,
}

impl QueryQueue {
    /// Queues a query after the earlier ones of its user.
    pub fn push(&mut self, query: StateQuery) {
        match self.paused.get_mut(&query.user) {
            Some(pause) => pause.queries.push(query),
            None => self.ready.push(query.user, 1, query),
        }
    }

    /// Returns how long it is until a query may be answered, or `None` if no query waits.
    pub fn due_in(&self, now: Instant) -> Option<Duration> {
        if !self.ready.is_empty() {
            return Some(Duration::ZERO);
        }
        let waiting = self.paused.values().filter(|pause| !pause.queries.is_empty());
        waiting.map(|pause| pause.ends_at.saturating_duration_since(now)).min()
    }

    /// Takes the query that is next in fair order. Returns `None` if no query waits, or only those of paused users.
    pub fn pop(&mut self, now: Instant) -> Option<StateQuery> {
        for (user, pause) in self.paused.extract_if(.., |_, pause| pause.ends_at <= now) {
            for query in pause.queries {
                self.ready.push(user, 1, query);
            }
        }
        self.ready.pop().map(|(_, query)| query)
    }

    /// Charges `user` the processor time of the query that was taken last, and pauses the user if that query was long.
    pub fn record_answered(&mut self, user: User, took: Duration, now: Instant) {
        self.ready.charge(user, micros(took));
        if took > LONG_QUERY {
            let length = (PAUSE_FACTOR * took).min(PAUSE_MAX);
            let queries = self.ready.remove_matching(|query| query.user == user);
            let pause = Pause { ends_at: now + length, latest_end: now + EXTENSION_FACTOR * length, queries };
            let earlier = self.paused.insert(user, pause);
            assert!(earlier.is_none(), "no query of a paused user is answered");
        }
    }

    /// Extends the running pauses, because the thread has applied entries from `began_at` until `now`.
    pub fn record_applying(&mut self, began_at: Instant, now: Instant) {
        for pause in self.paused.values_mut().filter(|pause| began_at < pause.ends_at) {
            pause.ends_at = pause.latest_end.min(pause.ends_at + (now - began_at));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);
    const SLOW: User = User::Pushes;
    const OTHER: User = User::Pages;

    fn query(number: u64, user: User) -> StateQuery {
        StateQuery { number, user, query: chat::reads::SnapshotNames {}.into() }
    }

    /// Returns a queue in which query 2 of `SLOW` waits for a pause of 40 ms, and the time at which that pause began.
    fn paused_queue() -> (QueryQueue, Instant) {
        let start = Instant::now();
        let mut queue = QueryQueue::default();
        queue.push(query(1, SLOW));
        queue.push(query(2, SLOW));
        assert_eq!(queue.pop(start).map(|query| query.number), Some(1));
        queue.record_answered(SLOW, 20 * MS, start);
        (queue, start)
    }

    /// Answers all queries that are due, each in the time `took`, and returns their numbers.
    fn answer_due(queue: &mut QueryQueue, took: Duration, now: Instant) -> Vec<u64> {
        let mut numbers = Vec::new();
        while let Some(query) = queue.pop(now) {
            queue.record_answered(query.user, took, now);
            numbers.push(query.number);
        }
        numbers
    }

    #[test]
    fn the_queries_of_a_paused_user_are_answered_in_order_after_the_pause() {
        let (mut queue, start) = paused_queue();
        queue.push(query(3, SLOW));
        assert_eq!(queue.due_in(start + 39 * MS), Some(MS));
        assert!(queue.pop(start + 39 * MS).is_none());
        assert_eq!(answer_due(&mut queue, MS, start + 40 * MS), [2, 3]);
        assert_eq!(queue.due_in(start + 40 * MS), None);
    }

    #[test]
    fn the_query_of_another_user_does_not_end_a_pause() {
        let (mut queue, start) = paused_queue();
        for number in 100..130 {
            queue.push(query(number, OTHER));
        }
        assert_eq!(queue.due_in(start), Some(Duration::ZERO));
        assert_eq!(answer_due(&mut queue, MS, start), Vec::from_iter(100..130), "even once they have taken more time");
    }

    #[test]
    fn each_user_has_its_own_pause() {
        let (mut queue, start) = paused_queue();
        queue.push(query(100, OTHER));
        queue.push(query(101, OTHER));
        assert_eq!(answer_due(&mut queue, 5 * MS, start), [100]);
        assert_eq!(queue.due_in(start), Some(10 * MS));
        assert_eq!(answer_due(&mut queue, MS, start + 10 * MS), [101]);
        assert_eq!(queue.due_in(start + 10 * MS), Some(30 * MS));
    }

    #[test]
    fn applying_entries_extends_a_pause_up_to_a_limit() {
        let (mut queue, start) = paused_queue();
        queue.record_applying(start, start + 90 * MS);
        assert_eq!(queue.due_in(start + 90 * MS), Some(40 * MS));
        queue.record_applying(start + 90 * MS, start + 400 * MS);
        assert_eq!(answer_due(&mut queue, MS, start + 400 * MS), [2]);
    }

    #[test]
    fn a_pause_without_waiting_queries_needs_no_wake_up() {
        let (mut queue, start) = paused_queue();
        assert_eq!(answer_due(&mut queue, 20 * MS, start + 40 * MS), [2]);
        assert_eq!(queue.due_in(start + 40 * MS), None);
    }
}

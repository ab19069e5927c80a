//! The reads of this replica, until its state has answered them. Pure: the time is an argument.
//!
//! A read *waits* for a round of heartbeats that begins after it, and is *asked* for together with all others that waited.
//! When the round is confirmed, the read waits until the state has been given enough of the log. If the state may have to read
//! from the disk for it, that is done before ([`Prefetches`]). Then users share the state's capacity ([`Admission`]). The
//! state answers first the user that has taken least of its time, so each query has a number.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use chat::{AccountId, Name, Query};
use plainsong_consensus::Index;

use super::admission::{Admission, remove_matching};
use super::prefetches::Prefetches;
use super::task_request::TaskRequest;
use crate::replica::events::StateQuery;
use crate::replica::fair_use::user::User;
use crate::session::messages::{SessionId, Slot};

/// The maximum number of queries that the state has received and not answered yet.
const QUERIES_IN_FLIGHT_MAX: u32 = 512;

/// The receiver of a read's answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadWaiter {
    Session {
        session: SessionId,
        slot: Slot,
        /// For a read that ends a login: the account to which the session logs in.
        login: Option<(Name, AccountId)>,
    },
    /// An operator, with the number of the request.
    Operator(u64),
    /// The replica itself, which asks for the files that messages refer to.
    Files,
    /// One of the leader's background tasks, such as notifications or expiry.
    Task(TaskRequest),
}

#[derive(Clone, Debug)]
pub struct QueuedRead {
    pub waiter: ReadWaiter,
    pub arrived: Instant,
    pub query: Query,
    /// The client address or account whose fair share of query time this read uses.
    pub user: User,
}

/// What an unanswered read is waiting for. It determines the reason that is given when the read times out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitsFor {
    /// A leader's confirmation of the read.
    Leader,
    /// Entries that this replica's state has not received.
    Entries,
    /// A free thread to run the query, or to load its data from disk ahead of time.
    Time,
}

#[derive(Debug)]
pub struct ReadQueue {
    waiting: Vec<QueuedRead>,
    /// The reads that wait for the leader's confirmation together, and the number of that request.
    asked: Option<(u64, Vec<QueuedRead>)>,
    last_confirmation: u64,
    confirmed: VecDeque<(Index, QueuedRead)>,
    /// Reads for which the state has received enough of the log, but may have to read from the disk.
    pub prefetches: Prefetches<QueuedRead>,
    /// Reads that the state can answer.
    ready: Admission<QueuedRead>,
    /// Queries that the state has, by their numbers.
    queries: BTreeMap<u64, ReadWaiter>,
    last_query: u64,
}

impl Default for ReadQueue {
    fn default() -> Self {
        Self {
            waiting: Vec::new(),
            asked: None,
            last_confirmation: 0,
            confirmed: VecDeque::new(),
            prefetches: Prefetches::default(),
            ready: Admission::new(QUERIES_IN_FLIGHT_MAX),
            queries: BTreeMap::new(),
            last_query: 0,
        }
    }
}

impl ReadQueue {
    pub fn push(&mut self, read: QueuedRead) {
        self.waiting.push(read);
    }

    /// Queues a read of this replica's present state, which needs no confirmation by the leader.
    pub fn push_local(&mut self, read: QueuedRead) {
        if self.prefetches.is_needed(&read.query) {
            self.prefetches.push(read.user, read.query.clone(), read);
        } else {
            self.push_ready(read);
        }
    }

    /// Queues a read for the state after its prefetch has ended.
    pub fn on_prefetched(&mut self, number: u64, needed_disk: bool) {
        let read = self.prefetches.end(number, needed_disk);
        self.push_ready(read);
    }

    fn push_ready(&mut self, read: QueuedRead) {
        self.ready.push(read.user, 1, read);
    }

    /// Groups all waiting reads into one request to the leader (Raft's ReadIndex), and returns its number. Returns `None` if no read waits,
    /// or a request is still open.
    pub fn begin_confirmation(&mut self) -> Option<u64> {
        if self.asked.is_some() || self.waiting.is_empty() {
            return None;
        }
        self.last_confirmation += 1;
        self.asked = Some((self.last_confirmation, std::mem::take(&mut self.waiting)));
        Some(self.last_confirmation)
    }

    /// Requeues the reads of the open request, because the leader or the link to it has changed.
    pub fn requeue_unconfirmed(&mut self) {
        if let Some((_, mut reads)) = self.asked.take() {
            reads.append(&mut self.waiting);
            self.waiting = reads;
        }
    }

    /// Records the leader's confirmation: the reads of request `number` may be served once the state has applied `index`.
    pub fn confirm(&mut self, number: u64, index: Index) {
        if let Some((_, reads)) = self.asked.take_if(|(asked, _)| *asked == number) {
            self.confirmed.extend(reads.into_iter().map(|read| (index, read)));
        }
    }

    /// Releases the confirmed reads for which the state, having been handed the log up to `handed`, is current enough.
    pub fn release_up_to(&mut self, handed: Index) {
        // Confirmed indexes never decrease along the queue.
        while let Some((_, read)) = self.confirmed.pop_front_if(|(index, _)| *index <= handed) {
            self.push_local(read);
        }
    }

    /// The next query for the state.
    pub fn next_query(&mut self) -> Option<StateQuery> {
        let (_, QueuedRead { waiter, query, user, .. }) = self.ready.admit()?;
        self.last_query += 1;
        self.queries.insert(self.last_query, waiter);
        Some(StateQuery { number: self.last_query, user, query })
    }

    /// Records that the state has answered the query `number`. Returns the receiver of the answer.
    pub fn on_answered(&mut self, number: u64) -> ReadWaiter {
        self.ready.release(1);
        self.queries.remove(&number).expect("the state answers each query once")
    }

    /// Removes the reads that have waited for `timeout` or longer. Returns their receivers, and what each was waiting for.
    pub fn expire(&mut self, now: Instant, timeout: Duration) -> Vec<(ReadWaiter, WaitsFor)> {
        let late = |read: &QueuedRead| read.arrived + timeout <= now;
        let mut expired = Vec::new();
        let mut expire = |read: QueuedRead, waits_for| expired.push((read.waiter, waits_for));
        let asked = self.asked.iter_mut().flat_map(|(_, reads)| reads.extract_if(.., |read| late(read)));
        for read in asked {
            expire(read, WaitsFor::Leader);
        }
        // No request waits for that confirmation any more, so it must not delay others.
        self.asked.take_if(|(_, reads)| reads.is_empty());
        for read in self.waiting.extract_if(.., |read| late(read)) {
            expire(read, WaitsFor::Leader);
        }
        let confirmed = remove_matching(&mut self.confirmed, |(_, read)| late(read));
        for (_, read) in confirmed {
            expire(read, WaitsFor::Entries);
        }
        for read in self.prefetches.remove_matching(late) {
            expire(read, WaitsFor::Time);
        }
        for read in self.ready.remove_matching(late) {
            expire(read, WaitsFor::Time);
        }
        expired
    }

    /// Whether nothing waits for an answer.
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
            && self.asked.is_none()
            && self.confirmed.is_empty()
            && self.prefetches.is_empty()
            && self.ready.is_empty()
            && self.queries.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use chat::reads;

    use super::*;

    fn read(slot: u64, arrived: Instant) -> QueuedRead {
        let waiter = ReadWaiter::Session { session: SessionId(1), slot: Slot(slot), login: None };
        QueuedRead { waiter, arrived, query: reads::SnapshotNames {}.into(), user: User::Replica }
    }

    fn slot(waiter: &ReadWaiter) -> u64 {
        match waiter {
            ReadWaiter::Session { slot, .. } => slot.0,
            ReadWaiter::Operator(number) => *number,
            ReadWaiter::Files | ReadWaiter::Task(_) => 0,
        }
    }

    /// Hands the state as many queries as it takes at a time.
    fn query(reads: &mut ReadQueue, handed: Index) -> usize {
        reads.release_up_to(handed);
        std::iter::from_fn(|| reads.next_query()).count()
    }

    /// The state answers its oldest query.
    fn oldest(reads: &mut ReadQueue) -> u64 {
        let number = *reads.queries.keys().next().expect("it has one");
        slot(&reads.on_answered(number))
    }

    #[test]
    fn one_confirmation_serves_all_waiting_reads_and_is_repeated_for_a_new_leader() {
        let start = Instant::now();
        let mut reads = ReadQueue::default();
        reads.push(read(1, start));
        reads.push(read(2, start));
        let first = reads.begin_confirmation().expect("reads wait");
        reads.push(read(3, start));
        assert_eq!(reads.begin_confirmation(), None, "one at a time");
        reads.requeue_unconfirmed();
        let second = reads.begin_confirmation().expect("asked again");
        reads.confirm(first, Index(5));
        assert_eq!(query(&mut reads, Index(9)), 0, "an answer to the old question counts for nothing");
        reads.confirm(second, Index(7));
        assert_eq!(query(&mut reads, Index(6)), 0, "the state is not that far");
        assert_eq!(query(&mut reads, Index(7)), 3);
        assert_eq!([(); 3].map(|()| oldest(&mut reads)), [1, 2, 3]);
    }

    #[test]
    fn a_read_that_waits_for_the_disk_holds_up_no_other() {
        let now = Instant::now();
        let mut reads = ReadQueue::default();
        let answered =
            |reads: &mut ReadQueue| -> Vec<u64> { (0..query(reads, Index(0))).map(|_| oldest(reads)).collect() };
        let look_up: Query = reads::FindAccount { name: Name::from_stored("ann") }.into();
        for slot in 1..=3 {
            reads.push_local(QueuedRead { query: look_up.clone(), ..read(slot, now) });
        }
        assert!(answered(&mut reads).is_empty(), "none before its prefetch");
        let numbers: Vec<u64> = std::iter::from_fn(|| reads.prefetches.next()).map(|(number, _)| number).collect();
        reads.on_prefetched(numbers[1], false);
        assert_eq!(answered(&mut reads), [2]);
        reads.push_local(QueuedRead { query: look_up, ..read(4, now) });
        assert_eq!(reads.expire(now, Duration::ZERO).len(), 1, "what the disk is at work for is answered");
        for number in numbers.iter().step_by(2) {
            reads.on_prefetched(*number, true);
        }
        assert_eq!(answered(&mut reads), [1, 3]);
        assert!(reads.is_empty());
    }

    #[test]
    fn a_flood_of_reads_delays_only_its_own_user() {
        let now = Instant::now();
        let mut reads = ReadQueue::default();
        let eve = User::from(core::net::IpAddr::from([10, 0, 0, 1]));
        for slot in 0..10_000 {
            reads.push_local(QueuedRead { user: eve, ..read(slot, now) });
        }
        let at_a_time = query(&mut reads, Index(0));
        assert!((100..1_000).contains(&at_a_time), "{at_a_time}");
        reads.push_local(read(20_000, now));
        oldest(&mut reads);
        oldest(&mut reads);
        assert_eq!(query(&mut reads, Index(0)), 2);
        assert!(reads.queries.iter().any(|(_, waiter)| slot(waiter) == 20_000));
        let expired = reads.expire(now + Duration::from_secs(1), Duration::from_secs(1));
        assert_eq!(expired.len(), 10_001 - at_a_time - 2);
        assert!(expired.iter().all(|(_, waits_for)| *waits_for == WaitsFor::Time));
    }
}

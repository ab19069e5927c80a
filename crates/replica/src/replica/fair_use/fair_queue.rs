//! A queue that shares a scarce resource among its users: start-time fair queueing (Goyal, Vin, Cheng, 1996), on two levels.
//!
//! While jobs wait, all addresses with jobs get the same share of the resource, however many users each has. So do the users of one
//! address, however many jobs each has queued. A single user gets everything. The jobs of one user keep their order.
//!
//! Each level works in virtual time. The share that begins first is next, and its beginning becomes the present. What it pays moves its
//! next beginning on. If shares begin together, those that were idle go first: a client that sends one line now and then does not wait
//! behind a thousand that flood. An idle user saves up nothing else.
//!
//! Debts fade. Otherwise one job of a millisecond, among a thousand users with jobs of a microsecond, would wait for a million of these.

use std::collections::{BTreeMap, VecDeque};
use std::hash::Hash;
use std::time::Duration;

use foldhash::HashMap;

use super::user::{ClientAddress, User};

/// The number of jobs after which each debt shrinks to a quarter. If two jobs for each waiting share are more, that number applies.
const DEBT_DECAY_JOBS: usize = 1024;

/// Converts a duration to a cost in microseconds, saturating.
pub fn micros(time: Duration) -> u32 {
    u32::try_from(time.as_micros()).unwrap_or(u32::MAX)
}

/// A queue that serves its users fairly: each address gets an equal share, and so does each user within an address. The jobs of one user
/// keep their order.
#[derive(Debug)]
pub struct FairQueue<Job> {
    addresses: Shares<Option<ClientAddress>, Users<Job>>,
    len: usize,
}

/// The jobs of each user, with their costs.
type Users<Job> = Shares<User, VecDeque<(u32, Job)>>;

impl<Job> Default for FairQueue<Job> {
    fn default() -> Self {
        Self { addresses: Shares::default(), len: 0 }
    }
}

impl<Job> FairQueue<Job> {
    /// Adds a job. When it is served, `cost` (at least 1) counts against its user's fair share.
    pub fn push(&mut self, user: User, cost: u32, job: Job) {
        self.addresses.add(user.address()).add(user).push_back((cost.max(1), job));
        self.len += 1;
    }

    /// Counts an additional cost against the fair share of `user`, for a job that was already served. All its other jobs wait that much
    /// longer.
    pub fn charge(&mut self, user: User, cost: u32) {
        self.settle(user, 0, cost);
    }

    /// Takes the job that is next in fair order, with its user. Returns `None` if the queue is empty.
    pub fn pop(&mut self) -> Option<(User, Job)> {
        let (user, jobs) = self.addresses.next()?.1.next()?;
        let (cost, job) = jobs.pop_front()?;
        self.settle(user, 1, cost);
        if self.len == 0 {
            // The resource is free, so earlier jobs make no job wait.
            self.addresses.shares.clear();
        }
        Some((user, job))
    }

    /// Removes the newest job of the user with the most jobs, at the address with the most jobs. A full queue drops this job, so that there
    /// is always space for other users.
    pub fn pop_last(&mut self) -> Option<(User, Job)> {
        let (user, jobs) = self.addresses.longest()?.1.longest()?;
        let (_, job) = jobs.pop_back()?;
        self.settle(user, 1, 0);
        Some((user, job))
    }

    /// Takes out the jobs that match. The others keep their places.
    pub fn remove_matching(&mut self, matches: impl Fn(&Job) -> bool) -> Vec<Job> {
        let mut taken = Vec::new();
        for user in self.users().collect::<Vec<_>>() {
            let jobs = self.addresses.of(user.address()).of(user);
            if jobs.iter().any(|(_, job)| matches(job)) {
                let (out, rest): (VecDeque<_>, _) = jobs.drain(..).partition(|(_, job)| matches(job));
                *jobs = rest;
                self.settle(user, out.len(), 0);
                taken.extend(out.into_iter().map(|(_, job)| job));
            }
        }
        taken
    }

    /// The users with a job that waits.
    pub fn users(&self) -> impl Iterator<Item = User> {
        let Shares { order, shares, .. } = &self.addresses;
        order.values().flat_map(|address| shares[address].inner.order.values().copied())
    }

    /// Returns the number of waiting jobs.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether no job is waiting.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    fn settle(&mut self, user: User, gone: usize, cost: u32) {
        self.addresses.of(user.address()).settle(user, gone, cost);
        self.addresses.settle(user.address(), gone, cost);
        self.len -= gone;
    }
}

/// The place of a share: its beginning in virtual time, whether it was busy, and a number that ascends.
type Rank = (u64, bool, u64);

/// Equal shares. Each has its jobs in an `Inner`.
#[derive(Debug)]
struct Shares<Key, Inner> {
    /// The shares with jobs.
    order: BTreeMap<Rank, Key>,
    /// The shares with jobs, and the idle ones that have debts.
    shares: HashMap<Key, Share<Inner>>,
    now: u64,
    ranked: u64,
    fades_in: usize,
}

#[derive(Debug, Default)]
struct Share<Inner> {
    rank: Rank,
    jobs: usize,
    inner: Inner,
}

impl<Key, Inner> Default for Shares<Key, Inner> {
    fn default() -> Self {
        Self { order: BTreeMap::new(), shares: HashMap::default(), now: 0, ranked: 0, fades_in: DEBT_DECAY_JOBS }
    }
}

impl<Key: Copy + Eq + Hash, Inner: Default> Shares<Key, Inner> {
    fn of(&mut self, key: Key) -> &mut Inner {
        &mut self.shares.entry(key).or_default().inner
    }

    /// Counts one more job for the share `key`, and returns the share's container for it.
    fn add(&mut self, key: Key) -> &mut Inner {
        let share = self.shares.entry(key).or_default();
        if share.jobs == 0 {
            self.ranked += 1;
            share.rank = (share.rank.0.max(self.now), share.rank.0 > self.now, self.ranked);
            self.order.insert(share.rank, key);
        }
        share.jobs += 1;
        &mut share.inner
    }

    /// Records that `gone` jobs have left the share `key`, and charges it `cost`.
    fn settle(&mut self, key: Key, gone: usize, cost: u32) {
        let share = self.shares.entry(key).or_default();
        if share.jobs > 0 {
            self.order.remove(&share.rank);
        }
        share.jobs -= gone;
        if cost > 0 {
            self.ranked += 1;
            share.rank = (share.rank.0.max(self.now) + u64::from(cost), true, self.ranked);
        }
        if share.jobs > 0 {
            self.order.insert(share.rank, key);
        } else if share.rank.0 <= self.now {
            self.shares.remove(&key);
        }
    }

    /// The share whose turn it is.
    fn next(&mut self) -> Option<(Key, &mut Inner)> {
        let (&(begin, ..), &key) = self.order.first_key_value()?;
        self.now = begin;
        self.fades_in -= 1;
        if self.fades_in == 0 {
            self.fade();
        }
        Some((key, self.of(key)))
    }

    fn fade(&mut self) {
        self.shares.retain(|_, share| {
            share.rank.0 = self.now + share.rank.0.saturating_sub(self.now) / 4;
            share.jobs > 0 || share.rank.0 > self.now
        });
        for key in std::mem::take(&mut self.order).into_values() {
            self.order.insert(self.shares[&key].rank, key);
        }
        self.fades_in = DEBT_DECAY_JOBS.max(2 * self.order.len());
    }

    fn longest(&mut self) -> Option<(Key, &mut Inner)> {
        let waiting = self.shares.iter_mut().filter(|(_, share)| share.jobs > 0);
        waiting.max_by_key(|(_, share)| (share.jobs, share.rank)).map(|(key, share)| (*key, &mut share.inner))
    }
}

#[cfg(test)]
mod tests {
    use core::net::{IpAddr, Ipv4Addr};

    use chat::AccountId;

    use super::*;

    fn address(n: u32) -> ClientAddress {
        IpAddr::V4(Ipv4Addr::from_bits(n)).into()
    }

    /// One job for each letter: of a user with that name and an address of its own.
    fn push(queue: &mut FairQueue<char>, users: &str, cost: u32) {
        for user in users.chars() {
            queue.push(User::Address(address(user.into())), cost, user);
        }
    }

    fn pop(queue: &mut FairQueue<char>, count: usize) -> String {
        (0..count).filter_map(|_| queue.pop()).map(|(_, job)| job).collect()
    }

    /// A thousand accounts have one address.
    fn account(n: u32) -> User {
        User::Account(AccountId(n.into()), address(n / 1_000))
    }

    #[test]
    fn a_user_with_many_jobs_takes_turns_with_one_that_has_few() {
        let mut queue = FairQueue::default();
        push(&mut queue, &"a".repeat(100), 1);
        push(&mut queue, "bbb", 1);
        assert_eq!(pop(&mut queue, 8), "abababaa");
    }

    #[test]
    fn shares_are_measured_by_cost_and_not_by_number_of_jobs() {
        let mut queue = FairQueue::default();
        for _ in 0..50 {
            push(&mut queue, "a", 10);
            push(&mut queue, "b", 1);
        }
        assert_eq!(pop(&mut queue, 22), "abbbbbbbbbbabbbbbbbbbb");
    }

    #[test]
    fn an_expensive_job_is_paid_for_also_by_a_user_that_queues_one_at_a_time() {
        let mut queue = FairQueue::default();
        push(&mut queue, &"b".repeat(100), 1);
        let mut served = String::new();
        for _ in 0..40 {
            push(&mut queue, "a", 20);
            served += &pop(&mut queue, 1);
        }
        assert_eq!(served.matches('a').count(), 2, "{served}");
    }

    #[test]
    fn a_job_whose_cost_is_known_afterwards_is_paid_for_too() {
        let mut queue = FairQueue::default();
        let mut served = String::new();
        for _ in 0..20 {
            push(&mut queue, "ab", 1);
            let (user, name) = queue.pop().expect("two wait");
            queue.charge(user, if name == 'a' { 9 } else { 0 });
            served.push(name);
        }
        assert_eq!(served.matches('a').count(), 2, "{served}");
    }

    #[test]
    fn the_jobs_of_a_user_keep_their_order_and_idle_time_is_not_saved_up() {
        let mut queue = FairQueue::default();
        for n in 0..10 {
            queue.push(User::Replica, 5, n);
        }
        assert!(std::iter::from_fn(|| queue.pop()).map(|(_, n)| n).eq(0..10));
        let mut queue = FairQueue::default();
        push(&mut queue, "aaaaaaaaaa", 5);
        pop(&mut queue, 10);
        push(&mut queue, "abababab", 5);
        assert_eq!(pop(&mut queue, 8), "abababab");
    }

    /// Otherwise a client with a thousand accounts would get a thousand shares.
    #[test]
    fn addresses_share_first_and_then_the_users_of_each() {
        let mut queue = FairQueue::default();
        for _ in 0..2_000 {
            for n in (0..500).chain([1_000, 2_000, 2_001]) {
                queue.push(account(n), 4, n);
            }
        }
        let mut served = HashMap::default();
        for _ in 0..3_000 {
            let (_, n) = queue.pop().expect("many wait");
            *served.entry(n).or_insert(0_u32) += 1;
        }
        for host in 0..3 {
            let there = served.iter().filter(|(n, _)| **n / 1_000 == host).map(|(_, count)| count).sum::<u32>();
            assert!((800..1_300).contains(&there), "{host}: {there}");
        }
        assert!(served[&2_000].abs_diff(served[&2_001]) < 10);
    }

    #[test]
    fn a_full_queue_evicts_a_job_of_the_user_with_the_most() {
        let mut queue = FairQueue::default();
        for n in 0..10 {
            queue.push(account(1), 1, n);
        }
        queue.push(account(2), 1, 0);
        assert_eq!(queue.pop_last(), Some((account(1), 9)));
        assert_eq!(queue.len(), 10);
    }

    #[test]
    fn users_are_forgotten_once_they_have_paid() {
        let mut queue = FairQueue::default();
        queue.push(User::Replica, 1, ());
        for n in 1..100_000 {
            queue.push(account(n), 1, ());
            queue.pop();
        }
        let users: usize = queue.addresses.shares.values().map(|address| address.inner.shares.len()).sum();
        assert!(users <= 2 * DEBT_DECAY_JOBS, "{users} users");
    }

    #[test]
    fn a_user_that_was_idle_does_not_wait_for_a_thousand_that_flood() {
        let mut queue = FairQueue::default();
        for user in 1..1_000 {
            for n in 0..10 {
                queue.push(account(user), 4, n);
            }
        }
        for _ in 0..5_500 {
            queue.pop();
        }
        // At another address, and at theirs.
        for idle in [5_000, 0].map(account) {
            queue.push(idle, 4, 0);
            assert_eq!(queue.pop(), Some((idle, 0)));
        }
    }

    #[test]
    fn a_user_that_was_idle_goes_before_busy_ones_that_queue_one_job_at_a_time() {
        let mut queue = FairQueue::default();
        push(&mut queue, "abc", 4);
        for _ in 0..4 {
            let served = pop(&mut queue, 1);
            push(&mut queue, &served, 4);
        }
        push(&mut queue, "z", 4);
        assert_eq!(pop(&mut queue, 4), "zbca");
    }

    #[test]
    fn one_expensive_job_among_a_thousand_users_is_forgotten_after_a_few_rounds() {
        let mut queue = FairQueue::default();
        for n in 0..1_000 {
            queue.push(account(n), 4, n);
        }
        queue.charge(account(0), 4_000);
        let others = std::iter::from_fn(|| queue.pop().inspect(|(user, n)| queue.push(*user, 4, *n)));
        let others = others.take_while(|(_, n)| *n != 0).count();
        assert!((2_000..15_000).contains(&others), "{others}, and a million if debts did not fade");
    }
}

//! Prefetches for reads: other threads read from the disk what a read needs, before the state's thread answers it. So no read
//! waits for the disk reads of another client.
//!
//! The threads are shared: the next one serves the user, and the address, that has the fewest. None gets all of them. A prefetch
//! does the work of a read twice. That is saved while the state is in memory: after [`CACHED_STREAK_MAX`] prefetches in a row that
//! needed no disk, there are none until the state's thread reads from the disk.

use std::collections::{BTreeMap, VecDeque};

use chat::Query;

use super::admission::remove_matching;
use crate::replica::fair_use::user::User;

/// The maximum number of concurrent prefetches, which load a query's data from disk ahead of time. Each has a thread.
pub const PREFETCHES_MAX: usize = 16;

/// The maximum number of concurrent prefetches for one address. `PER_USER_MAX` is that for one user.
const PER_ADDRESS_MAX: usize = 12;
const PER_USER_MAX: usize = 8;
/// The number of prefetches in a row without disk reads after which a user gets only one thread. More would only compete with clients for
/// the cores.
const CPU_BOUND_STREAK: u32 = 8;

/// Prefetching stops after this many in a row without the disk. So at most one read in this many makes others wait for the disk.
const CACHED_STREAK_MAX: u32 = 1_000;

/// Schedules the prefetches that load a read's data from disk before the state answers it. Users and addresses share the threads fairly.
#[derive(Debug)]
pub struct Prefetches<Read> {
    /// The users that have reads waiting or being prefetched.
    users: BTreeMap<User, UserPrefetches<Read>>,
    /// The running prefetches, by number.
    in_progress: BTreeMap<u64, (User, Read)>,
    /// The number of the last read that came.
    last: u64,
    /// Prefetches in a row that needed no disk.
    without_disk: u32,
}

#[derive(Debug)]
struct UserPrefetches<Read> {
    waiting: VecDeque<(u64, Query, Read)>,
    in_progress: usize,
}

impl<Read> Default for Prefetches<Read> {
    fn default() -> Self {
        Self { users: BTreeMap::new(), in_progress: BTreeMap::new(), last: 0, without_disk: 0 }
    }
}

impl<Read> Prefetches<Read> {
    /// Returns whether `query` should be prefetched, because the state's thread may have to read from the disk for it.
    pub fn is_needed(&self, query: &Query) -> bool {
        self.without_disk < CACHED_STREAK_MAX && !matches!(query, Query::SnapshotNames(_))
    }

    pub fn push(&mut self, user: User, query: Query, read: Read) {
        self.last += 1;
        let of = self.users.entry(user).or_insert_with(|| UserPrefetches { waiting: VecDeque::new(), in_progress: 0 });
        of.waiting.push_back((self.last, query, read));
    }

    /// Starts the next prefetch, if a thread is free for it. Returns its number and its query.
    pub fn next(&mut self) -> Option<(u64, Query)> {
        if self.in_progress.len() >= PREFETCHES_MAX {
            return None;
        }
        // Counted once: after an outage, thousands of users can wait.
        let mut addresses = BTreeMap::new();
        for (user, _) in self.in_progress.values() {
            *addresses.entry(user.address()).or_insert(0) += 1;
        }
        let of_address = |user: &User| addresses.get(&user.address()).copied().unwrap_or(0);
        let of_user_max = if self.without_disk < CPU_BOUND_STREAK { PER_USER_MAX } else { 1 };
        let able = self.users.iter().filter(|(_, of)| of.in_progress < of_user_max);
        let able = able.filter_map(|(user, of)| Some((of_address(user), of.in_progress, of.waiting.front()?.0, *user)));
        let (.., user) = able.filter(|(of_address, ..)| *of_address < PER_ADDRESS_MAX).min()?;
        let of = self.users.get_mut(&user)?;
        let (number, query, read) = of.waiting.pop_front()?;
        of.in_progress += 1;
        self.in_progress.insert(number, (user, read));
        Some((number, query))
    }

    /// Records that the data for a read is loaded, from the disk if `needed_disk`, and returns that read.
    pub fn end(&mut self, number: u64, needed_disk: bool) -> Read {
        self.without_disk = if needed_disk { 0 } else { self.without_disk.saturating_add(1) };
        let (user, read) = self.in_progress.remove(&number).expect("each prefetch ends once");
        let of = self.users.get_mut(&user).expect("it has a read here");
        of.in_progress -= 1;
        if of.is_empty() {
            self.users.remove(&user);
        }
        read
    }

    /// Turns prefetching on again, because the state's thread has had to read from the disk.
    pub fn on_state_needed_disk(&mut self) {
        self.without_disk = 0;
    }

    /// Removes the matching reads whose prefetch has not begun.
    pub fn remove_matching(&mut self, matches: impl Fn(&Read) -> bool) -> Vec<Read> {
        let mut out = Vec::new();
        for of in self.users.values_mut() {
            out.extend(remove_matching(&mut of.waiting, |(.., read)| matches(read)).into_iter().map(|(.., read)| read));
        }
        self.users.retain(|_, of| !of.is_empty());
        out
    }

    /// Returns whether no read is waiting or being prefetched.
    pub fn is_empty(&self) -> bool {
        self.users.is_empty()
    }
}

impl<Read> UserPrefetches<Read> {
    fn is_empty(&self) -> bool {
        self.in_progress == 0 && self.waiting.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use core::net::IpAddr;

    use chat::{AccountId, Name, reads};

    use super::*;

    fn query() -> Query {
        reads::FinishLogin { name: Name::from_stored("ann"), account: AccountId(1), credential: None }.into()
    }

    fn begun<Read>(prefetches: &mut Prefetches<Read>) -> Vec<u64> {
        std::iter::from_fn(|| prefetches.next()).map(|(number, _)| number).collect()
    }

    #[test]
    fn while_the_state_is_in_memory_nothing_is_prefetched() {
        let mut prefetches = Prefetches::default();
        let mut until_none = |needs_disk_at: u32| {
            for n in 0.. {
                if !prefetches.is_needed(&query()) {
                    prefetches.on_state_needed_disk();
                    return n;
                }
                prefetches.push(User::Replica, query(), ());
                let (number, _) = prefetches.next().expect("there is room");
                prefetches.end(number, n == needs_disk_at);
            }
            unreachable!()
        };
        assert_eq!((until_none(9), until_none(u32::MAX)), (10 + CACHED_STREAK_MAX, CACHED_STREAK_MAX));
    }

    /// Many CPU-bound prefetch threads would starve the thread that serves clients.
    #[test]
    fn a_user_gets_one_thread_until_a_prefetch_needs_the_disk() {
        let mut prefetches = Prefetches::default();
        for _ in 0..100 {
            prefetches.push(User::Replica, query(), ());
        }
        for number in begun(&mut prefetches) {
            prefetches.end(number, false);
        }
        let [only] = begun(&mut prefetches)[..] else { panic!("{:?}", prefetches.in_progress) };
        prefetches.end(only, true);
        assert_eq!(begun(&mut prefetches).len(), PER_USER_MAX);
    }

    #[test]
    fn no_user_occupies_all_threads() {
        let [eve, ann, bob] = [1, 2, 3].map(|n| User::from(IpAddr::from([10, 0, 0, n])));
        let mut prefetches = Prefetches::default();
        let push = |prefetches: &mut Prefetches<()>, user, count| {
            for _ in 0..count {
                prefetches.push(user, query(), ());
            }
            begun(prefetches).len()
        };
        assert_eq!(push(&mut prefetches, eve, 100), PER_USER_MAX);
        assert_eq!(push(&mut prefetches, eve.logged_in(AccountId(1)), 100), PER_ADDRESS_MAX - PER_USER_MAX);
        assert_eq!(push(&mut prefetches, ann, 1), 1);
        assert_eq!(push(&mut prefetches, bob, 100), PREFETCHES_MAX - PER_ADDRESS_MAX - 1);
        let (first, _) = prefetches.in_progress.first_key_value().expect("it is full");
        prefetches.end(*first, true);
        assert_eq!(push(&mut prefetches, ann, 1), 1);
        assert_eq!(prefetches.users[&ann].in_progress, 2, "bob has more, and waits");
        assert_eq!(prefetches.remove_matching(|()| true).len(), 302 - PREFETCHES_MAX - 1);
        for number in prefetches.in_progress.keys().copied().collect::<Vec<_>>() {
            assert!(!prefetches.is_empty());
            prefetches.end(number, true);
        }
        assert!(prefetches.is_empty());
    }
}

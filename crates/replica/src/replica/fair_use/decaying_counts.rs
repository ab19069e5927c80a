//! Counts the recent actions of each of many users.
//!
//! Bounded: the users are stored in two generations. When the newer one is full, the older one is dropped.

use std::hash::Hash;
use std::time::{Duration, Instant};

use foldhash::HashMap;

/// The half-life of an action's weight: after this time it counts half, and after twice this time a quarter.
pub const HALF_LIFE: Duration = Duration::from_secs(60);
/// The maximum number of users in one generation of the table. They take less than 1 MB.
pub const USERS_MAX: usize = 10_000;

/// A count for each user that decays over time, in bounded memory.
#[derive(Debug)]
pub struct DecayingCounts<User> {
    younger: HashMap<User, Count>,
    older: HashMap<User, Count>,
}

#[derive(Clone, Copy, Debug)]
struct Count {
    at: Instant,
    count: f32,
}

impl<User> Default for DecayingCounts<User> {
    fn default() -> Self {
        Self { younger: HashMap::default(), older: HashMap::default() }
    }
}

impl<User: Copy + Eq + Hash> DecayingCounts<User> {
    /// Returns the number of a user's recent actions, with less weight for older ones, or `None` if none is known.
    pub fn count(&self, user: User, now: Instant) -> Option<f32> {
        let Count { at, count } = self.younger.get(&user).or_else(|| self.older.get(&user))?;
        let age = now.saturating_duration_since(*at);
        Some(count * (-age.div_duration_f32(HALF_LIFE)).exp2())
    }

    /// Adds one to the count of `user`.
    pub fn add(&mut self, user: User, now: Instant) {
        let count = self.count(user, now).unwrap_or(0.0) + 1.0;
        if self.younger.len() >= USERS_MAX && !self.younger.contains_key(&user) {
            self.older = std::mem::take(&mut self.younger);
        }
        self.younger.insert(user, Count { at: now, count });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_decay_with_time_but_are_not_removed() {
        let mut recent = DecayingCounts::default();
        let start = Instant::now();
        assert_eq!(recent.count('a', start), None);
        recent.add('a', start);
        recent.add('a', start);
        assert_eq!(recent.count('a', start), Some(2.0));
        recent.add('a', start + HALF_LIFE);
        assert_eq!(recent.count('a', start + HALF_LIFE), Some(2.0));
        assert!(recent.count('a', start + 1000 * HALF_LIFE).is_some_and(|count| count < 0.001));
    }

    #[test]
    fn the_users_that_were_active_last_are_known() {
        let mut recent = DecayingCounts::default();
        let start = Instant::now();
        for user in 0..10 * USERS_MAX {
            recent.add(user, start);
            recent.add(usize::MAX, start);
            assert!(recent.younger.len() + recent.older.len() <= 2 * USERS_MAX);
        }
        assert!(recent.count(usize::MAX, start).is_some_and(|count| count > 9.0 * USERS_MAX as f32));
        assert_eq!(recent.count(9 * USERS_MAX + 1, start), Some(1.0));
        assert_eq!(recent.count(0, start), None);
    }
}

//! Collects the logins at this replica, and the uses of tickets, that are to be recorded in the state. Pure: the time is an argument.
//!
//! A program may log in for each message. So an account or a ticket is noted once an hour, and many share an entry.

use std::hash::Hash;
use std::time::{Duration, Instant};

use chat::AccountId;
use foldhash::HashMap;

/// The minimum time between two records of one account or ticket.
const RECORD_INTERVAL: Duration = Duration::from_secs(3600);
/// The minimum time between two log entries of one kind.
const ENTRY_INTERVAL: Duration = Duration::from_secs(1);
/// The most records in one entry, because each replica applies it in one step.
const ACCOUNTS_MAX: usize = 512;
/// The most records that wait for an entry. A further one is dropped, and noted at its next login.
const WAITING_MAX: usize = 64 * ACCOUNTS_MAX;

/// Batches logins for the log, and records each `Key`, which is the id of an account or a ticket, at most once an hour.
#[derive(Debug)]
pub struct Logins<Key> {
    noted: HashMap<Key, Instant>,
    /// The records that wait for an entry: an account, and the number that [`chat::ActivityKind`] describes.
    waiting: Vec<(AccountId, u64)>,
    taken: Option<Instant>,
}

impl<Key> Default for Logins<Key> {
    fn default() -> Self {
        Self { noted: HashMap::default(), waiting: Vec::new(), taken: None }
    }
}

impl<Key: Eq + Hash> Logins<Key> {
    /// Queues a record, unless one with this key was made recently.
    pub fn add(&mut self, key: Key, record: (AccountId, u64), now: Instant) {
        let is_known = |at: &Instant| now.duration_since(*at) < RECORD_INTERVAL;
        if !self.noted.get(&key).is_some_and(is_known) && self.waiting.len() < WAITING_MAX {
            self.noted.insert(key, now);
            self.waiting.push(record);
        }
    }

    /// Takes the records for the next log entry. The result is empty if none wait, or the last such entry is too recent.
    pub fn take(&mut self, now: Instant) -> Vec<(AccountId, u64)> {
        if self.waiting.is_empty() || self.taken.is_some_and(|taken| now.duration_since(taken) < ENTRY_INTERVAL) {
            return Vec::new();
        }
        self.taken = Some(now);
        self.noted.retain(|_, at| now.duration_since(*at) < RECORD_INTERVAL);
        let count = self.waiting.len().min(ACCOUNTS_MAX);
        self.waiting.drain(..count).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_is_noted_at_once_and_again_after_an_hour() {
        let mut logins = Logins::default();
        let start = Instant::now();
        let mut at = |seconds, accounts: &[u64]| {
            let now = start + Duration::from_secs(seconds);
            for id in accounts {
                logins.add(*id, (AccountId(*id), 5), now);
            }
            logins.take(now).into_iter().map(|(id, _)| id.0).collect::<Vec<_>>()
        };
        assert_eq!(at(0, &[7, 7]), [7]);
        assert_eq!(at(0, &[8]), [] as [u64; 0], "with others");
        assert_eq!(at(1, &[9, 7]), [8, 9]);
        assert_eq!(at(3_599, &[7]), [] as [u64; 0]);
        assert_eq!(at(3_600, &[7, 8]), [7, 8]);
    }

    #[test]
    fn many_logins_are_split_across_entries() {
        let mut logins = Logins::default();
        let start = Instant::now();
        for id in 0..ACCOUNTS_MAX as u64 + 3 {
            logins.add(id, (AccountId(id), 5), start);
        }
        assert_eq!(logins.take(start).len(), ACCOUNTS_MAX);
        assert_eq!(logins.take(start + ENTRY_INTERVAL).len(), 3);
    }
}

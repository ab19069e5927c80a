//! Collects the logins at this replica that are to be recorded in the state. Pure: the time is an argument.
//!
//! A program may log in for each message. So an account is noted once an hour, and many accounts share an entry.

use std::time::{Duration, Instant};

use chat::AccountId;
use foldhash::HashMap;

/// The minimum time between two recorded logins of one account.
const RECORD_INTERVAL: Duration = Duration::from_secs(3600);
/// The minimum time between two log entries that record logins.
const ENTRY_INTERVAL: Duration = Duration::from_secs(1);
/// The most accounts in one entry, because each replica applies it in one step.
const ACCOUNTS_MAX: usize = 512;

/// Batches the logins at this replica for the log, and records each account at most once an hour.
#[derive(Debug, Default)]
pub struct Logins {
    noted: HashMap<AccountId, Instant>,
    /// The accounts that wait for an entry, each with the time of its login in Unix milliseconds.
    waiting: Vec<(AccountId, u64)>,
    taken: Option<Instant>,
}

impl Logins {
    /// Queues a login of `account` at `time`, in Unix milliseconds, unless one was recorded recently.
    pub fn add(&mut self, account: AccountId, time: u64, now: Instant) {
        let is_known = |at: &Instant| now.duration_since(*at) < RECORD_INTERVAL;
        if !self.noted.get(&account).is_some_and(is_known) {
            self.noted.insert(account, now);
            self.waiting.push((account, time));
        }
    }

    /// Takes the logins to record in the next log entry, each as an account and a time in Unix milliseconds. The result
    /// is empty if none wait, or the last such entry is too recent.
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
                logins.add(AccountId(*id), 5, now);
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
            logins.add(AccountId(id), 5, start);
        }
        assert_eq!(logins.take(start).len(), ACCOUNTS_MAX);
        assert_eq!(logins.take(start + ENTRY_INTERVAL).len(), 3);
    }
}

//! The display names that were looked up recently for `JOIN` lines. Every member of a room is shown the same join, and a login shows one for
//! each room of the account, so the connections of a gateway share the answers.

use std::collections::HashMap;
use std::time::{Duration, Instant};

/// How long a display name is reused. Other accounts get no event when it changes.
const KEPT_FOR: Duration = Duration::from_secs(10);
/// The maximum number of cached names. When it is reached, all are forgotten.
const NAMES_MAX: usize = 4096;

#[derive(Debug, Default)]
pub(crate) struct DisplayNameCache {
    /// The real name of each account, and when it expires.
    names: HashMap<String, (String, Instant)>,
    /// When lookups may be tried again after a failure.
    retries_at: Option<Instant>,
}

impl DisplayNameCache {
    pub(crate) fn get(&self, account: &str, now: Instant) -> Option<&str> {
        self.names.get(account).filter(|(_, expires_at)| now < *expires_at).map(|(name, _)| name.as_str())
    }

    pub(crate) fn insert(&mut self, account: &str, real_name: &str, now: Instant) {
        if self.names.len() >= NAMES_MAX {
            self.names.clear();
        }
        self.names.insert(account.to_owned(), (real_name.to_owned(), now + KEPT_FOR));
    }

    pub(crate) fn forget(&mut self, account: &str) {
        self.names.remove(account);
    }

    pub(crate) fn forget_expired(&mut self, now: Instant) {
        self.names.retain(|_, (_, expires_at)| now < *expires_at);
    }

    /// Records a failed lookup. Joins are then shown without lookups for a while, so that they do not each wait for a timeout.
    pub(crate) fn record_failure(&mut self, now: Instant) {
        self.retries_at = Some(now + KEPT_FOR);
    }

    pub(crate) fn has_failed_recently(&self, now: Instant) -> bool {
        self.retries_at.is_some_and(|at| now < at)
    }
}

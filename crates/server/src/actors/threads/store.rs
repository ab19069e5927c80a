//! The writers of `log.db` and `state.db`, each on its own thread.
//!
//! [`log_thread`] stores entries durably. [`state_thread`] passes committed entries and queries to the [`applier`].
//! While it is idle, its caller applies small batches itself ([`inline`]).

mod applier;
mod inline;
mod log_thread;
mod state_thread;

use std::time::Duration;

use plainsong_replica::replica::state_writer::DISK_FULL_PAUSE;
use plainsong_storage::StorageError;

pub use self::log_thread::start_log;
pub use self::state_thread::{StateAccess, start_state};

/// The maximum number of queued jobs that join the first one in a group, and so in one transaction.
const GROUP_MAX: usize = 1024;
/// How long a store is idle before it frees most of the memory that a burst has filled.
const REST_AFTER: Duration = Duration::from_secs(10);

/// Unwraps a storage result, or panics with a message that includes `doing`, the failed operation. A storage failure
/// ends the process, and another replica takes over.
pub(crate) fn fatal<T>(result: Result<T, StorageError>, doing: &str) -> T {
    result.unwrap_or_else(|error| panic!("cannot {doing}: {error}"))
}

#[cfg(test)]
mod tests;

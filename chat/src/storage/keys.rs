//! The storage of idempotency keys, each with the outcome of its request.

use super::StorageBase;
use crate::grammar::Millis;
use crate::types::{AccountId, Key};

/// The pseudo-account under which the idempotency keys of operator commands are stored. No real account has this id.
pub const OPERATOR: AccountId = AccountId(0);

/// What is stored with an idempotency key: the request that it belongs to, and its outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdempotencyRecord {
    /// A digest of the request's type and arguments, without the account, the key and the values that the leader added. A request that
    /// repeats the key with another digest is refused with `KEY_REUSED`.
    pub request: u64,
    /// The outcome of the first request with this key, as [`crate::Outcome`] prints it.
    pub outcome: String,
    /// The time of that request's log entry, which is not part of the printed outcome.
    pub time: Millis,
}

/// Stores idempotency keys, each with the outcome of its request.
pub trait KeyStorage: StorageBase {
    /// Returns what is stored with an idempotency key of the account, or of [`OPERATOR`]. `None` if the key is unknown.
    fn key(&self, account: AccountId, key: &Key) -> Result<Option<IdempotencyRecord>, Self::Error>;

    /// Stores an idempotency key that the account does not have yet, and removes its oldest keys so that at most `keep` remain. `at` is the
    /// index of the log entry, which orders the keys.
    fn insert_key(
        &mut self,
        account: AccountId,
        key: &Key,
        at: u64,
        record: &IdempotencyRecord,
        keep: usize,
    ) -> Result<(), Self::Error>;
}

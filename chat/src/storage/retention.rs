//! The storage of the records from which the retention decides when a message expires.

use super::StorageBase;
use crate::grammar::Millis;
use crate::types::{AccountId, IdRange};

/// A record of when messages were delivered, from which their retention period counts. It covers the messages that one receipt delivered to
/// an account, or one message that was sent to a room. It is kept only if a retention period is configured, and until that has passed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The index of the log entry with the receipt or the room message.
    pub at: u64,
    /// The number of this delivery within its log entry. Together, `at` and `n` order and identify deliveries.
    pub n: u64,
    /// The time of the log entry that recorded the delivery. It is only stored, and does not decide when messages
    /// expire.
    pub time: Millis,
    /// The recipient: an account or a room.
    pub account: AccountId,
    /// Every message of the account in this range is delivered.
    pub range: IdRange,
}

/// A time on which the clocks of a majority of the voting replicas agreed, and the index of the last log entry that was applied then. Every
/// delivery up to that index happened by that time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct AgreedTime {
    /// The time on which the clocks agreed.
    pub time: Millis,
    /// The index of the last log entry that was applied at that time.
    pub upto: u64,
}

/// Stores the records that determine when a message's retention period ends, so that it is deleted.
pub trait RetentionStorage: StorageBase {
    /// Stores a delivery, and replaces one with the same `at` and `n`, if there is one. It is kept when its account is
    /// deleted.
    fn insert_delivery(&mut self, delivery: &Delivery) -> Result<(), Self::Error>;

    /// Returns the oldest delivery record, which has the smallest (`at`, `n`), or `None` if there is none.
    fn oldest_delivery(&self) -> Result<Option<Delivery>, Self::Error>;

    /// Removes the delivery record with this log index `at` and number `n`. The messages that it covers are kept.
    fn remove_delivery(&mut self, at: u64, n: u64) -> Result<(), Self::Error>;

    /// Returns the stored pairs of a time and a log index, from which the age of messages is computed, in ascending order of `upto`. There
    /// are none at first.
    fn dates(&self) -> Result<Vec<AgreedTime>, Self::Error>;

    /// Replaces all stored pairs of a time and a log index by these. No two have the same `upto`.
    fn set_dates(&mut self, dates: &[AgreedTime]) -> Result<(), Self::Error>;

    /// Returns the ranges of message ids from before format 9 that must never expire, in ascending order; none at first. Requires format 9.
    fn protected_ranges(&self) -> Result<Vec<IdRange>, Self::Error>;

    /// Stores the ranges of old message ids that must never expire. They ascend and do not overlap. It is called once. Requires format 9.
    fn insert_protected_ranges(&mut self, ranges: &[IdRange]) -> Result<(), Self::Error>;
}

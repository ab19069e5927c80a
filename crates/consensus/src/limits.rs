//! The limits of the consensus core. Each of its loops and queues is bounded by one of them.

use std::ops::RangeInclusive;

/// The size in bytes of the log's tail that is kept in memory (the *window*), for followers that are only slightly behind.
pub const WINDOW_BYTES: usize = 8 << 20;
/// Once the oldest entry in the log's in-memory tail has this age, in milliseconds, the tail shrinks to [`OLD_WINDOW_BYTES`]: a follower
/// that still needs it is not close behind. The age compares the clock that stamped the entry with this replica's. If they differ, the tail
/// is shorter or longer, and nothing else changes.
pub const WINDOW_AGE_MS: u64 = 250;
/// The size in bytes to which the in-memory tail of the log shrinks once its entries are older than [`WINDOW_AGE_MS`].
pub const OLD_WINDOW_BYTES: usize = 1 << 20;
/// The maximum size of the entries in one append, in bytes.
pub const APPEND_BYTES_MAX: usize = 1 << 20;
/// The maximum size of the unacknowledged appends to one follower, in bytes.
pub const INFLIGHT_BYTES_MAX: usize = 4 << 20;
/// The number of bytes that may be in flight to a follower that has acknowledged nothing recently.
pub const INFLIGHT_BYTES_MIN: usize = 256 << 10;
/// The length, in heartbeats, of the periods in which a follower's acknowledged bytes are counted. Those bytes raise the limit on the bytes
/// in flight to that follower for one or two periods.
pub const WINDOW_PERIOD_HEARTBEATS: u32 = 20;
/// The maximum number of unacknowledged appends to one follower.
pub const INFLIGHT_APPENDS_MAX: usize = 128;
/// The maximum size of one batch of entries for the state machine, in bytes.
pub const APPLY_BATCH_BYTES: usize = 1 << 20;
/// The state machine is given no more entries while this many bytes of them wait to be applied.
pub const APPLYING_BYTES_MAX: usize = 4 << 20;
/// A follower is sent an empty append after this many heartbeat replies in a row show that it has received nothing new.
pub const HEARTBEATS_WITHOUT_PROGRESS_MAX: u32 = 3;
/// When a voter is to be removed, another voter counts as alive only if it has missed at most this many heartbeats in a row.
pub const HEARTBEATS_UNANSWERED_MAX: u32 = 3;
/// While a follower has missed this many heartbeats in a row, each is accompanied by an empty append. The range covers a packet that is
/// lost twice. It ends, because reads need heartbeats: a leader whose heartbeats no longer arrive must be replaced.
pub const BYPASSED_HEARTBEATS: RangeInclusive<u32> = 3..=30;
/// A learner counts as caught up when it lacks at most this many entries of the leader's log.
pub const LEARNER_LAG_MAX: u64 = 1_000;

const _: () = assert!(APPEND_BYTES_MAX <= INFLIGHT_BYTES_MAX);
const _: () = assert!(INFLIGHT_BYTES_MAX <= WINDOW_BYTES);
const _: () = assert!(APPLY_BATCH_BYTES <= APPLYING_BYTES_MAX);

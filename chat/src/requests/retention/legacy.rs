//! Retention of the messages from before format 9 ([`Feature::ExactRetention`]).
//!
//! Earlier formats did not record which messages were sent or delivered under a retention. An `expire` command removed all old messages of
//! a room, and everything in the range of a receipt, which often begins with the first message of the mailbox.
//!
//! The stored [`AgreedTime`]s are the only evidence, because `expire` commands were applied only while a retention was in force. So the entry
//! that allows format 9 stores the *protected ranges*: the ids before the first date, within a pause between those commands, and after the
//! last date. The last range ends with that entry. Messages with these ids are kept, and the other ones from before the upgrade expire as
//! they did.
//!
//! A pause that was shorter than one part of the retention has left no trace in the dates, and protects nothing.

use super::expire_from_room;
use crate::features::Feature;
use crate::limits::{RETENTION_PARTS, RETENTION_PAUSE_MS};
use crate::storage::{AgreedTime, Delivery, Storage};
use crate::types::{IdRange, MessageId, Room};

/// One part of a retention of one day, in milliseconds. A retention is a whole number of days.
const DAY_PART_MS: u64 = 24 * 60 * 60 * 1_000 / RETENTION_PARTS;

/// Stores the ranges of old message ids that must never expire, because no retention period is known to have applied to them. It does so
/// only if the log entry `at` has upgraded the state from an earlier format, `format_before`, to format 9 or a later one.
pub fn protect_earlier_history<S: Storage>(storage: &mut S, format_before: u64, at: MessageId) -> Result<(), S::Error> {
    if format_before >= Feature::ExactRetention.format() || !storage.has_feature(Feature::ExactRetention) {
        return Ok(());
    }
    let dates = storage.dates()?;
    let mut protected = Vec::new();
    let mut from = MessageId(0);
    for (n, date) in dates.iter().enumerate() {
        if n == 0 || is_pause(dates[n - 1], *date) {
            protected.push(IdRange::new(from, MessageId(date.upto)));
        }
        from = MessageId(date.upto + 1);
    }
    protected.push(IdRange::new(from, at));
    storage.insert_protected_ranges(&protected)
}

/// Returns whether no `expire` command was applied for a long time between two neighbouring dates. [`super::shift_dates`] has shortened such
/// a pause to exactly one part of the retention that was in force then, or to [`RETENTION_PAUSE_MS`].
fn is_pause(earlier: AgreedTime, later: AgreedTime) -> bool {
    let distance = later.time.0.saturating_sub(earlier.time.0);
    distance == RETENTION_PAUSE_MS || distance.is_multiple_of(DAY_PART_MS)
}

/// Narrows a delivery from before the upgrade to the messages that are known to have been delivered under a retention:
/// those that were sent since the last protected range, and the one with which the receipt ends.
pub(crate) fn narrow(mut delivery: Delivery, protected: &[IdRange]) -> Delivery {
    let at = MessageId(delivery.at);
    let is_legacy = protected.last().is_some_and(|last| at <= last.to);
    if is_legacy && let Some(before) = protected.iter().rfind(|range| range.from <= at) {
        let first_known = MessageId(before.to.0 + 1).min(delivery.range.to);
        delivery.range.from = delivery.range.from.max(first_known);
    }
    delivery
}

/// Removes at most `most` unprotected messages of a room up to `over`, or moves [`Room::oldest`] past a protected range.
/// Returns the number of removed messages.
pub(crate) fn expire_unprotected<S: Storage>(
    storage: &mut S,
    index: u64,
    mut room: Room,
    protected: &[IdRange],
    over: MessageId,
    most: usize,
) -> Result<usize, S::Error> {
    let ahead = &protected[protected.partition_point(|range| range.to < room.oldest)..];
    room.oldest = match ahead {
        [next, ..] if room.oldest < next.from => {
            return expire_from_room(storage, index, room, over.min(MessageId(next.from.0 - 1)), most);
        }
        [current, _, ..] => MessageId(current.to.0 + 1),
        // All later messages were sent after the upgrade, and have a delivery if they expire.
        [_] | [] => MessageId(0),
    };
    storage.set_room(&room)?;
    Ok(0)
}

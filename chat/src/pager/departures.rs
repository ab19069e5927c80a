//! Ends everything with which a member silences pages, when they *depart*: leave the room, or are suspended.
//!
//! One suspension can concern thousands of incidents in each of many rooms, so it only records the departure. That voids the member's
//! earlier snoozes, and the leader ends their acknowledgements with one entry for each room.

use super::schedule::holds;
use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::pager::Incident;
use crate::types::{AccountId, RoomMember};

/// The number of members whose departures a room remembers.
const DEPARTURES_MAX: usize = 1_000;

/// The index of the entry with a member's last departure. The room's own id is the key of one that the leader has yet to act on.
struct Departed(u64);

impl Row for Departed {
    const TABLE: &'static str = "departed";
    type Owner = AccountId;
    type Key = AccountId;
}

encode_fields! { Departed { 0 } }

pub(super) fn record<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    member: &RoomMember,
) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::Departures) || storage.room_paging(room)?.is_none() {
        return Ok(());
    }
    for key in [member.account, room] {
        storage.set_row(room, &key, entry.index, &Departed(entry.index))?;
    }
    entry.announce_timer(room, 0);
    holds::end_maintenance_of(storage, entry, room, member)
}

pub(super) fn has_departed_since<S: Storage>(
    storage: &S,
    room: AccountId,
    account: AccountId,
    index: u64,
) -> Result<bool, S::Error> {
    Ok(storage.row(room, &account)?.is_some_and(|Departed(at)| at > index))
}

/// Returns whether the leader must log [`crate::pager::LeaderRecord::Withdraw`].
pub(super) fn is_withdrawal_due<S: Storage>(storage: &S, room: AccountId) -> Result<bool, S::Error> {
    has_departed_since(storage, room, room, 0)
}

/// Lets the acknowledgements run out, so that the leader ends them in batches that the members' connections can take.
pub(super) fn withdraw_acknowledgements<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
) -> Result<(), S::Error> {
    for incident in storage.incidents(room)? {
        if let Some(account) = incident.acknowledged_by
            && has_departed_since(storage, room, account, incident.version)?
        {
            // With a new version, the end of an echo does not give the acknowledgement its old timer back.
            storage.set_incident(&Incident { timer: Some(entry.timer(1)), version: entry.index, ..incident })?;
        }
    }
    entry.announce_timer(room, 0);
    storage.remove_row::<Departed>(room, &room)?;
    storage.trim_rows::<Departed>(room, DEPARTURES_MAX)
}

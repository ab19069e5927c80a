//! Remembers which rooms have been in `oncall.rooms`, so that a cluster notices when its config has lost them.

use crate::features::Feature;
use crate::storage::encoding::encode_fields;
use crate::storage::rows::CLUSTER;
use crate::storage::{Row, Storage};
use crate::types::AccountId;

#[derive(Default)]
pub(crate) struct ListedRooms {
    pub all: Vec<AccountId>,
    /// Those whose last alert had reached nobody since they were dropped from the list. Nothing reads it, but older formats store it.
    failed: Vec<AccountId>,
}

impl Row for ListedRooms {
    const TABLE: &'static str = "listed";
    type Owner = AccountId;
    type Key = ();
}

encode_fields! { ListedRooms { all, failed } }

pub(crate) fn read<S: Storage>(storage: &S) -> Result<ListedRooms, S::Error> {
    Ok(storage.row(CLUSTER, &())?.unwrap_or_default())
}

/// Records that a room is listed, and forgets the rooms that have ended.
pub(crate) fn add<S: Storage>(storage: &mut S, index: u64, room: AccountId) -> Result<(), S::Error> {
    let ListedRooms { all: before, mut failed } = read(storage)?;
    let mut all = Vec::new();
    for other in before.into_iter().filter(|other| *other != room) {
        all.extend(storage.room(other)?.map(|_| other));
    }
    failed.retain(|other| all.contains(other));
    all.push(room);
    storage.set_row(CLUSTER, &(), index, &ListedRooms { all, failed })
}

/// Records the result of a page in a room that is not listed now, as formats before 20 do.
pub(crate) fn record_page<S: Storage>(
    storage: &mut S,
    index: u64,
    room: AccountId,
    is_accepted: bool,
) -> Result<(), S::Error> {
    let mut rooms = read(storage)?;
    if storage.has_feature(Feature::DroppedRooms) || !rooms.all.contains(&room) {
        return Ok(());
    }
    rooms.failed.retain(|other| *other != room);
    rooms.failed.extend((!is_accepted).then_some(room));
    storage.set_row(CLUSTER, &(), index, &rooms)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MapStorage;

    #[test]
    fn only_formats_before_20_record_a_failed_page() {
        let room = AccountId(3);
        for (format, failed) in [(19, vec![room]), (20, vec![])] {
            let mut state = MapStorage::new();
            state.set_format(format);
            let Ok(()) = add(&mut state, 1, room);
            let Ok(()) = record_page(&mut state, 2, room, false);
            assert_eq!(read(&state).map(|rooms| rooms.failed), Ok(failed));
        }
    }
}

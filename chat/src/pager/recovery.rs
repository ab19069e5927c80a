//! Ends maintenance, acknowledgements and snoozes after `plainsong recover`, because the entries that ended them may be among the lost ones.

use super::incidents::coverage::FlapSnooze;
use super::incidents::tracking;
use super::schedule::holds;
use crate::core::context::ApplyContext;
use crate::core::effect::Effect;
use crate::features::Feature;
use crate::grammar::Millis;
use crate::storage::encoding::encode_fields;
use crate::storage::rows::CLUSTER;
use crate::storage::{Row, Storage};
use crate::types::pager::Incident;
use crate::types::{AccountId, MessageId};

/// The entry of the last recovery.
struct Recovery {
    index: u64,
    time: Millis,
}

impl Row for Recovery {
    const TABLE: &'static str = "recovery";
    type Owner = AccountId;
    type Key = ();
}

encode_fields! { Recovery { index, time } }

/// Returns when the cluster was last restored or recovered.
pub fn last_recovery<S: Storage>(storage: &S) -> Result<Option<Millis>, S::Error> {
    Ok(storage.row(CLUSTER, &())?.map(|Recovery { time, .. }| time))
}

/// It may take long, because no client is connected yet. Before format 19, plain acknowledgements stay.
pub(super) fn end_silences<S: Storage>(storage: &mut S, entry: &mut ApplyContext<'_>) -> Result<(), S::Error> {
    storage.set_row(CLUSTER, &(), entry.index, &Recovery { index: entry.index, time: entry.time })?;
    entry.effects.push(Effect::Recovered { at: MessageId(entry.index), time: entry.time });
    for room in storage.paging_rooms(CLUSTER, usize::MAX)? {
        holds::end_begun_maintenance(storage, entry, room)?;
        let usual = storage.room_paging(room)?.and_then(|paging| paging.ack_timeout).map(|timeout| timeout.millis());
        for incident in storage.incidents(room)? {
            let has_flap_snooze =
                storage.alert_tracking(incident.id)?.snooze.is_some_and(|snooze| snooze.until > entry.time);
            if has_flap_snooze {
                tracking::update(storage, incident.id, |tracking| tracking.snooze = None)?;
            }
            let is_snooze = incident.timer.is_some_and(|timer| has_flap_snooze || Some(timer.millis) != usual);
            if incident.acknowledged_by.is_some() && (is_snooze || storage.has_feature(Feature::NarrowAnswers)) {
                storage.set_incident(&Incident { timer: Some(entry.timer(1)), version: entry.index, ..incident })?;
            }
        }
        entry.announce_timer(room, 0);
    }
    Ok(())
}

/// Lets a snooze across flaps end with the last recovery, if it is older.
pub(super) fn cut_short<S: Storage>(storage: &S, mut one: FlapSnooze) -> Result<FlapSnooze, S::Error> {
    if let Some(Recovery { index, time }) = storage.row(CLUSTER, &())?
        && one.index < index
    {
        one.snooze.until = one.snooze.until.min(time);
    }
    Ok(one)
}

//! Records a room's handoffs, holds and pages as they happen, so that a later change of its schedule cannot rewrite them.

use crate::features::Feature;
use crate::grammar::Millis;
use crate::limits::DUTY_RECORDS_MAX;
use crate::storage::Storage;
use crate::types::AccountId;
use crate::types::pager::{DutyEvent, DutyEventKind, DutyRecord, RoomPaging};

/// The steps of one page can need several log entries. Those follow each other within this time.
const SAME_PAGE_MILLIS: u64 = 5_000;

/// Adds the event that `decide` returns for the last record of its kind, if any.
fn add<S: Storage>(
    storage: &mut S,
    room: AccountId,
    kind: DutyEventKind,
    time: Millis,
    decide: impl FnOnce(Option<DutyRecord>) -> Option<DutyEvent>,
) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::Schedules) {
        return Ok(());
    }
    let last = storage.last_duty_record(room, kind)?;
    let Some(event) = decide(last) else { return Ok(()) };
    let number = last.map_or(0, |last| last.number) + 1;
    storage.add_duty_record(room, &DutyRecord { number, time, event }, DUTY_RECORDS_MAX)
}

pub(super) fn record_handoff<S: Storage>(
    storage: &mut S,
    room: AccountId,
    time: Millis,
    on_call: Option<AccountId>,
    backup: Option<AccountId>,
) -> Result<(), S::Error> {
    let event = DutyEvent::Handoff { on_call, backup };
    add(storage, room, event.kind(), time, |last| last.is_none_or(|last| last.event != event).then_some(event))
}

pub(super) fn record_hold<S: Storage>(
    storage: &mut S,
    room: AccountId,
    time: Millis,
    is_held: bool,
) -> Result<(), S::Error> {
    add(storage, room, DutyEventKind::Hold, time, |last| {
        let was_held = matches!(last, Some(DutyRecord { event: DutyEvent::Hold { is_held: true, .. }, .. }));
        (is_held != was_held).then(|| DutyEvent::Hold { is_held, earlier_millis: total_held(last, time) })
    })
}

pub(crate) fn record_page<S: Storage>(
    storage: &mut S,
    room: AccountId,
    time: Millis,
    paging: &RoomPaging,
    account: AccountId,
) -> Result<(), S::Error> {
    let event = DutyEvent::Page(account);
    let same_page_millis = SAME_PAGE_MILLIS.min(paging.bundling_millis() / 2);
    let is_same_page = |last: DutyRecord| last.event == event && last.time.0.abs_diff(time.0) < same_page_millis;
    add(storage, room, event.kind(), time, |last| (!last.is_some_and(is_same_page)).then_some(event))
}

/// Returns how long all holds have lasted by `time`, given the last record of a hold before it.
fn total_held(last: Option<DutyRecord>, time: Millis) -> u64 {
    match last {
        Some(DutyRecord { time: since, event: DutyEvent::Hold { is_held, earlier_millis }, .. }) => {
            earlier_millis.saturating_add(if is_held { time.0.saturating_sub(since.0) } else { 0 })
        }
        _ => 0,
    }
}

/// Returns for how long the room's pages were held between two times.
pub(crate) fn held_millis<S: Storage>(
    storage: &S,
    room: AccountId,
    from: Millis,
    until: Millis,
) -> Result<u64, S::Error> {
    let Some(last) = storage.duty_record_before(room, DutyEventKind::Hold, until)? else { return Ok(0) };
    let before = total_held(storage.duty_record_before(room, DutyEventKind::Hold, from)?, from);
    Ok(total_held(Some(last), until).saturating_sub(before).min(until.0.saturating_sub(from.0)))
}

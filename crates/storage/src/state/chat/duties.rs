//! Converts between a room's [`Duty`] and its row.

use chat::{AccountId, Duty, Hold, HoldReason, Maintenance, MessageId, Millis, PagingHours};

use super::paging::{account, join, optional, split};

pub(super) fn decode(numbers: [u64; 10], [reason, maintenance, hours]: [&str; 3]) -> Option<Duty> {
    let [_, on_call, handoff_version, notice, forwarded, held_until, hold_version, spent, spent_until, changed] =
        numbers;
    let one_maintenance =
        |[by, since, until]: [u64; 3]| Maintenance { by: AccountId(by), since: Millis(since), until: Millis(until) };
    Some(Duty {
        on_call: account(on_call),
        handoff_version,
        notice: MessageId(notice),
        forwarded: MessageId(forwarded),
        hold: optional(reason, HoldReason::from_token)?.map(|reason| Hold { reason, until: Millis(held_until) }),
        hold_version,
        maintenance: split(maintenance, one_maintenance)?.pop(),
        spent: (spent, Millis(spent_until)),
        hours: optional(hours, PagingHours::parse)?,
        changed: Millis(changed),
    })
}

pub(super) fn encode(room: AccountId, duty: &Duty) -> ([u64; 10], [String; 3]) {
    let (spent, spent_until) = duty.spent;
    let numbers = [
        room.0,
        duty.on_call.unwrap_or_default().0,
        duty.handoff_version,
        duty.notice.0,
        duty.forwarded.0,
        duty.hold.map_or(0, |hold| hold.until.0),
        duty.hold_version,
        spent,
        spent_until.0,
        duty.changed.0,
    ];
    let texts = [
        duty.hold.map(|hold| hold.reason.to_string()).unwrap_or_default(),
        join(duty.maintenance.iter().map(|one| [one.by.0, one.since.0, one.until.0])),
        duty.hours.as_ref().map(ToString::to_string).unwrap_or_default(),
    ];
    (numbers, texts)
}

//! Converts between a room's [`Duty`] and its two rows.

use chat::pager::{Announced, Duty, Hold, HoldReason, Maintenance, PagingHours, PersonalNotice};
use chat::{AccountId, MessageId, Millis};

use super::paging::{account, join, optional, split};

pub(super) fn decode(numbers: [u64; 10], [reason, maintenance, hours]: [&str; 3]) -> Option<Duty> {
    let [_, on_call, handoff_version, notice, forwarded, held_until, hold_version, spent, spent_until, changed] =
        numbers;
    Some(Duty {
        on_call: account(on_call),
        handoff_version,
        notice: MessageId(notice),
        forwarded: MessageId(forwarded),
        hold: optional(reason, HoldReason::from_token)?.map(|reason| Hold { reason, until: Millis(held_until) }),
        hold_version,
        maintenance: read_maintenance(maintenance)?.pop(),
        spent: (spent, Millis(spent_until)),
        hours: optional(hours, PagingHours::parse)?,
        changed: Millis(changed),
        ..Duty::default()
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
        print_maintenance(duty.maintenance.as_slice()),
        duty.hours.as_ref().map(ToString::to_string).unwrap_or_default(),
    ];
    (numbers, texts)
}

/// Decodes a row of `duty_plans`.
pub(super) fn decode_plans(
    [_, version, backup]: [u64; 3],
    [notices, planned]: [&str; 2],
) -> Option<(Announced, Vec<Maintenance>)> {
    let notice = |[account, id, forwarded]: [u64; 3]| PersonalNotice {
        account: AccountId(account),
        id: MessageId(id),
        is_forwarded: forwarded == 1,
    };
    Some((Announced { version, backup: account(backup), notices: split(notices, notice)? }, read_maintenance(planned)?))
}

pub(super) fn encode_plans(room: AccountId, duty: &Duty) -> ([u64; 3], [String; 2]) {
    let Announced { version, backup, notices } = &duty.announced;
    let notices = join(notices.iter().map(|one| [one.account.0, one.id.0, one.is_forwarded.into()]));
    ([room.0, *version, backup.unwrap_or_default().0], [notices, print_maintenance(&duty.planned)])
}

pub(in crate::state) fn read_maintenance(text: &str) -> Option<Vec<Maintenance>> {
    split(text, |[by, since, until]| Maintenance { by: AccountId(by), since: Millis(since), until: Millis(until) })
}

fn print_maintenance(all: &[Maintenance]) -> String {
    join(all.iter().map(|one| [one.by.0, one.since.0, one.until.0]))
}

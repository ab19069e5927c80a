//! The queries behind `absence` and `schedule` that need more than one room's schedule.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::{Bytes, BytesMut};

use super::absences::absentee;
use super::room_schedule::{Schedule, schedule_for_list};
use super::rosters::scheduled_rooms;
use crate::core::context::OrRefused;
use crate::core::rights::{Deed, room_for};
use crate::grammar::{DataLine, Millis};
use crate::limits::SHIFTS_MAX;
use crate::pager::health::listed_rooms;
use crate::storage::Storage;
use crate::types::pager::{Absence, DutyEvent, DutyEventKind, FeedKey};
use crate::types::{AccountId, Name, PasswordFingerprint, Principal, TicketHash};

/// One answer counts at most this many pages.
const COUNTED_PAGES_MAX: usize = 1_000;

pub(crate) fn absences<S: Storage>(storage: &S, names: &[Name]) -> Result<Vec<(Name, Absence)>, S::Error> {
    let mut found = Vec::new();
    for name in names {
        let Some(account) = storage.account_id(name)? else { continue };
        let mut absences = storage.absences(account)?;
        absences.sort_by_key(|absence| absence.from);
        found.extend(absences.into_iter().map(|absence| (name.clone(), absence)));
    }
    Ok(found)
}

pub(crate) fn rooms_of<S: Storage>(
    storage: &S,
    me: &Principal,
    name: Option<&Name>,
    now: Millis,
) -> OrRefused<(AccountId, Vec<Name>), S> {
    let account = absentee(storage, me, name)?.id;
    Ok((account, scheduled_rooms(storage, account, now)?))
}

/// Returns the account's rooms that have settings for paging, which a first incident or heartbeat gives them too, or are listed.
pub(crate) fn own_paging_rooms<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<Name>, S::Error> {
    let listed = listed_rooms::read(storage)?.all;
    let mut names = Vec::new();
    for (room, _) in storage.rooms_of(account, usize::MAX)? {
        // This does not read the settings, which can be long.
        if listed.contains(&room) || storage.paging_rooms(AccountId(room.0 - 1), 1)? == [room] {
            names.extend(storage.name_of(room)?);
        }
    }
    Ok(names)
}

pub(crate) fn duties<S: Storage>(storage: &S, account: AccountId, room: &Name) -> OrRefused<Schedule, S> {
    Ok(schedule_for_list(storage, room_for(storage, account, Deed::ReadSchedule, room)?.id)?)
}

pub(crate) fn check_feed_key<S: Storage>(
    storage: &S,
    name: &Name,
    hash: TicketHash,
) -> Result<Option<Principal>, S::Error> {
    let Some(account) = storage.account(name)? else { return Ok(None) };
    // A suspension changes the fingerprint too.
    let valid = FeedKey { hash, password_fingerprint: PasswordFingerprint::of(account.password.as_ref()) };
    let is_valid = storage.feed_key(account.id)? == Some(valid);
    Ok(is_valid.then_some(Principal { name: account.name, id: account.id }))
}

pub(crate) fn past<S: Storage>(
    storage: &S,
    account: AccountId,
    room: &Name,
    period: Range<Millis>,
) -> OrRefused<(Bytes, u64, Option<Millis>), S> {
    let room = room_for(storage, account, Deed::ReadSchedule, room)?.id;
    let handoffs = storage.duty_records(room, DutyEventKind::Handoff, period.clone(), SHIFTS_MAX + 1)?;
    let pages = storage.duty_records(room, DutyEventKind::Page, period.clone(), COUNTED_PAGES_MAX + 1)?;
    let first_left_out = handoffs.get(SHIFTS_MAX).into_iter().chain(pages.get(COUNTED_PAGES_MAX));
    let next = first_left_out.map(|record| record.time.max(Millis(period.start.0 + 1))).min();
    let end = next.unwrap_or(period.end);
    let name = |account: Option<AccountId>| -> Result<String, S::Error> {
        let name = account.map_or(Ok(None), |account| storage.name_of(account))?;
        Ok(name.map(|name| name.to_string()).unwrap_or_default())
    };

    let mut lines = BytesMut::new();
    let mut count = 0;
    let earlier = storage.duty_record_before(room, DutyEventKind::Handoff, period.start)?;
    let mut records = earlier.into_iter().chain(handoffs).peekable();
    while let Some(record) = records.next() {
        let from = record.time.max(period.start);
        let until = records.peek().map_or(end, |following| following.time.min(end));
        if let DutyEvent::Handoff { on_call: on_call @ Some(_), backup } = record.event
            && from < until
        {
            DataLine::Duty { on_call: &name(on_call)?, backup: &name(backup)?, from, until: Some(until) }
                .write(&mut lines);
            count += 1;
        }
    }
    let mut counts = BTreeMap::<AccountId, u64>::new();
    for record in pages.iter().filter(|record| record.time < end) {
        if let DutyEvent::Page(account) = record.event {
            *counts.entry(account).or_default() += 1;
        }
    }
    for (account, count) in counts {
        DataLine::Pages { name: &name(Some(account))?, count }.write(&mut lines);
    }
    Ok((lines.freeze(), count, next))
}

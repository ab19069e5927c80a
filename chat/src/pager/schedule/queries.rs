//! The queries behind `absence` and `schedule` that need more than one room's schedule.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::{Bytes, BytesMut};

use super::absences::absentee;
use super::entries::{self, ScheduleEntries};
use super::room_schedule::{Schedule, schedule_for_list};
use super::rosters::scheduled_rooms;
use crate::limits::SHIFTS_MAX;
use crate::pager::arguments::DraftRotation;
use crate::requests::rooms::membership::room_and_membership;
use crate::rules::context::OrRefused;
use crate::{
    Absence, AccountId, DataLine, DutyEvent, DutyEventKind, FeedKey, Millis, Name, PasswordFingerprint, Principal,
    Storage, TicketHash,
};

/// One answer counts at most this many pages.
const COUNTED_PAGES_MAX: usize = 1_000;

/// A query about people's duties.
#[derive(Clone, Debug)]
pub enum DutyQuery {
    /// Lists the absences of the accounts with these names.
    Absences(Vec<Name>),
    /// Lists the rooms in which an account, or for an admin the named one, is scheduled after this time.
    Rooms(Principal, Option<Name>, Millis),
    /// For a member: reads the schedule of one of those rooms.
    Schedule(AccountId, Name),
    /// For a member: prints the recorded duties and pages of a room, from the start of a period on.
    Past(AccountId, Name, Range<Millis>),
    /// For a member: reads a room's entries that end after this time, perhaps with another rotation.
    Entries(AccountId, Name, Option<Box<DraftRotation>>, Millis),
    /// Checks that this is the hash of the key for the calendar of the account with this name.
    FeedKey(Name, TicketHash),
}

/// The answer to the [`DutyQuery`] of the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DutyAnswer {
    /// The absences, also some that have ended. Those of one account are in the order of their starts.
    Absences(Vec<(Name, Absence)>),
    /// The account, and the names of its rooms.
    Rooms(AccountId, Vec<Name>),
    /// The schedule.
    Schedule(Box<Schedule>),
    /// The lines, the number of duties in them, and the start of the rest of the period, if they do not cover all of it.
    Past(Bytes, u64, Option<Millis>),
    /// The entries.
    Entries(Box<ScheduleEntries>),
    /// The account, if the key is valid.
    FeedKey(Option<Principal>),
}

pub(crate) fn answer<S: Storage>(storage: &S, query: &DutyQuery) -> OrRefused<DutyAnswer, S> {
    Ok(match query {
        DutyQuery::Absences(names) => {
            let mut found = Vec::new();
            for name in names {
                let Some(account) = storage.account_id(name)? else { continue };
                let mut absences = storage.absences(account)?;
                absences.sort_by_key(|absence| absence.from);
                found.extend(absences.into_iter().map(|absence| (name.clone(), absence)));
            }
            DutyAnswer::Absences(found)
        }
        DutyQuery::Rooms(me, name, now) => {
            let account = absentee(storage, me, name.as_ref())?.id;
            DutyAnswer::Rooms(account, scheduled_rooms(storage, account, *now)?)
        }
        DutyQuery::Schedule(account, room) => DutyAnswer::Schedule(Box::new(schedule_for_list(
            storage,
            room_and_membership(storage, *account, room)?.0.id,
        )?)),
        DutyQuery::Past(account, room, period) => {
            past(storage, room_and_membership(storage, *account, room)?.0.id, period.clone())?
        }
        DutyQuery::Entries(account, room, draft, now) => {
            DutyAnswer::Entries(Box::new(entries::read(storage, *account, room, draft.as_deref(), *now)?))
        }
        DutyQuery::FeedKey(name, hash) => {
            let Some(account) = storage.account(name)? else { return Ok(DutyAnswer::FeedKey(None)) };
            // A suspension changes the fingerprint too.
            let valid =
                FeedKey { hash: *hash, password_fingerprint: PasswordFingerprint::of(account.password.as_ref()) };
            let is_valid = storage.feed_key(account.id)? == Some(valid);
            DutyAnswer::FeedKey(is_valid.then_some(Principal { name: account.name, id: account.id }))
        }
    })
}

fn past<S: Storage>(storage: &S, room: AccountId, period: Range<Millis>) -> Result<DutyAnswer, S::Error> {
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
    Ok(DutyAnswer::Past(lines.freeze(), count, next))
}

//! The rules of absences, swaps and the key of an account's calendar. They need [`Feature::Schedules`].
//!
//! ```text
//! 66|2027-02-01T00:00:00.000Z|1w          adds an absence; without a start, it begins with its entry
//! 66|remove|52                            removes the absence that entry 52 has added
//! 66|for|bob||3d                          either of those for another account, by an admin
//! 67|#ops|bob||8h|cy|2027-02-01T…|8h      adds two overrides
//! 68|#ops|remove|53                       removes the override or the swap 53
//! 68|key|<SHA-256 of the key>             sets the key, or removes it if the hash is empty
//! ```

use std::fmt::{self, Write};

use super::absence_notices::AbsenceNotice;
use super::entries::EntryOrigin;
use super::rosters::scheduled_rooms;
use super::rotations;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::require_admin;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::features::Feature;
use crate::grammar::numbers::{ABSENCE, SCHEDULE, SWAP};
use crate::grammar::{ErrCode, OkLine, Refusal, number};
use crate::limits::{ABSENCES_MAX, OVERRIDES_MAX, PAGING_DURATION_MILLIS_MAX, ROTATION_NAMES_MAX};
use crate::pager::arguments::{Period, Until};
use crate::pager::fields::{OrEmpty, TOO_SHORT, optional, read_room};
use crate::storage::Storage;
use crate::types::pager::{Absence, FeedKey};
use crate::types::{Name, PasswordFingerprint, Principal, TicketHash};

/// A change of an absence lists each of the account's rooms. This is the default limit on them.
const ABSENCE_ROWS: usize = 1_000;

/// A change that `absence`, `swap` or `schedule` asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScheduleChange {
    /// Adds an absence of the account, or for an admin of the named one. The outcome is [`Outcome::Counted`] with its id.
    AddAbsence(Option<Name>, Period),
    /// Removes such an absence by its id.
    RemoveAbsence(Option<Name>, u64),
    /// Adds an override for each of these two members of the room.
    Swap(Name, [(Name, Period); 2]),
    /// Sets the key of the account's calendar to that with this hash, or removes it.
    FeedKey(Option<TicketHash>),
    /// Removes the room's override or swap with this id.
    RemoveEntry(Name, u64),
}

/// Returns the account whose absences `me` wants to change or preview. Only an admin may name one, because an absence covers all rooms.
pub(super) fn absentee<S: Storage>(storage: &S, me: &Principal, name: Option<&Name>) -> OrRefused<Principal, S> {
    let Some(name) = name.filter(|name| **name != me.name) else { return Ok(me.clone()) };
    require_admin(storage, me.id)?;
    Ok(Principal { id: storage.account_id(name)?.ok_or(Refused(ErrCode::NoSuchUser))?, name: name.clone() })
}

fn add_absence<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    who: &Principal,
    period: &Period,
) -> OrRefused<Outcome, S> {
    // Only its rooms can tell a person of it.
    if who != me && scheduled_rooms(storage, who.id, entry.time)?.is_empty() {
        return Err(Refused(ErrCode::NotAMember));
    }
    let period = period.at(entry.time).filter(|period| period.end.0 - period.start.0 <= PAGING_DURATION_MILLIS_MAX);
    let period = period.ok_or(Refused(ErrCode::BadRequest))?;
    let mut absences = storage.absences(who.id)?;
    if absences.len() >= ABSENCES_MAX {
        let ended = absences.iter().position(|absence| absence.until <= entry.time);
        absences.remove(ended.ok_or(Refused(ErrCode::TooMany))?);
    }
    let absence = Absence { id: entry.index, from: period.start, until: period.end };
    absences.push(absence);
    if !AbsenceNotice::new(who.id, me.id, absence, true).try_send(storage, entry)? {
        return Ok(Outcome::Unfinished);
    }
    store_absences(storage, who, &absences)?;
    if who != me {
        storage.set_row(
            who.id,
            &absence.id,
            entry.index,
            &EntryOrigin { author: Some(me.id), ..EntryOrigin::default() },
        )?;
    }
    Ok(Outcome::Counted(absence.id))
}

/// Returns the account's absences without the one with this id, and that one.
fn without_absence<S: Storage>(storage: &S, me: &Principal, id: u64) -> OrRefused<(Vec<Absence>, Absence), S> {
    let mut absences = storage.absences(me.id)?;
    let position = absences.iter().position(|absence| absence.id == id).ok_or(Refused(ErrCode::BadRequest))?;
    let removed = absences.remove(position);
    Ok((absences, removed))
}

fn store_absences<S: Storage>(storage: &mut S, who: &Principal, absences: &[Absence]) -> Result<(), S::Error> {
    if storage.has_feature(Feature::ScheduleEntries) {
        for gone in storage.absences(who.id)?.iter().filter(|old| !absences.contains(old)) {
            storage.remove_row::<EntryOrigin>(who.id, &gone.id)?;
        }
    }
    storage.set_absences(who.id, absences)
}

impl Rule for Box<ScheduleChange> {
    const KIND: ChangeKind = ChangeKind::Oncall;

    fn read(op: &str, args: &str) -> Option<Self> {
        if ![ABSENCE, SWAP, SCHEDULE].contains(&op) {
            return None;
        }
        let shift = |name, from, until| Some((Name::from_log(name).ok()?, Period::read(from, until)?));
        Some(Box::new(match (op, &args.split('|').collect::<Vec<_>>()[..]) {
            (ABSENCE, &["remove", id]) => ScheduleChange::RemoveAbsence(None, number::parse(id)?),
            (ABSENCE, &[from, until]) => ScheduleChange::AddAbsence(None, Period::read(from, until)?),
            (ABSENCE, &["for", name, "remove", id]) => {
                ScheduleChange::RemoveAbsence(Some(Name::from_log(name).ok()?), number::parse(id)?)
            }
            (ABSENCE, &["for", name, from, until]) => {
                ScheduleChange::AddAbsence(Some(Name::from_log(name).ok()?), Period::read(from, until)?)
            }
            (SWAP, &[room, first, first_from, first_until, second, second_from, second_until]) => {
                let shifts = [shift(first, first_from, first_until)?, shift(second, second_from, second_until)?];
                ScheduleChange::Swap(read_room(room)?, shifts)
            }
            (SCHEDULE, &[room, "remove", id]) => ScheduleChange::RemoveEntry(read_room(room)?, number::parse(id)?),
            (SCHEDULE, &["key", hash]) => ScheduleChange::FeedKey(optional(hash, TicketHash::parse)?),
            _ => return None,
        }))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        match &**self {
            ScheduleChange::AddAbsence(None, period) => write!(out, "{ABSENCE}|{period}"),
            ScheduleChange::RemoveAbsence(None, id) => write!(out, "{ABSENCE}|remove|{id}"),
            ScheduleChange::AddAbsence(Some(name), period) => write!(out, "{ABSENCE}|for|{name}|{period}"),
            ScheduleChange::RemoveAbsence(Some(name), id) => write!(out, "{ABSENCE}|for|{name}|remove|{id}"),
            ScheduleChange::Swap(room, shifts) => {
                write!(out, "{SWAP}|{room}")?;
                shifts.iter().try_for_each(|(name, period)| write!(out, "|{name}|{period}"))
            }
            ScheduleChange::RemoveEntry(room, id) => write!(out, "{SCHEDULE}|{room}|remove|{id}"),
            ScheduleChange::FeedKey(hash) => write!(out, "{SCHEDULE}|key|{}", OrEmpty(hash)),
        }
    }

    /// This does not check the periods, which depend on the leader's stamps.
    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        match &**self {
            ScheduleChange::FeedKey(_) => Ok(()),
            ScheduleChange::AddAbsence(name, _) => absentee(storage, me, name.as_ref()).map(drop),
            ScheduleChange::RemoveAbsence(name, id) => {
                without_absence(storage, &absentee(storage, me, name.as_ref())?, *id).map(drop)
            }
            ScheduleChange::RemoveEntry(room, id) => rotations::without_entry(storage, me, room, *id).map(drop),
            ScheduleChange::Swap(room, shifts) => shifts.iter().try_for_each(|(name, period)| {
                rotations::check_override(storage, me, room, name, Some(period)).map(drop)
            }),
        }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let is_too_short = |(_, period): &(Name, Period)| matches!(&period.until, Until::After(length) if !entry.allows_duration(length));
        match &**self {
            _ if !storage.has_feature(Feature::Schedules) => Err(Refused(ErrCode::BadRequest)),
            ScheduleChange::AddAbsence(name, period) => {
                add_absence(storage, entry, me, &absentee(storage, me, name.as_ref())?, period)
            }
            ScheduleChange::RemoveAbsence(name, id) => {
                let who = absentee(storage, me, name.as_ref())?;
                let (absences, removed) = without_absence(storage, &who, *id)?;
                if !AbsenceNotice::new(who.id, me.id, removed, false).try_send(storage, entry)? {
                    return Ok(Outcome::Unfinished);
                }
                store_absences(storage, &who, &absences)?;
                Ok(Outcome::Noted)
            }
            ScheduleChange::Swap(_, shifts) if shifts.iter().any(is_too_short) => Err(Refused(ErrCode::BadRequest)),
            ScheduleChange::Swap(room, shifts) => rotations::swap(storage, entry, me, room, shifts),
            ScheduleChange::RemoveEntry(room, id) => rotations::remove_entry(storage, entry, me, room, *id),
            ScheduleChange::FeedKey(hash) => {
                let password = storage.account(&me.name)?.and_then(|account| account.password);
                let password_fingerprint = PasswordFingerprint::of(password.as_ref());
                storage.set_feed_key(me.id, hash.map(|hash| FeedKey { hash, password_fingerprint }))?;
                Ok(Outcome::Noted)
            }
        }
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        let text = match (code, &**self) {
            (ErrCode::BadRequest, ScheduleChange::AddAbsence(..)) => {
                "the absence would end in the past, or last longer than 366 days".to_owned()
            }
            (ErrCode::TooMany, ScheduleChange::AddAbsence(..)) => {
                format!("an account has at most {ABSENCES_MAX} absences that have not ended; 'absence' lists yours")
            }
            (ErrCode::Forbidden, ScheduleChange::AddAbsence(..) | ScheduleChange::RemoveAbsence(..)) => {
                "an absence covers all rooms, so only an admin can change another's; add an override instead".to_owned()
            }
            (ErrCode::NotAMember, ScheduleChange::AddAbsence(Some(name), _)) => format!("{name} is in no schedule"),
            (ErrCode::BadRequest, ScheduleChange::RemoveAbsence(Some(name), _)) => {
                format!("{name} has no absence with this id")
            }
            (ErrCode::BadRequest, ScheduleChange::RemoveAbsence(..)) => {
                "you have no absence with this id; 'absence' lists yours".to_owned()
            }
            (ErrCode::BadRequest, ScheduleChange::Swap(..)) => format!("a shift would end in the past, or {TOO_SHORT}"),
            (ErrCode::Forbidden, ScheduleChange::Swap(_, [(first, _), (second, _)])) => {
                format!("{first} or {second} is suspended, and cannot be paged")
            }
            (ErrCode::NotAMember, ScheduleChange::Swap(_, [(first, _), (second, _)])) => {
                format!("you, {first} and {second} must be members of this room")
            }
            (ErrCode::TooMany, ScheduleChange::Swap(..)) => {
                format!("a room has at most {OVERRIDES_MAX} overrides; remove some with override|#room|name")
            }
            (ErrCode::BadRequest, ScheduleChange::RemoveEntry(room, _)) => {
                format!("no override or swap has this id; 'schedule|{room}|entries' lists them")
            }
            (_, ScheduleChange::Swap(room, _)) => return Refusal::about(code, room.as_str()),
            _ => return Refusal::of(code),
        };
        Refusal::new(code, text)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        match (&**self, outcome) {
            (ScheduleChange::AddAbsence(..), Outcome::Counted(id)) => Some(OkLine::Absence { id: *id }),
            (ScheduleChange::RemoveAbsence(..), Outcome::Noted) => Some(OkLine::AbsenceRemoved),
            (ScheduleChange::Swap(room, _), Outcome::RoomSet) => Some(OkLine::Swap { room: room.as_str() }),
            (ScheduleChange::RemoveEntry(..), Outcome::RoomSet) => Some(OkLine::EntryRemoved),
            (ScheduleChange::FeedKey(None), Outcome::Noted) => Some(OkLine::ScheduleKey { key: "" }),
            _ => None,
        }
    }

    fn concerns(&self, name: &Name) -> bool {
        match &**self {
            ScheduleChange::Swap(room, shifts) => room == name || shifts.iter().any(|(named, _)| named == name),
            ScheduleChange::RemoveEntry(named, _)
            | ScheduleChange::AddAbsence(Some(named), _)
            | ScheduleChange::RemoveAbsence(Some(named), _) => named == name,
            _ => false,
        }
    }

    fn cost(&self) -> Cost {
        Cost::PerRow(match &**self {
            ScheduleChange::AddAbsence(..) | ScheduleChange::RemoveAbsence(..) => ABSENCE_ROWS,
            ScheduleChange::Swap(..) | ScheduleChange::RemoveEntry(..) => ROTATION_NAMES_MAX,
            ScheduleChange::FeedKey(_) => 1,
        })
    }
}

//! The rules of holds: `maintenance`, a room's paging hours, and the leader's entry that begins or ends a hold.
//!
//! The steps of held incidents stay due. When the hold ends, they all start a new round, so that one page covers them. Because the leader
//! logs each hold, a page's confirmation, `status` and the watchdog need no time zones, and a hold that is never ended shows as overdue.

use std::fmt::{self, Write};

use super::duty_records;
use super::held::{Holding, HoursFor};
use super::target_setting::targeted_by;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, may, room_for};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::features::Feature;
use crate::grammar::numbers::{MAINTENANCE, SET};
use crate::grammar::{ErrCode, Millis, OkLine, Refusal, notice_time, split_field};
use crate::limits::{
    INCIDENTS_MAX, MEMBER_MAINTENANCE_HOURS_MAX, MENTIONS_MAX, PAGING_DURATION_MILLIS_MAX, PLANNED_MAINTENANCE_MAX,
};
use crate::pager::arguments::{Period, Until, read_time};
use crate::pager::calls;
use crate::pager::fields::{OrEmpty, TOO_SHORT, optional, read_room};
use crate::pager::incidents::events::register_room;
use crate::storage::Storage;
use crate::types::pager::{Duty, Hold, HoldReason, Maintenance, PagingHours, TimeSpan};
use crate::types::{AccountId, EventKind, Name, Principal, Room, RoomMember};

const HOUR_MILLIS: u64 = 60 * 60 * 1_000;
const MEMBER_MILLIS_MAX: u64 = MEMBER_MAINTENANCE_HOURS_MAX * HOUR_MILLIS;
/// The limit on the sum has a minute to spare, so that a member can correct a duration. That minute is spent like any other.
const SPENT_MILLIS_MAX: u64 = MEMBER_MILLIS_MAX + 60_000;

/// A request that changes when a room's pages are held.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HoldRequest {
    /// The room whose pages are held.
    pub room: Name,
    /// What the request sets.
    pub change: HoldChange,
}

/// A reason for holds with its new value. `None` removes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HoldChange {
    /// `maintenance`: holds pages for this long from now.
    Maintenance(Option<TimeSpan>),
    /// `maintenance` with a start: holds pages for that period.
    Plan(Period),
    /// `maintenance` with a start and `0`: cancels the maintenance that was planned for that time.
    Cancel(Millis),
    /// `set|#room|hours`: holds pages outside these hours.
    Hours(Option<PagingHours>),
    /// `set|#room|hours_for`: what those hours hold.
    HoursFor(HoursFor),
}

impl HoldRequest {
    fn permitted_room<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<Room, S> {
        let sets_hours = matches!(self.change, HoldChange::Hours(_) | HoldChange::HoursFor(_));
        room_for(storage, me.id, if sets_hours { Deed::SetSchedule } else { Deed::Cover }, &self.room)
    }
}

impl Rule for Box<HoldRequest> {
    const KIND: ChangeKind = ChangeKind::Oncall;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (room, value) = split_field(args)?;
        let change = match op {
            MAINTENANCE if value == "0" => HoldChange::Maintenance(None),
            MAINTENANCE => match split_field(value) {
                None => HoldChange::Maintenance(Some(TimeSpan::parse(value)?)),
                Some((from, "0")) => HoldChange::Cancel(read_time(from)?),
                Some((from, until)) => HoldChange::Plan(Period::read(from, until)?),
            },
            SET => match split_field(value)? {
                ("hours", hours) => HoldChange::Hours(optional(hours, PagingHours::parse)?),
                ("hours_for", word) => HoldChange::HoursFor(HoursFor::from_token(word)?),
                _ => return None,
            },
            _ => return None,
        };
        Some(Box::new(HoldRequest { room: read_room(room)?, change }))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        let room = &self.room;
        match &self.change {
            HoldChange::Maintenance(None) => write!(out, "{MAINTENANCE}|{room}|0"),
            HoldChange::Maintenance(Some(duration)) => write!(out, "{MAINTENANCE}|{room}|{duration}"),
            HoldChange::Plan(period) => write!(out, "{MAINTENANCE}|{room}|{period}"),
            HoldChange::Cancel(from) => write!(out, "{MAINTENANCE}|{room}|{from}|0"),
            HoldChange::Hours(hours) => write!(out, "{SET}|{room}|hours|{}", OrEmpty(hours)),
            HoldChange::HoursFor(word) => write!(out, "{SET}|{room}|hours_for|{word}"),
        }
    }

    /// This does not check the duration, which depends on the leader's stamps.
    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.permitted_room(storage, me).map(drop)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let room = self.permitted_room(storage, me)?;
        let feature = match &self.change {
            HoldChange::Plan(_) | HoldChange::Cancel(_) => Feature::Schedules,
            HoldChange::Hours(Some(hours)) if hours.periods.len() > 1 => Feature::Schedules,
            HoldChange::Maintenance(_) | HoldChange::Hours(_) => Feature::Duties,
            HoldChange::HoursFor(_) => Feature::HoursFor,
        };
        if !storage.has_feature(feature) {
            return Err(Refused(ErrCode::BadRequest));
        }
        let mut duty = storage.duty(room.id)?;
        let now = duty.time_at(entry.time);
        let before = Holding::read(storage, room.id)?;
        let deed = match &self.change {
            HoldChange::Maintenance(Some(duration))
            | HoldChange::Plan(Period { until: Until::After(duration), .. })
                if !entry.allows_duration(duration) =>
            {
                return Err(Refused(ErrCode::BadRequest));
            }
            HoldChange::Maintenance(Some(duration)) => {
                let until = Millis(now.0.saturating_add(duration.millis()));
                let is_running = duty.maintenance_at(now).is_some();
                duty = with_maintenance(
                    duty,
                    may(storage, me.id, Deed::HoldLong, &room)?,
                    Maintenance { by: me.id, since: now, until },
                )
                .ok_or(Refused(ErrCode::Forbidden))?;
                let verb = if is_running { "set maintenance to end in" } else { "started maintenance for" };
                format!("{verb} {duration}: pages are held until {}", notice_time(until))
            }
            HoldChange::Plan(period) => {
                plan(&mut duty, may(storage, me.id, Deed::HoldLong, &room)?, me.id, period, now).map_err(Refused)?
            }
            HoldChange::Cancel(from) => {
                let position = duty.planned.iter().position(|planned| planned.since == *from);
                duty.planned.remove(position.ok_or(Refused(ErrCode::BadRequest))?);
                format!("cancelled the maintenance that was planned for {}", notice_time(*from))
            }
            HoldChange::Maintenance(None) if duty.maintenance.is_none() => return Ok(Outcome::RoomSet),
            HoldChange::Maintenance(None) => {
                end_maintenance(&mut duty, now);
                expire_hold(&mut duty, HoldReason::Maintenance, now);
                "ended maintenance".to_owned()
            }
            HoldChange::Hours(hours) if *hours == duty.hours => return Ok(Outcome::RoomSet),
            HoldChange::Hours(hours) => {
                duty.hours.clone_from(hours);
                expire_hold(&mut duty, HoldReason::Hours, now);
                match hours {
                    Some(hours) => {
                        let mut hours = hours.to_string();
                        if storage.has_feature(Feature::Schedules) {
                            hours = hours.replace('[', " (").replace(']', ")");
                        }
                        format!("set the paging hours to {hours}. Outside them, {} are held", before.hours_for.noun())
                    }
                    None => "removed the paging hours".to_owned(),
                }
            }
            HoldChange::HoursFor(hours_for) if *hours_for == before.hours_for => return Ok(Outcome::RoomSet),
            &HoldChange::HoursFor(hours_for) => {
                storage.set_row(room.id, &(), entry.index, &hours_for)?;
                Holding { hours_for, ..before }.release(storage, entry, room.id, before)?;
                match hours_for {
                    HoursFor::All => "let paging hours hold incidents of any severity".to_owned(),
                    HoursFor::Warnings => "let paging hours hold only warnings".to_owned(),
                }
            }
        };
        register_room(storage, room.id)?;
        // The paging hours also decide this room's place among the targets of others.
        for other in targeted_by(storage, room.id)? {
            entry.announce_timer(other, 0);
        }
        entry.effects.push(Effect::Event(entry.event(&room.name, EventKind::OnCall, &me.name, "")));
        let concerned = duty.on_call.or(room.owner).filter(|account| *account != me.id);
        entry.tell_of_change(storage, room.id, format!("{} {deed}.", me.name), concerned)?;
        store(storage, entry, room.id, duty, now)?;
        Ok(Outcome::RoomSet)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        let text = match (code, &self.change) {
            (ErrCode::Forbidden, HoldChange::Maintenance(_) | HoldChange::Plan(_)) => format!(
                "only the owner of the room may extend maintenance beyond {MEMBER_MAINTENANCE_HOURS_MAX} hours in all, which \
                 includes recent maintenance; choose a shorter duration, or ask the owner"
            ),
            (ErrCode::Forbidden, HoldChange::Hours(_) | HoldChange::HoursFor(_)) => {
                "only the owner of the room may do that".to_owned()
            }
            (ErrCode::TooMany, _) => {
                format!("a room can plan maintenance at most {PLANNED_MAINTENANCE_MAX} times ahead")
            }
            (ErrCode::BadRequest, HoldChange::Plan(_)) => {
                format!("the maintenance would end in the past or last longer than 366 days, or {TOO_SHORT}")
            }
            (ErrCode::BadRequest, HoldChange::Cancel(_)) => {
                format!("no maintenance is planned for that time; 'schedule|{}' lists the plans", self.room)
            }
            (ErrCode::BadRequest, _) => TOO_SHORT.to_owned(),
            _ => return Refusal::about(code, self.room.as_str()),
        };
        Refusal::new(code, text)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        let room = self.room.as_str();
        (*outcome == Outcome::RoomSet).then_some(match self.change {
            HoldChange::Maintenance(_) | HoldChange::Plan(_) | HoldChange::Cancel(_) => OkLine::Maintenance { room },
            HoldChange::Hours(_) | HoldChange::HoursFor(_) => OkLine::Set { room },
        })
    }

    fn concerns(&self, name: &Name) -> bool {
        self.room == *name
    }

    fn cost(&self) -> Cost {
        Cost::Flat(if matches!(self.change, HoldChange::HoursFor(_)) { INCIDENTS_MAX } else { MENTIONS_MAX })
    }
}

/// Stores a duty whose hold or its reasons have changed at the time `now`.
fn store<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    duty: Duty,
    now: Millis,
) -> Result<(), S::Error> {
    duty_records::record_hold(storage, room, now, duty.hold.is_some())?;
    storage.set_duty(room, &Duty { hold_version: entry.index, changed: now, ..duty })?;
    calls::report_held(storage, entry, room)
}

/// Starts maintenance or moves its end. Returns `None` if that is too long.
fn with_maintenance(mut duty: Duty, may_hold_long: bool, maintenance: Maintenance) -> Option<Duty> {
    let Maintenance { since: now, until, .. } = maintenance;
    let millis = until.0 - now.0;
    let shortens = duty.maintenance_at(now).is_some_and(|running| until <= running.until);
    end_maintenance(&mut duty, now);
    // Each whole hour without maintenance gives one back. So a short break gains nothing, and a nightly window never adds up.
    let (spent, ended) = duty.spent;
    let spent = spent.saturating_sub(now.0.saturating_sub(ended.0) / HOUR_MILLIS * HOUR_MILLIS);
    let is_too_long = millis > MEMBER_MILLIS_MAX || spent + millis > SPENT_MILLIS_MAX;
    if is_too_long && !shortens && !may_hold_long {
        return None;
    }
    let hold = Some(Hold { reason: HoldReason::Maintenance, until });
    Some(Duty { spent: (spent, now), maintenance: Some(maintenance), hold, ..duty })
}

/// Plans maintenance in place of any with the same start, and describes that. The members' limit on the sum applies when it begins.
fn plan(duty: &mut Duty, may_hold_long: bool, by: AccountId, period: &Period, now: Millis) -> Result<String, ErrCode> {
    let period = period.at(now).ok_or(ErrCode::BadRequest)?;
    let (since, until) = (period.start, period.end);
    let millis = until.0 - since.max(now).0;
    if millis > PAGING_DURATION_MILLIS_MAX {
        return Err(ErrCode::BadRequest);
    }
    if millis > MEMBER_MILLIS_MAX && !may_hold_long {
        return Err(ErrCode::Forbidden);
    }
    duty.planned.retain(|planned| planned.since != since);
    if duty.planned.len() >= PLANNED_MAINTENANCE_MAX {
        return Err(ErrCode::TooMany);
    }
    duty.planned.push(Maintenance { by, since, until });
    duty.planned.sort_by_key(|planned| planned.since);
    Ok(format!("planned maintenance from {} until {}", notice_time(since), notice_time(until)))
}

/// Applies the leader's finding that the maintenance which was planned for the time `since` is due.
pub(crate) fn begin_planned<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    since: Millis,
) -> Result<(), S::Error> {
    let mut duty = storage.duty(room.id)?;
    let Some(position) = duty.planned.iter().position(|planned| planned.since == since) else { return Ok(()) };
    let Maintenance { by, until, .. } = duty.planned.remove(position);
    let now = duty.time_at(entry.time).max(since);
    // Its member may have departed before the upgrade.
    let is_void = storage.has_feature(Feature::Departures) && !super::rosters::is_available(storage, room.id, by)?;
    // It must not shorten maintenance that is in progress, and it may have passed while the cluster was down.
    if !is_void && until > duty.maintenance_at(now).map_or(now, |running| running.until) {
        let may_hold_long = may(storage, by, Deed::HoldLong, room)?;
        let line = match with_maintenance(duty.clone(), may_hold_long, Maintenance { by, since: now, until }) {
            Some(started) => {
                duty = started;
                format!("Planned maintenance has begun: pages are held until {}.", notice_time(until))
            }
            None => format!(
                "Planned maintenance has not begun, because members can hold pages for only {MEMBER_MAINTENANCE_HOURS_MAX} hours in all."
            ),
        };
        entry.tell_of_change(storage, room.id, line, duty.on_call.or(room.owner))?;
    }
    entry.announce_timer(room.id, 0);
    store(storage, entry, room.id, duty, now)
}

/// Ends the maintenance that a departing member has started, and cancels what they have planned.
pub(crate) fn end_maintenance_of<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    member: &RoomMember,
) -> Result<(), S::Error> {
    let mut duty = storage.duty(room)?;
    let is_theirs = |maintenance: &Maintenance| maintenance.by == member.account;
    if !duty.maintenance.iter().chain(&duty.planned).any(is_theirs) {
        return Ok(());
    }
    let now = duty.time_at(entry.time);
    duty.planned.retain(|planned| !is_theirs(planned));
    if duty.maintenance.as_ref().is_some_and(is_theirs) {
        end_maintenance(&mut duty, now);
        expire_hold(&mut duty, HoldReason::Maintenance, now);
    }
    let line = format!(
        "The maintenance that {} had started or planned is cancelled, because they have left or are suspended.",
        member.name
    );
    entry.tell_of_change(storage, room, line, duty.on_call)?;
    store(storage, entry, room, duty, now)
}

/// Ends the maintenance of a recovered room, and the plans whose time has come.
pub(crate) fn end_begun_maintenance<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
) -> Result<(), S::Error> {
    let mut duty = storage.duty(room)?;
    let now = duty.time_at(entry.time);
    if duty.maintenance.is_none() && duty.planned.iter().all(|planned| planned.since > now) {
        return Ok(());
    }
    duty.planned.retain(|planned| planned.since > now);
    end_maintenance(&mut duty, now);
    expire_hold(&mut duty, HoldReason::Maintenance, now);
    let line = "Maintenance is cancelled, because the cluster was recovered from older data.".to_owned();
    entry.tell_of_change(storage, room, line, duty.on_call)?;
    store(storage, entry, room, duty, now)
}

fn end_maintenance(duty: &mut Duty, now: Millis) {
    if let Some(Maintenance { since, until, .. }) = duty.maintenance.take() {
        let end = until.min(now);
        duty.spent = ((duty.spent.0 + end.0.saturating_sub(since.0)).min(SPENT_MILLIS_MAX), end);
    }
}

/// Leaves it to the leader to end a hold, because only the leader can tell whether the room is within its hours.
fn expire_hold(duty: &mut Duty, reason: HoldReason, now: Millis) {
    if let Some(hold) = duty.hold.as_mut().filter(|hold| hold.reason == reason) {
        hold.until = now;
    }
}

/// Applies the leader's finding that the room now has this hold, or none.
pub(crate) fn change<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    version: u64,
    hold: Option<Hold>,
) -> Result<(), S::Error> {
    let mut duty = storage.duty(room)?;
    if duty.hold_version != version {
        return Ok(());
    }
    let now = duty.time_at(entry.time);
    let before = Holding::read(storage, room)?;
    if duty.maintenance.is_some() && hold.is_none_or(|hold| hold.reason != HoldReason::Maintenance) {
        end_maintenance(&mut duty, now);
        let rest = match (hold, before.hours_for) {
            (None, _) => "",
            (Some(_), HoursFor::All) => " Pages are held until the paging hours begin.",
            (Some(_), HoursFor::Warnings) => " Warnings are held until the paging hours begin.",
        };
        entry.tell_of_change(storage, room, format!("Maintenance has ended.{rest}"), None)?;
    }
    Holding { reason: hold.map(|hold| hold.reason), ..before }.release(storage, entry, room, before)?;
    entry.announce_timer(room, 0);
    store(storage, entry, room, Duty { hold, ..duty }, now)
}

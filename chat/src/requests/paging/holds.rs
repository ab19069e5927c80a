//! The rules of holds: `maintenance`, a room's paging hours, and the leader's entry that begins or ends a hold.
//!
//! The steps of held incidents stay due. When the hold ends, they all start a new round, so that one page covers them.

use std::fmt::{self, Write};

use super::events::register_room;
use super::notices::utc;
use super::records;
use super::request::{OrEmpty, TOO_SHORT, optional, read_room};
use crate::limits::{MEMBER_MAINTENANCE_HOURS_MAX, MENTIONS_MAX};
use crate::requests::change::Rule;
use crate::requests::numbers::{MAINTENANCE, SET};
use crate::requests::rooms::room_and_membership;
use crate::rules::{ApplyContext, OrRefused, Refused};
use crate::{
    AccountId, Done, Duty, Effect, ErrCode, EventKind, Feature, Hold, HoldReason, Incident, Maintenance, Millis, Name,
    OkLine, Outcome, PagingHours, Principal, Quota, Refusal, Room, Storage, TimeSpan, split_field,
};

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
    /// `set|#room|hours`: holds pages outside these hours.
    Hours(Option<PagingHours>),
}

impl HoldRequest {
    fn permitted_room<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<Room, S> {
        let (room, _) = room_and_membership(storage, me.id, &self.room)?;
        if matches!(self.change, HoldChange::Hours(_)) && room.owner != Some(me.id) {
            return Err(Refused(ErrCode::Forbidden));
        }
        Ok(room)
    }
}

impl Rule for Box<HoldRequest> {
    fn read(op: &str, args: &str) -> Option<Self> {
        let (room, value) = split_field(args)?;
        let change = match op {
            MAINTENANCE if value == "0" => HoldChange::Maintenance(None),
            MAINTENANCE => HoldChange::Maintenance(Some(TimeSpan::parse(value)?)),
            SET => HoldChange::Hours(optional(value.strip_prefix("hours|")?, PagingHours::parse)?),
            _ => return None,
        };
        Some(Box::new(HoldRequest { room: read_room(room)?, change }))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        let room = &self.room;
        match &self.change {
            HoldChange::Maintenance(None) => write!(out, "{MAINTENANCE}|{room}|0"),
            HoldChange::Maintenance(Some(duration)) => write!(out, "{MAINTENANCE}|{room}|{duration}"),
            HoldChange::Hours(hours) => write!(out, "{SET}|{room}|hours|{}", OrEmpty(hours)),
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
        if !storage.has_feature(Feature::Duties) {
            return Err(Refused(ErrCode::BadRequest));
        }
        let mut duty = storage.duty(room.id)?;
        let now = duty.time_at(entry.time);
        let deed = match &self.change {
            HoldChange::Maintenance(Some(duration)) if !entry.allows_duration(duration) => {
                return Err(Refused(ErrCode::BadRequest));
            }
            HoldChange::Maintenance(Some(duration)) => {
                start_maintenance(&mut duty, &room, me.id, duration, now).ok_or(Refused(ErrCode::Forbidden))?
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
                    Some(hours) => format!("set the paging hours to {hours}. Outside them, pages are held"),
                    None => "removed the paging hours".to_owned(),
                }
            }
        };
        register_room(storage, room.id)?;
        entry.effects.push(Effect::Event(entry.event(&room.name, EventKind::OnCall, &me.name, "")));
        let concerned = duty.on_call.or(room.owner).filter(|account| *account != me.id);
        entry.tell_of_change(storage, room.id, format!("{} {deed}.", me.name), concerned)?;
        storage.set_duty(room.id, &Duty { hold_version: entry.index, changed: now, ..duty })?;
        Ok(Outcome::RoomSet)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        let text = match (code, &self.change) {
            (ErrCode::Forbidden, HoldChange::Maintenance(_)) => format!(
                "only the owner of the room may extend maintenance beyond {MEMBER_MAINTENANCE_HOURS_MAX} hours in all, which \
                 includes recent maintenance; choose a shorter duration, or ask the owner"
            ),
            (ErrCode::Forbidden, HoldChange::Hours(_)) => "only the owner of the room may do that".to_owned(),
            (ErrCode::BadRequest, _) => TOO_SHORT.to_owned(),
            _ => return Refusal::about(code, self.room.as_str()),
        };
        Refusal::new(code, text)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        let room = self.room.as_str();
        (*outcome == Outcome::RoomSet).then(|| match self.change {
            HoldChange::Maintenance(_) => OkLine::Maintenance { room },
            HoldChange::Hours(_) => Done::Set { room }.into(),
        })
    }

    fn concerns(&self, name: &Name) -> bool {
        self.room == *name
    }

    fn rows(&self) -> u32 {
        MENTIONS_MAX as u32
    }
}

/// Starts maintenance or moves its end, and describes that. Returns `None` if only the owner may do it.
fn start_maintenance(duty: &mut Duty, room: &Room, by: AccountId, duration: &TimeSpan, now: Millis) -> Option<String> {
    let until = Millis(now.0.saturating_add(duration.millis()));
    let running = duty.maintenance_at(now);
    let shortens = running.is_some_and(|running| until <= running.until);
    end_maintenance(duty, now);
    // Each whole hour without maintenance gives one back. So a short break gains nothing, and a nightly window never adds up.
    let (spent, ended) = duty.spent;
    let spent = spent.saturating_sub(now.0.saturating_sub(ended.0) / HOUR_MILLIS * HOUR_MILLIS);
    let is_too_long = duration.millis() > MEMBER_MILLIS_MAX || spent + duration.millis() > SPENT_MILLIS_MAX;
    if is_too_long && !shortens && room.owner != Some(by) {
        return None;
    }
    duty.spent = (spent, now);
    duty.maintenance = Some(Maintenance { by, since: now, until });
    duty.hold = Some(Hold { reason: HoldReason::Maintenance, until });
    let verb = if running.is_some() { "set maintenance to end in" } else { "started maintenance for" };
    Some(format!("{verb} {duration}: pages are held until {}", utc(until)))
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
pub(super) fn change<S: Storage>(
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
    if duty.maintenance.is_some() && hold.is_none_or(|hold| hold.reason != HoldReason::Maintenance) {
        end_maintenance(&mut duty, now);
        let rest = if hold.is_some() { " Pages are held until the paging hours begin." } else { "" };
        entry.tell_of_change(storage, room, format!("Maintenance has ended.{rest}"), None)?;
    }
    if duty.hold.is_some() && hold.is_none() {
        release(storage, entry, room)?;
    }
    entry.announce_timer(room, 0);
    storage.set_duty(room, &Duty { hold, hold_version: entry.index, changed: now, ..duty })
}

fn release<S: Storage>(storage: &mut S, entry: &ApplyContext<'_>, room: AccountId) -> Result<(), S::Error> {
    for mut incident in storage.incidents(room)?.into_iter().filter(Incident::can_be_held) {
        incident.is_escalation_pending = false;
        entry.restart_paging(storage, &mut incident)?;
        // The turn of a flapping alert would have run out during the hold.
        if incident.last_paged.is_none() && records::of(storage, &incident)?.flapping.turn.is_some() {
            records::update(storage, &incident, |record| record.flapping.turn = None)?;
        }
    }
    Ok(())
}

impl Incident {
    /// Returns whether a hold keeps this incident from paging.
    pub fn can_be_held(&self) -> bool {
        self.acknowledged_by.is_none() && self.only.is_none()
    }
}

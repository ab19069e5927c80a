//! Reads the timers of a room that are due, for the leader.

use std::collections::{BTreeMap, BTreeSet};

use super::departures;
use super::incidents::cards::Card;
use super::incidents::pauses;
use super::incidents::pauses::BundlingPause;
use super::intake::job_heartbeats;
use super::phones::due_notices;
use super::phones::due_notices::DueNotice;
use super::schedule::held::Holding;
use super::schedule::room_schedule::{Schedule, add_names, everyone, schedule};
use super::schedule::rosters::is_available;
use super::schedule::targets::{Skip, untold_skips};
use crate::features::Feature;
use crate::grammar::Millis;
use crate::storage::Storage;
use crate::types::pager::{Duty, HoldReason, Incident, JobHeartbeat, Roster, Timer, Urgency};
use crate::types::{AccountId, MessageId, Name, Text};

/// The timers of a room that are due, and what the leader needs to act on them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DueWork {
    /// The name of the room.
    pub room: Name,
    /// The room's schedule. Its available accounts include those that the incidents name.
    pub schedule: Schedule,
    /// The members to page if nobody is on call (`@all`). They are read only if a step can need them.
    pub everyone: Vec<AccountId>,
    /// The incidents whose next step is due, or whose acknowledgement has ended, oldest first.
    pub incidents: Vec<Incident>,
    /// Those of them that paging hours do not hold. The leader can know of a hold before the log does.
    pub passing_hours: BTreeSet<MessageId>,
    /// The incidents whose step follows a failed page, and must not wait long for bundling.
    pub after_failure: BTreeSet<MessageId>,
    /// The urgency of each incident whose step is due. It is empty before format 18.
    pub urgencies: BTreeMap<MessageId, Urgency>,
    /// The pauses after the room's recent pages.
    pub pauses: Vec<BundlingPause>,
    /// Whether a member has departed whose acknowledgements may still be in force.
    pub has_departures: bool,
    /// The incidents that have inherited a snooze.
    pub snoozed: BTreeSet<MessageId>,
    /// Whether the last page of any incident has failed, due or not.
    pub has_failures: bool,
    /// Whether the room has a notice to be posted.
    pub has_notice: bool,
    /// The text of [`Duty::notice`], if it has yet to be sent to the phone of the person on call.
    pub unforwarded: Option<Text>,
    /// The oldest notice that has yet to be sent to the phones of other people.
    pub untold: Option<DueNotice>,
    /// The schedule that was last announced, if it has changed since. [`Schedule::names`] includes its accounts.
    pub announced: Option<Roster>,
    /// Why targets are skipped, as far as the room has yet to be told.
    pub new_skips: Vec<Skip>,
    /// The owner of the room.
    pub owner: Option<AccountId>,
    /// The job heartbeats whose jobs have not reported in time.
    pub missed: Vec<JobHeartbeat>,
    /// The earliest deadline among the room's timers that are not due yet, or `None` if there are none.
    pub next_due: Option<Millis>,
    /// The latest start among the room's timers that are not due yet. If it is in the future, the clocks were set back.
    pub latest_start: Option<Millis>,
}

pub(super) fn due_work<S: Storage>(storage: &S, room: AccountId, now: Millis) -> Result<Option<DueWork>, S::Error> {
    let Some(room) = storage.room(room)? else { return Ok(None) };
    let holding = Holding::read(storage, room.id)?;
    let incidents = holding.without_held(storage, storage.due_incidents(room.id, now)?)?;
    let mut schedule = schedule(storage, room.id)?;
    let mut passing_hours = BTreeSet::new();
    for incident in incidents.iter().filter(|_| schedule.duty.hours.is_some() || holding.reason.is_some()) {
        if !(Holding { reason: Some(HoldReason::Hours), ..holding }).concerns(storage, incident)? {
            passing_hours.insert(incident.id);
        }
    }
    let mut everyone = Vec::new();
    if incidents.iter().any(|incident| incident.acknowledged_by.is_none()) {
        for account in incidents.iter().filter_map(|incident| incident.only).collect::<BTreeSet<_>>() {
            if is_available(storage, room.id, account)? {
                schedule.available.insert(account);
            }
        }
        if !schedule.has_rotation() {
            everyone = self::everyone(storage, room.id)?;
        }
    }
    let condition = storage.paging_condition(room.id)?;
    let mut after_failure = BTreeSet::new();
    for incident in incidents.iter().filter(|incident| incident.timer.is_some_and(|timer| timer.millis == 0)) {
        if incident.steps > 0 && storage.incident_record(incident.id)?.is_some_and(|record| record.failures > 0) {
            after_failure.insert(incident.id);
        }
    }
    let mut urgencies = BTreeMap::new();
    if storage.has_feature(Feature::ThreeRules) {
        for incident in incidents.iter().filter(|incident| incident.acknowledged_by.is_none()) {
            urgencies.insert(incident.id, Card::of(storage, incident, condition.overflow)?.urgency());
        }
    }
    let mut snoozed = BTreeSet::new();
    for incident in incidents
        .iter()
        .filter(|incident| incident.last_paged.is_none() && (incident.dedup.is_some() || incident.job.is_some()))
    {
        snoozed.extend(storage.alert_tracking(incident.id)?.snooze.map(|_| incident.id));
    }
    let pending = storage.pending_incident_timers(room.id, now)?;
    let Duty { notice, forwarded, .. } = schedule.duty;
    let unforwarded = if notice > forwarded { due_notices::text_for_phone(storage, room.id, notice)? } else { None };
    let untold = due_notices::oldest(storage, room.id, &schedule.duty)?;
    let has_changed = schedule.duty.announced.version != schedule.duty.handoff_version;
    let announced = if has_changed { storage.announced_roster(room.id)? } else { None };
    add_names(storage, &mut schedule.names, announced.iter().flat_map(|roster| roster.available.iter().copied()))?;
    let mut work = DueWork {
        new_skips: untold_skips(storage, room.id, &schedule, now)?,
        owner: room.owner,
        room: room.name,
        urgencies,
        pauses: pauses::read(storage, room.id, &schedule.paging)?,
        has_departures: departures::is_withdrawal_due(storage, room.id)?,
        schedule,
        everyone,
        incidents,
        passing_hours,
        after_failure,
        snoozed,
        unforwarded,
        untold,
        announced,
        has_failures: !storage.failed_incidents(room.id, 1)?.is_empty(),
        has_notice: !condition.notice.lines.is_empty(),
        missed: Vec::new(),
        next_due: pending.next_due,
        latest_start: pending.latest_start,
    };
    for heartbeat in storage.job_heartbeats(room.id)? {
        match job_heartbeats::timer(storage, &heartbeat)? {
            Some(timer) if timer.due() <= now => work.missed.push(heartbeat),
            Some(timer) => work.add_pending(timer),
            None => {}
        }
    }
    Ok(Some(work))
}

impl DueWork {
    fn add_pending(&mut self, timer: Timer) {
        self.next_due = Some(self.next_due.map_or(timer.due(), |due| due.min(timer.due())));
        self.latest_start = self.latest_start.max(Some(timer.since));
    }
}

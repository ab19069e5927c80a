//! The queries of on-call paging: those behind `oncall`, `incidents` and `heartbeat`, and those of the leader's pager.

use std::collections::{BTreeMap, BTreeSet};

use super::cards;
use super::due_notices::{self, DueNotice};
use super::duties::{self, DutyAnswer, DutyQuery};
use super::incidents::{self, beginning};
use super::look_back::{self, LookBackAnswer};
use super::page_summary::{self, PageSummary};
use super::paging_problems;
use super::readiness::{self, RoomReadiness};
use super::unreached::{self, Unreached};
use crate::limits::PAGED_ALL_MAX;
use crate::requests::integrations::access::{PAGING, room_for};
use crate::requests::paging::events::named_member;
use crate::requests::paging::notices::is_program;
use crate::requests::paging::rosters::{self, is_available};
use crate::requests::rooms::room_and_membership;
use crate::rules::OrRefused;
use crate::{
    Absence, AccountId, Contact, ContactMethod, DraftRotation, Duty, Fact, Feature, Incident, IncidentScope,
    JobHeartbeat, JobName, KeyPurpose, LookBack, MessageId, Millis, Name, PageResult, PhoneKey, PushKey, RoomPaging,
    Roster, ServiceFailure, Step, Storage, Subscribed, Subscription, Text, Timer,
};

/// A query about on-call paging. `account` is the account that asks.
#[expect(missing_docs, reason = "the comment of each variant names its fields")]
#[derive(Clone, Debug)]
pub enum PagingQuery {
    /// For the `oncall` request: reads a room's on-call settings, and the accounts that they name.
    Schedule { account: AccountId, room: Name },
    /// For `shifts`: reads a room's schedule, with the `draft` in place of its rotation.
    Shifts { account: AccountId, room: Name, draft: Option<Box<DraftRotation>> },
    /// For `absence` and `schedule`.
    Duties(DutyQuery),
    /// The first step of `incidents`: lists the oldest unresolved incidents.
    IncidentIds { account: AccountId, scope: IncidentScope },
    /// For `incidents`: prints these incidents in order, until the lines reach `bytes_max`.
    IncidentLines { account: AccountId, ids: Vec<MessageId>, with_details: bool, bytes_max: usize },
    /// For `incidents`: prints the cards of these incidents in the same way. It is answered with [`PagingAnswer::IncidentLines`].
    Cards { account: AccountId, ids: Vec<MessageId>, bytes_max: usize },
    /// For `incidents`: prints a timeline, or up to `limit` resolved incidents until the lines reach `bytes_max`.
    LookBack { account: AccountId, wanted: LookBack, limit: usize, bytes_max: usize },
    /// For `heartbeat` with only a room: lists its job heartbeats.
    JobHeartbeats { account: AccountId, room: Name },
    /// For a new leader: lists up to `limit` rooms after `after` that may have timers, and looks up the rooms with these `names`.
    Rooms { after: AccountId, limit: usize, names: Vec<Name> },
    /// For the leader: finds the timers of a room that are due at `now`.
    DueWork { room: AccountId, now: Millis },
    /// For the leader, immediately before it pages `account`: checks which of these steps are still pending, because an incident may have
    /// been acknowledged or resolved meanwhile. With `may_be_logged`, a step also counts if it has just ended through another channel.
    ConfirmPage { room: AccountId, account: AccountId, steps: Vec<Step>, may_be_logged: bool },
    /// For the leader: finds the incidents of a room that it can retry through the service of `method`.
    Unreached { room: AccountId, method: ContactMethod },
    /// For the verdicts: reads whether `rooms` can page at the time `now`.
    Readiness { rooms: Vec<Name>, now: Millis },
}

impl PagingQuery {
    /// Returns the name of the request that causes this query, for the operator's log.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Schedule { .. } => "oncall",
            Self::Shifts { .. } => "shifts",
            Self::Duties(_) => "schedule",
            Self::IncidentIds { .. } | Self::IncidentLines { .. } | Self::Cards { .. } | Self::LookBack { .. } => {
                "incidents"
            }
            Self::JobHeartbeats { .. } => "heartbeat",
            Self::Rooms { .. }
            | Self::DueWork { .. }
            | Self::ConfirmPage { .. }
            | Self::Unreached { .. }
            | Self::Readiness { .. } => "paging",
        }
    }
}

/// The answer to the [`PagingQuery`] of the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PagingAnswer {
    /// The room's on-call schedule, and the number of Web Push subscriptions of each account in it that can be paged.
    Schedule(Box<Schedule>, BTreeMap<AccountId, usize>),
    /// The schedule, and the accounts of its rotation that are members of the room.
    Shifts(Box<Schedule>, Vec<AccountId>),
    /// What `absence` or `schedule` has asked for.
    Duties(DutyAnswer),
    /// The ids of the incidents, oldest first.
    IncidentIds(Vec<MessageId>),
    /// The lines, the number of their incidents, and the ids that did not fit. An incident that was resolved meanwhile has no line.
    IncidentLines(bytes::Bytes, u64, Vec<MessageId>),
    /// A timeline, or some resolved incidents.
    LookBack(LookBackAnswer),
    /// The job heartbeats, ordered by name.
    JobHeartbeats(Vec<JobHeartbeat>),
    /// The ids of the listed rooms in ascending order, and those of the named rooms that exist.
    Rooms(Vec<AccountId>, Vec<AccountId>),
    /// The timers that are due, or `None` if the room does not exist any more.
    DueWork(Option<Box<DueWork>>),
    /// The page to send, or `None` if none of its steps is left, or its account cannot be paged any more.
    ConfirmPage(Option<Box<ConfirmedPage>>),
    /// The incidents to retry, or `None` if the room does not exist any more.
    Unreached(Option<Box<Unreached>>),
    /// The rooms of the query, and the descriptions of the holds.
    Readiness(Vec<RoomReadiness>, Vec<String>),
}

/// Everything from which a room's on-call order follows at any time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schedule {
    /// The room's settings.
    pub paging: RoomPaging,
    /// The room's holds, and who was last announced as being on call.
    pub duty: Duty,
    /// The name of each account in the rotation, the overrides and the maintenance.
    pub names: BTreeMap<AccountId, Name>,
    /// The scheduled accounts that can be paged, because they are members of the room and are not suspended.
    pub available: BTreeSet<AccountId>,
    /// The absences of those accounts.
    pub absences: BTreeMap<AccountId, Vec<Absence>>,
}

impl Schedule {
    /// Returns whether somebody is on call even without an override.
    pub(super) fn has_rotation(&self) -> bool {
        self.paging.rotation.iter().any(|account| self.available.contains(account))
    }
}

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
    /// The incidents whose step follows a failed page, and must not wait long for bundling.
    pub urgent: BTreeSet<MessageId>,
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
    /// Whether the state has [`Feature::Schedules`].
    pub announces_changes: bool,
    /// Whether the state has log format 16.
    pub records_results: bool,
    /// The name and the `JobHeartbeat::version` of each job heartbeat whose job has not reported in time.
    pub missed: Vec<(JobName, u64)>,
    /// The earliest deadline among the room's timers that are not due yet, or `None` if there are none.
    pub next_due: Option<Millis>,
    /// The latest start among the room's timers that are not due yet. If it is in the future, the clocks were set back.
    pub latest_start: Option<Millis>,
}

/// The content and the recipient of a page that is still needed. It is read just before the page is sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfirmedPage {
    /// The name of the account to page.
    pub account: Name,
    /// The oldest of the incidents whose steps are still to be taken.
    pub incident: MessageId,
    /// The account that triggered `incident`.
    pub from: Name,
    /// The beginning of the text of `incident`.
    pub text: String,
    /// The number of incidents whose steps are still to be taken.
    pub count: usize,
    /// Those incidents, oldest first.
    pub incidents: Vec<MessageId>,
    /// What the page says about them.
    pub summary: PageSummary,
    /// The account's Web Push subscriptions.
    pub subscriptions: Vec<Subscription>,
    /// The cluster's key for Web Push, if it has one.
    pub key: Option<PushKey>,
    /// The steps that are still to be taken.
    pub steps: Vec<Step>,
    /// The account's phones that ring.
    pub phones: Vec<Contact>,
    /// The cluster's key for phones, which it has if there are any.
    pub phone_key: Option<PhoneKey>,
    /// Whether the account has been paged for all of the incidents, and nobody has reacted since.
    pub is_repeat: bool,
}

pub(super) fn answer<S: Storage>(storage: &S, query: &PagingQuery) -> OrRefused<PagingAnswer, S> {
    let room_id = |account: &AccountId, room, purposes: &[KeyPurpose]| {
        room_for(storage, *account, room, purposes).map(|room| room.id)
    };
    Ok(match query {
        PagingQuery::Schedule { account, room } => {
            let schedule = schedule(storage, room_id(account, room, &[KeyPurpose::Calendar])?)?;
            let mut subscriptions = BTreeMap::new();
            for account in &schedule.available {
                subscriptions.insert(*account, storage.subscriptions(Subscribed::Account(*account))?.len());
            }
            PagingAnswer::Schedule(Box::new(schedule), subscriptions)
        }
        PagingQuery::Shifts { account, room, draft } => shifts(storage, *account, room, draft.as_deref())?,
        PagingQuery::Duties(query) => PagingAnswer::Duties(duties::answer(storage, query)?),
        PagingQuery::IncidentIds { account, scope } => {
            PagingAnswer::IncidentIds(incidents::ids(storage, *account, scope)?)
        }
        PagingQuery::IncidentLines { account, ids, with_details, bytes_max } => {
            let (lines, count, rest) = incidents::lines(storage, *account, ids, *with_details, *bytes_max)?;
            PagingAnswer::IncidentLines(lines.freeze(), count, rest)
        }
        PagingQuery::Cards { account, ids, bytes_max } => {
            let (lines, count, rest) = cards::lines(storage, *account, ids, *bytes_max)?;
            PagingAnswer::IncidentLines(lines.freeze(), count, rest)
        }
        PagingQuery::LookBack { account, wanted, limit, bytes_max } => {
            PagingAnswer::LookBack(look_back::answer(storage, *account, wanted, *limit, *bytes_max)?)
        }
        PagingQuery::Readiness { rooms, now } => PagingAnswer::Readiness(
            rooms.iter().map(|name| readiness::read(storage, name, *now)).collect::<Result<_, _>>()?,
            paging_problems::describe_holds(storage, rooms)?,
        ),
        PagingQuery::JobHeartbeats { account, room } => {
            PagingAnswer::JobHeartbeats(storage.job_heartbeats(room_id(account, room, PAGING)?)?)
        }
        PagingQuery::Rooms { after, limit, names } => {
            let named =
                names.iter().filter_map(|name| storage.account_id(name).transpose()).collect::<Result<_, _>>()?;
            PagingAnswer::Rooms(storage.paging_rooms(*after, *limit)?, named)
        }
        PagingQuery::Unreached { room, method } => {
            PagingAnswer::Unreached(unreached::find(storage, *room, *method)?.map(Box::new))
        }
        PagingQuery::DueWork { room, now } => PagingAnswer::DueWork(due_work(storage, *room, *now)?.map(Box::new)),
        PagingQuery::ConfirmPage { room, account, steps, may_be_logged } => {
            PagingAnswer::ConfirmPage(confirm_page(storage, *room, *account, steps, *may_be_logged)?.map(Box::new))
        }
    })
}

pub(super) fn schedule<S: Storage>(storage: &S, room: AccountId) -> Result<Schedule, S::Error> {
    schedule_with(storage, room, storage.room_paging(room)?.unwrap_or_default())
}

fn shifts<S: Storage>(
    storage: &S,
    account: AccountId,
    room: &Name,
    draft: Option<&DraftRotation>,
) -> OrRefused<PagingAnswer, S> {
    let (room, _) = room_and_membership(storage, account, room)?;
    let mut paging = storage.room_paging(room.id)?.unwrap_or_default();
    if let Some(DraftRotation { names, shifts }) = draft {
        paging.rotation = names.iter().map(|name| named_member(storage, &room, name)).collect::<Result<_, _>>()?;
        paging.shifts.clone_from(shifts);
    }
    let mut members = Vec::new();
    for account in &paging.rotation {
        members.extend(storage.member(room.id, *account)?.map(|member| member.account));
    }
    Ok(PagingAnswer::Shifts(Box::new(schedule_with(storage, room.id, paging)?), members))
}

fn schedule_with<S: Storage>(storage: &S, room: AccountId, paging: RoomPaging) -> Result<Schedule, S::Error> {
    let Roster { available, absences, .. } = rosters::read(storage, room, &paging)?;
    let duty = storage.duty(room)?;
    let mut names = BTreeMap::new();
    let maintainers = duty.maintenance.iter().chain(&duty.planned).map(|maintenance| maintenance.by);
    add_names(storage, &mut names, paging.accounts().chain(maintainers))?;
    Ok(Schedule { paging, duty, names, available, absences })
}

fn add_names<S: Storage>(
    storage: &S,
    names: &mut BTreeMap<AccountId, Name>,
    accounts: impl Iterator<Item = AccountId>,
) -> Result<(), S::Error> {
    for account in accounts {
        if !names.contains_key(&account) {
            names.extend(storage.name_of(account)?.map(|name| (account, name)));
        }
    }
    Ok(())
}

/// Returns the members that `@all` pages.
pub(super) fn everyone<S: Storage>(storage: &S, room: AccountId) -> Result<Vec<AccountId>, S::Error> {
    let mut people = Vec::new();
    let mut after = None;
    while people.len() < PAGED_ALL_MAX {
        let members = storage.members(room, after.as_ref(), PAGED_ALL_MAX)?;
        let Some(last) = members.last() else { break };
        after = Some(last.name.clone());
        for member in members {
            if !storage.is_suspended(member.account)? && !is_program(storage, room, member.account)? {
                people.push(member.account);
            }
        }
    }
    people.truncate(PAGED_ALL_MAX);
    Ok(people)
}

fn due_work<S: Storage>(storage: &S, room: AccountId, now: Millis) -> Result<Option<DueWork>, S::Error> {
    let Some(room) = storage.room(room)? else { return Ok(None) };
    let mut incidents = storage.due_incidents(room.id, now)?;
    let mut schedule = schedule(storage, room.id)?;
    if schedule.duty.hold.is_some() {
        incidents.retain(|incident| !incident.can_be_held());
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
    let mut urgent = BTreeSet::new();
    for incident in incidents.iter().filter(|incident| incident.timer.is_some_and(|timer| timer.millis == 0)) {
        let may_clear_failure = incident.only.is_some() && condition.failure.is_some();
        if may_clear_failure
            || incident.steps > 0 && storage.incident_record(incident.id)?.is_some_and(|record| record.failures > 0)
        {
            urgent.insert(incident.id);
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
        room: room.name,
        schedule,
        everyone,
        incidents,
        urgent,
        snoozed,
        unforwarded,
        untold,
        announced,
        announces_changes: storage.has_feature(Feature::Schedules),
        has_failures: !storage.failed_incidents(room.id, 1)?.is_empty(),
        has_notice: !condition.notice.lines.is_empty(),
        records_results: storage.has_feature(Feature::PageResults),
        missed: Vec::new(),
        next_due: pending.next_due,
        latest_start: pending.latest_start,
    };
    for heartbeat in storage.job_heartbeats(room.id)? {
        match heartbeat.timer() {
            Some(timer) if timer.due() <= now => work.missed.push((heartbeat.name, heartbeat.version)),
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

/// Returns the account and the result of an incident's pages, newest first, as far as they stay with its message.
pub(super) fn latest_pages<S: Storage>(storage: &S, id: MessageId) -> Result<Vec<(AccountId, PageResult)>, S::Error> {
    let mut pages = Vec::new();
    for event in storage.facts(id)?.incident_events() {
        if let Fact::Incident { by, result: Some(result), .. } = event {
            pages.push((*by, *result));
        }
    }
    pages.reverse();
    Ok(pages)
}

/// Returns whether `step` is the last that was logged for an incident, and nobody has reacted since.
fn is_unanswered_since<S: Storage>(storage: &S, incident: &Incident, step: Step) -> Result<bool, S::Error> {
    Ok(incident.acknowledged_by.is_none()
        && incident.steps > 0
        && storage.incident_record(incident.id)?.is_some_and(|record| record.last_step == step.version))
}

fn confirm_page<S: Storage>(
    storage: &S,
    room: AccountId,
    account: AccountId,
    steps: &[Step],
    may_be_logged: bool,
) -> Result<Option<ConfirmedPage>, S::Error> {
    let is_held = storage.duty(room)?.hold.is_some();
    let mut open = Vec::new();
    let mut incidents = Vec::new();

    for step in steps {
        let Some(incident) = storage.incident(step.incident)? else { continue };
        let is_needed = incident.step() == *step || may_be_logged && is_unanswered_since(storage, &incident, *step)?;
        if is_needed && !(is_held && incident.can_be_held()) {
            open.push(*step);
            incidents.push(incident);
        }
    }
    open.sort_unstable_by_key(|step| step.incident);
    let Some(oldest) = open.first().map(|step| step.incident) else { return Ok(None) };
    let Some(mut message) = storage.message_in_mailbox(room, oldest)? else { return Ok(None) };
    // The overflow incident pages for its newest alert.
    if storage.paging_condition(room)?.overflow == Some(oldest)
        && let Some(incident) = storage.incident(oldest)?
        && let Some(newest) = storage.message_in_mailbox(room, incident.last_message)?
    {
        message = newest;
    }
    let Some(member) = storage.member(room, account)? else { return Ok(None) };
    if storage.is_suspended(account)? {
        return Ok(None);
    }
    let has_rung = |(paged, result): &(AccountId, PageResult)| {
        [account, room].contains(paged)
            && (result.is_accepted() || matches!(result, PageResult::Service(_, ServiceFailure::Reserved)))
    };
    let is_repeat = match incidents.iter().map(|incident| (incident.steps, incident.id)).min() {
        Some((steps @ 1.., id)) => latest_pages(storage, id)?.iter().take(steps as usize).any(has_rung),
        _ => false,
    };
    Ok(Some(ConfirmedPage {
        is_repeat,
        account: member.name,
        incident: oldest,
        text: beginning(&message.text).to_owned(),
        from: message.from,
        count: open.len(),
        summary: page_summary::read(storage, room, &incidents)?,
        incidents: open.iter().map(|step| step.incident).collect(),
        subscriptions: storage.subscriptions(Subscribed::Account(account))?,
        key: storage.push_key()?,
        steps: open,
        phones: storage.contacts(account)?.phones().cloned().collect(),
        phone_key: storage.phone_ledger()?.map(|ledger| ledger.key),
    }))
}

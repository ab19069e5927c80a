//! The queries of on-call paging: those behind `oncall`, `incidents` and `heartbeat`, and those of the leader's pager.

use std::collections::BTreeMap;

use super::due_work::{DueWork, due_work};
use super::health::cluster_reports::{self, ReportedState};
use super::health::problems;
use super::health::readiness::{self, RoomReadiness};
use super::incidents::events::named_member;
use super::incidents::look_back::{self, LookBackAnswer};
use super::incidents::{cards, listing};
use super::phones::confirmation::{ConfirmedPage, confirm_page};
use super::phones::unreached::{self, Unreached};
use super::schedule::absence_notices::has_backlog;
use super::schedule::queries::{self, DutyAnswer, DutyQuery};
use super::schedule::room_schedule::{Schedule, schedule, schedule_with};
use crate::requests::integrations::access::{PAGING, room_for};
use crate::requests::rooms::membership::room_and_membership;
use crate::rules::context::OrRefused;
use crate::storage::rows::CLUSTER;
use crate::{
    AccountId, ContactMethod, DraftRotation, IncidentScope, JobHeartbeat, KeyPurpose, LookBack, MessageId, Millis,
    Name, Step, Storage, Subscribed,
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
    /// For the leader: reads what this room has been told about lost replicas.
    Reported(Name),
}

impl PagingQuery {
    /// Returns the name of the request that causes this query, for the operator's log.
    pub(crate) fn name(&self) -> &'static str {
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
            | Self::Readiness { .. }
            | Self::Reported(_) => "paging",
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
    /// Some rooms have yet to be told of an absence. This is the due work of the cluster, which is listed and woken like a room.
    Backlog,
    /// The page to send, or `None` if none of its steps is left, or its account cannot be paged any more.
    ConfirmPage(Option<Box<ConfirmedPage>>),
    /// The incidents to retry, or `None` if the room does not exist any more.
    Unreached(Option<Box<Unreached>>),
    /// The rooms of the query followed by those that the config has lost, and the descriptions of the holds.
    Readiness(Vec<RoomReadiness>, Vec<String>),
    /// What the room has been told, or `None` if it does not exist.
    Reported(Option<Box<ReportedState>>),
}

pub(crate) fn answer<S: Storage>(storage: &S, query: &PagingQuery) -> OrRefused<PagingAnswer, S> {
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
        PagingQuery::Duties(query) => PagingAnswer::Duties(queries::answer(storage, query)?),
        PagingQuery::IncidentIds { account, scope } => {
            PagingAnswer::IncidentIds(listing::ids(storage, *account, scope)?)
        }
        PagingQuery::IncidentLines { account, ids, with_details, bytes_max } => {
            let (lines, count, rest) = listing::lines(storage, *account, ids, *with_details, *bytes_max)?;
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
            readiness::read_all(storage, rooms, *now)?,
            problems::describe_holds(storage, rooms)?,
        ),
        PagingQuery::Reported(room) => {
            PagingAnswer::Reported(cluster_reports::read_state(storage, room)?.map(Box::new))
        }
        PagingQuery::JobHeartbeats { account, room } => {
            PagingAnswer::JobHeartbeats(storage.job_heartbeats(room_id(account, room, PAGING)?)?)
        }
        PagingQuery::Rooms { after, limit, names } => {
            let named =
                names.iter().filter_map(|name| storage.account_id(name).transpose()).collect::<Result<_, _>>()?;
            let mut rooms = storage.paging_rooms(*after, *limit)?;
            if *after == CLUSTER && has_backlog(storage)? {
                rooms.insert(0, CLUSTER);
                rooms.truncate(*limit);
            }
            PagingAnswer::Rooms(rooms, named)
        }
        PagingQuery::Unreached { room, method } => {
            PagingAnswer::Unreached(unreached::find(storage, *room, *method)?.map(Box::new))
        }
        PagingQuery::DueWork { room: CLUSTER, .. } if has_backlog(storage)? => PagingAnswer::Backlog,
        PagingQuery::DueWork { room, now } => PagingAnswer::DueWork(due_work(storage, *room, *now)?.map(Box::new)),
        PagingQuery::ConfirmPage { room, account, steps, may_be_logged } => {
            PagingAnswer::ConfirmPage(confirm_page(storage, *room, *account, steps, *may_be_logged)?.map(Box::new))
        }
    })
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

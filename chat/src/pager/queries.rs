//! The functions that answer the pager's reads, for the table of reads.

use std::collections::BTreeMap;

use super::arguments::DraftRotation;
use super::due_work::{DueWork, due_work};
use super::incidents::events::named_member;
use super::schedule::absence_notices::has_backlog;
use super::schedule::room_schedule::{Schedule, schedule, schedule_with};
use crate::core::callers::takes_callers;
use crate::core::context::OrRefused;
use crate::core::rights::{Deed, room_for};
use crate::grammar::Millis;
use crate::storage::rows::CLUSTER;
use crate::storage::{Storage, Subscribed};
use crate::types::pager::JobHeartbeat;
use crate::types::{AccountId, Name};

pub(crate) use super::callers::{callable, next_callable};
pub(crate) use super::health::cluster_reports::read_state as reported_state;
pub(crate) use super::health::readiness::read_all as readiness;
pub(crate) use super::incidents::cards::lines as card_lines;
pub(crate) use super::incidents::listing::{ids as incident_ids, lines as incident_lines};
pub(crate) use super::incidents::look_back::answer as look_back;
pub(crate) use super::phones::confirmation::confirm_page;
pub(crate) use super::phones::queries::{own_contacts, phone_key, pushover_users, reach, ringing};
pub(crate) use super::phones::unreached::find as unreached;
pub(crate) use super::schedule::entries::read as entries;
pub(crate) use super::schedule::queries::{absences, check_feed_key, duties, own_paging_rooms, past, rooms_of};

/// What is due for the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Due {
    /// The timers of the room that are due.
    Work(Box<DueWork>),
    /// Some rooms have yet to be told of an absence. This is the due work of the cluster, which is listed and woken like a room.
    Backlog,
    /// The room does not exist any more.
    NoRoom,
}

pub(crate) fn due<S: Storage>(storage: &S, room: AccountId, now: Millis) -> Result<Due, S::Error> {
    if room == CLUSTER && has_backlog(storage)? {
        return Ok(Due::Backlog);
    }
    Ok(due_work(storage, room, now)?.map_or(Due::NoRoom, |work| Due::Work(Box::new(work))))
}

pub(crate) fn schedule_by_id<S: Storage>(storage: &S, room: AccountId) -> Result<Option<Box<Schedule>>, S::Error> {
    storage.room(room)?.map(|_| schedule(storage, room).map(Box::new)).transpose()
}

pub(crate) fn rooms<S: Storage>(
    storage: &S,
    after: AccountId,
    limit: usize,
    names: &[Name],
) -> Result<(Vec<AccountId>, Vec<AccountId>), S::Error> {
    let named = names.iter().filter_map(|name| storage.account_id(name).transpose()).collect::<Result<_, _>>()?;
    let mut rooms = storage.paging_rooms(after, limit)?;
    if after == CLUSTER && has_backlog(storage)? {
        rooms.insert(0, CLUSTER);
        rooms.truncate(limit);
    }
    Ok((rooms, named))
}

pub(crate) fn job_heartbeats<S: Storage>(
    storage: &S,
    account: AccountId,
    room: &Name,
) -> OrRefused<Vec<JobHeartbeat>, S> {
    Ok(storage.job_heartbeats(room_for(storage, account, Deed::Page, room)?.id)?)
}

/// A room's schedule, with what `oncall` shows besides it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnCallDetails {
    /// The schedule.
    pub schedule: Schedule,
    /// The number of Web Push subscriptions of each account that can be paged.
    pub subscriptions: BTreeMap<AccountId, usize>,
    /// Whether anyone can page the room.
    pub takes_callers: bool,
}

pub(crate) fn on_call_details<S: Storage>(storage: &S, account: AccountId, room: &Name) -> OrRefused<OnCallDetails, S> {
    let room = room_for(storage, account, Deed::ReadCalendar, room)?.id;
    let schedule = schedule(storage, room)?;
    let mut subscriptions = BTreeMap::new();
    for account in &schedule.available {
        subscriptions.insert(*account, storage.subscriptions(Subscribed::Account(*account))?.len());
    }
    Ok(OnCallDetails { schedule, subscriptions, takes_callers: takes_callers(storage, room)? })
}

pub(crate) fn shifts<S: Storage>(
    storage: &S,
    account: AccountId,
    room: &Name,
    draft: Option<&DraftRotation>,
) -> OrRefused<(Box<Schedule>, Vec<AccountId>), S> {
    let room = room_for(storage, account, Deed::ReadSchedule, room)?;
    let mut paging = storage.room_paging(room.id)?.unwrap_or_default();
    if let Some(DraftRotation { names, shifts }) = draft {
        paging.rotation = names.iter().map(|name| named_member(storage, &room, name)).collect::<Result<_, _>>()?;
        paging.shifts.clone_from(shifts);
    }
    let mut members = Vec::new();
    for account in &paging.rotation {
        members.extend(storage.member(room.id, *account)?.map(|member| member.account));
    }
    Ok((Box::new(schedule_with(storage, room.id, paging)?), members))
}

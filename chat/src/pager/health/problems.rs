//! Finds what is wrong with paging in the rooms of `oncall.rooms`, for `status` and the watchdog.

use std::fmt;

use crate::grammar::Millis;
use crate::limits::INCIDENTS_MAX;
use crate::pager::intake::job_heartbeats;
use crate::pager::schedule::held::Holding;
use crate::storage::Storage;
use crate::types::pager::{IncidentRecord, PageResult, Timer};
use crate::types::{AccountId, MessageId, Name};

/// A timer is overdue this long after its deadline and any pause for bundling. That allows for a command that hangs on one replica.
const OVERDUE_MILLIS: u64 = 60_000;

/// A reason to think that a room's alerts wake nobody.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PagingProblem {
    /// The room's last page failed, at this time.
    LastPageFailed(Name, PageResult, Millis),
    /// This triggered incident has had a whole round of failed pages.
    RoundFailed(Name, MessageId),
    /// A step, the end of an acknowledgement or a missed heartbeat should long have been logged.
    Overdue(Name),
}

/// Names no person, because `status` shows it to all who can see the room.
impl fmt::Display for PagingProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LastPageFailed(room, result, time) => {
                write!(f, "the last page in {room} failed at {time}: {}", result.reason())
            }
            Self::RoundFailed(room, id) => write!(f, "incident {id} in {room} has had a whole round of failed pages"),
            Self::Overdue(room) => write!(f, "a page in {room} is overdue"),
        }
    }
}

pub(crate) fn find<S: Storage>(
    storage: &S,
    room: AccountId,
    name: &Name,
    now: Millis,
) -> Result<Vec<PagingProblem>, S::Error> {
    let mut problems = Vec::new();
    if let Some((result, time)) = storage.paging_condition(room)?.failure {
        problems.push(PagingProblem::LastPageFailed(name.clone(), result, time));
    }
    let holding = Holding::read(storage, room)?;
    let failed_round = match holding.reason {
        None => storage.incident_with_failed_round(room)?,
        Some(_) => open_failures(storage, room, holding)?.iter().find(|one| one.has_failed_round).map(|one| one.id),
    };
    problems.extend(failed_round.map(|incident| PagingProblem::RoundFailed(name.clone(), incident)));
    if has_overdue_timer(storage, room, now)? {
        problems.push(PagingProblem::Overdue(name.clone()));
    }
    Ok(problems)
}

/// Returns the unanswered incidents whose last page has failed, unless they name a person or are held.
pub(super) fn open_failures<S: Storage>(
    storage: &S,
    room: AccountId,
    holding: Holding,
) -> Result<Vec<IncidentRecord>, S::Error> {
    let mut open = Vec::new();
    for record in storage.failed_incidents(room, INCIDENTS_MAX)?.into_iter().filter(|record| !record.is_named) {
        let incident = holding.reason.map_or(Ok(None), |_| storage.incident(record.id))?;
        if !incident.map_or(Ok(false), |incident| holding.concerns(storage, &incident))? {
            open.push(record);
        }
    }
    Ok(open)
}

fn has_overdue_timer<S: Storage>(storage: &S, room: AccountId, now: Millis) -> Result<bool, S::Error> {
    let Some(paging) = storage.room_paging(room)? else { return Ok(false) };
    // A step for `@all` can wait for two pauses.
    let limit = now.0.saturating_sub(OVERDUE_MILLIS + 2 * paging.bundling_millis());
    let is_overdue =
        |timer: Option<Timer>| timer.is_some_and(|timer| timer.since.0.saturating_add(timer.millis) < limit);
    let mut incidents = storage.due_incidents(room, Millis(limit))?;
    // Held steps are due from the end of their hold. So a pager that fails to end a hold is noticed.
    if storage.duty(room)?.hold.is_some_and(|hold| hold.until.0 >= limit) {
        incidents = Holding::read(storage, room)?.without_held(storage, incidents)?;
    }
    for heartbeat in storage.job_heartbeats(room)? {
        if is_overdue(job_heartbeats::timer(storage, &heartbeat)?) {
            return Ok(true);
        }
    }
    Ok(incidents.iter().any(|incident| incident.only.is_none() && is_overdue(incident.timer)))
}

//! The storage of on-call settings, unresolved incidents and job heartbeats.

use crate::grammar::Millis;
use crate::storage::StorageBase;
use crate::types::pager::{Dedup, Incident, JobHeartbeat, JobName, RoomPaging};
use crate::types::{AccountId, MessageId};

/// A summary of the timers of a room's incidents.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimerSummary {
    /// The earliest deadline among the timers that are not due yet, or `None` if there are none.
    pub next_due: Option<Millis>,
    /// The latest start of a timer that is not due yet.
    pub latest_start: Option<Millis>,
}

/// Stores on-call settings, unresolved incidents and job heartbeats. All of them are deleted with their room, and there are none before log
/// format 11. A room id that is passed must be that of an existing room.
pub trait PagingStorage: StorageBase {
    /// Returns the on-call settings of a room, or `None` if it has never used paging.
    fn room_paging(&self, room: AccountId) -> Result<Option<RoomPaging>, Self::Error>;

    /// Stores the on-call settings of a room.
    fn set_room_paging(&mut self, room: AccountId, paging: &RoomPaging) -> Result<(), Self::Error>;

    /// Returns up to `limit` rooms after `after` that have on-call settings, in ascending order.
    fn paging_rooms(&self, after: AccountId, limit: usize) -> Result<Vec<AccountId>, Self::Error>;

    /// Returns the unresolved incident with this id.
    fn incident(&self, id: MessageId) -> Result<Option<Incident>, Self::Error>;

    /// Returns the unresolved incident that `sender` has triggered in the room with this deduplication key.
    fn incident_with_dedup(
        &self,
        room: AccountId,
        sender: AccountId,
        dedup: &Dedup,
    ) -> Result<Option<Incident>, Self::Error>;

    /// Returns the ids of up to `limit` unresolved incidents of the room after `after`, oldest first.
    fn incident_ids(&self, room: AccountId, after: MessageId, limit: usize) -> Result<Vec<MessageId>, Self::Error>;

    /// Returns all unresolved incidents of a room, oldest first.
    fn incidents(&self, room: AccountId) -> Result<Vec<Incident>, Self::Error>;

    /// Returns up to `limit` unresolved incidents of a room that are not acknowledged, oldest first.
    fn triggered_incidents(&self, room: AccountId, limit: usize) -> Result<Vec<Incident>, Self::Error>;

    /// Returns the triggered incident that has taken the most steps, or the oldest of several. Those that name a person do not count.
    fn most_paged_incident(&self, room: AccountId) -> Result<Option<Incident>, Self::Error>;

    /// Returns the number of unresolved incidents of a room.
    fn incidents_count(&self, room: AccountId) -> Result<u64, Self::Error>;

    /// Returns the incidents of a room whose timers are due at `now`, oldest first.
    fn due_incidents(&self, room: AccountId, now: Millis) -> Result<Vec<Incident>, Self::Error>;

    /// Summarizes those timers of a room's incidents that are not due at `now`.
    fn pending_incident_timers(&self, room: AccountId, now: Millis) -> Result<TimerSummary, Self::Error>;

    /// Stores a new incident, or the changes of an unresolved one.
    fn set_incident(&mut self, incident: &Incident) -> Result<(), Self::Error>;

    /// Removes an incident that is resolved.
    fn remove_incident(&mut self, id: MessageId) -> Result<(), Self::Error>;

    /// Returns the room's job heartbeat with this name.
    fn job_heartbeat(&self, room: AccountId, name: &JobName) -> Result<Option<JobHeartbeat>, Self::Error>;

    /// Returns all job heartbeats of a room, ordered by name.
    fn job_heartbeats(&self, room: AccountId) -> Result<Vec<JobHeartbeat>, Self::Error>;

    /// Returns the number of job heartbeats of a room.
    fn job_heartbeats_count(&self, room: AccountId) -> Result<u64, Self::Error>;

    /// Stores a new job heartbeat, or the changes of an existing one.
    fn set_job_heartbeat(&mut self, heartbeat: &JobHeartbeat) -> Result<(), Self::Error>;

    /// Removes a job heartbeat, if it exists.
    fn remove_job_heartbeat(&mut self, room: AccountId, name: &JobName) -> Result<(), Self::Error>;
}

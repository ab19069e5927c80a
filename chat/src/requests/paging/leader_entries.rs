//! The log entries with which the leader records that a timer has ended.
//!
//! ```text
//! |paged|7|12|52:52,60:61      in room 7, account 12 was paged for incident 52 at version 52, and for 60 at version 61
//! |skipped|7|52:52             this step had nobody to page
//! |ack-expired|7|52:70         this acknowledgement has expired
//! |missed|7|backup|80          the timeout that entry 80 started has passed
//! |restart-timers|7            the clocks were set back
//! ```
//!
//! Each names the version of what it ends. So an entry has no effect if it is logged twice, by a leader that was replaced, or after a
//! member has acknowledged or a job has reported.

use std::fmt::{self, Write};

use super::job_heartbeats;
use crate::grammar::number;
use crate::limits::{
    INCIDENT_STEPS_MAX, INCIDENTS_MAX, MESSAGE_ID_MAX, RECENT_PAGES_MAX, ROUND_ACCOUNTS_MAX, STEPS_PER_ENTRY_MAX,
};
use crate::rules::{ApplyContext, OrRefused};
use crate::{
    AccountId, Incident, IncidentEvent, JobName, MessageId, Outcome, Room, RoomPaging, Step, Storage, split_field,
};

/// For on-call paging, a log entry in which the leader records what it did when a deadline in a room passed: for
/// example, that it paged someone about an incident, or that a monitored job did not report in time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderEntry {
    /// The id of the room whose timers the entry is about.
    pub room: AccountId,
    /// What the entry records.
    pub record: LeaderRecord,
}

/// An on-call event that the leader records in the log, such as a page that it sent or a timeout that passed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaderRecord {
    /// The account was paged for these escalation steps. If the id is that of the room, all members (`@all`) were.
    Paged(AccountId, Vec<Step>),
    /// These escalation steps had nobody to page, because the member that the incident names is gone, or the room is
    /// empty.
    Skipped(Vec<Step>),
    /// The acknowledgements of these incidents have expired, so paging resumes.
    AckExpired(Vec<Step>),
    /// A monitored job did not report in time. The fields are the name and the `version` of its `JobHeartbeat`.
    Missed(JobName, u64),
    /// The clocks were set back, so the timers that seem to start in the future start now.
    RestartTimers,
}

impl LeaderEntry {
    /// The op of the entry that stores a message.
    pub(crate) const MISSED: &'static str = "missed";

    /// Parses exactly the form that [`LeaderEntry::write`] writes.
    pub(crate) fn read(op: &str, args: &str) -> Option<Self> {
        let (room, rest) = split_field(args).unwrap_or((args, ""));
        let record = match op {
            "paged" => {
                let (account, steps) = split_field(rest)?;
                LeaderRecord::Paged(
                    AccountId(number::parse(account).filter(|id| (1..=MESSAGE_ID_MAX).contains(id))?),
                    read_steps(steps)?,
                )
            }
            "skipped" => LeaderRecord::Skipped(read_steps(rest)?),
            "ack-expired" => LeaderRecord::AckExpired(read_steps(rest)?),
            Self::MISSED => {
                let (name, version) = split_field(rest)?;
                LeaderRecord::Missed(JobName::new(name).ok()?, number::parse(version)?)
            }
            "restart-timers" if room == args => LeaderRecord::RestartTimers,
            _ => return None,
        };
        Some(Self { room: AccountId(number::parse(room)?), record })
    }

    pub(crate) fn write(&self, out: &mut impl Write) -> fmt::Result {
        let room = self.room;
        let (start, steps) = match &self.record {
            LeaderRecord::Paged(account, steps) => (format!("paged|{room}|{account}"), steps),
            LeaderRecord::Skipped(steps) => (format!("skipped|{room}"), steps),
            LeaderRecord::AckExpired(steps) => (format!("ack-expired|{room}"), steps),
            LeaderRecord::Missed(name, version) => return write!(out, "{}|{room}|{name}|{version}", Self::MISSED),
            LeaderRecord::RestartTimers => return write!(out, "restart-timers|{room}"),
        };
        let steps: Vec<String> = steps.iter().map(|step| format!("{}:{}", step.incident, step.version)).collect();
        write!(out, "{start}|{}", steps.join(","))
    }

    /// Returns an upper bound on the number of on-call incidents and monitored jobs that applying this log entry
    /// changes, as a measure of its database work.
    pub fn rows(&self) -> usize {
        match &self.record {
            LeaderRecord::Paged(_, steps) | LeaderRecord::Skipped(steps) | LeaderRecord::AckExpired(steps) => {
                steps.len()
            }
            LeaderRecord::Missed(..) => 1,
            LeaderRecord::RestartTimers => INCIDENTS_MAX,
        }
    }

    pub(crate) fn apply<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
        let Some(room) = storage.room(self.room)? else { return Ok(Outcome::Noted) };
        let Some(paging) = storage.room_paging(room.id)? else { return Ok(Outcome::Noted) };
        match &self.record {
            LeaderRecord::Paged(account, steps) => end_steps(storage, entry, &room, paging, Some(*account), steps)?,
            LeaderRecord::Skipped(steps) => end_steps(storage, entry, &room, paging, None, steps)?,
            LeaderRecord::AckExpired(steps) => expire_acknowledgements(storage, entry, &room, steps)?,
            LeaderRecord::Missed(name, version) => job_heartbeats::miss(storage, entry, room, name, *version)?,
            LeaderRecord::RestartTimers => restart_timers(storage, entry, room.id, paging)?,
        }
        Ok(Outcome::Noted)
    }
}

fn read_steps(steps: &str) -> Option<Vec<Step>> {
    let read = |step: &str| {
        let (incident, version) = step.split_once(':')?;
        Some(Step { incident: MessageId(number::parse(incident)?), version: number::parse(version)? })
    };
    steps.split(',').map(read).collect::<Option<Vec<_>>>().filter(|steps| steps.len() <= STEPS_PER_ENTRY_MAX)
}

/// Returns the room's incident whose timer still stands for `step`.
fn incident_at<S: Storage>(storage: &S, room: &Room, step: Step) -> Result<Option<Incident>, S::Error> {
    let incident = storage.incident(step.incident)?;
    Ok(incident.filter(|incident| incident.room == room.id && incident.version == step.version))
}

/// Records that steps have paged an account, or nobody, and starts the timers of the following ones.
fn end_steps<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    mut paging: RoomPaging,
    paged: Option<AccountId>,
    steps: &[Step],
) -> Result<(), S::Error> {
    let mut next_in = paging.escalate.millis();
    for step in steps {
        let Some(mut incident) = incident_at(storage, room, *step)?.filter(|one| one.acknowledged_by.is_none()) else {
            continue;
        };
        if let Some(account) = paged {
            // The leader pages an account of this round again only when all have had their turn.
            if incident.round.contains(&account) || incident.round.len() >= ROUND_ACCOUNTS_MAX {
                incident.round.clear();
            }
            incident.round.push(account);
            incident.last_paged = Some(account);
            entry.record_incident_event(storage, room, incident.id, IncidentEvent::Paged, account)?;
        }
        let millis = if incident.is_escalation_pending { 0 } else { paging.escalate.millis() };
        next_in = next_in.min(millis);
        incident.steps += 1;
        incident.timer = (incident.steps < INCIDENT_STEPS_MAX).then(|| entry.timer(millis));
        incident.is_escalation_pending = false;
        incident.version = entry.index;
        storage.set_incident(&incident)?;
    }
    entry.announce_timer(room.id, next_in);
    let Some(paged) = paged else { return Ok(()) };
    let bundling = paging.bundling_millis();
    paging.recent_pages.retain(|(account, time)| *account != paged && time.0.abs_diff(entry.time.0) < bundling);
    if paging.recent_pages.len() >= RECENT_PAGES_MAX {
        paging.recent_pages.remove(0);
    }
    paging.recent_pages.push((paged, entry.time));
    storage.set_room_paging(room.id, &paging)
}

/// Triggers acknowledged incidents again, each with a new round.
fn expire_acknowledgements<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    steps: &[Step],
) -> Result<(), S::Error> {
    for step in steps {
        let Some(mut incident) = incident_at(storage, room, *step)? else { continue };
        let Some(account) = incident.acknowledged_by.take() else { continue };
        incident.round.clear();
        incident.steps = 0;
        incident.timer = Some(entry.timer(0));
        incident.version = entry.index;
        storage.set_incident(&incident)?;
        entry.record_incident_event(storage, room, incident.id, IncidentEvent::Expired, account)?;
    }
    entry.announce_timer(room.id, 0);
    Ok(())
}

/// Moves the start of each of the room's timers back to now, if it is later.
fn restart_timers<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    mut paging: RoomPaging,
) -> Result<(), S::Error> {
    let now = entry.time;
    for mut incident in storage.incidents(room)? {
        if let Some(timer) = incident.timer.as_mut().filter(|timer| timer.since > now) {
            timer.since = now;
            storage.set_incident(&incident)?;
        }
    }
    for mut heartbeat in storage.job_heartbeats(room)? {
        if heartbeat.since > now {
            heartbeat.since = now;
            storage.set_job_heartbeat(&heartbeat)?;
        }
    }
    for (_, time) in &mut paging.recent_pages {
        *time = now.min(*time);
    }
    entry.announce_timer(room, 0);
    storage.set_room_paging(room, &paging)
}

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
//! From format 16 on, `page-result` replaces `paged` and `skipped`:
//!
//! ```text
//! |page-result|7|12|exited:1|listed|online|12,14|52:52     the fields of a `PageReport`, and its steps
//! |reroute|7|52:52             the person whom the incident names cannot be paged
//! |notice|7                    posts what the room has yet to be told
//! |handoff|7|90|12|push|       account 12 is on call; the fields of a `Handoff`
//! |forwarded|7|91              notice 91 was sent to that person's phone
//! |hold|7|80|hours|1799000     pages are held for this reason until this time; without those two, the hold has ended
//! ```
//!
//! Format 17 adds:
//!
//! ```text
//! |retried|7|12|accepted|52:61     while incident 52 waited for this step, a retry of its failed page has reached account 12
//! |snoozed|7|52:52                 this step belongs to a snoozed alert, and pages nobody
//! |announce|7|14|12,14|…|90|12|…   the fields of a `ScheduleNews`, and then those of its `Handoff`
//! |told|7|91                       notice 91 was sent to the phones of the others whom it concerns
//! |planned|7|1799000               the maintenance that was planned for this time begins
//! ```
//!
//! Format 18 adds:
//!
//! ```text
//! |page-result|7|12|accepted|listed|||critical|52:52     the page's urgency precedes its steps
//! |withdraw|7                      ends the acknowledgements of members who have left or been suspended
//! |grace|7|backup|80               this timeout has passed while no report could be stored
//! |listed|7                        the room is in `oncall.rooms`
//! |cluster|7|90|at-risk|text       the fields of a `ClusterReport`
//! |backlog|0                       tells further rooms of an absence
//! |recovered|0                     `plainsong recover` ends the maintenance and the answers of all rooms
//! ```
//!
//! Format 21 adds:
//!
//! ```text
//! |ask-test|7|12|80|1799000        account 12, last asked by entry 80, must test its phone before its shift, which may have begun
//! ```
//!
//! Each names the version of what it ends. So an entry has no effect if it is logged twice, by a leader that was replaced, or after a
//! member has acknowledged or a job has reported.

use std::fmt::{self, Write};

use super::fields::{OrEmpty, optional, read_account};
use super::health::cluster_reports::ClusterReport;
use super::health::listed_rooms;
use super::incidents::steps::{PageReport, incident_at};
use super::incidents::{pauses, snoozes, steps, tracking};
use super::intake::job_heartbeats;
use super::phones::test_requests::DueTest;
use super::schedule::handoffs::Handoff;
use super::schedule::{absence_notices, handoffs, holds};
use super::{departures, frozen, recovery};
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::features::Feature;
use crate::grammar::{Millis, number, split_field};
use crate::limits::{INCIDENTS_MAX, MENTIONS_MAX, STEPS_PER_ENTRY_MAX};
use crate::storage::Storage;
use crate::storage::rows::CLUSTER;
use crate::types::pager::{Hold, HoldReason, IncidentEvent, JobName, PageResult, RoomPaging, Step, Urgency};
use crate::types::{AccountId, MessageId, Room};

const LISTED: &str = "listed";
const ONLINE: &str = "online";

/// An entry that the leader's pager writes about one room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderEntry {
    /// The id of the room whose timers the entry is about.
    pub room: AccountId,
    /// What the entry records.
    pub record: LeaderRecord,
}

/// What the leader's pager records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaderRecord {
    /// The account was paged for these steps. The id of the room stands for `@all`.
    Paged(AccountId, Vec<Step>),
    /// These steps had nobody to page, because the named member is gone or the room is empty.
    Skipped(Vec<Step>),
    /// The acknowledgements of these incidents have expired, so paging resumes.
    AckExpired(Vec<Step>),
    /// The timeout of the job heartbeat with this name and version has passed.
    Missed(JobName, u64),
    /// The clocks were set back, so the timers that seem to start in the future start now.
    RestartTimers,
    /// The page for these steps has ended.
    PageResult(PageReport, Vec<Step>),
    /// A retry has reached this account, or `@all`, while the incidents waited for these steps.
    Retried(AccountId, PageResult, Vec<Step>),
    /// These steps are for a named person who is suspended or has left.
    Reroute(Vec<Step>),
    /// These steps belong to alerts that are snoozed across their flaps.
    Snoozed(Vec<Step>),
    /// The room's pending notice is posted.
    Notice,
    /// The acknowledgements of members who have left or been suspended expire.
    Withdraw,
    /// Another account is on call.
    Handoff(Handoff),
    /// This notice was sent to the phone of the person on call.
    Forwarded(MessageId),
    /// This notice was sent to the phones of the other people whom it concerns.
    Told(MessageId),
    /// The maintenance that was planned for this time begins.
    Planned(Millis),
    /// The room has this hold now, or none. The number is the [`crate::pager::Duty::hold_version`] that the leader has read.
    Hold(u64, Option<Hold>),
    /// The cluster was recovered from older data. This concerns all rooms.
    Recovered,
    /// Further rooms are told of an absence.
    Backlog,
    /// The cluster's margin or its disk space has changed.
    Cluster(ClusterReport),
    /// The room is in `oncall.rooms`.
    Listed,
    /// This job heartbeat has run out while the cluster had no majority, and gets more time.
    Grace(JobName, u64),
    /// A person is asked to test their phone.
    AskForTest(DueTest),
}

impl LeaderEntry {
    /// The entry that `plainsong recover` appends.
    pub const RECOVERED: Self = Self { room: CLUSTER, record: LeaderRecord::Recovered };

    /// The entry that answers [`crate::pager::Due::Backlog`].
    pub const BACKLOG: Self = Self { room: CLUSTER, record: LeaderRecord::Backlog };

    /// The ops of the entries that store a message.
    pub(crate) const MISSED: &'static str = "missed";
    pub(crate) const NOTICE: &'static str = "notice";
    pub(crate) const HANDOFF: &'static str = "handoff";
    pub(crate) const ANNOUNCE: &'static str = "announce";
    pub(crate) const CLUSTER: &'static str = "cluster";

    /// Returns the feature that this entry belongs to.
    pub fn feature(&self) -> Feature {
        match self.record {
            LeaderRecord::PageResult(PageReport { urgency: Some(_), .. }, _)
            | LeaderRecord::Withdraw
            | LeaderRecord::Recovered => Feature::ThreeRules,
            LeaderRecord::Listed | LeaderRecord::Grace(..) => Feature::SelfMonitoring,
            LeaderRecord::Cluster(ClusterReport { condition, .. }) => condition.feature(),
            LeaderRecord::PageResult(..) | LeaderRecord::Reroute(_) => Feature::PageResults,
            LeaderRecord::Backlog => Feature::ShortSteps,
            LeaderRecord::AskForTest(_) => Feature::TestRequests,
            LeaderRecord::Retried(..) => Feature::PageRetries,
            LeaderRecord::Snoozed(_) => Feature::Answers,
            LeaderRecord::Notice | LeaderRecord::Forwarded(_) => Feature::PagerNotices,
            LeaderRecord::Handoff(Handoff { news: Some(_), .. }) | LeaderRecord::Told(_) | LeaderRecord::Planned(_) => {
                Feature::Schedules
            }
            LeaderRecord::Handoff(Handoff { warning: Some(_), .. }) => Feature::Verdicts,
            LeaderRecord::Handoff(_) | LeaderRecord::Hold(..) => Feature::Duties,
            LeaderRecord::Paged(..)
            | LeaderRecord::Skipped(_)
            | LeaderRecord::AckExpired(_)
            | LeaderRecord::Missed(..)
            | LeaderRecord::RestartTimers => Feature::Paging,
        }
    }

    /// Parses exactly the form that [`LeaderEntry::write`] writes.
    pub(crate) fn read(op: &str, args: &str) -> Option<Self> {
        let (room, rest) = split_field(args).unwrap_or((args, ""));
        let record = match op {
            "paged" => {
                let (account, steps) = split_field(rest)?;
                LeaderRecord::Paged(read_account(account)?, read_steps(steps)?)
            }
            "skipped" => LeaderRecord::Skipped(read_steps(rest)?),
            "ack-expired" => LeaderRecord::AckExpired(read_steps(rest)?),
            Self::MISSED => {
                let (name, version) = split_field(rest)?;
                LeaderRecord::Missed(JobName::new(name).ok()?, number::parse(version)?)
            }
            "restart-timers" if room == args => LeaderRecord::RestartTimers,
            "withdraw" if room == args => LeaderRecord::Withdraw,
            "grace" => {
                let (name, version) = split_field(rest)?;
                LeaderRecord::Grace(JobName::new(name).ok()?, number::parse(version)?)
            }
            "listed" if room == args => LeaderRecord::Listed,
            Self::CLUSTER => LeaderRecord::Cluster(ClusterReport::read(rest)?),
            "recovered" if room == args => LeaderRecord::Recovered,
            "backlog" if room == args => LeaderRecord::Backlog,
            "page-result" => read_result(rest)?,
            "ask-test" => LeaderRecord::AskForTest(read_due_test(rest)?),
            "retried" => {
                let (account, rest) = split_field(rest)?;
                let (result, steps) = split_field(rest)?;
                let result = PageResult::parse(result).filter(|result| result.is_accepted())?;
                LeaderRecord::Retried(read_account(account)?, result, read_steps(steps)?)
            }
            Self::HANDOFF => LeaderRecord::Handoff(Handoff::read(rest)?),
            "forwarded" => LeaderRecord::Forwarded(MessageId(number::parse(rest)?)),
            Self::ANNOUNCE => LeaderRecord::Handoff(Handoff::read_with_news(rest)?),
            "told" => LeaderRecord::Told(MessageId(number::parse(rest)?)),
            "planned" => LeaderRecord::Planned(Millis(number::parse(rest)?)),
            "hold" => read_hold(rest)?,
            "snoozed" => LeaderRecord::Snoozed(read_steps(rest)?),
            "reroute" => LeaderRecord::Reroute(read_steps(rest)?),
            Self::NOTICE if room == args => LeaderRecord::Notice,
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
            LeaderRecord::PageResult(PageReport { account, result, is_listed, is_online, order, urgency }, steps) => {
                let urgency = urgency.map(|urgency| format!("|{urgency}")).unwrap_or_default();
                let listed = if *is_listed { LISTED } else { "" };
                let online = if *is_online { ONLINE } else { "" };
                let order: Vec<String> = order.iter().map(ToString::to_string).collect();
                (format!("page-result|{room}|{account}|{result}|{listed}|{online}|{}{urgency}", order.join(",")), steps)
            }
            LeaderRecord::Retried(account, result, steps) => (format!("retried|{room}|{account}|{result}"), steps),
            LeaderRecord::Snoozed(steps) => (format!("snoozed|{room}"), steps),
            LeaderRecord::Reroute(steps) => (format!("reroute|{room}"), steps),
            LeaderRecord::Handoff(handoff) => {
                let op = if handoff.news.is_some() { Self::ANNOUNCE } else { Self::HANDOFF };
                return write!(out, "{op}|{room}|{handoff}");
            }
            LeaderRecord::Withdraw => return write!(out, "withdraw|{room}"),
            LeaderRecord::Grace(name, version) => return write!(out, "grace|{room}|{name}|{version}"),
            LeaderRecord::Listed => return write!(out, "listed|{room}"),
            LeaderRecord::Cluster(report) => return write!(out, "{}|{room}|{report}", Self::CLUSTER),
            LeaderRecord::Recovered => return write!(out, "recovered|{room}"),
            LeaderRecord::Backlog => return write!(out, "backlog|{room}"),
            LeaderRecord::AskForTest(DueTest { account, version, shift }) => {
                return write!(out, "ask-test|{room}|{account}|{version}|{}", OrEmpty(&shift.map(|from| from.0)));
            }
            LeaderRecord::Told(notice) => return write!(out, "told|{room}|{notice}"),
            LeaderRecord::Planned(since) => return write!(out, "planned|{room}|{}", since.0),
            LeaderRecord::Forwarded(notice) => return write!(out, "forwarded|{room}|{notice}"),
            LeaderRecord::Hold(version, None) => return write!(out, "hold|{room}|{version}"),
            LeaderRecord::Hold(version, Some(Hold { reason, until })) => {
                return write!(out, "hold|{room}|{version}|{reason}|{}", until.0);
            }
            LeaderRecord::Notice => return write!(out, "{}|{room}", Self::NOTICE),
        };
        let steps: Vec<String> = steps.iter().map(|step| format!("{}:{}", step.incident, step.version)).collect();
        write!(out, "{start}|{}", steps.join(","))
    }

    /// Returns an upper bound on the incidents and heartbeats that the entry changes.
    pub fn rows(&self) -> usize {
        match &self.record {
            LeaderRecord::Paged(_, steps)
            | LeaderRecord::Skipped(steps)
            | LeaderRecord::Snoozed(steps)
            | LeaderRecord::AckExpired(steps) => steps.len(),
            LeaderRecord::PageResult(_, steps) | LeaderRecord::Retried(.., steps) | LeaderRecord::Reroute(steps) => {
                2 * steps.len()
            }
            LeaderRecord::Notice | LeaderRecord::Handoff(_) => MENTIONS_MAX,
            LeaderRecord::Backlog => 2 * absence_notices::ROOMS_PER_ENTRY,
            LeaderRecord::Missed(..)
            | LeaderRecord::Forwarded(_)
            | LeaderRecord::Told(_)
            | LeaderRecord::Planned(_)
            | LeaderRecord::Grace(..)
            | LeaderRecord::AskForTest(_)
            | LeaderRecord::Listed
            | LeaderRecord::Cluster(_)
            | LeaderRecord::Hold(_, Some(_)) => 1,
            LeaderRecord::RestartTimers
            | LeaderRecord::Withdraw
            | LeaderRecord::Recovered
            | LeaderRecord::Hold(_, None) => INCIDENTS_MAX,
        }
    }

    pub(crate) fn apply<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
        if *self == Self::RECOVERED && storage.has_feature(self.feature()) {
            recovery::end_silences(storage, entry)?;
        } else if *self == Self::BACKLOG {
            absence_notices::advance_backlog(storage, entry)?;
        }
        let Some(room) = storage.room(self.room)? else { return Ok(Outcome::Noted) };
        let may_be_first = matches!(self.record, LeaderRecord::Listed | LeaderRecord::Cluster(_));
        let Some(paging) = storage.room_paging(room.id)?.or_else(|| may_be_first.then(RoomPaging::default)) else {
            return Ok(Outcome::Noted);
        };
        match &self.record {
            _ if !storage.has_feature(self.feature()) => {}
            LeaderRecord::PageResult(report, steps) => steps::end(storage, entry, &room, paging, report, steps)?,
            LeaderRecord::Retried(account, result, steps) => {
                steps::record_retry(storage, entry, &room, &paging, (*account, *result), steps)?
            }
            LeaderRecord::Reroute(steps) => steps::reroute(storage, entry, &room, steps)?,
            LeaderRecord::Snoozed(steps) => snoozes::acknowledge_flaps(storage, entry, &room, steps)?,
            LeaderRecord::Notice => entry.post_notice(storage, room, Vec::new(), None, &[])?,
            LeaderRecord::Withdraw => departures::withdraw_acknowledgements(storage, entry, room.id)?,
            LeaderRecord::Handoff(handoff) => handoff.apply(storage, entry, room)?,
            LeaderRecord::Forwarded(notice) => handoffs::record_forwarded(storage, room.id, *notice)?,
            LeaderRecord::Told(notice) => handoffs::record_told(storage, room.id, *notice)?,
            LeaderRecord::Planned(since) => holds::begin_planned(storage, entry, &room, *since)?,
            LeaderRecord::Hold(version, hold) => holds::change(storage, entry, room.id, *version, *hold)?,
            LeaderRecord::Paged(account, steps) => {
                frozen::bundling::end_without_result(storage, entry, &room, paging, Some(*account), steps)?
            }
            LeaderRecord::Skipped(steps) => {
                frozen::bundling::end_without_result(storage, entry, &room, paging, None, steps)?
            }
            LeaderRecord::AckExpired(steps) => expire_acknowledgements(storage, entry, &room, steps)?,
            LeaderRecord::Missed(name, version) => job_heartbeats::miss(storage, entry, room, name, *version)?,
            LeaderRecord::Grace(name, version) => job_heartbeats::grant_grace(storage, entry, &room, name, *version)?,
            LeaderRecord::Listed => listed_rooms::add(storage, entry.index, room.id)?,
            LeaderRecord::Cluster(report) => report.apply(storage, entry, room)?,
            LeaderRecord::AskForTest(due) => due.apply(storage, entry, &room)?,
            LeaderRecord::Recovered | LeaderRecord::Backlog => {}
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

/// Reads `account|result|listed|online|order[|urgency]|steps`.
fn read_result(fields: &str) -> Option<LeaderRecord> {
    let [account, result, listed, online, order, rest] = fields.splitn(6, '|').collect::<Vec<_>>()[..] else {
        return None;
    };
    let (urgency, steps) = match split_field(rest) {
        Some((word, steps)) => (Some(Urgency::from_token(word)?), steps),
        None => (None, rest),
    };
    let flag = |field: &str, word| (field.is_empty() || field == word).then_some(field == word);
    let report = PageReport {
        account: read_account(account)?,
        result: PageResult::parse(result)?,
        is_listed: flag(listed, LISTED)?,
        is_online: flag(online, ONLINE)?,
        order: order.split_terminator(',').map(read_account).collect::<Option<_>>()?,
        urgency,
    };
    Some(LeaderRecord::PageResult(report, read_steps(steps)?))
}

/// Reads `account|version|[shift]`.
fn read_due_test(fields: &str) -> Option<DueTest> {
    let (account, rest) = split_field(fields)?;
    let (version, shift) = split_field(rest)?;
    let shift = optional(shift, |digits| number::parse(digits).map(Millis))?;
    Some(DueTest { account: read_account(account)?, version: number::parse(version)?, shift })
}

/// Reads `version[|reason|until]`.
fn read_hold(fields: &str) -> Option<LeaderRecord> {
    let Some((version, hold)) = split_field(fields) else {
        return Some(LeaderRecord::Hold(number::parse(fields)?, None));
    };
    let (reason, until) = split_field(hold)?;
    let until = number::parse(until).filter(|until| i64::try_from(*until).is_ok())?;
    let hold = Hold { reason: HoldReason::from_token(reason)?, until: Millis(until) };
    Some(LeaderRecord::Hold(number::parse(version)?, Some(hold)))
}

/// Triggers acknowledged incidents again, each with a new round.
pub(super) fn expire_acknowledgements<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    steps: &[Step],
) -> Result<(), S::Error> {
    for step in steps {
        let Some(mut incident) = incident_at(storage, room, *step)? else { continue };
        let Some(account) = incident.acknowledged_by else { continue };
        entry.restart_paging(storage, &mut incident)?;
        tracking::end_silence(storage, incident.id, entry.time)?;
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
    pauses::restart(storage, entry, room)?;
    for (_, time) in &mut paging.recent_pages {
        *time = now.min(*time);
    }
    entry.announce_timer(room, 0);
    storage.set_room_paging(room, &paging)
}

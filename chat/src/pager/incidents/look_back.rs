//! The queries behind a look back: the resolved incidents of a period, and the timeline of one incident.

use bytes::{Bytes, BytesMut};

use super::details::TimelineDetails;
use super::lifecycle::room_of_incident;
use super::listing::beginning;
use crate::core::context::OrRefused;
use crate::core::rights::{Deed, room_for};
use crate::grammar::{DataLine, Millis, PageFields};
use crate::limits::{INCIDENT_EVENTS_MAX, QUERY_FACTS_MAX, QUERY_PAGE_MESSAGES};
use crate::pager::arguments::LookBack;
use crate::pager::schedule::duty_records::held_millis;
use crate::storage::Storage;
use crate::types::pager::alert::recurring_name;
use crate::types::pager::{IncidentEvent, IncidentPosition, PageResult, Severity};
use crate::types::{AccountId, Fact, Facts, MessageId, Name};

/// The answer to a [`LookBack`].
#[expect(missing_docs, reason = "the comment of each variant names its fields")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LookBackAnswer {
    /// The summaries of `count` incidents. If the period has more, they come before `next`.
    Resolved { lines: Bytes, count: u64, next: Option<IncidentPosition> },
    /// The summary of an incident, and `count` events. `omitted` further ones were only counted, and unless `is_complete`, an earlier log
    /// format may have dropped more.
    Timeline { lines: Bytes, count: u64, omitted: u64, is_complete: bool },
}

pub(crate) fn answer<S: Storage>(
    storage: &S,
    account: AccountId,
    wanted: &LookBack,
    limit: usize,
    bytes_max: usize,
) -> OrRefused<LookBackAnswer, S> {
    match wanted {
        LookBack::Timeline(id) => Ok(timeline(storage, room_of_incident(storage, account, *id)?.id, *id)?),
        LookBack::Resolved { room, from, before } => {
            let room = room_for(storage, account, Deed::Answer, room)?.id;
            Ok(resolved(storage, room, *from, *before, limit.min(QUERY_PAGE_MESSAGES), bytes_max)?)
        }
    }
}

fn resolved<S: Storage>(
    storage: &S,
    room: AccountId,
    from: Millis,
    before: IncidentPosition,
    limit: usize,
    bytes_max: usize,
) -> Result<LookBackAnswer, S::Error> {
    let positions = storage.resolved_incidents(room, from, before, limit + 1)?;
    let mut lines = BytesMut::new();
    let mut count = 0;
    let mut facts_read = 0;
    for position in positions.iter().take(limit) {
        let facts = storage.facts(position.id)?;
        write_summary(storage, room, position.id, &facts, &mut lines)?;
        count += 1;
        facts_read += facts.count();
        if lines.len() >= bytes_max || facts_read >= QUERY_FACTS_MAX {
            break;
        }
    }
    let next = positions[..count].last().copied().filter(|_| count < positions.len());
    Ok(LookBackAnswer::Resolved { lines: lines.freeze(), count: count as u64, next })
}

fn timeline<S: Storage>(storage: &S, room: AccountId, id: MessageId) -> Result<LookBackAnswer, S::Error> {
    let facts = storage.facts(id)?;
    let mut lines = BytesMut::new();
    write_summary(storage, room, id, &facts, &mut lines)?;
    let mut events = storage.archived_events(id)?;
    events.extend(facts.incident_events().cloned());
    events.sort_unstable();
    let details = TimelineDetails::read(storage, id)?;
    for event in &events {
        let Fact::Incident { at, what, by, time, result } = *event else { continue };
        let name = storage.paged_name(by)?;
        let reason = result.map(PageResult::reason).unwrap_or_default();
        let page = PageFields { outcome: result.map_or("", PageResult::outcome), reason: &reason };
        let account = name.as_ref().map_or("", Name::as_str);
        DataLine::IncidentEvent { time, what: what.as_str(), account, page }.write(&mut lines);
        if let Some(until) = details.snooze_at(at.0).filter(|_| what == IncidentEvent::Acknowledged) {
            DataLine::IncidentSnooze { until }.write(&mut lines);
        } else if let Some(hand_over) = details.hand_over_at(at.0) {
            let to = storage.name_of(hand_over.to)?;
            DataLine::IncidentHandOver { to: to.as_ref().map_or("", Name::as_str) }.write(&mut lines);
        }
    }
    let archive = storage.incident_archive(id)?;
    Ok(LookBackAnswer::Timeline {
        lines: lines.freeze(),
        count: events.len() as u64,
        omitted: archive.omitted,
        is_complete: archive.is_from_start || events.len() <= INCIDENT_EVENTS_MAX,
    })
}

fn write_summary<S: Storage>(
    storage: &S,
    room: AccountId,
    id: MessageId,
    facts: &Facts,
    out: &mut BytesMut,
) -> Result<(), S::Error> {
    let Some(message) = storage.message_in_mailbox(room, id)? else { return Ok(()) };
    let archive = storage.incident_archive(id)?;
    let (acknowledged_by, acknowledged) =
        archive.acknowledged.or(facts.first_event(IncidentEvent::Acknowledged)).unzip();
    let (resolved_by, resolved) = facts.first_event(IncidentEvent::Resolved).unzip();
    let name = |account: Option<AccountId>| account.map_or(Ok(None), |account| storage.name_of(account));
    let text = beginning(&message.text);
    DataLine::IncidentSummary {
        id,
        room: message.to.as_str(),
        severity: archive.severity.as_ref().map_or("", Severity::as_str),
        rank: archive.severity.as_ref().map_or(0, Severity::rank),
        triggered: message.time,
        acknowledged,
        acknowledged_by: name(acknowledged_by)?.as_ref().map_or("", Name::as_str),
        resolved,
        resolved_by: name(resolved_by)?.as_ref().map_or("", Name::as_str),
        alert: &recurring_name(text),
        text,
    }
    .write(out);
    let held_until = |time| held_millis(storage, room, message.time, time);
    let mut millis = acknowledged.map_or(Ok(0), held_until)?;
    if millis > 0 && has_passed_hold(storage, room, id, facts)? {
        millis = TimelineDetails::read(storage, id)?.released.min(acknowledged).map_or(Ok(0), held_until)?;
    }
    if millis > 0 {
        DataLine::IncidentHeld { id, millis }.write(out);
    }
    Ok(())
}

/// Returns whether an incident names a person, or has paged while its room was held.
fn has_passed_hold<S: Storage>(storage: &S, room: AccountId, id: MessageId, facts: &Facts) -> Result<bool, S::Error> {
    let paged = facts.first_event(IncidentEvent::Paged).map(|(_, time)| time);
    let held_then = paged.map_or(Ok(0), |time| held_millis(storage, room, time, Millis(time.0 + 1)))?;
    Ok(held_then > 0 || storage.incident_record(id)?.is_some_and(|record| record.is_named))
}

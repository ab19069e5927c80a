//! Snoozes an alert across its flaps.
//!
//! Each new incident inherits the snoozes from the previous one with its key. The leader then logs an acknowledgement in place of its page,
//! so every client shows who has silenced it, and until when. That is an entry of its own, so released clients see an ordinary incident and
//! then an ordinary acknowledgement. A snooze that is lost or in doubt pages.

use std::collections::{BTreeMap, BTreeSet};

use super::coverage::{Coverage, FlapSnooze};
use super::interruptions::read_coverage;
use super::steps::incident_at;
use super::{records, tracking};
use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::grammar::{Millis, comma_separated, notice_time};
use crate::limits::SNOOZE_MILLIS_MAX;
use crate::pager::frozen;
use crate::pager::intake::notifications::resolve_if_over;
use crate::storage::Storage;
use crate::types::pager::{Incident, Snooze, Step, TimeSpan};
use crate::types::{AccountId, MessageId, Principal, Room};

/// An incident that a member has named.
pub(crate) struct Target {
    pub room: Room,
    pub id: MessageId,
    /// The newest incident with its key.
    pub latest: MessageId,
    /// Whether it has a key.
    pub recurs: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SnoozeResult {
    Unchanged,
    /// The incident was acknowledged, but no later one will be.
    Acknowledged,
    Changed,
}

/// Starts a snooze for the alerts of these incidents, which may be resolved, or ends it. Returns how many it has changed.
pub(crate) fn set<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    ids: &[MessageId],
    duration: Option<&TimeSpan>,
) -> Result<u64, S::Error> {
    let timer = duration.map(|duration| entry.timer(duration.millis()));
    let snooze = timer.map(|timer| Snooze { by: me.id, until: timer.due() });
    let mut changed = BTreeSet::new();
    let mut announced = BTreeMap::<AccountId, Vec<MessageId>>::new();
    for id in ids {
        let Some(target) = find_target(storage, me.id, *id)? else { continue };
        let result = if storage.has_feature(Feature::ThreeRules) {
            change(storage, entry, &target, snooze)?
        } else if changed.contains(&target.latest) {
            continue;
        } else {
            frozen::snoozes::set(storage, entry, &target, snooze)?
        };
        changed.extend((result != SnoozeResult::Unchanged).then_some(target.latest));
        if result == SnoozeResult::Changed {
            announced.entry(target.room.id).or_default().push(*id);
        }
    }
    for (room, ids) in announced {
        let subject = format!(
            "{} {}",
            if ids.len() == 1 { "alert of incident" } else { "alerts of incidents" },
            comma_separated(ids.iter())
        );
        let line = match snooze {
            Some(Snooze { until, .. }) => {
                format!("{} snoozed the {subject} across flaps, until {}.", me.name, notice_time(until))
            }
            None => format!("{} ended the snooze across flaps for the {subject}.", me.name),
        };
        let on_call = storage.duty(room)?.on_call.filter(|account| *account != me.id);
        entry.tell_of_change(storage, room, line, on_call)?;
    }
    Ok(changed.len() as u64)
}

/// Adds a snooze for what the named incident has, or ends all snoozes of its key.
fn change<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    &Target { ref room, id, latest, recurs }: &Target,
    snooze: Option<Snooze>,
) -> Result<SnoozeResult, S::Error> {
    let mut coverage = read_coverage(storage, room.id, latest)?;
    match snooze {
        Some(snooze) => {
            let firing =
                if id == latest { coverage.firing.clone() } else { read_coverage(storage, room.id, id)?.firing };
            coverage.add_snooze(FlapSnooze { snooze, index: entry.index, firing });
        }
        None if coverage.snoozes.is_empty() => return Ok(SnoozeResult::Unchanged),
        None => coverage.snoozes.clear(),
    }
    let covering = coverage.snooze_for(&coverage.firing, entry.time);
    if let Some((snooze, covering)) = snooze.zip(covering)
        && let Some(incident) = storage.incident(latest)?
        && incident.version != entry.index
    {
        entry.acknowledge_for(storage, room, incident, Snooze { until: snooze.until.min(covering.until), ..snooze })?;
    }
    if !recurs {
        return Ok(SnoozeResult::Acknowledged);
    }
    tracking::update(storage, latest, |tracking| tracking.snooze = covering)?;
    storage.set_row(latest, &(), entry.index, &coverage)?;
    Ok(SnoozeResult::Changed)
}

/// Gives a new incident with a key the snoozes of the `previous` one. Its alerts, which follow, can still show that none covers it.
pub(super) fn inherit<S: Storage>(
    storage: &mut S,
    previous: Option<MessageId>,
    incident: &Incident,
    now: Millis,
) -> Result<(), S::Error> {
    let id = incident.id;
    if !storage.has_feature(Feature::ThreeRules) {
        return previous.map_or(Ok(()), |previous| frozen::snoozes::inherit(storage, previous, id, now));
    }
    let previous = previous.map(|previous| read_coverage(storage, incident.room, previous)).transpose()?;
    let coverage = Coverage { observed: id.0, ..previous.unwrap_or_default().inherited(now) };
    if let Some(snooze) = coverage.snooze_for(&coverage.firing, now) {
        tracking::update(storage, id, |tracking| tracking.snooze = Some(snooze))?;
    }
    storage.set_row(id, &(), id.0, &coverage)
}

/// Ends the snoozes of an incident that a person wants to page.
pub(super) fn end_all<S: Storage>(
    storage: &mut S,
    entry: &ApplyContext<'_>,
    incident: &Incident,
) -> Result<(), S::Error> {
    if let Some(coverage) = storage.row::<Coverage>(incident.id, &())?.filter(|coverage| !coverage.snoozes.is_empty()) {
        storage.set_row(incident.id, &(), entry.index, &Coverage { snoozes: Vec::new(), ..coverage })?;
    }
    tracking::end_silence(storage, incident.id, entry.time)
}

/// Returns the snooze that covers the flaps of an incident, whose key has the `latest` one. It may have run out.
pub(super) fn of_incident<S: Storage>(
    storage: &S,
    room: AccountId,
    id: MessageId,
    latest: MessageId,
) -> Result<Option<Snooze>, S::Error> {
    let coverage = read_coverage(storage, room, latest)?;
    if id == latest || coverage.snoozes.is_empty() {
        return Ok(coverage.snooze_for(&coverage.firing, Millis(0)));
    }
    Ok(coverage.snooze_for(&read_coverage(storage, room, id)?.firing, Millis(0)))
}

fn find_target<S: Storage>(storage: &S, member: AccountId, id: MessageId) -> Result<Option<Target>, S::Error> {
    let record = match storage.incident(id)? {
        Some(incident) => Some(records::of(storage, &incident)?),
        None => storage.incident_record(id)?.filter(|record| record.alert.is_some()),
    };
    let Some(record) = record else { return Ok(None) };
    let latest = record
        .alert
        .map_or(Ok(None), |alert| storage.latest_incident_record(record.room, alert))?
        .map_or(id, |latest| latest.id.max(id));
    if storage.member(record.room, member)?.is_none() || storage.message_in_mailbox(record.room, latest)?.is_none() {
        return Ok(None);
    }
    Ok(storage.room(record.room)?.map(|room| Target { room, id, latest, recurs: record.alert.is_some() }))
}

/// Acknowledges the incidents of these steps for the rest of their snoozes. One whose snooze does not hold any more stays due.
pub(crate) fn acknowledge_flaps<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    steps: &[Step],
) -> Result<(), S::Error> {
    for step in steps {
        let Some(incident) = incident_at(storage, room, *step)? else { continue };
        let Some(Snooze { by, until: Millis(until) }) = storage.alert_tracking(incident.id)?.snooze else { continue };
        let left = until.saturating_sub(entry.time.0);
        // More than the maximum is left only if the clocks were set back.
        if (1..=SNOOZE_MILLIS_MAX).contains(&left)
            && storage.member(room.id, by)?.is_some()
            && !storage.is_suspended(by)?
        {
            let record = records::of(storage, &incident)?;
            entry.record_snooze(storage, incident.id, entry.timer(left))?;
            entry.acknowledge_incident(storage, room, incident, by, Some(entry.timer(left)), None)?;
            resolve_if_over(storage, entry, room, &record)?;
        } else {
            tracking::update(storage, incident.id, |tracking| tracking.snooze = None)?;
        }
    }
    entry.announce_timer(room.id, 0);
    Ok(())
}

impl ApplyContext<'_> {
    /// Acknowledges an incident until a snooze ends.
    pub(in crate::pager) fn acknowledge_for<S: Storage>(
        &mut self,
        storage: &mut S,
        room: &Room,
        incident: Incident,
        snooze: Snooze,
    ) -> Result<(), S::Error> {
        let timer = self.timer(snooze.until.0.saturating_sub(self.time.0));
        self.record_snooze(storage, incident.id, timer)?;
        self.acknowledge_incident(storage, room, incident, snooze.by, Some(timer), None)?;
        self.announce_timer(room.id, timer.millis);
        Ok(())
    }
}

//! Makes an incident page for whatever its answers [do not cover](super::coverage).
//!
//! A higher severity interrupts at once, and anything else at most once in each `escalate`. Until then it is *pending*: the
//! acknowledgement expires when that time is over.

use super::coverage::{Addition, Coverage, ECHO_WAIT_MILLIS, Observation, Rating};
use super::tracking::store_alerts;
use super::{repeats, tracking};
use crate::core::context::ApplyContext;
use crate::pager::intake::outages::Novelty;
use crate::pager::schedule::held;
use crate::pager::schedule::held::Holding;
use crate::pager::{conversions, departures, recovery};
use crate::storage::Storage;
use crate::types::pager::{AlertIdentity, AlertTracking, Incident, IncidentEvent};
use crate::types::{AccountId, MessageId, Name, Room};

/// Returns the coverage of an incident, without the snoozes of those who have since left the room or been suspended.
pub(crate) fn read_coverage<S: Storage>(storage: &S, room: AccountId, id: MessageId) -> Result<Coverage, S::Error> {
    let mut coverage = storage.row(id, &())?.map_or_else(|| conversions::coverage(storage, id), Ok)?;
    conversions::adopt_ratings(storage, id, &mut coverage)?;
    for one in std::mem::take(&mut coverage.snoozes) {
        if !departures::has_departed_since(storage, room, one.snooze.by, one.index)? {
            coverage.snoozes.push(recovery::cut_short(storage, one)?);
        }
    }
    Ok(coverage)
}

/// Takes the severity and the alerts of a trigger that has just opened or joined an incident.
pub(crate) fn receive<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    sender: &Name,
    incident: Incident,
    seen: Observation<'_>,
) -> Result<(), S::Error> {
    let id = incident.id;
    let mut target = Interruption { room, tracking: storage.alert_tracking(id)?, incident };
    // Without a key, an incident has one trigger, or is the overflow incident, which pages for each anyway.
    if target.incident.dedup.is_none() && target.incident.job.is_none() {
        target.describe(storage, entry, sender, seen, seen.rating, Vec::new())?;
        repeats::ring_if_risen(storage, entry, id)?;
        return storage.set_alert_tracking(id, &target.tracking);
    }
    let mut coverage = read_coverage(storage, room.id, id)?;
    conversions::adopt_severity(&mut coverage, &target.incident, entry.index, seen);
    let before = coverage.firing.clone();
    let holding = Holding::read(storage, room.id)?;
    let was_held = holding.holds(storage, &target.incident)?;
    let acknowledged = target.incident.acknowledged_by.map(|_| target.incident.version);
    let (addition, mut news) = coverage.observe(seen, acknowledged, entry.index, entry.time);
    let is_first = id.0 == entry.index;
    if is_first && coverage.snoozes.is_empty() {
        news.clear();
    }
    if !seen.is_copy || coverage.firing != before {
        target.describe(storage, entry, sender, seen, Some(coverage.firing.rating), news)?;
    }
    match addition {
        _ if is_first => target.begin(storage, entry, &coverage, seen.novelty)?,
        Addition::Nothing => {}
        Addition::Snoozed(snooze) => {
            target.tracking.snooze =
                target.tracking.snooze.map(|own| std::cmp::min_by_key(own, snooze, |one| one.until));
            target.expire_within(storage, entry, snooze.until.0 - entry.time.0)?;
        }
        Addition::Echo if acknowledged.is_some() => {
            if !std::mem::replace(&mut target.tracking.is_pending, true) {
                coverage.before_echo = Some(target.incident.timer);
            }
            let wait = target.rest_of_limit(storage, entry)?.max(ECHO_WAIT_MILLIS);
            target.expire_within(storage, entry, wait)?;
        }
        Addition::Echo => target.tracking.snooze = None,
        Addition::EchoEnded => {
            target.tracking.is_pending = false;
            target.incident.timer = coverage.before_echo.take().flatten();
            storage.set_incident(&target.incident)?;
            entry.announce_timer(room.id, 0);
        }
        Addition::New | Addition::Worse => {
            target.tracking.grown = entry.index;
            target.interrupt(storage, entry, addition == Addition::Worse)?;
        }
    }
    if was_held && !is_first && !holding.holds(storage, &target.incident)? {
        held::release(storage, entry, target.incident)?;
        entry.announce_timer(room.id, 0);
    }
    repeats::ring_if_risen(storage, entry, id)?;
    storage.set_row(id, &(), entry.index, &coverage)?;
    storage.set_alert_tracking(id, &target.tracking)
}

/// Lets a new acknowledgement cover what is firing. The answer to a page covers only what had arrived by the entry `seen`.
pub(super) fn on_acknowledged<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    incident: Incident,
    seen: Option<u64>,
) -> Result<(), S::Error> {
    let id = incident.id;
    if let Some(seen) = seen
        && let tracking = storage.alert_tracking(id)?
        && (seen < tracking.grown || tracking.is_pending)
    {
        let is_worse = seen < read_coverage(storage, room.id, id)?.worsened;
        let mut target = Interruption { room, incident, tracking };
        target.interrupt(storage, entry, is_worse)?;
        return storage.set_alert_tracking(id, &target.tracking);
    }
    tracking::update(storage, id, |tracking| {
        tracking.news.clear();
        tracking.is_pending = false;
    })
}

/// An incident that may have to page. Its methods store the incident, and their caller the tracking.
struct Interruption<'a> {
    room: &'a Room,
    incident: Incident,
    tracking: AlertTracking,
}

impl Interruption<'_> {
    /// Stores what a trigger says. One without a severity removes that of the incident if it has changed its `rating`.
    fn describe<S: Storage>(
        &mut self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        sender: &Name,
        seen: Observation<'_>,
        rating: Option<Rating>,
        news: Vec<AlertIdentity>,
    ) -> Result<(), S::Error> {
        if seen.severity.is_some() || seen.rating.and(rating) == Some(Rating::NONE) {
            entry.set_severity(storage, &self.room.name, sender, self.incident.id, seen.severity)?;
        }
        let Some(list) = seen.alerts else { return Ok(()) };
        self.tracking
            .news
            .retain(|new| !list.alerts.iter().any(|alert| alert.is_resolved && alert.identity == Some(*new)));
        store_alerts(storage, &self.incident, &mut self.tracking, list, news)
    }

    /// Decides whether the first step of a new incident is snoozed, waits, or pages at once.
    fn begin<S: Storage>(
        &mut self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        coverage: &Coverage,
        novelty: Novelty,
    ) -> Result<(), S::Error> {
        if let Some(snooze) = coverage.snooze_for(&coverage.firing, entry.time) {
            self.tracking.snooze = Some(snooze);
            return Ok(());
        }
        self.leave_snooze(storage, entry)?;
        if novelty == Novelty::Echo {
            self.incident.timer = Some(entry.timer(ECHO_WAIT_MILLIS));
            storage.set_incident(&self.incident)?;
        }
        Ok(())
    }

    fn leave_snooze<S: Storage>(&mut self, storage: &mut S, entry: &mut ApplyContext<'_>) -> Result<(), S::Error> {
        if self.tracking.snooze.take().is_none_or(|snooze| snooze.until <= entry.time) {
            return Ok(());
        }
        // The page then names the new alert first.
        if self.incident.acknowledged_by.is_none() {
            self.tracking.interrupted = Some(entry.time);
        }
        let line = format!(
            "Incident {} has a new alert or a higher severity, which its snooze across flaps does not cover.",
            self.incident.id
        );
        entry.tell_room(storage, self.room.id, line, [])
    }

    fn interrupt<S: Storage>(
        &mut self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        is_worse: bool,
    ) -> Result<(), S::Error> {
        self.leave_snooze(storage, entry)?;
        let is_acknowledged = self.incident.acknowledged_by.is_some();
        if self.incident.is_echo() {
            self.incident.timer = Some(entry.timer(0));
            storage.set_incident(&self.incident)?;
        } else if is_acknowledged || self.incident.timer.is_none() {
            let wait = if is_worse || !is_acknowledged { 0 } else { self.rest_of_limit(storage, entry)? };
            self.tracking.is_pending = wait > 0;
            if wait > 0 {
                return self.expire_within(storage, entry, wait);
            }
            self.tracking.interrupted = Some(entry.time);
            entry.restart_paging(storage, &mut self.incident)?;
            entry.record_incident_event(
                storage,
                self.room,
                self.incident.id,
                IncidentEvent::Escalated,
                self.incident.sender,
            )?;
        }
        // A step that a pause holds back may be more urgent now.
        entry.announce_timer(self.room.id, 0);
        Ok(())
    }

    /// Returns the milliseconds until `escalate` has passed since the last interruption.
    fn rest_of_limit<S: Storage>(&self, storage: &S, entry: &ApplyContext<'_>) -> Result<u64, S::Error> {
        let escalate = storage.room_paging(self.room.id)?.unwrap_or_default().escalate.millis();
        Ok(self.tracking.interrupted.map_or(0, |time| escalate.saturating_sub(entry.time.0.abs_diff(time.0))))
    }

    /// Shortens the acknowledgement, if there is one.
    fn expire_within<S: Storage>(
        &mut self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        millis: u64,
    ) -> Result<(), S::Error> {
        if self.incident.acknowledged_by.is_none() {
            return Ok(());
        }
        self.incident.timer =
            self.incident.timer.into_iter().chain([entry.timer(millis)]).min_by_key(|timer| timer.due());
        entry.announce_timer(self.room.id, millis);
        storage.set_incident(&self.incident)
    }
}

//! What links the incidents of one alert: its escalation while it flaps.

use super::Model;
use super::incidents::{Incident, Target, advance_round};
use super::paging::Applying;

pub const FLAPPING_FROM: u64 = 3;
/// For how long a resolve bears on what follows it. No world lasts that long, but its clocks can jump further.
const MEMORY_MILLIS: u64 = 3_600_000;

/// What is known about an incident.
#[derive(Clone, Debug, Default)]
pub struct Record {
    /// The id since which the last step with a result was awaited.
    pub last_step: u64,
    /// The number of pages that have failed in a row.
    pub failures: usize,
    pub has_failed_round: bool,
    pub resolved_at: Option<u64>,
    pub flapping: Flapping,
}

/// The escalation of an alert across the incidents that nobody has answered.
#[derive(Clone, Debug, Default)]
pub struct Flapping {
    /// The number of these incidents.
    pub incidents: u64,
    /// Whose turn it is, and since when.
    pub turn: Option<(Target, u64)>,
    pub round: Vec<Target>,
}

impl Flapping {
    /// Records a page, and returns when the wait for the next step begins. An incident's first page can continue a turn.
    pub fn take_turn(&mut self, target: Target, is_first: bool, time: u64) -> u64 {
        let since = match self.turn {
            Some((last, since)) if is_first && last == target => since.min(time),
            _ => time,
        };
        self.turn = Some((target, since));
        if self.incidents >= FLAPPING_FROM { since } else { time }
    }
}

impl Model {
    /// Returns the record of an incident.
    pub(super) fn record_of(&mut self, id: u64) -> Option<&mut Record> {
        let incident = self.paging.incidents.get_mut(&id)?;
        let flapping = Flapping { incidents: u64::from(incident.acknowledgement.is_none()), ..Flapping::default() };
        Some(incident.record.get_or_insert(Record { flapping, ..Record::default() }))
    }

    /// Returns the newest incident of an alert.
    pub(super) fn latest_incident(&self, room: u64, alert: &(u64, String)) -> Option<&Incident> {
        self.paging.incidents(room).filter(|incident| incident.alert.as_ref() == Some(alert)).last()
    }

    /// Gives a new incident what it inherits from the previous one of its alert.
    pub(super) fn inherit(&mut self, entry: Applying, incident: &mut Incident) {
        let record = incident.record.insert(Record::default());
        let previous = incident.alert.as_ref().and_then(|alert| self.latest_incident(incident.room, alert));
        if let Some(Incident { id, record: Some(previous), named, group, is_handed_over, .. }) = previous {
            if incident.named.is_none() && self.rooms.has_message(*id) {
                incident.group = group.inherited(entry.time);
            }
            let named = named.filter(|_| !is_handed_over);
            if previous.is_recently_resolved(entry.time)
                && previous.flapping.incidents > 0
                && named.or(incident.named).is_none()
            {
                record.flapping = previous.flapping.clone();
            }
        }
        record.flapping.incidents += 1;
        if record.flapping.incidents < FLAPPING_FROM {
            return;
        }
        incident.round = record.flapping.round.clone();
        if let Some((target, since)) = record.flapping.turn {
            incident.round.retain(|other| *other != target);
            if entry.time.abs_diff(since) >= self.paging.roster(incident.room).escalate {
                advance_round(&mut incident.round, target);
                record.flapping.turn = None;
            }
        }
        self.count("flapping_incidents");
    }

    /// Records that a person has acknowledged or resolved an incident.
    pub(super) fn record_answer(&mut self, id: u64) {
        if let Some(record) = self.record_of(id) {
            record.flapping = Flapping::default();
            record.failures = 0;
            record.has_failed_round = false;
        }
    }
}

impl Record {
    pub fn is_recently_resolved(&self, now: u64) -> bool {
        self.resolved_at.is_some_and(|time| now.abs_diff(time) < MEMORY_MILLIS)
    }
}

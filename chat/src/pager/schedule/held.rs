//! Decides which incidents a hold keeps from paging, and lets them page when it no longer does.

use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::grammar::code::tokens;
use crate::pager::health::cluster_reports;
use crate::pager::incidents::details::TimelineDetails;
use crate::pager::incidents::{archives, records};
use crate::storage::{Encoding, Row, Storage};
use crate::types::AccountId;
use crate::types::pager::{HoldReason, Incident, Urgency};

tokens! {
    /// What a room's paging hours hold.
    #[derive(Default)]
    HoursFor {
        /// Incidents of any severity.
        #[default]
        All = "all",
        /// Only those that are no more urgent than a warning.
        Warnings = "warnings",
    }
}

impl HoursFor {
    /// Returns the word for what is held, in a sentence such as "pages are held".
    pub fn noun(self) -> &'static str {
        if self == Self::All { "pages" } else { "warnings" }
    }

    pub(crate) fn read<S: Storage>(storage: &S, room: AccountId) -> Result<Self, S::Error> {
        Ok(storage.row(room, &())?.unwrap_or_default())
    }
}

/// A room's hold, if it has one, with the setting that limits it.
#[derive(Clone, Copy)]
pub(crate) struct Holding {
    pub reason: Option<HoldReason>,
    pub hours_for: HoursFor,
}

impl Holding {
    pub fn read<S: Storage>(storage: &S, room: AccountId) -> Result<Self, S::Error> {
        Ok(Self { reason: storage.duty(room)?.hold.map(|hold| hold.reason), hours_for: HoursFor::read(storage, room)? })
    }

    /// Returns whether the hold is for alerts such as this incident's, whomever it pages.
    pub fn concerns<S: Storage>(self, storage: &S, incident: &Incident) -> Result<bool, S::Error> {
        if self.reason != Some(HoldReason::Hours) || !storage.has_feature(Feature::HoursFor) {
            return Ok(self.reason.is_some());
        }
        // The overflow incident stands for alerts of any severity.
        let is_covered = self.hours_for == HoursFor::All
            || archives::urgency(storage, incident.id)? <= Urgency::Warning
                && storage.paging_condition(incident.room)?.overflow != Some(incident.id);
        Ok(is_covered && !cluster_reports::is_report(storage, incident)?)
    }

    pub fn holds<S: Storage>(self, storage: &S, incident: &Incident) -> Result<bool, S::Error> {
        Ok(incident.can_be_held() && self.concerns(storage, incident)?)
    }

    pub fn without_held<S: Storage>(self, storage: &S, incidents: Vec<Incident>) -> Result<Vec<Incident>, S::Error> {
        let mut free = Vec::new();
        for incident in incidents {
            if !self.holds(storage, &incident)? {
                free.push(incident);
            }
        }
        Ok(free)
    }

    /// Starts a new round for the room's incidents that were held `before`, and are not now.
    pub(super) fn release<S: Storage>(
        self,
        storage: &mut S,
        entry: &ApplyContext<'_>,
        room: AccountId,
        before: Self,
    ) -> Result<(), S::Error> {
        if before.reason.is_none() || self.reason == Some(HoldReason::Maintenance) {
            return Ok(());
        }
        for incident in self.without_held(storage, storage.incidents(room)?)? {
            if before.holds(storage, &incident)? {
                release(storage, entry, incident)?;
            }
        }
        Ok(())
    }
}

/// Lets an incident that was held page from the first person on. The caller announces the timer.
pub(crate) fn release<S: Storage>(
    storage: &mut S,
    entry: &ApplyContext<'_>,
    mut incident: Incident,
) -> Result<(), S::Error> {
    incident.is_escalation_pending = false;
    entry.restart_paging(storage, &mut incident)?;
    if incident.last_paged.is_some() {
        return Ok(());
    }
    TimelineDetails::update(storage, incident.id, entry.index, |details| details.released = Some(entry.time))?;
    // The turn of a flapping alert would have run out during the hold.
    if records::of(storage, &incident)?.flapping.turn.is_some() {
        records::update(storage, &incident, |record| record.flapping.turn = None)?;
    }
    Ok(())
}

impl Incident {
    /// Returns whether a hold that concerns this incident keeps it from paging.
    pub fn can_be_held(&self) -> bool {
        self.acknowledged_by.is_none() && self.only.is_none()
    }
}

impl Row for HoursFor {
    const TABLE: &'static str = "hours_for";
    type Owner = AccountId;
    type Key = ();
}

impl Encoding for HoursFor {
    fn encode(&self, out: &mut String) {
        (*self as u64).encode(out);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        Self::ALL.get(usize::try_from(u64::decode(rest)?).ok()?).copied()
    }
}

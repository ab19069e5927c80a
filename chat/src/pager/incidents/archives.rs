//! Keeps the [`IncidentArchive`] of each incident.

use crate::core::context::ApplyContext;
use crate::features::Feature;
use crate::grammar::{EventDetail, MessageEvent};
use crate::limits::{ARCHIVED_EVENTS_MAX, ARCHIVED_EVENTS_OF_ANY_KIND};
use crate::storage::Storage;
use crate::types::pager::{IncidentArchive, IncidentEvent, Severity, Urgency};
use crate::types::{Fact, MessageId, Name};

pub(crate) fn open<S: Storage>(storage: &mut S, id: MessageId) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::IncidentArchives) {
        return Ok(());
    }
    storage.set_incident_archive(id, &IncidentArchive { is_from_start: true, ..IncidentArchive::default() })
}

/// Returns the urgency of an incident's severity.
pub(crate) fn urgency<S: Storage>(storage: &S, id: MessageId) -> Result<Urgency, S::Error> {
    Ok(Urgency::of_alert(storage.incident_archive(id)?.severity.as_ref()))
}

/// Archives an event that has left the facts of its message, or counts it if the archive is full.
pub(crate) fn add<S: Storage>(storage: &mut S, id: MessageId, event: &Fact) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::IncidentArchives) {
        return Ok(());
    }
    let mut archive = storage.incident_archive(id)?;
    let mut events_max = ARCHIVED_EVENTS_OF_ANY_KIND;
    if let Fact::Incident { what: IncidentEvent::Acknowledged, by, time, .. } = *event {
        archive.acknowledged.get_or_insert((by, time));
        events_max = ARCHIVED_EVENTS_MAX;
    }
    if archive.events < events_max {
        archive.events += 1;
        storage.archive_event(id, event)?;
    } else {
        archive.omitted += 1;
    }
    storage.set_incident_archive(id, &archive)
}

impl ApplyContext<'_> {
    /// Stores an incident's severity, and notifies the room if it has changed.
    pub(in crate::pager) fn set_severity<S: Storage>(
        &mut self,
        storage: &mut S,
        room: &Name,
        sender: &Name,
        id: MessageId,
        severity: Option<&Severity>,
    ) -> Result<(), S::Error> {
        let mut archive = storage.incident_archive(id)?;
        if archive.severity.as_ref() == severity {
            return Ok(());
        }
        archive.severity = severity.cloned();
        let (word, rank) = severity.map(|severity| (severity.as_str(), severity.rank())).unwrap_or_default();
        let event = MessageEvent { id, detail: EventDetail::Severity { word, rank } };
        self.notify_before_message(self.event(room, event.kind(), sender, event.to_string()));
        storage.set_incident_archive(id, &archive)
    }
}

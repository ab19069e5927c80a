//! Keeps in memory the archives of incidents.

use std::collections::{BTreeMap, BTreeSet};

use chat::pager::{IncidentArchive, IncidentArchiveStorage, IncidentEvent, IncidentPosition};
use chat::{AccountId, Fact, FactStorage as _, Feature, MessageId, Millis};

use super::{MapResult, MapStorage};

/// The archive of each incident, with its events.
pub(super) type Archives = BTreeMap<MessageId, (IncidentArchive, BTreeSet<Fact>)>;

impl IncidentArchiveStorage for MapStorage {
    fn incident_archive(&self, id: MessageId) -> MapResult<IncidentArchive> {
        Ok(self.archives.get(&id).map(|(archive, _)| archive.clone()).unwrap_or_default())
    }

    fn set_incident_archive(&mut self, id: MessageId, archive: &IncidentArchive) -> MapResult<()> {
        self.archives.entry(id).or_default().0 = archive.clone();
        Ok(())
    }

    fn archived_events(&self, id: MessageId) -> MapResult<Vec<Fact>> {
        Ok(self.archives.get(&id).into_iter().flat_map(|(_, events)| events).cloned().collect())
    }

    fn archive_event(&mut self, id: MessageId, event: &Fact) -> MapResult<()> {
        self.archives.entry(id).or_default().1.insert(event.clone());
        Ok(())
    }

    fn resolved_incidents(
        &self,
        room: AccountId,
        from: Millis,
        before: IncidentPosition,
        limit: usize,
    ) -> MapResult<Vec<IncidentPosition>> {
        if self.format < Feature::IncidentArchives.format() {
            return Ok(Vec::new());
        }
        let mut resolved = BTreeSet::new();
        for (&id, _) in self.parties.iter().filter(|(_, (_, to))| *to == room) {
            let facts = self.facts(id)?;
            if facts.first_event(IncidentEvent::Resolved).is_some() {
                resolved
                    .extend(facts.first_event(IncidentEvent::Triggered).map(|(_, time)| IncidentPosition { time, id }));
            }
        }
        Ok(resolved.range(..before).rev().take_while(|position| position.time >= from).take(limit).copied().collect())
    }
}

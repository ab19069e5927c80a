//! The storage of what a look back at incidents needs.

use crate::grammar::Millis;
use crate::storage::StorageBase;
use crate::types::pager::{IncidentArchive, IncidentPosition};
use crate::types::{AccountId, Fact, MessageId};

/// Stores the archives of incidents, which are deleted with their messages. Before log format 16, reads find nothing, and nothing may be
/// written.
pub trait IncidentArchiveStorage: StorageBase {
    /// Returns the archive of a stored message, or the default if it has none.
    fn incident_archive(&self, id: MessageId) -> Result<IncidentArchive, Self::Error>;

    /// Stores the archive of an incident.
    fn set_incident_archive(&mut self, id: MessageId, archive: &IncidentArchive) -> Result<(), Self::Error>;

    /// Returns the archived events of a stored message, oldest first.
    fn archived_events(&self, id: MessageId) -> Result<Vec<Fact>, Self::Error>;

    /// Archives a [`Fact::Incident`].
    fn archive_event(&mut self, id: MessageId, event: &Fact) -> Result<(), Self::Error>;

    /// Returns up to `limit` resolved incidents of an existing room, from before `before` back to the time `from`. They include those of
    /// earlier formats.
    fn resolved_incidents(
        &self,
        room: AccountId,
        from: Millis,
        before: IncidentPosition,
        limit: usize,
    ) -> Result<Vec<IncidentPosition>, Self::Error>;
}

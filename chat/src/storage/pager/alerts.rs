//! The storage of the alerts beside messages.

use crate::storage::StorageBase;
use crate::types::MessageId;
use crate::types::pager::{AlertIdentity, AlertList, AlertTracking};

/// Stores what is known about alerts. All of it is deleted with its message, which must be an incident or a reply. Where nothing is stored,
/// a read returns the default. Before [`crate::Feature::Alerts`], nothing may be written.
pub trait AlertStorage: StorageBase {
    /// Returns the alerts beside a stored message.
    fn alerts(&self, message: MessageId) -> Result<AlertList, Self::Error>;

    /// Replaces the alerts beside a message. An empty list removes them.
    fn set_alerts(&mut self, message: MessageId, alerts: &AlertList) -> Result<(), Self::Error>;

    /// Returns how the alerts of an incident have changed.
    fn alert_tracking(&self, incident: MessageId) -> Result<AlertTracking, Self::Error>;

    /// Stores how the alerts of an incident have changed.
    fn set_alert_tracking(&mut self, incident: MessageId, tracking: &AlertTracking) -> Result<(), Self::Error>;

    /// Returns the alerts that an incident has contained, in the order in which they were stored.
    fn known_alerts(&self, incident: MessageId) -> Result<Vec<AlertIdentity>, Self::Error>;

    /// Stores the alerts that an incident has contained.
    fn set_known_alerts(&mut self, incident: MessageId, known: &[AlertIdentity]) -> Result<(), Self::Error>;
}

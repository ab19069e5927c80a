//! Keeps in memory the alerts beside messages.

use chat::MessageId;
use chat::pager::{AlertIdentity, AlertList, AlertStorage, AlertTracking};

use super::{MapResult, MapStorage};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct StoredAlerts {
    list: AlertList,
    tracking: AlertTracking,
    known: Vec<AlertIdentity>,
}

impl AlertStorage for MapStorage {
    fn alerts(&self, message: MessageId) -> MapResult<AlertList> {
        Ok(self.alerts.get(&message).map(|stored| stored.list.clone()).unwrap_or_default())
    }

    fn set_alerts(&mut self, message: MessageId, alerts: &AlertList) -> MapResult<()> {
        if !alerts.alerts.is_empty() {
            self.alerts.entry(message).or_default().list = alerts.clone();
        } else if let Some(stored) = self.alerts.get_mut(&message) {
            stored.list = AlertList::default();
        }
        Ok(())
    }

    fn alert_tracking(&self, incident: MessageId) -> MapResult<AlertTracking> {
        Ok(self.alerts.get(&incident).map(|stored| stored.tracking.clone()).unwrap_or_default())
    }

    fn set_alert_tracking(&mut self, incident: MessageId, tracking: &AlertTracking) -> MapResult<()> {
        self.alerts.entry(incident).or_default().tracking = tracking.clone();
        Ok(())
    }

    fn known_alerts(&self, incident: MessageId) -> MapResult<Vec<AlertIdentity>> {
        Ok(self.alerts.get(&incident).map(|stored| stored.known.clone()).unwrap_or_default())
    }

    fn set_known_alerts(&mut self, incident: MessageId, known: &[AlertIdentity]) -> MapResult<()> {
        self.alerts.entry(incident).or_default().known = known.to_vec();
        Ok(())
    }
}

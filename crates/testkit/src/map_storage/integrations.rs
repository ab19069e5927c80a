//! Keeps integration keys in memory.

use chat::limits::PROGRAM_KEYS_BATCH;
use chat::{Integration, IntegrationFilter, IntegrationId, IntegrationStorage, KeyReadings};

use super::{MapResult, MapStorage};

impl IntegrationStorage for MapStorage {
    fn integrations(&self, filter: IntegrationFilter) -> MapResult<Vec<Integration>> {
        Ok(self
            .integrations
            .values()
            .filter(|integration| filter.matches(integration))
            .take(PROGRAM_KEYS_BATCH)
            .cloned()
            .collect())
    }

    fn set_integration(&mut self, integration: &Integration) -> MapResult<()> {
        self.integrations.insert(integration.id, integration.clone());
        Ok(())
    }

    fn key_readings(&self, id: IntegrationId) -> MapResult<Option<KeyReadings>> {
        Ok(self.key_readings.get(&id).copied())
    }

    fn set_key_readings(&mut self, key: &Integration, readings: KeyReadings) -> MapResult<()> {
        self.key_readings.insert(key.id, readings);
        Ok(())
    }

    fn remove_integration(&mut self, id: IntegrationId) -> MapResult<()> {
        self.key_readings.remove(&id);
        self.integrations.remove(&id);
        Ok(())
    }
}

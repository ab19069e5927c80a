//! Keeps integration keys in memory.

use super::{MapResult, MapStorage};
use crate::limits::PROGRAM_KEYS_BATCH;
use crate::{Integration, IntegrationFilter, IntegrationId, IntegrationStorage};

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

    fn remove_integration(&mut self, id: IntegrationId) -> MapResult<()> {
        self.integrations.remove(&id);
        Ok(())
    }
}

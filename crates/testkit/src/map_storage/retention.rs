//! Keeps in memory the records from which the retention decides when a message expires.

use std::collections::BTreeMap;

use chat::{AgreedTime, Delivery, IdRange, RetentionStorage};

use super::{MapResult, MapStorage};

/// The records from which the retention decides when a message expires.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Retention {
    deliveries: BTreeMap<(u64, u64), Delivery>,
    dates: Vec<AgreedTime>,
    protected_ranges: Vec<IdRange>,
}

impl RetentionStorage for MapStorage {
    fn insert_delivery(&mut self, delivery: &Delivery) -> MapResult<()> {
        self.retention.deliveries.insert((delivery.at, delivery.n), delivery.clone());
        Ok(())
    }

    fn oldest_delivery(&self) -> MapResult<Option<Delivery>> {
        Ok(self.retention.deliveries.first_key_value().map(|(_, delivery)| delivery.clone()))
    }

    fn remove_delivery(&mut self, at: u64, n: u64) -> MapResult<()> {
        self.retention.deliveries.remove(&(at, n));
        Ok(())
    }

    fn dates(&self) -> MapResult<Vec<AgreedTime>> {
        Ok(self.retention.dates.clone())
    }

    fn set_dates(&mut self, dates: &[AgreedTime]) -> MapResult<()> {
        self.retention.dates = dates.to_vec();
        Ok(())
    }

    fn protected_ranges(&self) -> MapResult<Vec<IdRange>> {
        Ok(self.retention.protected_ranges.clone())
    }

    fn insert_protected_ranges(&mut self, ranges: &[IdRange]) -> MapResult<()> {
        self.retention.protected_ranges.extend(ranges);
        Ok(())
    }
}

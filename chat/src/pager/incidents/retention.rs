//! Keeps the message of an unresolved incident beyond the retention, because removing it would end its paging.

use crate::features::Feature;
use crate::storage::encoding::encode_fields;
use crate::storage::{Delivery, Row, Storage};
use crate::types::pager::Incident;
use crate::types::{IdRange, MessageId};

/// The delivery that was taken out of the retention's queue.
impl Row for Delivery {
    const TABLE: &'static str = "expired";
    type Owner = MessageId;
    type Key = ();
}

encode_fields! { IdRange { from, to } Delivery { at, n, time, account, range } }

/// Sets a delivery aside if its message is an unresolved incident, and returns whether it is.
pub(crate) fn defer<S: Storage>(storage: &mut S, index: u64, delivery: &Delivery) -> Result<bool, S::Error> {
    let id = delivery.range.to;
    let is_kept = storage.has_feature(Feature::KeptIncidents) && storage.incident(id)?.is_some();
    if is_kept {
        storage.set_row(id, &(), index, delivery)?;
    }
    Ok(is_kept)
}

/// Puts the delivery of an incident that ends back, so that the retention's next step removes its message.
pub(super) fn resume<S: Storage>(storage: &mut S, incident: &Incident) -> Result<(), S::Error> {
    storage.row(incident.id, &())?.map_or(Ok(()), |delivery| storage.insert_delivery(&delivery))
}

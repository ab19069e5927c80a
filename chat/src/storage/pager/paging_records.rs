//! The storage of the records of incidents, and of the condition of each room's paging.

use crate::grammar::Millis;
use crate::storage::StorageBase;
use crate::types::pager::{AlertArrivals, AlertId, Duty, IncidentRecord, PageRecord, PagingCondition};
use crate::types::{AccountId, MessageId};

/// Stores what log format 16 adds to paging. Before that format, reads find nothing, and nothing may be written. All of it is deleted with
/// its room, and a room id that is passed must be that of an existing room.
pub trait PagingRecordStorage: StorageBase {
    /// Returns the record of an incident.
    fn incident_record(&self, id: MessageId) -> Result<Option<IncidentRecord>, Self::Error>;

    /// Returns the record of an alert's newest incident.
    fn latest_incident_record(&self, room: AccountId, alert: AlertId) -> Result<Option<IncidentRecord>, Self::Error>;

    /// Returns the room's oldest incident with [`IncidentRecord::has_failed_round`].
    fn incident_with_failed_round(&self, room: AccountId) -> Result<Option<MessageId>, Self::Error>;

    /// Returns the records of up to `limit` unresolved incidents whose last page has failed, oldest first. There are none before
    /// [`crate::Feature::PageRetries`].
    fn failed_incidents(&self, room: AccountId, limit: usize) -> Result<Vec<IncidentRecord>, Self::Error>;

    /// Stores a new record, or the changes of an existing one.
    fn set_incident_record(&mut self, record: &IncidentRecord) -> Result<(), Self::Error>;

    /// Removes the records of the room's resolved incidents, except for the last `keep` by time of resolution, and then by id.
    fn trim_incident_records(&mut self, room: AccountId, keep: usize) -> Result<(), Self::Error>;

    /// Returns what was last said about an alert. There is nothing before [`crate::Feature::ArrivalOrder`].
    fn alert_arrivals(&self, room: AccountId, alert: AlertId) -> Result<Option<AlertArrivals>, Self::Error>;

    /// Stores what was last said about an alert.
    fn set_alert_arrivals(&mut self, arrivals: &AlertArrivals) -> Result<(), Self::Error>;

    /// Removes the arrivals of the room's alerts, except for the `keep` with the highest versions. No two have the same version.
    fn trim_alert_arrivals(&mut self, room: AccountId, keep: usize) -> Result<(), Self::Error>;

    /// Returns the record of a page or a tap. There is none before [`crate::Feature::PageRecords`].
    fn page_record(&self, room: AccountId, digest: u64) -> Result<Option<PageRecord>, Self::Error>;

    /// Stores the record of a page or a tap.
    fn set_page_record(&mut self, record: &PageRecord) -> Result<(), Self::Error>;

    /// Removes the room's records that have expired by `now`, and all but the last `keep` by expiry, and then by digest.
    fn trim_page_records(&mut self, room: AccountId, now: Millis, keep: usize) -> Result<(), Self::Error>;

    /// Returns the duty of a room, or the default if none is stored.
    fn duty(&self, room: AccountId) -> Result<Duty, Self::Error>;

    /// Returns the first `limit` rooms whose pages are held, in ascending order.
    fn held_rooms(&self, limit: usize) -> Result<Vec<AccountId>, Self::Error>;

    /// Stores the duty of a room.
    fn set_duty(&mut self, room: AccountId, duty: &Duty) -> Result<(), Self::Error>;

    /// Returns the condition of a room, or the default if none is stored.
    fn paging_condition(&self, room: AccountId) -> Result<PagingCondition, Self::Error>;

    /// Stores the condition of a room.
    fn set_paging_condition(&mut self, room: AccountId, condition: &PagingCondition) -> Result<(), Self::Error>;
}

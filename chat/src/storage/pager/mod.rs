//! The traits that the pager needs of a state.

mod alerts;
mod contacts;
mod incident_archives;
mod paging;
mod paging_records;
mod schedules;

pub use alerts::AlertStorage;
pub use contacts::ContactStorage;
pub use incident_archives::IncidentArchiveStorage;
pub use paging::{PagingStorage, TimerSummary};
pub use paging_records::PagingRecordStorage;
pub use schedules::ScheduleStorage;

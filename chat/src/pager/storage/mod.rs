//! The traits that the pager needs of a state.

pub(super) mod alerts;
pub(super) mod contacts;
pub(super) mod incident_archives;
pub(super) mod paging;
pub(super) mod paging_records;
pub(super) mod schedules;

//! Periodic maintenance: message retention, log compaction, snapshots, clocks, warnings and shutdown.

pub mod clocks;
pub(super) mod expiry;
pub mod log_retention;
pub(super) mod shutdown;
mod snapshot_download;
pub(super) mod snapshots;
pub(super) mod warnings;

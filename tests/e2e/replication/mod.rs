//! Founding, failover, membership, and what every replica shows.

pub mod addresses;
pub mod everywhere;
pub mod failover;
pub mod founding;
pub mod keys;
pub mod leaders;
pub mod members;
pub mod outages;
pub mod primary_backup;
pub mod snapshots;

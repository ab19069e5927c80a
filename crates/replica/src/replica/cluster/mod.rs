//! The other replicas: who they are, which of them are alive, what they report, and how the membership changes.

pub mod certificate;
pub(super) mod condition;
pub mod duplicates;
pub mod election;
pub mod foreign;
pub(super) mod formats;
pub mod handshakes;
pub mod health;
pub(super) mod heartbeats;
pub mod liveness;
pub mod members;
pub(super) mod membership;
pub mod operator_changes;
pub(super) mod operators;
pub(crate) mod paging_health;
pub(crate) mod paging_setups;
pub(super) mod peers;
pub mod releases;

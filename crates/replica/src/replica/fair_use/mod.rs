//! How a replica shares its time among its users. Other threads use the same rules.
//!
//! A user is charged afterwards, for the time that its work took. The I/O layer measures that time and reports it.

pub mod anonymous;
pub(super) mod cost;
pub mod decaying_counts;
pub mod fair_queue;
pub mod hash_queue;
#[cfg(test)]
pub(super) mod hash_queue_tests;
pub(super) mod login_throttle;
pub mod pass_scheduler;
pub mod query_queue;
pub mod user;

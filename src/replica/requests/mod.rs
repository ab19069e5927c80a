//! The way of a request: what a session asks, until it is answered; and the order of those that wait.

pub(super) mod admission;
pub(crate) mod bystanders;
pub(crate) mod gathering;
pub(crate) mod meter;
pub(super) mod postponed;
pub(crate) mod prefetches;
pub(super) mod read_queue;
mod reads;
pub(super) mod refusals;
pub(super) mod sessions;
pub(super) mod window;
pub(super) mod write_queue;
pub(super) mod writes;

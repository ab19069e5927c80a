//! Works out who is on call, and when pages are held. Sessions need that as well as [`crate::replica::paging`], which sends the pages.
//!
//! [`rotation`] works out who is on call, [`order`] who follows, and [`holds`] when pages are held. [`finding`]
//! describes a fault to operators and members.

pub mod finding;
mod handoffs;
pub mod holds;
pub mod order;
pub mod rotation;
pub(crate) mod schedule_changes;
pub(crate) mod skips;

//! Reads of the applied state. They change nothing, and run where the state is, once it is current enough. Each is one row of `table.rs`,
//! from which it gets a struct that implements [`Read`](crate::Read).
//!
//! All clients of a replica wait for a read. So one that can have much to do stops after a few milliseconds of work, and its answer says
//! where to continue.
//!
//! This module builds on `requests` and `rules`, and neither of them imports it.

#[macro_use]
pub(super) mod declaration;

pub(super) mod access;
pub(super) mod activity;
pub(crate) mod alerts;
pub(super) mod away;
pub(super) mod batch;
mod by_time;
pub(super) mod chats;
mod choices;
pub(super) mod devices;
pub(super) mod erasable;
pub(super) mod groups;
pub(super) mod history;
pub(super) mod import_survey;
pub(super) mod imports;
pub(super) mod integrations;
pub(super) mod login;
pub(super) mod mentions;
mod metadata;
mod names;
pub(super) mod people;
mod rooms;
mod search;
pub(super) mod shown;
mod table;
#[cfg(test)]
mod tests;
pub(super) mod threads;
mod top_level;
pub(super) mod undelivered;
pub(super) mod unpushed;

pub use table::*;

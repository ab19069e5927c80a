//! Reads of the applied state. They change nothing, and run where the state is, once it is current enough. Each is one row of
//! [`crate::reads`], from which it gets a struct that implements [`Read`](crate::Read).
//!
//! All clients of a replica wait for a read. So one that can have much to do stops after a few milliseconds of work, and its answer says
//! where to continue.

pub(crate) mod access;
pub(crate) mod activity;
pub(crate) mod alerts;
pub(crate) mod away;
pub(crate) mod batch;
mod by_time;
pub(crate) mod chats;
pub(crate) mod choices;
pub(crate) mod devices;
pub(crate) mod erasable;
pub(crate) mod groups;
pub(crate) mod history;
pub(crate) mod import_survey;
pub(crate) mod imports;
pub(crate) mod integrations;
pub(crate) mod login;
pub(crate) mod mentions;
pub(crate) mod metadata;
pub(crate) mod names;
pub(crate) mod people;
pub(crate) mod removal_impact;
pub(crate) mod rooms;
pub(crate) mod search;
pub(crate) mod shown;
pub(crate) mod threads;
pub(crate) mod top_level;
pub(crate) mod undelivered;
pub(crate) mod unpushed;

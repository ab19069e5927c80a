//! The client sessions of a replica: which of them gets which update and when, and who is online.

mod clients;
pub(super) mod fanout;
mod held_tickets;
mod lingering;
mod logins;
mod outage;
pub(super) mod presence;
pub(super) mod push_rounds;
pub mod receipts;
pub(super) mod registry;
#[cfg(test)]
pub(super) mod registry_rooms_tests;
pub(super) mod roster;
mod typing;

pub(crate) use clients::Clients;

//! Everything that a Plainsong replica decides, as pure state machines: events go in, and actions come out.
//!
//! This crate uses no clock, socket, file, thread or random numbers. `plainsong-server` performs the actions that it returns, and the
//! simulator in `crates/sim` runs the same code under simulated faults.
//!
//! - [`session`] handles one client connection.
//! - [`replica`] connects sessions, consensus and storage on one replica.
//! - [`machine`] applies committed log entries to the chat's state.
//! - [`on_call`] works out who is on call and when pages are held, and [`quiet_hours`] whose notifications are paused.
//! - [`wire`] encodes and decodes the messages between replicas.

pub mod machine;
pub mod on_call;
pub mod quiet_hours;
pub mod replica;
pub mod session;
#[cfg(test)]
#[path = "../../../tests/tier/mod.rs"]
mod tier;
mod time_zones;
pub mod wire;

// The modules that the unit tests include from `plainsong-testkit` use these names.
#[cfg(test)]
extern crate self as plainsong_replica;
#[cfg(test)]
use plainsong_testkit::MapStorage;

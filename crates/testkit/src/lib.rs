//! What the tests of several crates share: an in-memory state, the checks that every storage must pass, fake sessions, and sample values.
//!
//! This is a crate and not a feature of `chat` and `replica`, because a feature would make `cargo test` compile both again, with all that
//! depends on them. The program does not depend on it.
//!
//! The unit tests of a crate see other types than its users do. So `chat` and `replica` include the modules that are about their own types
//! with `#[path]`.

pub mod conformance;
mod map_machine;
mod map_storage;
pub mod session;
pub mod wire;

pub use map_machine::MapMachine;
pub use map_storage::MapStorage;

//! The Plainsong server: the actors, threads and ports that perform the I/O of a replica, and its configuration.
//!
//! The decisions are made in the pure crates `plainsong-consensus` and `plainsong-replica`. ARCHITECTURE.md has the map, and [`server`]
//! shows how a replica starts.

pub mod acme;
mod actors;
pub mod company_login;
pub mod config;
pub mod descriptors;
pub mod http;
pub mod logging;
pub mod machine_check;
pub mod mounts;
pub mod other_backups;
pub mod outbound;
pub mod panics;
pub mod server;
pub mod text;
#[cfg(test)]
#[path = "../../../tests/tier/mod.rs"]
mod tier;

pub use plainsong_platform::memory;

#[global_allocator]
static ALLOCATOR: memory::Allocator = memory::Allocator;

// What commands share with a replica.
pub use actors::clients::irc::IrcListener;
pub use actors::links::operator;
pub use actors::links::peer_stream::PeerAccess;
pub use actors::threads::hasher::hash as hash_password;
pub use actors::web::certificates::Certificates;
pub use actors::web::random_key;

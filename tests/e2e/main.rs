//! Plainsong from outside: real processes, real sockets, `kill -9`, judged by what clients see.
//!
//! Written against the protocol page and the command line alone. Tests that only use accounts of their own share one
//! cluster ([`support::harness::shared`]); a test that hurts replicas has its own. One that floods the machine, or whose times are
//! judged, runs while no other does.

mod access;
mod messaging;
mod network;
mod operation;
mod paging;
mod replication;
mod senders;
mod storage;
mod support;

#[path = "../released/programs.rs"]
mod released_programs;
#[path = "../tier/mod.rs"]
mod tier;

//! A deterministic simulation of a whole cluster in one thread. One seed drives the time, the network, the disks and the clients.
//!
//! The run of one seed is called a *world*. It runs the production code of [`plainsong_replica::replica`], the consensus core, the
//! election timers, the heartbeats, the state's commits and queries, the state machine and the chat's rules. Some worlds also encode and
//! decode the lines between replicas. Time, sockets, disks, processes and clients are simulated.
//!
//! To study the simulator, read [`mod@run`] (the phases of a run), then [`world`] (the event queue), [`faults`] and [`checkers`].
//!
//! ```text
//! clients ── asks ──> replica ── jobs ──> log, state        everything that takes time is an event in one queue,
//!    ^                   │  └── lines ──> links ──> others     ordered by (time, number): see world.rs
//!    └──── answers ──────┘
//!              checkers/ check what leaves each part, and share none of its code
//! ```
//!
//! There are two kinds of clients. [`clients`] send what a session would send. [`terminals`] type lines into real session cores, over
//! sockets whose kernels accept and acknowledge bytes at random.
//!
//! A third of the worlds without on-call paging have a *team*: terminals also use profiles, pins, threads, admins and links, and an
//! [`operator`] manages accounts, erases messages and imports history.
//!
//! In some worlds the hosts are at distant [`sites`], with thin links and cuts that last.
//!
//! Seeds from 2^40 to 2^41 are worlds in which an operator runs `plainsong forget` ([`forgetting`]).
//! Seeds from 2^41 on are worlds in the mode `primary-backup`. Seeds from 10^15 on are worlds with on-call paging ([`oncall`]), which
//! are in the mode `primary-backup` from 10^15 + 2^41 on. Seeds from 2 * 10^15 on are worlds that lose their majority, in either mode
//! ([`alone`]).
//!
//! The simulation does not cover SQLite (a simulated disk keeps exactly its promises), the actors with their sockets and threads,
//! or a majority of disks that lose data after an fsync. In primary-backup mode, it also omits lost and restored disks.

#![cfg_attr(not(test), expect(dead_code, reason = "only the scripted tests use some parts"))]

mod actions;
mod alone;
mod answers;
mod checkers;
mod clients;
#[cfg(test)]
mod clocks;
mod disk;
#[cfg(test)]
mod failovers;
mod faults;
mod files;
mod forgetting;
mod history_requests;
mod hosts;
mod kept;
mod links;
mod members;
mod net;
#[cfg(test)]
mod networks;
mod oncall;
mod operator;
mod process;
mod push;
mod reminders;
mod run;
mod scenario;
mod seeds;
mod sites;
mod snapshots;
mod state_thread;
mod stores;
#[cfg(test)]
mod survives;
mod terminals;
#[cfg(test)]
mod tests;
#[cfg(test)]
#[path = "../../../tests/tier/mod.rs"]
mod tier;
mod trace;
mod upgrades;
mod world;

pub use alone::ALONE_FROM;
pub use run::{Summary, add, excessive_excuses, run};
pub use scenario::ON_CALL_FROM;
pub use seeds::{Violation, replay_command};
pub use trace::Trace;
pub use world::SECOND;

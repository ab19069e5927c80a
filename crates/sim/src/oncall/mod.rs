//! Simulates on-call paging. Terminals set up rotations, trigger incidents and report heartbeats, while the leader's commands and
//! pushes are slow, fail, or die with their process. Two worlds in three also have ntfy and Pushover ([`services`]). In
//! three of seven, monitors post notifications that come late and in copies (`terminals/senders.rs`).
//!
//! Only the worlds of seeds from [`ON_CALL_FROM`](super::scenario::ON_CALL_FROM) on do this. `checkers/paging.rs` states what must hold.

mod delivery;
mod ending;
mod faults;
mod monitoring;
mod phones;
#[cfg(test)]
mod scenarios;
mod services;
mod verdicts;

use std::ops::Range;

use chat::pager::ContactMethod;

pub use delivery::ChannelEnd;
pub use faults::CommandState;
pub use monitoring::Observations;
pub use services::{CallEnd, ServiceState, Services};

use super::world::{SECOND, Time};

/// The rooms that have incidents. The command and the phones serve only the first two.
pub const ROOMS: [&str; 3] = ["#ops", "#dev", "#lab"];
/// The value of `oncall.rooms`.
pub const COMMAND_ROOMS: [&str; 2] = [ROOMS[0], ROOMS[1]];
pub const SERVICES: [ContactMethod; 2] = [ContactMethod::Ntfy, ContactMethod::Pushover];
/// The value of `oncall.ntfy.url`.
pub const NTFY_URL: &str = "https://ntfy.example";
/// The value of `oncall.watchdog_seconds`.
pub const WATCHDOG_INTERVAL: Time = SECOND;
/// By how many milliseconds steady clocks differ at most.
pub const STEADY_CLOCK_SPREAD: i64 = 20;

/// The parameters of a world with on-call paging.
#[derive(Clone, Debug)]
pub struct OnCall {
    /// How long a command or a push usually takes.
    pub delivery_time: Range<Time>,
    /// Whether some commands and pushes fail, or run until their timeout.
    pub is_unreliable: bool,
    /// The largest difference between the clocks of the hosts in milliseconds, unless a fault makes one of them jump.
    pub clock_spread: i64,
    /// Whether commands break on some hosts, and accounts are suspended.
    pub has_faults: bool,
    /// Whether monitors post to the web ports, so that their notifications come late and in copies.
    pub has_senders: bool,
    /// Whether the `oncall` section has a command.
    pub has_command: bool,
    /// Whether it has ntfy and Pushover.
    pub has_phones: bool,
    /// The hosts whose config lacks the `oncall` section.
    pub unconfigured: Vec<usize>,
    /// The account for which the command has no contact.
    pub without_contact: Option<&'static str>,
}

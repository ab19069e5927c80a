//! Simulates on-call paging. Terminals set up rotations, trigger incidents and report heartbeats, while the leader's commands and
//! pushes are slow, fail, or die with their process.
//!
//! Only the worlds of seeds from [`ON_CALL_FROM`](super::scenario::ON_CALL_FROM) on do this. `checkers/paging.rs` states what must hold.

mod delivery;
mod ending;
mod faults;
mod monitoring;
#[cfg(test)]
mod scenarios;

use std::ops::Range;

pub use delivery::ChannelEnd;
pub use faults::CommandState;
pub use monitoring::Observations;

use super::world::{SECOND, Time};

/// The rooms that have incidents. The command runs only for the first two.
pub const ROOMS: [&str; 3] = ["#ops", "#dev", "#lab"];
/// The value of `oncall.rooms`.
pub const COMMAND_ROOMS: [&str; 2] = [ROOMS[0], ROOMS[1]];
/// The value of `oncall.watchdog_seconds`.
pub const WATCHDOG_INTERVAL: Time = SECOND;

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
    /// The hosts whose config lacks the `oncall` section.
    pub unconfigured: Vec<usize>,
    /// The account for which the command has no contact.
    pub without_contact: Option<&'static str>,
}

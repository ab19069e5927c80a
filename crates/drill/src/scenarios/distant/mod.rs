//! Drills with three replicas at distant [sites](crate::sites). Each checks its figures against a limit, and prints them.
//!
//! The short form has fewer rounds and generous time limits, for a debug build on a busy machine. It judges bytes, terms and
//! outcomes as strictly as the full form.

mod catch_up;
mod commands;
mod cuts;
mod files;
mod host;
mod latency;
mod names;
mod page_retries;
mod scenario;
mod senders;

pub use catch_up::{catch_up, catch_up_with_loss};
pub use commands::operator_commands;
pub use cuts::{cut_each_link, cut_without_hand_over};
pub use files::upload;
pub use latency::{latency_and_failover, longest_round_trips};
pub use names::dns_outages;
pub use page_retries::{CONFIG as PAGE_RETRIES_CONFIG, page_from_other_sites};
pub use senders::{configure_https, send_past_dark_sites};

use crate::sites::RoundTrips;

/// The round-trip times, in milliseconds, for two data centres in one region, and a third on another continent.
pub const THREE_PROVIDERS: RoundTrips = RoundTrips([20, 90, 160]);
/// The longest round trips that the default config supports.
pub const FAR_APART: RoundTrips = RoundTrips([400; 3]);

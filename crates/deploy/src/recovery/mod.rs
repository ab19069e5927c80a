//! What `plainsong recover`, `plainsong apply --recover` and the refill of returning hosts share.
//!
//! | file | job |
//! |---|---|
//! | `disk` | what a data directory says about its cluster |
//! | `choice` | decides from that which replica is recovered, and which are refilled |
//! | `kept` | moves the alerts that a replica has kept |

pub(crate) mod choice;
pub(crate) mod disk;
pub(crate) mod kept;

pub use disk::has_voted;

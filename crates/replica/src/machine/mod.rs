//! The state machine: applies entries of the replicated log to the state. Pure.
//!
//! The core (`consensus`) orders opaque bytes, and the rules of the chat know no replication. This module connects
//! them: it reads a payload, applies each proposal **exactly once**, and chains all entries into one digest.
//!
//! Each replica numbers the proposals that it forwards in one stream: `(member, boot, n)`. The state stores one
//! position for each replica. `n = last + 1` is applied. Any other number has no effect, and the origin goes back to
//! the gap. So a repeat after a change of leader neither doubles nor reorders:
//!
//! ```text
//! log        41 42 | new leader | 42 43 44        44 is lost on the way: 41 42 | 43 45 46
//! applied    41 42                 -  43 44                              41 42   43  -  -     then again 44 45 46
//! ```
//!
//! # Promises
//! - [`apply()`] is deterministic and total: on equal states, equal entries have equal results, and no bytes make it
//!   panic. It reads only its arguments.
//! - Every entry advances the applied index and the digest, whatever it contains.
//!
//! The caller wraps entries in a transaction. The leader has stamped the time and who is online.

mod apply;
pub mod audit;
pub mod body;
mod cost;
pub mod formats;
#[cfg(test)]
#[path = "../../../testkit/src/map_machine.rs"]
mod map;
pub mod payload;
#[cfg(test)]
mod tests;
pub mod view;

pub use apply::{Applied, ErrorOf, MachineStorage, apply};
pub use cost::{affected_messages_max, request_name};
pub use formats::{FLOOR, Formats, format_of};
#[cfg(test)]
pub use map::MapMachine;
pub use payload::Origin;

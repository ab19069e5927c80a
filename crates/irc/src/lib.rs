//! The IRC gateway: it translates between IRC and the line protocol, and decides nothing about the chat. Each IRC connection has a
//! client of the library `plainsong-client`. `docs/using/irc.md` describes what users see.
//!
//! ```text
//! IRC client ── bytes ──> driver ── bytes, events, time ──> Translator ── polls ──> Dialog
//!                           ^ │ <── output, actions ─────────────┘
//!                  events   │ v  requests
//!                      plainsong-client ── a replica
//! ```
//!
//! Only `driver` does I/O. The rest is pure:
//!
//! ```text
//! translator     one connection: its deadlines, its end, and what the client's kernel has
//! dialog         its commands and pushes, as one `async` function
//! exchange       what passes between those two
//! push_queue     the pushes that wait for the dialog, within a limit in bytes
//! shared         what all connections share: who is online, members of large rooms, where each client left off, the newest lines
//! name_cache     the display names that were looked up recently
//! name_set       sets of names that share their memory
//! writer  line   lines to the client; lines from it
//! text  caps     texts in both directions; capabilities
//! numerics       the names of numeric replies
//! ```

mod caps;
mod dialog;
mod driver;
mod exchange;
mod line;
mod name_cache;
mod name_set;
mod numerics;
mod push_queue;
mod shared;
#[cfg(test)]
mod tests;
mod text;
mod translator;
mod writer;

pub use driver::Gateway;
pub use line::{IrcFault, IrcFramer, IrcLine};
pub use translator::closing_line;

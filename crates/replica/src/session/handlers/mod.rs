//! Request handlers. Each is one `async` function that runs from the request's first read or write to its final line.
//!
//! The session polls a handler when the answer that it awaits has arrived ([`context`]). So it reads like blocking code, and the simulator
//! runs it unchanged. A `retry` answer ends the handler, and changes nothing more. The connection's own state, such as its login, changes
//! only at the end: see [`context::HandlerOutcome`].
//!
//! Requests that are pipelined, or whose next step depends on other events, have explicit steps instead: `send`, `deliver`,
//! `delete`, and an `ack` of many messages.

pub(super) mod activity;
mod callers;
pub(super) mod changes;
pub(super) mod codes;
pub(super) mod company;
pub(super) mod contacts;
pub(super) mod context;
pub(super) mod create;
pub(super) mod driver;
pub(super) mod files;
pub(super) mod help;
pub(super) mod history;
pub(super) mod host_setup;
pub(super) mod integrations;
pub(super) mod lines;
pub(super) mod links;
pub(super) mod login;
pub(super) mod look_back;
pub(super) mod mentions;
pub(super) mod names;
mod operations;
pub(super) mod paging;
pub(super) mod people;
pub(super) mod pictures;
pub(super) mod printing;
pub(super) mod rooms;
pub(super) mod schedule;
pub(super) mod shifts;
pub(super) mod status;
pub(super) mod threads;
pub(super) mod tickets;
pub(super) mod top_level;
pub(super) mod typing;

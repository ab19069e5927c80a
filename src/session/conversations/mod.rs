//! The requests that ask, wait and answer: each is one function, from its first question to its last line.
//!
//! The core polls a function when the answer to its question has come ([`talk`]). So it reads like a blocking one, and the
//! simulator runs it as it is. A `retry` to any question ends it, and changes nothing more. What the connection is changes at the
//! end only: see [`talk::Finish`].
//!
//! Requests that are pipelined, or whose next step depends on other events, have explicit steps instead: `send`, `deliver`,
//! `delete`, and an `ack` of many messages.

mod asking;
mod changes;
mod create;
mod files;
pub(super) mod lines;
mod login;
mod names;
mod past;
pub(super) mod printing;
mod rooms;
mod status;
pub(super) mod talk;
pub(super) mod talking;
pub(super) mod tickets;

pub(super) use changes::{blocked, levels, make_change, reply};
pub(super) use create::{create, passwd};
pub(super) use files::file;
pub(super) use login::{login, logout};
pub(super) use names::{list, who};
pub(super) use past::{find, history};
pub(super) use rooms::{chats, members, read, rooms};
pub(super) use status::status;
pub(super) use tickets::{push::push, revoke, ticket};

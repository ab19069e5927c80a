//! Request handlers. Each is one `async` function that runs from the request's first read or write to its final line.
//!
//! The session polls a handler when the answer that it awaits has arrived ([`context`]). So it reads like blocking code, and the simulator
//! runs it unchanged. A `retry` answer ends the handler, and changes nothing more. The connection's own state, such as its login, changes
//! only at the end: see [`context::HandlerOutcome`].
//!
//! Requests that are pipelined, or whose next step depends on other events, have explicit steps instead: `send`, `deliver`,
//! `delete`, and an `ack` of many messages.

mod activity;
mod changes;
pub(super) mod codes;
mod company;
mod company_format;
mod contacts;
pub(super) mod context;
mod create;
pub(super) mod driver;
mod files;
mod help;
mod history;
mod host_setup;
mod integrations;
pub(super) mod lines;
mod links;
mod login;
mod look_back;
mod names;
mod operations;
mod paging;
mod people;
pub(super) mod printing;
mod rooms;
mod schedule;
mod shifts;
mod status;
mod threads;
pub(super) mod tickets;
mod top_level;
mod typing;

pub(super) use activity::{activity, skim, unread_marks};
pub(super) use changes::{blocked, handle_change, levels, reply, room_levels};
pub(super) use company::company;
pub(super) use contacts::contact;
pub(super) use create::{create, passwd};
pub(super) use files::file;
pub(super) use help::help;
pub(super) use history::{find, history, pins};
pub(super) use host_setup::host_setup;
pub(super) use integrations::{accept_key, create_integration, list_integrations};
pub(super) use links::{accept, create_link, describe_link, list_links, redeem};
pub(super) use login::{login, logout};
pub(super) use look_back::look_back;
pub(super) use names::{list, who};
pub(super) use paging::{calendar, cards, incidents, job_heartbeats, oncall};
pub(super) use people::{groups, mentions, newcomers, people, profile, traits, whois};
pub(super) use rooms::{archived_rooms, chats, members, read, rooms};
pub(super) use schedule::{own_calendar, schedule};
pub(super) use shifts::shifts;
pub(super) use status::status;
pub(super) use threads::{thread, threads};
pub(super) use tickets::devices::{DeviceOwner, device};
pub(super) use tickets::{push::push, revoke, ticket};
pub(super) use top_level::top_level;
pub(super) use typing::{typing, watch_typing};

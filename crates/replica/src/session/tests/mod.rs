//! Conversations with connections that have no sockets and no clocks.

mod callers;
mod company;
mod core;
mod devices;
mod entries;
mod files;
mod logins;
mod printing;
mod rooms;
mod strangers;
mod tickets;

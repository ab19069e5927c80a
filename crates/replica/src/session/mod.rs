//! The pure core of one client connection.
//!
//! ```text
//!               bytes, updates, progress, finished jobs, time
//! Session ────────────────────────────────────────────> Core
//!  (actor)  <──────────────────────────────────────────
//!               SessionActions: bytes, requests, jobs, close
//! ```
//!
//! [`core::SessionCore`] holds the state of the connection, and decides everything. The actor around it (`plainsong_server::actors::session`)
//! carries out its actions, and moves the bytes.
//!
//! A file uses only those below it (`tests/tidy` checks the imports):
//!
//! ```text
//! events                               the events of a connection
//! requests                             when each request is begun
//! barriers                             the requests that are begun alone
//! handlers                             most of them: a function each
//! acks  deletion  printing  driver     requests with explicit steps, and the code that polls a handler
//! delivery                             pushes, feeds and marks
//! steps                                what all of them share
//! core                                 the state of one connection
//! barrier  context  mailbox  output …  its parts: plain data and limits
//! ```
//!
//! Promises, each with a test here:
//! - Replies come in request order. Each has one final line, and nothing comes between its lines.
//! - Requests take effect in line order. Writes are pipelined. A request that reads or changes the connection's account waits for all
//!   before it, and all after it wait for it.
//! - A peer that does not read costs at most 32 KiB ([`limits::window`]) and its share of one pool ([`limits::listings`]), and loses no
//!   message. Only replies that stay unread for [`limits::UNREAD_MAX`] end the connection.
//! - After a `create` or a `login` that did not end with `ok`, the connection is logged out.
//! - A connection that logged in with a ticket cannot take the account over ([`handlers::tickets`]).
//! - Each message is pushed exactly once on a connection. It is marked as delivered only after the peer's kernel has acknowledged its
//!   bytes.
//! - An idle connection holds no buffer.
//! - A connection that asks too fast is delayed, then refused, then closed ([`pace`](limits::pace)). One that never logs in, and is silent, is closed.

#![expect(missing_docs, reason = "only the tests of this repository use it from outside")]

mod allowed;
mod barrier;
mod barriers;
mod company_login;
pub mod core;
mod deletion;
pub mod delivery;
mod events;
mod handlers;
mod host_setup;
mod input;
pub mod jobs;
pub mod limits;
mod link_tokens;
mod local_times;
pub mod messages;
mod output;
mod replies;
mod requests;
pub mod search;
mod steps;
mod strangers;
#[cfg(test)]
#[path = "../../../testkit/src/session.rs"]
pub mod testkit;
#[cfg(test)]
mod tests;

use std::num::NonZeroU32;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

pub use company_login::CompanyLogin;
pub use host_setup::{HostSetup, Supervisor};
pub use limits::listings::ListingPool;
pub use link_tokens::hash_link_token;

/// Whether a connection is a stranger's, as `strangers.rs` defines it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// `accounts.signup` is set, so the same settings apply to all connections.
    Unjudged,
    /// Nothing has shown that it comes from outside.
    Local,
    Stranger,
}

/// The settings that all sessions of a replica share.
#[derive(Clone, Debug)]
pub struct SessionConfig {
    pub replica: u16,
    pub cluster: String,
    /// The cluster's id, once the cluster has been created.
    pub cluster_id: Arc<OnceLock<String>>,
    /// The maximum length of a request line in bytes, including its LF (`limits.line_bytes`).
    pub line_bytes: usize,
    /// The maximum number of names in one answer to `list` (`limits.list`).
    pub list: usize,
    pub require_password: bool,
    /// Whether only logged-in connections may see account names (`accounts.names: members`).
    pub hides_names: bool,
    pub standing: Standing,
    pub company_login: Arc<CompanyLogin>,
    pub requests_per_second: Option<NonZeroU32>,
    /// The limits on accounts and stored messages, as this replica would write them into a log entry if it were the leader.
    pub quota: chat::Quota,
    /// The hosts of the push services that subscriptions may use (`push.hosts`).
    pub push_hosts: chat::PushHosts,
    /// How the operator runs this replica.
    pub host_setup: Arc<HostSetup>,
    /// Where long listings wait for their readers.
    pub listings: ListingPool,
    /// How long a connection that never logged in may be silent (`limits.idle_seconds`). `None` means without limit.
    pub idle: Option<Duration>,
    /// Whether the session only sends, as for an HTTP `POST`. It is sent no new messages or events, and its account does not count as
    /// online.
    pub send_only: bool,
    /// Set if such a session is a monitor's last resort: it reads this replica's own state, and its alerts are kept.
    pub keeps_alerts: Option<Recoveries>,
}

/// What a monitor's kept recoveries mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recoveries {
    /// They resolve their incidents.
    Final,
    /// See [`chat::KeptEntry::revocable`].
    Revocable,
}

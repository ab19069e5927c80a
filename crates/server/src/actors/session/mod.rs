//! The actor around one client connection. [`plainsong_replica::session`] makes all decisions, and documents the guarantees.
//!
//! The actor ([`actor::Session`]) carries out the turns of the pure core. Its only future moves the bytes ([`io`]).
//!
//! Neither it nor the links use `actix::io`. That has no backpressure, so a peer that does not read makes its buffer grow without bound. It
//! also discards buffered output when a client closes its sending side, as `nc -N` does.

use actix::{Addr, Recipient};
use plainsong_replica::replica::events::Event;
use tokio::sync::mpsc::UnboundedSender;

use super::messages::SessionOpened;
use crate::actors::envelope::ActorSender;
use crate::actors::threads::hasher::Hasher;
use crate::actors::threads::matcher::Matcher;
use crate::actors::threads::sign_ins::SignInJob;

mod actor;
mod io;
mod jobs;
mod start;
pub(super) mod turns;
mod writer;

#[cfg(test)]
mod actor_tests;
#[cfg(test)]
mod held_tests;
#[cfg(test)]
mod io_tests;
#[cfg(test)]
mod testkit;
#[cfg(test)]
mod transport_tests;

pub use self::actor::{Peer, Session};
pub(in crate::actors) use self::io::Alarm;
pub use self::turns::reset_scheduler;

/// The actors to which every session of a replica sends.
#[derive(Clone)]
pub struct SessionRecipients {
    pub opened: Recipient<SessionOpened>,
    pub replicator: ActorSender<Event>,
    pub hasher: Addr<Hasher>,
    pub matcher: Matcher,
    /// It is `None` without a company login.
    pub sign_ins: Option<UnboundedSender<SignInJob>>,
}

//! Messages between actors. [`crate::replica::events`] and [`crate::session::messages`] define their content, and [`crate::actors`] has the
//! table of all edges with their bounds.

use std::sync::mpsc::Sender;

use actix::{Message, Recipient};
use tokio::sync::oneshot;

use crate::actors::links::peer_stream::PeerStream;
use crate::actors::push::Pusher;
use crate::actors::threads::calls::Calls;
use crate::actors::threads::files::FileThreads;
use crate::actors::threads::prefetching::Prefetching;
use crate::actors::threads::store::StateAccess;
use crate::replica::cluster::health::Condition;
use crate::replica::events::{Ending, Event, LogJob, ToElection, ToHeartbeat, TransferJob};
use crate::replica::fair_use::user::User;
use crate::replica::upkeep::log_retention::Surplus;
use crate::session::delivery::backlog::Backlog;
use crate::session::jobs::JobDone;
use crate::session::messages::{News, SessionId, Slot};
use crate::wire::handshake::Hello;

/// Makes these types messages that get no answer.
macro_rules! one_way {
    ($($message:ty),+) => {
        $(impl actix::Message for $message {
            type Result = ();
        })+
    };
}
pub(super) use one_way;

one_way!(Event, ToHeartbeat, ToElection, Outlets, Attach, SessionOpened, SessionNews, JobEnded);

/// Start-up code → Replicator: where the actions go. All threads end once these are dropped.
pub struct Outlets {
    pub log: Sender<LogJob>,
    pub state: StateAccess,
    pub prefetching: Prefetching,
    pub transfer: Sender<TransferJob>,
    pub files: FileThreads,
    /// If `away.command` is set.
    pub calls: Option<Calls>,
    /// If `push.hosts` has any.
    pub pusher: Option<Pusher>,
    /// If the log has a limit.
    pub archivist: Option<Sender<Surplus>>,
    pub heartbeat: Recipient<ToHeartbeat>,
    pub election: Recipient<ToElection>,
    /// Notified once, when serving ends.
    pub ending: oneshot::Sender<Ending>,
}

/// Listener or dialer → Replicator or Heartbeat: a connection whose two ends have proved themselves.
pub struct Attach {
    /// From the other end.
    pub hello: Hello,
    pub stream: PeerStream,
    /// Is dropped when the link has ended.
    pub alive: oneshot::Sender<()>,
}

/// Session → Replicator: a new connection. The first message of every session. All others are [`Event`]s.
pub struct SessionOpened {
    pub session: SessionId,
    pub to: Recipient<SessionNews>,
    /// Its address. Until it logs in, it shares the replica's time with all connections from there.
    pub user: User,
    pub backlog: Backlog,
}

/// Web port → Replicator: a request for `/health` or `/metrics`.
pub struct Examine;

impl Message for Examine {
    type Result = Condition;
}

/// Replicator → Session: the news of one turn, in order.
pub struct SessionNews(pub Vec<News>);

/// Hasher, Matcher → Session: a job is done, or refused.
#[derive(Debug)]
pub struct JobEnded {
    pub slot: Slot,
    pub done: JobDone,
}

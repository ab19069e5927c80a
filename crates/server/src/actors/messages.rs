//! Messages between actors. [`plainsong_replica::replica::events`] and [`plainsong_replica::session::messages`] define their content, and [`crate::actors`] has the
//! table of all edges with their bounds.

use std::sync::mpsc::Sender;

use actix::{Message, Recipient};
use plainsong_replica::replica::cluster::health::ReplicaHealth;
use plainsong_replica::replica::events::{LogJob, StopReason, ToElection, ToHeartbeat, TransferJob};
use plainsong_replica::replica::fair_use::user::User;
use plainsong_replica::replica::maintenance::log_retention::CompactionRange;
use plainsong_replica::session::delivery::backlog::Backlog;
use plainsong_replica::session::jobs::JobResult;
use plainsong_replica::session::messages::{SessionId, SessionUpdate, Slot};
use plainsong_replica::wire::handshake::Hello;
use tokio::sync::oneshot;

use crate::actors::envelope::ActorSender;
use crate::actors::links::peer_stream::PeerStream;
use crate::actors::phones::PhoneCaller;
use crate::actors::push::Pusher;
use crate::actors::threads::away_command::AwayCommand;
use crate::actors::threads::files::FileThreads;
use crate::actors::threads::kept::KeptThreads;
use crate::actors::threads::paging_command::PagingCommand;
use crate::actors::threads::prefetching::PrefetchPool;
use crate::actors::threads::store::StateAccess;
use crate::actors::threads::watchdog::Watchdog;

/// Declares these types as actor messages that get no answer.
macro_rules! one_way {
    ($($message:ty),+) => {
        $(impl actix::Message for $message {
            type Result = ();
        })+
    };
}
pub(super) use one_way;

one_way!(ActionTargets, AttachLink, OfferCall, SessionOpened, SessionUpdates, JobEnded);

/// The threads and actors that carry out the replica's actions. The start-up code sends this to the Replicator. All threads end once it is
/// dropped.
pub struct ActionTargets {
    pub log: Sender<LogJob>,
    pub state: StateAccess,
    pub prefetching: PrefetchPool,
    pub transfer: Sender<TransferJob>,
    pub files: FileThreads,
    /// The thread that runs `away.command`, if that is set.
    pub away_command: Option<AwayCommand>,
    /// The thread that runs `oncall.command`, if that is set.
    pub paging_command: Option<PagingCommand>,
    /// The thread that calls ntfy and Pushover, if either is set.
    pub phones: Option<PhoneCaller>,
    pub watchdog: Option<Watchdog>,
    pub kept: KeptThreads,
    /// The thread that sends Web Push requests, unless `push.hosts` is empty.
    pub pusher: Option<Pusher>,
    /// The queue of the thread that prepares log compaction, if the log's size or age is limited.
    pub compaction: Option<Sender<CompactionRange>>,
    pub heartbeat: ActorSender<ToHeartbeat>,
    pub election: ActorSender<ToElection>,
    /// Receives the reason, once, when the replica stops serving.
    pub ending: oneshot::Sender<StopReason>,
}

/// Hands an authenticated link to the Replicator or the Heartbeat actor. The listener or a dialing task sends it.
pub struct AttachLink {
    /// The handshake line of the other end.
    pub hello: Hello,
    pub stream: PeerStream,
    /// Dropped when the link ends, which tells the dialer to dial again.
    pub alive: oneshot::Sender<()>,
}

/// Announces a new connection to the Replicator. It is the first message of every session; all others are `Event`s.
pub struct SessionOpened {
    pub session: SessionId,
    pub to: Recipient<SessionUpdates>,
    /// The client's address. Until it logs in, it shares the replica's time with all connections from that address.
    pub user: User,
    pub backlog: Backlog,
}

/// Passes the entries that a peer has offered to the Replicator. The answer says whether they are all in the log.
pub struct OfferCall {
    pub entries: Vec<chat::KeptEntry>,
    pub answer: oneshot::Sender<bool>,
}

/// Asks the Replicator actor for the replica's health and statistics. The web port sends it for `/health` and `/metrics`.
pub struct ConditionRequest;

impl Message for ConditionRequest {
    type Result = ReplicaHealth;
}

/// The updates for one client connection, in order, that result from one batch of events that the Replicator actor has handled.
pub struct SessionUpdates(pub Vec<SessionUpdate>);

/// Tells a session that its job for the Hasher or the Matcher is done, or was refused.
#[derive(Debug)]
pub struct JobEnded {
    pub slot: Slot,
    pub done: JobResult,
}

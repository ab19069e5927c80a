//! What the actors of one replica share: its identity and progress, the members and their addresses, the links that are up, and
//! whether this process must end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use chat::ByeCode;
use plainsong_consensus::founding::Introduction;
use plainsong_consensus::{ReplicaId, Run};
use plainsong_replica::replica::Replica;
pub use plainsong_replica::replica::cluster::members::MemberDirectory;
use plainsong_replica::replica::events::StopReason;
use plainsong_replica::wire::handshake::LinkKind;
use tokio::sync::{SetOnce, watch};

/// The data that a replica's actors share. The Replicator writes all of it, except the link table and the shutdown signal.
#[derive(Debug)]
pub struct Shared {
    /// The durable state of this replica that handshakes show, as of the Replicator's last turn.
    introduction: Mutex<Introduction>,
    /// The cluster's id in hexadecimal, once the cluster has been created.
    pub cluster: Arc<OnceLock<String>>,
    pub term: AtomicU64,
    pub commit: AtomicU64,
    /// Set while the Heartbeat actor has asked for a round of heartbeats that the Replicator actor has not yet begun.
    /// Work for clients yields while it is set.
    pub round_is_due: AtomicBool,
    pub directory: watch::Sender<MemberDirectory>,
    pub links: LinkTable,
    pub shutdown_signal: ShutdownSignal,
}

impl Shared {
    pub fn new(introduction: Introduction) -> Self {
        let cluster = introduction.cluster.map(|id| id.to_string());
        Self {
            introduction: Mutex::new(introduction),
            cluster: Arc::new(cluster.map_or_else(OnceLock::new, OnceLock::from)),
            term: AtomicU64::default(),
            commit: AtomicU64::default(),
            round_is_due: AtomicBool::default(),
            directory: watch::Sender::default(),
            links: LinkTable::default(),
            shutdown_signal: ShutdownSignal::default(),
        }
    }

    /// Publishes the replica's description of itself, its term and its commit index, which other threads read for handshakes and crash
    /// reports.
    pub fn show(&self, replica: &Replica) {
        *self.introduction.lock().expect("no thread panics while it holds this: a panic aborts") =
            replica.introduction();
        self.term.store(replica.node().status().term.0, Ordering::Relaxed);
        self.commit.store(replica.node().commit().0, Ordering::Relaxed);
    }

    pub fn introduction(&self) -> Introduction {
        self.introduction.lock().expect("no thread panics while it holds this: a panic aborts").clone()
    }
}

/// The state of this replica's connections with each other replica, by replica id.
#[derive(Debug, Default)]
pub struct LinkTable(watch::Sender<BTreeMap<ReplicaId, PeerLinkState>>);

/// The state of the connections with one other replica.
#[derive(Clone, Debug, Default)]
pub struct PeerLinkState {
    /// The peer's process at the other end of the data link, if that link is up.
    pub data: Option<Run>,
    pub has_heartbeat_link: bool,
    /// The peer's most recent process that has dialed this replica and authenticated. When a restarted peer appears
    /// here, this replica dials it at once.
    pub shown: Option<Run>,
    /// The last run that answered a dial, and the addresses at which it did.
    answered: Option<(Run, BTreeSet<String>)>,
    /// Whether the other replica answers but does not dial this one as it should, because it does not know this one's address.
    pub lacks_our_address: bool,
    /// The round-trip time that was measured in the handshake of the last data link.
    pub handshake_round_trip: Duration,
}

impl PeerLinkState {
    pub fn is_linked(&self, kind: LinkKind) -> bool {
        if kind == LinkKind::Data { self.data.is_some() } else { self.has_heartbeat_link }
    }

    /// Returns whether the peer's process at the other end of the data link has answered a dial from this replica, at any address.
    pub fn has_answered(&self) -> bool {
        self.data.is_some_and(|run| self.answered.as_ref().is_some_and(|(answered, _)| *answered == run))
    }

    /// Returns whether the peer's process `run` has answered a dial to `address`.
    pub fn has_answered_at(&self, run: Run, address: &str) -> bool {
        self.answered.as_ref().is_some_and(|(answered, at)| *answered == run && at.contains(address))
    }
}

impl LinkTable {
    pub fn get(&self, id: ReplicaId) -> PeerLinkState {
        self.0.borrow().get(&id).cloned().unwrap_or_default()
    }

    /// Waits until `condition` returns `true` for the connections with replica `id`.
    pub async fn until(&self, id: ReplicaId, condition: impl Fn(&PeerLinkState) -> bool) {
        let unknown = PeerLinkState::default();
        let mut table = self.0.subscribe();
        table.wait_for(|table| condition(table.get(&id).unwrap_or(&unknown))).await.expect("this holds the sender");
    }

    pub fn change(&self, id: ReplicaId, change: impl FnOnce(&mut PeerLinkState)) {
        self.0.send_modify(|table| change(table.entry(id).or_default()));
    }

    /// Records that the process `run` of replica `id` has answered a dial to `address`.
    pub fn record_answer(&self, id: ReplicaId, run: Run, address: &str) {
        self.change(id, |link| {
            let known = link.answered.take().filter(|(known, _)| *known == run);
            let (_, addresses) = link.answered.insert(known.unwrap_or((run, BTreeSet::new())));
            addresses.insert(address.to_owned());
        });
    }
}

/// Tells the start-up code, once, that this process must stop serving, and why.
#[derive(Debug, Default)]
pub struct ShutdownSignal(SetOnce<StopReason>);

impl ShutdownSignal {
    /// Signals the shutdown. Only the first reason is kept.
    pub fn trigger(&self, ending: StopReason) {
        let _ = self.0.set(ending);
    }

    /// Returns the code that tells clients why their connections are closed: `Removed` if this replica was removed from
    /// the cluster, and `Draining` otherwise.
    pub fn bye_code(&self) -> ByeCode {
        if self.0.get() == Some(&StopReason::Removed) { ByeCode::Removed } else { ByeCode::Draining }
    }

    pub async fn triggered(&self) -> StopReason {
        self.0.wait().await.clone()
    }
}

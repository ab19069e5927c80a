//! The interface of a consensus node: its inputs, and its outputs in the order in which they must be carried out.

use bytes::Bytes;

use super::change::{ChangeVerdict, MemberChange};
use super::founding::Introduction;
use super::frame::Frame;
use super::types::{Address, ClusterId, Entry, Format, Index, Member, Membership, ReplicaId, Run, Term, Ticket};
use crate::log::stored::{Batch, Checkpoint, Snapshot};

/// An event that a consensus node handles.
#[derive(Clone, Debug)]
pub enum Input {
    /// A link to a peer is up, and both ends are authenticated.
    LinkUp(Introduction),
    /// The link to this peer is down.
    LinkDown(ReplicaId),
    /// A frame arrived from this peer.
    Frame(Member, Frame),
    /// Asks the node to stand for election: the (randomised) election timeout has passed without a sign of a leader, or
    /// there is evidence that the leader is gone.
    Campaign,
    /// The shortest election timeout has passed without a sign of a leader, or this replica has evidence of its own
    /// that the leader is gone. The replica may then grant pre-votes.
    LeaderLost,
    /// A heartbeat interval has passed, so a leader begins a round of heartbeats.
    HeartbeatDue,
    /// The longest election timeout has passed since the last such input. A leader checks that a majority still answers.
    QuorumCheckDue,
    /// Payloads to append, in order. Ignored unless this replica leads.
    Propose(Vec<Bytes>),
    /// Appends an entry that allows this version of the log format from then on. Ignored unless this replica leads, and while it hands
    /// leadership over.
    Allow(Format),
    /// Requests a linearizable read. [`Output::ReadReady`] answers with the same number. If the leader or the link to it changes, the
    /// answer may never come, and the caller must repeat the request with the same number.
    Read(u64),
    /// Requests a membership change. [`Output::ChangeAnswered`] answers with the same number. If the leader or the link to it changes, the
    /// answer may never come, and the caller must repeat the request with the same number.
    Change(u64, MemberChange),
    /// An operator asks to found the cluster with the connected replicas, without waiting for the missing ones. Ignored if
    /// [`super::Node::may_found`] refuses it.
    Found,
    /// The log's storage has made the batch of writes with this sequence number durable, and all earlier batches.
    Stored(Ticket),
    /// The answer to [`Output::Load`]: one or more contiguous entries from the requested index, or none if compaction has removed them in
    /// the meantime.
    Loaded(Reader, Vec<Entry>),
    /// The state machine has applied the log up to this index.
    Applied(Index),
    /// The state is on stable storage up to this index, so a crash of the machine cannot roll it back further.
    StateDurable(Index),
    /// Compacts the log by removing the entries up to and including this one. Ignored if the durable state does not include it.
    Cut(Checkpoint),
    /// [`Output::MakeSnapshot`] has finished. The snapshot is at least as new as the index that was requested.
    SnapshotMade(Snapshot),
    /// [`Output::Fetch`] has finished. The whole snapshot is on this replica's stable storage.
    SnapshotFetched(Snapshot),
    /// This replica is stalled: its disk, or the handling of one batch of events, has taken longer than the longest election timeout. It
    /// hands leadership over and does not stand for election.
    Stalled,
    /// Hands leadership to the most up-to-date voter, for a graceful shutdown.
    HandOver,
    /// Hand leadership to this replica.
    HandOverTo(ReplicaId),
    /// This process of a replica has certainly exited: its host refused a connection, or a newer process of the same replica answers.
    Dead(Member, Run),
}

/// The recipient of entries that must be read from disk because they are not in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Reader {
    /// A follower that is far behind.
    Peer(ReplicaId),
    /// This replica's state machine, which catches up after a start.
    State,
}

/// An action that a consensus node asks its owner to carry out. The order of the outputs must be kept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Make this batch of writes durable, then report [`Input::Stored`]. Batches must be written in order.
    Persist(Batch),
    /// Send a frame to this peer, if its link is up. Everything that the frame claims is already durable.
    Send(ReplicaId, Frame),
    /// Send a heartbeat, or the answer to one, over the heartbeat link.
    Heartbeat(ReplicaId, Frame),
    /// Apply these committed entries to the state, then report [`Input::Applied`].
    Apply(Vec<Entry>),
    /// Read entries from the log on disk, from the first index to at most the second, then report [`Input::Loaded`].
    Load(Reader, Index, Index),
    /// Create a snapshot that includes at least this index, or reuse an existing one, then report [`Input::SnapshotMade`].
    MakeSnapshot(Index),
    /// Download this snapshot from the replica that offers it, then report [`Input::SnapshotFetched`]. A running download of the same
    /// snapshot continues; one of a different snapshot is abandoned.
    Fetch(ReplicaId, Snapshot),
    /// Stop this node, replace the state with the snapshot, and let the log begin after it, in an order that is safe against crashes. Then
    /// restart from what is on the disk. Batches that were handed to the store earlier are written first. A log that by then contains the
    /// snapshot's last entry is left as it is.
    ///
    /// Installing is a restart rather than a step of a running node. So it shares its code with the recovery from a crash during the
    /// installation, and nothing can be served or acknowledged from the old state.
    Install(Snapshot),
    /// The read with this number may be served once the state has applied the log up to this index.
    ReadReady(u64, Index),
    /// The leader's answer to the membership change with this number.
    ChangeAnswered(u64, ChangeVerdict),
    /// Restart the election timers, because the leader has sent something or this replica has voted.
    ResetElectionTimer,
    /// Role, leader or term changed.
    NodeStatus(NodeStatus),
    /// Stand for election soon, for example because a candidate was refused whose log is less up to date than this replica's.
    CampaignSoon,
    /// The cluster has been created, and has this id. Reported once in the lifetime of the process.
    Founded(ClusterId),
    /// The voters or their addresses have changed, and this is the new membership.
    Voters(Membership),
    /// A committed entry has removed this replica, so it may shut down. Reported once in the lifetime of the process.
    Dismissed,
    /// Tell this process of the peer that its disk is an old copy and that it must restart without data, then close the link. The process
    /// is named because a different, healthy one may hold the link by the time this is done.
    RefuseRestored(Member, Run),
    /// Tell this process of the peer that it was removed from the cluster; then close the link.
    RefuseRemoved(Member, Run),
}

/// A replica's own view of its role, the term and the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeStatus {
    /// The replica's role.
    pub role: NodeRole,
    /// The replica's current term.
    pub term: Term,
    /// The leader, if it is known.
    pub leader: Option<ReplicaId>,
}

/// The role of a replica, as the `status` request shows it (see `docs/reference/protocol.md`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeRole {
    /// Replicates its log, and decides what is committed.
    Leader,
    /// Follows the leader, and votes.
    Follower,
    /// Asks for votes or pre-votes.
    Candidate,
    /// Follows the leader, but is not a voter.
    Learner,
}

/// The parameters of a new node that do not come from its disk.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Identifies this process among all starts of the replica.
    pub run: Run,
    /// The ids of all configured replicas, including this one.
    pub ids: Vec<ReplicaId>,
    /// The configured addresses of the replicas. They are written to the log with the first membership change.
    pub addresses: Vec<Address>,
    /// A digest of the configured list of replicas and the mode.
    pub config_digest: u64,
    /// Whether this replica only joins an existing cluster, and never creates one (`--join`).
    pub joins: bool,
    /// A random id, which becomes the cluster's id if this replica creates the cluster.
    pub fresh_cluster: ClusterId,
    /// The newest log format that this build can read.
    pub reads: Format,
}

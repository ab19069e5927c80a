//! The node's contract: its inputs, and its outputs in the order in which they must be carried out.

use bytes::Bytes;

use super::change::{ChangeVerdict, MemberChange};
use super::founding::Introduction;
use super::frame::Frame;
use super::types::{Address, ClusterId, Entry, Format, Index, Member, Membership, ReplicaId, Run, Term, Ticket};
use crate::consensus::log::stored::{Batch, Checkpoint, Snapshot};

/// An event for the node.
#[derive(Clone, Debug)]
pub enum Input {
    /// A link to a peer is up; both ends have proved who they are.
    LinkUp(Introduction),
    /// The link is gone.
    LinkDown(ReplicaId),
    /// A frame came over a link that is up.
    Frame(Member, Frame),
    /// The (randomised) election timeout has passed without a sign of a leader, or there is evidence that it is gone.
    Campaign,
    /// The shortest election timeout has passed without a sign of a leader, or this replica has evidence of its own that the
    /// leader is gone: it may grant pre-votes.
    LeaderLost,
    /// It is time for a round of heartbeats.
    HeartbeatDue,
    /// The greatest election timeout has passed since this was said last.
    QuorumCheckDue,
    /// Payloads to append, in order. Ignored unless this replica leads.
    Propose(Vec<Bytes>),
    /// Entries of this format are to be allowed. Ignored unless this replica leads, and while it hands leadership over.
    Allow(Format),
    /// A linearizable read: answered by [`Output::ReadReady`] with the same number, or never, if the leader or the link
    /// to it changes: then ask again, with the same number.
    Read(u64),
    /// A change of members: answered by [`Output::ChangeAnswered`] with the same number, or never, if the leader or the
    /// link to it changes: then ask again, with the same number.
    Change(u64, MemberChange),
    /// An operator does not want to wait for missing replicas: found with those that are linked. Ignored where
    /// [`super::Node::may_found`] refuses it.
    Found,
    /// The store has made this batch durable, and all before it.
    Stored(Ticket),
    /// What [`Output::Load`] asked for: contiguous entries from the index it named, at least one; none, if they were cut
    /// away meanwhile.
    Loaded(Reader, Vec<Entry>),
    /// The state has applied the log up to here.
    Applied(Index),
    /// The state is on stable storage up to here: no crash of the machine takes it back further.
    StateDurable(Index),
    /// Old entries are to be cut away, up to this one. Ignored beyond the durable state.
    Cut(Checkpoint),
    /// [`Output::MakeSnapshot`] is done: a copy of the state that is not older than the base.
    SnapshotMade(Snapshot),
    /// [`Output::Fetch`] is done: the copy is here, whole and on stable storage.
    SnapshotFetched(Snapshot),
    /// The own disk, or the own turn, has taken longer than the greatest election timeout: hand over, and do not stand.
    Gray,
    /// Hand leadership to the replica that is best placed, to stop in good order.
    HandOver,
    /// Hand leadership to this replica.
    HandOverTo(ReplicaId),
    /// This run of that replica is proven to have ended: its host refused a connection, or a newer run of it answers.
    Dead(Member, Run),
}

/// The reader of entries that the window no longer holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Reader {
    /// A follower that is far behind.
    Peer(ReplicaId),
    /// The own state, after a start.
    State,
}

/// What has to be done, in this order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Make this durable, then say [`Input::Stored`]. Batches go to the store in order.
    Persist(Batch),
    /// Send a frame over the link, if it is up. All that it claims is durable already.
    Send(ReplicaId, Frame),
    /// Send a heartbeat, or the answer to one, over the heartbeat link.
    Heartbeat(ReplicaId, Frame),
    /// Apply these committed entries to the state, then say [`Input::Applied`].
    Apply(Vec<Entry>),
    /// Read entries from the log, from the first index to the second at most, and say [`Input::Loaded`].
    Load(Reader, Index, Index),
    /// Make a copy of the state that has applied at least this, or take the one there is, and say
    /// [`Input::SnapshotMade`].
    MakeSnapshot(Index),
    /// Fetch this copy from the replica that offers it, and say [`Input::SnapshotFetched`]. One that is being fetched
    /// already goes on; another is given up.
    Fetch(ReplicaId, Snapshot),
    /// End this node, put the copy in the place of the state and begin the log behind it, in an order that outlasts any
    /// crash, and start again from what is then on the disk. What was handed to the store before is written before. A
    /// log that holds the base by then is left as it is.
    ///
    /// That it is a start, and no step of a running node, makes it one with the start after a crash in the middle of it;
    /// and nothing of the old state is there to be served or acknowledged from.
    Install(Snapshot),
    /// The read of this number is current once the state has applied this far.
    ReadReady(u64, Index),
    /// The leader's answer to the change of this number.
    ChangeAnswered(u64, ChangeVerdict),
    /// The leader has sent something, or a vote was given: election timers start again.
    HeardLeader,
    /// Role, leader or term changed.
    NodeStatus(NodeStatus),
    /// A candidate was refused because this log holds more than its own: stand for election soon.
    CampaignSoon,
    /// The cluster is founded; this is its name for ever. Once in every run.
    Founded(ClusterId),
    /// The voters changed, or their addresses.
    Voters(Membership),
    /// A committed entry removes this replica: it may end. Once in every run.
    Dismissed,
    /// Tell this run of the peer that its disk is an old copy and that it must start again as blank; then close the
    /// link. The run is named because by now another one, and a healthy one, may have the link.
    RefuseRestored(Member, Run),
    /// Tell this run of the peer that it was removed from the cluster; then close the link.
    RefuseRemoved(Member, Run),
}

/// A replica's place in the cluster, as it sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeStatus {
    /// Its role.
    pub role: NodeRole,
    /// Its term.
    pub term: Term,
    /// The leader, if it is known.
    pub leader: Option<ReplicaId>,
}

/// The four roles of PROTOCOL's `status`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeRole {
    /// Replicates, and decides what is committed.
    Leader,
    /// Follows, and votes.
    Follower,
    /// Asks for votes, or whether it would get them.
    Candidate,
    /// Follows, and does not vote (yet).
    Learner,
}

/// What a node is made with, beside what is found on its disk.
#[derive(Clone, Debug)]
pub struct Settings {
    /// This run of the process.
    pub run: Run,
    /// Every id of the address book, this one included.
    pub ids: Vec<ReplicaId>,
    /// Where those of them are reached: written to the log with the first change of members.
    pub addresses: Vec<Address>,
    /// A digest of the address book and the mode.
    pub book: u64,
    /// Never found a cluster: join one.
    pub joins: bool,
    /// A random id, for the cluster that this replica may found.
    pub fresh_cluster: ClusterId,
    /// Which entries this build reads.
    pub reads: Format,
}

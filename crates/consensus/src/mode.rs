//! Selects the core of a replica by its replication mode. Both cores have the same contract.
//!
//! The founding record contains the mode, which never changes. The owner of a [`Core`] need not know it.

use super::primary_backup;
use crate::founding::{FoundingObstacle, Introduction};
use crate::{
    Address, ChangeRefusal, ChangeVerdict, ClusterId, CommonState, Followers, Index, Input, Log, Member, Membership,
    Mode, NodeStatus, Output, Recovered, ReplicaId, Run, Settings, Snapshot,
};

/// The consensus node of a replica, in either replication mode.
#[derive(Clone, Debug)]
pub enum Core {
    /// Raft: an entry is committed when a majority of the voters holds it.
    Quorum(Box<crate::Node>),
    /// An entry is committed when it is held by every member of the current view, the agreed set of running replicas.
    PrimaryBackup(Box<primary_backup::BackupNode>),
}

/// Calls the same method of either core.
macro_rules! either {
    ($core:expr, $node:ident => $call:expr) => {
        match $core {
            Core::Quorum($node) => $call,
            Core::PrimaryBackup($node) => $call,
        }
    };
}

impl Core {
    /// Creates the node for `mode` from what was recovered from disk.
    pub fn new(mode: Mode, recovered: &Recovered, settings: Settings) -> Self {
        match mode {
            Mode::Quorum => Self::Quorum(Box::new(crate::Node::new(recovered, settings))),
            Mode::PrimaryBackup => Self::PrimaryBackup(Box::new(primary_backup::BackupNode::new(recovered, settings))),
        }
    }

    /// Returns the replication mode.
    #[inline]
    pub fn mode(&self) -> Mode {
        match self {
            Self::Quorum(_) => Mode::Quorum,
            Self::PrimaryBackup(_) => Mode::PrimaryBackup,
        }
    }

    /// Passes one input to the core; see [`crate::Node::step`].
    #[inline]
    pub fn step(&mut self, clock: u64, input: Input) {
        either!(self, node => node.step(clock, input));
    }

    /// Takes the actions that follow from the inputs so far. They must be carried out in order.
    #[inline]
    pub fn outputs(&mut self) -> Vec<Output> {
        either!(self, node => node.outputs())
    }

    /// Returns this replica's role, its term and the leader.
    #[inline]
    pub fn status(&self) -> NodeStatus {
        either!(self, node => node.status())
    }

    fn quorum(&self) -> Option<&crate::Node> {
        if let Self::Quorum(node) = self { Some(node) } else { None }
    }

    #[inline]
    fn common(&self) -> &CommonState {
        either!(self, node => node.common())
    }

    #[inline]
    fn followers(&self) -> Option<&Followers> {
        either!(self, node => node.followers())
    }

    /// Returns this replica's id and incarnation.
    #[inline]
    pub fn me(&self) -> Member {
        self.common().me
    }

    /// The highest index known to be committed.
    #[inline]
    pub fn commit(&self) -> Index {
        self.common().commit
    }

    /// Returns the index of the log's last entry, whether it is durable or not.
    #[inline]
    pub fn last(&self) -> Index {
        self.log().last()
    }

    /// Returns the index of the last entry that the state machine has applied.
    #[inline]
    pub fn applied(&self) -> Index {
        self.common().applying.applied
    }

    /// Returns the in-memory view of the log.
    #[inline]
    pub fn log(&self) -> &Log {
        &self.common().log
    }

    /// Returns the newest committed membership, or `None` if none is committed.
    #[inline]
    pub fn committed_membership(&self) -> Option<&Membership> {
        self.common().committed_membership()
    }

    /// Returns the replicas' addresses: those in the log, or the configured ones while the log has none.
    pub fn member_addresses(&self) -> &[Address] {
        self.common().member_addresses()
    }

    /// Returns the cluster's id, or `None` while this replica lacks the log entry that creates the cluster.
    #[inline]
    pub fn cluster(&self) -> Option<ClusterId> {
        self.common().founding.cluster
    }

    /// Returns whether a batch of log writes is not yet confirmed as durable.
    #[inline]
    pub fn is_storing(&self) -> bool {
        !self.common().tickets.is_idle()
    }

    /// The replicas that the founding of the cluster waits for.
    pub fn awaited_founders(&self) -> Vec<(ReplicaId, FoundingObstacle)> {
        self.common().awaited_founders()
    }

    /// Returns what this replica tells a peer about itself when a link comes up. It includes only durable facts.
    pub fn introduction(&self) -> Introduction {
        self.common().introduction()
    }

    /// How far a leader knows a peer's log to match its own, on stable storage. `None` unless this replica leads.
    #[inline]
    pub fn matched(&self, id: ReplicaId) -> Option<Index> {
        self.followers()?.progress.get(&id).map(|p| p.matched)
    }

    /// Whether a read waits for the answers to a round of heartbeats.
    #[inline]
    pub fn awaits_heartbeat_round(&self) -> bool {
        self.followers().is_some_and(|followers| followers.rounds.are_awaited())
    }

    /// Returns the id of whatever the entry at `index` creates: the index, with the entry's term in the high bits in `primary-backup` mode.
    /// No earlier entry has a higher id.
    #[inline]
    pub fn id_at(&self, index: Index) -> u64 {
        let term = self.log().term_at(index).unwrap_or_default();
        self.mode().id(term, index)
    }

    /// Returns the answer that [`Input::Found`] would get. The `primary-backup` mode always refuses, because its members are fixed at the
    /// founding, so a missing replica could never join.
    pub fn may_found(&self) -> ChangeVerdict {
        self.quorum().map_or(ChangeVerdict::Refused(ChangeRefusal::FixedMembers), crate::Node::may_found)
    }

    /// Returns whether a follower has been offered a snapshot or waits for one. That never happens in `primary-backup` mode, which keeps
    /// the whole log.
    pub fn is_offering_snapshot(&self) -> bool {
        self.followers().is_some_and(|followers| followers.needing_snapshot().next().is_some())
    }

    /// Returns the matched index of the slowest follower that is sent entries rather than a snapshot, so that compaction can spare what it
    /// needs. Returns `None` unless this replica is a `quorum` leader with such a follower.
    pub fn slowest_follower_index(&self) -> Option<Index> {
        self.quorum()?.slowest_follower_index()
    }

    /// Returns whether `snapshot` contains entries that this log lacks, and so should be installed.
    pub fn wants(&self, snapshot: &Snapshot) -> bool {
        self.quorum().is_some_and(|node| node.wants(snapshot))
    }

    /// Returns the replicas that count for a commit: the voters, or in `primary-backup` mode the members of the installed view.
    pub fn voters(&self) -> Vec<Member> {
        match self {
            Self::Quorum(node) => node.voters().to_vec(),
            Self::PrimaryBackup(node) => node.views().installed.members.iter().map(|(member, _)| *member).collect(),
        }
    }

    /// Returns the peer processes that the heartbeat actor should probe while they are silent, to prove that they have exited. Empty in
    /// `quorum` mode.
    pub fn watched(&self) -> Vec<(Member, Run)> {
        match self {
            Self::Quorum(_) => Vec::new(),
            Self::PrimaryBackup(node) => node.watched(),
        }
    }
}

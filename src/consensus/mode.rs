//! Selects the core of a replica by its replication mode. Both cores have the same contract.
//!
//! The founding record contains the mode, which never changes. The owner of a [`Core`] need not know it.

use super::primary_backup;
use crate::consensus::founding::{Introduction, Obstacle};
use crate::consensus::{
    self, Address, ChangeRefusal, ChangeVerdict, ClusterId, Followers, Index, Input, Local, Log, Member, Membership,
    Mode, NodeStatus, Output, Recovered, ReplicaId, Run, Settings, Snapshot,
};

/// See the module's header.
#[derive(Clone, Debug)]
pub enum Core {
    /// A majority of the voters.
    Quorum(Box<consensus::Node>),
    /// Every member of the present view.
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
    /// The core of that mode, with the state on its disk.
    pub fn new(mode: Mode, recovered: &Recovered, settings: Settings) -> Self {
        match mode {
            Mode::Quorum => Self::Quorum(Box::new(consensus::Node::new(recovered, settings))),
            Mode::PrimaryBackup => Self::PrimaryBackup(Box::new(primary_backup::BackupNode::new(recovered, settings))),
        }
    }

    /// The mode.
    pub fn mode(&self) -> Mode {
        match self {
            Self::Quorum(_) => Mode::Quorum,
            Self::PrimaryBackup(_) => Mode::PrimaryBackup,
        }
    }

    /// Passes one input to the core; see [`consensus::Node::step`].
    pub fn step(&mut self, clock: u64, input: Input) {
        either!(self, node => node.step(clock, input));
    }

    /// The actions to carry out, in order.
    pub fn outputs(&mut self) -> Vec<Output> {
        either!(self, node => node.outputs())
    }

    /// The replica's status in the cluster.
    pub fn status(&self) -> NodeStatus {
        either!(self, node => node.status())
    }

    fn quorum(&self) -> Option<&consensus::Node> {
        if let Self::Quorum(node) = self { Some(node) } else { None }
    }

    fn local(&self) -> &Local {
        either!(self, node => node.local())
    }

    fn followers(&self) -> Option<&Followers> {
        either!(self, node => node.followers())
    }

    /// Who this is.
    pub fn me(&self) -> Member {
        self.local().me
    }

    /// The highest index known to be committed.
    pub fn commit(&self) -> Index {
        self.local().commit
    }

    /// The end of its log, durable or not.
    pub fn last(&self) -> Index {
        self.log().last()
    }

    /// The state's position in the log.
    pub fn applied(&self) -> Index {
        self.local().applying.applied
    }

    /// Its log's summary.
    pub fn log(&self) -> &Log {
        &self.local().log
    }

    /// Who belongs to the cluster by what is committed.
    pub fn committed_membership(&self) -> Option<&Membership> {
        self.local().committed_membership()
    }

    /// Where everybody is reached: by the log, or by the config, as long as the log has no addresses.
    pub fn book(&self) -> &[Address] {
        self.local().book()
    }

    /// The cluster's name, once there is a founding record.
    pub fn cluster(&self) -> Option<ClusterId> {
        self.local().founding.cluster
    }

    /// Whether a batch is on its way to the disk.
    pub fn is_storing(&self) -> bool {
        !self.local().tickets.is_idle()
    }

    /// The replicas that the founding of the cluster waits for.
    pub fn awaited_founders(&self) -> Vec<(ReplicaId, Obstacle)> {
        self.local().awaited_founders()
    }

    /// What this replica shows of itself when a link comes up. Only what is durable is shown.
    pub fn introduction(&self) -> Introduction {
        self.local().introduction()
    }

    /// How far a leader knows a peer's log to match its own, on stable storage. `None` unless this replica leads.
    pub fn matched(&self, id: ReplicaId) -> Option<Index> {
        self.followers()?.progress.get(&id).map(|p| p.matched)
    }

    /// Whether a read waits for the answers to a round of heartbeats.
    pub fn awaits_a_round(&self) -> bool {
        self.followers().is_some_and(|followers| followers.rounds.are_awaited())
    }

    /// The id of what the entry at `index` creates, if it creates something. No earlier entry has a higher one.
    pub fn id_at(&self, index: Index) -> u64 {
        let term = self.log().term_at(index).unwrap_or_default();
        self.mode().id(term, index)
    }

    /// What [`Input::Found`] would come to. A view has all of the config from the start: who is missing could never join.
    pub fn may_found(&self) -> ChangeVerdict {
        self.quorum().map_or(ChangeVerdict::Refused(ChangeRefusal::FixedMembers), consensus::Node::may_found)
    }

    /// Whether a follower is offered a copy of the state, or waits for one. With views none is: the log is kept whole.
    pub fn is_offering(&self) -> bool {
        self.followers().is_some_and(|followers| followers.without_entries().next().is_some())
    }

    /// How far the slowest follower that a leader feeds has come, for the sake of a log that is cut.
    pub fn slowest_followed(&self) -> Option<Index> {
        self.quorum()?.slowest_followed()
    }

    /// Whether a copy of the state holds what this log lacks.
    pub fn wants(&self, snapshot: &Snapshot) -> bool {
        self.quorum().is_some_and(|node| node.wants(snapshot))
    }

    /// Who has to hold an entry: most of the voters, or all members of the view that is known to be installed.
    pub fn voters(&self) -> Vec<Member> {
        match self {
            Self::Quorum(node) => node.voters().to_vec(),
            Self::PrimaryBackup(node) => node.views().installed.members.iter().map(|(member, _)| *member).collect(),
        }
    }

    /// Whose deaths matter: Heartbeat looks for proof while they are silent.
    pub fn watched(&self) -> Vec<(Member, Run)> {
        match self {
            Self::Quorum(_) => Vec::new(),
            Self::PrimaryBackup(node) => node.watched(),
        }
    }
}

//! The roles of a replica in `primary-backup` mode: it follows, proposes a view, or leads one.

use std::collections::BTreeSet;

use crate::{CommitQuorum, Followers, Index, Member, ReplicaId, Run, Term, Ticket, ViewId};

/// The role of a `primary-backup` node, with the state that belongs to that role.
#[derive(Clone, Debug)]
pub(super) enum BackupRole {
    /// The node copies the log of the replica that proposed the view (set of replicas) that it follows. `leader` is
    /// `None` until all members have accepted that view and it is in effect.
    Follower { leader: Option<ReplicaId> },
    /// The node has proposed and accepted a view (set of replicas) of its own, which is not in effect yet.
    Proposer(Box<LeaderState>),
    /// The node leads the view (set of replicas) that it proposed, which is in effect.
    Leader(Box<LeaderState>),
}

/// What a peer has reported about the views (sets of replicas) that it has accepted, and knows to be in effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ViewReport {
    pub(super) installed: ViewId,
    pub(super) promised: ViewId,
    pub(super) warm: bool,
}

/// The state of a replica that has proposed a view (set of replicas) or leads it: which members have accepted it, and
/// the progress of replication.
#[derive(Clone, Debug)]
pub(super) struct LeaderState {
    /// The members that have accepted the view, without the proposer.
    pub(super) accepted: BTreeSet<Member>,
    /// The sequence number of the batch of log writes which records that the view is in effect, once that batch is
    /// issued.
    pub(super) installing: Option<Ticket>,
    /// The replicas that are sent the log. For a proposer, the members that have accepted; for a leader, all linked peers, of which the
    /// non-members are learners.
    pub(super) followers: Followers,
}

impl LeaderState {
    /// Creates the state for a view that was just proposed. The index of its opening no-op is set when the view is installed.
    pub(super) fn new(term: Term, members: Vec<(Member, Run)>) -> Self {
        let followers = Followers::new(term, CommitQuorum::All(members), Index(0));
        Self { accepted: BTreeSet::new(), installing: None, followers }
    }
}

impl BackupRole {
    /// Returns the replication state of the followers, or `None` if this replica is itself a follower. A replica
    /// replicates its log as soon as it proposes a view, before it leads.
    pub(super) fn followers(&mut self) -> Option<&mut Followers> {
        match self {
            Self::Proposer(lead) | Self::Leader(lead) => Some(&mut lead.followers),
            Self::Follower { .. } => None,
        }
    }
}

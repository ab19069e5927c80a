//! The roles of a replica in `primary-backup` mode: it follows, proposes a view, or leads one.

use std::collections::BTreeSet;

use crate::{CommitQuorum, Followers, Index, Member, ReplicaId, Run, Term, Ticket, ViewId};

/// The role of a `primary-backup` node, with the state that belongs to that role.
#[derive(Clone, Debug)]
pub(super) enum BackupRole {
    /// The node copies the log of the proposer of the view that it follows. `leader` is `None` until that view is installed.
    Follower { leader: Option<ReplicaId> },
    /// The node has proposed and promised a view of its own, which is not installed yet.
    Proposer(Box<LeaderState>),
    /// The node leads its own view, which is installed.
    Leader(Box<LeaderState>),
}

/// What a replica reported of its views.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ViewReport {
    pub(super) installed: ViewId,
    pub(super) promised: ViewId,
    pub(super) warm: bool,
}

/// What a proposer or leader knows of its view.
#[derive(Clone, Debug)]
pub(super) struct LeaderState {
    /// The members that have accepted the view, without the proposer.
    pub(super) accepted: BTreeSet<Member>,
    /// The batch that records the view's installation, once it is issued.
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

//! What a replica does about leadership: it follows, proposes a view, or leads one.

use std::collections::BTreeSet;

use crate::consensus::{Followers, Index, Member, Needed, ReplicaId, Run, Term, Ticket, ViewId};

/// What the node does about leadership.
#[derive(Clone, Debug)]
pub(super) enum BackupPart {
    /// Takes the log of the proposer of `following`, if it has one; `leader` is known once the view is installed.
    Follower { leader: Option<ReplicaId> },
    /// Its own view is promised here, and not yet installed.
    Proposer(Box<Lead>),
    /// Its own view is installed.
    Leader(Box<Lead>),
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
pub(super) struct Lead {
    /// The members that have accepted the view, without the proposer.
    pub(super) accepted: BTreeSet<Member>,
    /// The batch that makes "installed" durable.
    pub(super) installing: Option<Ticket>,
    /// Of a proposer: members that have accepted. Of a leader: all linked peers; those that are no members learn.
    pub(super) followers: Followers,
}

impl Lead {
    /// Of a view that was just proposed. The entry that opens it is known when it is installed.
    pub(super) fn new(term: Term, members: Vec<(Member, Run)>) -> Self {
        let followers = Followers::new(term, Needed::All(members), Index(0));
        Self { accepted: BTreeSet::new(), installing: None, followers }
    }
}

impl BackupPart {
    /// The followers of a proposer or a leader: both replicate.
    pub(super) fn followers(&mut self) -> Option<&mut Followers> {
        match self {
            Self::Proposer(lead) | Self::Leader(lead) => Some(&mut lead.followers),
            Self::Follower { .. } => None,
        }
    }
}

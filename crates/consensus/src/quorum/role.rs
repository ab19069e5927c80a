//! The roles of a replica in `quorum` mode: it follows, stands for election, or leads.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::change::MemberChange;
use crate::followers::{CommitQuorum, Followers};
use crate::majority;
use crate::rounds::Requester;
use crate::types::{Address, Index, Member, ReplicaId, Round, Term};

/// The role of a `quorum` node, with the state that belongs to that role.
#[derive(Clone, Debug)]
pub(crate) enum QuorumRole {
    Follower { leader: Option<ReplicaId> },
    PreCandidate(Ballot),
    Candidate(Ballot),
    Leader(Box<Leader>),
}

/// The tally of one election: the voters, and those of them that have voted for this candidate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ballot {
    voters: Vec<Member>,
    pub(crate) granted: BTreeSet<Member>,
}

impl Ballot {
    pub(crate) fn new(voters: &[Member]) -> Self {
        Self { voters: voters.to_vec(), granted: BTreeSet::new() }
    }

    /// Counts a vote, unless it comes from another incarnation or from a replica that is not a voter.
    pub(crate) fn grant(&mut self, from: Member) {
        if self.voters.contains(&from) {
            self.granted.insert(from);
        }
    }

    pub(crate) fn is_won(&self) -> bool {
        self.granted.len() >= majority::majority(self.voters.len())
    }
}

/// What a leader knows of its followers, and of its own leadership.
#[derive(Clone, Debug)]
pub(crate) struct Leader {
    pub(crate) followers: Followers,
    /// Voters that have answered since the last quorum check.
    pub(crate) responded: BTreeSet<Member>,
    /// The voters that answered between the last quorum check and the one before it.
    pub(crate) responded_before: BTreeSet<Member>,
    /// The replicas that have asked to join, with their addresses. Each becomes a voter when it has caught up. They are not in the log, and
    /// repeat their request, so joining takes one entry, and a replica that gives up leaves nothing behind. The price is that only the
    /// replicas to which a learner connects know its address.
    pub(crate) joining: BTreeMap<ReplicaId, (Member, Address)>,
    /// The requested membership change whose entry is not committed yet, if any.
    pub(crate) pending: Option<PendingChange>,
    /// The requested removals that wait for a round of heartbeats.
    pub(crate) removals: Vec<Removal>,
    /// The transfer of leadership that is in progress, if any.
    pub(crate) transfer: Option<HandOver>,
}

/// A transfer of leadership that is in progress.
#[derive(Clone, Debug)]
pub(crate) struct HandOver {
    pub(crate) to: ReplicaId,
    pub(crate) is_notified: bool,
    /// The proposals that are held back during the transfer.
    pub(crate) held: Vec<Bytes>,
    /// The number of quorum checks since the transfer began. A transfer that takes longer than an election is given up.
    pub(crate) checks: u32,
}

/// A request to remove a replica, and the first round of heartbeats after it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Removal {
    pub(crate) requester: Requester,
    pub(crate) id: u64,
    pub(crate) replica: ReplicaId,
    pub(crate) round: Round,
}

/// An uncommitted membership change, and the requests that are answered when it is committed.
#[derive(Clone, Debug)]
pub(crate) struct PendingChange {
    pub(crate) change: MemberChange,
    pub(crate) index: Index,
    pub(crate) requesters: Vec<(Requester, u64)>,
}

impl Leader {
    /// Creates the state of a leader that was just elected by `electors`. Their votes count as answers: otherwise a quorum check right
    /// after the election would find none, and end the term.
    pub(crate) fn new(term: Term, noop: Index, electors: BTreeSet<Member>) -> Self {
        Self {
            followers: Followers::new(term, CommitQuorum::Majority, noop),
            responded: electors,
            responded_before: BTreeSet::new(),
            joining: BTreeMap::new(),
            pending: None,
            removals: Vec::new(),
            transfer: None,
        }
    }

    /// Forgets a peer whose link is down, and its pending requests. It repeats them when it reconnects.
    pub(crate) fn on_link_down(&mut self, id: ReplicaId) {
        self.followers.on_link_down(id);
        self.removals.retain(|removal| !matches!(removal.requester, Requester::Peer(peer) if peer.id == id));
        if let Some(pending) = &mut self.pending {
            pending.requesters.retain(|(requester, _)| !matches!(requester, Requester::Peer(peer) if peer.id == id));
        }
    }
}

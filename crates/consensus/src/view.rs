//! The data types of the `primary-backup` mode, whose logic is in `primary_backup`. They are defined here because frames and batches carry
//! them.

use std::fmt;

use super::types::{Boot, Incarnation, Index, Member, Mode, ReplicaId, Run, Term};

/// The highest possible number of a view, which in `primary-backup` mode takes the place of Raft's term. Message ids reserve 23 bits for
/// it.
pub const VIEW_NUMBER_MAX: u64 = (1 << 23) - 1;

/// The number of low bits of an id that hold the log index, in `primary-backup` mode.
const INDEX_BITS: u32 = 40;

impl Mode {
    /// Returns the id of whatever the entry at `term` and `index` creates. Ids ascend along the log. In `primary-backup` mode the high bits
    /// hold the view number, so two entries with the same index never share an id, even if one of them was never acknowledged, or should
    /// not have been.
    #[inline]
    pub fn id(self, term: Term, index: Index) -> u64 {
        match self {
            Self::Quorum => index.0,
            Self::PrimaryBackup => (term.0 << INDEX_BITS) + index.0,
        }
    }
}

/// The unique id of a view. Ids are ordered by number first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ViewId {
    /// The view's number, which is higher than that of any view that its proposer had accepted.
    pub number: u64,
    /// The replica that proposed the view, and leads it once all members have accepted it.
    pub proposer: Member,
    /// How often the proposer had started when it proposed the view.
    pub boot: Boot,
}

impl ViewId {
    /// The id of the initial view of a new cluster, which precedes all others and has no proposer or leader.
    pub const NONE: Self =
        Self { number: 0, proposer: Member { id: ReplicaId(0), incarnation: Incarnation(0) }, boot: Boot(0) };
}

impl Default for ViewId {
    fn default() -> Self {
        Self::NONE
    }
}

impl fmt::Display for ViewId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.number, self.proposer, self.boot)
    }
}

/// In `primary-backup` mode, a set of running replica processes, each of which must hold an entry before it is acknowledged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct View {
    /// The view's id.
    pub id: ViewId,
    /// The newest view that the proposer knew all members to have accepted when it proposed this one.
    pub base: ViewId,
    /// The members, each with the id of its process, sorted. In the initial view of a new cluster the processes are not known.
    pub members: Vec<(Member, Run)>,
}

impl View {
    /// Returns whether exactly this run of `member` is in the view.
    pub fn names(&self, member: Member, run: Run) -> bool {
        self.members.contains(&(member, run))
    }

    /// Returns whether `member` is in the view, even if it has restarted since.
    pub fn has(&self, member: Member) -> bool {
        self.members.iter().any(|(m, _)| *m == member)
    }

    /// Returns the view's proposer and its run, or `None` for the initial view of a new cluster.
    pub fn leader(&self) -> Option<(Member, Run)> {
        self.members.iter().copied().find(|(m, run)| *m == self.id.proposer && run.boot == self.id.boot)
    }
}

impl fmt::Display for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}|{}|", self.id, self.base)?;
        for (at, (member, run)) in self.members.iter().enumerate() {
            let comma = if at == 0 { "" } else { "," };
            write!(f, "{comma}{member}.{}.{:x}", run.boot, run.nonce)?;
        }
        Ok(())
    }
}

/// A replica's persistent state in `primary-backup` mode: which views it has agreed to. It must be durable before any frame that depends on
/// it is sent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Views {
    /// The newest view that the replica has accepted. It accepts nothing from an older view.
    pub promised: View,
    /// The newest view that the replica knows all members to have accepted, itself among them.
    pub installed: View,
}

/// A message with which replicas in `primary-backup` mode agree on a view. The log itself is replicated with the frames of the `quorum`
/// mode, with the view's number as the term.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ViewFrame {
    /// Asks the receiver to accept this view, which the sender is to lead.
    Propose(View),
    /// Confirms that the sender has durably accepted this view, and accepts nothing more from an older one.
    Accepted(ViewId),
    /// Announces that the sender leads this view: all members have accepted it and hold its log, and that fact is durable. A replica that
    /// is not a member may follow as a learner.
    Installed(View),
    /// Reports the sender's views. It is sent when a link comes up, when they change, and to refuse a proposal.
    Report {
        /// The newest view that the sender knows all members to have accepted.
        installed: ViewId,
        /// The newest view that the sender has accepted.
        promised: ViewId,
        /// Whether the sender's process has learnt, since it started, that it is in a view which all members have accepted.
        warm: bool,
    },
}

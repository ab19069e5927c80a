//! The messages that the consensus cores of two replicas exchange. Their encoding is in the `wire` module of `plainsong-replica`.
//!
//! Every frame but those of founding carries the sender's term. A frame of an older term is answered with the newer
//! one (that is how a replica that was cut off learns of it) and has no other effect.

use bytes::Bytes;

use super::change::{ChangeVerdict, MemberChange};
use super::types::{ClusterId, Entry, Founding, FoundingState, Index, Round, Term};
use super::view::ViewFrame;
use crate::log::stored::Snapshot;
use crate::log::ticket::DurableIndex;

/// A consensus message between two replicas. It does not name its sender, because the link's handshake has proved which replica, data
/// directory and process is at the other end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Frame {
    /// Asks whether the receiver would vote for the sender in `term`. It changes no term or vote at either end.
    PreVote {
        /// The term the candidate would stand in: its own plus one.
        term: Term,
        /// The index of the candidate's last entry.
        last: Index,
        /// The term of the candidate's last entry.
        last_term: Term,
    },
    /// The answer to a `PreVote`.
    PreVoteReply {
        /// When granted: the term that was asked about. When refused: the voter's own.
        term: Term,
        /// Whether the voter would vote for the candidate.
        granted: bool,
    },
    /// Requests the receiver's vote in `term`.
    Vote {
        /// The candidate's term.
        term: Term,
        /// The index of the candidate's last entry.
        last: Index,
        /// The term of the candidate's last entry.
        last_term: Term,
    },
    /// The answer to a `Vote`. It is sent only after the voter's term and vote are durable.
    VoteReply {
        /// The voter's term.
        term: Term,
        /// Whether the vote is granted.
        granted: bool,
    },
    /// Replicates the entries that follow `prev`. An append without entries is a probe, or announces a new commit index.
    Append {
        /// The leader's term.
        term: Term,
        /// The index of the entry just before `entries`.
        prev: Index,
        /// The term of the entry at `prev`.
        prev_term: Term,
        /// The leader's commit index.
        commit: Index,
        /// The entries to append, contiguous from `prev + 1`.
        entries: Vec<Entry>,
    },
    /// Offers a snapshot, because compaction has removed entries that the follower lacks. The download happens outside the consensus core.
    /// A follower that does not need the snapshot acknowledges what it holds.
    Snapshot {
        /// The leader's term.
        term: Term,
        /// The description of the offered snapshot.
        snapshot: Snapshot,
    },
    /// Acknowledges that the follower's log matches the leader's up to `matched`, on stable storage.
    AppendOk {
        /// The follower's term.
        term: Term,
        /// The last index that matches and is durable.
        matched: DurableIndex,
    },
    /// The follower's log differs from the leader's at `prev`, or does not reach it.
    AppendReject {
        /// The follower's term.
        term: Term,
        /// The `prev` index of the rejected append, by which the leader tells a late rejection from a current one.
        prev: Index,
        /// The highest index at which the logs may still agree.
        hint: Index,
        /// The follower's term at `hint`.
        hint_term: Term,
    },
    /// Tells the receiver to stand for election at once, because the leader is handing leadership to it.
    TimeoutNow {
        /// The leader's term.
        term: Term,
    },
    /// Asks the leader for its current commit index, for a linearizable read.
    ReadIndex {
        /// The requester's term.
        term: Term,
        /// The number of the request, which the reply repeats.
        id: u64,
    },
    /// The answer to a `ReadIndex`. It is sent after a quorum has confirmed that the sender still leads.
    ReadIndexReply {
        /// The leader's term.
        term: Term,
        /// The number of the request that this answers.
        id: u64,
        /// The read may be served once the state has applied the log up to this index.
        index: Index,
    },
    /// Forwards a request for a membership change to the leader.
    Change {
        /// The requester's term.
        term: Term,
        /// The number of the request, which the reply repeats.
        id: u64,
        /// The requested change.
        change: MemberChange,
    },
    /// The answer to a `Change`. A change that appends an entry is answered when that entry is committed.
    ChangeReply {
        /// The leader's term.
        term: Term,
        /// The number of the request that this answers.
        id: u64,
        /// The leader's decision.
        verdict: ChangeVerdict,
    },
    /// Forwards the sender's writes to the leader, in order. The consensus core ignores this frame: the replica around it completes the
    /// payloads and then proposes them.
    Forward {
        /// The term of the leader that the writes are meant for. A later leader ignores them, because it is sent everything again.
        term: Term,
        /// The encoded writes, each of which is to become one log entry.
        payloads: Vec<Bytes>,
    },
    /// Asserts that the sender leads. Heartbeats have a connection of their own, so that they never queue behind bulk data.
    Heartbeat {
        /// The leader's term.
        term: Term,
        /// The number of the leader's broadcast of heartbeats that this one belongs to.
        round: Round,
        /// How far the leader has committed, but no further than it knows this follower's log to match its own.
        commit: Index,
    },
    /// The answer to a heartbeat.
    HeartbeatReply {
        /// The follower's term.
        term: Term,
        /// The `round` of the heartbeat that this answers.
        round: Round,
        /// How far the follower has received this leader's log, durable or not: shows the leader whether it makes progress.
        received: Index,
    },
    /// Offers a blank replica the founding record to copy.
    Found(Founding),
    /// Reports how far the creation of the cluster has come on the sender, after that has changed or a link has come up.
    FoundingStatus {
        /// The cluster's id, or `None` while the sender lacks the log entry that creates the cluster.
        cluster: Option<ClusterId>,
        /// How far the creation of the cluster has come on the sender, as stored on its disk.
        state: FoundingState,
    },
    /// A message about views. Only the `primary-backup` mode uses it.
    View(ViewFrame),
}

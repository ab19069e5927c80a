//! The inputs of a [`Replica`](super::Replica), and the actions that it requests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::{AccountId, Answer, ByeCode, Effect, FileHash, Query, SubscriptionId, UnreadSummary};
use plainsong_consensus::founding::Introduction;
use plainsong_consensus::{
    Batch, Checkpoint, ClusterId, Entry, Index, Member, NodeStatus, Reader, ReplicaId, Run, Snapshot, Ticket,
};

use crate::replica::alone::draft::{DraftJob, DraftResult};
use crate::replica::alone::messages::{KeptAction, KeptEvent};
use crate::replica::cluster::members::MemberDirectory;
use crate::replica::cluster::operator_changes;
use crate::replica::fair_use::user::User;
use crate::replica::maintenance::log_retention::CompactionRange;
use crate::replica::network::map::LinkMap;
use crate::replica::notifications::away::AwayCommandResult;
use crate::replica::notifications::pushes::{OutgoingPush, PushEnd, Subscriber};
use crate::replica::paging::channels::calls::{PhoneAction, PhoneEvent};
use crate::replica::paging::page::{Page, PageId, PagePush};
use crate::replica::paging::reasons::PageReason;
use crate::session::delivery::backlog::Backlog;
use crate::session::messages::{SessionId, SessionRequest, SessionUpdate};
use crate::wire::forget::FreeSpace;
use crate::wire::operator::{Addresses, OperatorRequest};
use crate::wire::{Chunk, FetchChunk, PeerLine};

/// An input of a replica. The caller must call `Replica::turn` after an event to get the resulting actions, but one call may follow many
/// events.
#[derive(Debug)]
pub enum Event {
    /// The data link to a peer (the connection that carries the log, votes and reads) is up.
    LinkUp(Introduction),
    /// The data link to this peer has closed.
    LinkDown(ReplicaId),
    /// A replica has dialed this one, and has the name and the secret of this cluster, but the data of another one.
    ForeignReplica(ReplicaId, ClusterId),
    /// A detail of `status` that only the I/O layer knows, such as the dates of the certificate, has this value now, or none.
    HostDetail(&'static str, Option<String>),
    /// Lines from a data link or a heartbeat link, in order.
    Lines(Member, Vec<PeerLine>),
    /// A round of heartbeats is due. This event overtakes all others.
    RoundDue,
    /// The heartbeat thread has asked for a round of heartbeats, and waits for confirmation. Contains the answers to the previous round
    /// that were not urgent.
    HeartbeatDue(Vec<(Member, Vec<PeerLine>)>),
    /// The replicas that answer heartbeats, or at least have a heartbeat link to this one; including this one.
    Living(BTreeSet<ReplicaId>),
    /// The round-trip times or the reachability between replicas have changed.
    Links(LinkMap),
    /// This process of a replica has certainly exited: its host refuses connections, or a newer process answers at its address.
    Dead(Member, Run),
    /// It is time to campaign.
    Campaign,
    /// The leader has not been heard from for the shortest election timeout, so pre-votes may be granted.
    LeaderLost,
    /// The longest election timeout has passed, so a leader must check that it still hears from a quorum.
    QuorumCheckDue,
    /// The disk write with this sequence number is durable in the log, and so are all earlier ones.
    Stored(Ticket),
    /// The test write that [`LogJob::Probe`] requested is durable.
    Probed,
    /// The entries that `LogJob::Load` requested have been read from the log on disk.
    Loaded(Reader, Vec<Entry>),
    /// The disk is full (`true`), or has space again (`false`). Writes that have begun can still be stored.
    DiskFull(bool),
    /// The disk has little space left, or has enough again.
    LowSpace(bool),
    /// The results of the state's jobs, in the order in which they were done.
    State(Vec<StateEvent>),
    /// The prefetch with this number has ended. It needed the disk, or found all in memory.
    Prefetched(u64, bool),
    /// The thread that applies entries and answers queries had to read from the disk. Meanwhile everything waited for it.
    StateNeededDisk,
    /// A snapshot is ready to be sent to other replicas.
    SnapshotMade(Snapshot),
    /// A chunk of this replica's snapshot was read, and is to be sent to the named replica.
    Chunk(ReplicaId, Chunk),
    /// Ask another replica for these chunks of its snapshot.
    Fetch(ReplicaId, Vec<FetchChunk>),
    /// A snapshot was downloaded completely, and is synced to disk.
    SnapshotFetched(Snapshot),
    /// A result from the threads that read and write attached files.
    File(FileEvent),
    /// The command that notifies this absent account has ended.
    AwayCommandEnded(AccountId, AwayCommandResult),
    /// The request that sends a Web Push notification to this subscription has ended.
    PushEnded(Subscriber, PushEnd),
    /// The command for this page has ended.
    PageCommandEnded(PageId, chat::pager::PageResult),
    /// `oncall.command` cannot be started for this reason or, with `None`, can be started again.
    PageCommandChecked(Option<&'static str>),
    /// A request to the watchdog has ended, with this failure if any. A URL that is refused or unknown counts as an invalid token.
    WatchdogAnswered(Option<chat::pager::ServiceFailure>),
    /// A result from the thread that calls ntfy and Pushover.
    Phone(PhoneEvent),
    /// A result that concerns the entries which this replica or a peer has kept.
    Kept(KeptEvent),
    /// The request that pushes this page to this subscription has ended.
    PagePushEnded(PageId, SubscriptionId, PushEnd),
    /// A test notification to this subscription has ended.
    PushTestEnded(Subscriber, PushEnd),
    /// Compaction is prepared, so the log can be cut up to this checkpoint. `None` means that no entries may be removed yet.
    CutPrepared(Option<Checkpoint>),
    /// The disk space that [`TransferJob::MeasureSpace`] asked for.
    SpaceMeasured(FreeSpace),
    /// A client connected.
    Opened {
        /// The new session.
        session: SessionId,
        /// The client's address, against which its work is counted when the replica shares its time fairly.
        address: User,
        /// The shared counter of updates that the session has not handled yet.
        backlog: Backlog,
    },
    /// A client's connection ended.
    Closed(SessionId),
    /// A session has submitted these requests, in the order of its client's lines.
    Submit(SessionId, Vec<SessionRequest>),
    /// An administrative request from a member or an operator's command. The answer carries the same number.
    OperatorRequest(u64, OperatorRequest),
    /// Shut down in good order, and give clients this reason.
    Stop(ByeCode),
    /// The addresses of all members, from a member that was asked to add this replica.
    Members(Addresses),
}

/// An action that a replica asks its caller to perform. Actions must be performed in order, so that a process that dies midway has done
/// only the first ones.
#[derive(Debug)]
pub enum Action {
    /// A job for the thread that reads and writes the replicated log on disk.
    Log(LogJob),
    /// A job for the thread that applies entries to the chat's state and answers queries.
    State(StateJob),
    /// Load the data for this query from disk on another thread, before the state's thread runs it. There are at most
    /// [`PREFETCHES_MAX`](crate::replica::requests::prefetches::PREFETCHES_MAX) at a time.
    Prefetch(u64, Query),
    /// Apply these entries. The state has answered all earlier jobs, so they may be applied at once. Pass the results to the replica before
    /// the next call of `Replica::turn`.
    ApplyAtOnce(Vec<Entry>),
    /// A job for the thread that creates, sends and fetches snapshots.
    Transfer(TransferJob),
    /// A job for the threads that read and write files.
    File(FileJob),
    /// Run the configured command that notifies an absent account of these unread messages.
    RunAwayCommand(UnreadSummary),
    /// Send this Web Push notification to the browser vendor's push service.
    Push(Box<OutgoingPush>),
    /// Run `oncall.command` for this page, and report its end with exactly one [`Event::PageCommandEnded`].
    RunPageCommand(Arc<Page>),
    /// Push this page to a browser at once, and report the result with exactly one [`Event::PagePushEnded`].
    PushPage(Box<PagePush>),
    /// A job for the thread that calls ntfy and Pushover.
    Phone(Box<PhoneAction>),
    /// Store or pass on the entries that this replica has kept.
    Kept(Box<KeptAction>),
    /// Log why a page is sent, delayed or skipped.
    ExplainPage(Box<PageReason>),
    /// Request `oncall.watchdog_url`.
    RequestWatchdog,
    /// Archive these entries, because compaction is about to remove them from the log. Also apply them to the base state, which is the copy
    /// of the state as of the log's start.
    PrepareCut(CompactionRange),
    /// Send these lines over the data link, if it is up.
    Send(ReplicaId, Vec<PeerLine>),
    /// Send this message to the heartbeat thread.
    Heartbeat(ToHeartbeat),
    /// Send this message to the election timers.
    Election(ToElection),
    /// Send these updates to sessions. One action covers all sessions, because there can be thousands in a turn.
    NotifySessions(Vec<(SessionId, Vec<SessionUpdate>)>),
    /// Answer the administrative request with this number.
    Answer(u64, operator_changes::OperatorAnswer),
    /// The members or their addresses changed.
    Publish(MemberDirectory),
    /// The cluster has this id. It never changes. The replica reports it once after each start.
    Founded(ClusterId),
    /// This replica was removed from the cluster: stop it. If it ran on without serving, each of its clients would have to discover that.
    Removed,
    /// The replica has stopped serving, for this reason. No action follows.
    End(StopReason),
}

/// A message from the replica to the heartbeat thread.
#[derive(Debug)]
pub enum ToHeartbeat {
    /// Send these lines over the heartbeat links.
    Heartbeats {
        /// The lines for each peer.
        lines: Vec<(ReplicaId, Vec<PeerLine>)>,
        /// Whether the last [`Event::HeartbeatDue`] was handled, so that the next one may be sent.
        ticked: bool,
        /// Whether a read is waiting for the answers to these heartbeats.
        awaited: bool,
    },
    /// The node's role, term or leader has changed.
    NodeStatus(NodeStatus),
    /// Look for proof that these peer processes, to which there is no heartbeat connection, have exited.
    Watch(Vec<(Member, Run)>),
    /// The peer's run at the other end of the data link, or `None` if the link is down.
    DataLink(ReplicaId, Option<Run>),
}

/// A message to the election timers.
#[derive(Clone, Debug)]
pub enum ToElection {
    /// This replica has heard from the leader, or has granted a vote.
    LeaderHeard,
    /// The node's role, term or leader has changed.
    NodeStatus(NodeStatus),
    /// Start an election soon: this replica refused a candidate its vote, because its own log has more entries.
    CampaignSoon,
    /// This replica has granted a pre-vote, so a request for its vote is likely to follow.
    PreVoteGranted,
    /// The round-trip times of the working links.
    RoundTrips(BTreeMap<ReplicaId, Duration>),
    /// The replicas that are known to be alive, including this one.
    Living(BTreeSet<ReplicaId>),
    /// This replica's heartbeat connection to the named peer process has closed, and that process does not answer at its address.
    Gone(ReplicaId, Run),
}

/// A job for the thread that stores the log.
#[derive(Debug)]
pub enum LogJob {
    /// Write this batch to the log and sync it.
    Persist(Batch),
    /// Make a test write durable, to measure the disk.
    Probe,
    /// Read log entries for this reader, starting at the first index and ending no later than the second.
    Load(Reader, Index, Index),
}

/// A job for the thread that holds the state.
#[derive(Debug)]
pub enum StateJob {
    /// Apply these committed entries.
    Apply(Vec<Entry>),
    /// Make sure that everything applied so far survives a crash of the machine.
    Sync,
    /// Answer a query from the present state, or from a later one. Users share the time for queries, so answers come in any order.
    Query(StateQuery),
    /// Work on the draft. These jobs keep their order.
    Draft(DraftJob),
}

/// A query for the state.
#[derive(Debug)]
pub struct StateQuery {
    /// The number that identifies the query and its answer.
    pub number: u64,
    /// The client address or account whose fair share of time the query uses.
    pub user: User,
    /// The query to run.
    pub query: Query,
}

/// The result of one job of the state.
#[derive(Debug)]
pub enum StateEvent {
    /// Entries were applied up to `until`.
    Applied {
        /// The index of the last applied entry.
        until: Index,
        /// The results of the proposals that this process made, in order.
        own: Vec<ProposalResult>,
        /// The new messages and events to send to connected clients, in order.
        effects: Vec<Effect>,
        /// The state digests that were taken at some of the applied entries, for comparison with the other replicas.
        checkpoints: Vec<Checkpoint>,
    },
    /// The number of a query, its answer, and the index that the state had applied then.
    Answer(u64, Answer, Index),
    /// The result of a job for the draft.
    Draft(DraftResult),
    /// The state is durable up to this index, so no crash can take it further back.
    Synced(Index),
    /// The state is damaged, and will send no more events. This event is not the result of a particular job.
    Damaged,
}

/// The result of one write that this process proposed for the log.
#[derive(Debug)]
pub struct ProposalResult {
    /// The proposal's sequence number among all that this process has made.
    pub n: u64,
    /// The index of the proposal's log entry.
    pub index: Index,
    /// The proposal's outcome or, if it was skipped as out of order, the sequence number that was expected.
    pub outcome: Result<chat::Outcome, u64>,
    /// How long the proposal took to apply.
    pub took: Duration,
    /// The number of room members that are notified of the proposal's effects.
    pub readers: u64,
    /// Whether those members get a new message, rather than only an event such as a reaction.
    pub is_room_message: bool,
}

/// A job for the thread that creates, sends and fetches snapshots.
#[derive(Debug)]
pub enum TransferJob {
    /// Create a snapshot of a state that has applied at least this index, unless one exists.
    Create(Index),
    /// Read a chunk of this replica's snapshot for the named replica.
    Read(ReplicaId, FetchChunk),
    /// Start downloading this snapshot from the named replica.
    Fetch(ReplicaId, Snapshot),
    /// Write a snapshot chunk that has arrived from the named replica to disk.
    Write(ReplicaId, Chunk),
    /// Delete the downloaded snapshot, which is not needed any more.
    Discard,
    /// Measure how much disk space a turn to forget needs, and how much is free.
    MeasureSpace,
}

/// A job for the threads that read and write attached files.
#[derive(Debug)]
pub enum FileJob {
    /// Store the next part of a file. After the last part, the whole file is checked against its hash.
    Write {
        /// The hash that identifies the file.
        hash: FileHash,
        /// The length of the whole file, in bytes.
        whole: u64,
        /// The offset of the part in the file.
        offset: u64,
        /// The content of the part.
        bytes: Bytes,
    },
    /// Read a part of a file for another replica. Before the first part, the whole file is checked against its hash.
    Read {
        /// The replica that requested the part.
        to: ReplicaId,
        /// The hash that identifies the file.
        hash: FileHash,
        /// The offset of the part in the file.
        offset: u64,
    },
    /// Delete a file to which no message refers.
    Remove(FileHash),
}

/// A result from the threads that read and write files.
#[derive(Debug)]
pub enum FileEvent {
    /// The files that were on the disk at the start, with their lengths in bytes.
    Listed(Vec<(FileHash, u64)>),
    /// The file with this hash and length is complete and synced on this disk.
    Stored(FileHash, u64),
    /// A part was written, and it was not the last one.
    Written(FileHash),
    /// A file could not be stored, and must be fetched again from the start: the disk is full, or the content does not match the hash.
    WriteFailed {
        /// The hash that identifies the file.
        hash: FileHash,
        /// Whether the write failed because the disk has no space for files.
        is_full: bool,
    },
    /// The part that [`FileJob::Read`] requested.
    Read {
        /// The replica that requested the part.
        to: ReplicaId,
        /// The hash that identifies the file.
        hash: FileHash,
        /// The offset of the part in the file.
        offset: u64,
        /// The content of the part, which is empty if there is nothing to send.
        bytes: Bytes,
    },
    /// The file with this hash is missing, or was damaged and has been moved aside.
    Damaged(FileHash),
}

/// The reason why a replica has stopped serving.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StopReason {
    /// The replica was asked to stop.
    Stopped,
    /// The other replicas recognise this replica's disk as an old copy: it must start again blank.
    Restored,
    /// A snapshot of another replica's state must be installed.
    Install(Box<Snapshot>),
    /// It is this replica's turn to forget.
    Forget,
    /// The state is damaged: it must be set aside, and derived again from the log.
    StateDamaged,
    /// This replica was removed from the cluster.
    Removed,
    /// Another process already uses this replica's id.
    DuplicateId,
    /// The log has entries that this build cannot read.
    Outdated,
}

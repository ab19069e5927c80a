//! What a replica stores, and what it finds on its disk when it starts.

use crate::types::{
    Body, Boot, ClusterId, Entry, Founding, FoundingState, HardState, Index, Member, Membership, Run, Term, Ticket,
};
use crate::view::Views;

/// The log's storage while a replica starts: a real file, or a simulated disk.
pub trait LogStartup {
    /// The result of opening the log.
    type Begun;
    /// The error that prevents the start.
    type Error;
    /// Rewrites the data that an earlier process may have left only in the operating system's cache.
    fn rewrite_cached_data(&mut self) -> Result<(), Self::Error>;
    /// Opens the log, increments its count of the replica's starts, and syncs both.
    fn count_boot(&mut self) -> Result<Self::Begun, Self::Error>;
}

/// Opens the log when the replica's process starts. Everything that is read from the log afterwards is durable.
pub fn start<L: LogStartup>(log: &mut L) -> Result<L::Begun, L::Error> {
    log.rewrite_cached_data()?;
    log.count_boot()
}

/// A set of writes that become durable together, in one transaction with one fsync. The fields are applied in their order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    /// The batch's sequence number. [`crate::Input::Stored`] reports it once all of the batch, and every batch before it, is durable.
    pub ticket: Ticket,
    /// The new term and vote, if they have changed.
    pub hard_state: Option<HardState>,
    /// The replica's new progress in creating the cluster.
    pub founding: Option<FoundingState>,
    /// The new promised and installed views. Only the `primary-backup` mode has them.
    pub views: Option<Box<Views>>,
    /// The cluster's id, if it differs from the one in the founding record because the cluster was founded again (see `refounding`).
    pub cluster: Option<ClusterId>,
    /// Deletes the entry at this index and all later ones.
    pub truncate_from: Option<Index>,
    /// The entries to append. They continue the remaining log without a gap.
    pub append: Vec<Entry>,
    /// Compacts the log up to and including this entry, except for entries that name voters. The entry is in the log, and the durable state
    /// includes it.
    pub cut: Option<Checkpoint>,
    /// The newest known process of each peer, per data directory. A peer that later presents an older one was restored from a copy.
    pub peer_runs: Vec<(Member, Run)>,
}

impl Batch {
    /// Whether there is nothing to write.
    #[inline]
    pub fn is_empty(&self) -> bool {
        let Self { ticket: _, hard_state, founding, views, cluster, truncate_from, append, cut, peer_runs } = self;
        hard_state.is_none()
            && founding.is_none()
            && views.is_none()
            && cluster.is_none()
            && truncate_from.is_none()
            && append.is_empty()
            && cut.is_none()
            && peer_runs.is_empty()
    }

    /// Returns whether the batch writes the term and vote, or the views. Frames that depend on them wait until the batch is durable.
    pub fn writes_hard_state(&self) -> bool {
        self.hard_state.is_some() || self.views.is_some()
    }
}

/// The digest of a state after an entry. `Checkpoint::default()` stands for "none yet".
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Checkpoint {
    /// The index of the last entry that the state had applied.
    pub index: Index,
    /// The state's digest, which is opaque to the consensus core.
    pub digest: u64,
}

/// Describes the last entry that compaction has removed from a log. Everything up to it is committed and included in the durable state. All
/// fields are zero if the log is complete.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Base {
    /// The entry's index.
    pub index: Index,
    /// The entry's term, against which the first append after it is checked.
    pub term: Term,
    /// The entry's timestamp, in Unix milliseconds.
    pub time: u64,
    /// The state's digest after applying the entry.
    pub digest: u64,
}

/// Describes a copy of the state as of one entry, with everything that a log needs to continue after that entry. A follower is offered one
/// when compaction has removed the entries that it lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// The last entry that the snapshot includes. It becomes the base of the log that continues from the snapshot.
    pub base: Base,
    /// The entries that name voters: the log's first entry, then the newest membership entry that the snapshot includes, if there is one.
    pub named: Vec<Entry>,
    /// The cluster's id, if it differs from the one in the log's first entry because the cluster was created again.
    pub cluster: Option<ClusterId>,
    /// The size of the snapshot's data in bytes.
    pub bytes: u64,
    /// The checksum of the snapshot's data. It also identifies the snapshot: equal checksums mean equal bytes, from any replica.
    pub checksum: u64,
}

impl Snapshot {
    /// Returns the founding record of the cluster that the snapshot comes from.
    pub fn record(&self) -> Option<&Founding> {
        self.named.first().and_then(|entry| match &entry.body {
            Body::Founding(record) => Some(record),
            Body::Noop | Body::Membership(_) | Body::Command(_) | Body::Allow(_) => None,
        })
    }

    /// Returns the id of the cluster that the snapshot comes from. The founding record alone does not tell, because a cluster that was
    /// founded again from a surviving replica keeps its old record.
    pub fn cluster(&self) -> Option<ClusterId> {
        self.cluster.or(self.record().map(|record| record.cluster))
    }
}

/// What a replica finds on its disk when it starts: enough to build the consensus node. Its size does not grow with the log's length.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// This replica's id and incarnation. A new data directory has just been given a random incarnation.
    pub me: Member,
    /// How often the replica has started with this disk, including this start. It is synced to disk, like everything else in this struct.
    pub boot: Boot,
    /// The replica's current term, and the vote that it cast in that term.
    pub hard_state: HardState,
    /// How far the creation of the cluster has come on this replica.
    pub founding: FoundingState,
    /// The last entry that compaction has removed. The log begins after it.
    pub base: Base,
    /// The first index of every term in the log, ascending. Terms before that of the last compacted entry may be left out.
    pub term_starts: Vec<(Term, Index)>,
    /// The last entry's index: that of the last compacted entry if all are compacted, and 0 for an empty log.
    pub last: Index,
    /// The entries that changed the voters, ascending, starting with the one that created the cluster. Compacted ones may be missing,
    /// except for the newest of them.
    pub memberships: Vec<(Index, Membership)>,
    /// The founding record, if this replica has it.
    pub record: Option<Founding>,
    /// The cluster's id, if it differs from the one in the log's first entry because the cluster was created again.
    pub cluster: Option<ClusterId>,
    /// How far the state has applied the log.
    pub applied: Index,
    /// The newest known process of each peer, by which a peer that was restored from an old copy is detected.
    pub peer_runs: Vec<(Member, Run)>,
    /// The `primary-backup` views that the replica has promised and installed, or `None` if it never has.
    pub views: Option<Views>,
}

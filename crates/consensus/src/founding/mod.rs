//! Founding: how a set of blank replicas becomes a cluster exactly once.
//!
//! A blank replica cannot know whether it is new or was wiped. So nothing that one replica finds on its own disk makes it vote or lead; the
//! cluster is founded when *every* configured replica is linked and blank:
//!
//! 1. the lowest id, blank like all the others, makes the founding record durable: it has [`FoundingState::Copied`] it;
//! 2. the others copy it, durably, and say so;
//! 3. a replica that has seen that all copied, or that one is sealed, is [`FoundingState::Sealed`], durably. Only then may
//!    it vote.
//!
//! Why the detour over `Copied`: were the record enough, then
//!   1. replica 1 founds cluster A with 2 and 3, but only 2 hears of it; 1 and 2 elect a leader and acknowledge;
//!   2. 1 is wiped, and finds 3 blank, and 2 cut off: every replica *it can see* is blank.
//!
//! With it, 3 has copied before any replica votes. So no founding record is made next to a living cluster: a replica that
//! asks all others finds one that is not blank.
//!
//! An operator may decide not to wait for missing replicas (`Founder::without_missing`). Then the record names the linked ones, if they are
//! a majority of the configured replicas and all blank. So it shares a replica with every other possible record. That replica copies only
//! one of the two, and the other is never sealed. A replica that is left out joins later, blank. No replica can check that the missing ones
//! are not a running cluster: the operator vouches for that.

pub(super) mod found;
pub(super) mod refounding;

use std::collections::BTreeMap;

use super::change::ChangeRefusal;
use super::majority::majority;
use super::types::{ClusterId, Format, Founding, FoundingState, Index, Member, Mode, ReplicaId, Run, Ticket};
use crate::log::stored::Recovered;

/// The introduction of each linked peer, updated with the founding state that it has reported since.
pub(super) type Peers = BTreeMap<ReplicaId, Introduction>;

/// What a replica tells a peer about itself when their link comes up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Introduction {
    /// The replica's id and incarnation.
    pub member: Member,
    /// Identifies the replica's current process among all its starts.
    pub run: Run,
    /// The replica's cluster, or `None` while it lacks the founding record.
    pub cluster: Option<ClusterId>,
    /// How far the creation of the cluster has come on the replica, as stored on its disk.
    pub founding: FoundingState,
    /// A digest of the replica's configured list of replicas and its mode. Creating a cluster requires the same digest on all replicas.
    pub config_digest: u64,
    /// Whether the replica was started with `--join`, and so never creates a cluster.
    pub joins: bool,
    /// The last durable index of the replica's log.
    pub last: Index,
    /// The newest log format that the replica's build can read.
    pub reads: Format,
    /// The newest format that the replica's log may contain, according to its state.
    pub uses: Format,
}

impl Introduction {
    /// Returns whether this replica's build can read everything that the log of `other` may contain.
    pub fn can_follow(&self, other: &Self) -> bool {
        self.reads >= other.uses
    }
}

/// The next thing that a replica should do to found its cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum FoundingStep {
    /// There is nothing to do yet.
    Wait,
    /// Make this founding record durable: all replicas are linked and blank, and this one has the lowest id.
    Create(Founding),
    /// Seal the founding: all members have copied the record, or a peer knows that they have.
    Seal,
}

/// Why the creation of a new cluster is still waiting for one of the configured replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FoundingObstacle {
    /// The replica is not connected to this one.
    NotLinked,
    /// The replica was started with a different list of replicas, or a different mode.
    ConfigMismatch,
    /// The replica was started with `--join`.
    Joins,
}

/// Tracks this replica's progress in founding its cluster, and decides the next step.
#[derive(Clone, Debug)]
pub(crate) struct Founder {
    me: Member,
    /// The replication mode that a new cluster would get.
    mode: Mode,
    config_digest: u64,
    joins: bool,
    /// The ids of all configured replicas, including this one.
    ids: Vec<ReplicaId>,
    /// The id a new cluster would get: drawn at random at the start of the process.
    fresh: ClusterId,
    /// The newest log format that this build can read.
    reads: Format,
    /// The newest founding state, which may not be durable yet.
    pub(super) state: FoundingState,
    /// The founding state that is durable, and so may be reported to peers.
    pub(super) durable: FoundingState,
    /// The batch that makes `state` durable.
    pub(super) ticket: Option<Ticket>,
    pub(crate) record: Option<Founding>,
    /// The cluster's id. It differs from the record's after the cluster was founded again (see `refounding`).
    pub(crate) cluster: Option<ClusterId>,
}

impl Founder {
    pub(super) fn new(
        disk: &Recovered,
        mode: Mode,
        ids: Vec<ReplicaId>,
        config_digest: u64,
        joins: bool,
        fresh: ClusterId,
        reads: Format,
    ) -> Self {
        let cluster = disk.cluster.or(disk.record.as_ref().map(|record| record.cluster));
        Self {
            me: disk.me,
            mode,
            config_digest,
            joins,
            ids,
            fresh,
            reads,
            state: disk.founding,
            durable: disk.founding,
            ticket: None,
            record: disk.record.clone(),
            cluster,
        }
    }

    /// Whether this replica belongs to a cluster that exists, as far as its disk knows.
    #[inline]
    pub(crate) fn is_sealed(&self) -> bool {
        self.durable == FoundingState::Sealed
    }

    /// Returns what this replica tells a peer about itself when a link comes up. It includes only durable facts.
    pub(super) fn introduction(&self, run: Run, last: Index) -> Introduction {
        let cluster = self.cluster.filter(|_| self.durable != FoundingState::Blank);
        Introduction {
            member: self.me,
            run,
            cluster,
            founding: self.durable,
            config_digest: self.config_digest,
            joins: self.joins,
            last,
            reads: self.reads,
            // What the state has applied is not known here: the replica around the core adds it.
            uses: Format(0),
        }
    }

    /// Decides the next step of the founding.
    pub(super) fn step(&self, peers: &Peers) -> FoundingStep {
        match (self.state, &self.record) {
            _ if self.state != self.durable => FoundingStep::Wait, // The last step is not durable yet.
            (FoundingState::Blank, _) => self.create_record(peers).map_or(FoundingStep::Wait, FoundingStep::Create),
            (FoundingState::Copied, Some(record)) if self.all_copied(peers, record) => FoundingStep::Seal,
            (FoundingState::Copied | FoundingState::Sealed, _) => FoundingStep::Wait,
        }
    }

    /// Returns the replicas that the founding waits for, with the reason for each. The list is empty if this replica is sealed, was started
    /// with `--join`, or sees a sealed peer (it may then be a wiped member of an existing cluster).
    pub(super) fn awaited(&self, peers: &Peers) -> Vec<(ReplicaId, FoundingObstacle)> {
        let is_founded = peers.values().any(|peer| peer.founding == FoundingState::Sealed);
        if self.state == FoundingState::Sealed || self.joins || is_founded {
            return Vec::new();
        }
        let obstacle = |id: &ReplicaId| match peers.get(id) {
            None => Some(FoundingObstacle::NotLinked),
            Some(peer) if peer.joins => Some(FoundingObstacle::Joins),
            Some(peer) if peer.config_digest != self.config_digest => Some(FoundingObstacle::ConfigMismatch),
            Some(_) => None,
        };
        let others = self.ids.iter().filter(|id| **id != self.me.id);
        others.filter_map(|id| Some((*id, obstacle(id)?))).collect()
    }

    fn create_record(&self, peers: &Peers) -> Option<Founding> {
        let lowest = self.ids.iter().min()?;
        if *lowest != self.me.id || self.joins {
            return None;
        }
        let mut founders = Vec::new();
        for id in self.ids.iter().filter(|id| **id != self.me.id) {
            let peer = peers.get(id)?;
            if peer.founding != FoundingState::Blank || peer.config_digest != self.config_digest || peer.joins {
                return None;
            }
            founders.push(peer);
        }
        Some(self.record_with(&founders))
    }

    /// Builds a founding record whose members are this replica and `others`.
    fn record_with(&self, others: &[&Introduction]) -> Founding {
        let mut members: Vec<Member> = others.iter().map(|peer| peer.member).chain([self.me]).collect();
        members.sort_unstable();
        let format = others.iter().map(|peer| peer.reads).fold(self.reads, Format::min);
        Founding { cluster: self.fresh, mode: self.mode, members, format }
    }

    /// Builds a founding record of the linked replicas, for an operator who does not want to wait for the others.
    pub(super) fn without_missing(&self, peers: &Peers) -> Result<Founding, ChangeRefusal> {
        match self.state {
            FoundingState::Blank => {}
            FoundingState::Copied => return Err(ChangeRefusal::FoundingInProgress),
            FoundingState::Sealed => return Err(ChangeRefusal::Founded),
        }
        if self.joins {
            return Err(ChangeRefusal::ConfigMismatch(self.me.id));
        }
        let mut founders = Vec::new();
        for peer in peers.values() {
            let id = peer.member.id;
            if peer.founding != FoundingState::Blank || peer.cluster.is_some() {
                return Err(ChangeRefusal::NotBlank(id));
            }
            if peer.config_digest != self.config_digest || peer.joins || !self.ids.contains(&id) {
                return Err(ChangeRefusal::ConfigMismatch(id));
            }
            founders.push(peer);
        }
        let record = self.record_with(&founders);
        if record.members[0] != self.me {
            return Err(ChangeRefusal::AskLowerId(record.members[0].id));
        }
        let needed = majority(self.ids.len());
        if record.members.len() < needed {
            let count = |n: usize| u16::try_from(n).unwrap_or(u16::MAX);
            return Err(ChangeRefusal::TooFewToFound { here: count(record.members.len()), needed: count(needed) });
        }
        Ok(record)
    }

    fn all_copied(&self, peers: &Peers, record: &Founding) -> bool {
        let holds = |peer: &Introduction| peer.cluster == Some(record.cluster);
        let sealed = peers.values().any(|p| holds(p) && p.founding == FoundingState::Sealed);
        sealed
            || record.members.iter().filter(|m| **m != self.me).all(|m| {
                peers.get(&m.id).is_some_and(|p| p.member == *m && holds(p) && p.founding != FoundingState::Blank)
            })
    }

    /// Returns whether a blank replica may copy this record from a peer. The record must have this replica's mode, and name this replica,
    /// only configured replicas, and a majority of them (all of them in `primary-backup` mode).
    pub(super) fn may_copy(&self, record: &Founding) -> bool {
        let known = record.members.iter().all(|m| self.ids.contains(&m.id));
        let needed = match self.mode {
            Mode::Quorum => majority(self.ids.len()),
            Mode::PrimaryBackup => self.ids.len(),
        };
        let enough = record.members.len() >= needed;
        !self.joins && record.mode == self.mode && record.members.contains(&self.me) && known && enough
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Boot, Incarnation};

    #[test]
    fn a_new_cluster_starts_with_a_format_that_all_founders_read() {
        let member = |id| Member { id: ReplicaId(id), incarnation: Incarnation(7) };
        let run = Run { boot: Boot(1), nonce: 0 };
        let founder = |id, reads| {
            let ids = [1, 2, 3].map(ReplicaId).to_vec();
            let state = FoundingState::Blank;
            let reads = Format(reads);
            let me = member(id);
            let mode = Mode::Quorum;
            let fresh = ClusterId(9);
            let durable = state;
            let ticket = None;
            let record = None;
            let cluster = None;
            Founder {
                me,
                mode,
                config_digest: 0,
                joins: false,
                ids,
                fresh,
                reads,
                state,
                durable,
                ticket,
                record,
                cluster,
            }
        };
        let record = |reads: [u64; 3]| {
            let show = |id: u16| (ReplicaId(id), founder(id, reads[usize::from(id) - 1]).introduction(run, Index(0)));
            let FoundingStep::Create(record) = founder(1, reads[0]).step(&[2, 3].map(show).into()) else {
                panic!("all are blank")
            };
            record.format.0
        };
        assert_eq!([[5, 4, 5], [4, 5, 5], [3, 4, 4]].map(record), [4, 4, 3]);
    }

    #[test]
    fn a_blank_replica_copies_only_a_record_that_fits_its_config_and_names_it() {
        use crate::quorum::paper::{founded, member};

        let (recovered, settings) = founded(Mode::Quorum, 1, 3, 0);
        let may_copy = |joins, mode, members: &[u16]| {
            let ids = settings.ids.clone();
            let founder = Founder::new(&recovered, Mode::Quorum, ids, 0, joins, ClusterId(9), Format(0));
            let members = members.iter().copied().map(member).collect();
            founder.may_copy(&Founding { cluster: ClusterId(1), mode, members, format: Format(0) })
        };
        assert!(may_copy(false, Mode::Quorum, &[1, 2]));
        assert!(!may_copy(true, Mode::Quorum, &[1, 2]), "it was told to join a running cluster");
        assert!(!may_copy(false, Mode::PrimaryBackup, &[1, 2, 3]), "another mode");
        assert!(!may_copy(false, Mode::Quorum, &[2, 3]), "it is not named");
        assert!(!may_copy(false, Mode::Quorum, &[1, 2, 4]), "one is not configured");
        assert!(!may_copy(false, Mode::Quorum, &[1]), "no majority");
    }
}

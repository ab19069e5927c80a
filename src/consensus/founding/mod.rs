//! Founding: how a set of blank replicas becomes a cluster exactly once.
//!
//! A blank replica cannot know whether it is new or was wiped. So nothing that one replica finds on its own disk makes
//! it vote or lead; the cluster is founded when *every* replica of the address book is there and blank:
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
//! An operator may decide not to wait for missing replicas (`Founder::without_missing`). Then the record names the linked
//! ones, if they are a majority of the address book and all blank. So it shares a replica with every other possible record.
//! That replica copies only one of the two, and the other is never sealed. A replica that is left out joins later, blank.
//! No replica can check that the missing ones are no living cluster: the operator vouches for that.

pub(super) mod found;
pub(super) mod refounding;

use std::collections::BTreeMap;

use super::change::ChangeRefusal;
use super::majority::majority;
use super::types::{ClusterId, Format, Founding, FoundingState, Index, Member, Mode, ReplicaId, Run, Ticket};
use crate::consensus::log::stored::Recovered;

/// What the linked peers have shown of themselves, and have said since.
pub(super) type Peers = BTreeMap<ReplicaId, Introduction>;

/// What a replica shows of itself when a link comes up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Introduction {
    /// The replica.
    pub member: Member,
    /// Which run of it.
    pub run: Run,
    /// Its cluster, once it has a founding record.
    pub cluster: Option<ClusterId>,
    /// How far its founding is.
    pub founding: FoundingState,
    /// A digest of its address book and mode: founding needs them equal everywhere.
    pub book: u64,
    /// Started with `--join`: it never founds.
    pub joins: bool,
    /// The last index of its log.
    pub last: Index,
    /// Which entries its build reads.
    pub reads: Format,
    /// Which entries the log may have, by its state.
    pub uses: Format,
}

impl Introduction {
    /// Whether its build reads all that the log of `other` may have.
    pub fn can_follow(&self, other: &Self) -> bool {
        self.reads >= other.uses
    }
}

/// What to do about the founding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum FoundingStep {
    /// Nothing yet.
    Wait,
    /// All are here and blank, and this is the lowest id: make this record durable.
    Make(Founding),
    /// All have copied, or one knows that all have: seal.
    Seal,
}

/// Why a founding waits for a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// It is not linked with this one.
    NotLinked,
    /// It was started with another list of replicas, or for another mode.
    OtherBook,
    /// It was started with `--join`.
    Joins,
}

/// How far this replica is in the founding of its cluster.
#[derive(Clone, Debug)]
pub(crate) struct Founder {
    me: Member,
    /// What a new cluster replicates by.
    mode: Mode,
    book: u64,
    joins: bool,
    /// Every id of the address book, this one included.
    ids: Vec<ReplicaId>,
    /// The id a new cluster would get: drawn at random at the start of the process.
    fresh: ClusterId,
    /// Which entries this build reads.
    reads: Format,
    /// As it is on the disk or on its way there.
    pub(super) state: FoundingState,
    /// The part of `state` that is durable, and so may be shown.
    pub(super) durable: FoundingState,
    /// The batch that makes `state` durable.
    pub(super) ticket: Option<Ticket>,
    pub(crate) record: Option<Founding>,
    /// Not always that of the record: see `refounding`.
    pub(crate) cluster: Option<ClusterId>,
}

impl Founder {
    pub(super) fn new(
        disk: &Recovered,
        mode: Mode,
        ids: Vec<ReplicaId>,
        book: u64,
        joins: bool,
        fresh: ClusterId,
        reads: Format,
    ) -> Self {
        let cluster = disk.cluster.or(disk.record.as_ref().map(|record| record.cluster));
        let (state, record) = (disk.founding, disk.record.clone());
        Self { me: disk.me, mode, book, joins, ids, fresh, reads, state, durable: state, ticket: None, record, cluster }
    }

    /// Whether this replica belongs to a cluster that exists, as far as its disk knows.
    pub(crate) fn is_sealed(&self) -> bool {
        self.durable == FoundingState::Sealed
    }

    /// What this replica shows of itself when a link comes up. Only what is durable is shown.
    pub(super) fn introduction(&self, run: Run, last: Index) -> Introduction {
        let cluster = self.cluster.filter(|_| self.durable != FoundingState::Blank);
        // What the state has applied is not known here: the replica around the core adds it.
        let (reads, uses) = (self.reads, Format(0));
        let (member, founding, book, joins) = (self.me, self.durable, self.book, self.joins);
        Introduction { member, run, cluster, founding, book, joins, last, reads, uses }
    }

    /// What to do now.
    pub(super) fn step(&self, peers: &Peers) -> FoundingStep {
        match (self.state, &self.record) {
            _ if self.state != self.durable => FoundingStep::Wait, // for the disk
            (FoundingState::Blank, _) => self.make(peers).map_or(FoundingStep::Wait, FoundingStep::Make),
            (FoundingState::Copied, Some(record)) if self.all_copied(peers, record) => FoundingStep::Seal,
            (FoundingState::Copied | FoundingState::Sealed, _) => FoundingStep::Wait,
        }
    }

    /// The replicas that the founding waits for, as this replica sees it. None, if it may be a wiped one of a cluster that
    /// exists, or joins one.
    pub(super) fn awaited(&self, peers: &Peers) -> Vec<(ReplicaId, Obstacle)> {
        let is_founded = peers.values().any(|peer| peer.founding == FoundingState::Sealed);
        if self.state == FoundingState::Sealed || self.joins || is_founded {
            return Vec::new();
        }
        let obstacle = |id: &ReplicaId| match peers.get(id) {
            None => Some(Obstacle::NotLinked),
            Some(peer) if peer.joins => Some(Obstacle::Joins),
            Some(peer) if peer.book != self.book => Some(Obstacle::OtherBook),
            Some(_) => None,
        };
        let others = self.ids.iter().filter(|id| **id != self.me.id);
        others.filter_map(|id| Some((*id, obstacle(id)?))).collect()
    }

    fn make(&self, peers: &Peers) -> Option<Founding> {
        let lowest = self.ids.iter().min()?;
        if *lowest != self.me.id || self.joins {
            return None;
        }
        let mut founders = Vec::new();
        for id in self.ids.iter().filter(|id| **id != self.me.id) {
            let peer = peers.get(id)?;
            if peer.founding != FoundingState::Blank || peer.book != self.book || peer.joins {
                return None;
            }
            founders.push(peer);
        }
        Some(self.record_with(&founders))
    }

    /// The record of this replica and those.
    fn record_with(&self, others: &[&Introduction]) -> Founding {
        let mut members: Vec<Member> = others.iter().map(|peer| peer.member).chain([self.me]).collect();
        members.sort_unstable();
        let read_by_all = others.iter().map(|peer| peer.reads).fold(self.reads, Format::min);
        let format = if read_by_all < Founding::WITH_FORMAT { Format(0) } else { read_by_all };
        Founding { cluster: self.fresh, mode: self.mode, members, format }
    }

    /// The record of the linked replicas, for an operator that does not want to wait for the others.
    pub(super) fn without_missing(&self, peers: &Peers) -> Result<Founding, ChangeRefusal> {
        match self.state {
            FoundingState::Blank => {}
            FoundingState::Copied => return Err(ChangeRefusal::FoundingUnderWay),
            FoundingState::Sealed => return Err(ChangeRefusal::Founded),
        }
        if self.joins {
            return Err(ChangeRefusal::OtherBook(self.me.id));
        }
        let mut founders = Vec::new();
        for peer in peers.values() {
            let id = peer.member.id;
            if peer.founding != FoundingState::Blank || peer.cluster.is_some() {
                return Err(ChangeRefusal::NotBlank(id));
            }
            if peer.book != self.book || peer.joins || !self.ids.contains(&id) {
                return Err(ChangeRefusal::OtherBook(id));
            }
            founders.push(peer);
        }
        let record = self.record_with(&founders);
        if record.members[0] != self.me {
            return Err(ChangeRefusal::AskLower(record.members[0].id));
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

    /// Whether a blank replica may copy this record from a peer: it names this replica, a majority of its own address book,
    /// and no other replica. In a view all of the book are members.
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
    use crate::consensus::types::{Boot, Incarnation};

    #[test]
    fn a_new_cluster_begins_with_what_all_founders_read() {
        let member = |id| Member { id: ReplicaId(id), incarnation: Incarnation(7) };
        let run = Run { boot: Boot(1), nonce: 0 };
        let founder = |id, reads| {
            let (ids, state, reads) = ([1, 2, 3].map(ReplicaId).to_vec(), FoundingState::Blank, Format(reads));
            let (me, mode, fresh) = (member(id), Mode::Quorum, ClusterId(9));
            let (durable, ticket, record, cluster) = (state, None, None, None);
            Founder { me, mode, book: 0, joins: false, ids, fresh, reads, state, durable, ticket, record, cluster }
        };
        let record = |reads: [u64; 3]| {
            let show = |id: u16| (ReplicaId(id), founder(id, reads[usize::from(id) - 1]).introduction(run, Index(0)));
            let FoundingStep::Make(record) = founder(1, reads[0]).step(&[2, 3].map(show).into()) else {
                panic!("all are blank")
            };
            record.format.0
        };
        assert_eq!([[5, 4, 5], [4, 5, 5], [3, 4, 4]].map(record), [4, 4, 3]);
        assert_eq!(record([4, 2, 4]), 0, "that one reads no record with a format");
    }
}

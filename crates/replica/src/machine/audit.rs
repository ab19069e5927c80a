//! Compares the digests of all replicas at equal indexes, to find out whether equal logs have made equal states. Pure.
//!
//! Every replica records its digest at every [`CHECKPOINT_INTERVAL`]th entry, and sends the newest such [`Checkpoint`] with its
//! heartbeats. Replicas are seldom at the same entry. So the last [`CHECKPOINTS_KEPT`] of each are stored, including the own ones,
//! and compared at equal indexes.
//!
//! # Promises
//! - A replica whose digest differs from the equal digests of a majority of the voters learns that its state is wrong.
//! - A replica that differs from another one without such a majority learns of the difference, but not which state is
//!   wrong.
//!
//! `machine::apply` defines the digest. Other code decides what to do.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use plainsong_consensus::{Checkpoint, Index, ReplicaId};

/// A digest is recorded at every entry whose index is a multiple of this.
pub const CHECKPOINT_INTERVAL: u64 = 64;
/// The number of checkpoints that are kept for each replica. A replica that is further behind is not compared until it has caught up.
pub const CHECKPOINTS_KEPT: usize = 256;

/// The result of comparing this replica's state digest with those of the other voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// No difference between the state digests was found, or only one that was already reported.
    Agrees,
    /// The states of this replica and the named one differ at this index, and no majority shows which is wrong.
    Differs(ReplicaId, Index),
    /// At this log index, a majority of the voters agrees on a state digest that differs from this replica's.
    Outvoted(Index),
}

/// Keeps the recent state digests of all replicas, and compares them at equal indexes to detect a state that has diverged.
#[derive(Clone, Debug)]
pub struct DigestAudit {
    me: ReplicaId,
    checkpoints: BTreeMap<ReplicaId, VecDeque<Checkpoint>>,
    /// Replicas that were found to differ. Each is reported once, until it derives its state again.
    differ: BTreeSet<ReplicaId>,
}

impl DigestAudit {
    /// Creates an audit for the replica `me`, without any checkpoints.
    pub fn new(me: ReplicaId) -> Self {
        Self { me, checkpoints: BTreeMap::new(), differ: BTreeSet::new() }
    }

    /// Returns the newest checkpoint of the replica `id`, or the default one if none is known.
    pub fn newest(&self, id: ReplicaId) -> Checkpoint {
        self.checkpoints.get(&id).and_then(|checkpoints| checkpoints.back()).copied().unwrap_or_default()
    }

    /// Records a replica's state digest at one log index, and compares all digests that are known for that index.
    pub fn note(&mut self, id: ReplicaId, checkpoint: Checkpoint, voters: &[ReplicaId]) -> Comparison {
        let newest = self.newest(id);
        if checkpoint.index == Index(0) || checkpoint == newest {
            return Comparison::Agrees;
        }
        let checkpoints = self.checkpoints.entry(id).or_default();
        if checkpoint.index <= newest.index {
            // The replica derives its state again, so its earlier digests are void.
            checkpoints.clear();
            self.differ.remove(&id);
        }
        checkpoints.push_back(checkpoint);
        if checkpoints.len() > CHECKPOINTS_KEPT {
            checkpoints.pop_front();
        }
        self.compare(checkpoint.index, voters)
    }

    fn compare(&mut self, index: Index, voters: &[ReplicaId]) -> Comparison {
        let Some(mine) = self.digest(self.me, index) else { return Comparison::Agrees };
        let others: Vec<(ReplicaId, u64)> = voters
            .iter()
            .filter(|id| **id != self.me)
            .filter_map(|id| Some((*id, self.digest(*id, index)?)))
            .filter(|(_, digest)| *digest != mine)
            .collect();
        let majority = voters.len() / 2 + 1;
        let agree_on = |digest: u64| others.iter().filter(|(_, other)| *other == digest).count();
        if others.iter().any(|(_, digest)| agree_on(*digest) >= majority) {
            return Comparison::Outvoted(index);
        }
        let new = others.into_iter().find(|(id, _)| self.differ.insert(*id));
        new.map_or(Comparison::Agrees, |(id, _)| Comparison::Differs(id, index))
    }

    fn digest(&self, id: ReplicaId, index: Index) -> Option<u64> {
        let checkpoints = self.checkpoints.get(&id)?;
        let at = checkpoints.binary_search_by_key(&index, |checkpoint| checkpoint.index).ok()?;
        Some(checkpoints[at].digest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VOTERS: [ReplicaId; 3] = [ReplicaId(1), ReplicaId(2), ReplicaId(3)];

    fn at(index: u64, digest: u64) -> Checkpoint {
        Checkpoint { index: Index(index), digest }
    }

    #[test]
    fn only_a_replica_that_differs_from_a_majority_is_outvoted() {
        let mut wrong = DigestAudit::new(ReplicaId(3));
        assert_eq!(wrong.note(ReplicaId(3), at(64, 7), &VOTERS), Comparison::Agrees);
        assert_eq!(wrong.note(ReplicaId(1), at(64, 5), &VOTERS), Comparison::Differs(ReplicaId(1), Index(64)));
        assert_eq!(wrong.note(ReplicaId(2), at(64, 5), &VOTERS), Comparison::Outvoted(Index(64)));
        let mut right = DigestAudit::new(ReplicaId(1));
        right.note(ReplicaId(1), at(64, 5), &VOTERS);
        right.note(ReplicaId(2), at(64, 5), &VOTERS);
        assert_eq!(right.note(ReplicaId(3), at(64, 7), &VOTERS), Comparison::Differs(ReplicaId(3), Index(64)));
    }

    #[test]
    fn three_different_digests_outvote_no_replica() {
        let mut audit = DigestAudit::new(ReplicaId(1));
        audit.note(ReplicaId(1), at(64, 1), &VOTERS);
        assert_eq!(audit.note(ReplicaId(2), at(64, 2), &VOTERS), Comparison::Differs(ReplicaId(2), Index(64)));
        assert_eq!(audit.note(ReplicaId(3), at(64, 3), &VOTERS), Comparison::Differs(ReplicaId(3), Index(64)));
    }

    #[test]
    fn digests_are_compared_only_at_equal_indexes() {
        let mut audit = DigestAudit::new(ReplicaId(1));
        for step in 1..=10 {
            assert_eq!(audit.note(ReplicaId(1), at(step * CHECKPOINT_INTERVAL, step), &VOTERS), Comparison::Agrees);
        }
        assert_eq!(
            audit.note(ReplicaId(2), at(11 * CHECKPOINT_INTERVAL, 0), &VOTERS),
            Comparison::Agrees,
            "not there yet"
        );
        assert_eq!(
            audit.note(ReplicaId(3), at(5 * CHECKPOINT_INTERVAL, 5), &VOTERS),
            Comparison::Agrees,
            "behind, and equal"
        );
        let differs = Comparison::Differs(ReplicaId(2), Index(11 * CHECKPOINT_INTERVAL));
        assert_eq!(audit.note(ReplicaId(1), at(11 * CHECKPOINT_INTERVAL, 11), &VOTERS), differs, "arrived");
    }

    #[test]
    fn a_rebuilt_state_is_compared_again_and_a_repeated_checkpoint_is_ignored() {
        let mut audit = DigestAudit::new(ReplicaId(1));
        audit.note(ReplicaId(1), at(64, 1), &VOTERS);
        audit.note(ReplicaId(1), at(128, 2), &VOTERS);
        assert_eq!(audit.note(ReplicaId(2), at(128, 9), &VOTERS), Comparison::Differs(ReplicaId(2), Index(128)));
        assert_eq!(audit.note(ReplicaId(2), at(128, 9), &VOTERS), Comparison::Agrees, "it was told");
        assert_eq!(audit.note(ReplicaId(2), at(64, 1), &VOTERS), Comparison::Agrees);
        assert_eq!(audit.note(ReplicaId(2), at(128, 2), &VOTERS), Comparison::Agrees, "it has healed");
    }

    #[test]
    fn the_number_of_checkpoints_is_bounded() {
        let mut audit = DigestAudit::new(ReplicaId(1));
        for step in 1..=3 * CHECKPOINTS_KEPT as u64 {
            audit.note(ReplicaId(1), at(step * CHECKPOINT_INTERVAL, step), &VOTERS);
        }
        assert_eq!(audit.checkpoints[&ReplicaId(1)].len(), CHECKPOINTS_KEPT);
        assert_eq!(audit.note(ReplicaId(2), at(CHECKPOINT_INTERVAL, 0), &VOTERS), Comparison::Agrees, "too far behind");
    }
}

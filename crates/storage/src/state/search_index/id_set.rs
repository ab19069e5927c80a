//! A set of the messages of one segment of the search index. Unlike a list, it needs no sorting when many posting lists are merged.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use chat::{IdRange, MessageId};

/// The most ids that get a bit, which takes 1 MiB.
const BITS_MAX: u64 = 1 << 23;

/// A bit for each id of a range, and a tree for all others: edited messages, and those before a jump of the ids.
#[derive(Debug)]
pub(super) struct IdSet {
    /// The id of the first bit.
    first: u64,
    bits: Vec<u64>,
    others: BTreeSet<MessageId>,
}

impl IdSet {
    /// Creates an empty set, which is fast for the `usual` ids.
    pub fn new(usual: RangeInclusive<u64>) -> Self {
        let (first, last) = usual.into_inner();
        let first = first.max(last.saturating_sub(BITS_MAX));
        Self { first, bits: vec![0; (last.saturating_sub(first) / 64 + 1) as usize], others: BTreeSet::new() }
    }

    /// Returns the position of an id's word in `bits`, which may be beyond the end, and its bit.
    #[inline]
    fn locate(&self, id: MessageId) -> (usize, u64) {
        let offset = id.0.wrapping_sub(self.first);
        (usize::try_from(offset / 64).unwrap_or(usize::MAX), 1 << (offset % 64))
    }

    #[inline]
    pub fn insert(&mut self, id: MessageId) {
        let (at, bit) = self.locate(id);
        match self.bits.get_mut(at) {
            Some(word) => *word |= bit,
            None => drop(self.others.insert(id)),
        }
    }

    #[inline]
    pub fn contains(&self, id: MessageId) -> bool {
        let (at, bit) = self.locate(id);
        self.bits.get(at).map_or_else(|| self.others.contains(&id), |word| word & bit != 0)
    }

    pub fn is_empty(&self) -> bool {
        self.others.is_empty() && self.bits.iter().all(|word| *word == 0)
    }

    /// Keeps only the ids that are also in `other`, which must have been created for the same range.
    pub fn intersect(&mut self, other: &Self) {
        for (word, other) in self.bits.iter_mut().zip(&other.bits) {
            *word &= other;
        }
        self.others.retain(|id| other.others.contains(id));
    }

    /// Returns the `limit` greatest ids within `range`, in descending order.
    pub fn greatest(&self, range: IdRange, limit: usize) -> Vec<MessageId> {
        let words = self.bits.iter().enumerate().rev().filter(|(_, word)| **word != 0);
        let with_bits = words.flat_map(|(at, word)| {
            (0..64)
                .rev()
                .filter(move |bit| word >> bit & 1 == 1)
                .map(move |bit| MessageId(self.first + 64 * at as u64 + bit))
        });
        let mut ids = Vec::from_iter(with_bits.filter(|id| range.contains(*id)).take(limit));
        ids.extend(self.others.iter().rev().filter(|id| range.contains(**id)).take(limit));
        ids.sort_unstable_by(|one, other| other.cmp(one));
        ids.truncate(limit);
        ids
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::btree_set;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_behaves_like_a_tree(
            usual in (0..300_u64, 0..300_u64),
            one in btree_set(0..400_u64, 0..200),
            other in btree_set(0..400_u64, 0..200),
            (from, to, limit) in (0..400_u64, 0..400_u64, 1..50_usize),
        ) {
            let [mut both, second] = [&one, &other].map(|ids| {
                let mut set = IdSet::new(usual.0..=usual.1);
                ids.iter().for_each(|id| set.insert(MessageId(*id)));
                set
            });
            both.intersect(&second);
            let expected = Vec::from_iter(one.intersection(&other).copied().map(MessageId));
            prop_assert_eq!(both.is_empty(), expected.is_empty());
            prop_assert_eq!(&Vec::from_iter((0..400).map(MessageId).filter(|id| both.contains(*id))), &expected);
            let range = IdRange::new(MessageId(from), MessageId(to));
            let greatest = expected.into_iter().rev().filter(|id| range.contains(*id)).take(limit);
            prop_assert_eq!(both.greatest(range, limit), Vec::from_iter(greatest));
        }
    }
}

//! Sorted sets of names that share their memory. Each connection needs its own view of the members of a room, because each is at another
//! point in the events. These views are nearly equal, so 1,000 copies must cost little more than one.
//!
//! A set is a list of blocks of about 32 names. A block ends after a name whose hash says so. So the blocks of a set depend only on its
//! names, not on the order of its changes, and two sets that differ in one name differ in one or two blocks. Equal blocks are stored once
//! for each thread, and freed with the last set that has them.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::hash::{BuildHasher, RandomState};
use std::rc::Rc;

use foldhash::HashSet;

/// The average number of names in a block.
const BLOCK_NAMES: u64 = 32;
/// The character that ends each name in a block. No name contains it.
const SEPARATOR: char = ' ';

thread_local! {
    static BLOCKS: RefCell<HashSet<Rc<str>>> = RefCell::default();
    /// The seed of the hash that ends blocks. It is random, so that nobody can choose names that form one huge block.
    static SEED: u64 = RandomState::new().hash_one(0);
}

/// Whether a block ends after this name.
fn ends_block(name: &str) -> bool {
    const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
    let mix = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(ODD).rotate_left(29);
    name.bytes().fold(SEED.with(|seed| *seed), mix).wrapping_mul(ODD) < u64::MAX / BLOCK_NAMES
}

/// A block of one or more names in ascending order, each followed by [`SEPARATOR`].
#[derive(Clone, Debug, PartialEq, Eq)]
struct NameBlock(Rc<str>);

impl NameBlock {
    fn new(names: &str) -> Self {
        BLOCKS.with_borrow_mut(|blocks| {
            if let Some(known) = blocks.get(names) {
                return Self(Rc::clone(known));
            }
            let new: Rc<str> = names.into();
            blocks.insert(Rc::clone(&new));
            Self(new)
        })
    }

    fn last(&self) -> &str {
        let names = &self.0[..self.0.len() - 1];
        names.rsplit_once(SEPARATOR).map_or(names, |(_, last)| last)
    }
}

impl Drop for NameBlock {
    fn drop(&mut self) {
        // The other reference is the table's. At the end of the thread, the table may be gone already.
        if Rc::strong_count(&self.0) == 2 {
            let _ = BLOCKS.try_with(|blocks| blocks.borrow_mut().remove(&self.0));
        }
    }
}

/// Splits the first name off the text of a block.
fn split_first(names: &str) -> Option<(&str, &str)> {
    let end = names.bytes().position(|byte| char::from(byte) == SEPARATOR)?;
    Some((&names[..end], &names[end + 1..]))
}

/// Drops the names that are less than this one from the text of a block. Returns whether the rest begins with it.
fn skip_to(names: &mut &str, name: &str) -> bool {
    while let Some((first, rest)) = split_first(names) {
        match first.cmp(name) {
            Ordering::Less => *names = rest,
            order => return order.is_eq(),
        }
    }
    false
}

/// A sorted set of names. A clone costs 16 bytes for each block.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NameSet {
    blocks: Vec<NameBlock>,
    len: usize,
}

impl NameSet {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &str> {
        let mut blocks = self.blocks.iter();
        let mut rest = "";
        std::iter::from_fn(move || {
            if rest.is_empty() {
                rest = &blocks.next()?.0;
            }
            let name;
            (name, rest) = split_first(rest)?;
            Some(name)
        })
    }

    /// Iterates over the greatest names in descending order. It covers only the set's last two storage blocks, not the
    /// whole set.
    pub(crate) fn greatest(&self) -> impl Iterator<Item = &str> {
        self.blocks.iter().rev().take(2).flat_map(|block| block.0.rsplit_terminator(SEPARATOR))
    }

    /// The position of the first block that has this name or a greater one.
    fn block_of(&self, name: &str) -> usize {
        self.blocks.partition_point(|block| block.last() < name)
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.blocks.get(self.block_of(name)).is_some_and(|block| skip_to(&mut &*block.0, name))
    }

    /// Returns a membership test that is faster than [`NameSet::contains`], but must be called with names in ascending
    /// order.
    pub(crate) fn contains_ascending(&self) -> impl FnMut(&str) -> bool {
        let mut rest = "";
        move |name| {
            let is_there = skip_to(&mut rest, name);
            if !rest.is_empty() {
                return is_there;
            }
            rest = self.blocks.get(self.block_of(name)).map_or("", |block| &block.0);
            skip_to(&mut rest, name)
        }
    }

    /// Adds a name, and returns whether it was added. An empty name, or one with a space, is ignored.
    pub(crate) fn insert(&mut self, name: &str) -> bool {
        if name.is_empty() || name.contains(SEPARATOR) {
            return false;
        }
        let mut at = self.block_of(name);
        if at == self.blocks.len() && self.blocks.last().is_some_and(|last| !ends_block(last.last())) {
            at -= 1;
        }
        let old = self.blocks.get(at).map_or("", |block| &block.0);
        let mut after = old;
        if skip_to(&mut after, name) {
            return false;
        }
        let mut names = String::with_capacity(old.len() + name.len() + 1);
        names.extend([&old[..old.len() - after.len()], name]);
        names.push(SEPARATOR);
        let second = if ends_block(name) && !after.is_empty() {
            Some(NameBlock::new(after))
        } else {
            names.push_str(after);
            None
        };
        let replaced = at..self.blocks.len().min(at + 1);
        self.blocks.splice(replaced, [NameBlock::new(&names)].into_iter().chain(second));
        self.len += 1;
        true
    }

    /// Removes a name, and returns whether it was in the set.
    pub(crate) fn remove(&mut self, name: &str) -> bool {
        let at = self.block_of(name);
        let old = self.blocks.get(at).map_or("", |block| &block.0);
        let mut rest = old;
        if !skip_to(&mut rest, name) {
            return false;
        }
        // Without its last name, a block goes on to the end of the next one.
        let next = self.blocks.get(at + 1).filter(|_| ends_block(name)).map(|next| &*next.0);
        let names = [&old[..old.len() - rest.len()], &rest[name.len() + 1..], next.unwrap_or_default()].concat();
        let replaced = at..=at + usize::from(next.is_some());
        self.blocks.splice(replaced, (!names.is_empty()).then(|| NameBlock::new(&names)));
        self.len -= 1;
        true
    }

    /// Replaces the set with its symmetric difference with `other`.
    pub(crate) fn toggle(&mut self, other: &Self) {
        if self.len == 0 {
            *self = other.clone();
        } else if self == other {
            *self = Self::default();
        } else if other.len <= self.blocks.len() {
            for name in other.iter() {
                if !self.remove(name) {
                    self.insert(name);
                }
            }
        } else {
            *self = self.symmetric_difference(other);
        }
    }

    fn symmetric_difference(&self, other: &Self) -> Self {
        let mut result = NameSetBuilder::default();
        let mut others = other.iter().peekable();
        for name in self.iter() {
            while let Some(less) = others.next_if(|other| *other < name) {
                result.add(less);
            }
            if others.next_if_eq(&name).is_none() {
                result.add(name);
            }
        }
        for name in others {
            result.add(name);
        }
        result.finish()
    }
}

/// Builds a [`NameSet`]. It is fast if most names come in ascending order.
#[derive(Debug, Default)]
pub(crate) struct NameSetBuilder {
    set: NameSet,
    /// The text of the block that is not complete yet.
    block: String,
    greatest: String,
    unordered: Vec<String>,
}

impl NameSetBuilder {
    pub(crate) fn add(&mut self, name: &str) {
        if name <= self.greatest.as_str() || name.contains(SEPARATOR) {
            self.unordered.push(name.to_owned());
            return;
        }
        name.clone_into(&mut self.greatest);
        self.block.push_str(name);
        self.block.push(SEPARATOR);
        self.set.len += 1;
        if ends_block(name) {
            self.set.blocks.push(NameBlock::new(&self.block));
            self.block.clear();
        }
    }

    pub(crate) fn finish(mut self) -> NameSet {
        if !self.block.is_empty() {
            self.set.blocks.push(NameBlock::new(&self.block));
        }
        for name in &self.unordered {
            self.set.insert(name);
        }
        self.set.blocks.shrink_to_fit();
        self.set
    }
}

impl<'a> FromIterator<&'a str> for NameSet {
    fn from_iter<I: IntoIterator<Item = &'a str>>(names: I) -> Self {
        let mut builder = NameSetBuilder::default();
        for name in names {
            builder.add(name);
        }
        builder.finish()
    }
}

/// Returns the total size in bytes of the blocks that store the names of all sets on this thread.
#[cfg(test)]
pub(crate) fn stored_bytes() -> usize {
    BLOCKS.with_borrow(|blocks| blocks.iter().map(|block| block.len()).sum())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_set_behaves_as_an_ordered_set_and_its_blocks_depend_only_on_its_names() {
        let names: Vec<String> = (0..400).map(|n| format!("ä{n}")).collect();
        let mut set = NameSet::default();
        let mut model = BTreeSet::new();
        for step in 0..3000_usize {
            let name = names[step * step / 7 % names.len()].as_str();
            if step % 3 == 0 {
                assert_eq!(set.remove(name), model.remove(name));
            } else {
                assert_eq!(set.insert(name), model.insert(name));
            }
            assert_eq!(set, model.iter().copied().collect(), "step {step}");
        }
        assert!(set.iter().eq(model.iter().copied()) && set.len() == model.len());
        assert_eq!(set.greatest().next(), model.last().copied());
        for every in [1, 7, 150] {
            let others: BTreeSet<&str> = names.iter().step_by(every).map(String::as_str).collect();
            let mut contains = set.contains_ascending();
            assert!(others.iter().all(|name| [contains(name), set.contains(name)] == [model.contains(name); 2]));
            let mut toggled = set.clone();
            toggled.toggle(&others.iter().rev().copied().collect());
            assert_eq!(toggled, model.symmetric_difference(&others).copied().collect());
        }
    }

    #[test]
    fn sets_with_the_same_names_take_the_memory_of_one_and_give_it_back() {
        let names: Vec<String> = (0..1000).map(|n| format!("name{n:04}")).collect();
        let mut sets = vec![NameSet::default(); 10];
        for (first, set) in sets.iter_mut().enumerate() {
            for name in names.iter().cycle().skip(first * 100).take(names.len()) {
                set.insert(name);
            }
        }
        assert_eq!(stored_bytes(), names.len() * "name0000 ".len());
        drop(sets);
        assert_eq!(stored_bytes(), 0);
    }
}

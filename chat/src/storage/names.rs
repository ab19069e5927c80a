//! The names of all accounts, for a reader that runs next to the only writer of a storage.
//!
//! The reader sees the last commit. The writer sends it the changes since then, and the reader applies them to what it
//! sees. The result is the state of one moment.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt;
use std::ops::Bound;
use std::sync::Arc;

use crate::types::Name;

/// A view of the names of all existing accounts at one moment.
pub trait AccountNames {
    /// An error of the storage.
    type Error;

    /// Returns the number of accounts, in constant time.
    fn count(&self) -> u64;

    /// Visits names greater than `after` in ascending order, until `visit` returns `false`.
    fn visit(&self, after: Option<&Name>, visit: &mut dyn FnMut(&str) -> bool) -> Result<(), Self::Error>;

    /// Verifies the stored rows of these names, which `visit` has supplied, against their checksums. Call it before the
    /// names are shown to a client; it fails if a row is damaged.
    fn check(&self, names: &[Name]) -> Result<(), Self::Error>;
}

/// What another thread needs to list the current account names while the storage has an open transaction: the names
/// that were created or deleted in it. The reader combines them with the names that the database has committed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NamesSnapshot {
    /// The index of the last log entry that was applied. A reader that sees this entry or a later one does not need `changes`.
    pub applied: u64,
    /// The number of accounts.
    pub accounts: u64,
    /// The names that were created or deleted since the last committed transaction.
    pub changes: NameChanges,
}

/// Serves a reader that has no commit to start from: the changes contain all names.
impl AccountNames for NamesSnapshot {
    type Error = Infallible;

    fn count(&self) -> u64 {
        self.accounts
    }

    fn visit(&self, after: Option<&Name>, visit: &mut dyn FnMut(&str) -> bool) -> Result<(), Infallible> {
        self.changes.outcome().over(after, |_| Ok(()), visit)
    }

    fn check(&self, _: &[Name]) -> Result<(), Infallible> {
        Ok(())
    }
}

/// A list of created and deleted account names, in order. Clones share the list, so cloning takes constant time.
#[derive(Clone, Default)]
pub struct NameChanges(Option<Arc<NameChange>>);

struct NameChange {
    name: Name,
    exists: bool,
    before: NameChanges,
}

impl NameChanges {
    /// Records that an account with this name was created (`exists` is true) or deleted.
    pub fn push(&mut self, name: Name, exists: bool) {
        let before = std::mem::take(self);
        self.0 = Some(Arc::new(NameChange { name, exists, before }));
    }

    /// Iterates over the changes, newest first.
    fn iter(&self) -> impl Iterator<Item = &NameChange> {
        std::iter::successors(self.0.as_deref(), |change| change.before.0.as_deref())
    }

    /// Returns the net effect of the changes: each changed name, and whether it exists at the end.
    pub fn outcome(&self) -> NetNameChanges<'_> {
        let mut changed = BTreeMap::new();
        for NameChange { name, exists, .. } in self.iter() {
            changed.entry(name.as_str()).or_insert(*exists);
        }
        NetNameChanges(changed)
    }
}

/// Drops the list in a loop, because the default would recurse through a long chain.
impl Drop for NameChanges {
    fn drop(&mut self) {
        let mut next = self.0.take();
        while let Some(mut change) = next.and_then(Arc::into_inner) {
            next = change.before.0.take();
        }
    }
}

impl fmt::Debug for NameChanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter().map(|change| (&change.name, change.exists))).finish()
    }
}

impl PartialEq for NameChanges {
    fn eq(&self, other: &Self) -> bool {
        self.iter()
            .map(|change| (&change.name, change.exists))
            .eq(other.iter().map(|change| (&change.name, change.exists)))
    }
}

impl Eq for NameChanges {}

/// The net effect of `NameChanges`: whether an account exists, for each name that changed.
#[derive(Debug, Default)]
pub struct NetNameChanges<'a>(BTreeMap<&'a str, bool>);

impl NetNameChanges<'_> {
    /// Returns whether an account with this name was created or deleted.
    pub fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Calls `visit` with the stored names as they are after these changes: those greater than `after`, in ascending order, until `visit`
    /// returns `false`. `seen` must supply the stored names to its callback in the same way.
    ///
    /// # Errors
    /// Returns any error of `seen`.
    pub fn over<E>(
        &self,
        after: Option<&Name>,
        seen: impl FnOnce(&mut dyn FnMut(&str) -> bool) -> Result<(), E>,
        visit: &mut dyn FnMut(&str) -> bool,
    ) -> Result<(), E> {
        let greater = (after.map_or(Bound::Unbounded, |name| Bound::Excluded(name.as_str())), Bound::Unbounded);
        let mut created =
            self.0.range::<str, _>(greater).filter(|(_, exists)| **exists).map(|(name, _)| *name).peekable();
        let mut wants_more = true;
        seen(&mut |name| {
            while wants_more && let Some(new) = created.next_if(|new| *new < name) {
                wants_more = visit(new);
            }
            created.next_if(|new| *new == name);
            if wants_more && self.0.get(name) != Some(&false) {
                wants_more = visit(name);
            }
            wants_more
        })?;
        while wants_more && let Some(new) = created.next() {
            wants_more = visit(new);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
            /// The result is the same however many of the changes the reader has already seen.
            #[test]
            fn changes_overlaid_on_any_state_since_the_commit_give_the_current_names(
                before in proptest::collection::btree_set(0..20_u8, 0..20),
                steps in proptest::collection::vec((0..20_u8, any::<bool>()), 0..30),
                seen_steps in any::<prop::sample::Index>(),
                after in proptest::option::of(0..20_u8),
                limit in 1..30_usize,
            ) {
                let name = |n: &u8| format!("n{n:02}");
                let step = |mut names: BTreeSet<u8>, (n, exists): &(u8, bool)| {
                    if *exists { names.insert(*n); } else { names.remove(n); }
                    names
                };
                let seen = steps[..seen_steps.index(steps.len() + 1)].iter().fold(before.clone(), step);
                let now = steps.iter().fold(before, step);
                let mut changes = NameChanges::default();
    for (n, exists) in steps.iter() {
    changes.push(Name::from_stored(&name(n)), *exists);
    }

                let after = after.as_ref();
                let greater = |n: &&u8| after.is_none_or(|after| *n > after);
                let mut visited = Vec::new();
                let Ok(()) = changes.outcome().over::<Infallible>(
                    after.map(|n| Name::from_stored(&name(n))).as_ref(),
                    |visit| { seen.iter().filter(greater).all(|n| visit(&name(n))); Ok(()) },
                    &mut |name| { visited.push(name.to_owned()); visited.len() < limit },
                );
                prop_assert_eq!(visited, now.iter().filter(greater).take(limit).map(name).collect::<Vec<_>>());
            }
        }

    #[test]
    fn a_long_chain_drops_without_recursion_and_a_clone_is_unaffected_by_later_changes() {
        let one = Name::from_stored("one");
        let two = Name::from_stored("two");
        let mut changes = NameChanges::default();
        changes.push(one.clone(), true);
        let moment = changes.clone();
        for _ in 0..1_000_000 {
            changes.push(two.clone(), true);
        }
        drop(changes);
        let changed = moment.outcome();
        assert!(changed.has("one") && !changed.has("two"));
    }
}

//! The consensus core's view of the log: a summary of the whole log, and the newest entries.
//!
//! Memory does not grow with history. What is kept of the whole log is where each term starts, which answers "which term
//! has entry i" for any i, and the changes of membership; of the entries themselves only a window at the end is kept.
//! Older ones are read back from the store when a follower needs them.
//!
//! Invariants, asserted where they could break:
//! - entries are contiguous, and terms never fall along the log;
//! - the window is a contiguous tail of the log (or empty);
//! - `term_starts` describes exactly the entries from the base to `last`, `memberships` the voters at each of them;
//! - nothing up to the base is ever asked for, truncated or compared: it is committed, and its entries are gone.

pub(super) mod appends;
pub(super) mod applying;
pub(super) mod stored;
pub(super) mod ticket;

use std::collections::VecDeque;

use super::types::{Body, Entry, Index, Member, Membership, Term};
use stored::Recovered;

/// The in-memory view of the replicated log: where each term starts, the membership changes, and a window of the newest entries.
#[derive(Clone, Debug, Default)]
pub struct Log {
    /// The index and term of the last entry that compaction has removed: see [`super::Base`].
    base: (Index, Term),
    last: Index,
    term_starts: Vec<(Term, Index)>,
    memberships: Vec<(Index, Membership)>,
    window: VecDeque<Entry>,
    window_bytes: usize,
}

impl Log {
    /// Builds the log from what was recovered from disk, with no entries in memory.
    pub fn recovered(recovered: &Recovered) -> Self {
        let base = (recovered.base.index, recovered.base.term);
        Self {
            base,
            last: recovered.last,
            term_starts: term_starts_after(base, &recovered.term_starts),
            memberships: recovered.memberships.clone(),
            window: VecDeque::new(),
            window_bytes: 0,
        }
    }

    /// Returns the index of the last entry that compaction has removed, or 0 if the log is complete.
    #[inline]
    pub fn base(&self) -> Index {
        self.base.0
    }

    /// Returns the term of the last entry that compaction has removed.
    pub fn base_term(&self) -> Term {
        self.base.1
    }

    /// Compacts the log by dropping the entries up to and including `index`, which must be in the log.
    pub fn cut(&mut self, index: Index) {
        let term = self.term_at(index).unwrap_or_else(|| {
            // Not the entries themselves: they contain messages and the hashes of passwords.
            panic!("the log from {} to {} is cut at {index}, which is not in it", self.base.0, self.last)
        });
        self.base = (index, term);
        self.term_starts = term_starts_after(self.base, &self.term_starts);
        while self.window.front().is_some_and(|e| e.index <= index) {
            let dropped = self.window.pop_front().expect("there is a front");
            self.window_bytes -= dropped.size();
        }
    }

    /// The last entry's index.
    #[inline]
    pub fn last(&self) -> Index {
        self.last
    }

    /// The last entry's term.
    pub fn last_term(&self) -> Term {
        self.term_starts.last().map_or(Term(0), |&(term, _)| term)
    }

    /// Returns the term of the entry at `index`: 0 for index 0, and `None` after the log's end or before the last compacted entry.
    #[inline]
    pub fn term_at(&self, index: Index) -> Option<Term> {
        if index > self.last || index < self.base.0 {
            return None;
        }
        let position = self.term_starts.partition_point(|&(_, first)| first <= index);
        Some(position.checked_sub(1).map_or(Term(0), |at| self.term_starts[at].0))
    }

    /// Returns the highest index up to `from` whose term is at most `term`, with its term. That is where this log may still agree with one
    /// that has `term` at `from`, so one rejected append skips a whole term (Raft dissertation, section 3.5; as etcd does it). The index is
    /// 0 if it would be before the last compacted entry.
    pub fn highest_with_term_at_most(&self, term: Term, from: Index) -> (Index, Term) {
        let mut index = from.min(self.last);
        for &(start_term, first) in self.term_starts.iter().rev() {
            if first > index {
                continue;
            }
            if start_term <= term {
                return (index, start_term);
            }
            index = first.prev();
        }
        (Index(0), Term(0))
    }

    /// Returns whether a log that ends with (`last_term`, `last`) is at least as up to date as this one, and so holds everything that this
    /// one may have committed.
    pub fn is_at_most(&self, last_term: Term, last: Index) -> bool {
        (self.last_term(), self.last) <= (last_term, last)
    }

    /// Returns the membership in force, which is the newest in the log whether committed or not, with the index of its
    /// entry. Returns `None` if the log has none.
    #[inline]
    pub fn membership(&self) -> Option<(Index, &Membership)> {
        self.memberships.last().map(|(index, membership)| (*index, membership))
    }

    /// Returns the voters of the log's newest membership, whether it is committed or not.
    #[inline]
    pub fn voters(&self) -> &[Member] {
        self.memberships.last().map_or(&[], |(_, membership)| &membership.voters)
    }

    /// Returns the newest membership at or before the commit index `commit`.
    #[inline]
    pub fn committed_membership(&self, commit: Index) -> Option<&Membership> {
        self.memberships.iter().rev().find(|(index, _)| *index <= commit).map(|(_, membership)| membership)
    }

    /// Appends one entry to the in-memory log. It must directly follow the last entry, and must not have a lower term.
    pub fn append(&mut self, entry: Entry) {
        assert_eq!(entry.index, self.last.next(), "the log ends at {}: entry {} leaves a gap", self.last, entry.index);
        assert!(entry.term >= self.last_term(), "entry {}: term {} falls", entry.index, entry.term);
        if self.term_starts.last().is_none_or(|&(term, _)| term < entry.term) {
            self.term_starts.push((entry.term, entry.index));
        }
        if let Some(membership) = membership_of(&entry, self.memberships.last().map(|(_, m)| m)) {
            self.memberships.push((entry.index, membership));
        }
        self.last = entry.index;
        self.window_bytes += entry.size();
        self.window.push_back(entry);
    }

    /// Drops the entry at `from` and all later ones.
    pub fn truncate_from(&mut self, from: Index) {
        assert!(from > Index(1), "the founding record is never truncated");
        assert!(from > self.base.0, "the log begins after {}: it cannot be truncated from {from}", self.base.0);
        while self.window.back().is_some_and(|e| e.index >= from) {
            let dropped = self.window.pop_back().expect("there is a back");
            self.window_bytes -= dropped.size();
        }
        self.term_starts.retain(|&(_, first)| first < from);
        self.memberships.retain(|&(index, _)| index < from);
        self.last = self.last.min(from.prev());
    }

    /// Returns the entries from `from` to `to` inclusive, limited to `bytes_max` but at least one. Returns `None` if the entry at `from` is
    /// not in memory.
    pub fn entries(&self, from: Index, to: Index, bytes_max: usize) -> Option<Vec<Entry>> {
        let first = self.window.front()?.index;
        if from < first || from > self.last {
            return None;
        }
        let mut bytes = 0;
        let skip = usize::try_from(from.0 - first.0).expect("the window fits memory");
        let taken = self
            .window
            .iter()
            .skip(skip)
            .take_while(|e| {
                let fits = bytes == 0 || bytes + e.size() <= bytes_max;
                bytes += e.size();
                e.index <= to && fits
            })
            .cloned()
            .collect();
        Some(taken)
    }

    /// Drops the oldest entries from memory until the rest fits in `bytes_max`. Entries after `needed_after` are always kept.
    pub fn trim(&mut self, needed_after: Index, bytes_max: usize) {
        self.trim_older_than(needed_after, bytes_max, u64::MAX);
    }

    /// Drops old entries from memory like `trim`, but also keeps everything from the first entry whose timestamp is `time` or later.
    pub fn trim_older_than(&mut self, needed_after: Index, bytes_max: usize, time: u64) {
        let is_unneeded = |e: &Entry| e.index <= needed_after && e.time < time;
        while self.window_bytes > bytes_max && self.window.front().is_some_and(is_unneeded) {
            let dropped = self.window.pop_front().expect("there is a front");
            self.window_bytes -= dropped.size();
        }
        // Release the capacity that a burst of small entries has left.
        if self.window.len() < self.window.capacity() / 8 {
            self.window.shrink_to(2 * self.window.len());
        }
    }
}

/// Returns the first index of each term, for a log that begins after `base`.
fn term_starts_after(base: (Index, Term), starts: &[(Term, Index)]) -> Vec<(Term, Index)> {
    let own = (base.0 > Index(0)).then_some((base.1, base.0));
    own.into_iter().chain(starts.iter().copied().filter(|&(_, first)| first > base.0)).collect()
}

/// Returns the membership that `entry` puts in force, or `None` if it changes none. `before` is the previous membership.
pub fn membership_of(entry: &Entry, before: Option<&Membership>) -> Option<Membership> {
    match &entry.body {
        Body::Founding(founding) => {
            assert!(before.is_none() && entry.index == Index(1), "a second founding at {}", entry.index);
            Some(Membership { voters: founding.members.clone(), ..Membership::default() })
        }
        Body::Membership(membership) => Some(membership.clone()),
        Body::Noop | Body::Command(_) | Body::Allow(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(terms: &[u64]) -> Log {
        let mut log = Log::default();
        for (at, &term) in terms.iter().enumerate() {
            let index = Index(at as u64 + 1);
            log.append(Entry { index, term: Term(term), time: 10 * index.0, body: Body::Noop });
        }
        log
    }

    #[test]
    fn the_term_of_any_entry_is_known_without_its_entry() {
        let mut log = log(&[0, 1, 1, 4, 4, 5]);
        log.trim(Index(6), 0);
        let terms: Vec<_> = (0..8).map(|i| log.term_at(Index(i)).map(|t| t.0)).collect();
        assert_eq!(terms, [Some(0), Some(0), Some(1), Some(1), Some(4), Some(4), Some(5), None]);
    }

    /// Entries contain messages and password hashes, which must not appear in a panic message.
    #[test]
    fn the_panic_of_an_invalid_compaction_prints_no_entry() {
        let mut log = Log::default();
        let body = Body::Command("+1.a0.7.41||1|bob|$argon2id$x".into());
        log.append(Entry { index: Index(1), term: Term(1), time: 10, body });
        let panic = std::panic::catch_unwind(move || log.cut(Index(9))).expect_err("the log ends at 1");
        let said = panic.downcast::<String>().expect("it was formatted");
        assert_eq!(*said, "the log from 0 to 1 is cut at 9, which is not in it");
    }

    #[test]
    fn only_the_base_remains_of_compacted_entries() {
        let mut log = log(&[0, 1, 1, 4, 4, 5]);
        log.cut(Index(4));
        let terms: Vec<_> = (0..8).map(|i| log.term_at(Index(i)).map(|t| t.0)).collect();
        assert_eq!(terms, [None, None, None, None, Some(4), Some(4), Some(5), None]);
        assert_eq!(log.window_bytes, log.window.iter().map(Entry::size).sum::<usize>());
        assert_eq!(log.entries(Index(4), Index(6), usize::MAX), None);
        assert_eq!(log.entries(Index(5), Index(6), usize::MAX).map(|e| e.len()), Some(2));
        assert_eq!(log.highest_with_term_at_most(Term(3), Index(6)), (Index(0), Term(0)), "before the base");
        assert_eq!(log.highest_with_term_at_most(Term(4), Index(9)), (Index(5), Term(4)));
        log.cut(Index(6));
        assert_eq!((log.last(), log.last_term()), (Index(6), Term(5)));
        log.append(Entry { index: Index(7), term: Term(5), time: 70, body: Body::Noop });
        assert_eq!(log.term_at(Index(7)), Some(Term(5)));
    }

    #[test]
    fn a_hint_skips_whole_terms() {
        let log = log(&[0, 1, 1, 4, 4, 5]);
        assert_eq!(log.highest_with_term_at_most(Term(3), Index(6)), (Index(3), Term(1)));
        assert_eq!(log.highest_with_term_at_most(Term(4), Index(9)), (Index(5), Term(4)));
        assert_eq!(log.highest_with_term_at_most(Term(9), Index(2)), (Index(2), Term(1)));
        assert_eq!(log.highest_with_term_at_most(Term(0), Index(6)), (Index(1), Term(0)));
    }

    #[test]
    fn truncation_removes_terms() {
        let mut log = log(&[0, 1, 1, 4, 4, 5]);
        log.truncate_from(Index(4));
        assert_eq!((log.last(), log.last_term()), (Index(3), Term(1)));
        log.append(Entry { index: Index(4), term: Term(6), time: 30, body: Body::Noop });
        assert_eq!(log.term_at(Index(4)), Some(Term(6)));
    }

    #[test]
    fn old_entries_leave_the_window_sooner_and_take_its_memory_with_them() {
        let mut log = log(&[1; 1000]);
        let all = log.window_bytes;
        let few = 10 * log.window_bytes / 1000;
        log.trim_older_than(Index(1000), few, 10);
        assert_eq!(log.window_bytes, all, "the first entry has the time 10");
        log.trim_older_than(Index(500), few, u64::MAX);
        assert_eq!(log.window.front().map(|e| e.index), Some(Index(501)), "the others are needed");
        log.trim_older_than(Index(1000), few, 9_000);
        assert_eq!(log.window.front().map(|e| e.time), Some(9_000));
        log.trim_older_than(Index(1000), few, u64::MAX);
        assert_eq!((log.window_bytes, log.window.len()), (few, 10));
        assert!(log.window.capacity() < 100, "{}", log.window.capacity());
    }

    #[test]
    fn the_window_gives_at_least_one_entry_and_respects_its_bounds() {
        let mut log = log(&[0, 1, 1, 4]);
        let one = log.entries(Index(2), Index(4), 1).expect("in the window");
        assert_eq!(one.len(), 1);
        let three = log.entries(Index(2), Index(3), usize::MAX).expect("in the window");
        assert_eq!(three.iter().map(|e| e.index.0).collect::<Vec<_>>(), [2, 3]);
        log.trim(Index(2), 0);
        assert_eq!(log.entries(Index(2), Index(4), 1), None, "trimmed");
        assert!(log.entries(Index(3), Index(4), 1).is_some(), "needed");
    }
}

//! Checks the whole log, from its first entry to its last, for `plainsong verify` and `replay`.
//!
//! The reader of rows checks each row's checksum and form, and that no entry is missing. This adds the checks that need
//! all entries: terms never decrease, and the small tables next to the entries agree with them.

use plainsong_consensus::{Body, Entry, Index, Term};
use rusqlite::Connection;

use super::meta::FILE;
use crate::error::StorageError;
use crate::number::{Num, numbers};

/// Checks a log's entries in order, and collects where terms start and which entries name voters.
#[derive(Clone, Debug, Default)]
pub(crate) struct Checker {
    before: Option<Term>,
    first: Option<Index>,
    term_starts: Vec<(Term, Index)>,
    memberships: Vec<Index>,
}

impl Checker {
    /// Records the next entry. Fails if its term is lower than that of the previous one.
    pub fn check_entry(&mut self, entry: &Entry) -> Result<(), StorageError> {
        let before = self.before.replace(entry.term);
        self.first.get_or_insert(entry.index);
        if before.is_some_and(|term| entry.term < term) {
            return Err(StorageError::Damaged { index: entry.index, what: "its term is lower than the one before" });
        }
        if before.is_none_or(|term| entry.term > term) {
            self.term_starts.push((entry.term, entry.index));
        }
        match &entry.body {
            Body::Founding(_) | Body::Membership(_) => self.memberships.push(entry.index),
            Body::Noop | Body::Command(_) | Body::Allow(_) => {}
        }
        Ok(())
    }

    /// Checks that the tables `terms` and `memberships` agree with the entries seen. Call it after all entries up to `last`. In a compacted
    /// log, the tables may also list entries that were removed.
    pub fn check_index_tables(&self, conn: &Connection, last: Index) -> Result<(), StorageError> {
        let Some(first) = self.first else { return Ok(()) };
        let sql = "SELECT term, first_idx FROM terms WHERE first_idx <= ?1 ORDER BY term";
        let terms = numbers(conn, sql, [Num::bound(last.0)])?;
        let seen = self.term_starts.iter().map(|(term, index)| [term.0, index.0]);
        // The term of the first remaining entry may have begun before that entry.
        let is_cut = |&[_, index]: &[u64; 2]| first > Index(1) && Index(index) <= first;
        if !terms.iter().copied().filter(|start| !is_cut(start)).eq(seen.filter(|start| !is_cut(start))) {
            return Err(StorageError::corrupt(FILE, "the list of terms does not match the entries"));
        }
        let sql = "SELECT idx FROM memberships WHERE idx <= ?1 ORDER BY idx";
        let listed = numbers(conn, sql, [Num::bound(last.0)])?.into_iter().map(|[index]| Index(index));
        if !listed.filter(|index| *index >= first).eq(self.memberships.iter().copied()) {
            return Err(StorageError::corrupt(FILE, "the list of memberships does not match the entries"));
        }
        Ok(())
    }
}

//! Replaces the copy of a damaged log by one that begins where a verified state ends. Every row of the new file has passed its checksum.
//!
//! It fails if the founding record or the voters of that moment are damaged, because nothing else has them. It also fails in the mode
//! `primary-backup`, whose replicas can only be filled from a whole log.

use std::path::Path;

use plainsong_consensus::{Base, Body, Checkpoint, Entry, Index, Mode};

use super::meta::{self, FILE, Meta};
use super::{LogReader, Tail, base, follow, rows};
use crate::db;
use crate::error::StorageError;
use crate::forget::replace_database;
use crate::series::Extent;

/// How many bytes of entries are copied at a time.
const PAGE_BYTES: usize = 1 << 20;

/// What can be kept of a damaged log.
pub(crate) struct Salvage {
    meta: Meta,
    base: Base,
    /// The entries up to the base that name the voters.
    named: Vec<Entry>,
    /// How far the sound entries after the base reach.
    pub extent: Extent,
}

impl Salvage {
    /// Plans it for a state that ends `at` this entry.
    pub fn plan(log: &LogReader, at: Checkpoint) -> Result<Self, StorageError> {
        let cannot = |why| StorageError::corrupt(FILE, why);
        let conn = log.connection();
        let meta = meta::load(conn)?.ok_or_else(|| cannot("it has no tables"))?;
        let record = log.founding()?.filter(|record| record.mode == Mode::Quorum);
        let origin = record.ok_or_else(|| cannot("it cannot be cut"))?.cluster;
        let base = base_at(log, at)?;
        let named = rows::naming_voters(conn, at.index)?;
        if !named.iter().all(|entry| matches!(entry.body, Body::Founding(_) | Body::Membership(_))) {
            return Err(cannot("the list of memberships does not match the entries"));
        }
        let cluster = meta.cluster_id.unwrap_or(origin);
        let mut extent =
            Extent { origin, cluster, last: base.index, term: base.term, time: base.time, founded_at: None };
        let read = rows::visit(conn, base.index.next(), Index(i64::MAX.cast_unsigned()), |entry| {
            let follows = entry.term >= extent.term;
            if follows {
                (extent.last, extent.term, extent.time) = (entry.index, entry.term, entry.time);
            }
            follows
        });
        match read {
            Err(error) if !error.is_damage() => Err(error),
            _ => Ok(Self { meta, base, named, extent }),
        }
    }

    /// Writes the new file in place of `old`, which is the log in `dir`.
    pub fn replace(mut self, old: LogReader, dir: &Path) -> Result<(), StorageError> {
        replace_database(&dir.join(FILE), |part| {
            let new = db::create_scratch(part)?;
            new.execute_batch("BEGIN")?;
            meta::create_tables(&new)?;
            if self.base.index > Index(0) {
                base::begin_after(&new, &mut self.meta, &self.base, &self.named)?;
            }
            meta::save(&new, &self.meta)?;
            let mut tail = Tail::at(&self.base);
            while tail.last < self.extent.last {
                let entries = old.read(tail.last.next(), self.extent.last, PAGE_BYTES)?;
                if entries.is_empty() {
                    return Err(StorageError::Damaged { index: tail.last.next(), what: "it is missing" });
                }
                for entry in &entries {
                    tail = follow(&new, tail, entry)?;
                }
                rows::insert(&new, &entries)?;
            }
            drop(old);
            new.execute_batch("COMMIT")?;
            db::close(new)
        })
    }
}

/// Returns the base of a log that begins after `at`. If that entry itself is damaged, it gets the time of the one before.
fn base_at(log: &LogReader, at: Checkpoint) -> Result<Base, StorageError> {
    let (conn, old) = (log.connection(), log.base()?);
    if old.index == at.index {
        return Ok(old);
    }
    rows::base_at(conn, at.index, at.digest).or_else(|error| {
        let before = if old.index == at.index.prev() { old } else { rows::base_at(conn, at.index.prev(), 0)? };
        // The list of terms has no checksums, but the metadata has.
        let known = before.term..=log.owner()?.hard_state.term.max(before.term);
        let term = rows::listed_term(conn, at.index)?.filter(|term| known.contains(term)).ok_or(error)?;
        Ok(Base { index: at.index, term, time: before.time, digest: at.digest })
    })
}

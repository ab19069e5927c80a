//! When the log moves to a newer format: see [`crate::machine::formats`] for what a format is.
//!
//! - A leader whose log is below [`FLOOR`] allows that at once. The handshake admits no replica that cannot read it.
//! - A leader of the previous release does so only once all voters are up and read it. Until then its followers of this release wait,
//!   because no replica serves below the floor.
//! - The leader allows its newest format as soon as all voters read it. Until then, a request that needs it gets `retry|UPGRADING`.
//!
//! # Promises
//! - An entry of a new format comes after a committed entry that allows it. So every future leader has that one first.
//! - As long as one voter does not say that it reads the newest format, nothing of it is in any log: that voter can lead, and each
//!   replica can go back to the release before.
//! - A replica whose build does not read what is allowed applies nothing of it. It ends, and says what to install.
//!
//! A voter that is down counts as not reading the newest format: it may come back with the release before. To go on without it, the
//! operator removes it.

use std::collections::BTreeMap;
use std::time::Instant;

use chat::Command;
use plainsong_consensus::{Entry, Format, Member, ReplicaId, Term};

use crate::machine::{self, FLOOR};

#[derive(Debug)]
pub struct ClusterFormats {
    /// The formats that this build knows.
    known: machine::Formats,
    /// The newest format that a committed entry allows.
    pub allowed: Format,
    /// The newest format that this replica and each linked one can read.
    reads: BTreeMap<ReplicaId, Format>,
    /// The format that this replica has allowed as the leader of that term. It appends that entry only once.
    written: Option<(Term, Format)>,
    /// When this replica first followed a leader while it was below the floor.
    began_to_wait: Option<Instant>,
}

impl ClusterFormats {
    /// Creates the tracker for a replica whose state has applied an entry that allows the format `allowed`.
    pub fn new(me: ReplicaId, known: machine::Formats, allowed: Format) -> Self {
        Self { known, allowed, reads: [(me, known.newest)].into(), written: None, began_to_wait: None }
    }

    /// The newest format that this build reads.
    pub fn newest_readable(&self) -> Format {
        self.known.newest
    }

    /// Records that the replica `id` is linked, and can read formats up to `reads`.
    pub fn link_up(&mut self, id: ReplicaId, reads: Format) {
        self.reads.insert(id, reads);
    }

    pub fn link_down(&mut self, id: ReplicaId) {
        self.reads.remove(&id);
    }

    /// Returns the format that `command` needs if it is not allowed yet, or `None` if the command may enter the log.
    pub fn required_format(&self, command: &Command) -> Option<Format> {
        Some((self.known.needs)(command)).filter(|needed| *needed > self.allowed)
    }

    /// Returns whether this replica must still wait for the entry that allows [`FLOOR`].
    pub fn is_below_floor(&self) -> bool {
        self.allowed < FLOOR
    }

    /// Returns since when this replica has waited for its leader to allow the floor.
    pub fn waiting_since(&self) -> Option<Instant> {
        self.began_to_wait.filter(|_| self.is_below_floor())
    }

    /// Returns the voters that are not known to read `format`. In `primary-backup` mode the caller includes the replicas that currently
    /// take no part in commits, because they will come back.
    pub fn voters_without(&self, format: Format, voters: &[Member]) -> Vec<ReplicaId> {
        voters.iter().map(|voter| voter.id).filter(|id| !self.is_read_by(*id, format)).collect()
    }

    /// Returns whether the replica `id` is linked, and reads `format`.
    pub fn is_read_by(&self, id: ReplicaId, format: Format) -> bool {
        self.reads.get(&id).is_some_and(|reads| *reads >= format)
    }

    /// Records that this replica, as a follower, waits for its leader to allow the floor.
    pub fn record_wait(&mut self, now: Instant) {
        self.began_to_wait.get_or_insert(now);
    }

    /// Returns the format that the leader of `term` must allow now, unless it has appended that entry already.
    pub fn due(&self, term: Term, voters: &[Member]) -> Option<Format> {
        let newest = self.newest_readable();
        let format = if self.voters_without(newest, voters).is_empty() { newest } else { FLOOR };
        (format > self.allowed && self.written < Some((term, format))).then_some(format)
    }

    /// Records that this replica, as the leader of `term`, has appended the entry that allows `format`.
    pub fn record_written(&mut self, term: Term, format: Format) {
        self.written = Some((term, format));
    }

    /// Records committed entries that are about to be applied. Returns the newest format that they allow, if any.
    pub fn apply(&mut self, entries: &[Entry]) -> Option<Format> {
        let newest = entries.iter().filter_map(|entry| entry.body.allows()).max();
        self.allowed = self.allowed.max(newest.unwrap_or_default());
        newest
    }

    /// Returns whether this build can read everything that the log may contain.
    pub fn can_read_log(&self) -> bool {
        self.allowed <= self.newest_readable()
    }
}

#[cfg(test)]
mod tests;

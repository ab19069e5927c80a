//! Which files a replica has and lacks, and which requests wait for one. Pure: the time is an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::time::{Duration, Instant};

use chat::FileHash;
use plainsong_consensus::{Index, ReplicaId};

use super::fetching::FileFetcher;
use super::pipeline::FileSource;
use crate::session::messages::{FileDurability, SessionId, Slot};

/// How long a file that no message refers to is kept after it was last stored or requested. A file is stored before its message is in the
/// log, so it is unreferenced at first.
pub const CLAIMED_FOR: Duration = Duration::from_secs(60);
/// The number of files in one page of a sweep, which compares the files on disk with those of the messages.
pub const PAGE: usize = 1_000;
/// The pause between two pages of a sweep. `SWEEP_PAUSE` is the pause between two sweeps.
const PAGE_PAUSE: Duration = Duration::from_millis(100);
const SWEEP_PAUSE: Duration = Duration::from_secs(5);
/// A replica that has lacked a file for this long counts as behind, which means that another disk should not be lost.
const BEHIND_AFTER: Duration = Duration::from_secs(3);

/// A requester that waits until a file is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileWaiter {
    Session(SessionId, Slot, FileDurability),
    /// Another replica, which waits until this one has the file and has applied the log far enough.
    Replica(ReplicaId),
    /// The operator's request with this number, which waits until enough replicas have the file.
    Operator(u64),
}

impl FileWaiter {
    /// Returns whether a quorum must have the file, and not only this replica.
    pub fn needs_quorum(self) -> bool {
        matches!(self, Self::Session(.., FileDurability::Quorum) | Self::Operator(_))
    }
}

/// Statistics on a replica's files, for `status` and `/metrics`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FileStats {
    /// The number of files on this disk.
    pub count: u64,
    /// The total size of the files on this disk, in bytes.
    pub bytes: u64,
    /// The number of files that messages refer to and that this replica is still fetching.
    pub lacking: u64,
    /// The total size in bytes of the files that this replica is still fetching.
    pub lacking_bytes: u64,
    /// The number of files that a message refers to, and that no replica has.
    pub lost: u64,
}

#[derive(Debug)]
struct Wait {
    hash: FileHash,
    bytes: u64,
    upto: Index,
    waiter: FileWaiter,
    /// The other replicas that have confirmed that they store the file.
    stored_by: BTreeSet<ReplicaId>,
    /// When the request last made progress.
    moved: Instant,
}

#[derive(Debug, Default)]
struct Sweep {
    /// The hash after which the next page begins, or `None` for the first page.
    after: Option<FileHash>,
    /// When the next page is due. `None` means at once.
    due: Option<Instant>,
    is_asked: bool,
    /// The applied index at the start of the last sweep. The next one waits until more is applied.
    began_at: Option<Index>,
}

/// A replica's table of attached files: those on its disk, those that it is fetching, and the requests that wait for one.
#[derive(Debug, Default)]
pub struct Files {
    /// The files that are complete and synced on this disk, with their lengths.
    held: BTreeMap<FileHash, u64>,
    bytes: u64,
    /// Whether the list of the files on the disk has arrived.
    is_known: bool,
    /// Files that were found damaged before the disk's list arrived. Another thread makes that list, so it may still name them.
    damaged_early: BTreeSet<FileHash>,
    fetching: FileFetcher,
    waits: Vec<Wait>,
    /// The time until which each file is kept, whether a message refers to it or not.
    claims: BTreeMap<FileHash, Instant>,
    sweep: Sweep,
    /// Whether a complete sweep has finished in this run.
    has_compared: bool,
    /// Whether, at some time after a complete sweep, this replica had every file that it can get.
    was_whole: bool,
    /// What the other replicas were told: whether this one lacks files. Before that, they assume it.
    reported_behind: Option<bool>,
    /// Whether the last sweep found no file, on the disk or in a message. No sweep runs then until a file is claimed.
    found_none: bool,
    /// Whether something has changed since the fetches were last planned.
    needs_planning: bool,
}

impl Files {
    // --- the disk ----------------------------------------------------------------------------------------------

    /// Records the files that were on the disk at the start, with their lengths.
    pub fn on_disk_listed(&mut self, files: Vec<(FileHash, u64)>, now: Instant) {
        self.is_known = true;
        let damaged = std::mem::take(&mut self.damaged_early);
        for (hash, bytes) in files {
            self.on_stored(hash, bytes, now);
            if damaged.contains(&hash) {
                self.on_damaged(hash, now);
            }
        }
        self.needs_planning = true;
    }

    /// Records that the file is complete and synced on this disk.
    pub fn on_stored(&mut self, hash: FileHash, bytes: u64, now: Instant) {
        // It may have had another length, if the disk has lost some of it.
        self.forget(hash);
        self.held.insert(hash, bytes);
        self.bytes += bytes;
        self.damaged_early.remove(&hash);
        self.fetching.remove(hash);
        self.claim(hash, now);
    }

    /// Records that a part of the file was written to disk.
    pub fn on_part_written(&mut self, hash: FileHash, now: Instant) {
        self.fetching.on_part_written(hash);
        self.record_progress(hash, now);
    }

    /// Records that a write of the file failed, because the disk is full (`is_full`) or the complete file did not match its hash.
    pub fn on_write_failed(&mut self, hash: FileHash, is_full: bool, now: Instant) {
        self.fetching.on_write_failed(hash, is_full, now);
    }

    /// Records that a file is damaged or missing on the disk, so that it is fetched from another replica.
    pub fn on_damaged(&mut self, hash: FileHash, now: Instant) {
        if !self.is_known {
            self.damaged_early.insert(hash);
        }
        if let Some(bytes) = self.forget(hash) {
            self.require(hash, bytes, now);
        }
    }

    fn forget(&mut self, hash: FileHash) -> Option<u64> {
        let bytes = self.held.remove(&hash)?;
        self.bytes -= bytes;
        Some(bytes)
    }

    // --- requests ----------------------------------------------------------------------------------------------

    /// Registers a request that is to be answered once a file is stored and this replica has applied the log up to `upto`. If the file is
    /// not on this disk, it will be fetched from another replica.
    pub fn add_waiter(&mut self, hash: FileHash, bytes: u64, upto: Index, waiter: FileWaiter, now: Instant) {
        self.require(hash, bytes, now);
        if let FileWaiter::Replica(requester) = waiter {
            // The replica that asks has the file.
            self.fetching.prefer_source(hash, requester);
        }
        // A replica that asks again replaces its earlier request.
        self.waits.retain(|wait| (wait.hash, wait.waiter) != (hash, waiter));
        self.waits.push(Wait { hash, bytes, upto, waiter, stored_by: BTreeSet::new(), moved: now });
    }

    /// Records that this replica must have the file, and starts fetching it if it is not on the disk.
    pub fn require(&mut self, hash: FileHash, bytes: u64, now: Instant) {
        self.claim(hash, now);
        // One with another length has changed on the disk.
        if self.held.get(&hash) != Some(&bytes) {
            self.forget(hash);
            self.fetching.add(hash, bytes, now);
        }
    }

    fn claim(&mut self, hash: FileHash, now: Instant) {
        self.claims.insert(hash, now + CLAIMED_FOR);
        self.needs_planning = true;
        self.found_none = false;
        // No message may ever have this file, so a sweep is due even if nothing is applied.
        self.sweep.began_at = None;
    }

    /// Records that the replica `id` stores the file, and has applied the log up to `upto`.
    pub fn on_stored_by(&mut self, id: ReplicaId, hash: FileHash, upto: Index, now: Instant) {
        for wait in self.waits.iter_mut().filter(|wait| wait.hash == hash && wait.upto <= upto) {
            wait.stored_by.insert(id);
            wait.moved = now;
        }
        if self.is_lost(hash) {
            self.fetching.prefer_source(hash, id);
        }
        self.needs_planning = true;
    }

    /// Records progress on a transfer. It extends the timeouts of all requests and the time for which their files are protected from
    /// deletion, because only a few files are fetched at a time.
    pub fn record_progress(&mut self, hash: FileHash, now: Instant) {
        if let Some(until) = self.claims.get_mut(&hash) {
            *until = now + CLAIMED_FOR;
        }
        for wait in &mut self.waits {
            wait.moved = now;
            if !self.fetching.is_lost(wait.hash) {
                self.claims.insert(wait.hash, now + CLAIMED_FOR);
            }
        }
        self.needs_planning = true;
    }

    /// Returns the open requests that other replicas store a file, to repeat over a new link. Each has the file's hash, its length, and the
    /// index that the peer must have applied before it confirms.
    pub fn open_store_requests(&self) -> Vec<(FileHash, u64, Index)> {
        let requests = self.waits.iter().filter(|wait| wait.waiter.needs_quorum());
        requests.map(|wait| (wait.hash, wait.bytes, wait.upto)).collect()
    }

    /// Removes and returns the requests whose file is now on this replica and, if they need a quorum, on `needed` of the `voters`. Each
    /// comes with the file's hash and the index that had to be applied.
    pub fn take_satisfied(
        &mut self,
        me: ReplicaId,
        applied: Index,
        voters: &[ReplicaId],
        needed: usize,
    ) -> Vec<(FileWaiter, FileHash, Index)> {
        let held = &self.held;
        let is_kept = |wait: &mut Wait| {
            let is_here = held.contains_key(&wait.hash) && applied >= wait.upto;
            let keeps = |id: &&ReplicaId| wait.stored_by.contains(id) || **id == me;
            is_here && (!wait.waiter.needs_quorum() || needed > 0 && voters.iter().filter(keeps).count() >= needed)
        };
        self.waits.extract_if(.., is_kept).map(|wait| (wait.waiter, wait.hash, wait.upto)).collect()
    }

    /// Forgets the requests, confirmations and transfers of a replica whose link is down.
    pub fn on_link_down(&mut self, id: ReplicaId) {
        self.waits.retain(|wait| wait.waiter != FileWaiter::Replica(id));
        // It may come back with another disk.
        for wait in &mut self.waits {
            wait.stored_by.retain(|replica| *replica != id);
        }
        self.fetching.on_link_down(id);
        self.needs_planning = true;
    }

    /// Removes and returns the requests of sessions and operators whose files have made no progress within `timeout`.
    pub fn expire(&mut self, now: Instant, timeout: Duration) -> Vec<FileWaiter> {
        let is_over = |wait: &mut Wait| {
            !matches!(wait.waiter, FileWaiter::Replica(_)) && now.duration_since(wait.moved) >= timeout
        };
        self.waits.extract_if(.., is_over).map(|wait| wait.waiter).collect()
    }

    // --- fetching ----------------------------------------------------------------------------------------------

    /// Returns the parts to request, as source replica, file and offset. `are_all` says whether all other voters are in `linked`.
    pub fn plan_fetches(
        &mut self,
        linked: &[FileSource],
        are_all: bool,
        now: Instant,
    ) -> Vec<(ReplicaId, FileHash, u64)> {
        let needs_planning = std::mem::take(&mut self.needs_planning);
        if !needs_planning || !self.is_known {
            return Vec::new();
        }
        let awaited = self.waits.iter().map(|wait| wait.hash).collect();
        self.fetching.next(&awaited, linked, are_all, now)
    }

    /// Handles a part that has arrived. Returns the length of the whole file if the part should be written.
    pub fn on_part_received(
        &mut self,
        from: ReplicaId,
        hash: FileHash,
        offset: u64,
        bytes: usize,
        now: Instant,
    ) -> Option<u64> {
        self.needs_planning = true;
        let whole = self.fetching.on_part_received(from, hash, offset, bytes, now)?;
        self.record_progress(hash, now);
        Some(whole)
    }

    /// Whether the file is being fetched, or waits for that.
    pub fn is_lacking(&self, hash: FileHash) -> bool {
        self.fetching.contains(hash)
    }

    /// Returns whether the file is lacking here, and all other replicas were asked for it in vain.
    pub fn is_lost(&self, hash: FileHash) -> bool {
        self.fetching.is_lost(hash)
    }

    /// Lets nearer replicas fetch the file first. They begin at the time `from` at the latest.
    pub fn defer_to_nearer(&mut self, hash: FileHash, from: Instant) {
        self.fetching.defer_to_nearer(hash, from);
    }

    /// Retries the downloads of all missing files, because the replica `id` has connected and may have them.
    pub fn on_link_up(&mut self, id: ReplicaId) {
        self.fetching.on_link_up(id);
        self.needs_planning = true;
    }

    /// Returns whether this replica has lacked a file for a few seconds, if that has changed and the others must be told. Records it as
    /// told.
    pub fn take_behind_change(&mut self, now: Instant) -> Option<bool> {
        self.was_whole |= self.has_compared && self.fetching.is_done();
        let is_behind = self.fetching.has_file_missing_for(BEHIND_AFTER, now);
        // A disk that was wiped does not know yet what there is.
        if !is_behind && !self.was_whole {
            return None;
        }
        let previous = self.reported_behind.replace(is_behind);
        (previous != Some(is_behind)).then_some(is_behind)
    }

    /// Returns what the other replicas were last told: whether this one lacks files. `None` means that it is not known yet.
    pub fn reported_behind(&self) -> Option<bool> {
        self.reported_behind
    }

    /// Returns whether this replica is still doing its initial fetch: it lacks files, and has not had all of them since it started.
    pub fn is_initial_fetch(&self) -> bool {
        !self.was_whole && !self.fetching.is_done()
    }

    // --- comparing all -----------------------------------------------------------------------------------------

    /// Starts the next page of a sweep (a comparison of the files on disk with those that messages refer to) if one is due. Returns the
    /// hash after which the page begins, which is `Some(None)` for the first page, or `None` if no page is due.
    pub fn begin_sweep_page(&mut self, applied: Index, now: Instant) -> Option<Option<FileHash>> {
        self.needs_planning = true;
        let Self { is_known, sweep, claims, .. } = self;
        let is_due = sweep.due.is_none_or(|due| due <= now) && !sweep.is_asked && *is_known;
        let has_changed = sweep.after.is_some() || sweep.began_at.is_none_or(|began| began < applied);
        if !is_due || !has_changed || self.found_none {
            return None;
        }
        if sweep.after.is_none() {
            sweep.began_at = Some(applied);
            // Only once a sweep, because there can be many claims.
            claims.retain(|_, until| *until > now);
        }
        sweep.is_asked = true;
        Some(sweep.after)
    }

    /// Abandons the comparison of the files on disk with those that messages refer to, because its read was refused, and schedules a new
    /// one.
    pub fn on_list_failed(&mut self, now: Instant) {
        self.sweep = Sweep { due: Some(now + SWEEP_PAUSE), ..Sweep::default() };
    }

    /// Compares one page of the files that messages refer to with the disk, and starts fetching the missing ones. Returns the files to
    /// delete, to which no message refers. While the state `is_purging`, the page can still have files of deleted accounts and rooms.
    pub fn on_page_listed(&mut self, listed: &[(FileHash, u64)], is_purging: bool, now: Instant) -> Vec<FileHash> {
        let is_last = listed.len() < PAGE;
        let after = self.sweep.after;
        let last = listed.last().map(|(hash, _)| *hash).filter(|_| !is_last);
        let wanted: BTreeSet<FileHash> = listed.iter().map(|(hash, _)| *hash).collect();
        for (hash, bytes) in listed {
            if self.held.get(hash) != Some(bytes) && !self.fetching.contains(*hash) {
                self.require(*hash, *bytes, now);
            }
        }
        // Only this page is looked at, however many files there are.
        let page = (after.map_or(Bound::Unbounded, Bound::Excluded), last.map_or(Bound::Unbounded, Bound::Included));
        if !is_purging {
            self.fetching.on_page_listed(page, &wanted);
        }
        let is_claimed = |until: &Instant| *until > now;
        let is_due = |hash: &FileHash| !wanted.contains(hash) && !self.claims.get(hash).is_some_and(is_claimed);
        let due: Vec<FileHash> = self.held.range(page).map(|(hash, _)| *hash).filter(is_due).collect();
        // Those that were lacking, and that no message has.
        let given_up: Vec<FileHash> = self.fetching.within(page).filter(is_due).collect();
        for hash in &given_up {
            self.fetching.remove(*hash);
        }
        self.waits.retain(|wait| !matches!(wait.waiter, FileWaiter::Replica(_)) || !given_up.contains(&wait.hash));
        for hash in &due {
            self.forget(*hash);
        }
        let kept_for_now = self.claims.range(page).any(|(hash, until)| is_claimed(until) && !wanted.contains(hash));
        let sweep = &mut self.sweep;
        sweep.is_asked = false;
        sweep.after = last;
        self.has_compared |= is_last;
        self.found_none = listed.is_empty() && after.is_none() && self.held.is_empty() && self.fetching.count() == 0;
        sweep.due = Some(now + if is_last { SWEEP_PAUSE } else { PAGE_PAUSE });
        if kept_for_now || is_purging {
            // The claims and the purge will end, so sweep again even if nothing is applied.
            sweep.began_at = None;
        }
        due.into_iter().chain(given_up).collect()
    }

    // --- queries -----------------------------------------------------------------------------------------------

    /// Returns whether no request waits and no file is lacking.
    pub fn is_idle(&self) -> bool {
        self.waits.is_empty() && self.fetching.count() == 0
    }

    pub fn stats(&self) -> FileStats {
        let [count, lacking, lost] =
            [self.held.len(), self.fetching.count(), self.fetching.lost_count()].map(|count| count as u64);
        FileStats { count, bytes: self.bytes, lacking, lacking_bytes: self.fetching.bytes(), lost }
    }
}

#[cfg(test)]
mod tests;

//! The files that a replica lacks, and which other replica sends their parts. Pure: the time is an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::time::{Duration, Instant};

use chat::FileHash;
use plainsong_consensus::ReplicaId;

use super::pipeline::{FileSource, Pipeline};

/// The maximum number of files that are fetched at once, so that other traffic between replicas does not wait long.
pub const FETCHES_MAX: usize = 2;
/// How long a download waits for the next part of a file before it asks another replica for the file.
pub const PART_MAX: Duration = Duration::from_secs(5);
/// The pause before a file is requested again after all other replicas were asked in vain. `LOST_PAUSE` applies instead if none of them has
/// the file, and `FULL_PAUSE` after the local disk was full.
pub const FETCH_PAUSE: Duration = Duration::from_millis(500);
const LOST_PAUSE: Duration = Duration::from_secs(30);
const FULL_PAUSE: Duration = Duration::from_secs(5);
/// How much shorter a replica's round-trip time must be for it to be asked for a file before a replica that is known to
/// have that file.
pub const MUCH_NEARER: Duration = Duration::from_millis(10);
/// A replica that gives way to nearer ones waits at most this long for each byte, which is the time that it takes at 8 Mbit/s.
const DEFERRAL_PER_BYTE: Duration = Duration::from_micros(1);

#[derive(Debug, Default)]
struct MissingFile {
    bytes: u64,
    since: Option<Instant>,
    /// The bytes that have arrived.
    received: u64,
    /// The requests to the replica that sends the file at present.
    pipeline: Option<Pipeline>,
    /// The number of parts that have arrived and are being written.
    writing: usize,
    /// No replica is asked before this time.
    retry_at: Option<Instant>,
    /// The replicas that were asked in vain.
    tried: BTreeSet<ReplicaId>,
    /// A replica that has the file, or had it.
    hint: Option<ReplicaId>,
    /// Whether to choose the source again, although the transfer has begun.
    should_reconsider: bool,
    /// Whether an attempt failed without showing that its source lacks the file.
    is_unclear: bool,
    /// Whether no replica has the file. It is still requested, because a disk may come back.
    is_lost: bool,
    /// Whether the last sweep found a message with this file. A replica that catches up also asks for the files of messages that have
    /// been erased since, and it is no loss if those are gone.
    is_in_message: bool,
}

/// The files that this replica lacks, and the progress of fetching each from other replicas.
#[derive(Debug, Default)]
pub struct FileFetcher {
    lacking: BTreeMap<FileHash, MissingFile>,
    /// The time until which nothing is fetched, because the disk was full.
    paused_until: Option<Instant>,
}

impl FileFetcher {
    pub fn add(&mut self, hash: FileHash, bytes: u64, now: Instant) {
        let lacking = self.lacking.entry(hash).or_default();
        lacking.since.get_or_insert(now);
        lacking.bytes = bytes;
    }

    pub fn remove(&mut self, hash: FileHash) {
        self.lacking.remove(&hash);
    }

    pub fn contains(&self, hash: FileHash) -> bool {
        self.lacking.contains_key(&hash)
    }

    /// Returns whether this replica lacks the file, and no other replica has it either.
    pub fn is_lost(&self, hash: FileHash) -> bool {
        self.lacking.get(&hash).is_some_and(|lacking| lacking.is_lost)
    }

    pub fn within(&self, page: (Bound<FileHash>, Bound<FileHash>)) -> impl Iterator<Item = FileHash> {
        self.lacking.range(page).map(|(hash, _)| *hash)
    }

    pub fn count(&self) -> usize {
        self.lacking.len()
    }

    pub fn bytes(&self) -> u64 {
        self.lacking.values().map(|lacking| lacking.bytes).fold(0, u64::wrapping_add)
    }

    /// Returns whether nothing is left to fetch: the only files that this replica lacks are those that no other replica
    /// has.
    pub fn is_done(&self) -> bool {
        self.lacking.values().all(|lacking| lacking.is_lost)
    }

    /// Returns whether this replica has been missing a file for at least `time`. Files that no replica has do not count.
    pub fn has_file_missing_for(&self, time: Duration, now: Instant) -> bool {
        self.lacking.values().any(|lacking| !lacking.is_lost && lacking.since.is_some_and(|since| since + time <= now))
    }

    /// The number of files that a message refers to, and that no replica has.
    pub fn lost_count(&self) -> usize {
        self.lacking.values().filter(|lacking| lacking.is_lost && lacking.is_in_message).count()
    }

    /// Records which of the missing files within `page` are `wanted` by messages. Only those are reported as lost if no replica has them.
    pub fn on_page_listed(&mut self, page: (Bound<FileHash>, Bound<FileHash>), wanted: &BTreeSet<FileHash>) {
        for (hash, lacking) in self.lacking.range_mut(page) {
            let is_in_message = wanted.contains(hash);
            if lacking.is_lost && is_in_message && !lacking.is_in_message {
                log_loss(*hash);
            }
            lacking.is_in_message = is_in_message;
        }
    }

    /// Records that the replica `from` has the file, so that it is preferred as the source and may be asked at once. If the file is
    /// already on its way, nearer replicas are asked again: a holder repeats its request when a majority has the file.
    pub fn prefer_source(&mut self, hash: FileHash, from: ReplicaId) {
        if let Some(lacking) = self.lacking.get_mut(&hash) {
            lacking.hint = Some(from);
            lacking.retry_at = None;
            lacking.tried.remove(&from);
            lacking.should_reconsider = lacking.pipeline.is_some();
        }
    }

    /// Postpones fetching a file so that replicas nearer to its source get it first. The wait ends at the next
    /// [`FileFetcher::prefer_source`], or when replicas that begin at the time `from` should have fetched it.
    pub fn defer_to_nearer(&mut self, hash: FileHash, from: Instant) {
        if let Some(lacking) = self.lacking.get_mut(&hash) {
            lacking.retry_at = Some(from + DEFERRAL_PER_BYTE * u32::try_from(lacking.bytes).unwrap_or(u32::MAX));
        }
    }

    /// Retries all lacking files, because the replica `id` has linked and may have files that the others lack.
    pub fn on_link_up(&mut self, id: ReplicaId) {
        for lacking in self.lacking.values_mut() {
            lacking.retry_at = None;
            lacking.tried.remove(&id);
        }
    }

    /// Abandons the transfers from the replica `id`, whose link has ended.
    pub fn on_link_down(&mut self, id: ReplicaId) {
        for lacking in self.lacking.values_mut() {
            lacking.pipeline.take_if(|pipeline| pipeline.source() == id);
        }
    }

    /// Records that a part of the file was written to disk.
    pub fn on_part_written(&mut self, hash: FileHash) {
        if let Some(lacking) = self.lacking.get_mut(&hash) {
            lacking.writing = lacking.writing.saturating_sub(1);
        }
    }

    /// Restarts a file whose write failed, because the disk is full (`is_full`) or the complete file did not match its hash.
    pub fn on_write_failed(&mut self, hash: FileHash, is_full: bool, now: Instant) {
        if is_full {
            self.paused_until = Some(now + FULL_PAUSE);
        }
        if let Some(lacking) = self.lacking.get_mut(&hash) {
            let source = lacking.pipeline.take().map(|pipeline| pipeline.source());
            lacking.tried.extend(source.filter(|_| !is_full));
            lacking.received = 0;
            lacking.is_unclear = true;
        }
        self.on_part_written(hash);
    }

    /// Returns the parts to request, as source replica, file and offset. Files in `awaited` go first. `are_all` says whether all other
    /// voters are in `linked`.
    pub fn next(
        &mut self,
        awaited: &BTreeSet<FileHash>,
        linked: &[FileSource],
        are_all: bool,
        now: Instant,
    ) -> Vec<(ReplicaId, FileHash, u64)> {
        let mut requests = Vec::new();
        let mut in_progress = 0;
        if self.paused_until.is_some_and(|until| until > now) {
            return requests;
        }
        let mut advance = |hash: &FileHash, lacking: &mut MissingFile| {
            if in_progress < FETCHES_MAX && lacking.request_next_parts(*hash, linked, are_all, now, &mut requests) {
                in_progress += 1;
            }
            in_progress < FETCHES_MAX
        };
        // Requests wait for these.
        for hash in awaited {
            if let Some(lacking) = self.lacking.get_mut(hash) {
                advance(hash, lacking);
            }
        }
        for (hash, lacking) in self.lacking.iter_mut().filter(|(hash, _)| !awaited.contains(hash)) {
            if !advance(hash, lacking) {
                break;
            }
        }
        requests
    }

    /// Handles a part that has arrived. Returns the length of the whole file if the part should be written, and otherwise `None`. An empty
    /// part means that the sender has no more of the file.
    pub fn on_part_received(
        &mut self,
        from: ReplicaId,
        hash: FileHash,
        offset: u64,
        bytes: usize,
        now: Instant,
    ) -> Option<u64> {
        let lacking = self.lacking.get_mut(&hash)?;
        let pipeline = lacking.pipeline.as_mut().filter(|pipeline| pipeline.expects(from, offset))?;
        let bytes = bytes as u64;
        if bytes == 0 || offset + bytes > lacking.bytes {
            lacking.pipeline = None;
            lacking.tried.insert(from);
            return None;
        }
        pipeline.on_part(bytes, now);
        lacking.received = offset + bytes;
        lacking.writing += 1;
        lacking.is_lost = false;
        Some(lacking.bytes)
    }
}

fn log_loss(hash: FileHash) {
    log::error!(
        "no replica has the file {hash} of a message: copy files/{hash} from a backup into the data of any replica"
    );
}

impl MissingFile {
    /// The replica to ask next: the nearest one that was not asked in vain.
    fn choose_source(&self, linked: &[FileSource]) -> Option<FileSource> {
        let handicap = |source: &FileSource| if self.hint == Some(source.id) { Duration::ZERO } else { MUCH_NEARER };
        let untried = linked.iter().filter(|source| !self.tried.contains(&source.id));
        untried.min_by_key(|source| source.round_trip + handicap(source)).copied()
    }

    /// Asks for the next parts, if it is time. Returns whether the file is on its way.
    fn request_next_parts(
        &mut self,
        hash: FileHash,
        linked: &[FileSource],
        are_all: bool,
        now: Instant,
        requests: &mut Vec<(ReplicaId, FileHash, u64)>,
    ) -> bool {
        if std::mem::take(&mut self.should_reconsider) {
            self.tried.clear();
            let best = self.choose_source(linked).map(|source| source.id);
            self.pipeline.take_if(|pipeline| Some(pipeline.source()) != best);
        }
        // Give up a source that is slow or hangs.
        if let Some(stalled) = self.pipeline.take_if(|pipeline| pipeline.has_waited(PART_MAX, now)) {
            self.tried.insert(stalled.source());
            self.is_unclear = true;
        }
        if self.pipeline.is_none() {
            // After a failed write, the later parts fail too. They must not be blamed on the next source.
            if self.writing > 0 {
                return true;
            }
            if self.retry_at.is_some_and(|until| until > now) {
                return false;
            }
            self.pipeline = self.choose_source(linked).map(|source| Pipeline::new(source, self.received));
        }
        if let Some(pipeline) = &mut self.pipeline {
            let from = pipeline.source();
            requests.extend(
                pipeline.requests(self.bytes, self.writing, now).into_iter().map(|offset| (from, hash, offset)),
            );
            return true;
        }
        let is_new = are_all && !self.is_unclear && !self.is_lost;
        if is_new && self.is_in_message {
            log_loss(hash);
        }
        self.is_lost |= is_new;
        self.is_unclear = false;
        self.tried.clear();
        self.retry_at = Some(now + if self.is_lost { LOST_PAUSE } else { FETCH_PAUSE });
        false
    }
}

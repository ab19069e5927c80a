//! The files that a replica lacks, and which other replica sends their parts. Pure: the time is an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::time::{Duration, Instant};

use chat::FileHash;

use crate::consensus::ReplicaId;

/// Files that are fetched at a time: other messages between replicas must not wait long.
pub const FETCHES_MAX: usize = 2;
/// After this time without a part, the next replica is asked.
pub const PART_MAX: Duration = Duration::from_secs(5);
/// The pause after all others were asked in vain; after none of them had the file; and after the disk here was full.
pub const FETCH_PAUSE: Duration = Duration::from_millis(500);
const LOST_PAUSE: Duration = Duration::from_secs(30);
const FULL_PAUSE: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
struct Lacking {
    bytes: u64,
    since: Option<Instant>,
    /// The bytes that are written here.
    offset: u64,
    /// Which replica was asked for the next part, and when.
    asked: Option<(ReplicaId, Instant)>,
    /// The part has arrived, and is being written.
    is_writing: bool,
    /// No replica is asked before this time.
    rests_until: Option<Instant>,
    /// The replicas that were asked in vain.
    tried: BTreeSet<ReplicaId>,
    /// A replica that has the file, or had it. It is asked first.
    hint: Option<ReplicaId>,
    /// A replica that was asked did not say whether it has it.
    is_unclear: bool,
    /// No replica has it. It is still asked for, because a disk may come back.
    is_lost: bool,
}

/// See the module's header.
#[derive(Debug, Default)]
pub struct Fetching {
    lacking: BTreeMap<FileHash, Lacking>,
    /// The disk was full. Nothing is fetched before.
    paused_until: Option<Instant>,
}

impl Fetching {
    pub fn add(&mut self, hash: FileHash, bytes: u64, now: Instant) {
        let lacking = self.lacking.entry(hash).or_default();
        lacking.since.get_or_insert(now);
        lacking.bytes = bytes;
    }

    pub fn remove(&mut self, hash: FileHash) {
        self.lacking.remove(&hash);
    }

    pub fn has(&self, hash: FileHash) -> bool {
        self.lacking.contains_key(&hash)
    }

    /// No replica has it.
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

    /// Whether this replica has all files that it can get.
    pub fn is_done(&self) -> bool {
        self.lacking.values().all(|lacking| lacking.is_lost)
    }

    /// Whether a file has been lacking for this long, and is not lost.
    pub fn lacks_for(&self, time: Duration, now: Instant) -> bool {
        self.lacking.values().any(|lacking| !lacking.is_lost && lacking.since.is_some_and(|since| since + time <= now))
    }

    /// The number of files that no replica has.
    pub fn lost(&self) -> usize {
        self.lacking.values().filter(|lacking| lacking.is_lost).count()
    }

    /// Replica `from` has the file.
    pub fn hint(&mut self, hash: FileHash, from: ReplicaId) {
        if let Some(lacking) = self.lacking.get_mut(&hash) {
            (lacking.hint, lacking.rests_until) = (Some(from), None);
            lacking.tried.remove(&from);
        }
    }

    /// A replica was linked. It may have files that the others lack.
    pub fn linked(&mut self, id: ReplicaId) {
        for lacking in self.lacking.values_mut() {
            lacking.rests_until = None;
            lacking.tried.remove(&id);
        }
    }

    pub fn cut(&mut self, id: ReplicaId) {
        for lacking in self.lacking.values_mut().filter(|lacking| lacking.asked.is_some_and(|(from, _)| from == id)) {
            lacking.asked = None;
        }
    }

    /// A part was written. The next one begins at `offset`.
    pub fn written(&mut self, hash: FileHash, offset: u64) {
        if let Some(lacking) = self.lacking.get_mut(&hash) {
            (lacking.offset, lacking.is_writing) = (offset, false);
        }
    }

    /// The disk is full, or the whole was not what was asked for.
    pub fn not_written(&mut self, hash: FileHash, is_full: bool, now: Instant) {
        if is_full {
            self.paused_until = Some(now + FULL_PAUSE);
        }
        if let Some(lacking) = self.lacking.get_mut(&hash) {
            lacking.tried.extend(lacking.hint.take().filter(|_| !is_full));
            (lacking.offset, lacking.is_writing, lacking.is_unclear) = (0, false, true);
        }
    }

    /// The parts to request now, each with its replica and its first byte. `are_all`: all other replicas are linked.
    pub fn next(
        &mut self,
        awaited: &BTreeSet<FileHash>,
        linked: &[ReplicaId],
        are_all: bool,
        now: Instant,
    ) -> Vec<(ReplicaId, FileHash, u64)> {
        let (mut asks, mut under_way) = (Vec::new(), 0);
        if self.paused_until.is_some_and(|until| until > now) {
            return asks;
        }
        let mut look = |hash: &FileHash, lacking: &mut Lacking| {
            if under_way < FETCHES_MAX && lacking.goes_on(*hash, linked, are_all, now, &mut asks) {
                under_way += 1;
            }
            under_way < FETCHES_MAX
        };
        // Requests wait for these.
        for hash in awaited {
            if let Some(lacking) = self.lacking.get_mut(hash) {
                look(hash, lacking);
            }
        }
        let mut others = self.lacking.iter_mut().filter(|(hash, _)| !awaited.contains(hash));
        others.all(|(hash, lacking)| look(hash, lacking));
        asks
    }

    /// A part has arrived. Returns the length of the whole file, if the part is the one to be written now. An empty one says that the
    /// sender has no more.
    pub fn arrived(&mut self, from: ReplicaId, hash: FileHash, offset: u64, bytes: usize) -> Option<u64> {
        let lacking = self.lacking.get_mut(&hash)?;
        let is_wanted =
            !lacking.is_writing && lacking.offset == offset && lacking.asked.is_some_and(|(id, _)| id == from);
        if !is_wanted {
            return None;
        }
        lacking.asked = None;
        if bytes == 0 || offset + bytes as u64 > lacking.bytes {
            lacking.tried.insert(from);
            return None;
        }
        (lacking.is_writing, lacking.is_lost) = (true, false);
        Some(lacking.bytes)
    }
}

impl Lacking {
    /// Asks for the next part, if it is time. Returns whether the file is on its way.
    fn goes_on(
        &mut self,
        hash: FileHash,
        linked: &[ReplicaId],
        are_all: bool,
        now: Instant,
        asks: &mut Vec<(ReplicaId, FileHash, u64)>,
    ) -> bool {
        // It is slow, or hangs.
        if let Some((from, _)) = self.asked.take_if(|(_, at)| now.duration_since(*at) >= PART_MAX) {
            self.tried.insert(from);
            self.is_unclear = true;
        }
        if self.is_writing || self.asked.is_some() {
            return true;
        }
        if self.rests_until.is_some_and(|until| until > now) {
            return false;
        }
        let has_not_tried = |id: &ReplicaId| linked.contains(id) && !self.tried.contains(id);
        let last = self.hint.filter(has_not_tried);
        if let Some(from) = last.or_else(|| linked.iter().copied().find(has_not_tried)) {
            // The next part comes from the same one.
            (self.asked, self.hint) = (Some((from, now)), Some(from));
            asks.push((from, hash, self.offset));
            return true;
        }
        let is_new = are_all && !self.is_unclear && !self.is_lost;
        if is_new {
            log::error!(
                "no replica has the file {hash} of a message: copy files/{hash} from a backup into the data of any replica"
            );
        }
        self.is_lost |= is_new;
        self.is_unclear = false;
        self.tried.clear();
        self.rests_until = Some(now + if self.is_lost { LOST_PAUSE } else { FETCH_PAUSE });
        false
    }
}

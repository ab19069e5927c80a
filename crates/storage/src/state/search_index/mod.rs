//! The full-text index for `find`, in a file of its own next to the state.
//!
//! The thread that searches derives the index from the state. Nothing depends on it: it is not part of snapshots, backups or comparisons,
//! and is rebuilt if it is lost, is damaged or does not fit the state. It only proposes candidates, which are then checked against the state
//! ([`chat::SearchQuery`]). That check cannot notice a missing candidate, so everything that is read from the file is verified: see
//! [`mod@file`]. After a start, the whole file is also read once in the background.
//!
//! The messages are divided by id into segments of about 30,000. A segment has a sorted posting list for each word, mailbox, sender and hour,
//! and for files and links. The newest segment is only in memory, and is read from the state again after a start. When it is full, it is written once, and never
//! merged. So a message costs one hash table lookup for each word, and a search visits each segment, the newest first. Times are indexed
//! because they do not ascend with ids after an import or a clock regression.
//!
//! An edited message is added to the newest segment. Its old words, like those of an erased message, stay in their segment until a tenth of
//! that segment is stale. Then the segment is rebuilt from the state, together with small segments before it.
//!
//! SQLite's FTS5 writes a segment at every commit and has to merge them, which costs each replica 12 to 49 µs a message. This index need
//! not be durable. It takes up to 6 MB of memory, and would be slow for far more than 100 million messages.

mod feed;
mod file;
mod id_set;
mod postings;
mod query;
mod segment_builder;
mod source;

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use chat::{IdRange, MessageId, SearchQuery, SearchScope};

use super::StateStore;
use crate::error::StorageError;
use crate::number::number;
use feed::SharedQueue;
pub(super) use feed::{Feed, IndexableMessage};
pub(crate) use file::FILE;
use file::{IndexContents, IndexFile, IndexPosition, MovedMessage, Segment};
use id_set::IdSet;
use query::IndexQuery;
use segment_builder::SegmentBuilder;
use source::{IndexSource, STEP_BYTES};
pub(super) use source::{changed, changes, last_change};

/// The [`Segment::size`] at which a segment is full. Rebuilding one takes about 50 ms.
const SEGMENT_SIZE: u64 = 6 << 20;
/// A segment is rebuilt when one in this many of its messages is stale.
const STALE_SHARE: u64 = 10;
/// The maximum number of edits and erasures that one step processes.
const STEP_CHANGES: usize = 512;
/// The maximum number of candidate messages that one search of the index returns. It leaves room for some that are outdated.
pub const SEARCH_CANDIDATES_MAX: usize = 64;

/// The full-text index of a state, used by one thread. If its file cannot be read or written, as on a full disk, only the index stops:
/// searches then find only the newest messages.
#[derive(Debug)]
pub struct SearchIndex {
    state: PathBuf,
    feed: SharedQueue,
    pub(super) segment_size: u64,
    open: Option<(IndexSource, OpenIndex)>,
    /// Whether the current failure has already been logged.
    is_failing: bool,
    /// How often an error has closed the index. A search gives up when this changes, because the segments may be different afterwards.
    failures: u64,
}

#[derive(Debug)]
struct OpenIndex {
    file: IndexFile,
    /// The segments in the file, the oldest first.
    segments: Vec<Segment>,
    newest: SegmentBuilder,
    /// The number of the last edit or erasure that the segments reflect.
    changes: u64,
    segment_size: u64,
    /// The segments with a smaller number have not been checked since the file was opened.
    unchecked_before: u64,
}

/// The candidate messages that the index found for a search, and how up to date the index was.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SearchCandidates {
    /// The ids of the candidates, the newest first.
    pub ids: Vec<MessageId>,
    /// The id up to which messages are indexed. Newer ones were not searched.
    pub messages: MessageId,
    /// The sequence number of the last edit or erasure of a message that the index reflects.
    pub changes: u64,
}

impl StateStore {
    /// Returns the search index of this state, for use on another thread.
    pub fn index(&self) -> Result<SearchIndex, StorageError> {
        self.buffer.borrow_mut().write(&self.conn)?;
        let newest = number(&self.conn, "SELECT id FROM messages ORDER BY id DESC LIMIT 1", [])?;
        let state = self.path()?.to_owned();
        let feed = self.feed.connect(newest.unwrap_or(0));
        Ok(SearchIndex { state, feed, segment_size: SEGMENT_SIZE, open: None, is_failing: false, failures: 0 })
    }

    /// Passes the newly applied messages to the search index. Returns whether it is time to wake the thread that indexes them.
    pub fn feed_index(&mut self) -> bool {
        self.feed.publish()
    }
}

impl SearchIndex {
    /// Indexes one batch of the state's new messages, edits and erasures. Returns whether there may be more.
    pub fn catch_up(&mut self) -> bool {
        self.step(OpenIndex::catch_up)
    }

    /// Does one step of work like `catch_up`. If there is nothing new to index, it instead rebuilds a segment of the
    /// index that has many outdated entries, or verifies a stored one. Returns whether there may be more to do.
    pub fn do_background_step(&mut self) -> bool {
        self.step(|index, source| {
            Ok(index.catch_up(source)? || index.rebuild_stale_segment(source)? || index.check_segment()?)
        })
    }

    /// Looks up messages older than `before` that may match a full-text search; the caller must still check each one. `may_continue` is
    /// called before each segment: it can abort the search with an error, and may [index new messages](Self::catch_up). If the index turns
    /// out to be damaged, the result says that nothing is indexed.
    pub fn find_candidates<E>(
        &mut self,
        scope: &SearchScope,
        wanted: &SearchQuery,
        before: MessageId,
        mut may_continue: impl FnMut(&mut Self) -> Result<(), E>,
    ) -> Result<SearchCandidates, E> {
        let Some((_, index)) = &self.open else { return Ok(SearchCandidates::default()) };
        let query = IndexQuery::new(scope, wanted);
        let after = scope.after;
        let messages = MessageId(index.newest.segment.upto);
        let changes = index.changes;
        let failures = self.failures;
        let range = IdRange::new(after.next(), messages.min(MessageId(before.0.saturating_sub(1))));
        let mut ids = Vec::<MessageId>::new();
        // During the search these segments only gain messages, and the newest one may be written to the file.
        let segments: Vec<Segment> = index.segments.iter().chain([&index.newest.segment]).copied().collect();
        for segment in segments.iter().rev().filter(|segment| segment.oldest < before.0) {
            // This segment and those before it have only older messages.
            if segment.upto <= after.0 || ids.get(SEARCH_CANDIDATES_MAX - 1).is_some_and(|last| last.0 > segment.upto) {
                break;
            }
            if !query.may_match(segment) {
                continue;
            }
            may_continue(self)?;
            let open = self.open.as_ref().filter(|_| self.failures == failures);
            let found = open.map(|(_, index)| index.search(segment.number, &query));
            let Some(Ok(found)) = found.map(|found| found.map_err(|error| self.on_error(&error))) else {
                return Ok(SearchCandidates::default());
            };
            ids.extend(found.iter().flat_map(|found| found.greatest(range, SEARCH_CANDIDATES_MAX)));
            ids.sort_unstable_by_key(|id| Reverse(*id));
            ids.dedup();
            ids.truncate(SEARCH_CANDIDATES_MAX);
        }
        Ok(SearchCandidates { ids, messages, changes })
    }

    fn step(&mut self, work: impl FnOnce(&mut OpenIndex, &mut IndexSource) -> Result<bool, StorageError>) -> bool {
        let done = self.open.take().map_or_else(|| self.opened(), Ok).and_then(|(mut source, mut index)| {
            let more = source.in_read_transaction(|source| work(&mut index, source))?;
            self.open = Some((source, index));
            Ok(more)
        });
        self.is_failing &= done.is_err();
        done.unwrap_or_else(|error| {
            self.on_error(&error);
            false
        })
    }

    fn opened(&self) -> Result<(IndexSource, OpenIndex), StorageError> {
        let mut source = IndexSource::open(&self.state, self.feed.clone())?;
        let path = self.state.with_file_name(FILE);
        let index = source.in_read_transaction(|source| {
            OpenIndex::open(&path, source, self.segment_size).or_else(|error| {
                // Whatever is wrong with the file, it can be rebuilt.
                log_rebuild(&error);
                IndexFile::remove(&path);
                OpenIndex::open(&path, source, self.segment_size)
            })
        })?;
        Ok((source, index))
    }

    /// Closes the index after an error, deletes its file if it is damaged, and warns once. The next step reopens the file.
    fn on_error(&mut self, error: &StorageError) {
        self.open = None;
        self.failures += 1;
        let needs_rebuild = matches!(error, StorageError::IndexDamaged(_) | StorageError::IndexOutdated(_));
        if needs_rebuild || error.is_damage() {
            IndexFile::remove(&self.state.with_file_name(FILE));
        }
        if self.is_failing {
            return;
        }
        if needs_rebuild {
            log_rebuild(error);
        } else {
            log::warn!("`find` finds only the newest messages, because its index cannot be used: {error}");
        }
        self.is_failing = true;
    }
}

/// Logs why the index is rebuilt, if its file is the reason.
fn log_rebuild(error: &StorageError) {
    match error {
        StorageError::IndexDamaged(_) => log::warn!("{error}: it is rebuilt from the state; check the disk"),
        StorageError::IndexOutdated(_) => log::info!("{error}: it is rebuilt from the state"),
        _ => {}
    }
}

/// Checks all of the search index in the data directory `dir`, whose replica may be running. Returns the number of its segments, or `None`
/// if there is no index that this release would use.
///
/// # Errors
/// Damage is reported as [`StorageError::IndexDamaged`].
pub fn verify_index(dir: &Path) -> Result<Option<usize>, StorageError> {
    let path = dir.join(FILE);
    let verify = || if path.exists() { IndexFile::verify(&path) } else { Ok(None) };
    // A running replica may have replaced the file during the first attempt.
    verify().or_else(|_| verify())
}

/// Deletes the search index in `dir`. Call it when the state there is replaced by another one.
pub(crate) fn forget(dir: &Path) {
    IndexFile::remove(&dir.join(FILE));
}

/// Deletes the index in the data directory `dir`, and fails if any of its files remains.
pub(crate) fn delete(dir: &Path) -> Result<(), StorageError> {
    crate::db::remove(&dir.join(FILE))
}

impl OpenIndex {
    fn open(path: &Path, source: &mut IndexSource, segment_size: u64) -> Result<Self, StorageError> {
        let now = IndexPosition { applied: source.applied()?, changes: source.last_change()? };
        // A new index starts at `now`, because earlier changes concern no message that it has.
        let Some((file, contents)) = IndexFile::open(path, now)? else {
            return Err(StorageError::IndexOutdated("another release has written it"));
        };
        let IndexContents { position: IndexPosition { applied, changes }, segments } = contents;
        if applied > now.applied || changes > now.changes {
            return Err(StorageError::IndexOutdated("it is ahead of the state"));
        }
        next_changes(source, changes, 1)?;
        let mut newest =
            segments.last().map_or(SegmentBuilder::new(1, 0), |last| SegmentBuilder::new(last.number + 1, last.upto));
        let number = newest.segment.number;
        for moved in file.moved_messages()?.into_iter().filter(|moved| moved.segment == number) {
            if let Some(message) = source.one(moved.id)? {
                newest.add(&message);
            }
        }
        Ok(Self { file, segments, newest, changes, segment_size, unchecked_before: number })
    }

    fn catch_up(&mut self, source: &mut IndexSource) -> Result<bool, StorageError> {
        let (messages, more) = source.newest(self.newest.segment.upto)?;
        for message in messages.iter() {
            self.newest.add(message);
        }
        let more = more | self.follow_changes(source)?;
        let SegmentBuilder { segment, lists, .. } = &self.newest;
        if segment.size >= self.segment_size {
            self.file.begin()?;
            self.segments.push(self.file.put(segment.number, segment, lists)?);
            self.commit(source)?;
            self.newest = SegmentBuilder::new(segment.number + 1, segment.upto);
        }
        Ok(more)
    }

    /// Indexes edited messages again, and counts the stale messages of each segment. Returns whether there may be more changes.
    fn follow_changes(&mut self, source: &mut IndexSource) -> Result<bool, StorageError> {
        let changes = next_changes(source, self.changes, STEP_CHANGES)?;
        if changes.is_empty() {
            return Ok(false);
        }
        let size_max = self.newest.segment.size + STEP_BYTES;
        self.file.begin()?;
        for [change, id] in changes {
            self.changes = change;
            if id <= self.newest.segment.upto {
                self.follow(source, MessageId(id))?;
            } else {
                // The feed still has the message's original text.
                source.feed.lock().drop_upto(id);
            }
            if self.newest.segment.size >= size_max {
                break;
            }
        }
        self.commit(source)?;
        Ok(true)
    }

    fn follow(&mut self, source: &mut IndexSource, id: MessageId) -> Result<(), StorageError> {
        let at = match self.file.take_moved_message(id)? {
            Some(segment_number) => self.segments.partition_point(|segment| segment.number < segment_number),
            None => self.segments.partition_point(|segment| segment.upto < id.0),
        };
        match self.segments.get_mut(at) {
            Some(segment) => {
                segment.stale += 1;
                self.file.set_stale(segment)?;
            }
            None => self.newest.segment.stale += 1,
        }
        let Some(message) = source.one(id)? else { return Ok(()) };
        self.newest.add(&message);
        if id.0 <= self.newest.segment.after {
            self.file.put_moved_message(MovedMessage { id, segment: self.newest.segment.number })?;
        }
        Ok(())
    }

    /// Rebuilds one stale segment, merged with as many preceding segments as fit. Returns whether it rebuilt one.
    fn rebuild_stale_segment(&mut self, source: &mut IndexSource) -> Result<bool, StorageError> {
        let is_stale = |segment: &Segment| segment.stale > 0 && segment.stale * STALE_SHARE >= segment.messages;
        let Some(last) = self.segments.iter().position(is_stale) else { return Ok(false) };
        if !source.reaches(self.segments[last].upto)? {
            return Ok(false);
        }
        let left =
            |segment: &Segment| segment.size * segment.messages.saturating_sub(segment.stale) / segment.messages.max(1);
        let mut first = last;
        let mut size = left(&self.segments[last]);
        while first > 0 && size + left(&self.segments[first - 1]) <= self.segment_size {
            first -= 1;
            size += left(&self.segments[first]);
        }
        let Segment { number: from, after, .. } = self.segments[first];
        let Segment { number, upto, .. } = self.segments[last];
        let mut builder = SegmentBuilder::new(number, after);
        let moved = self.file.moved_messages()?;
        while let messages @ [.., last] = &*source.stored(builder.segment.upto, upto)? {
            for message in messages {
                if moved.binary_search_by_key(&message.id, |moved| moved.id).is_err() {
                    builder.add(message);
                }
            }
            builder.segment.upto = last.id.0;
        }
        builder.segment.upto = upto;
        self.file.begin()?;
        for MovedMessage { id, segment } in moved.into_iter().filter(|moved| (from..=number).contains(&moved.segment)) {
            if let Some(message) = source.one(id)? {
                builder.add(&message);
            }
            if segment != number {
                self.file.take_moved_message(id)?;
                self.file.put_moved_message(MovedMessage { id, segment: number })?;
            }
        }
        let rebuilt = self.file.put(from, &builder.segment, &builder.lists)?;
        self.segments.splice(first..=last, [rebuilt]);
        self.commit(source)?;
        Ok(true)
    }

    /// Checks the blocks of one more segment, so that damage is repaired before a search meets it. Returns whether there was one left.
    fn check_segment(&mut self) -> Result<bool, StorageError> {
        let unchecked = self.segments.partition_point(|segment| segment.number < self.unchecked_before);
        let Some(segment) = self.segments[..unchecked].last() else { return Ok(false) };
        self.file.check_blocks(segment)?;
        self.unchecked_before = segment.number;
        Ok(true)
    }

    fn commit(&self, source: &IndexSource) -> Result<(), StorageError> {
        self.file.commit(IndexPosition { applied: source.applied()?, changes: self.changes }, &self.segments)
    }

    /// Searches the segment with this number, which is either in the file or the newest one.
    fn search(&self, number: u64, query: &IndexQuery) -> Result<Option<IdSet>, StorageError> {
        match self.segments.get(self.segments.partition_point(|segment| segment.number < number)) {
            Some(segment) => query.answer(segment, |words| self.file.lists(segment, words)),
            None => query.answer(&self.newest.segment, |words| Ok(self.newest.lists.of(words))),
        }
    }
}

/// Returns the next edits and erasures after number `after`. Fails if the state has already dropped one of them, because an index that has
/// missed a change is useless.
fn next_changes(source: &IndexSource, after: u64, limit: usize) -> Result<Vec<[u64; 2]>, StorageError> {
    let changes = source.changes(after, limit)?;
    let has_gap = changes.first().is_some_and(|[first, _]| *first != after + 1);
    if has_gap { Err(StorageError::IndexOutdated("it has missed too many changes")) } else { Ok(changes) }
}

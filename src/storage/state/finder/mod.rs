//! An index of all words, for `find`: in a file of its own next to the state.
//!
//! It is derived from the state, by the thread that searches. Nothing depends on it: it is no part of snapshots, backups and
//! comparisons, and is built again if it is lost or does not fit. It proposes messages, and the state decides ([`chat::Wanted`]).
//!
//! The messages are divided into *parts* of some 30,000, by their ids. A part has a sorted list for each word, mailbox and sender. The
//! newest part is only in memory, and is read from the state again after a start. When it is full, it is written once, and never
//! merged. So a message costs one look into a hash table for each word, and a search looks into each part, the newest first.
//!
//! An edited message is added to the newest part, as a *guest*. Its old words, like those of an erased message, stay in their part until
//! a tenth of that is stale. Then the part is made again from the state, together with small parts before it.

mod draft;
mod feed;
mod file;
mod lists;
mod question;
mod source;

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use chat::{MessageId, Scope, Wanted};

use super::StateStore;
use crate::storage::error::StorageError;
use crate::storage::number::number;
use draft::Draft;
use feed::SharedQueue;
pub(super) use feed::{Feed, Indexable};
pub(in crate::storage) use file::FILE;
use file::{IndexFile, Reached, Segment, damaged};
use question::IndexQuery;
use source::{IndexSource, STEP_BYTES};
pub(super) use source::{changed, changes, last_change};

/// The [`Segment::size`] at which a part is full. To make it again takes some 50 ms.
const PART_SIZE: u64 = 6 << 20;
/// A part is made again when one of so many of its messages is stale.
const STALE_SHARE: u64 = 10;
/// Changes that are followed in one step.
const STEP_CHANGES: usize = 512;
/// Messages that one search proposes.
pub const PROPOSED_MAX: usize = 200;

/// The index for one thread, as long as it can be read and written. A full disk stops it, and nothing else: then only the newest
/// messages are found.
#[derive(Debug)]
pub struct WordIndex {
    state: PathBuf,
    feed: SharedQueue,
    pub(super) part_size: u64,
    open: Option<(IndexSource, Finder)>,
    /// This was said in the log.
    is_failing: bool,
}

#[derive(Debug)]
struct Finder {
    file: IndexFile,
    /// Those in the file, the oldest first.
    parts: Vec<Segment>,
    newest: Draft,
    /// The parts follow the changes of messages up to this one.
    changes: u64,
    part_size: u64,
}

/// What the index proposes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proposed {
    /// The newest first.
    pub ids: Vec<MessageId>,
    /// Newer messages are not in the index.
    pub messages: MessageId,
    /// Nor are later changes.
    pub changes: u64,
}

impl StateStore {
    /// The index of this state, for another thread.
    pub fn index(&self) -> Result<WordIndex, StorageError> {
        self.buffer.borrow_mut().write(&self.conn)?;
        let newest = number(&self.conn, "SELECT id FROM messages ORDER BY id DESC LIMIT 1", [])?;
        let (state, feed) = (self.path()?.to_owned(), self.feed.connect(newest.unwrap_or(0)));
        Ok(WordIndex { state, feed, part_size: PART_SIZE, open: None, is_failing: false })
    }

    /// Gives the index the messages of the entries that were applied. Returns whether it is time to wake its thread.
    pub fn feed_index(&mut self) -> bool {
        self.feed.hand_over()
    }
}

impl WordIndex {
    /// Adds what is new in the state, some at a time. Returns whether there may be more.
    pub fn catch_up(&mut self) -> bool {
        self.step(Finder::catch_up)
    }

    /// The same. When nothing is new, it makes a stale part again.
    pub fn go_on(&mut self) -> bool {
        self.step(|finder, source| Ok(finder.catch_up(source)? || finder.renew(source)?))
    }

    /// Messages that may be wanted, older than `before`. `may_go_on` is asked before each part, and may [catch up](Self::catch_up).
    pub fn propose<E>(
        &mut self,
        scope: &Scope,
        wanted: &Wanted,
        before: MessageId,
        mut may_go_on: impl FnMut(&mut Self) -> Result<(), E>,
    ) -> Result<Proposed, E> {
        let Some((_, finder)) = &self.open else { return Ok(Proposed::default()) };
        let (question, after) = (IndexQuery::new(scope, wanted), scope.after);
        let (messages, changes, mut ids) =
            (MessageId(finder.newest.part.upto), finder.changes, Vec::<MessageId>::new());
        // Meanwhile these only gain messages, and the newest one may be written.
        let parts: Vec<Segment> = finder.parts.iter().chain([&finder.newest.part]).copied().collect();
        for part in parts.iter().rev().filter(|part| part.oldest < before.0) {
            // This part and those before it have only older messages.
            if part.upto <= after.0 || ids.get(PROPOSED_MAX - 1).is_some_and(|last| last.0 > part.upto) {
                break;
            }
            may_go_on(self)?;
            let found = self.open.as_ref().map(|(_, finder)| finder.search(part, &question));
            let Some(Ok(found)) = found.map(|found| found.map_err(|error| self.fails(&error))) else {
                return Ok(Proposed::default());
            };
            ids.extend(
                found.into_iter().rev().filter(|id| after < *id && *id < before && *id <= messages).take(PROPOSED_MAX),
            );
            ids.sort_unstable_by_key(|id| Reverse(*id));
            ids.dedup();
            ids.truncate(PROPOSED_MAX);
        }
        Ok(Proposed { ids, messages, changes })
    }

    fn step(&mut self, work: impl FnOnce(&mut Finder, &mut IndexSource) -> Result<bool, StorageError>) -> bool {
        let done = self.open.take().map_or_else(|| self.opened(), Ok).and_then(|(mut source, mut finder)| {
            let more = source.at_once(|source| work(&mut finder, source))?;
            self.open = Some((source, finder));
            Ok(more)
        });
        self.is_failing &= done.is_err();
        done.unwrap_or_else(|error| {
            self.fails(&error);
            false
        })
    }

    fn opened(&self) -> Result<(IndexSource, Finder), StorageError> {
        let (mut source, path) = (IndexSource::open(&self.state, self.feed.clone())?, self.state.with_file_name(FILE));
        let finder = source.at_once(|source| {
            Finder::open(&path, source, self.part_size).or_else(|_| {
                // Whatever is wrong with it.
                IndexFile::remove(&path);
                Finder::open(&path, source, self.part_size)
            })
        })?;
        Ok((source, finder))
    }

    /// The next step goes on from what the file has.
    fn fails(&mut self, error: &StorageError) {
        self.open = None;
        if error.is_damage() {
            IndexFile::remove(&self.state.with_file_name(FILE));
        }
        if !std::mem::replace(&mut self.is_failing, true) {
            log::warn!("`find` finds only the newest messages, because its index cannot be used: {error}");
        }
    }
}

/// The state in this folder is replaced by another one.
pub(in crate::storage) fn forget(dir: &Path) {
    IndexFile::remove(&dir.join(FILE));
}

impl Finder {
    fn open(path: &Path, source: &mut IndexSource, part_size: u64) -> Result<Self, StorageError> {
        let file = IndexFile::open(path)?;
        let now = Reached { applied: source.applied()?, changes: source.last_change()? };
        // For a new index, earlier changes concern no message that it has.
        let Reached { applied, changes } = file.reached()?.unwrap_or(now);
        if applied > now.applied || changes > now.changes {
            return Err(damaged("it is of a later state"));
        }
        next_changes(source, changes, 1)?;
        let parts = file.parts()?;
        let mut newest = parts.last().map_or(Draft::new(1, 0), |last| Draft::new(last.number + 1, last.upto));
        for id in file.guests_of(newest.part.number, newest.part.number)? {
            source.one(id)?.inspect(|said| newest.add(said));
        }
        Ok(Self { file, parts, newest, changes, part_size })
    }

    fn catch_up(&mut self, source: &mut IndexSource) -> Result<bool, StorageError> {
        let (messages, more) = source.newest(self.newest.part.upto)?;
        messages.iter().for_each(|said| self.newest.add(said));
        let more = more | self.follow_changes(source)?;
        let Draft { part, lists, .. } = &self.newest;
        if part.size >= self.part_size {
            self.file.begin()?;
            self.file.put(part.number, part, lists)?;
            self.commit(source)?;
            self.parts.push(*part);
            self.newest = Draft::new(part.number + 1, part.upto);
        }
        Ok(more)
    }

    /// Adds edited messages again, and counts what is stale. Returns whether there may be more.
    fn follow_changes(&mut self, source: &mut IndexSource) -> Result<bool, StorageError> {
        let changes = next_changes(source, self.changes, STEP_CHANGES)?;
        if changes.is_empty() {
            return Ok(false);
        }
        let size_max = self.newest.part.size + STEP_BYTES;
        self.file.begin()?;
        for [change, id] in changes {
            self.changes = change;
            if id <= self.newest.part.upto {
                self.follow(source, MessageId(id))?;
            } else {
                // The feed has its first text.
                source.feed.lock().drop_upto(id);
            }
            if self.newest.part.size >= size_max {
                break;
            }
        }
        self.commit(source)?;
        Ok(true)
    }

    fn follow(&mut self, source: &mut IndexSource, id: MessageId) -> Result<(), StorageError> {
        let at = match self.file.take_guest(id)? {
            Some(host) => self.parts.partition_point(|part| part.number < host),
            None => self.parts.partition_point(|part| part.upto < id.0),
        };
        match self.parts.get_mut(at) {
            Some(part) => {
                part.stale += 1;
                self.file.set_stale(part)?;
            }
            None => self.newest.part.stale += 1,
        }
        if source.one(id)?.inspect(|said| self.newest.add(said)).is_some() && id.0 <= self.newest.part.after {
            self.file.put_guest(id, &self.newest.part)?;
        }
        Ok(())
    }

    /// Makes a stale part again, with as many of the parts before it as fit. Returns whether there was one.
    fn renew(&mut self, source: &mut IndexSource) -> Result<bool, StorageError> {
        let is_stale = |part: &Segment| part.stale > 0 && part.stale * STALE_SHARE >= part.messages;
        let Some(last) = self.parts.iter().position(is_stale) else { return Ok(false) };
        if !source.reaches(self.parts[last].upto)? {
            return Ok(false);
        }
        let left = |part: &Segment| part.size * part.messages.saturating_sub(part.stale) / part.messages.max(1);
        let (mut first, mut size) = (last, left(&self.parts[last]));
        while first > 0 && size + left(&self.parts[first - 1]) <= self.part_size {
            first -= 1;
            size += left(&self.parts[first]);
        }
        let (Segment { number: from, after, .. }, Segment { number, upto, .. }) = (self.parts[first], self.parts[last]);
        let (mut draft, elsewhere) = (Draft::new(number, after), self.file.guests_from(after, upto)?);
        while let messages @ [.., last] = &*source.stored(draft.part.upto, upto)? {
            messages.iter().filter(|said| elsewhere.binary_search(&said.id).is_err()).for_each(|said| draft.add(said));
            draft.part.upto = last.id.0;
        }
        draft.part.upto = upto;
        for id in self.file.guests_of(from, number)? {
            source.one(id)?.inspect(|said| draft.add(said));
        }
        self.file.begin()?;
        self.file.put(from, &draft.part, &draft.lists)?;
        self.commit(source)?;
        self.parts.splice(first..=last, [draft.part]);
        Ok(true)
    }

    fn commit(&self, source: &IndexSource) -> Result<(), StorageError> {
        self.file.commit(Reached { applied: source.applied()?, changes: self.changes })
    }

    fn search(&self, part: &Segment, question: &IndexQuery) -> Result<Vec<MessageId>, StorageError> {
        let is_newest = part.number == self.newest.part.number;
        question.answer(part.after, |words| {
            if is_newest { Ok(self.newest.lists.of(words)) } else { self.file.lists(part, words) }
        })
    }
}

/// The state forgets old changes. An index that has missed one is of no use.
fn next_changes(source: &IndexSource, after: u64, limit: usize) -> Result<Vec<[u64; 2]>, StorageError> {
    let changes = source.changes(after, limit)?;
    let has_gap = changes.first().is_some_and(|[first, _]| *first != after + 1);
    if has_gap { Err(damaged("it has missed too many changes")) } else { Ok(changes) }
}

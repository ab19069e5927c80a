//! Answers `activity`. It merges three kinds of index, the newest first: the mentions of the account, those of each of its rooms, and its
//! [`ItemRecord`]s. None of them has a text, and each item is checked against the present memberships, messages and blocks.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BinaryHeap};

use bytes::BytesMut;

use crate::core::rights::has_blocked;
use crate::core::threads::KnownLinks;
use crate::grammar::DataLine;
use crate::limits::QUERY_PAGE_MESSAGES;
use crate::requests::activity::ActivityRequest;
use crate::storage::{HistoryPage, ItemCause, ItemRecord, MessageRecord, Storage};
use crate::types::pager::shorten;
use crate::types::{AccountId, IdRange, Message, MessageId, Name, Text};

/// The work after which a query ends, in messages that are examined and links that are followed.
const WORK_MAX: usize = 1_000;
/// The most items of one query. A connection holds their lines until its client has taken them.
const ITEMS_MAX: usize = 50;
/// How many rows of an index are read at a time, at most. A room's index begins with one, because most rooms contribute none.
const ROWS_MAX: usize = 64;
/// How many rows of the account's own indexes are read at a time if only new items are wanted. One room that is never read makes them begin
/// far back, so most are passed. `PASSED_PER_CANDIDATE` of those cost as much as a message that is examined.
const PASSED_ROWS: usize = 1_024;
const PASSED_PER_CANDIDATE: usize = 8;
/// The most bytes that are shown of an item's text, and of its root.
const TEXT_BYTES_MAX: usize = 400;
const ROOT_BYTES_MAX: usize = 120;

/// The first part of the answer to an `activity` request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ActivityPage {
    /// The items, the newest first.
    pub items: Vec<ActivityItem>,
    /// The number of messages that were examined. Those that an index alone has ruled out count only as a fraction.
    pub examined: usize,
    /// The id before which there may be further items.
    pub next: Option<MessageId>,
}

/// A message that concerns an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActivityItem {
    /// The message, with a shortened text.
    pub message: Message,
    /// Whether it is a mention, and not merely a reply.
    pub is_mention: bool,
    /// Whether the account has not seen it.
    pub is_new: bool,
    /// The root of its thread, if it is a reply.
    pub root: Option<MessageId>,
    /// The sender and the beginning of that root, unless it is gone.
    pub subject: Option<(Name, String)>,
}

impl ActivityItem {
    /// Appends the item's lines to `out`.
    pub fn write(&self, out: &mut BytesMut) {
        let Self { message: Message { id, ref from, ref to, time, ref text }, is_mention, is_new, root, .. } = *self;
        let chat = if to.is_room() { to } else { from }.as_str();
        DataLine::Activity { id, chat, is_mention, is_new }.write(out);
        DataLine::ActivityMessage { id, root, from: from.as_str(), time, text: text.as_str() }.write(out);
        if let Some((from, text)) = &self.subject {
            DataLine::ActivityRoot { id, from: from.as_str(), text }.write(out);
        }
    }
}

/// An index of messages.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Records(AccountId),
    Mentions(AccountId),
}

/// How to read the next rows of a source: the smallest id that it may return, and the number of rows.
type Continuation = (MessageId, usize);

/// Merges the sources. Each has its newest unvisited messages here, and the last of those says how to continue.
struct Merge<'a> {
    newest: BinaryHeap<(MessageId, Source, Option<Continuation>)>,
    /// Those of the account's records that were read together with the messages in `newest`.
    records: BTreeMap<MessageId, ItemRecord>,
    /// The account and its seen marks, if only new items are wanted.
    only_after: Option<(AccountId, &'a BTreeMap<AccountId, MessageId>)>,
    /// The number of rows that were left out because of those marks.
    passed: usize,
}

/// A message that may be an item.
struct Candidate {
    id: MessageId,
    /// Whether an index of mentions has it.
    is_mentioned: bool,
    record: Option<ItemRecord>,
}

impl Merge<'_> {
    fn add<S: Storage>(&mut self, storage: &S, source: Source, range: IdRange, rows: usize) -> Result<(), S::Error> {
        let ids = match (source, self.only_after) {
            (Source::Records(of) | Source::Mentions(of), Some((account, marks))) if of == account => {
                return self.add_unseen(storage, source, range, marks);
            }
            (Source::Records(account), _) => {
                let records = storage.item_records(account, range, rows)?;
                self.records.extend(records.iter().map(|record| (record.id, *record)));
                records.iter().map(|record| record.id).collect()
            }
            (Source::Mentions(of), _) => storage.mentions(of, range, rows)?,
        };
        let continuation = (range.from, ROWS_MAX.min(4 * rows));
        self.newest
            .extend(ids.into_iter().zip(1..).map(|(id, row)| (id, source, (row == rows).then_some(continuation))));
        Ok(())
    }

    /// Adds the rows of one of the account's own indexes that follow the seen marks of their rooms.
    fn add_unseen<S: Storage>(
        &mut self,
        storage: &S,
        source: Source,
        range: IdRange,
        marks: &BTreeMap<AccountId, MessageId>,
    ) -> Result<(), S::Error> {
        let rows = match source {
            Source::Records(account) => storage.item_recipients(account, range, PASSED_ROWS)?,
            Source::Mentions(account) => storage.mention_recipients(account, range, PASSED_ROWS)?,
        };
        for ((id, to), row) in rows.into_iter().zip(1..) {
            let continuation = (row == PASSED_ROWS).then_some((range.from, PASSED_ROWS));
            if continuation.is_some() || marks.get(&to).is_some_and(|seen| id > *seen) {
                self.newest.push((id, source, continuation));
            } else {
                self.passed += 1;
            }
        }
        Ok(())
    }

    /// Returns the work for the rows that were passed since the last call.
    fn take_work(&mut self) -> usize {
        std::mem::take(&mut self.passed) / PASSED_PER_CANDIDATE
    }

    /// Takes up to `count` messages, the newest first.
    fn take<S: Storage>(&mut self, storage: &S, count: usize) -> Result<Vec<Candidate>, S::Error> {
        let mut taken = Vec::with_capacity(count);
        while taken.len() < count
            && (taken.is_empty() || self.passed < PASSED_PER_CANDIDATE * WORK_MAX)
            && let Some(&(id, first, _)) = self.newest.peek()
        {
            while let Some(&(_, source, continuation)) = self.newest.peek().filter(|(next, ..)| *next == id) {
                self.newest.pop();
                if let Some((from, rows)) = continuation {
                    self.add(storage, source, IdRange::new(from, id.previous()), rows)?;
                }
                if let (Source::Records(account), Entry::Vacant(unread)) = (source, self.records.entry(id))
                    && let Some(record) = storage.item_record(account, id)?
                {
                    unread.insert(record);
                }
            }
            taken.push(Candidate {
                id,
                is_mentioned: matches!(first, Source::Mentions(_)),
                record: self.records.remove(&id),
            });
        }
        Ok(taken)
    }
}

pub(crate) fn activity<S: Storage>(
    storage: &S,
    account: AccountId,
    only_room: Option<AccountId>,
    ActivityRequest { range, limit, only_new }: ActivityRequest,
) -> Result<ActivityPage, S::Error> {
    let limit = limit.min(ITEMS_MAX);
    let after = |id: MessageId| IdRange::new(range.from.max(id.next()), range.to);
    let mut rooms = storage.rooms_of(account, usize::MAX)?;
    rooms.retain(|(room, _)| only_room.is_none_or(|only| only == *room));
    let marks = storage.seen_marks(&Vec::from_iter(rooms.iter().map(|(room, _)| *room)), account)?;
    let mut seen_marks = BTreeMap::new();
    let mut room_ranges = Vec::new();
    for ((room, member), mark) in rooms.into_iter().zip(marks) {
        let Some(newest) = storage.room(room)?.map(|room| room.newest) else { continue };
        let seen = mark.unwrap_or(member.read);
        let skipped = if only_new { seen } else { MessageId(0) };
        if newest >= range.from && newest > skipped {
            seen_marks.insert(room, seen);
            room_ranges.push((room, after(skipped.max(MessageId(member.joined)))));
        }
    }
    let only_after = only_new.then_some((account, &seen_marks));
    let mut merge = Merge { newest: BinaryHeap::new(), records: BTreeMap::new(), only_after, passed: 0 };
    for (room, range) in room_ranges {
        merge.add(storage, Source::Mentions(room), range, 1)?;
    }
    let own = if only_new { after(oldest_unseen(storage, &seen_marks)?.previous()) } else { range };
    merge.add(storage, Source::Mentions(account), own, limit / 2 + 1)?;
    merge.add(storage, Source::Records(account), own, limit / 2 + 1)?;

    let mut search = Search { storage, account, only_new, seen_marks: &seen_marks, work: 0 };
    let mut page = ActivityPage::default();
    let mut mailboxes = Vec::new();
    while page.items.len() < limit && search.work < WORK_MAX && !merge.newest.is_empty() {
        // The more candidates have failed, the more are taken at once.
        let count = (limit - page.items.len()).max(page.examined - page.items.len()).min(QUERY_PAGE_MESSAGES);
        let candidates = merge.take(storage, count)?;
        let mut items = search.examine(&candidates)?;
        let links = KnownLinks::read(storage, &Vec::from_iter(items.keys().copied()))?;
        for (at, Candidate { id, .. }) in candidates.iter().enumerate() {
            if let Some((mailbox, mut item)) = items.remove(id) {
                item.root = Some(links.find_root(storage, *id, &mut search.work)?).filter(|root| root != id);
                page.items.push(item);
                mailboxes.push(mailbox);
            }
            search.work += 1;
            page.examined += 1;
            page.next = (at + 1 < candidates.len() || !merge.newest.is_empty()).then_some(*id);
            if page.items.len() == limit || search.work >= WORK_MAX {
                break;
            }
        }
        let passing = merge.take_work();
        search.work += passing;
        page.examined += passing;
    }
    complete(storage, &mut page.items, &mailboxes)?;
    Ok(page)
}

/// Returns the oldest message that follows the seen mark of its room, or [`MessageId::MAX`]. The mark of a quiet room can be much older.
fn oldest_unseen<S: Storage>(storage: &S, seen_marks: &BTreeMap<AccountId, MessageId>) -> Result<MessageId, S::Error> {
    let mut by_age = Vec::from_iter(seen_marks.iter().map(|(room, mark)| (*mark, *room)));
    by_age.sort_unstable();
    let mut oldest = MessageId::MAX;
    for (mark, room) in by_age {
        if mark >= oldest {
            break;
        }
        oldest = storage.history(room, None, HistoryPage::After(mark), 1)?.pop().map_or(oldest, |id| id.min(oldest));
    }
    Ok(oldest)
}

/// Adds the subjects of the replies, and shortens the texts. `mailboxes` has the recipient of each item.
fn complete<S: Storage>(storage: &S, items: &mut [ActivityItem], mailboxes: &[AccountId]) -> Result<(), S::Error> {
    let mut roots = Vec::from_iter(items.iter().filter_map(|item| item.root));
    roots.sort_unstable();
    roots.dedup();
    storage.visit_records(&roots, &mut |id, record| {
        let Some(root) = record else { return Ok(true) };
        for (item, mailbox) in items.iter_mut().zip(mailboxes) {
            if item.root == Some(id) && root.is_in(*mailbox) {
                item.subject = Some((root.message.from.clone(), shorten(root.message.text.as_str(), ROOT_BYTES_MAX)));
            }
        }
        Ok(true)
    })?;
    for ActivityItem { message: Message { text, .. }, is_mention, root, .. } in items {
        // A reply mentions the author of its original. Without a record, only the text tells that from a name.
        *is_mention = *is_mention && (root.is_none() || text.as_str().contains(['@', '＠']));
        if text.as_str().len() > TEXT_BYTES_MAX {
            *text = Text::from_stored(&shorten(text.as_str(), TEXT_BYTES_MAX));
        }
    }
    Ok(())
}

struct Search<'a, S> {
    storage: &'a S,
    account: AccountId,
    only_new: bool,
    /// The rooms that can have items, each with the id up to which those are seen.
    seen_marks: &'a BTreeMap<AccountId, MessageId>,
    work: usize,
}

impl<S: Storage> Search<'_, S> {
    /// Returns the wanted items among the candidates, each with its recipient. They still lack their roots.
    fn examine(&self, candidates: &[Candidate]) -> Result<BTreeMap<MessageId, (AccountId, ActivityItem)>, S::Error> {
        let Self { storage, account, only_new, .. } = *self;
        let promising = Vec::from_iter(candidates.iter().filter(|candidate| self.may_be_wanted(candidate)));
        let mut item_records = promising.iter().map(|candidate| candidate.record);
        let mut items = BTreeMap::new();
        storage.visit_records(&Vec::from_iter(promising.iter().map(|candidate| candidate.id)), &mut |id, found| {
            let record = item_records.next().flatten();
            let Some(MessageRecord { message, from, to, .. }) = found.filter(|found| found.is_in(found.to)) else {
                return Ok(true);
            };
            let Some(seen_mark) = self.seen_mark(&message.from, to)? else { return Ok(true) };
            let is_new = record.is_none_or(|record| !record.is_seen) && id > seen_mark;
            if (is_new || !only_new) && from != account && !has_blocked(storage, account, from)? {
                let is_mention = record.is_none_or(|record| record.cause == ItemCause::Mention);
                items.insert(id, (to, ActivityItem { message, is_mention, is_new, root: None, subject: None }));
            }
            Ok(true)
        })?;
        Ok(items)
    }

    /// Returns `false` if the indexes alone show that a candidate is not wanted.
    fn may_be_wanted(&self, &Candidate { id, is_mentioned, record }: &Candidate) -> bool {
        let Some(ItemRecord { to, cause, is_seen, .. }) = record else { return is_mentioned };
        let is_item = cause == ItemCause::Followed || cause == ItemCause::Mention && is_mentioned;
        is_item && (!self.only_new || !is_seen && self.seen_marks.get(&to).is_some_and(|seen| id > *seen))
    }

    /// Returns how far the account has seen the chat of a message, or `None` if that chat is not searched.
    fn seen_mark(&self, from: &Name, to: AccountId) -> Result<Option<MessageId>, S::Error> {
        if to != self.account || self.only_new {
            return Ok(self.seen_marks.get(&to).copied());
        }
        self.storage.first_account_named(from)?.map(|partner| self.storage.read_up_to(to, partner)).transpose()
    }
}

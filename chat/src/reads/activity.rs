//! Answers `activity`. It merges three kinds of index, the newest first: the mentions of the account, those of each of its rooms, and its
//! [`ItemRecord`]s. None of them has a text, and each item is checked against the present memberships, messages and blocks.

use std::collections::{BTreeMap, BinaryHeap};

use bytes::BytesMut;

use crate::requests::choices::has_blocked;
use crate::requests::threads::links::find_root;
use crate::{
    AccountId, ActivityRequest, DataLine, IdRange, ItemCause, ItemRecord, Message, MessageId, Name, Storage, Text,
    shorten,
};

/// The work after which a query ends, in rows that are read.
const WORK_MAX: usize = 1_000;
/// The work that is counted for each message that is examined, and in addition for each that is returned.
const WORK_PER_CANDIDATE: usize = 4;
const WORK_PER_ITEM: usize = 16;
/// The most bytes that are shown of an item's text, and of its root.
const TEXT_BYTES_MAX: usize = 400;
const ROOT_BYTES_MAX: usize = 120;

/// The first part of the answer to an `activity` request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ActivityPage {
    /// The items, the newest first.
    pub items: Vec<ActivityItem>,
    /// The number of messages that were examined.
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

/// The newest unvisited message of each source, with the smallest id that the source may return.
#[derive(Default)]
struct Merge(BinaryHeap<(MessageId, Source, MessageId)>);

impl Merge {
    fn add<S: Storage>(&mut self, storage: &S, source: Source, range: IdRange) -> Result<(), S::Error> {
        let newest = match source {
            Source::Records(account) => storage.item_records(account, range, 1)?.pop().map(|record| record.id),
            Source::Mentions(of) => storage.mentions(of, range, 1)?.pop(),
        };
        self.0.extend(newest.map(|id| (id, source, range.from)));
        Ok(())
    }

    /// Takes the newest message, and returns whether an index of mentions has it.
    fn take<S: Storage>(&mut self, storage: &S) -> Result<Option<(MessageId, bool)>, S::Error> {
        let Some(&(newest, first, _)) = self.0.peek() else { return Ok(None) };
        while let Some(&(_, source, from)) = self.0.peek().filter(|(id, ..)| *id == newest) {
            self.0.pop();
            self.add(storage, source, IdRange::new(from, newest.previous()))?;
        }
        Ok(Some((newest, matches!(first, Source::Mentions(_)))))
    }
}

pub(super) fn activity<S: Storage>(
    storage: &S,
    account: AccountId,
    only_room: Option<AccountId>,
    ActivityRequest { range, limit, only_new }: ActivityRequest,
) -> Result<ActivityPage, S::Error> {
    let after = |id: MessageId| IdRange::new(range.from.max(id.next()), range.to);
    let mut merge = Merge::default();
    let mut seen_marks = BTreeMap::new();
    for (room, member) in storage.rooms_of(account, usize::MAX)? {
        let Some(newest) = storage.room(room)?.map(|room| room.newest) else { continue };
        if newest < range.from || only_room.is_some_and(|only| only != room) {
            continue;
        }
        let seen = storage.seen_mark(room, account)?.unwrap_or(member.read);
        let skipped = if only_new { seen } else { MessageId(0) };
        if newest > skipped {
            seen_marks.insert(room, seen);
            merge.add(storage, Source::Mentions(room), after(skipped.max(MessageId(member.joined))))?;
        }
    }
    let own = if only_new { after(seen_marks.values().min().copied().unwrap_or(MessageId::MAX)) } else { range };
    merge.add(storage, Source::Mentions(account), own)?;
    merge.add(storage, Source::Records(account), own)?;

    let mut search = Search { storage, account, only_new, seen_marks, work: 0 };
    let mut page = ActivityPage::default();
    while page.items.len() < limit
        && search.work < WORK_MAX
        && let Some((id, is_mentioned)) = merge.take(storage)?
    {
        page.items.extend(search.examine(id, is_mentioned)?);
        page.examined += 1;
        page.next = (!merge.0.is_empty()).then_some(id);
    }
    Ok(page)
}

struct Search<'a, S> {
    storage: &'a S,
    account: AccountId,
    only_new: bool,
    /// The rooms that can have items, each with the id up to which those are seen.
    seen_marks: BTreeMap<AccountId, MessageId>,
    work: usize,
}

impl<S: Storage> Search<'_, S> {
    /// Returns the item for a message, if it is one of those that are wanted.
    fn examine(&mut self, id: MessageId, is_mentioned: bool) -> Result<Option<ActivityItem>, S::Error> {
        let Self { storage, account, only_new, .. } = *self;
        self.work += WORK_PER_CANDIDATE;
        let record = storage.item_record(account, id)?;
        let (cause, is_seen) =
            record.map_or((ItemCause::Mention, false), |ItemRecord { cause, is_seen, .. }| (cause, is_seen));
        let is_item = cause == ItemCause::Followed || cause == ItemCause::Mention && is_mentioned;
        if !is_item || only_new && is_seen {
            return Ok(None);
        }
        let Some((from, to)) = storage.sender_and_recipient(id)? else { return Ok(None) };
        let Some(seen_mark) = self.seen_mark(from, to)? else { return Ok(None) };
        let is_new = !is_seen && id > seen_mark;
        if only_new && !is_new || from == account || has_blocked(storage, account, from)? {
            return Ok(None);
        }
        let Some(mut message) = storage.message_in_mailbox(to, id)? else { return Ok(None) };
        self.work += WORK_PER_ITEM;
        let root = Some(find_root(storage, id, &mut self.work)?).filter(|root| *root != id);
        let subject = root.map_or(Ok(None), |root| storage.message_in_mailbox(to, root))?;
        let subject = subject.map(|root| (root.from, shorten(root.text.as_str(), ROOT_BYTES_MAX)));
        // A reply mentions the author of its original. Without a record, only the text tells that from a name.
        let is_mention = cause == ItemCause::Mention && (root.is_none() || message.text.as_str().contains(['@', '＠']));
        message.text = Text::from_stored(&shorten(message.text.as_str(), TEXT_BYTES_MAX));
        Ok(Some(ActivityItem { message, is_mention, is_new, root, subject }))
    }

    /// Returns how far the account has seen the chat of a message, or `None` if that chat is not searched.
    fn seen_mark(&self, from: AccountId, to: AccountId) -> Result<Option<MessageId>, S::Error> {
        if to != self.account || self.only_new {
            return Ok(self.seen_marks.get(&to).copied());
        }
        let Some(name) = self.storage.name_of(from)? else { return Ok(None) };
        self.storage.first_account_named(&name)?.map(|partner| self.storage.read_up_to(to, partner)).transpose()
    }
}

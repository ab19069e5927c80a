//! Answers `thread` and `threads`.

use std::collections::{BTreeMap, BTreeSet};

use bytes::BytesMut;

use crate::core::context::{OrRefused, Refused};
use crate::core::followers::record_of_walked;
use crate::core::threads::{KnownLinks, find_mailbox, find_root, reply_page, select, walk};
use crate::core::visible::Reach;
use crate::grammar::{DataLine, ErrCode, Millis};
use crate::limits::THREAD_WALK_MAX;
use crate::storage::{HistoryPage, Storage};
use crate::types::{AccountId, MessageId, Name};

/// The details name up to so many senders, from so many of the newest replies.
const NAMES_MAX: usize = 5;
const NAMED_REPLIES_MAX: usize = 50;

/// A thread, as `threads` lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ThreadSummary {
    /// The first message, which may be gone.
    pub root: MessageId,
    /// The number of replies.
    pub replies: u64,
    /// The details, if they were requested.
    pub details: Option<ThreadDetails>,
}

/// Who takes part in a thread.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ThreadDetails {
    /// Whether the account that asks follows the thread.
    pub is_following: bool,
    /// The id and the time of the newest reply.
    pub newest: Option<(MessageId, Millis)>,
    /// The senders of the newest replies, the latest first.
    pub names: Vec<Name>,
}

impl ThreadSummary {
    /// Appends the thread's lines to `out`.
    pub fn write(&self, out: &mut BytesMut) {
        let Self { root, replies, .. } = *self;
        DataLine::Thread { root, replies }.write(out);
        if let Some(ThreadDetails { is_following, newest, ref names }) = self.details {
            let (newest, time) = newest.unzip();
            DataLine::ThreadDetails {
                root,
                is_following,
                newest,
                time,
                names: names.iter().map(Name::as_str).collect(),
            }
            .write(out);
        }
    }
}

/// A page of a thread.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ThreadPage {
    /// The first message, which may be gone.
    pub root: MessageId,
    /// The account or room that stores the messages.
    pub mailbox: AccountId,
    /// The messages.
    pub ids: Vec<MessageId>,
    /// The position of the next page, if there is one.
    pub next: Option<MessageId>,
}

/// Selects a page of the thread that contains `id`. It may be in a public room that the account has not joined.
pub(crate) fn thread<S: Storage>(
    storage: &S,
    account: AccountId,
    id: MessageId,
    page: HistoryPage<MessageId>,
    limit: usize,
) -> OrRefused<ThreadPage, S> {
    let mailbox = find_mailbox(storage, account, Reach::Public, id, &mut 0)?.ok_or(Refused(ErrCode::NoSuchMessage))?;
    let root = find_root(storage, id, &mut 0)?;
    // One more than the limit shows whether there is another page.
    let mut candidates = BTreeSet::from_iter(reply_page(storage, root, page, limit + 1)?);
    candidates.insert(root);
    let has_more = select(&candidates, page, limit + 1).len() > limit;
    let selected = select(&candidates, page, limit);
    let edge = match page {
        HistoryPage::Before(_) => selected.first(),
        HistoryPage::After(_) => selected.last(),
    };
    let next = edge.copied().filter(|_| has_more);
    Ok(ThreadPage { root, mailbox, ids: keep_visible(storage, mailbox, selected)?, next })
}

/// Counts the replies in the threads of the first of `ids`, until it has done about as much work as one long thread takes.
pub(crate) fn reply_counts<S: Storage>(
    storage: &S,
    account: AccountId,
    ids: &[MessageId],
    with_details: bool,
) -> Result<(Vec<ThreadSummary>, Vec<MessageId>), S::Error> {
    let mut counts = Vec::new();
    let mut rest = BTreeSet::from_iter(ids.iter().copied());
    let mut work = 0;
    let links = KnownLinks::read(storage, ids)?;
    let mut mailboxes = BTreeMap::new();
    storage.visit_records(ids, &mut |id, record| {
        let mailbox = record.map_or(Ok(None), |record| Reach::Joined.mailbox_of(storage, account, &record))?;
        mailboxes.extend(mailbox.map(|mailbox| (id, mailbox)));
        Ok(true)
    })?;
    while work < THREAD_WALK_MAX
        && let Some(id) = rest.pop_first()
    {
        let mailbox = match mailboxes.get(&id) {
            Some(mailbox) => Some(*mailbox),
            None => find_mailbox(storage, account, Reach::Joined, id, &mut work)?,
        };
        let Some(mailbox) = mailbox else { continue };
        let root = links.find_root(storage, id, &mut work)?;
        let mut replies = walk(storage, root)?;
        work += replies.len();
        rest.retain(|other| replies.binary_search(other).is_err());
        // A room has all of its stored messages, but an account can erase its own copy of a direct message.
        if mailbox == account {
            replies = keep_visible(storage, mailbox, replies)?;
        }
        let details =
            with_details.then(|| details(storage, account, mailbox, root, &replies, &mut work)).transpose()?;
        if with_details || !replies.is_empty() {
            counts.push(ThreadSummary { root, replies: replies.len() as u64, details });
        }
    }
    Ok((counts, rest.into_iter().collect()))
}

/// `replies` are those that the walk has found. Adds the number of rows that it reads to `work`.
fn details<S: Storage>(
    storage: &S,
    account: AccountId,
    mailbox: AccountId,
    root: MessageId,
    replies: &[MessageId],
    work: &mut usize,
) -> Result<ThreadDetails, S::Error> {
    let all_replies = (replies.len() < THREAD_WALK_MAX).then_some(replies);
    let is_following =
        mailbox != account && record_of_walked(storage, mailbox, root, all_replies, work)?.followers.contains(&account);
    let mut details = ThreadDetails { is_following, ..ThreadDetails::default() };
    let mut newest = BTreeSet::from_iter(replies.iter().rev().take(NAMED_REPLIES_MAX).copied());
    if all_replies.is_none() {
        newest.extend(storage.replies(root, HistoryPage::Before(MessageId::MAX), NAMED_REPLIES_MAX)?);
    }
    storage.visit_records(&Vec::from_iter(newest.into_iter().rev().take(NAMED_REPLIES_MAX)), &mut |id, record| {
        *work += 1;
        if let Some(reply) = record.filter(|record| record.is_in(mailbox)).map(|record| record.message) {
            details.newest.get_or_insert((id, reply.time));
            if !details.names.contains(&reply.from) {
                details.names.push(reply.from);
            }
        }
        Ok(details.names.len() < NAMES_MAX)
    })?;
    Ok(details)
}

fn keep_visible<S: Storage>(storage: &S, mailbox: AccountId, ids: Vec<MessageId>) -> Result<Vec<MessageId>, S::Error> {
    let mut visible = Vec::new();
    storage.visit_records(&ids, &mut |id, record| {
        visible.extend(record.filter(|record| record.is_in(mailbox)).map(|_| id));
        Ok(true)
    })?;
    Ok(visible)
}

//! Answers `thread` and `threads`.
//!
//! A *thread* is a message that is no reply, its *root*, together with its replies and the replies to those. The state only links each
//! reply to its original, so a read walks these links. The walk ends after [`THREAD_WALK_MAX`] replies; from there on, a thread has only
//! the direct replies to its root. An erased message loses its link, and so becomes the root of its own replies.

use std::collections::{BTreeMap, BTreeSet};

use crate::limits::{QUERY_PAGE_MESSAGES, THREAD_WALK_MAX};
use crate::requests::visible::visible_message;
use crate::rules::{OrRefused, Refused, catch_refusal};
use crate::{AccountId, Answer, ErrCode, HistoryPage, MessageId, Storage};

/// Selects a page of the thread that contains `id`.
pub(super) fn thread<S: Storage>(
    storage: &S,
    account: AccountId,
    id: MessageId,
    page: HistoryPage<MessageId>,
    limit: usize,
) -> OrRefused<Answer, S> {
    let mailbox = find_mailbox(storage, account, id, &mut 0)?.ok_or(Refused(ErrCode::NoSuchMessage))?;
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
    Ok(Answer::Thread { root, mailbox, ids: keep_visible(storage, mailbox, selected)?, next })
}

/// Counts the replies in the threads of the first of `ids`, until it has done about as much work as one long thread takes.
pub(super) fn reply_counts<S: Storage>(storage: &S, account: AccountId, ids: &[MessageId]) -> Result<Answer, S::Error> {
    let mut counts = Vec::new();
    let mut rest = BTreeSet::from_iter(ids.iter().copied());
    let mut work = 0;
    while work < THREAD_WALK_MAX
        && let Some(id) = rest.pop_first()
    {
        let Some(mailbox) = find_mailbox(storage, account, id, &mut work)? else { continue };
        let root = find_root(storage, id, &mut work)?;
        let mut replies = walk(storage, root)?;
        work += replies.len();
        rest.retain(|other| replies.binary_search(other).is_err());
        // A room has all of its stored messages, but an account can erase its own copy of a direct message.
        if mailbox == account {
            replies = keep_visible(storage, mailbox, replies)?;
        }
        if !replies.is_empty() {
            counts.push((root, replies.len() as u64));
        }
    }
    Ok(Answer::ReplyCounts { counts, rest: rest.into_iter().collect() })
}

/// Returns a page of the replies in the thread of `root`, in ascending order, whoever may see them.
pub(super) fn reply_page<S: Storage>(
    storage: &S,
    root: MessageId,
    page: HistoryPage<MessageId>,
    limit: usize,
) -> Result<Vec<MessageId>, S::Error> {
    let mut replies = BTreeSet::from_iter(walk(storage, root)?);
    replies.extend(storage.replies(root, page, limit)?);
    Ok(select(&replies, page, limit))
}

/// Returns the oldest replies of any depth below `root`, in ascending order.
fn walk<S: Storage>(storage: &S, root: MessageId) -> Result<Vec<MessageId>, S::Error> {
    let next_reply = |original, after| {
        storage.replies(original, HistoryPage::After(after), 1).map(|found| found.first().map(|id| (*id, original)))
    };
    // The oldest unvisited reply to each visited message, with that message.
    let mut pending = BTreeMap::from_iter(next_reply(root, root)?);
    let mut found = Vec::new();
    while found.len() < THREAD_WALK_MAX
        && let Some((id, original)) = pending.pop_first()
    {
        found.push(id);
        pending.extend(next_reply(original, id)?);
        pending.extend(next_reply(id, id)?);
    }
    Ok(found)
}

/// Follows the links from `id` to its root, and adds the number of steps to `work`.
fn find_root<S: Storage>(storage: &S, mut id: MessageId, work: &mut usize) -> Result<MessageId, S::Error> {
    for _ in 0..THREAD_WALK_MAX {
        let Some(original) = storage.original(id)? else { break };
        id = original;
        *work += 1;
    }
    Ok(id)
}

/// Returns the mailbox in which `account` sees `id`, or else one of its first replies. Adds the number of messages that it reads to `work`.
fn find_mailbox<S: Storage>(
    storage: &S,
    account: AccountId,
    id: MessageId,
    work: &mut usize,
) -> Result<Option<AccountId>, S::Error> {
    for id in std::iter::once(id).chain(storage.replies(id, HistoryPage::After(id), QUERY_PAGE_MESSAGES)?) {
        *work += 1;
        if let Ok(seen) = catch_refusal(visible_message(storage, account, id))? {
            return Ok(Some(if seen.message.to.is_room() { seen.to } else { account }));
        }
    }
    Ok(None)
}

fn keep_visible<S: Storage>(storage: &S, mailbox: AccountId, ids: Vec<MessageId>) -> Result<Vec<MessageId>, S::Error> {
    let mut visible = Vec::new();
    for id in ids {
        if storage.message_in_mailbox(mailbox, id)?.is_some() {
            visible.push(id);
        }
    }
    Ok(visible)
}

/// Returns a page of `ids`, in ascending order.
fn select(ids: &BTreeSet<MessageId>, page: HistoryPage<MessageId>, limit: usize) -> Vec<MessageId> {
    let mut selected: Vec<MessageId> = match page {
        HistoryPage::Before(before) => ids.range(..before).rev().take(limit).copied().collect(),
        HistoryPage::After(after) => ids.iter().copied().filter(|id| *id > after).take(limit).collect(),
    };
    selected.sort_unstable();
    selected
}

//! Finds the root and the replies of a thread.
//!
//! A *thread* is a message that is no reply, its *root*, together with its replies and the replies to those. The state only links each
//! reply to its original, so a read walks these links. The walk ends after [`THREAD_WALK_MAX`] replies; from there on, a thread has only
//! the direct replies to its root. An erased message loses its link, and so becomes the root of its own replies. Storing each reply's root
//! instead would need a rewrite of all earlier replies.

use std::collections::{BTreeMap, BTreeSet};

use crate::limits::{QUERY_PAGE_MESSAGES, THREAD_WALK_MAX};
use crate::requests::visible::visible_message;
use crate::rules::context::catch_refusal;
use crate::{AccountId, HistoryPage, MessageId, Storage};

/// Returns a page of the replies in the thread of `root`, in ascending order, whoever may see them.
pub(crate) fn reply_page<S: Storage>(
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
pub(crate) fn walk<S: Storage>(storage: &S, root: MessageId) -> Result<Vec<MessageId>, S::Error> {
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
pub(crate) fn find_root<S: Storage>(storage: &S, mut id: MessageId, work: &mut usize) -> Result<MessageId, S::Error> {
    for _ in 0..THREAD_WALK_MAX {
        let Some(original) = storage.original(id)? else { break };
        id = original;
        *work += 1;
    }
    Ok(id)
}

/// Returns the mailbox in which `account` sees `id`, or else one of its first replies. Adds the number of messages that it reads to `work`.
pub(crate) fn find_mailbox<S: Storage>(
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

/// Returns a page of `ids`, in ascending order.
pub(crate) fn select(ids: &BTreeSet<MessageId>, page: HistoryPage<MessageId>, limit: usize) -> Vec<MessageId> {
    let mut selected: Vec<MessageId> = match page {
        HistoryPage::Before(before) => ids.range(..before).rev().take(limit).copied().collect(),
        HistoryPage::After(after) => ids.iter().copied().filter(|id| *id > after).take(limit).collect(),
    };
    selected.sort_unstable();
    selected
}

//! Finds the root and the replies of a thread.
//!
//! A *thread* is a message that is no reply, its *root*, together with its replies and the replies to those. The state only links each
//! reply to its original, so a read walks these links. The walk ends after [`THREAD_WALK_MAX`] replies; from there on, a thread has only
//! the direct replies to its root. An erased message loses its link, and so becomes the root of its own replies. Storing each reply's root
//! instead would need a rewrite of all earlier replies.

use std::collections::{BTreeMap, BTreeSet};

use super::visible::Reach;
use crate::limits::{QUERY_PAGE_MESSAGES, THREAD_WALK_MAX};
use crate::storage::{HistoryPage, Storage};
use crate::types::{AccountId, MessageId};

/// How many replies to one message a walk reads at a time.
const WALK_STEP: usize = 16;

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
    // The last reply of a full step comes with its original, which may have more.
    let next_replies = |original, after| -> Result<_, S::Error> {
        let replies = storage.replies(original, HistoryPage::After(after), WALK_STEP)?;
        Ok(replies.into_iter().zip(1..).map(move |(id, count)| (id, (count == WALK_STEP).then_some(original))))
    };
    let mut pending = BTreeMap::from_iter(next_replies(root, root)?);
    let mut found = Vec::new();
    while found.len() < THREAD_WALK_MAX
        && let Some((id, unfinished)) = pending.pop_first()
    {
        found.push(id);
        if let Some(original) = unfinished {
            pending.extend(next_replies(original, id)?);
        }
        pending.extend(next_replies(id, id)?);
    }
    Ok(found)
}

/// Follows the links from `id` to its root, and adds the number of steps to `work`.
pub(crate) fn find_root<S: Storage>(storage: &S, id: MessageId, work: &mut usize) -> Result<MessageId, S::Error> {
    KnownLinks::default().find_root(storage, id, work)
}

/// The originals of some messages, which were read together.
#[derive(Default)]
pub(crate) struct KnownLinks(BTreeMap<MessageId, Option<MessageId>>);

impl KnownLinks {
    /// Reads the links of these messages and of their originals. Most replies need no more to reach their root.
    pub(crate) fn read<S: Storage>(storage: &S, ids: &[MessageId]) -> Result<Self, S::Error> {
        let mut links = BTreeMap::from_iter(ids.iter().copied().zip(storage.originals(ids)?));
        let unknown = BTreeSet::from_iter(links.values().flatten().copied().filter(|id| !links.contains_key(id)));
        let unknown = Vec::from_iter(unknown);
        links.extend(unknown.iter().copied().zip(storage.originals(&unknown)?));
        Ok(Self(links))
    }

    /// Like [`find_root`], but reads only the links that are not known.
    pub(crate) fn find_root<S: Storage>(
        &self,
        storage: &S,
        mut id: MessageId,
        work: &mut usize,
    ) -> Result<MessageId, S::Error> {
        for _ in 0..THREAD_WALK_MAX {
            let original = self.0.get(&id).map_or_else(|| storage.original(id), |known| Ok(*known))?;
            let Some(original) = original else { break };
            id = original;
            *work += 1;
        }
        Ok(id)
    }
}

/// Returns the mailbox in which `account` sees `id`, or else one of its first replies. Adds the number of messages that it reads to `work`.
pub(crate) fn find_mailbox<S: Storage>(
    storage: &S,
    account: AccountId,
    reach: Reach,
    id: MessageId,
    work: &mut usize,
) -> Result<Option<AccountId>, S::Error> {
    let mut ids = storage.replies(id, HistoryPage::After(id), QUERY_PAGE_MESSAGES)?;
    ids.insert(0, id);
    let mut mailbox = None;
    storage.visit_records(&ids, &mut |_, record| {
        *work += 1;
        mailbox = record.map_or(Ok(None), |record| reach.mailbox_of(storage, account, &record))?;
        Ok(mailbox.is_none())
    })?;
    Ok(mailbox)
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

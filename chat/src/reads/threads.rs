//! Answers `thread` and `threads`.

use std::collections::BTreeSet;

use crate::limits::THREAD_WALK_MAX;
use crate::requests::threads::links::{find_mailbox, find_root, reply_page, select, walk};
use crate::rules::{OrRefused, Refused};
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

fn keep_visible<S: Storage>(storage: &S, mailbox: AccountId, ids: Vec<MessageId>) -> Result<Vec<MessageId>, S::Error> {
    let mut visible = Vec::new();
    for id in ids {
        if storage.message_in_mailbox(mailbox, id)?.is_some() {
            visible.push(id);
        }
    }
    Ok(visible)
}

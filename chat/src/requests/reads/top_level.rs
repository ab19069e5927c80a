//! Selects the *top-level* messages of a room: those that are no replies, and the replies that were broadcast. If the root of a thread is
//! gone, its oldest reply takes that place, so that the thread can still be opened.
//!
//! There is no index of these messages, because every plain message would pay for it. A query skips replies for a bounded time instead.

use std::collections::{BTreeMap, BTreeSet};

use super::imports::QuietMessages;
use crate::core::context::{OrRefused, catch_refusal};
use crate::core::membership::room_and_membership;
use crate::core::rights::{Deed, room_for};
use crate::limits::UNREAD_MAX;
use crate::storage::{HistoryPage, Storage, UnreadKind, UnreadTally};
use crate::types::{AccountId, MessageId, Name};

/// The number of messages that one query examines.
const SCAN_MAX: usize = 500;
/// The fewest messages that are examined together.
const BATCH_MIN: usize = 8;

/// Selects up to `limit` top-level messages, beginning with those next to the page's position. The room may be a public one
/// that the account has not joined.
pub(crate) fn top_level<S: Storage>(
    storage: &S,
    account: AccountId,
    name: &Name,
    page: HistoryPage,
    limit: usize,
) -> OrRefused<(AccountId, Vec<MessageId>, Option<MessageId>), S> {
    let room = room_for(storage, account, Deed::LookInto, name)?;
    let stored = storage.history(room.id, None, page, SCAN_MAX + 1)?;
    let mut candidates = stored.clone();
    if let HistoryPage::Before(_) = page {
        candidates.reverse();
    }
    let mut unexamined = &candidates[..candidates.len().min(SCAN_MAX)];
    let mut ids = Vec::new();
    let mut last = None;
    while ids.len() < limit && !unexamined.is_empty() {
        let batch;
        (batch, unexamined) = unexamined.split_at((limit - ids.len()).max(BATCH_MIN).min(unexamined.len()));
        ids.extend(keep_top_level(storage, batch, &stored)?);
        last = batch.last().copied();
    }
    if ids.len() >= limit {
        ids.truncate(limit);
        last = ids.last().copied();
    }
    Ok((room.id, ids, last.filter(|id| Some(id) != candidates.last())))
}

/// Counts the unread top-level messages in the first of these rooms. `begun` is the unfinished tally of the first one.
pub(crate) fn count_unread<S: Storage>(
    storage: &S,
    account: AccountId,
    rooms: &[Name],
    mut begun: Option<UnreadTally>,
) -> Result<(Vec<u64>, Option<UnreadTally>), S::Error> {
    let mut counts = Vec::new();
    let mut left = SCAN_MAX;
    for name in rooms {
        let begun = begun.take();
        let Ok((room, member)) = catch_refusal(room_and_membership(storage, account, name))? else {
            counts.push(0);
            continue;
        };
        let cached =
            storage.cached_tally(room.id, account, UnreadKind::TopLevel).filter(|tally| tally.read == member.read);
        let mut tally = cached.or(begun).unwrap_or(UnreadTally { read: member.read, up_to: member.read, count: 0 });
        let is_finished = |tally: &UnreadTally| tally.up_to >= room.newest || tally.count == UNREAD_MAX;
        if !is_finished(&tally) {
            left -= extend_tally(storage, account, room.id, &mut tally, left)?;
            // A tally that has left the cache may include a message that was erased since.
            if cached.is_some() || begun.is_none() {
                storage.cache_tally(room.id, account, UnreadKind::TopLevel, tally);
            }
        }
        if !is_finished(&tally) {
            return Ok((counts, Some(tally)));
        }
        counts.push(tally.count);
    }
    Ok((counts, None))
}

/// Adds up to `limit` further messages to a tally. Returns how many it has examined.
fn extend_tally<S: Storage>(
    storage: &S,
    account: AccountId,
    room: AccountId,
    tally: &mut UnreadTally,
    limit: usize,
) -> Result<usize, S::Error> {
    let quiet = QuietMessages::of(storage, room)?;
    let ids = storage.history(room, None, HistoryPage::After(tally.up_to), limit)?;
    let written_here = Vec::from_iter(ids.iter().copied().filter(|id| !quiet.contains(room, *id)));
    storage.visit_records(&keep_top_level(storage, &written_here, &ids)?, &mut |_, record| {
        tally.count += u64::from(record.is_some_and(|record| record.from != account));
        Ok(tally.count < UNREAD_MAX)
    })?;
    tally.up_to = ids.last().copied().unwrap_or(tally.up_to);
    tally.up_to = quiet.range_with(room, tally.up_to).map_or(tally.up_to, |imported| imported.to);
    Ok(ids.len())
}

/// Returns the top-level messages among `ids`, in their order. `stored` are messages that are known to exist, in ascending order.
fn keep_top_level<S: Storage>(
    storage: &S,
    ids: &[MessageId],
    stored: &[MessageId],
) -> Result<Vec<MessageId>, S::Error> {
    let originals = ids.iter().zip(storage.originals(ids)?);
    let mut replies = BTreeMap::from_iter(originals.filter_map(|(id, original)| Some((*id, original?))));
    for broadcast in storage.broadcasts(&Vec::from_iter(replies.keys().copied()))? {
        replies.remove(&broadcast);
    }
    let uncertain = BTreeSet::from_iter(replies.values().copied().filter(|id| stored.binary_search(id).is_err()));
    storage.visit_records(&Vec::from_iter(uncertain), &mut |original, record| {
        if record.is_none()
            && let Some(substitute) = storage.replies(original, HistoryPage::After(original), 1)?.pop()
        {
            replies.remove(&substitute);
        }
        Ok(true)
    })?;
    Ok(ids.iter().copied().filter(|id| !replies.contains_key(id)).collect())
}

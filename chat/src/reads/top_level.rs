//! Selects the *top-level* messages of a room: those that are no replies, and the replies that were broadcast. If the root of a thread is
//! gone, its oldest reply takes that place, so that the thread can still be opened.
//!
//! There is no index of these messages, because every plain message would pay for it. A query skips replies for a bounded time instead.

use std::collections::BTreeMap;

use super::imports::QuietMessages;
use crate::limits::UNREAD_MAX;
use crate::requests::rooms::membership::room_and_membership;
use crate::rules::context::{OrRefused, catch_refusal};
use crate::{AccountId, HistoryPage, MessageId, Name, Storage, UnreadKind, UnreadTally};

/// The number of messages that one query examines.
const SCAN_MAX: usize = 500;

/// Selects up to `limit` top-level messages, beginning with those next to the page's position.
pub(super) fn top_level<S: Storage>(
    storage: &S,
    account: AccountId,
    name: &Name,
    page: HistoryPage,
    limit: usize,
) -> OrRefused<(AccountId, Vec<MessageId>, Option<MessageId>), S> {
    let (room, _) = room_and_membership(storage, account, name)?;
    let mut candidates = storage.history(room.id, None, page, SCAN_MAX + 1)?;
    if let HistoryPage::Before(_) = page {
        candidates.reverse();
    }
    let mut substitutes = BTreeMap::new();
    let mut ids = Vec::new();
    let mut next = None;
    for &id in candidates.iter().take(SCAN_MAX) {
        if is_top_level(storage, id, &mut substitutes)? {
            ids.push(id);
        }
        next = Some(id).filter(|id| Some(id) != candidates.last());
        if ids.len() >= limit {
            break;
        }
    }
    Ok((room.id, ids, next))
}

/// Counts the unread top-level messages in the first of these rooms. `begun` is the unfinished tally of the first one.
pub(super) fn count_unread<S: Storage>(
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
    let mut substitutes = BTreeMap::new();
    let ids = storage.history(room, None, HistoryPage::After(tally.up_to), limit)?;
    for &id in &ids {
        let is_unread = !quiet.contains(room, id)
            && is_top_level(storage, id, &mut substitutes)?
            && storage.sender_and_recipient(id)?.is_some_and(|(from, _)| from != account);
        tally.count = UNREAD_MAX.min(tally.count + u64::from(is_unread));
        tally.up_to = id;
    }
    tally.up_to = quiet.range_with(room, tally.up_to).map_or(tally.up_to, |imported| imported.to);
    Ok(ids.len())
}

/// `substitutes` remembers for each original which reply has taken its place, if any.
fn is_top_level<S: Storage>(
    storage: &S,
    id: MessageId,
    substitutes: &mut BTreeMap<MessageId, Option<MessageId>>,
) -> Result<bool, S::Error> {
    let Some(original) = storage.original_unless_broadcast(id)? else { return Ok(true) };
    let substitute = match substitutes.get(&original) {
        Some(known) => *known,
        None if storage.sender_and_recipient(original)?.is_some() => None,
        None => storage.replies(original, HistoryPage::After(original), 1)?.pop(),
    };
    substitutes.insert(original, substitute);
    Ok(substitute == Some(id))
}

//! Selects the *top-level* messages of a room: those that are no replies, and the replies that were broadcast. If the root of a thread is
//! gone, its oldest reply takes that place, so that the thread can still be opened.
//!
//! There is no index of these messages, because every plain message would pay for it. A query skips replies for a bounded time instead.

use std::collections::BTreeMap;

use super::imports::QuietMessages;
use crate::requests::rooms::membership::room_and_membership;
use crate::rules::context::OrRefused;
use crate::{AccountId, Answer, HistoryPage, MessageId, Name, Storage};

/// The number of messages that one query examines.
const SCAN_MAX: usize = 500;

/// Selects up to `limit` top-level messages, beginning with those next to the page's position. With `only_unread`, the page must be one
/// before a position, and has only the messages that `chats` counts.
pub(super) fn top_level<S: Storage>(
    storage: &S,
    account: AccountId,
    name: &Name,
    page: HistoryPage,
    limit: usize,
    only_unread: bool,
) -> OrRefused<Answer, S> {
    let (room, member) = room_and_membership(storage, account, name)?;
    let mut candidates = storage.history(room.id, None, page, SCAN_MAX + 1)?;
    candidates.retain(|id| !only_unread || *id > member.read);
    if let HistoryPage::Before(_) = page {
        candidates.reverse();
    }
    let quiet = QuietMessages::of(storage, room.id)?;
    let is_unread = |id| -> Result<bool, S::Error> {
        Ok(!quiet.contains(room.id, id) && storage.sender_and_recipient(id)?.is_some_and(|(from, _)| from != account))
    };
    let mut substitutes = BTreeMap::new();
    let mut ids = Vec::new();
    let mut next = None;
    for &id in candidates.iter().take(SCAN_MAX) {
        if is_top_level(storage, id, &mut substitutes)? && (!only_unread || is_unread(id)?) {
            ids.push(id);
        }
        next = Some(id).filter(|id| Some(id) != candidates.last());
        if ids.len() >= limit {
            break;
        }
    }
    Ok(Answer::TopLevel { room: room.id, ids, next })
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

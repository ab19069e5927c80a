//! Answers the steps of a `find` request.
//!
//! A search index, kept apart from the state, proposes candidates and says how far it reaches. Each candidate is then read from the state,
//! which decides whether the account can see it, and whether it still has the words. Messages that are not indexed yet are searched in the
//! state itself.

use crate::core::context::OrRefused;
use crate::core::rights::{Deed, room_for};
use crate::requests::find::{SEARCH_RESULTS_MAX, SearchQuery, SearchScope};
use crate::storage::{HistoryPage, HistoryPosition, Storage};
use crate::types::{AccountId, MessageId, Name, Principal};

/// The maximum number of candidates that one step of a search returns.
const STEP_MESSAGES: usize = 1_000;

/// The number of ids that one step of a search may read to find its candidates, in all mailboxes together.
const STEP_IDS: usize = 16_000;

/// The bytes of text after which one step of a search stops. Each candidate adds `MESSAGE_BYTES`, even if the account cannot see it.
const STEP_BYTES: usize = 32 << 10;

const MESSAGE_BYTES: usize = 64;

/// Determines which mailboxes and ids a search by the account `me` has to cover, apart from the further rooms of `in:all`.
pub(crate) fn scope<S: Storage>(storage: &S, me: &Principal, wanted: &SearchQuery) -> OrRefused<SearchScope, S> {
    let mut mailboxes = vec![me.id];
    match &wanted.chat {
        Some(room) if room.is_room() => mailboxes = vec![room_for(storage, me.id, Deed::LookInto, room)?.id],
        Some(_) => {}
        None => mailboxes.extend(storage.rooms_of(me.id, usize::MAX)?.into_iter().map(|(room, _)| room)),
    }
    // A name that no account ever had is that of no message.
    let nobody = AccountId(u64::MAX);
    let first = |name: &Name| storage.first_account_named(name).map(|first| first.unwrap_or(nobody));
    let from = wanted.from.as_ref().map(first).transpose()?;
    let with = wanted.chat.as_ref().filter(|chat| !chat.is_room()).map(first).transpose()?;
    let id_of = |point| if let Some(HistoryPosition::Id(id)) = point { Some(id) } else { None };
    let after = id_of(wanted.after).unwrap_or(MessageId(0));
    let before = id_of(wanted.before).unwrap_or(MessageId::MAX);
    let mut newest = storage.history(me.id, None, HistoryPage::Before(MessageId(u64::MAX)), 1)?.pop();
    for mailbox in &mailboxes {
        newest = newest.max(storage.room(*mailbox)?.map(|room| room.newest));
    }
    let changes = storage.changes_count()?;
    Ok(SearchScope { mailboxes, from, with, after, before, newest: newest.unwrap_or_default(), changes })
}

/// Checks candidates from the front of `ids` until there are enough results, or the byte budget of one step is spent. Returns those that
/// `me` can see and that match, and the ids that are still unchecked.
pub(crate) fn among<S: Storage>(
    storage: &S,
    me: &Principal,
    wanted: &SearchQuery,
    ids: &[MessageId],
) -> Result<(Vec<MessageId>, Vec<MessageId>), S::Error> {
    let mut found = Vec::new();
    let mut bytes = 0;
    let mut checked = 0;
    storage.visit_records(ids, &mut |id, record| {
        checked += 1;
        bytes += MESSAGE_BYTES;
        if let Some(record) = record {
            bytes += record.message.text.as_str().len();
            let facts = || storage.facts(id).inspect(|facts| bytes += MESSAGE_BYTES * facts.count());
            if wanted.reach().mailbox_of(storage, me.id, &record)?.is_some()
                && wanted.is_matched_by(&record.message, &me.name, facts)?
            {
                found.push(id);
            }
        }
        Ok(bytes < STEP_BYTES && found.len() < SEARCH_RESULTS_MAX)
    })?;
    Ok((found, ids[checked..].to_vec()))
}

/// Lists the newest message ids strictly between `after` and `before`, newest first, as candidates of a search. If there may be more, the
/// answer also has the id before which to continue.
pub(crate) fn newest<S: Storage>(
    storage: &S,
    mailboxes: &[AccountId],
    (after, before): (MessageId, MessageId),
) -> Result<(Vec<MessageId>, Option<MessageId>), S::Error> {
    let mut ids = Vec::new();
    let mut known = after;
    let each = (STEP_IDS / mailboxes.len().max(1)).clamp(2, STEP_MESSAGES);
    for mailbox in mailboxes {
        // Most often there are few after the index ends, and an account can have many rooms.
        let mut page = storage.history(*mailbox, None, HistoryPage::After(after), each)?;
        if page.len() < each {
            ids.extend(page.into_iter().filter(|id| *id < before));
            continue;
        }
        page = storage.history(*mailbox, None, HistoryPage::Before(before), each)?;
        // Down to `known`, no mailbox has others.
        if page.len() == each {
            known = known.max(page[0]);
        }
        ids.extend(page.into_iter().filter(|id| *id > after));
    }
    ids.sort_unstable_by_key(|id| std::cmp::Reverse(*id));
    ids.retain(|id| *id >= known);
    let more = ids.get(STEP_MESSAGES - 1).copied().or((known > after).then_some(known));
    ids.truncate(STEP_MESSAGES);
    Ok((ids, more))
}

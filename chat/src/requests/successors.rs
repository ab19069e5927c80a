//! Builds the `created` events that mark where a conversation passes from a deleted account to a new account with the same name,
//! its *successor*.
//!
//! Messages show only names. Without a line between them, the reader could take the new account for the earlier one.

use crate::storage::{HistoryPage, Storage};
use crate::types::{AccountId, ConversationEvent, EventKind, MessageId, Name};

/// The maximum number of such changes of account that one answer to `history` marks. Accounts that exchanged no message with the reader do
/// not count.
const SUCCESSORS_MAX: usize = 16;

/// Returns the `created` event to show before the message `at` between `reader` and `other`. There is one only if this is their first
/// message, and `reader` has messages with an earlier account of the same name.
pub(crate) fn before_message<S: Storage>(
    storage: &S,
    reader: AccountId,
    other: (AccountId, &Name),
    at: MessageId,
) -> Result<Option<ConversationEvent>, S::Error> {
    let newest = storage.history(reader, Some(other.1), HistoryPage::Before(at), 1)?.pop();
    match newest {
        Some(last) if last.0 < other.0.0 => event(storage, reader, other, last, at),
        _ => Ok(None),
    }
}

/// Returns the `created` events for a page of the conversation between `reader` and `name`, in ascending order. `ids` are the messages of
/// the page, which holds at most `limit`.
pub(crate) fn in_page<S: Storage>(
    storage: &S,
    reader: AccountId,
    name: &Name,
    page: HistoryPage,
    ids: &[MessageId],
    limit: usize,
) -> Result<Vec<ConversationEvent>, S::Error> {
    let (from, to) = match (page, ids) {
        (HistoryPage::Before(_), []) => return Ok(Vec::new()),
        (HistoryPage::Before(end), [first, ..]) => (*first, end),
        (HistoryPage::After(start), [.., last]) if ids.len() >= limit => (start, *last),
        (HistoryPage::After(start), _) => (start, MessageId(u64::MAX)),
    };
    let mut events: Vec<ConversationEvent> = Vec::new();
    let mut before = None;
    for id in storage.accounts_ever_named(name, AccountId(from.0), SUCCESSORS_MAX)?.into_iter().filter(|id| id.0 < to.0)
    {
        let last = storage.history(reader, Some(name), HistoryPage::Before(MessageId(id.0)), 1)?.pop();
        let Some(last) = last.filter(|_| id != reader) else { continue };
        if before.replace(last) == Some(last) {
            // Nothing was exchanged with the account in between.
            events.pop();
        }
        events.extend(event(storage, reader, (id, name), last, MessageId(id.0))?);
    }
    Ok(events)
}

/// Builds a `created` event. It carries the time of `last`, the last message exchanged with the earlier account.
fn event<S: Storage>(
    storage: &S,
    reader: AccountId,
    (id, name): (AccountId, &Name),
    last: MessageId,
    at: MessageId,
) -> Result<Option<ConversationEvent>, S::Error> {
    Ok(storage.message_in_mailbox(reader, last)?.map(|last| ConversationEvent {
        at,
        chat: name.clone(),
        time: last.time,
        what: EventKind::Created,
        by: name.clone(),
        value: id.to_string(),
    }))
}

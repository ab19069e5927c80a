//! Answers `deliver` and the steps of a large `ack` from an account's undelivered messages.

use super::batch::{MessageBatch, RenderedMessage};
use super::metadata;
use super::shown::ShownRanges;
use crate::storage::Storage;
use crate::types::{AccountId, IdRange, MessageId};

/// A page of undelivered messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undelivered {
    /// The messages.
    pub messages: Vec<RenderedMessage>,
    /// The number of further ones that the connection has not been sent, or 0 if it was not requested.
    pub left: u64,
    /// Whether the limit on bytes was reached before that on messages, so that the rest needs another read.
    pub cut: bool,
}

pub(crate) fn read<S: Storage>(
    storage: &S,
    account: AccountId,
    shown: &ShownRanges,
    again_after: Option<MessageId>,
    counts_left: bool,
    mut batch: MessageBatch,
) -> Result<Undelivered, S::Error> {
    let wanted = match again_after {
        Some(after) => vec![IdRange::new(after.next(), MessageId::MAX)],
        None => shown.gaps(),
    };
    for range in &wanted {
        batch.fill(
            *range,
            |after, count| storage.undelivered(account, after, count),
            |message| metadata::lines(storage, account, message),
        )?;
    }

    let left = if counts_left { left(storage, account, shown, &batch.messages)? } else { 0 };
    let cut = match batch.messages.last() {
        Some(last) if batch.bytes_left == 0 && batch.messages_left > 0 => has_more(storage, account, &wanted, last.id)?,
        _ => false,
    };
    Ok(Undelivered { messages: batch.messages, left, cut })
}

/// Counts the undelivered messages that are neither in `shown` nor in `messages`.
fn left<S: Storage>(
    storage: &S,
    account: AccountId,
    shown: &ShownRanges,
    messages: &[RenderedMessage],
) -> Result<u64, S::Error> {
    let mut unseen = storage.undelivered_count(account)?;
    for range in shown.ranges_up_to(MessageId::MAX) {
        unseen = unseen.saturating_sub(storage.undelivered_in(account, range)?);
    }
    let seen_now = messages.iter().filter(|message| !shown.covers(message.id)).count() as u64;
    Ok(unseen.saturating_sub(seen_now))
}

/// Whether one of the ranges contains an undelivered message after `last`.
fn has_more<S: Storage>(
    storage: &S,
    account: AccountId,
    ranges: &[IdRange],
    last: MessageId,
) -> Result<bool, S::Error> {
    for range in ranges.iter().filter(|range| range.to > last) {
        let next = storage.undelivered(account, last.max(range.from.previous()), 1)?;
        if next.first().is_some_and(|message| range.contains(message.id)) {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(crate) fn ack_step<S: Storage>(
    storage: &S,
    account: AccountId,
    shown: &ShownRanges,
    to: MessageId,
    limit: usize,
) -> Result<Option<MessageId>, S::Error> {
    let mut left = limit;
    for range in shown.ranges_up_to(to) {
        let mut ids = storage.undelivered_ids(account, range.from.previous(), left)?;
        ids.retain(|id| range.contains(*id));
        left -= ids.len();
        if left == 0 {
            return Ok(ids.pop());
        }
    }
    Ok(None)
}

//! Retention: a message is removed from both mailboxes some time after its delivery. Undelivered messages are kept.
//!
//! If a retention is in force, each delivery receipt leaves a [`Delivery`]: the account, the ids, and the entry. A
//! message is delivered only once. So deliveries do not overlap, and the oldest is the first to expire. The command
//! [`crate::Command::Expire`] removes them from that end, in bounded steps, and says whether there is more. So expiry needs no index over
//! all messages.
//!
//! The time of an entry does not show the age of a delivery, because it is the clock of one machine:
//!   1. A machine starts with the clock of last month. It becomes the leader, and records that Bob has read a message.
//!   2. Its clock is corrected.
//!   3. Now the message that Bob read a minute ago looks a month old.
//!
//! So each `expire` contains an [`AgreedTime`]: a time on which the clocks of a majority agreed, and the index that was applied then. The
//! state keeps some of these dates. A delivery expires when the retention has passed since a date that covers it. So both ends of the
//! interval were agreed on. A date that arrives late or twice changes nothing.
//!
//! The clocks of a majority can all be wrong in the same way: all replicas run on one machine, or no time server was in
//! reach after a power cut. So the time between two steps counts for one part of the retention at most ([`add_date`]).
//! *Price:* time in which the cluster is off hardly counts, and older messages are kept that much longer.
//!
//! The leader stamps the retention on the entry, and no replica reads its own config file. Otherwise:
//!   1. Replica 1 keeps messages for 30 days, replica 2 for 60.
//!   2. Each removes what its own file says.
//!   3. A reader who changes replicas sees messages disappear and return.
//!
//! A message to a room counts as delivered to the room when it is sent. Under a retention it leaves a delivery, too.
//!
//! Messages that were delivered, or sent to a room, while no retention was in force have no record, and are kept. So is
//! the sender's copy of a message that the recipient erased, or that was removed with the recipient's account: only its
//! owner can remove it.
//!
//! Before format 9, rooms had no deliveries, and a delivery could include messages that were delivered earlier: see
//! [`legacy`].

pub(crate) mod legacy;

use super::rooms::messages::remove_messages;
use crate::core::context::ApplyContext;
use crate::core::outcome::Outcome;
use crate::core::versions::erase_direct;
use crate::features::Feature;
use crate::grammar::Millis;
use crate::limits::{EXPIRE_MESSAGES_MAX, RETENTION_PARTS, RETENTION_PAUSE_MS};
use crate::pager::chat_changes;
use crate::storage::{AgreedTime, Delivery, HistoryPage, Storage};
use crate::types::{AccountId, IdRange, Message, MessageId, Room};

/// Returns ranges that contain the account's undelivered messages within `range`, and no other message of its mailbox.
pub(crate) fn undelivered_runs<S: Storage>(
    storage: &S,
    account: AccountId,
    range: IdRange,
) -> Result<Vec<IdRange>, S::Error> {
    let before = |id: MessageId| MessageId(id.0.saturating_sub(1));
    let count = usize::try_from(storage.undelivered_in(account, range)?).unwrap_or(usize::MAX);
    if count == 0 {
        return Ok(Vec::new());
    }
    let ids = storage.undelivered_ids(account, before(range.from), count)?;
    // Neighbours in the mailbox share a range, which saves rows. The search for them is bounded, because any number of
    // other messages can lie between two undelivered ones.
    let mailbox = match ids[..] {
        [first, _, ..] => storage.history(account, None, HistoryPage::After(before(first)), count.saturating_mul(2))?,
        _ => Vec::new(),
    };
    let are_neighbours = |one: &MessageId, next: &MessageId| {
        mailbox.binary_search(one).is_ok_and(|at| mailbox.get(at + 1) == Some(next))
    };
    Ok(ids.chunk_by(are_neighbours).map(|run| IdRange::new(run[0], run[run.len() - 1])).collect())
}

impl AgreedTime {
    /// Limits the index to one that storages can hold (63 bits), and to entries before this one. The entry may contain
    /// any number.
    pub(crate) fn clamped_to(self, newest: MessageId) -> Self {
        Self { time: Millis(self.time.0.min(i64::MAX as u64)), upto: self.upto.min(newest.0) }
    }
}

/// Applies one `expire` command: records the date `now`, and removes a bounded batch of messages whose retention has passed.
pub(crate) fn expire<S: Storage>(
    storage: &mut S,
    now: AgreedTime,
    entry: &mut ApplyContext<'_>,
) -> Result<Outcome, S::Error> {
    let Some(kept) = entry.quota.retention.map(|seconds| seconds.saturating_mul(1_000)) else {
        return Ok(Outcome::Expired { messages: 0, more: false });
    };
    let before = storage.dates()?;
    let dates = add_date(before.clone(), now, kept);
    if dates != before {
        storage.set_dates(&dates)?;
    }
    let over = over(&dates, kept).map_or(0, |date| date.upto);
    expire_oldest(storage, entry, over)
}

/// Removes a bounded batch of the messages that were delivered up to the log index `over`, and then of those sent to rooms up to it.
fn expire_oldest<S: Storage>(storage: &mut S, entry: &mut ApplyContext<'_>, over: u64) -> Result<Outcome, S::Error> {
    let mut messages = 0;
    let mut left = EXPIRE_MESSAGES_MAX;
    let is_exact = storage.has_feature(Feature::ExactRetention);
    let protected = if is_exact { storage.protected_ranges()? } else { Vec::new() };
    while left > 0 {
        let taken = if let Some(delivery) = storage.oldest_delivery()?.filter(|delivery| delivery.at <= over) {
            match storage.room(delivery.account)? {
                Some(room) => expire_room_message(storage, entry, room, &delivery)?,
                None => expire_delivery(storage, entry.index, legacy::narrow(delivery, &protected), left)?,
            }
        } else if let Some(room) = storage.oldest_room()?.filter(|room| room.oldest.0 <= over) {
            if is_exact {
                legacy::expire_unprotected(storage, entry.index, room, &protected, MessageId(over), left)?
            } else {
                expire_from_room(storage, entry.index, room, MessageId(over), left)?
            }
        } else {
            return Ok(Outcome::Expired { messages, more: false });
        };
        messages += taken as u64;
        // To find that nothing is left of a delivery takes time, too.
        left = left.saturating_sub(taken.max(1));
    }
    Ok(Outcome::Expired { messages, more: true })
}

/// Returns the last date that is at least `kept` milliseconds older than the newest one.
fn over(dates: &[AgreedTime], kept: u64) -> Option<AgreedTime> {
    let newest = dates.last()?.time.0;
    dates.iter().rfind(|date| date.time.0.saturating_add(kept) <= newest).copied()
}

/// Adds `now` to the stored dates and thins them out. It keeps the newest, before it two in each of [`RETENTION_PARTS`], and the last
/// expired one. `kept` is the retention in milliseconds.
fn add_date(mut dates: Vec<AgreedTime>, now: AgreedTime, kept: u64) -> Vec<AgreedTime> {
    if dates.last().is_none_or(|newest| newest.upto < now.upto) {
        let part = kept / RETENTION_PARTS;
        shift_dates(&mut dates, now.time, part.max(RETENTION_PAUSE_MS));
        // The newest is replaced if the one before it is near enough.
        if dates.iter().nth_back(1).is_some_and(|before| now.time.0 - before.time.0 < part) {
            dates.pop();
        }
        dates.push(now);
    }
    let first = over(&dates, kept).map_or(0, |over| over.upto);
    dates.retain(|date| date.upto >= first);
    dates
}

/// Shifts all dates so that between 0 and `most` milliseconds lie between the newest one and `now`. Any other difference is taken to mean
/// that the clocks were set.
fn shift_dates(dates: &mut [AgreedTime], now: Millis, most: u64) {
    let newest = dates.last().map_or(0, |newest| newest.time.0);
    let passed = now.0.saturating_sub(newest).min(most);
    for date in dates {
        let age = (newest - date.time.0).saturating_add(passed);
        date.time = Millis(now.0.saturating_sub(age));
    }
}

/// Removes at most `most` messages of a delivery, and the delivery itself when nothing of it is left. Returns the number of removed
/// messages.
fn expire_delivery<S: Storage>(
    storage: &mut S,
    index: u64,
    delivery: Delivery,
    most: usize,
) -> Result<usize, S::Error> {
    let Delivery { at, n, account, range, .. } = delivery;
    // Most deliveries are of one message.
    let ids = usize::try_from(range.to.0 - range.from.0).unwrap_or(usize::MAX).saturating_add(1);
    let page = storage.received(account, MessageId(range.from.0.saturating_sub(1)), most.min(ids))?;
    let over = page.messages.partition_point(|message| message.id <= range.to);
    for message in &page.messages[..over] {
        erase_from_both(storage, index, account, message)?;
    }
    match page.read_to.filter(|read_to| *read_to < range.to) {
        None => storage.remove_delivery(at, n)?,
        Some(read_to) => {
            let range = IdRange::new(MessageId(read_to.0 + 1), range.to);
            storage.insert_delivery(&Delivery { range, ..delivery })?;
        }
    }
    Ok(over)
}

/// Removes a delivery to a room, and its one message unless that was erased. Returns the number of removed messages.
fn expire_room_message<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: Room,
    delivery: &Delivery,
) -> Result<usize, S::Error> {
    storage.remove_delivery(delivery.at, delivery.n)?;
    let id = delivery.range.to;
    let Some(message) = storage.message_in_mailbox(room.id, id)? else { return Ok(0) };
    if chat_changes::defers_expiry(storage, entry, delivery)? {
        return Ok(0);
    }
    chat_changes::before_message_removal(storage, entry, &room, &[id], &message.from)?;
    remove_from_room(storage, entry.index, room, &[id])?;
    Ok(1)
}

/// Removes at most `most` messages of a room, from [`Room::oldest`] up to the id `up_to`. Returns their number.
fn expire_from_room<S: Storage>(
    storage: &mut S,
    index: u64,
    mut room: Room,
    up_to: MessageId,
    most: usize,
) -> Result<usize, S::Error> {
    let page = HistoryPage::After(MessageId(room.oldest.0.saturating_sub(1)));
    let page = storage.history(room.id, None, page, most)?;
    let over = page.partition_point(|id| *id <= up_to);
    // The next message is not searched for beyond the page: none is older than the last of the page.
    room.oldest = page.get(over).or(page.last()).copied().unwrap_or_default();
    remove_from_room(storage, index, room, &page[..over])?;
    Ok(over)
}

/// Removes messages from a room, and stores the room. A room without messages and members is deleted.
fn remove_from_room<S: Storage>(
    storage: &mut S,
    index: u64,
    mut room: Room,
    ids: &[MessageId],
) -> Result<(), S::Error> {
    remove_messages(storage, index, &mut room, ids)?;
    if room.newest == MessageId(0) && room.members == 0 { storage.remove_room(&room) } else { storage.set_room(&room) }
}

/// Removes a message from both mailboxes. The account that now has the sender's name is the sender, or does not have
/// the message.
fn erase_from_both<S: Storage>(
    storage: &mut S,
    index: u64,
    recipient: AccountId,
    message: &Message,
) -> Result<(), S::Error> {
    erase_direct(storage, index, recipient, message)?;
    if let Some(sender) = storage.account(&message.from)?
        && storage.message_in_mailbox(sender.id, message.id)?.is_some()
    {
        erase_direct(storage, index, sender.id, message)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;

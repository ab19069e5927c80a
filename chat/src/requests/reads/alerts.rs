//! Finds the unread messages that alert an account, given its notification levels and blocks. Both the command for accounts that are away
//! ([`super::away`]) and Web Push ([`super::unpushed`]) use it.

use std::collections::{BTreeMap, BTreeSet};

use super::choices::{MENTIONS_COUNTED_MAX, MENTIONS_OF_ROOMS_MAX, mentioned_in};
use super::imports::QuietMessages;
use crate::limits::{CHATS_PEOPLE_MAX, UNREAD_MAX};
use crate::requests::choices::level_in;
use crate::requests::rooms::groups::is_group;
use crate::storage::{ItemCause, MailboxItem, Storage};
use crate::types::{AccountId, Choice, IdRange, Level, MessageId, Name, RoomMember};

/// The budget of mailbox entries that one query reads across all chats. Once it is spent, only a few are read from each further chat.
const ENTRIES_MAX: usize = 4_000;
const ENTRIES_MIN: usize = 4;
/// The budget of entries that one query looks up one by one, because a flood elsewhere may hide them.
const LOOKUPS_MAX: usize = 1_000;

/// The unread messages in one chat that alert an account.
pub(crate) struct Alerts {
    /// The chat's id: that of the room, or for a direct chat that of the first account that ever had the other person's name.
    pub chat: AccountId,
    pub name: Name,
    /// The id under which the messages are stored: the room's, or for a direct chat the account's own.
    pub mailbox: AccountId,
    /// The id up to which the account has read the chat.
    pub read: MessageId,
    /// The ids of the messages, in ascending order and never empty. If there are very many, only the newest are listed.
    pub ids: Vec<MessageId>,
    /// The messages in `ids` that are addressed to this account: direct messages, those in group chats, and mentions.
    pub personal: Vec<MessageId>,
    /// The messages in `ids` that mention this account, or are replies in threads that it follows.
    pub mentions: Vec<MessageId>,
}

/// The messages that mention an account by name, or are replies in threads that it follows.
#[derive(Default)]
struct Items {
    /// By their room, or by the account itself for direct messages.
    by_recipient: BTreeMap<AccountId, Vec<MessageId>>,
    /// Messages that do not alert, because the account has seen them or has unfollowed their thread.
    settled: BTreeSet<MessageId>,
}

impl Items {
    /// Adds the newest items in `range`. If there may be further ones, it returns an id that is greater than theirs.
    fn add<S: Storage>(
        &mut self,
        storage: &S,
        account: AccountId,
        range: IdRange,
    ) -> Result<Option<MessageId>, S::Error> {
        let mentions = storage.mention_recipients(account, range, MENTIONS_COUNTED_MAX)?;
        let records = storage.item_records(account, range, MENTIONS_COUNTED_MAX)?;
        for (id, to) in &mentions {
            self.by_recipient.entry(*to).or_default().push(*id);
        }
        for record in &records {
            if record.is_seen || record.cause == ItemCause::Unfollowed {
                self.settled.insert(record.id);
            } else {
                self.by_recipient.entry(record.to).or_default().push(record.id);
            }
        }
        let last = MENTIONS_COUNTED_MAX - 1;
        Ok(mentions.get(last).map(|(id, _)| *id).max(records.get(last).map(|record| record.id)))
    }

    /// Adds the items between `after` and `before` that are among the newest messages of a room without any item so far.
    fn add_hidden<S: Storage>(
        &mut self,
        storage: &S,
        account: AccountId,
        (after, before): (MessageId, MessageId),
    ) -> Result<(), S::Error> {
        let mut left = LOOKUPS_MAX;
        for (room, _) in storage.rooms_of(account, usize::MAX)? {
            if self.by_recipient.contains_key(&room) {
                continue;
            }
            let entries = newest(storage, (room, None), &QuietMessages::of(storage, room)?, after, &mut left)?;
            for MailboxItem { id, .. } in entries.into_iter().filter(|entry| entry.id < before) {
                self.add(storage, account, IdRange::new(id, id))?;
            }
        }
        Ok(())
    }
}

/// Returns the account's name, or `None` if it was deleted or is suspended, so that nothing alerts it.
pub(super) fn name_of_active<S: Storage>(storage: &S, account: AccountId) -> Result<Option<Name>, S::Error> {
    let Some(name) = storage.name_of(account)? else { return Ok(None) };
    Ok((storage.account_id(&name)? == Some(account) && !storage.is_suspended(account)?).then_some(name))
}

/// Returns, for each chat, the unread messages after the id `after` that alert the account. A chat with a message after `sure_after` is
/// found, however many messages others have sent.
pub(crate) fn alerts<S: Storage>(
    storage: &S,
    (account, name): (AccountId, &Name),
    after: MessageId,
    sure_after: MessageId,
) -> Result<Vec<Alerts>, S::Error> {
    let mine = storage.first_account_named(name)?;
    let mut items = Items::default();
    if let Some(oldest) = items.add(storage, account, IdRange::after(after))?.filter(|id| *id > sure_after) {
        items.add_hidden(storage, account, (sure_after.max(after), oldest))?;
    }
    let Items { by_recipient: own, settled } = items;
    let mut found = Vec::new();
    let mut left = ENTRIES_MAX;
    let blocked = blocked_by(storage, account)?;
    for (chat, mut ids) in direct(storage, account, (after, sure_after), &mut left)? {
        let Some(name) = storage.name_of(chat)?.filter(|_| Some(chat) != mine) else { continue };
        let read = storage.read_up_to(account, chat)?;
        let level = level_in(storage, account, &name, chat)?;
        let is_mention =
            |id: &MessageId| own.get(&account).is_some_and(|own| own.binary_search_by(|one| id.cmp(one)).is_ok());
        ids.retain(|id| *id > read && (level == Level::All || level == Level::Mentioned && is_mention(id)));
        ids.retain(|id| !settled.contains(id));
        let mut ids = without_senders(storage, ids, &blocked)?;
        ids.reverse();
        let mentions = ids.iter().copied().filter(is_mention).collect();
        found.push(Alerts { chat, name, mailbox: account, read, personal: ids.clone(), ids, mentions });
    }
    let mut mentions_left = MENTIONS_OF_ROOMS_MAX;
    for (chat, member) in storage.rooms_of(account, usize::MAX)? {
        let unread_after = after.max(member.read).max(MessageId(member.joined));
        let Some(room) = storage.room(chat)?.filter(|room| room.newest > after) else { continue };
        let seen = storage.seen_mark(chat, account)?.unwrap_or(member.read);
        if room.newest <= seen {
            continue;
        }
        let level = level_in(storage, account, &room.name, chat)?;
        let mut mentions = if level == Level::Nothing {
            let muted = own.get(&chat).map_or(&[][..], Vec::as_slice);
            Vec::from_iter(notice_among(storage, account, chat, muted)?.filter(|id| *id > seen))
        } else {
            let as_seen = RoomMember { read: seen, ..member.clone() };
            mentioned_in(storage, account, &own, chat, &as_seen, after, &mut mentions_left)?
        };
        mentions.retain(|id| !settled.contains(id));
        let mut ids = mentions.clone();
        if level == Level::All {
            let others = newest(storage, (chat, None), &QuietMessages::of(storage, chat)?, unread_after, &mut left)?;
            let others = others.iter().filter(|entry| Some(entry.other) != mine).map(|entry| entry.id);
            let others = others.filter(|id| !settled.contains(id));
            ids.extend(without_senders(storage, others.collect(), &blocked)?);
            ids.sort_unstable();
            ids.dedup();
        }
        let personal = if ids != mentions && is_group(storage, &room.name, chat)? { &ids } else { &mentions }.clone();
        found.push(Alerts { chat, name: room.name, mailbox: chat, read: member.read, ids, personal, mentions });
    }
    found.retain(|alerts| !alerts.ids.is_empty());
    Ok(found)
}

/// Returns the mention that alerts an account even in a muted room: the newest notice about its duties.
fn notice_among<S: Storage>(
    storage: &S,
    account: AccountId,
    room: AccountId,
    mentions: &[MessageId],
) -> Result<Option<MessageId>, S::Error> {
    if mentions.is_empty() {
        return Ok(None);
    }
    Ok(storage.duty(room)?.notice_for(account).filter(|notice| mentions.contains(notice)))
}

/// Returns the accounts that `account` has blocked.
fn blocked_by<S: Storage>(storage: &S, account: AccountId) -> Result<BTreeSet<AccountId>, S::Error> {
    let choices = storage.choices(account)?.into_iter();
    Ok(choices.filter(|(_, choice)| *choice == Choice::Blocked).map(|(about, _)| about).collect())
}

/// Returns `ids` without the messages that one of `senders` has sent.
fn without_senders<S: Storage>(
    storage: &S,
    ids: Vec<MessageId>,
    senders: &BTreeSet<AccountId>,
) -> Result<Vec<MessageId>, S::Error> {
    if senders.is_empty() {
        return Ok(ids);
    }
    let mut kept = Vec::with_capacity(ids.len());
    for id in ids {
        if storage.sender_and_recipient(id)?.is_some_and(|(from, _)| !senders.contains(&from)) {
            kept.push(id);
        }
    }
    Ok(kept)
}

/// Returns the newest direct messages to the account, newest first, keyed by the first account that had the sender's name.
fn direct<S: Storage>(
    storage: &S,
    account: AccountId,
    (after, sure_after): (MessageId, MessageId),
    left: &mut usize,
) -> Result<BTreeMap<AccountId, Vec<MessageId>>, S::Error> {
    let quiet = QuietMessages::of(storage, account)?;
    // The imported ranges of one chat contain messages of others, so they cannot be passed here.
    let mut entries = newest(storage, (account, None), &QuietMessages::default(), after, left)?;
    // One sender can fill them all.
    if let Some(oldest) = entries.get(UNREAD_MAX as usize - 1).map(|entry| entry.id).filter(|id| *id > sure_after) {
        for other in storage.partners(account, CHATS_PEOPLE_MAX)? {
            let older = newest(storage, (account, Some(other)), &quiet, sure_after.max(after), left)?;
            entries.extend(older.into_iter().filter(|entry| entry.id < oldest));
        }
    }
    entries.retain(|entry| entry.received && !quiet.contains(entry.other, entry.id));
    let mut by_sender = BTreeMap::<_, Vec<_>>::new();
    for MailboxItem { id, other, .. } in entries {
        by_sender.entry(other).or_default().push(id);
    }
    Ok(by_sender)
}

/// Returns a mailbox's entries after the id `after`, newest first, without the `quiet` ones, and optionally only those exchanged with one
/// name. `left` is the remaining budget of entries, which limits the result and is reduced by it.
pub(super) fn newest<S: Storage>(
    storage: &S,
    chat: (AccountId, Option<AccountId>),
    quiet: &QuietMessages,
    after: MessageId,
    left: &mut usize,
) -> Result<Vec<MailboxItem>, S::Error> {
    let mut entries = Vec::new();
    let limit = (*left).clamp(ENTRIES_MIN, UNREAD_MAX as usize);
    quiet.visit_others(storage, chat, &mut |entry| {
        if entry.id <= after {
            return false;
        }
        entries.push(entry);
        entries.len() < limit
    })?;
    *left = left.saturating_sub(entries.len());
    Ok(entries)
}

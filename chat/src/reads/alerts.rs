//! The unread messages that alert an account, by its levels. A program for people who are away ([`super::away`]) and Web Push
//! ([`super::unpushed`]) both begin here.

use std::collections::BTreeMap;

use crate::limits::{CHATS_PEOPLE_MAX, UNREAD_MAX};
use crate::requests::choices::{MENTIONS_OF_ROOMS_MAX, level_in, mentioned_in, own_mentions};
use crate::{AccountId, Level, MailboxItem, MessageId, Name, Storage};

/// The entries that are read of all chats together. Beyond that, few are read of each further chat.
const ENTRIES_MAX: usize = 4_000;
const ENTRIES_MIN: usize = 4;

/// What alerts an account in one chat.
pub(super) struct Alerts {
    /// A room, or the first account of a name.
    pub chat: AccountId,
    pub name: Name,
    /// The room, or the account itself.
    pub mailbox: AccountId,
    /// The read mark.
    pub read: MessageId,
    /// Ascending, and never empty. Of very many, only the newest.
    pub ids: Vec<MessageId>,
    /// Those of them that are for this account: direct messages and mentions.
    pub personal: Vec<MessageId>,
}

/// `None`: the account was deleted or is suspended, so nothing alerts it.
pub(super) fn name_of_active<S: Storage>(storage: &S, account: AccountId) -> Result<Option<Name>, S::Error> {
    let Some(name) = storage.name_of(account)? else { return Ok(None) };
    Ok((storage.account_id(&name)? == Some(account) && !storage.is_suspended(account)?).then_some(name))
}

/// Only messages behind `after` count. A chat with a message behind `sure_after` is found, however many messages others have sent.
pub(super) fn alerts<S: Storage>(
    storage: &S,
    (account, name): (AccountId, &Name),
    after: MessageId,
    sure_after: MessageId,
) -> Result<Vec<Alerts>, S::Error> {
    let mine = storage.first_of_name(name)?;
    let (own, mut found, mut left) = (own_mentions(storage, account, after)?, Vec::new(), ENTRIES_MAX);
    for (chat, mut ids) in direct(storage, account, (after, sure_after), &mut left)? {
        let Some(name) = storage.name_of(chat)?.filter(|_| Some(chat) != mine) else { continue };
        let (read, level) = (storage.read_up_to(account, chat)?, level_in(storage, account, &name, chat)?);
        let mentions =
            |id: &MessageId| own.get(&account).is_some_and(|own| own.binary_search_by(|one| id.cmp(one)).is_ok());
        ids.retain(|id| *id > read && (level == Level::All || level == Level::Mentioned && mentions(id)));
        ids.reverse();
        found.push(Alerts { chat, name, mailbox: account, read, personal: ids.clone(), ids });
    }
    let mut mentions_left = MENTIONS_OF_ROOMS_MAX;
    for (chat, member) in storage.rooms_of(account, usize::MAX)? {
        let unread_after = after.max(member.read).max(MessageId(member.joined));
        let Some(room) = storage.room(chat)?.filter(|room| room.newest > unread_after) else { continue };
        let level = level_in(storage, account, &room.name, chat)?;
        if level == Level::Nothing {
            continue;
        }
        let personal = mentioned_in(storage, account, &own, chat, &member, after, &mut mentions_left)?;
        let mut ids = personal.clone();
        if level == Level::All {
            let others = newest(storage, (chat, None), unread_after, &mut left)?;
            ids.extend(others.iter().filter(|entry| Some(entry.other) != mine).map(|entry| entry.id));
            ids.sort_unstable();
            ids.dedup();
        }
        found.push(Alerts { chat, name: room.name, mailbox: chat, read: member.read, ids, personal });
    }
    found.retain(|alerts| !alerts.ids.is_empty());
    Ok(found)
}

/// The newest messages to the account, by the first account of the sender's name: the newest first.
fn direct<S: Storage>(
    storage: &S,
    account: AccountId,
    (after, sure_after): (MessageId, MessageId),
    left: &mut usize,
) -> Result<BTreeMap<AccountId, Vec<MessageId>>, S::Error> {
    let mut entries = newest(storage, (account, None), after, left)?;
    // One sender can fill them all.
    if let Some(oldest) = entries.get(UNREAD_MAX as usize - 1).map(|entry| entry.id).filter(|id| *id > sure_after) {
        for other in storage.partners(account, CHATS_PEOPLE_MAX)? {
            let older = newest(storage, (account, Some(other)), sure_after.max(after), left)?;
            entries.extend(older.into_iter().filter(|entry| entry.id < oldest));
        }
    }
    let mut by_sender = BTreeMap::<_, Vec<_>>::new();
    for MailboxItem { id, other, .. } in entries.into_iter().filter(|entry| entry.received) {
        by_sender.entry(other).or_default().push(id);
    }
    Ok(by_sender)
}

/// The entries of a mailbox, or those with one name, behind a message: the newest first, as many as are `left`.
pub(super) fn newest<S: Storage>(
    storage: &S,
    (mailbox, with): (AccountId, Option<AccountId>),
    after: MessageId,
    left: &mut usize,
) -> Result<Vec<MailboxItem>, S::Error> {
    let (mut entries, limit) = (Vec::new(), (*left).clamp(ENTRIES_MIN, UNREAD_MAX as usize));
    storage.entries(mailbox, with, &mut |entry| {
        entries.extend((entry.id > after).then_some(entry));
        entry.id > after && entries.len() < limit
    })?;
    *left = left.saturating_sub(entries.len());
    Ok(entries)
}

//! Finds what is waiting for an account that is away: unread messages in direct and group chats, and mentions in rooms. The server can run
//! an external program to notify such an account.
//!
//! A message counts only once: it is left out after the program has been run for it. Some people only read what `nc` shows them, and never
//! send `read`, so writing in the same chat also counts as reading.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use super::alerts::{Alerts, alerts, name_of_active, newest};
use super::groups;
use super::imports::QuietMessages;
use crate::core::threads::find_root;
use crate::grammar::Millis;
use crate::limits::THREAD_WALK_MAX;
use crate::storage::{ActivityRecord, MailboxItem, Storage};
use crate::types::{AccountId, Fact, Message, MessageId, Name, Pause};

/// A summary of the unread direct messages and mentions of an account that is away.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadSummary {
    /// The account that is away.
    pub account: AccountId,
    /// The account's name.
    pub name: Name,
    /// The number of unread direct messages and mentions.
    pub messages: u64,
    /// The senders of these messages, sorted by name.
    pub from: Vec<Name>,
    /// When the oldest of these messages was sent.
    pub since: Millis,
    /// The id of the newest of these messages.
    pub newest: MessageId,
    /// When the account wants no notifications.
    pub pause: Pause,
}

/// A recent message, with the accounts that may need to be notified of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecentMessage {
    /// The message's id.
    pub id: MessageId,
    /// The account that sent the message.
    pub from: AccountId,
    /// The recipient of a direct message, the members of a group chat, or the accounts that a room message mentions or that follow it.
    pub to: Vec<AccountId>,
    /// When the message was sent.
    pub time: Millis,
}

/// Summarizes the unread direct messages and mentions of an account. Returns `None` if there are none, or if the notification program has
/// already been run and the account has done nothing since.
pub(crate) fn summarize_unread<S: Storage>(storage: &S, account: AccountId) -> Result<Option<UnreadSummary>, S::Error> {
    let Some(name) = name_of_active(storage, account)? else { return Ok(None) };
    if storage.activity_record(account, ActivityRecord::Away)?.is_some() {
        return Ok(None);
    }
    let called = MessageId(storage.activity_record(account, ActivityRecord::Called)?.unwrap_or_default());
    let mine = storage.first_account_named(&name)?;
    let mut left = usize::MAX;
    let mut found = BTreeSet::new();
    let mut senders = BTreeSet::new();
    for Alerts { chat, mailbox, personal, .. } in alerts(storage, (account, &name), called, called)? {
        let Some(first) = personal.first() else { continue };
        let with = (mailbox == account).then_some(chat);
        let is_mine = |entry: &MailboxItem| if with.is_some() { !entry.received } else { Some(entry.other) == mine };
        let time_of = |id| storage.message_in_mailbox(mailbox, id).map(|message| message.map(|message| message.time));
        let mut answer = None;
        for entry in
            newest(storage, (mailbox, with), &QuietMessages::default(), *first, &mut left)?.into_iter().filter(is_mine)
        {
            // An imported message has a newer id, but was written earlier, and so is no answer.
            if time_of(entry.id)? >= time_of(*first)? {
                answer = Some(entry);
                break;
            }
        }
        for id in personal.into_iter().filter(|id| answer.is_none_or(|answer| *id > answer.id)) {
            found.insert((id, mailbox));
            if let Some((from, _)) = storage.sender_and_recipient(id)? {
                senders.extend(storage.name_of(from)?);
            }
        }
    }
    let (Some((oldest, mailbox)), Some((newest, _))) = (found.first(), found.last()) else { return Ok(None) };
    let since = storage.message_in_mailbox(*mailbox, *oldest)?.map(|message| message.time).unwrap_or_default();
    let messages = found.len() as u64;
    let from = senders.into_iter().collect();
    let pause = storage.profile(account)?.pause;
    Ok(Some(UnreadSummary { account, name, messages, from, since, newest: *newest, pause }))
}

/// Looks up the messages with these ids, in the given order. Ids that belong to no message are skipped.
pub(crate) fn recent<S: Storage>(storage: &S, ids: &[MessageId]) -> Result<Vec<RecentMessage>, S::Error> {
    let mut found = Vec::new();
    let mut members = BTreeMap::<_, Vec<AccountId>>::new();
    let mut group_members = BTreeMap::new();
    let mut work = 0;
    for id in ids.iter().copied() {
        let Some((from, to)) = storage.sender_and_recipient(id)? else { continue };
        let is_room = storage.name_of(to)?.is_some_and(|name| name.is_room());
        let mut mentioned = Vec::new();
        if !is_room {
            mentioned.push(to);
        } else {
            if let Entry::Vacant(vacant) = group_members.entry(to) {
                vacant.insert(groups::members(storage, to)?);
            }
            mentioned.extend(&group_members[&to]);
            for fact in storage.facts(id)?.non_reactions() {
                match *fact {
                    Fact::Mentioned(all) if all == to => {
                        if let Entry::Vacant(vacant) = members.entry(to) {
                            let all = storage.members(to, None, usize::MAX)?;
                            vacant.insert(all.iter().map(|member| member.account).collect());
                        }
                        mentioned.extend(&members[&to]);
                    }
                    Fact::Mentioned(one) | Fact::MentionedAsMember(one) => mentioned.push(one),
                    Fact::Replied(original) if work < 2 * THREAD_WALK_MAX => {
                        let record = storage.thread_record(to, find_root(storage, original, &mut work)?)?;
                        mentioned.extend(record.into_iter().flat_map(|record| record.followers));
                    }
                    _ => {}
                }
            }
        }
        let message = match storage.message_in_mailbox(to, id)? {
            None => storage.message_in_mailbox(from, id)?,
            message => message,
        };
        found.extend(message.map(|Message { time, .. }| RecentMessage { id, from, to: mentioned, time }));
    }
    Ok(found)
}

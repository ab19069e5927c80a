//! The records of threads, which say who follows each.

use std::collections::BTreeSet;

use super::threads::{find_root, reply_page};
use crate::features::Feature;
use crate::limits::{FOLLOWERS_MAX, QUERY_FACTS_MAX, THREAD_WALK_MAX};
use crate::storage::{HistoryPage, Storage, ThreadRecord};
use crate::types::pager::IncidentEvent;
use crate::types::{AccountId, Fact, MessageId};

impl ThreadRecord {
    /// Adds a follower, unless the thread is full.
    pub(crate) fn follow(&mut self, account: AccountId) {
        self.unfollowers.remove(&account);
        if self.followers.len() < FOLLOWERS_MAX {
            self.followers.insert(account);
        }
    }

    pub(crate) fn unfollow(&mut self, account: AccountId) {
        if self.followers.remove(&account) && self.unfollowers.len() < FOLLOWERS_MAX {
            self.unfollowers.insert(account);
        }
    }

    pub(crate) fn drop_former_members<S: Storage>(&mut self, storage: &S, room: AccountId) -> Result<(), S::Error> {
        for account in std::mem::take(&mut self.followers) {
            self.followers.extend(storage.member(room, account)?.map(|member| member.account));
        }
        Ok(())
    }
}

/// Returns the accounts that a message with these facts makes followers, besides its sender.
pub(crate) fn involved(facts: &[Fact], room: AccountId) -> impl Iterator<Item = AccountId> {
    facts.iter().filter_map(move |fact| match *fact {
        Fact::Mentioned(account) if account != room => Some(account),
        Fact::Incident { what: IncidentEvent::Acknowledged, by, .. } => Some(by),
        _ => None,
    })
}

/// Returns the stored or derived record of a thread. Adds the number of rows that it reads to `work`.
pub(crate) fn record_of<S: Storage>(
    storage: &S,
    room: AccountId,
    root: MessageId,
    work: &mut usize,
) -> Result<ThreadRecord, S::Error> {
    record_of_walked(storage, room, root, None, work)
}

/// Like [`record_of`], for a caller that may have walked the thread, and found all of its `replies`.
pub(crate) fn record_of_walked<S: Storage>(
    storage: &S,
    room: AccountId,
    root: MessageId,
    replies: Option<&[MessageId]>,
    work: &mut usize,
) -> Result<ThreadRecord, S::Error> {
    if let Some(record) = storage.thread_record(room, root)? {
        return Ok(record);
    }
    let replies = match replies {
        Some(replies) => replies.to_vec(),
        None => reply_page(storage, root, HistoryPage::Before(MessageId::MAX), THREAD_WALK_MAX)?,
    };
    let mut record = ThreadRecord { replies: replies.len() as u64, ..ThreadRecord::default() };
    let events = storage.archived_events(root)?;
    let mut accounts = Vec::from_iter(involved(&events, room));
    let mut facts_read = events.len();
    for id in std::iter::once(root).chain(replies.iter().rev().copied()) {
        accounts.extend(storage.sender_and_recipient(id)?.map(|(from, _)| from));
        if facts_read < QUERY_FACTS_MAX {
            let facts = storage.facts(id)?;
            facts_read += facts.count();
            accounts.extend(involved(facts.non_reactions(), room));
        }
    }
    *work += replies.len() + facts_read;
    for account in accounts {
        record.follow(account);
    }
    Ok(record)
}

/// Changes the record of a thread if it is stored. Otherwise the change follows from the thread's messages.
fn update<S: Storage>(
    storage: &mut S,
    room: AccountId,
    id: MessageId,
    change: impl FnOnce(&mut ThreadRecord),
) -> Result<(), S::Error> {
    let root = find_root(storage, id, &mut 0)?;
    let Some(mut record) = storage.thread_record(room, root)? else { return Ok(()) };
    change(&mut record);
    storage.set_thread_record(room, root, Some(&record))
}

/// Makes an account that acknowledges an incident follow its thread.
pub(crate) fn add_responder<S: Storage>(
    storage: &mut S,
    room: AccountId,
    incident: MessageId,
    account: AccountId,
) -> Result<(), S::Error> {
    update(storage, room, incident, |record| record.follow(account))
}

/// Records a monitor's repeat or an imported reply. It notifies no follower, and undoes no `unfollow`.
pub(crate) fn add_quiet_reply<S: Storage>(
    storage: &mut S,
    room: AccountId,
    original: MessageId,
    from: AccountId,
    facts: &[Fact],
) -> Result<(), S::Error> {
    update(storage, room, original, |record| {
        record.replies += 1;
        for account in involved(facts, room).chain([from]) {
            if !record.unfollowers.contains(&account) {
                record.follow(account);
            }
        }
    })
}

/// Removes messages from a room, and the records of the threads of which nothing is left.
pub(crate) fn erase_with_records<S: Storage>(
    storage: &mut S,
    room: AccountId,
    ids: &[MessageId],
) -> Result<(), S::Error> {
    let mut roots = BTreeSet::new();
    if storage.has_feature(Feature::Followers) {
        for id in ids {
            roots.insert(storage.original(*id)?.unwrap_or(*id));
        }
    }
    storage.erase_room_messages(room, ids)?;
    for root in roots {
        if storage.thread_record(room, root)?.is_some()
            && storage.sender_and_recipient(root)?.is_none()
            && storage.replies(root, HistoryPage::After(root), 1)?.is_empty()
        {
            storage.set_thread_record(room, root, None)?;
        }
    }
    Ok(())
}

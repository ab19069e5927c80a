//! Who follows a thread in a room, and how a reply reaches them.
//!
//! A thread gets its [`ThreadRecord`] with the first `reply`, `follow` or `unfollow`. Until then, its followers are derived from its
//! messages, so threads that are imported or older than format 17 need no migration.
//!
//! Following is not a mention, because released bots answer whatever mentions them, and two in one thread would never stop. A reply writes
//! a row for each follower, so that `activity` and each notification read one index, however many threads a person follows. The rows hold
//! only ids, which a read checks against the present state, so erasing a message or leaving a room need not find them.

use std::collections::BTreeSet;
use std::fmt::{self, Write};

use super::links::{find_mailbox, find_root, reply_page};
use crate::grammar::number;
use crate::limits::{FOLLOWERS_MAX, QUERY_FACTS_MAX, THREAD_WALK_MAX};
use crate::requests::activity::store_item;
use crate::requests::choices::has_blocked;
use crate::requests::numbers;
use crate::requests::visible::Reach;
use crate::rules::context::{ApplyContext, OrRefused, Refused};
use crate::rules::message_extras::Addressees;
use crate::rules::rule::{ChangeKind, Cost, Rule};
use crate::{
    AccountId, Effect, ErrCode, EventKind, Fact, Feature, HistoryPage, IncidentEvent, ItemCause, ItemRecord,
    MessageExtras, MessageId, Name, OkLine, Outcome, Principal, Quota, Refusal, Room, Storage, ThreadRecord,
};

impl ThreadRecord {
    /// Adds a follower, unless the thread is full.
    fn follow(&mut self, account: AccountId) {
        self.unfollowers.remove(&account);
        if self.followers.len() < FOLLOWERS_MAX {
            self.followers.insert(account);
        }
    }

    fn unfollow(&mut self, account: AccountId) {
        if self.followers.remove(&account) && self.unfollowers.len() < FOLLOWERS_MAX {
            self.unfollowers.insert(account);
        }
    }

    fn drop_former_members<S: Storage>(&mut self, storage: &S, room: AccountId) -> Result<(), S::Error> {
        for account in std::mem::take(&mut self.followers) {
            self.followers.extend(storage.member(room, account)?.map(|member| member.account));
        }
        Ok(())
    }
}

/// Returns the accounts that a message with these facts makes followers, besides its sender.
fn involved(facts: &[Fact], room: AccountId) -> impl Iterator<Item = AccountId> {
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

impl ApplyContext<'_> {
    /// Updates and notifies the followers of a thread, if the message that is about to be stored with these `facts` is a reply.
    pub fn add_reply<S: Storage>(
        &mut self,
        storage: &mut S,
        me: &Principal,
        room: &Room,
        extras: &MessageExtras,
        Addressees { named, members, .. }: &Addressees,
        facts: &mut Vec<Fact>,
    ) -> Result<(), S::Error> {
        let Some(original) = extras.replies_to.filter(|_| storage.has_feature(Feature::Followers)) else {
            return Ok(());
        };
        let root = find_root(storage, original, &mut 0)?;
        let mut record = record_of(storage, room.id, root, &mut 0)?;
        // So far into a thread, `thread` finds only the direct replies. No client could show this one otherwise.
        let is_beyond_thread = original != root && record.replies >= THREAD_WALK_MAX as u64;
        if extras.is_broadcast || is_beyond_thread {
            facts.insert(1, Fact::Broadcast);
        }
        record.replies += 1;
        record.drop_former_members(storage, room.id)?;
        record.follow(me.id);

        let id = MessageId(self.index);
        let is_named = |account| named.contains(&account) || named.contains(&room.id) || members.contains(&account);
        let item = |cause| ItemRecord { id, to: room.id, cause, is_seen: false };
        for account in involved(facts, room.id) {
            if named.contains(&account) {
                record.follow(account);
            } else if original == root && record.unfollowers.contains(&account) && !is_named(account) {
                store_item(storage, account, &item(ItemCause::Unfollowed))?;
            }
        }
        let mut unmentioned = Vec::new();
        for &account in &record.followers {
            if account != me.id && !is_named(account) && !has_blocked(storage, account, me.id)? {
                store_item(storage, account, &item(ItemCause::Followed))?;
                unmentioned.extend((!facts.contains(&Fact::Mentioned(account))).then_some(account));
            }
        }
        if !unmentioned.is_empty() {
            let event = self.event(&room.name, EventKind::Followed, &me.name, id.to_string());
            self.effects.push(Effect::Followed { room: room.id, accounts: unmentioned.into(), event });
        }
        storage.set_thread_record(room.id, root, Some(&record))
    }
}

/// A request to follow a thread, or to stop that.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FollowRequest {
    /// Any message of the thread.
    pub id: MessageId,
    /// Whether the account is to follow it afterwards.
    pub follows: bool,
}

impl FollowRequest {
    /// Validates the request. Returns the room, the root, and the changed record.
    fn plan<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<(AccountId, MessageId, ThreadRecord), S> {
        let room =
            find_mailbox(storage, me.id, Reach::Joined, self.id, &mut 0)?.ok_or(Refused(ErrCode::NoSuchMessage))?;
        if room == me.id {
            return Err(Refused(ErrCode::Forbidden));
        }
        let root = find_root(storage, self.id, &mut 0)?;
        let mut record = record_of(storage, room, root, &mut 0)?;
        if self.follows {
            record.follow(me.id);
        } else {
            record.unfollow(me.id);
        }
        if record.followers.contains(&me.id) == self.follows {
            Ok((room, root, record))
        } else {
            Err(Refused(ErrCode::TooMany))
        }
    }
}

impl Rule for FollowRequest {
    const KIND: ChangeKind = ChangeKind::Message;

    fn read(op: &str, args: &str) -> Option<Self> {
        let id = number::parse(args).filter(|_| matches!(op, numbers::FOLLOW | numbers::UNFOLLOW))?;
        Some(Self { id: MessageId(id), follows: op == numbers::FOLLOW })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|{}", if self.follows { numbers::FOLLOW } else { numbers::UNFOLLOW }, self.id)
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.plan(storage, me).map(drop)
    }

    fn apply<S: Storage>(&self, storage: &mut S, me: &Principal, _: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
        let (room, root, record) = self.plan(storage, me)?;
        storage.set_thread_record(room, root, Some(&record))?;
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::Forbidden => {
                Refusal::new(code, "only the threads of a room have followers; for a direct chat, use notify")
            }
            ErrCode::TooMany => Refusal::new(code, format!("a thread has at most {FOLLOWERS_MAX} followers")),
            _ => Refusal::of(code),
        }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        let line = if self.follows { OkLine::Follow { id: self.id } } else { OkLine::Unfollow { id: self.id } };
        (*outcome == Outcome::Noted).then_some(line)
    }

    fn concerns(&self, _: &Name) -> bool {
        false
    }

    fn cost(&self) -> Cost {
        Cost::Flat(THREAD_WALK_MAX)
    }
}

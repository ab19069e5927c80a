//! Who follows a thread in a room, and how a reply reaches them.
//!
//! A thread gets its [`ThreadRecord`] with the first `reply`, `follow` or `unfollow`. Until then, its followers are derived from its
//! messages, so threads that are imported or older than format 17 need no migration.
//!
//! Following is not a mention, because released bots answer whatever mentions them, and two in one thread would never stop. A reply writes
//! a row for each follower, so that `activity` and each notification read one index, however many threads a person follows. The rows hold
//! only ids, which a read checks against the present state, so erasing a message or leaving a room need not find them.

use std::fmt::{self, Write};

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::followers::{involved, record_of};
use crate::core::message_extras::{Addressees, MessageExtras};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::has_blocked;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::core::threads::{find_mailbox, find_root};
use crate::core::visible::Reach;
use crate::features::Feature;
use crate::grammar::{ErrCode, OkLine, Refusal, number, numbers};
use crate::limits::{FOLLOWERS_MAX, THREAD_WALK_MAX};
use crate::requests::activity::store_item;
use crate::storage::{ItemCause, ItemRecord, Storage, ThreadRecord};
use crate::types::{AccountId, EventKind, Fact, MessageId, Name, Principal, Room};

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

//! The followers of threads. The model knows only those that have written in a thread or asked to follow it, so it has a lower bound of
//! what `activity` lists.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use super::{Expected, Index, Model, OrRefused, number};

#[derive(Default)]
pub struct Following {
    /// By root and account: the id at which the account began to follow, or `None` after an `unfollow`.
    since: BTreeMap<(u64, u64), Option<u64>>,
    /// Each follower with the replies that it is owed.
    owed: BTreeSet<(u64, u64)>,
    /// By account and message: the first entry that has named the message as seen.
    seen: BTreeMap<(u64, u64), u64>,
    /// Each `read` as its entry, account, chat and mark.
    pub reads: Vec<[u64; 4]>,
    pub broadcasts: BTreeSet<u64>,
}

impl Model {
    pub(super) fn notify_followers(&mut self, reply: u64, from: u64) {
        let Some(room) = self.rooms.message(reply).map(|message| message.room) else {
            return;
        };
        let root = self.root_of(reply, Self::index_of(reply));
        if let Some(first) = self.rooms.message(root).filter(|_| self.rooms.has_message(root)) {
            self.following.since.entry((root, first.from)).or_insert(Some(root));
        }
        self.following.since.insert((root, from), Some(reply));
        for (&(_, account), since) in self.following.since.range((root, 0)..(root + 1, 0)) {
            let has_stayed =
                since.is_some_and(|since| self.rooms.available_throughout(room, since, reply + 1).contains(&account));
            if has_stayed && account != from && self.accepts_from(account, from) {
                self.following.owed.insert((account, reply));
            }
        }
    }

    pub(super) fn set_following(&mut self, index: u64, me: u64, id: &str, follows: bool) -> OrRefused<Expected> {
        let root = self.thread(me, number(id), Self::index_of(index))?[0];
        self.rooms.message(root).ok_or("FORBIDDEN")?;
        self.following.since.insert((root, me), follows.then_some(index));
        Ok(Expected::Noted)
    }

    pub(super) fn mark_seen(&mut self, index: u64, me: u64, ids: &str) -> Expected {
        for id in ids.split(',').map(number) {
            if self.is_visible_to(me, id) {
                self.following.seen.entry((me, id)).or_insert(index);
            }
        }
        Expected::Noted
    }

    pub(super) fn skim(&mut self, index: u64, me: u64, args: &str) -> OrRefused<Expected> {
        let (room, up_to) = args.split_once('|').expect("a room and an id");
        self.rooms.record_read(index, me, self.room_of_member_at(me, room, index)?, number(up_to));
        Ok(Expected::Noted)
    }

    /// Returns whether a message of a room is new to the account, or `None` if that must not be listed.
    fn is_new_item(&self, me: u64, id: u64, at: Index) -> Option<bool> {
        let now = self.id_at(at);
        let message = self.rooms.message(id).filter(|message| message.from != me && self.sees(me, id, at))?;
        let (joined, _) = self.rooms.mark(me, self.rooms.name(message.room), now)?;
        let passes = |&[entry, account, chat, mark]: &[u64; 4]| {
            (account, chat) == (me, message.room) && (id..=now).contains(&entry) && mark >= id
        };
        let is_seen = self.following.seen.get(&(me, id)).is_some_and(|entry| *entry <= now)
            || self.following.reads.iter().any(passes);
        (!self.accounts[&me].profile.at(now).blocked.contains(&message.from)).then_some(id > joined && !is_seen)
    }

    /// Returns what is wrong with the lines of a complete answer to `activity`, if anything.
    pub fn find_activity_fault(&self, me: u64, lines: &[String], during: RangeInclusive<u64>) -> Option<String> {
        let item =
            |line: &String| Some((number(line.strip_prefix("activity|")?.split('|').next()?), line.ends_with("|new")));
        let listed = Vec::from_iter(lines.iter().filter_map(item));
        let moments = || during.clone().map(Index);
        let is_right = |id, is_new, at| match self.rooms.message(id) {
            Some(_) => self.is_new_item(me, id, at) == Some(is_new),
            None => self.sees(me, id, at),
        };
        if let Some(wrong) = listed.iter().find(|(id, is_new)| !moments().any(|at| is_right(*id, *is_new, at))) {
            return Some(format!("{wrong:?} was never true"));
        }
        let is_missing = |id: u64| {
            listed.iter().all(|(one, _)| *one != id) && moments().all(|at| self.is_new_item(me, id, at).is_some())
        };
        let missing = self.following.owed.range((me, 0)..(me + 1, 0)).find(|(_, id)| is_missing(*id));
        missing.map(|(_, id)| format!("the reply {id} is missing"))
    }

    pub(super) fn list_top_level(&self, me: u64, room: &str, at: Index) -> OrRefused<Vec<String>> {
        let now = self.id_at(at);
        if !self.rooms.can_see(me, self.rooms.named_at(room, now).ok_or("NO_SUCH_ROOM")?, now) {
            return Err("NOT_A_MEMBER");
        }
        let mut orphaned = BTreeSet::new();
        let is_top_level = |id: &u64| {
            let stands_alone =
                self.originals.get(id).is_none_or(|to| !self.rooms.had_message(*to, now) && orphaned.insert(*to));
            stands_alone || self.following.broadcasts.contains(id)
        };
        let ids = Vec::from_iter(self.rooms.past(room, now).map(|message| message.id).filter(is_top_level));
        let page = &ids[ids.len().saturating_sub(20)..];
        Ok(page
            .iter()
            .map(|id| format!("past|{id}|+|+|+|+"))
            .chain([format!("ok|toplevel|{}|*", page.len())])
            .collect())
    }
}

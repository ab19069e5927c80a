//! Stars, saved messages, and the direct messages from `@pager`.
//!
//! Each request for a reminder is a debt of the cluster. Only a later request about the same message cancels it, and one entry settles it.

use std::collections::{BTreeMap, VecDeque};

use super::super::timeline::Timeline;
use super::paging::Applying;
use super::{Expected, Index, Model, OrRefused, number};

const QUEUED_MAX: usize = 100;

/// A saved message, with the time of its reminder.
type Item = (u64, Option<u64>);

/// What the accounts have starred and saved, and what `@pager` owes them.
#[derive(Default)]
pub struct Later {
    /// The starred chats of each account, each with the id at which its membership began, or 0 for a direct chat.
    stars: BTreeMap<u64, Timeline<Vec<(String, u64)>>>,
    saved: BTreeMap<u64, Timeline<Vec<Item>>>,
    queued: BTreeMap<u64, VecDeque<String>>,
    /// The recipient and the text of each direct message from `@pager`.
    pub sent: BTreeMap<u64, (u64, String)>,
}

impl Model {
    fn membership_since(&self, me: u64, chat: &str, at: u64) -> Option<u64> {
        if chat.starts_with('#') { self.rooms.mark(me, chat, at).map(|(since, _)| since) } else { Some(0) }
    }

    pub(super) fn set_star(&mut self, index: u64, me: u64, args: &str) -> OrRefused<Expected> {
        let chat = args.strip_suffix("|off").unwrap_or(args);
        if chat.starts_with('#') {
            self.room_of_member(me, chat)?;
        } else if self.accounts_named(chat).is_empty() {
            return Err("NO_SUCH_USER");
        }
        let star = (chat.to_owned(), self.membership_since(me, chat, index).expect("it is a member"));
        let stars = self.later.stars.entry(me).or_default().change(index);
        if chat != args {
            stars.retain(|other| *other != star);
        } else if !stars.contains(&star) {
            stars.push(star);
        }
        Ok(Expected::Noted)
    }

    pub(super) fn list_stars(&self, me: u64, at: u64) -> Vec<String> {
        let stars = self.later.stars.get(&me).map(|stars| stars.at(at)).unwrap_or_default();
        let current = stars.iter().filter(|(chat, since)| self.membership_since(me, chat, at) == Some(*since));
        with_count("star", current.map(|(chat, _)| format!("star|{chat}")).collect())
    }

    /// Returns the chat in which the account can read a message.
    fn readable_in(&self, me: u64, id: u64, at: Index) -> Option<&str> {
        let Some(message) = self.rooms.message(id) else {
            return self.past(me, at).find(|past| past.id == id).map(|past| past.with.as_str());
        };
        let now = self.id_at(at);
        let can_read = self.rooms.had_message(id, now) && self.rooms.was_member_between(message.room, me, now, now + 1);
        can_read.then(|| self.rooms.name(message.room))
    }

    /// No world saves enough messages to reach the limit.
    pub(super) fn save_for_later(&mut self, entry: Applying, me: u64, args: &str) -> OrRefused<Expected> {
        let (id, when) = args.split_once('|').unwrap_or((args, ""));
        let id = number(id);
        if when != "done" && !self.is_visible_to(me, id) {
            return Err("NO_SUCH_MESSAGE");
        }
        let items = self.later.saved.entry(me).or_default().change(entry.id);
        if when == "done" {
            items.retain(|(saved, _)| *saved != id);
            return Ok(Expected::Noted);
        }
        let due = when.strip_suffix('s').map(|seconds| entry.time + 1_000 * number(seconds));
        match items.iter_mut().find(|(saved, _)| *saved == id) {
            Some(item) => item.1 = due,
            None => items.push((id, due)),
        }
        Ok(Expected::Noted)
    }

    pub(super) fn list_saved(&self, me: u64, at: Index) -> Vec<String> {
        let items = self.later.saved.get(&me).map(|items| items.at(self.id_at(at))).unwrap_or_default();
        let line = |(id, due): &Item| {
            Some(format!("later|{id}|{}|{}", self.readable_in(me, *id, at)?, if due.is_some() { "+" } else { "-" }))
        };
        with_count("later", items.iter().filter_map(line).collect())
    }

    /// Queues a direct message from `@pager`.
    pub(super) fn tell_person(&mut self, account: u64, text: String) {
        let is_accepted = !self.is_deleted(account);
        let queue = self.later.queued.entry(account).or_default();
        if is_accepted && queue.len() < QUEUED_MAX {
            queue.push_back(text);
        }
    }

    /// Applies `tell`.
    pub(super) fn send_from_pager(&mut self, entry: Applying, account: u64) -> Expected {
        if self.is_deleted(account) {
            return Expected::Counted(0);
        }
        let queued = self.later.queued.get_mut(&account).and_then(VecDeque::pop_front);
        let text = queued.or_else(|| self.settle_reminder(entry, account));
        let pager = self.rooms.pager.unwrap_or(entry.id);
        let Some(text) = text.filter(|_| self.accepts_from(account, pager)) else { return Expected::Counted(0) };
        let pager = self.pager_account(entry);
        self.store_mail(entry.id, pager, account, &text);
        self.later.sent.insert(entry.id, (account, text));
        self.tally("pager_messages");
        Expected::Counted(1)
    }

    /// Settles the due reminders, the earliest first, up to one whose message the account can read. Returns its text.
    fn settle_reminder(&mut self, entry: Applying, account: u64) -> Option<String> {
        loop {
            let items = self.later.saved.get_mut(&account)?.change(entry.id);
            let due = items.iter_mut().filter(|(_, due)| due.is_some_and(|due| due <= entry.time));
            let (id, due) = due.min_by_key(|(_, due)| *due)?;
            *due = None;
            let id = *id;
            if let Some(chat) = self.readable_in(account, id, Self::index_of(entry.id)) {
                let sign = if chat.starts_with('#') { "" } else { "#@" };
                return Some(format!("Reminder: /{sign}{}/{id}", chat.replace('@', "%40")));
            }
            self.tally("unreadable_reminders");
        }
    }

    /// Returns an account that is still owed a message that is due at `time` or earlier.
    pub fn find_owed_message(&self, time: u64) -> Option<u64> {
        let is_due = |(_, due): &Item| due.is_some_and(|due| due <= time);
        let reminded = self.later.saved.iter().filter(|(_, items)| items.now().iter().any(is_due)).map(|(id, _)| *id);
        let told = self.later.queued.iter().filter(|(_, texts)| !texts.is_empty()).map(|(id, _)| *id);
        reminded.chain(told).find(|account| !self.is_deleted(*account))
    }
}

fn with_count(op: &str, mut lines: Vec<String>) -> Vec<String> {
    lines.push(format!("ok|{op}|{}", lines.len()));
    lines
}

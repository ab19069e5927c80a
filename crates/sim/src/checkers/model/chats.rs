//! Chats and read marks, as the committed log has them.

use plainsong_consensus::Index;

use super::{InboxMessage, Model, NEVER};

/// A line of `chats`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chat {
    pub newest: u64,
    pub name: String,
    pub read: u64,
    pub unread: u64,
}

impl Model {
    /// Advances an account's read mark in a chat. The mark never moves back.
    pub(super) fn record_read(&mut self, index: u64, account: u64, chat: u64, up_to: u64) {
        if self.rooms.is_room(chat) {
            self.following.reads.push([index, account, chat, up_to]);
            self.rooms.record_read(index, account, chat, up_to);
            return;
        }
        let up_to = up_to.min(index - 1);
        let marks = self.reads.entry((account, chat)).or_default();
        if self.accounts[&account].deleted == NEVER && marks.last().is_none_or(|(_, mark)| *mark < up_to) {
            marks.push((index, up_to));
        }
    }

    pub(super) fn read_of(&self, account: u64, name: &str, at: Index) -> u64 {
        let now = self.id_at(at);
        let first = self.accounts_named(name).first().copied();
        let marks = first.and_then(|first| self.reads.get(&(account, first))).into_iter().flatten();
        marks.take_while(|(since, _)| *since <= now).last().map_or(0, |(_, mark)| *mark)
    }

    /// Returns the chats of an account as `chats` lists them, newest first.
    pub fn chats(&self, account: u64, at: Index) -> Vec<Chat> {
        let me = self.name_of(account);
        let mut chats = self.rooms.chats(account, &self.accounts_named(me), self.id_at(at));
        for past in self.past(account, at) {
            if let Some(chat) = chats.iter_mut().find(|chat| chat.name == past.with) {
                chat.newest = past.id;
                continue;
            }
            let read = self.read_of(account, &past.with, at);
            // Messages to oneself never count as unread.
            let is_unread = |mail: &&InboxMessage| {
                let from = self.name_of(mail.from);
                mail.id > read && from == past.with && from != me && !self.is_imported(mail.id)
            };
            let unread = self.received(account, at).filter(is_unread).count() as u64;
            chats.push(Chat { newest: past.id, name: past.with.clone(), read, unread });
        }
        chats.sort_by(|one, other| (other.newest, &one.name).cmp(&(one.newest, &other.name)));
        chats
    }

    /// Returns the id at which the account's current room membership began (0 for a direct chat), and its read mark.
    pub fn read_mark(&self, account: u64, name: &str, at: Index) -> Option<(u64, u64)> {
        match name.starts_with('#') {
            true => self.rooms.mark(account, name, self.id_at(at)),
            false => Some((0, self.read_of(account, name, at))),
        }
    }
}
